//! Finds the old database and the new one, and plans the copy. Nothing is created yet.

use std::collections::BTreeMap;

use guardian_advice::draft::{self, Objects, Wishes};
use guardian_backup::copy::{Destination, OTHER_CLASS, Purpose, Request, Source};
use guardian_backup::exchange::{migration, recreation_steps};
use guardian_backup::inventory::Inventory;
use guardian_objects::{ConfigMap, Object, Secret, StatefulSet, named, of_kind};
use guardian_policy::Policy;
use guardian_policy::tasks::{DUMP, LOAD, VERIFY};

use super::{Change, Migration};
use crate::ops::check;
use crate::ops::exchange::begin::container;
use crate::ops::exchange::database::{Database, require_task};
use crate::ops::exchange::preflight;
use crate::ops::new::stored;
use crate::plumbing::copy;
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, Document};
use crate::plumbing::set::Set;

/// The name of the copy's NetworkPolicy.
const NETWORK_POLICY: &str = "guardian-rehearsal";

pub(super) struct Plan {
    pub(super) old: Database,
    /// What the old primary has said about itself.
    pub(super) inventory: Inventory,
    /// Sentences about the release that the report begins with.
    pub(super) remarks: Vec<String>,
    /// The name of the new StatefulSet.
    pub(super) set: String,
    /// The policy whose tasks run in the new StatefulSet.
    pub(super) policy: Policy,
    /// The objects of the new release. There are none if only the image changes.
    pub(super) release: Vec<Object>,
    /// The Secrets and ConfigMaps that the new primary needs, from the release or else from the namespace.
    pub(super) needed: Vec<Object>,
    /// The policies of the namespace after the upgrade.
    pub(super) policies: Vec<Policy>,
    pub(super) network_policy: Object,
    /// The other objects of the copy, in the order in which they are created.
    pub(super) objects: Vec<Object>,
}

impl Plan {
    /// Plans a copy in `namespace`.
    pub(super) async fn of(set: Set, options: &Migration<'_>, namespace: &str) -> Result<Self, Failure> {
        let live = stored::objects(&set.cluster, &set.namespace).await?;
        let approved = check::approved_policies(&set.cluster, &set.namespace).await.unwrap_or_default();
        let old_policy = policy_for(&set.object, &Vec::from_iter(&live), &[&approved])?;
        let old = Database::for_migration(set, old_policy);
        require_task(&old.policy, DUMP)?;
        // If the tasks cannot run in the original, that shows before a copy is started.
        let inventory = old.inventory(&old.require_primary().await?, false).await?;

        let mut policies = approved.clone();
        let (object, policy, mut release) = match &options.change {
            Change::Image(image) => {
                (migration::with_image(&old.set.object, old.container(), image), old.policy.clone(), Vec::new())
            }
            Change::Release(documents, name) => {
                let release: Vec<Object> = documents.iter().map(|document| manifests::stored(&document.value)).collect();
                let object = new_set(&old.set, documents, *name)?;
                // Of the old release, only ConfigMaps can still configure the new database.
                let is_replaced = |map: &Object| named(of_kind::<ConfigMap>(&release), map.name()).is_some();
                let kept = live.iter().filter(|object| object.kind() == "ConfigMap" && !is_replaced(object));
                let around: Vec<&Object> = release.iter().chain(kept).collect();
                let newer = manifests::policies(documents)?;
                let policy = policy_for(&object, &around, &[&newer, &approved])?;
                policies.retain(|old| newer.iter().all(|new| new.name != old.name));
                policies.extend(newer);
                (object, policy, release)
            }
        };
        require_task(&policy, LOAD).and(require_task(&policy, VERIFY))?;

        let new = Set { object, ..old.set.clone() };
        let mut remarks = Vec::new();
        if new.name() == old.set.name() {
            let steps = recreation_steps(&old.set.object, &new.object);
            remarks.extend(steps.map(|steps| format!("{steps} Wait with that until --execute asks for the upgrade.")));
        }
        let mut kept_passwords = BTreeMap::new();
        for secret in release.iter_mut().filter_map(Object::as_kind_mut::<Secret>) {
            let stored = copy::find::<Secret>(&new, &[], secret.name()).await?;
            let remark = stored.and_then(|stored| migration::keep_present_passwords(secret, &stored, &new.object));
            kept_passwords.extend(remark.map(|remark| (secret.name().to_owned(), remark)));
        }
        let mut running = copy::running(&new, false, &release).await?;
        remarks.extend(running.secrets.iter().filter_map(|secret| kept_passwords.remove(secret.name())));
        let mut needed: Vec<Object> = running.secrets.iter().cloned().map(Object::from).collect();
        needed.extend(running.config_maps.iter().cloned().map(Object::from));
        if policy.prepares_data() && named(&running.config_maps, &policy.name).is_none() {
            running.config_maps.extend(copy::find::<ConfigMap>(&new, &release, &policy.name).await?);
        }
        let request = Request {
            purpose: Purpose::Proof,
            destination: Destination::Namespace(namespace),
            network_policy: NETWORK_POLICY,
            installation: &new.cluster.installation,
            without_volumes: options.volumes.without,
            storage_class: options.storage_class,
            class_remedy: OTHER_CLASS,
            seed: &copy::new_seed(),
            isolation_test: None,
        };
        let source = Source::of_running(&new.namespace, running);
        let planned = copy::planned(&source, &request, &copy::cluster_info(&new.cluster).await).inspect(copy::tell)?;
        let limits = preflight::limits(&new.cluster, &new.namespace).await?;
        let objects = migration::for_rehearsal(planned.objects, &policy, container(&new.object, &policy), &limits);
        Ok(Self {
            old,
            inventory,
            remarks,
            needed,
            set: new.name().to_owned(),
            policy,
            release,
            policies,
            network_policy: planned.network_policy,
            objects,
        })
    }
}

