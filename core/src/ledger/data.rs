//! Which data a database is known to have, and whether that is gone.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// What the controller has seen of the data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct KnownData {
    /// What the policy's command `identity` has printed first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
    /// Whether all pods were replicas when they last reported their roles. Then the data is also in another StatefulSet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_only_replicas: bool,
    /// The [short UIDs](super::Fingerprint::short) of the PVCs whose loss was reported last, so that it is reported only once.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub lost_volumes: BTreeSet<String>,
    /// The data is gone, and nobody has restored it or accepted that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<DataLoss>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// The evidence that a database has other data than before.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DataLoss {
    /// When it was noticed.
    pub since: Timestamp,
    /// A clause that says what was seen.
    pub why: String,
}

impl KnownData {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The present data is the right one, so its identity is learnt anew. Returns the loss that this ends.
    pub fn accept(&mut self) -> Option<DataLoss> {
        self.identity = None;
        self.loss.take()
    }
}
