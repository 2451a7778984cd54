//! Changes of objects, and how a watch with a label selector sees them.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Key, Resource};

/// A change of one object.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The version of the [`World`](super::World) after the change.
    pub version: u64,
    /// The object.
    pub key: Key,
    /// The object before; `None` if it was created.
    pub before: Option<Value>,
    /// The object after; `None` if it was deleted.
    pub after: Option<Value>,
}

/// A watch event.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// `type`.
    pub kind: EventKind,
    /// `object`.
    pub object: Value,
}

/// `type` of a watch event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The object was created, or matches the selector from now on.
    Added,
    /// The object was changed.
    Modified,
    /// The object was deleted, or no longer matches the selector.
    Deleted,
}

impl EventKind {
    /// The value in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Added => "ADDED",
            Self::Modified => "MODIFIED",
            Self::Deleted => "DELETED",
        }
    }
}

impl Change {
    /// The event for a watch of `resource` in `namespace` (empty: all) with this label selector, if there is one.
    #[must_use]
    pub fn event(&self, resource: &Resource, namespace: &str, labels: &BTreeMap<String, String>) -> Option<Event> {
        if self.key.resource != *resource || !(namespace.is_empty() || self.key.namespace == namespace) {
            return None;
        }
        let before = self.before.as_ref().filter(|o| has_labels(o, labels));
        let after = self.after.as_ref().filter(|o| has_labels(o, labels));
        let (kind, object) = match (before, after) {
            (None, None) => return None,
            (None, Some(after)) => (EventKind::Added, after.clone()),
            (Some(_), Some(after)) => (EventKind::Modified, after.clone()),
            (Some(before), None) => {
                let mut object = before.clone();
                object["metadata"]["resourceVersion"] = Value::String(self.version.to_string());
                (EventKind::Deleted, object)
            }
        };
        Some(Event { kind, object })
    }
}

/// Whether the object has all of these labels.
#[must_use]
pub fn has_labels(object: &Value, labels: &BTreeMap<String, String>) -> bool {
    labels.iter().all(|(key, value)| object["metadata"]["labels"][key] == *value.as_str())
}
