//! The objects that questions are about, with only the fields that are needed.

use std::sync::Arc;

use guardian_admission::{Pod, StoredObject};
use guardian_cluster::condition::{Condition, is_true};
use guardian_objects::{StatefulSet, named, names};
use guardian_recognition::SetIdentity;
use k8s_openapi::api::apps::v1::StatefulSet as CoreStatefulSet;
use k8s_openapi::api::core::v1::Pod as CorePod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::ObjectMeta;
use kube::core::Selector;
use serde::Deserialize;
use serde_json::{Value, json};

/// What is stored of any object.
pub(super) fn known(metadata: ObjectMeta) -> StoredObject {
    StoredObject {
        labels: metadata.labels.unwrap_or_default(),
        annotations: metadata.annotations.unwrap_or_default(),
        generation: metadata.generation,
        terminating: metadata.deletion_timestamp.is_some(),
        ..StoredObject::default()
    }
}

/// Whether this can be the name of an object. Names in reviews become part of URLs, so invalid ones are not requested.
pub(super) fn is_name(text: &str) -> bool {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'-' | b'.');
    !text.is_empty() && !text.starts_with('.') && text.bytes().all(fits)
}

/// A StatefulSet without its status.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreStatefulSet")]
pub(super) struct SlimSet {
    metadata: ObjectMeta,
    #[serde(default)]
    spec: Value,
}

impl SlimSet {
    pub(super) fn has_volume(&self, name: &str) -> bool {
        named(self.without_metadata().claim_templates(), name).is_some()
    }

    fn without_metadata(&self) -> StatefulSet {
        StatefulSet::from_json(json!({"spec": self.spec}))
    }

    /// `None` if it is being deleted.
    pub(super) fn identity(self) -> Option<SetIdentity> {
        let Self { metadata, spec } = self;
        let metadata = ObjectMeta { managed_fields: None, ..metadata };
        let set = StatefulSet::from_json(json!({"metadata": metadata, "spec": spec}));
        (!set.is_deleted()).then(|| SetIdentity::of(&set))
    }

    pub(super) fn known(self) -> StoredObject {
        let metadata = ObjectMeta { managed_fields: None, ..self.metadata };
        let set = Arc::new(StatefulSet::from_json(
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": self.spec}),
        ));
        let guarded = set.template().annotation(names::INJECTED).is_some() || set.annotation(names::IN_PLACE).is_some();
        let containers = set.pod_spec().containers();
        let selector = LabelSelector::deserialize(set.selector().as_json()).ok();
        let selector = selector.and_then(|selector| Selector::try_from(selector).ok());
        StoredObject {
            replicas: set.declared_replicas().map(i64::from),
            first: set.first_ordinal().into(),
            selector: selector.map(|selector| selector.to_string()).unwrap_or_default(),
            guarded,
            unguarded_containers: (!guarded && !containers.is_empty()).then(|| json!(containers).to_string()),
            whole: Some(Arc::clone(&set)),
            ..known(metadata)
        }
    }
}

/// A pod with only the fields that are needed.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CorePod")]
pub(super) struct SlimPod {
    metadata: ObjectMeta,
    #[serde(default)]
    status: PodStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct PodStatus {
    conditions: Vec<Condition>,
    container_statuses: Vec<Container>,
}

#[derive(Clone, Debug, Deserialize)]
struct Container {
    name: String,
    #[serde(default, rename = "containerID")]
    id: String,
}

impl From<SlimPod> for Pod {
    fn from(pod: SlimPod) -> Self {
        let owners = pod.metadata.owner_references.into_iter().flatten();
        let mut sets =
            owners.filter(|o| o.controller == Some(true) && o.kind == "StatefulSet" && o.api_version.starts_with("apps/"));
        Self {
            set: sets.next().map(|owner| owner.name),
            uid: pod.metadata.uid.unwrap_or_default(),
            labels: pod.metadata.labels.unwrap_or_default(),
            terminating: pod.metadata.deletion_timestamp.is_some(),
            ready: is_true(&pod.status.conditions, "Ready").is_some(),
            homeless: pod.status.conditions.iter().any(|c| c.kind == "PodScheduled" && c.status == "False"),
            containers: pod.status.container_statuses.into_iter().map(|container| (container.name, container.id)).collect(),
        }
    }
}
