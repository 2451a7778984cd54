//! A field that a user has changed, as the audit trail has it.

use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};

/// What a request changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Edits {
    /// The changed fields. Those with values come first.
    pub listed: Vec<Edit>,
    /// How many further fields have changed.
    pub unlisted: usize,
}

/// One changed field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    /// As in `spec.template.spec.containers[db].image`.
    pub path: String,
    /// What has happened to the field.
    pub action: EditAction,
    /// The previous value, if it may be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The new value, if it may be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// What has happened to a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EditAction {
    /// It was absent before.
    Added,
    /// It has another value.
    Changed,
    /// It is absent now.
    Removed,
}

impl Display for Edit {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match (&self.from, &self.to, self.action) {
            (Some(from), Some(to), _) => write!(f, "{path}: {from} -> {to}"),
            (_, Some(to), _) => write!(f, "added {path}: {to}"),
            (_, _, EditAction::Added) => write!(f, "added {path}"),
            (_, _, EditAction::Changed) => write!(f, "edited {path}"),
            (_, _, EditAction::Removed) => write!(f, "removed {path}"),
        }
    }
}
