//! The original of a copy, and the cluster around it.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde_json::Value;

use super::hosts::Move;
use crate::kubernetes::{self, list, text, texts};
use crate::names;

/// The annotation with which older charts name the StorageClass of a PVC. It overrides `storageClassName`.
pub(super) const LEGACY_CLASS: &str = "/metadata/annotations/volume.beta.kubernetes.io~1storage-class";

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
    pub objects: Vec<Object>,
    /// A sentence for each object that is left out.
    pub(super) left_out: Vec<String>,
    /// The PVCs of its namespace, if it was read from a cluster.
    pub(super) claims: Option<Vec<Value>>,
}

/// An object of the original.
#[derive(Clone, Debug)]
pub struct Object {
    /// The object as the API server would store it.
    pub value: Value,
    /// Its file and line, or its namespace, for messages.
    pub location: String,
}

impl Object {
    /// Its kind.
    #[must_use]
    pub fn kind(&self) -> &str {
        text(&self.value, "/kind")
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> &str {
        kubernetes::name(&self.value)
    }

    fn why_left_out(&self) -> Option<&'static str> {
        let helm_hook = text(&self.value, "/metadata/annotations/helm.sh~1hook");
        if !helm_hook.is_empty() && !helm_hook.contains("install") {
            return Some("Helm does not create it at an installation");
        }
        LEFT_OUT.iter().find(|(kinds, _)| kinds.contains(&self.kind())).map(|(_, why)| *why)
    }
}

impl Source {
    /// The StatefulSet `set` among the objects of a user's manifests.
    #[must_use]
    pub fn of_manifests(namespace: &str, set: &str, mut objects: Vec<Object>) -> Self {
        let mut left_out = Vec::new();
        objects.retain(|object| {
            let why = object.why_left_out();
            left_out.extend(why.map(|why| format!("{} {} is left out, because {why}", object.kind(), object.name())));
            why.is_none()
        });
        Self { namespace: namespace.to_owned(), set: set.to_owned(), objects, left_out, claims: None }
    }

    /// The objects of a kind.
    pub fn of_kind<'s>(&'s self, kind: &'s str) -> impl Iterator<Item = &'s Object> {
        self.objects.iter().filter(move |object| object.kind() == kind)
    }

    /// The StatefulSet.
    #[must_use]
    pub fn stateful_set(&self) -> &Value {
        self.of_kind("StatefulSet").find(|object| object.name() == self.set).map_or(&Value::Null, |object| &object.value)
    }

    /// What moves the texts of the objects to the namespace `to`.
    pub(super) fn moving<'a>(&'a self, to: &'a str, cluster: &'a ClusterInfo) -> Move<'a> {
        Move {
            from: &self.namespace,
            to,
            services: self.of_kind("Service").map(Object::name).collect(),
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
    pub storage_classes: Vec<Value>,
    /// Whether they could not be listed, so that they are not checked.
    pub are_classes_unreadable: bool,
    /// The addresses of its API servers.
    pub api_servers: Vec<SocketAddr>,
    /// For a copy beside its original: the pods, StatefulSets, Deployments, Services and NetworkPolicies of that namespace.
    pub neighbours: Vec<Value>,
}

impl ClusterInfo {
    /// The StorageClass of the `spec` of a claim.
    pub(super) fn class_of(&self, claim: &Value) -> Option<&Value> {
        let named = claim.get("storageClassName").and_then(Value::as_str);
        let is_default = |class| text(class, "/metadata/annotations/storageclass.kubernetes.io~1is-default-class") == "true";
        self.storage_classes.iter().find(|class| named.map_or_else(|| is_default(class), |name| kubernetes::name(class) == name))
    }

    /// The StorageClasses that would keep the volumes of this object after their PVCs are deleted.
    pub fn retaining<'c>(&'c self, object: &'c Value) -> impl Iterator<Item = &'c str> {
        let classes = claims(object).filter_map(|claim| self.class_of(claim));
        classes.filter(|class| text(class, "/reclaimPolicy") == "Retain").map(kubernetes::name)
    }
}

/// Whether an object has the label of a policy.
pub(super) fn is_policy(object: &Value) -> bool {
    texts(object, "/metadata/labels").get(names::POLICY).is_some_and(|is| is == "true") && text(object, "/kind") == "ConfigMap"
}

/// The path of the pod's `spec` in an object that has one.
#[must_use]
pub fn pod_spec(object: &Value) -> Option<&'static str> {
    match text(object, "/kind") {
        "Pod" => Some("/spec"),
        "StatefulSet" | "Deployment" | "Job" => Some("/spec/template/spec"),
        _ => None,
    }
}

/// The `spec` of each claim that an object creates.
pub fn claims(object: &Value) -> impl Iterator<Item = &Value> {
    let own = object.get("spec").filter(|_| text(object, "/kind") == "PersistentVolumeClaim");
    let templates = list(object, "/spec/volumeClaimTemplates").iter().filter_map(|template| template.get("spec"));
    let volumes = pod_spec(object).map(|pod| list(object, &format!("{pod}/volumes"))).unwrap_or_default();
    own.into_iter()
        .chain(templates)
        .chain(volumes.iter().filter_map(|volume| volume.pointer("/ephemeral/volumeClaimTemplate/spec")))
}

/// Whether a field has another value than its default. Charts print `hostNetwork: false` and `selector: {}`.
pub(super) fn is_given(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is) => *is,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_given),
    }
}

/// Collects the Secrets and ConfigMaps that a pod needs.
pub(super) fn references<'v>(value: &'v Value, found: &mut BTreeSet<(&'static str, &'v str)>) {
    value.as_array().into_iter().flatten().for_each(|item| references(item, found));
    for (key, value) in value.as_object().into_iter().flatten() {
        let kind = match key.as_str() {
            "secret" | "secretRef" | "secretKeyRef" => Some("Secret"),
            "configMap" | "configMapRef" | "configMapKeyRef" => Some("ConfigMap"),
            _ => None,
        };
        let name = value.get("secretName").or_else(|| value.get("name")).and_then(Value::as_str);
        match kind.zip(name) {
            Some(reference) if !value.get("optional").is_some_and(is_given) => drop(found.insert(reference)),
            _ => references(value, found),
        }
    }
}

/// The object without its fields that are null.
pub(super) fn plain(object: &Value) -> Value {
    match object {
        Value::Object(fields) => {
            fields.iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.clone(), plain(value))).collect()
        }
        Value::Array(items) => items.iter().map(plain).collect(),
        other => other.clone(),
    }
}
