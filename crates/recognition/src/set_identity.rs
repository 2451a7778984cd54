//! Whose database a StatefulSet is, and on which PVCs it has its data.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use guardian_objects::{Mount, Object, StatefulSet, names};
use guardian_policy::Logic;
use jiff::Timestamp;

use super::{Arrangement, Database, Recognised, recognise};

/// A ledger has no room for more members.
const MOST_MEMBERS: usize = 1000;

const RELEASE_LABELS: [&str; 2] = ["app.kubernetes.io/instance", "release"];
const RELEASE_ANNOTATIONS: [&str; 2] = ["meta.helm.sh/release-name", "argocd.argoproj.io/tracking-id"];

/// What a StatefulSet shows of its place among the others of its namespace.
#[derive(Clone, Debug, Default)]
pub struct SetIdentity {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`; `None` if it is not stored yet.
    pub created: Option<Timestamp>,
    /// Its database; `None` if it runs no known one, or has no data of its own: it has only replicas, arbiters or routers, or is a Redis
    /// without a PVC.
    pub database: Option<Database>,
    /// See [`releases`].
    pub releases: BTreeSet<String>,
    /// `spec.selector.matchLabels`.
    pub selector: BTreeMap<String, String>,
    /// `spec.serviceName`.
    pub service: String,
    /// The ordinals of its pods.
    pub ordinals: Range<u32>,
    /// The predecessors without whose data it may start.
    pub allowed: BTreeSet<String>,
    /// Whether a restore to a moment is filling its volume.
    pub is_restoring: bool,
    /// Whether its pods can become members of a cluster that runs in another StatefulSet.
    pub may_join: bool,
    volumes: Vec<Volume>,
}

/// A persistent volume of the pods.
#[derive(Clone, Debug)]
struct Volume {
    /// The name in `volumeClaimTemplates`, or that of the PVC.
    name: String,
    is_template: bool,
    has_data: bool,
}

impl SetIdentity {
    /// The footprint of a StatefulSet.
    #[must_use]
    pub fn of(set: &StatefulSet) -> Self {
        let found = recognise(set, &[]).ok();
        let volumes = volumes(set, found.as_ref());
        let has_own_data = |found: &Recognised<'_>| {
            !matches!(found.arrangement, Arrangement::TwoSets | Arrangement::WithoutData(_))
                && (!found.database.has(Logic::Redis) || volumes.iter().any(|volume| volume.has_data))
        };
        let annotation = |key| set.annotation(key).into_iter().chain(set.template().annotation(key));
        let allowed = annotation(names::ALLOW_EMPTY_START).flat_map(|all| all.split(','));
        Self {
            name: set.name().to_owned(),
            uid: set.uid().to_owned(),
            created: set.created(),
            may_join: found.as_ref().is_some_and(may_join),
            database: found.filter(has_own_data).map(|found| found.database.server()),
            releases: releases(set),
            selector: set.selector().match_labels(),
            service: set.service_name().to_owned(),
            ordinals: set.ordinals(),
            allowed: allowed.map(|name| name.trim().to_owned()).collect(),
            is_restoring: annotation(names::RESTORING).next().is_some(),
            volumes,
        }
    }

    /// The footprint of a StatefulSet that the API server has not stored yet.
    #[must_use]
    pub fn unstored(self) -> Self {
        Self { created: None, ..self }
    }

    /// The names of the PVCs with its data, and for each whether Kubernetes creates it from a template.
    pub fn data_claims(&self) -> impl Iterator<Item = (String, bool)> {
        self.volumes.iter().filter(|volume| volume.has_data).flat_map(move |volume| {
            let of_pods = self.ordinals.clone().take(if volume.is_template { MOST_MEMBERS } else { 0 });
            let of_pods = of_pods.map(move |ordinal| (format!("{}-{}-{ordinal}", volume.name, self.name), true));
            of_pods.chain((!volume.is_template).then(|| (volume.name.clone(), false)))
        })
    }

    /// Whether a pod with any ordinal would have this PVC, also if only to copy from it.
    #[must_use]
    pub fn uses(&self, claim: &str) -> bool {
        let template = names::set_and_ordinal(claim).and_then(|(both, _)| both.strip_suffix(&self.name)?.strip_suffix('-'));
        self.volumes.iter().any(|volume| Some(volume.name.as_str()) == if volume.is_template { template } else { Some(claim) })
    }
}

fn may_join(found: &Recognised<'_>) -> bool {
    let is_cluster = matches!(
        found.arrangement,
        Arrangement::RedisCluster | Arrangement::Sentinel { .. } | Arrangement::Manager(_) | Arrangement::Chart(_)
    );
    is_cluster || found.database.description.elects || found.is_replica_set()
}

/// The names that Helm, Argo CD and the usual labels give to the release of an object.
#[must_use]
pub fn releases(object: &Object) -> BTreeSet<String> {
    let selector = object.as_workload().selector().match_labels();
    let labels = RELEASE_LABELS.into_iter().flat_map(|key| [object.label(key), selector.get(key).map(String::as_str)]);
    let annotations = RELEASE_ANNOTATIONS.map(|key| object.annotation(key));
    // Argo CD's ID begins with the name of the Application.
    let names = labels.chain(annotations).filter_map(|value| value?.split(':').next());
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// The data is on the volume with its folder. If that is unknown, it is on those that the server can write, and templates come first.
fn volumes(set: &StatefulSet, found: Option<&Recognised<'_>>) -> Vec<Volume> {
    let mounts = found.map(|found| found.container.mounts()).unwrap_or_default();
    let folder = found.and_then(|found| found.settings.data_folder(found.database)).map(Path::new);
    let above_folder = mounts.iter().filter(|mount| folder.is_some_and(|folder| folder.starts_with(mount.path())));
    let volume_with_folder = above_folder.max_by_key(|mount| mount.path().len()).map(Mount::volume);

    let is_written = |volume: &str| mounts.iter().any(|mount| mount.volume() == volume && !mount.is_read_only());
    let writes_to_template = set.claim_templates().iter().any(|template| is_written(template.name()));
    let has_data = |volume: &str, is_template: bool| match volume_with_folder {
        Some(with_folder) => volume == with_folder,
        None => is_written(volume) && is_template == writes_to_template,
    };

    let mut all = Vec::new();
    for template in set.claim_templates() {
        all.push(Volume { name: template.name().to_owned(), is_template: true, has_data: has_data(template.name(), true) });
    }
    for (volume, claim) in set.pod_spec().claims() {
        all.push(Volume { name: claim.to_owned(), is_template: false, has_data: has_data(volume, false) });
    }
    all
}
