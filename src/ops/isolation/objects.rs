//! Removes from the objects of a copy what could disturb the rest of the cluster.

use std::collections::BTreeSet;

use guardian_core::kubernetes::{self, text, texts};
use guardian_core::{guard_status, names};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::original::{Object, pod_spec};
use super::refusals::{Surroundings, claims};
use crate::ops::failure::Failure;

/// Prefixes of annotations with which other controllers publish an object outside of its namespace.
const PUBLISHING: [&str; 4] =
    ["external-dns.alpha.kubernetes.io/", "reflector.v1.k8s.emberstack.com/", "replicator.v1.mittwald.de/", "prometheus.io/"];

/// Makes the objects of a copy.
pub(crate) struct Copier<'a> {
    pub(crate) surroundings: &'a Surroundings,
    /// Sentences about what differs from the original.
    pub(crate) notes: &'a mut BTreeSet<String>,
}

impl Copier<'_> {
    /// The object as a new one, without a priority, addresses or schedules.
    pub(crate) fn copy(&mut self, object: &Object) -> Result<Value, Failure> {
        let mut value = object.value.clone();
        if guard_status::record(&value).is_some() {
            value = guard_status::ejected(&value).map_err(|error| format!("{}: {error}", object.place))?;
        }
        as_new(&mut value);
        self.note_retained_volumes(&value);
        if let Some(pod) = pod_spec(&value).and_then(|path| value.pointer_mut(path)) {
            self.without_priority(pod);
        }
        if object.kind() == "Service" && text(&value, "/spec/clusterIP") != "None" {
            json_patch::merge(&mut value, &json!({"spec": {"clusterIP": null, "clusterIPs": null}}));
        }
        if let Some(Value::String(policy)) =
            value.pointer_mut(&format!("/data/{}", names::POLICY_KEY)).filter(|_| object.is_policy)
        {
            *policy = super::policy_for_copy(object.name(), policy, |policy| {
                policy.get_mut("protect").into_iter().for_each(|protect| self.without_priority(protect));
                // An update of the copy must not wait for a person or for a weekend.
                policy
                    .get_mut("update")
                    .into_iter()
                    .for_each(|update| json_patch::merge(update, &json!({"approval": null, "window": null})));
            })?;
        }
        Ok(value)
    }

    fn without_priority(&mut self, fields: &mut Value) {
        if !text(fields, "/priorityClassName").is_empty() {
            self.notes.insert("the copy has no PriorityClass, so that it preempts no other pod".to_owned());
        }
        json_patch::merge(fields, &json!({"priorityClassName": null, "priority": null}));
    }

    fn note_retained_volumes(&mut self, object: &Value) {
        let classes = claims(object).filter_map(|claim| self.surroundings.class_of(claim));
        for class in classes.filter(|class| class.reclaim_policy.as_deref() == Some("Retain")) {
            self.notes
                .insert(format!("StorageClass {} retains volumes, so delete those of the copy afterwards", class.name_any()));
        }
    }
}

/// Whether an object has the label of a policy.
pub(crate) fn is_policy(object: &Value) -> bool {
    texts(object, "/metadata/labels").contains_key(names::POLICY)
}

/// Keeps only what an author writes, because the manifests may come from `kubectl get`.
fn as_new(object: &mut Value) {
    let own = |pointer: &str| {
        let mut annotations = texts(object, pointer);
        annotations.retain(|key, _| !PUBLISHING.iter().any(|prefix| key.starts_with(prefix)));
        annotations
    };
    let mut annotations = own("/metadata/annotations");
    annotations.retain(|key, _| ![names::HOLD, "kubectl.kubernetes.io/last-applied-configuration"].contains(&key.as_str()));
    let metadata =
        json!({"name": kubernetes::name(object), "labels": texts(object, "/metadata/labels"), "annotations": annotations});
    let of_pods = json!(own("/spec/template/metadata/annotations"));
    object
        .pointer_mut("/spec/template/metadata/annotations")
        .into_iter()
        .for_each(|annotations| annotations.clone_from(&of_pods));
    json_patch::merge(object, &json!({"metadata": null, "status": null}));
    json_patch::merge(object, &json!({"metadata": metadata}));
}
