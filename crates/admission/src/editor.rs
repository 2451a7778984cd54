//! Edits a pod template: each change is applied to a copy and recorded as a patch operation at the same time, so that the plan and
//! what the API server does cannot differ.

use super::patch::Patch;
use super::template::is_named;
use super::tree::{Tree, View, put};

/// A document, its position in the patched object, and the operations so far.
pub(super) struct PatchBuilder<'a> {
    root: &'static str,
    document: Tree<'a>,
    patch: Patch,
}

impl<'a> PatchBuilder<'a> {
    /// `root` is the JSON pointer to `document` in the patched object.
    pub(super) fn new(root: &'static str, document: Tree<'a>) -> Self {
        Self { root, document, patch: Patch::default() }
    }

    pub(super) fn document(&self) -> View<'_> {
        self.document.view()
    }

    pub(super) fn finish(self) -> (Tree<'a>, Patch) {
        (self.document, self.patch)
    }

    /// Sets the member `key` of the object at `parent`, and creates missing parents. Does nothing if it already has this value.
    pub(super) fn set(&mut self, parent: &[&str], key: &str, value: Tree<'a>) {
        self.make_parents(parent);
        let Some(members) = self.document.at_mut(parent).and_then(Tree::members_mut) else { return };
        let keys = [parent, &[key]];
        match members.iter().find(|(own, _)| own == key) {
            Some((_, before)) if *before == value => return,
            Some(_) => self.patch.replace((self.root, &keys), value.view()),
            None => self.patch.add((self.root, &keys), value.view()),
        }
        put(members, key, value);
    }

    /// Removes the member `key` of the object at `parent`, and then the parents that became empty, from the inside out, except for
    /// the outermost `keep`.
    pub(super) fn unset(&mut self, parent: &[&str], key: &str, keep: usize) {
        if self.document().at(parent).and_then(|parent| parent.get(key)).is_none() {
            return;
        }
        let Some(members) = self.document.at_mut(parent).and_then(Tree::members_mut) else { return };
        members.retain(|(own, _)| own != key);
        let emptied = members.is_empty();
        self.patch.remove((self.root, &[parent, &[key]]));
        if let Some((last, above)) = parent.split_last().filter(|_| emptied && parent.len() > keep) {
            self.unset(above, last, keep);
        }
    }

    /// Puts `item` into the list at `parent`/`key`. An item with the same `name` is replaced in place if it differs; otherwise `item` is
    /// inserted at `index` or appended.
    pub(super) fn ensure(&mut self, parent: &[&str], key: &str, (name, item): (&str, Tree<'a>), index: Option<usize>) {
        let list = self.document.at_mut(parent).and_then(|parent| parent.at_mut(&[key])).and_then(Tree::items_mut);
        let Some(list) = list else { return self.set(parent, key, Tree::List(vec![item])) };
        if let Some((at, other)) = list.iter_mut().enumerate().find(|(_, other)| is_named(other.view(), name)) {
            if *other != item {
                self.patch.replace((self.root, &[parent, &[key, &at.to_string()]]), item.view());
                *other = item;
            }
            return;
        }
        match index.filter(|at| *at < list.len()) {
            Some(at) => {
                self.patch.add((self.root, &[parent, &[key, &at.to_string()]]), item.view());
                list.insert(at, item);
            }
            None => {
                self.patch.add((self.root, &[parent, &[key, "-"]]), item.view());
                list.push(item);
            }
        }
    }

    /// Removes the items of the list at `parent`/`key` that are `is_stale`, and the list itself if it becomes empty.
    pub(super) fn drop_items(&mut self, parent: &[&str], key: &str, is_stale: impl Fn(View<'_>) -> bool) {
        let Some(list) = self.document().at(parent).and_then(|parent| parent.get(key)) else { return };
        let stale: Vec<usize> = list.items().enumerate().filter(|(_, item)| is_stale(*item)).map(|(at, _)| at).collect();
        if stale.is_empty() {
            return;
        }
        if stale.len() == list.items().count() {
            return self.unset(parent, key, parent.len());
        }
        let list = self.document.at_mut(parent).and_then(|parent| parent.at_mut(&[key])).and_then(Tree::items_mut);
        let Some(list) = list else { return };
        for at in stale.iter().rev() {
            list.remove(*at);
            self.patch.remove((self.root, &[parent, &[key, &at.to_string()]]));
        }
    }

    /// `null` counts as absent, as it does for the API server. Items of a list are never created: without one, there is nothing to add members to.
    fn make_parents(&mut self, parent: &[&str]) {
        if self.document().at(parent).is_some_and(|parent| !parent.is_null()) {
            return;
        }
        for (depth, key) in parent.iter().enumerate() {
            let above = parent.get(..depth).unwrap_or_default();
            let Some(members) = self.document.at_mut(above).and_then(Tree::members_mut) else { continue };
            if members.iter().all(|(own, value)| own != key || value.view().is_null()) {
                put(members, key, Tree::Object(Vec::new()));
                self.patch.add((self.root, &[above, &[key]]), View::Text("{}"));
            }
        }
    }
}
