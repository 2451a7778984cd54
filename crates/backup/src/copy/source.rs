//! The original of a copy, and the cluster around it.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use guardian_objects::{Claim, ConfigMap, Object, Service, StatefulSet, StorageClass, Typed, Volume, named, names};
use guardian_policy::Policy;

use super::hosts::Move;

/// The annotation with which older charts name the StorageClass of a PVC. It overrides `storageClassName`.
pub(super) const LEGACY_CLASS: &str = "volume.beta.kubernetes.io/storage-class";

/// Kinds that a copy does without, and why.
const LEFT_OUT: [(&[&str], &str); 5] = [
    (&["NetworkPolicy"], "the copy gets a stricter one"),
    (&["CronJob"], "schedules are off"),
    (&["HorizontalPodAutoscaler", "VerticalPodAutoscaler"], "only the drill changes the copy"),
    (&["ServiceMonitor", "PodMonitor", "PrometheusRule"], "the copy must cause no alerts"),
    (&["Ingress", "HTTPRoute", "TCPRoute", "TLSRoute", "Route"], "no traffic from outside must reach the copy"),
];

/// A StatefulSet with the objects that it needs.
#[derive(Clone, Debug)]
pub struct Source {
    /// The namespace in which it runs, or for which its manifests were written.
    pub namespace: String,
    /// The name of the StatefulSet.
    pub set: String,
    /// The objects, including the StatefulSet and its policy.
    pub manifests: Vec<Manifest>,
    /// A sentence for each object that is left out.
    pub(super) left_out: Vec<String>,
    /// The PVCs of its namespace, if it was read from a cluster.
    pub(super) claims: Option<Vec<Claim>>,
}

/// An object of the original.
#[derive(Clone, Debug)]
pub struct Manifest {
    /// The object as the API server would store it.
    pub object: Object,
    /// Its file and line, or its namespace, for messages.
    pub location: String,
}

fn why_left_out(object: &Object) -> Option<&'static str> {
    let helm_hook = object.annotation("helm.sh/hook").unwrap_or_default();
    if !helm_hook.is_empty() && !helm_hook.contains("install") {
        return Some("Helm does not create it at an installation");
    }
    LEFT_OUT.iter().find(|(kinds, _)| kinds.contains(&object.kind())).map(|(_, why)| *why)
}

impl Source {
    /// The StatefulSet `set` among the objects of a user's manifests.
    #[must_use]
    pub fn of_manifests(namespace: &str, set: &str, mut manifests: Vec<Manifest>) -> Self {
        let mut left_out = Vec::new();
        manifests.retain(|Manifest { object, .. }| {
            let why = why_left_out(object);
            left_out.extend(why.map(|why| format!("{} {} is left out, because {why}", object.kind(), object.name())));
            why.is_none()
        });
        Self { namespace: namespace.to_owned(), set: set.to_owned(), manifests, left_out, claims: None }
    }

    /// The objects, without their locations.
    pub fn objects(&self) -> impl Iterator<Item = &Object> {
        self.manifests.iter().map(|manifest| &manifest.object)
    }

    /// The objects of a kind.
    pub fn of_kind<K: Typed>(&self) -> impl Iterator<Item = &K> {
        self.objects().filter_map(Object::as_kind)
    }

    /// The StatefulSet.
    #[must_use]
    pub fn stateful_set(&self) -> &StatefulSet {
        named(self.of_kind::<StatefulSet>(), &self.set).unwrap_or(StatefulSet::absent())
    }

    /// What moves the texts of the objects to the namespace `to`.
    pub(super) fn moving<'a>(&'a self, to: &'a str, cluster: &'a ClusterInfo) -> Move<'a> {
        Move {
            from: &self.namespace,
            to,
            services: self.of_kind::<Service>().map(|service| service.name()).collect(),
            namespaces: &cluster.namespaces,
        }
    }
}

/// What the cluster has around a copy, as far as the user may read it.
#[derive(Clone, Debug, Default)]
pub struct ClusterInfo {
    /// The names of its namespaces.
    pub namespaces: BTreeSet<String>,
    /// Its StorageClasses.
    pub storage_classes: Vec<StorageClass>,
    /// Whether they could not be listed, so that they are not checked.
    pub are_classes_unreadable: bool,
    /// The addresses of its API servers.
    pub api_servers: Vec<SocketAddr>,
    /// For a copy beside its original: the pods, StatefulSets, Deployments, Services and NetworkPolicies of that namespace.
    pub neighbours: Vec<Object>,
}

impl ClusterInfo {
    /// The StorageClass with this name, or the default one if a claim names none.
    pub(super) fn class(&self, name: Option<&str>) -> Option<&StorageClass> {
        StorageClass::choose(&self.storage_classes, name)
    }

    /// The StorageClasses that would keep the volumes of this object after their PVCs are deleted.
    pub fn retaining<'c>(&'c self, object: &'c Object) -> impl Iterator<Item = &'c str> {
        let classes = claims(object).filter_map(|claim| self.class(claim.class()));
        classes.filter(|class| class.reclaim_policy() == "Retain").map(|class| class.name())
    }
}

/// Whether an object has the label of a policy.
pub(super) fn is_policy(object: &Object) -> bool {
    object.kind() == ConfigMap::KIND && object.label(names::POLICY) == Some("true")
}

/// The policy in an object, if it has a valid one.
pub(super) fn policy_in(object: &Object) -> Option<Policy> {
    let map = object.as_kind::<ConfigMap>().filter(|map| is_policy(map))?;
    guardian_policy::parse(map.name(), &map.data()).ok()
}

/// The object itself if it is a PVC, and its templates for PVCs. Those without a `spec` are left out.
pub fn claims(object: &Object) -> impl Iterator<Item = &Claim> {
    let templates = object.as_workload().claim_templates();
    let ephemeral = object.spec_of_pods().volumes().iter().filter_map(Volume::ephemeral_claim);
    let all = object.as_kind::<Claim>().into_iter().chain(templates).chain(ephemeral);
    all.filter(|claim| claim.spec().is_some())
}
