//! Changes one field, and leaves all others as they are.

use std::marker::PhantomData;

use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::field::{Model, Texts, steps};

/// A field that is read as `T`. Only `set`, `push`, `insert` and `or_create` create it and its parents.
#[must_use]
pub struct Edit<'j, T> {
    root: &'j mut Value,
    path: &'static str,
    read_as: PhantomData<T>,
}

fn find<'j>(root: &'j mut Value, path: &str) -> Option<&'j mut Value> {
    steps(path).try_fold(root, |parent, step| parent.get_mut(step))
}

/// Like a merge patch, it replaces a value that is no map.
fn as_map(json: &mut Value) -> &mut Map<String, Value> {
    match json {
        Value::Object(map) => map,
        other => {
            *other = json!({});
            as_map(other)
        }
    }
}

fn create<'j>(root: &'j mut Value, path: &str) -> &'j mut Value {
    steps(path).fold(root, |parent, step| as_map(parent).entry(step).or_insert_with(|| json!({})))
}

impl<'j, T> Edit<'j, T> {
    pub(crate) fn new(root: &'j mut Value, path: &'static str) -> Self {
        Self { root, path, read_as: PhantomData }
    }

    /// Replaces the field. `None` removes it.
    pub fn set(self, value: impl Serialize) {
        match json!(value) {
            Value::Null => self.remove(),
            value => *create(self.root, self.path) = value,
        }
    }

    /// Removes the field.
    pub fn remove(self) {
        let (parent, key) = self.path.rsplit_once('/').unwrap_or_default();
        if let Some(Value::Object(parent)) = find(self.root, parent) {
            parent.remove(key);
        }
    }

    pub(crate) fn json(self) -> Option<&'j mut Value> {
        find(self.root, self.path)
    }

    /// Replaces the name in this field, if the map has a new one for it.
    pub fn rename(self, new_names: &Texts) {
        if let Some(Value::String(name)) = self.json()
            && let Some(new) = new_names.get(name)
        {
            name.clone_from(new);
        }
    }
}

impl<'j, M: Model> Edit<'j, &M> {
    /// The part, unless it is missing.
    pub fn get(self) -> Option<&'j mut M> {
        self.json().map(M::wrap_mut)
    }

    /// The part, which is created if it is missing.
    pub fn or_create(self) -> &'j mut M {
        M::wrap_mut(create(self.root, self.path))
    }
}

impl<'j, M: Model> Edit<'j, Option<&M>> {
    /// The part, unless it is missing.
    pub fn get(self) -> Option<&'j mut M> {
        self.json().map(M::wrap_mut)
    }
}

impl<'j, M: Model> Edit<'j, &[M]> {
    /// The items of the list.
    pub fn items(self) -> std::slice::IterMut<'j, M> {
        let items = self.json().and_then(Value::as_array_mut).map(Vec::as_mut_slice);
        M::wrap_slice_mut(items.unwrap_or_default()).iter_mut()
    }

    /// Keeps only some items.
    pub fn retain(self, mut keeps: impl FnMut(&M) -> bool) {
        if let Some(Value::Array(items)) = self.json() {
            items.retain(|item| keeps(M::wrap_ref(item)));
        }
    }

    /// Adds an item at the end.
    pub fn push(self, item: M) {
        match create(self.root, self.path) {
            Value::Array(items) => items.push(M::peel(item)),
            other => *other = Value::Array(vec![M::peel(item)]),
        }
    }
}

impl Edit<'_, Texts> {
    /// Adds or replaces one entry.
    pub fn insert(self, key: &str, value: &str) {
        as_map(create(self.root, self.path)).insert(key.to_owned(), value.into());
    }

    /// Keeps only the entries with some keys.
    pub fn retain(self, mut keeps: impl FnMut(&str) -> bool) {
        if let Some(Value::Object(entries)) = self.json() {
            entries.retain(|key, _| keeps(key));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{EnvVar, Pod};

    #[test]
    fn an_edit_keeps_unknown_fields_at_every_level() {
        let containers = json!([{"name": "db", "newer": 3}, {"name": "exporter"}]);
        let mut pod = Pod::from_json(json!({"newer": 1, "metadata": null, "spec": {"newer": 2, "containers": containers}}));

        pod.labels_mut().insert("a/b", "c");
        let spec = pod.spec_mut().or_create();
        spec.containers_mut().retain(|container| container.name() == "db");
        for container in spec.containers_mut().items() {
            container.env_mut().push(EnvVar::new("A", "1"));
        }

        let containers = json!([{"name": "db", "newer": 3, "env": [{"name": "A", "value": "1"}]}]);
        assert_eq!(
            pod,
            json!({"newer": 1, "metadata": {"labels": {"a/b": "c"}}, "spec": {"newer": 2, "containers": containers}})
        );
    }

    #[test]
    fn a_removal_creates_no_parent() {
        let mut pod = Pod::from_json(json!({"spec": {}}));
        pod.labels_mut().retain(|_| false);
        pod.name_mut().remove();
        pod.spec_mut().set(None::<()>);
        assert_eq!(pod, json!({}));
    }
}
