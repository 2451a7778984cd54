//! Who has a role that only one pod has at a time, or had it last.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// The pod that has the role. It stays written when that pod is away, so that no other pod takes its place by mistake.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Holder {
    /// Its ordinal.
    pub ordinal: u32,
    /// The version with which it claims the role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// `metadata.uid` of its first PVC, if it has one: with another volume, it is not the same member any more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    /// When this was written.
    pub at: Timestamp,
    /// The ordinal of the pod from which it took the role over; `None` if no other one is known to have had it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<u32>,
    /// When that was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// When other pods have begun to `rejoin` because of that, by ordinal.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub told: BTreeMap<u32, Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}
