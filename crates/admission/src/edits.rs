//! Finds the fields that a user's request changes, for the audit trail.
//!
//! Only images, replicas, resources and the guardian's own keys are shown with their values. Any other value could be a password.

use crate::json::Lookup as _;
use crate::stateful_set::LAST_APPLIED;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::names;

use super::edit::{Edit, EditAction, Edits};
use super::record::record;
use super::review::{Review, Verb};
use super::strip::strip;
use super::{shape, verdict};

/// The most edits in one line of the audit trail.
const MOST_EDITS: usize = 20;
/// The most bytes of a path or a value.
const MOST_BYTES: usize = 200;
/// A path ends here. The limit of a container's memory is at depth 8.
const MOST_DEPTH: usize = 10;

/// The edits of an update. What the guardian writes into a pod template is no edit.
pub(super) fn of(review: &Review<'_>) -> Edits {
    if review.verb != Verb::Update {
        return Edits::default();
    }
    let Some((old, new)) = review.both_objects() else { return Edits::default() };
    let mut walk = Walk::default();
    if review.subresource.as_deref() == Some("scale") {
        // A Scale leaves out the number 0.
        let zero = Value::from(0);
        let [old, new] = [old, new].map(|scale| scale.at(&["spec", "replicas"]).or(Some(&zero)));
        walk.compare_at(&["spec", "replicas"], old, new);
        return walk.finish();
    }
    for path in [&["metadata", "labels"][..], &["metadata", "annotations"], &["data"], &["spec"]] {
        walk.compare_at(path, old.at(path), new.at(path));
    }
    if let Some((old, new)) = template(old).zip(template(new)).filter(|(old, new)| old != new)
        && shape::TEMPLATE.check(old).and_then(|()| shape::TEMPLATE.check(new)).is_ok()
    {
        let old_record = record(old);
        let new_record = record(new);
        let before = strip(old, old_record.as_ref());
        let after = strip(new, new_record.as_ref());
        walk.compare_at(&["spec", "template"], Some(&before), Some(&after));
    }
    walk.finish()
}

fn template(set: &Value) -> Option<&Value> {
    set.get("spec")?.get("template")
}

/// The comparison of two objects.
#[derive(Default)]
struct Walk {
    /// The keys, and the names of list items, that lead to the present field.
    path: Vec<Step>,
    with_values: Vec<Edit>,
    without_values: Vec<Edit>,
    count: usize,
}

enum Step {
    Key(String),
    Item(String),
}

impl Walk {
    fn compare_at(&mut self, path: &[&str], old: Option<&Value>, new: Option<&Value>) {
        self.path = path.iter().map(|key| Step::Key((*key).to_owned())).collect();
        self.compare(old, new);
    }

    fn compare(&mut self, old: Option<&Value>, new: Option<&Value>) {
        if old == new {
            return;
        }
        let is_whole_item = matches!(self.path.last(), Some(Step::Item(_))) && old.is_some() != new.is_some();
        let inside = (!is_whole_item && self.path.len() < MOST_DEPTH).then(|| Inside::of(old, new)).flatten();
        match inside {
            Some(inside) => self.compare_parts(&inside),
            None if old.is_none_or(Value::is_empty) && new.is_none_or(Value::is_empty) => {}
            None => self.note(old, new),
        }
    }

    fn compare_parts(&mut self, Inside { step, old, new }: &Inside<'_>) {
        let is_spec = matches!(self.path.as_slice(), [Step::Key(key)] if key == "spec");
        let names: BTreeSet<&&str> = old.keys().chain(new.keys()).collect();
        for name in names.into_iter().filter(|name| **name != LAST_APPLIED && !(is_spec && **name == "template")) {
            self.path.push(step(name.to_string()));
            self.compare(old.get(name).copied(), new.get(name).copied());
            self.path.pop();
        }
    }

    fn note(&mut self, old: Option<&Value>, new: Option<&Value>) {
        self.count += 1;
        let shows_values = self.shows_values();
        let list = if shows_values { &self.with_values } else { &self.without_values };
        if list.len() == MOST_EDITS {
            return;
        }
        let action = match (old, new) {
            (None, _) => EditAction::Added,
            (_, None) => EditAction::Removed,
            _ => EditAction::Changed,
        };
        let shown = |value: Option<&Value>| {
            let value = value.filter(|_| shows_values)?;
            Some(shortened(value.as_str().map_or_else(|| value.to_string(), str::to_owned)))
        };
        let edit = Edit { path: shortened(self.path_text()), action, from: shown(old), to: shown(new) };
        if shows_values { self.with_values.push(edit) } else { self.without_values.push(edit) }
    }

    fn shows_values(&self) -> bool {
        let words: Vec<&str> = self.path.iter().map(|(Step::Key(word) | Step::Item(word))| word.as_str()).collect();
        match words.as_slice() {
            ["spec", "replicas"] => true,
            ["metadata", _, key] | ["spec", "template", "metadata", _, key] => key.starts_with(names::PREFIX),
            ["spec", "template", "spec", "containers" | "initContainers", _, field, ..] => ["image", "resources"].contains(field),
            ["spec", "template", "spec", "resources", ..] => true,
            _ => false,
        }
    }

    fn path_text(&self) -> String {
        let written = self.path.iter().map(|step| match step {
            Step::Key(key) if !key.contains(['.', '/']) => format!(".{key}"),
            Step::Key(name) | Step::Item(name) => format!("[{name}]"),
        });
        written.collect::<String>().trim_start_matches('.').to_owned()
    }

    fn finish(mut self) -> Edits {
        self.with_values.append(&mut self.without_values);
        self.with_values.truncate(MOST_EDITS);
        Edits { unlisted: self.count - self.with_values.len(), listed: self.with_values }
    }
}

type Parts<'a> = BTreeMap<&'a str, &'a Value>;

/// The parts of two objects, or of two lists whose items all have a name of their own.
struct Inside<'a> {
    step: fn(String) -> Step,
    old: Parts<'a>,
    new: Parts<'a>,
}

impl<'a> Inside<'a> {
    fn of(old: Option<&'a Value>, new: Option<&'a Value>) -> Option<Self> {
        let members = |object: Option<&'a Value>| -> Parts<'a> {
            let members = object.and_then(Value::as_object).into_iter().flatten();
            members.filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.as_str(), value)).collect()
        };
        let of_objects = Self { step: Step::Key, old: members(old), new: members(new) };
        if !of_objects.is_empty() {
            return Some(of_objects);
        }
        Some(Self { step: Step::Item, old: items_by_name(old)?, new: items_by_name(new)? }).filter(|lists| !lists.is_empty())
    }

    fn is_empty(&self) -> bool {
        self.old.is_empty() && self.new.is_empty()
    }
}

fn items_by_name(list: Option<&Value>) -> Option<Parts<'_>> {
    let mut named = Parts::new();
    for item in list.into_iter().flat_map(Value::items) {
        if named.insert(item.get("name")?.as_str()?, item).is_some() {
            return None;
        }
    }
    Some(named)
}

fn shortened(mut text: String) -> String {
    verdict::cut(&mut text, MOST_BYTES);
    text
}
