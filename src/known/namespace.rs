//! A namespace, and times as users see them.

use std::collections::BTreeMap;

use guardian_core::gitops::GitOps;
use guardian_core::names;
use guardian_objects::Object;
use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use kube::ResourceExt as _;
use kube::api::PartialObjectMeta;
use serde_json::json;

/// A time as users see it, in UTC.
pub(crate) fn time(at: Timestamp) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// A namespace.
#[derive(Clone, Debug)]
pub(crate) struct Namespace {
    pub(crate) name: String,
    pub(crate) enabled: bool,
    /// The reason if everything in it is on hold.
    pub(crate) hold: Option<String>,
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) gitops: Option<GitOps>,
}

impl From<&PartialObjectMeta<core::Namespace>> for Namespace {
    fn from(namespace: &PartialObjectMeta<core::Namespace>) -> Self {
        Self {
            enabled: namespace.labels().get(names::ENABLED).is_some_and(|enabled| enabled == "true"),
            hold: namespace.annotations().get(names::HOLD).cloned(),
            name: namespace.name_any(),
            labels: namespace.labels().clone(),
            gitops: GitOps::of(&Object::from_json(json!({"metadata": namespace.metadata}))),
        }
    }
}
