//! The objects that a scan has read, and those that it could not read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::kubernetes::{name, text};
use crate::policy::Policy;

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

    /// What is read in each namespace that has StatefulSets.
    pub const BESIDE: [Self; 10] = [
        Self::POD,
        Self::CLAIM,
        Self::CONFIG_MAP,
        Self::SERVICE,
        Self::BUDGET,
        kind("apps/v1", "Deployment", "deployments", "Deployments"),
        kind("batch/v1", "Job", "jobs", "Jobs"),
        Self::SNAPSHOT,
        Self::K8UP,
        Self::VOLSYNC,
    ];
    /// What can back up a database from another namespace.
    pub const ANYWHERE: [Self; 2] = [Self::CRON_JOB, Self::VELERO];

    fn group(api_version: &str) -> &str {
        api_version.rsplit_once('/').map_or("", |(group, _)| group)
    }

    pub(super) fn is(self, object: &Value) -> bool {
        text(object, "/kind") == self.kind && Self::group(text(object, "/apiVersion")) == Self::group(self.api_version)
    }
}

/// What a scan knows.
#[derive(Debug, Default)]
pub struct Inventory {
    /// Whether the objects are those of a cluster, and not manifests.
    pub is_cluster: bool,
    /// The policies among manifests, which would guard StatefulSets once they are applied.
    pub policies: Vec<Policy>,
    /// By namespace, and then by name.
    objects: BTreeMap<String, BTreeMap<String, Vec<Value>>>,
    classes: Vec<Value>,
    /// The kinds that could not be listed, each with the namespaces, of which an empty one stands for the whole cluster.
    unread: BTreeMap<Kind, BTreeSet<String>>,
}

impl Inventory {
    /// Adds an object of a namespace, or a StorageClass.
    pub fn add(&mut self, namespace: &str, object: Value) {
        if Kind::STORAGE_CLASS.is(&object) {
            self.classes.push(object);
        } else {
            self.objects.entry(namespace.to_owned()).or_default().entry(name(&object).to_owned()).or_default().push(object);
        }
    }

    /// Notes that a kind could not be listed in a namespace, or in the whole cluster.
    pub fn add_unread(&mut self, kind: Kind, namespace: Option<&str>) {
        self.unread.entry(kind).or_default().insert(namespace.unwrap_or_default().to_owned());
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = (&str, Vec<&Value>)> {
        self.objects.iter().map(|(namespace, objects)| (namespace.as_str(), objects.values().flatten().collect()))
    }

    /// All objects of a kind, each with its namespace.
    pub(super) fn all(&self, kind: Kind) -> impl Iterator<Item = (&str, &Value)> {
        self.objects.iter().flat_map(move |(namespace, objects)| {
            objects.values().flatten().filter(move |object| kind.is(object)).map(|object| (namespace.as_str(), object))
        })
    }

    /// The object with this name.
    #[must_use]
    pub fn find(&self, kind: Kind, namespace: &str, name: &str) -> Option<&Value> {
        self.objects.get(namespace)?.get(name)?.iter().find(|object| kind.is(object))
    }

    /// The StorageClass with this name, or the default one.
    pub(super) fn class(&self, wanted: Option<&str>) -> Option<&Value> {
        let is_default = |class| text(class, "/metadata/annotations/storageclass.kubernetes.io~1is-default-class") == "true";
        self.classes.iter().find(|class| wanted.map_or_else(|| is_default(class), |wanted| name(class) == wanted))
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
        let unread = self.unread.iter().map(|(kind, namespaces)| {
            let named: Vec<&str> = namespaces.iter().map(String::as_str).filter(|name| !name.is_empty()).collect();
            let place = if named.is_empty() { "of the whole cluster".to_owned() } else { format!("in {}", named.join(", ")) };
            format!("The {} {place} could not be listed.", kind.title)
        });
        let of_files = "Manifests do not show the nodes of the pods, or the StorageClasses, budgets and backups that the cluster already has.";
        unread.chain((!self.is_cluster).then(|| of_files.to_owned())).collect()
    }
}
