//! The objects that a scan has read, and those that it could not read.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{Object, StorageClass, Typed};
use guardian_policy::Policy;
use k8s_openapi::Resource;

/// A kind of object that a scan reads. Secrets are not among them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Kind {
    /// Its `apiVersion`.
    pub api_version: &'static str,
    /// Its `kind`.
    pub kind: &'static str,
    /// Its name in a path of the API.
    pub resource: &'static str,
    /// Its plural in messages.
    pub title: &'static str,
}

const fn kind(api_version: &'static str, kind: &'static str, resource: &'static str, title: &'static str) -> Kind {
    Kind { api_version, kind, resource, title }
}

impl Kind {
    /// What a scan begins with.
    pub const STATEFUL_SET: Self = kind("apps/v1", "StatefulSet", "statefulsets", "StatefulSets");
    /// These can run databases, too.
    pub const DEPLOYMENT: Self = kind("apps/v1", "Deployment", "deployments", "Deployments");
    /// These belong to no namespace.
    pub const STORAGE_CLASS: Self = kind("storage.k8s.io/v1", "StorageClass", "storageclasses", "StorageClasses");
    pub(super) const POD: Self = kind("v1", "Pod", "pods", "pods");
    pub(super) const CLAIM: Self = kind("v1", "PersistentVolumeClaim", "persistentvolumeclaims", "PVCs");
    pub(super) const CONFIG_MAP: Self = kind("v1", "ConfigMap", "configmaps", "ConfigMaps");
    pub(super) const SERVICE: Self = kind("v1", "Service", "services", "Services");
    pub(super) const BUDGET: Self = kind("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets", "PodDisruptionBudgets");
    pub(super) const CRON_JOB: Self = kind("batch/v1", "CronJob", "cronjobs", "CronJobs");
    pub(super) const SNAPSHOT: Self = kind("snapshot.storage.k8s.io/v1", "VolumeSnapshot", "volumesnapshots", "VolumeSnapshots");
    pub(super) const VELERO: Self = kind("velero.io/v1", "Schedule", "schedules", "Schedules of Velero");
    pub(super) const K8UP: Self = kind("k8up.io/v1", "Schedule", "schedules", "Schedules of K8up");
    pub(super) const VOLSYNC: Self =
        kind("volsync.backube/v1alpha1", "ReplicationSource", "replicationsources", "ReplicationSources of VolSync");
    pub(super) const K8UP_POD: Self = kind("k8up.io/v1", "PreBackupPod", "prebackuppods", "PreBackupPods of K8up");
    pub(super) const LONGHORN: Self = kind("longhorn.io/v1beta2", "RecurringJob", "recurringjobs", "RecurringJobs of Longhorn");
    pub(super) const LONGHORN_VOLUME: Self = kind("longhorn.io/v1beta2", "Volume", "volumes", "Volumes of Longhorn");
    pub(super) const KASTEN: Self = kind("config.kio.kasten.io/v1alpha1", "Policy", "policies", "Policies of Kasten");
    pub(super) const STASH: Self =
        kind("stash.appscode.com/v1beta1", "BackupConfiguration", "backupconfigurations", "BackupConfigurations of Stash");
    pub(super) const APP_BINDING: Self =
        kind("appcatalog.appscode.com/v1alpha1", "AppBinding", "appbindings", "AppBindings of Stash");
    pub(super) const KOPIUR: Self =
        kind("kopiur.home-operations.com/v1alpha1", "SnapshotPolicy", "snapshotpolicies", "SnapshotPolicies of kopiur");
    pub(super) const KOPIUR_SCHEDULE: Self =
        kind("kopiur.home-operations.com/v1alpha1", "SnapshotSchedule", "snapshotschedules", "SnapshotSchedules of kopiur");

    /// What is read in each namespace that may have databases.
    pub const BESIDE: [Self; 6] =
        [Self::POD, Self::CLAIM, Self::CONFIG_MAP, Self::SERVICE, Self::BUDGET, kind("batch/v1", "Job", "jobs", "Jobs")];
    /// What is read once for the whole cluster, or else beside the databases. Most clusters have few of these kinds.
    pub const ANYWHERE: [Self; 12] = [
        Self::CRON_JOB,
        Self::SNAPSHOT,
        Self::VELERO,
        Self::K8UP,
        Self::K8UP_POD,
        Self::VOLSYNC,
        Self::KASTEN,
        Self::STASH,
        Self::APP_BINDING,
        Self::KOPIUR,
        Self::KOPIUR_SCHEDULE,
        Self::LONGHORN,
    ];
    /// What is never in the namespace of a database.
    pub const ELSEWHERE: [Self; 2] = [Self::STORAGE_CLASS, Self::LONGHORN_VOLUME];

    fn group(api_version: &str) -> &str {
        api_version.rsplit_once('/').map_or("", |(group, _)| group)
    }

    pub(super) fn is(self, object: &Object) -> bool {
        object.kind() == self.kind && Self::group(object.api_version()) == Self::group(self.api_version)
    }
}

