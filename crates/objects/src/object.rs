//! What all objects have in common.

use std::ops::DerefMut;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize as _;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{Model, Texts};

models! {
    /// An object of any kind.
    Object like core::Pod {
        api_version, api_version_mut: &str = "/apiVersion";
        kind, kind_mut: &str = "/kind";
        metadata, metadata_mut: Option<&Value> = "/metadata";
        status, status_mut: Option<&Value> = "/status";
        name, name_mut: &str = "/metadata/name";
        namespace, namespace_mut: &str = "/metadata/namespace";
        uid: &str = "/metadata/uid";
        resource_version: &str = "/metadata/resourceVersion";
        generation, generation_mut: u64 = "/metadata/generation";
        created, created_mut: Option<Timestamp> = "/metadata/creationTimestamp";
        deletion_timestamp: &str = "/metadata/deletionTimestamp";
        labels, labels_mut: Texts = "/metadata/labels";
        annotations, annotations_mut: Texts = "/metadata/annotations";
        finalizers: Vec<&str> = "/metadata/finalizers";
        owners, owners_mut: &[OwnerReference] = "/metadata/ownerReferences";
        managed_fields, managed_fields_mut: &[ManagedFields] = "/metadata/managedFields";
        deletion_grace_seconds: i64 = "/metadata/deletionGracePeriodSeconds";
        name_if_text: Option<&str> = "/metadata/name";
    }

    /// An entry of `ownerReferences`.
    OwnerReference like meta::OwnerReference {
        api_version, api_version_mut: &str = "/apiVersion";
        kind, kind_mut: &str = "/kind";
        name, name_mut: &str = "/name";
        uid: &str = "/uid";
        is_controller: bool = "/controller";
    }

    /// A condition in the status of an object.
    Condition like core::PodCondition {
        name, name_mut: &str = "/type";
        status, status_mut: &str = "/status";
        reason: &str = "/reason";
        message: Option<&str> = "/message";
        last_transition_time: Option<Timestamp> = "/lastTransitionTime";
    }

    /// An entry of `managedFields`.
    ManagedFields like meta::ManagedFieldsEntry {
        manager: &str = "/manager";
        operation: &str = "/operation";
        time: Option<Timestamp> = "/time";
        subresource: &str = "/subresource";
    }
}

/// An object whose kind is known.
pub trait Typed: Model + Clone + DerefMut<Target = Object> + Into<Object> + DeserializeOwned + Serialize {
    /// The type of `k8s_openapi` that has the kind and its path in the API.
    type Schema: k8s_openapi::Resource;
    /// The value of `kind`.
    const KIND: &'static str = <Self::Schema as k8s_openapi::Resource>::KIND;
}

impl Object {
    /// The value of a label.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.metadata()?.get("labels")?.get(key)?.as_str()
    }

    /// The value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        self.metadata()?.get("annotations")?.get(key)?.as_str()
    }

    /// Whether its deletion has begun.
    pub fn is_deleted(&self) -> bool {
        !self.deletion_timestamp().is_empty()
    }

    /// The object with the methods of a kind, if it has that kind.
    pub fn as_kind<K: Typed>(&self) -> Option<&K> {
        (self.kind() == K::KIND).then(|| K::wrap_ref(&self.0))
    }

    /// Like [`Self::as_kind`], for an edit.
    pub fn as_kind_mut<K: Typed>(&mut self) -> Option<&mut K> {
        (self.kind() == K::KIND).then(|| K::wrap_mut(&mut self.0))
    }

    /// Like [`Self::as_kind`], without borrowing.
    pub fn into_kind<K: Typed>(self) -> Option<K> {
        (self.kind() == K::KIND).then(|| K::wrap(self.0))
    }

    /// The metadata of a stored object, for functions that the commands share with the controller.
    pub fn object_meta(&self) -> ObjectMeta {
        self.metadata().and_then(|metadata| ObjectMeta::deserialize(metadata).ok()).unwrap_or_default()
    }

    /// Replaces the value of an annotation, if it has that annotation.
    pub fn overwrite_annotation(&mut self, key: &str, value: &str) {
        if let Some(present) = self.annotations_mut().json().and_then(|annotations| annotations.get_mut(key)) {
            *present = value.into();
        }
    }
}

/// The objects of one kind among others.
pub fn of_kind<K: Typed>(objects: &[Object]) -> impl Iterator<Item = &K> + Clone {
    objects.iter().filter_map(Object::as_kind)
}

/// The object with this name among others of its kind.
pub fn named<'o, K: Typed>(objects: impl IntoIterator<Item = &'o K>, name: &str) -> Option<&'o K> {
    objects.into_iter().find(|object| object.name() == name)
}

/// The metadata of a new object.
#[must_use]
pub fn metadata(namespace: Option<&str>, name: &str) -> ObjectMeta {
    ObjectMeta { name: Some(name.to_owned()), namespace: namespace.map(str::to_owned), ..ObjectMeta::default() }
}

/// Labels or annotations for a new object.
#[must_use]
pub fn entries<const N: usize>(entries: [(&str, &str); N]) -> Texts {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Whether a text can be one part of a DNS name, apart from its length.
pub fn is_dns_label(part: &str) -> bool {
    let inner = part.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
    !part.is_empty() && inner && !part.starts_with('-') && !part.ends_with('-')
}
