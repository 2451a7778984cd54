//! A StatefulSet's turn to update its pods, among those of its group.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// The latest request for the turn. It is kept when it is over, because each request needs a higher ticket than all before it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Turn {
    /// The name of the group.
    pub group: String,
    /// The number of the request.
    pub ticket: u32,
    /// When it was made.
    pub since: Timestamp,
    /// `metadata.uid` of the ConfigMap that has granted it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub granted_by: Option<String>,
    /// Whether the StatefulSet no longer needs the turn.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_over: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Turn {
    /// Whether the StatefulSet has the turn now.
    #[must_use]
    pub const fn is_held(&self) -> bool {
        self.granted_by.is_some() && !self.is_over
    }

    /// Whether it waits for the turn.
    #[must_use]
    pub const fn is_awaited(&self) -> bool {
        self.granted_by.is_none() && !self.is_over
    }
}
