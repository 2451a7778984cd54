//! How clients reach the pods of a database, and whether those pods replicate. The webhook sees neither Services nor earlier roles.

use serde::{Deserialize, Serialize};

use super::Rest;

/// What the controller has seen of the Services and the roles.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Topology {
    /// Whether a Service selects the pods. It is `None` if none has ever done so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_service: Option<bool>,
    /// Whether a Service with an address has ever selected the pods. From then on, headless ones do not count.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub had_address: bool,
    /// The highest ordinal of a pod that has worked as a voting member. It stays after a scale-in, which removes no member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_member: Option<u32>,
    /// The name of a Service that would spread the clients over all primaries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared_service: Option<String>,
    /// Whether a pod has ever been a replica beside a primary of the same StatefulSet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_replicas: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Topology {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether all Services that led to the pods are gone, or lead elsewhere.
    #[must_use]
    pub fn has_lost_its_services(&self) -> bool {
        self.has_service == Some(false)
    }
}
