//! Look-ups in the JSON of a pod template, which is edited at paths that the model of `guardian_objects` does not name.

use serde_json::Value;

/// Stands for an absent value.
pub(super) const NULL: &Value = &Value::Null;

pub(super) trait Lookup {
    /// The value at this path of names and indices. `null` counts as absent, as it does for the API server.
    fn at(&self, path: &[&str]) -> Option<&Value>;

    fn at_mut(&mut self, path: &[&str]) -> Option<&mut Value>;

    /// The items of a list. Any other value has none.
    fn items(&self) -> std::slice::Iter<'_, Value>;

    /// Whether it is `null`, an empty list or an empty object.
    fn is_empty(&self) -> bool;
}

impl Lookup for Value {
    fn at(&self, path: &[&str]) -> Option<&Value> {
        let found = path.iter().try_fold(self, |at, key| match at {
            Self::Array(items) => items.get(key.parse::<usize>().ok()?),
            _ => at.get(key),
        });
        found.filter(|value| !value.is_null())
    }

    fn at_mut(&mut self, path: &[&str]) -> Option<&mut Value> {
        path.iter().try_fold(self, |at, key| match at {
            Self::Array(items) => items.get_mut(key.parse::<usize>().ok()?),
            _ => at.get_mut(key),
        })
    }

    fn items(&self) -> std::slice::Iter<'_, Value> {
        self.as_array().map(Vec::as_slice).unwrap_or_default().iter()
    }

    fn is_empty(&self) -> bool {
        match self {
            Self::Null => true,
            Self::Array(items) => items.is_empty(),
            Self::Object(members) => members.is_empty(),
            Self::Bool(_) | Self::Number(_) | Self::String(_) => false,
        }
    }
}
