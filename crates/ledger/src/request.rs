//! The requests that people make by annotating a StatefulSet.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// The value of an annotation that the controller has answered. An annotation that stays in Git asks only once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct AnsweredRequest {
    /// The value.
    pub value: String,
    /// When the request was granted. It is `None` if the value named nothing that was due.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub granted: Option<Timestamp>,
}
