//! A namespace, and times as users see them.

use std::collections::BTreeMap;

use guardian_objects::gitops::GitOps;
use guardian_objects::{Object, names};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::json;

/// A time as users see it, in UTC.
pub fn time(at: Timestamp) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// A namespace.
#[derive(Clone, Debug)]
pub struct Namespace {
    /// Its name.
    pub name: String,
    /// Whether the guardian is enabled in it.
    pub enabled: bool,
    /// The reason if everything in it is on hold.
    pub hold: Option<String>,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// The GitOps tool that manages it.
    pub gitops: Option<GitOps>,
}

impl From<&ObjectMeta> for Namespace {
    fn from(metadata: &ObjectMeta) -> Self {
        let labels = metadata.labels.clone().unwrap_or_default();
        Self {
            enabled: labels.get(names::ENABLED).is_some_and(|enabled| enabled == "true"),
            hold: metadata.annotations.as_ref().and_then(|all| all.get(names::HOLD)).cloned(),
            name: metadata.name.clone().unwrap_or_default(),
            labels,
            gitops: GitOps::of(&Object::from_json(json!({"metadata": metadata}))),
        }
    }
}
