//! Reads objects of Kubernetes, for rehearsals, lint, the command line and the dashboard. The webhook has a faster reader of its own.
//!
//! The objects that the guardian creates are built from the types of `k8s_openapi`. A user's object is read and edited as JSON, because those
//! types would drop the fields of a newer Kubernetes.
//!
//! [`SetView`], [`PodView`] and [`ClaimView`] borrow such JSON, and name its fields.

mod claim;
mod nodes;
mod pod;
mod quota;
mod refusal;
mod set;

use std::collections::BTreeMap;
use std::ops::Range;

pub use claim::ClaimView;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
pub use nodes::NodeView;
pub use pod::{ContainerStatus, ContainerView, Mount, PodSpecView, PodView};
pub use quota::{Amounts, NamespaceLimits};
pub use refusal::Refusal;
use serde::de::DeserializeOwned;
use serde_json::{Error, Value};
pub use set::SetView;

use crate::gitops::GitOps;
use crate::names;
use crate::stop::Owner;

/// What is at this path, or the default value.
///
/// # Errors
/// If it has another type.
pub fn read<T: Default + DeserializeOwned>(object: &Value, pointer: &str) -> Result<T, Error> {
    object.pointer(pointer).filter(|value| !value.is_null()).map_or_else(|| Ok(T::default()), T::deserialize)
}

/// The text at this path, or an empty one.
#[must_use]
pub fn text<'o>(object: &'o Value, pointer: &str) -> &'o str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The name of an object.
#[must_use]
pub fn name(object: &Value) -> &str {
    text(object, "/metadata/name")
}

/// The name of an item in a list, such as a container.
#[must_use]
pub fn name_of(item: &Value) -> &str {
    text(item, "/name")
}

/// The name of a container's image without its registry, tag and digest: `kafka` of `docker.io/apache/kafka:4.0.0`.
#[must_use]
pub fn image_name(container: &Value) -> &str {
    let name = text(container, "/image").rsplit('/').next().unwrap_or_default();
    name.split([':', '@']).next().unwrap_or_default()
}

/// The tag of a container's image. Without one, it is the digest, or else `latest`.
#[must_use]
pub fn image_tag(container: &Value) -> &str {
    let image = text(container, "/image").rsplit('/').next().unwrap_or_default();
    let (name, digest) = image.split_once('@').unwrap_or((image, "latest"));
    name.split_once(':').map_or(digest, |(_, tag)| tag)
}

/// The items of the list at this path. Without a list, there are none.
#[must_use]
pub fn list<'o>(object: &'o Value, pointer: &str) -> &'o [Value] {
    object.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// The texts in the map at this path, such as labels.
#[must_use]
pub fn texts(object: &Value, pointer: &str) -> BTreeMap<String, String> {
    let members = object.pointer(pointer).and_then(Value::as_object).into_iter().flatten();
    members.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect()
}

/// The metadata of a new object.
#[must_use]
pub fn metadata(namespace: Option<&str>, name: &str) -> ObjectMeta {
    ObjectMeta { name: Some(name.to_owned()), namespace: namespace.map(str::to_owned), ..ObjectMeta::default() }
}