/// `NAMESPACE/NAME`, or only the latter if manifests name no namespace.
#[must_use]
pub fn full_name(namespace: &str, name: &str) -> String {
    if namespace.is_empty() { name.to_owned() } else { format!("{namespace}/{name}") }
}

/// The object as one of this kind, unless it is a custom resource whose kind has the same name.
pub(super) fn as_built_in<K: Typed>(object: &Object) -> Option<&K> {
    if Kind::group(object.api_version()) == <K::Schema as Resource>::GROUP { object.as_kind() } else { None }
}

/// What a scan knows.
#[derive(Debug, Default)]
pub struct Inventory {
    /// Whether the objects are those of a cluster, and not manifests.
    pub is_cluster: bool,
    /// The policies among manifests, which would guard StatefulSets once they are applied.
    pub policies: Vec<Policy>,
    /// By namespace, `kind` and name. Two programs can have a kind of the same name.
    objects: BTreeMap<String, BTreeMap<String, BTreeMap<String, Vec<Object>>>>,
    classes: Vec<StorageClass>,
    /// The kinds that could not be listed, each with the namespaces, of which an empty one stands for the whole cluster.
    unread: BTreeMap<Kind, BTreeSet<String>>,
}

impl Inventory {
    /// Adds an object of a namespace, or a StorageClass.
    pub fn add(&mut self, namespace: &str, object: Object) {
        if Kind::STORAGE_CLASS.is(&object) {
            self.classes.extend(object.into_kind::<StorageClass>());
        } else {
            let alike = self.objects.entry(namespace.to_owned()).or_default().entry(object.kind().to_owned()).or_default();
            alike.entry(object.name().to_owned()).or_default().push(object);
        }
    }

    /// Notes that a kind could not be listed in a namespace, or in the whole cluster.
    pub fn add_unread(&mut self, kind: Kind, namespace: Option<&str>) {
        self.unread.entry(kind).or_default().insert(namespace.unwrap_or_default().to_owned());
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = (&str, Vec<&Object>)> {
        self.objects
            .iter()
            .map(|(namespace, objects)| (namespace.as_str(), objects.values().flat_map(BTreeMap::values).flatten().collect()))
    }

    /// All objects of a kind, each with its namespace.
    pub(super) fn all(&self, kind: Kind) -> impl Iterator<Item = (&str, &Object)> {
        self.objects
            .keys()
            .flat_map(move |namespace| self.of_kind(kind, namespace).map(move |object| (namespace.as_str(), object)))
    }

    /// The objects of a kind in one namespace.
    pub(super) fn of_kind<'i>(&'i self, kind: Kind, namespace: &str) -> impl Iterator<Item = &'i Object> + use<'i> {
        let alike = self.objects.get(namespace).and_then(|objects| objects.get(kind.kind));
        alike.into_iter().flat_map(BTreeMap::values).flatten().filter(move |object| kind.is(object))
    }

    /// The object with this name, of a kind that is built into Kubernetes.
    #[must_use]
    pub fn get<K: Typed>(&self, namespace: &str, name: &str) -> Option<&K> {
        self.objects.get(namespace)?.get(K::KIND)?.get(name)?.iter().find_map(as_built_in)
    }

    /// The object with this name, of any kind.
    pub(super) fn find(&self, kind: Kind, namespace: &str, name: &str) -> Option<&Object> {
        self.objects.get(namespace)?.get(kind.kind)?.get(name)?.iter().find(|object| kind.is(object))
    }

    /// The StorageClass with this name, or the default one.
    pub(super) fn class(&self, wanted: Option<&str>) -> Option<&StorageClass> {
        StorageClass::choose(&self.classes, wanted)
    }

    pub(super) fn has_read(&self, kind: Kind, namespace: &str) -> bool {
        self.unread.get(&kind).is_none_or(|namespaces| !namespaces.contains(namespace))
    }

    /// Whether a kind could be listed wherever that was tried.
    pub(super) fn has_read_all(&self, kind: Kind) -> bool {
        !self.unread.contains_key(&kind)
    }

    /// What is missing, as sentences.
    pub(super) fn gaps(&self) -> BTreeSet<String> {
        let mut by_place: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (kind, namespaces) in &self.unread {
            let named: Vec<&str> = namespaces.iter().map(String::as_str).filter(|name| !name.is_empty()).collect();
            let place = if named.is_empty() { "of the whole cluster".to_owned() } else { format!("in {}", named.join(", ")) };
            by_place.entry(place).or_default().push(kind.title);
        }
        let unread =
            by_place.into_iter().map(|(place, titles)| format!("The {} {place} could not be listed.", titles.join(", ")));
        let of_files = "Manifests do not show the nodes of the pods, or the StorageClasses, budgets and backups that the cluster already has.";
        unread.chain((!self.is_cluster).then(|| of_files.to_owned())).collect()
    }
}
