//! Finds the old database and the new one, and plans the copy. Nothing is created yet.

use std::collections::BTreeMap;

use guardian_core::backup::inventory::Inventory;
use guardian_core::backup::{DUMP, LOAD, VERIFY};
use guardian_core::copy::{Destination, OTHER_CLASS, Purpose, Request, Source};
use guardian_core::draft::{self, Objects, Wishes};
use guardian_core::exchange::{migration, recreation_steps};
use guardian_core::kubernetes::{self, SetView, text, texts};
use guardian_core::policy::{self, Policy};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use serde_json::Value;

use super::database::{Database, require_task};
use super::{Change, Migration};
use crate::ops::exchange::begin::container;
use crate::ops::exchange::preflight;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Document};
use crate::ops::new::stored;
use crate::ops::set::Set;
use crate::ops::{check, copy};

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
    pub(super) release: Vec<Value>,
    /// The Secrets and ConfigMaps that the new primary needs, from the release or else from the namespace.
    pub(super) needed: Vec<Value>,
    /// The policies of the namespace after the upgrade.
    pub(super) policies: Vec<Policy>,
    pub(super) network_policy: Value,
    /// The other objects of the copy, in the order in which they are created.
    pub(super) objects: Vec<Value>,
}

impl Plan {
    /// Plans a copy in `namespace`.
    pub(super) async fn of(set: Set, options: &Migration<'_>, namespace: &str) -> Result<Self, Failure> {
        let live = stored::objects(&set.cluster, &set.namespace).await?;
        let approved = check::approved_policies(&set.cluster, &set.namespace).await.unwrap_or_default();
        let old = Database { policy: policy_for(&set.object, &Vec::from_iter(&live), &[&approved])?, set, is_hidden: false };
        require_task(&old.policy, DUMP)?;
        // If the tasks cannot run in the original, that shows before a copy is started.
        let inventory = old.inventory(&old.require_primary().await?, false).await?;

        let mut policies = approved.clone();
        let (object, policy, mut release) = match &options.change {
            Change::Image(image) => {
                (migration::with_image(&old.set.object, old.container(), image), old.policy.clone(), Vec::new())
            }
            Change::Release(documents, name) => {
                let release: Vec<Value> = documents.iter().map(|document| manifests::stored(&document.value)).collect();
                let object = new_set(&old.set, documents, *name)?;
                // Of the old release, only ConfigMaps can still configure the new database.
                let is_replaced = |map: &Value| {
                    release
                        .iter()
                        .any(|newer| text(newer, "/kind") == "ConfigMap" && kubernetes::name(newer) == kubernetes::name(map))
                };
                let kept = live.iter().filter(|object| text(object, "/kind") == "ConfigMap" && !is_replaced(object));
                let around: Vec<&Value> = release.iter().chain(kept).collect();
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
            let steps = recreation_steps(SetView(&old.set.object), SetView(&new.object));
            remarks.extend(steps.map(|steps| format!("{steps} Wait with that until --execute asks for the upgrade.")));
        }
        let mut kept_passwords = BTreeMap::new();
        for secret in release.iter_mut().filter(|object| text(object, "/kind") == "Secret") {
            let stored = copy::find::<Secret>(&new, &[], kubernetes::name(secret)).await?;
            let remark = stored.and_then(|stored| migration::keep_present_passwords(secret, &stored, SetView(&new.object)));
            kept_passwords.extend(remark.map(|remark| (kubernetes::name(secret).to_owned(), remark)));
        }
        let mut running = copy::running(&new, false, &release).await?;
        remarks.extend(running.secrets.iter().filter_map(|secret| kept_passwords.remove(kubernetes::name(secret))));
        let needed = running.secrets.iter().chain(&running.config_maps).cloned().collect();
        if policy.prepares_data() && !running.config_maps.iter().any(|map| kubernetes::name(map) == policy.name) {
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
fn new_set(old: &Set, documents: &[Document], named: Option<&str>) -> Result<Value, Failure> {
    let release: Vec<&Value> = documents.iter().map(|document| &document.value).collect();
    let document = manifests::the_set(named.or_else(|| migration::new_set(&old.object, &release)), documents);
    let document = document.map_err(|error| Failure::usage(format!("{error} (--to names the new StatefulSet)")))?;
    let rendered_for = text(&document.value, "/metadata/namespace");
    if !["", &old.namespace].contains(&rendered_for) {
        let (place, wanted) = (document.file_and_line(), &old.namespace);
        let why =
            format!("{place}: the new release is rendered for the namespace {rendered_for}. Render it with --namespace {wanted}");
        return Err(Failure::usage(why));
    }
    Ok(manifests::stored(&document.value))
}

/// The policy that selects a StatefulSet in the first of the `sources` that has one, or else the one that `guardian new` would write.
pub(super) fn policy_for(set: &Value, around: &[&Value], sources: &[&[Policy]]) -> Result<Policy, Failure> {
    migration::require_unmanaged(set, around)?;
    let has_its_container = |policy: &&Policy| SetView(set).pod().containers().any(|one| one.name() == container(set, policy));
    let mut selecting = sources.iter().filter_map(|policies| Some(Policy::choose_for(*policies, set)?.0));
    if let Some(policy) = selecting.find(has_its_container) {
        return Ok(policy.clone());
    }
    let map: Value = serde_saphyr::from_str(&draft::write(&Objects::new(set, around.to_vec()), Wishes::default())?.manifest)?;
    let policy = policy::parse(kubernetes::name(&map), &texts(&map, "/data")).map_err(|invalid| invalid.to_string())?;
    if policy.prepares_data() {
        let name = kubernetes::name(set);
        return Err(format!("StatefulSet {name} needs a policy that creates its cluster: `guardian new` writes it").into());
    }
    Ok(policy)
}
