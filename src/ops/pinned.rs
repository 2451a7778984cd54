//! Services that select one pod, and that the guardian has moved to a role.

use guardian_core::names;
use guardian_core::pinned::{self, Selector};
use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;
use serde_json::Value;

/// The merge patch that restores a Service. `None` if the guardian has not moved it.
pub(crate) fn moved_back(service: &Service) -> Option<Value> {
    Some(pinned::to_pod(&selector(service), service.annotations().get(names::PINNED)?))
}

pub(crate) fn selector(service: &Service) -> Selector {
    service.spec.as_ref().and_then(|spec| spec.selector.clone()).unwrap_or_default()
}
