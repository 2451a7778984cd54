//! The next size of a container. It is recorded before it is requested, so that every request asks for the same.

use std::collections::BTreeMap;

use guardian_policy::Resource;
use serde::{Deserialize, Serialize};

use super::Rest;

/// Limits and requests of one container, in bytes and thousandths of a core.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Resize {
    /// Name of the container.
    pub container: String,
    /// The previous limits.
    pub from: BTreeMap<Resource, u64>,
    /// The new limits, of the same resources.
    pub limits: BTreeMap<Resource, u64>,
    /// The new requests, for those of the resources that have a request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub requests: BTreeMap<Resource, u64>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}
