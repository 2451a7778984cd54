//! Edits a pod template: each change is applied to a copy and recorded as a patch operation at the same time, so that the plan and
//! what the API server does cannot differ.
//!
//! A diff of two documents would compare lists by position, so that an insertion at the front would rewrite the whole list.

use json_patch::jsonptr::PointerBuf;
use json_patch::{AddOperation, Patch, PatchOperation, RemoveOperation, ReplaceOperation};
use serde_json::{Value, json};

use super::json::Lookup as _;
use super::template::is_named;

/// The operation that adds a member, inserts an item before an index, or appends one at `-`.
pub(super) fn add(path: &[&str], value: Value) -> PatchOperation {
    PatchOperation::Add(AddOperation { path: pointer(path), value })
}

pub(super) fn replace(path: &[&str], value: Value) -> PatchOperation {
    PatchOperation::Replace(ReplaceOperation { path: pointer(path), value })
}

pub(super) fn remove(path: &[&str]) -> PatchOperation {
    PatchOperation::Remove(RemoveOperation { path: pointer(path) })
}

fn pointer(path: &[&str]) -> PointerBuf {
    PointerBuf::from_tokens(path.iter().copied())
}

/// A document, its position in the patched object, and the operations so far.
pub(super) struct PatchBuilder {
    root: &'static [&'static str],
    document: Value,
    patch: Patch,
}

impl PatchBuilder {
    /// `root` is the path to `document` in the patched object.
    pub(super) fn new(root: &'static [&'static str], document: Value) -> Self {
        Self { root, document, patch: Patch::default() }
    }

    pub(super) const fn document(&self) -> &Value {
        &self.document
    }

    pub(super) fn finish(self) -> (Value, Patch) {
        (self.document, self.patch)
    }

    /// Sets the member `key` of the object at `parent`, and creates missing parents. Does nothing if it already has this value.
    pub(super) fn set(&mut self, parent: &[&str], key: &str, value: Value) {
        self.make_parents(parent);
        let Some(members) = self.document.at_mut(parent).and_then(Value::as_object_mut) else { return };
        let path = [self.root, parent, &[key]].concat();
        match members.get(key) {
            Some(before) if *before == value => return,
            Some(_) => self.patch.0.push(replace(&path, value.clone())),
            None => self.patch.0.push(add(&path, value.clone())),
        }
        members.insert(key.to_owned(), value);
    }

    /// Removes the member `key` of the object at `parent`, and then the parents that became empty, from the inside out, except for
    /// the outermost `keep`.
    pub(super) fn unset(&mut self, parent: &[&str], key: &str, keep: usize) {
        let Some(members) = self.document.at_mut(parent).and_then(Value::as_object_mut) else { return };
        if members.remove(key).is_none() {
            return;
        }
        self.patch.0.push(remove(&[self.root, parent, &[key]].concat()));
        if members.is_empty()
            && parent.len() > keep
            && let Some((last, above)) = parent.split_last()
        {
            self.unset(above, last, keep);
        }
    }

    /// Puts `item` into the list at `parent`/`key`. An item with the same `name` is replaced in place if it differs; otherwise `item` is
    /// inserted at `index` or appended.
    pub(super) fn ensure(&mut self, parent: &[&str], key: &str, (name, item): (&str, Value), index: Option<usize>) {
        let list = self.document.at_mut(parent).and_then(|parent| parent.get_mut(key)?.as_array_mut());
        let Some(list) = list else { return self.set(parent, key, Value::Array(vec![item])) };
        let root = self.root;
        if let Some((at, other)) = list.iter_mut().enumerate().find(|(_, other)| is_named(other, name)) {
            if *other != item {
                self.patch.0.push(replace(&[root, parent, &[key, &at.to_string()]].concat(), item.clone()));
                *other = item;
            }
            return;
        }
        let index = index.filter(|at| *at < list.len());
        let last_step = index.map_or_else(|| "-".to_owned(), |at| at.to_string());
        self.patch.0.push(add(&[root, parent, &[key, &last_step]].concat(), item.clone()));
        list.insert(index.unwrap_or(list.len()), item);
    }

    /// Removes the items of the list at `parent`/`key` that are `is_stale`, and the list itself if it becomes empty.
    pub(super) fn drop_items(&mut self, parent: &[&str], key: &str, is_stale: impl Fn(&Value) -> bool) {
        let Some(list) = self.document.at_mut(parent).and_then(|parent| parent.get_mut(key)?.as_array_mut()) else { return };
        let stale: Vec<usize> = list.iter().enumerate().filter(|(_, item)| is_stale(item)).map(|(at, _)| at).collect();
        if !stale.is_empty() && stale.len() == list.len() {
            return self.unset(parent, key, parent.len());
        }
        for at in stale.into_iter().rev() {
            list.remove(at);
            self.patch.0.push(remove(&[self.root, parent, &[key, &at.to_string()]].concat()));
        }
    }

    /// Items of a list are never created: without one, there is nothing to add members to.
    fn make_parents(&mut self, parent: &[&str]) {
        if self.document.at(parent).is_some() {
            return;
        }
        for (depth, key) in parent.iter().enumerate() {
            let above = parent.get(..depth).unwrap_or_default();
            let Some(members) = self.document.at_mut(above).and_then(Value::as_object_mut) else { continue };
            if members.get(*key).is_none_or(Value::is_null) {
                members.insert((*key).to_owned(), json!({}));
                self.patch.0.push(add(&[self.root, above, &[key]].concat(), json!({})));
            }
        }
    }
}