/// The StatefulSet of the new release that takes the data.
fn new_set(old: &Set, documents: &[Document], name: Option<&str>) -> Result<StatefulSet, Failure> {
    let release: Vec<&Object> = documents.iter().map(|document| &document.value).collect();
    let document = manifests::the_set(name.or_else(|| migration::new_set(&old.object, &release)), documents);
    let document = document.map_err(|error| Failure::usage(format!("{error} (--to names the new StatefulSet)")))?;
    let rendered_for = document.value.namespace();
    if !["", &old.namespace].contains(&rendered_for) {
        let place = document.file_and_line();
        let wanted = &old.namespace;
        let why =
            format!("{place}: the new release is rendered for the namespace {rendered_for}. Render it with --namespace {wanted}");
        return Err(Failure::usage(why));
    }
    Ok(manifests::stored(&document.value).into_kind().unwrap_or_default())
}

/// The policy that selects a StatefulSet in the first of the `sources` that has one, or else the one that `guardian new` would write.
pub(super) fn policy_for(set: &StatefulSet, around: &[&Object], sources: &[&[Policy]]) -> Result<Policy, Failure> {
    migration::require_unmanaged(set, around)?;
    let has_its_container = |policy: &&Policy| set.pod_spec().find_container(container(set, policy)).is_some();
    let mut selecting = sources.iter().filter_map(|policies| Some(Policy::choose_for(*policies, set)?.0));
    if let Some(policy) = selecting.find(has_its_container) {
        return Ok(policy.clone());
    }
    let map: ConfigMap = serde_saphyr::from_str(&draft::write(&Objects::new(set, around.to_vec()), Wishes::default())?.manifest)?;
    let policy = guardian_policy::parse(map.name(), &map.data()).map_err(|invalid| invalid.to_string())?;
    if policy.prepares_data() {
        let name = set.name();
        return Err(format!("StatefulSet {name} needs a policy that creates its cluster: `guardian new` writes it").into());
    }
    Ok(policy)
}