/// Labels or annotations for a new object.
#[must_use]
pub fn entries<const N: usize>(entries: [(&str, &str); N]) -> BTreeMap<String, String> {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Whether a text can be one part of a DNS name, apart from its length.
pub(crate) fn is_dns_label(part: &str) -> bool {
    let inner = part.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
    !part.is_empty() && inner && !part.starts_with('-') && !part.ends_with('-')
}

/// The ordinal of a pod of this StatefulSet; `None` if the name is that of another pod.
#[must_use]
pub fn ordinal(set: &str, pod: &str) -> Option<u32> {
    pod.strip_prefix(set)?.strip_prefix('-')?.parse().ok()
}

/// Whether a Service with this selector sends to pods whose template has these labels. The guardian's own labels differ between the pods, so they do not count.
#[must_use]
pub fn sends_to(selector: &BTreeMap<String, String>, pods: &BTreeMap<String, String>) -> bool {
    let fits = |(key, value): (&String, &String)| names::PER_POD.contains(&key.as_str()) || pods.get(key) == Some(value);
    !selector.is_empty() && selector.iter().all(fits)
}

/// A number of pods in a PodDisruptionBudget. A percentage is rounded up, as the disruption controller does.
#[must_use]
pub fn share(amount: &Value, replicas: u64) -> Option<u64> {
    match amount.as_str() {
        None => amount.as_u64(),
        Some(text) => {
            let percent: u64 = text.strip_suffix('%')?.parse().ok()?;
            Some(replicas.saturating_mul(percent.min(100)).div_ceil(100))
        }
    }
}

/// A StatefulSet (`apps/v1`), apart from its template.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatefulSet {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// Whether it is being deleted.
    pub terminating: bool,
    /// The ordinals that its pods should have.
    pub ordinals: Range<u32>,
    /// Whether each pod is created only when the one before it is ready.
    pub ordered: bool,
    /// How many pods keep their revision when the template changes, from the first ordinal on.
    pub partition: u32,
    /// How many pods exist, ready or not.
    pub created: u32,
    /// How many of them are ready.
    pub ready: u32,
    /// How many of them have the present template.
    pub updated: u32,
    /// The revision of the latest template that Kubernetes has seen.
    pub revision: String,
    /// Whether Kubernetes has seen its latest change.
    pub is_observed: bool,
    /// `metadata.generation`, which counts the changes of its `spec`.
    pub generation: u64,
    /// The GitOps tool that manages it.
    pub gitops: Option<GitOps>,
}

impl StatefulSet {
    /// Reads a StatefulSet.
    ///
    /// # Errors
    /// If one of its fields has another type than in Kubernetes.
    pub fn read(set: &Value) -> Result<Self, Error> {
        let number = |pointer: &str| read::<u32>(set, pointer);
        let (start, replicas): (u32, Option<u32>) = (number("/spec/ordinals/start")?, read(set, "/spec/replicas")?);
        Ok(Self {
            name: read(set, "/metadata/name")?,
            uid: read(set, "/metadata/uid")?,
            terminating: set.pointer("/metadata/deletionTimestamp").is_some(),
            ordinals: start..start.saturating_add(replicas.unwrap_or(1)),
            ordered: read::<String>(set, "/spec/podManagementPolicy")? != "Parallel",
            partition: number("/spec/updateStrategy/rollingUpdate/partition")?,
            created: number("/status/replicas")?,
            ready: number("/status/readyReplicas")?,
            updated: number("/status/updatedReplicas")?,
            revision: read(set, "/status/updateRevision")?,
            is_observed: read::<u64>(set, "/status/observedGeneration")? >= read(set, "/metadata/generation")?,
            generation: read(set, "/metadata/generation")?,
            gitops: GitOps::of(set),
        })
    }

    /// Reads a StatefulSet from the API server, which has checked the types.
    #[must_use]
    pub fn of(stored: &Value) -> Self {
        Self::read(stored).unwrap_or_default()
    }

    /// The replicas that it should have.
    #[must_use]
    pub fn replicas(&self) -> u32 {
        self.ordinals.end.saturating_sub(self.ordinals.start)
    }

    /// The revision of the present template; `None` until Kubernetes has seen that.
    #[must_use]
    pub fn present_revision(&self) -> Option<&String> {
        Some(&self.revision).filter(|revision| self.is_observed && !revision.is_empty())
    }

    /// What tells why one of its pods stops. `shuts_down`: whether it is being shut down.
    #[must_use]
    pub fn owner(&self, shuts_down: bool) -> Owner {
        Owner {
            terminating: self.terminating,
            ordinals: self.ordinals.clone(),
            shuts_down,
            update_revision: self.revision.clone(),
            is_observed: self.is_observed,
        }
    }
}
