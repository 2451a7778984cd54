//! Finds the fields that a user's request changes, for the audit trail.
//!
//! Only images, replicas, resources and the guardian's own keys are shown with their values. Any other value could be a password.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::names;

use super::edit::{Edit, EditAction, Edits};
use super::json::Json;
use super::record::record;
use super::review::{Review, Verb};
use super::strip::strip;
use super::tree::View;
use super::{shape, verdict};

/// The most edits in one line of the audit trail.
const MOST_EDITS: usize = 20;
/// The most bytes of a path or a value.
const MOST_BYTES: usize = 200;
/// A path ends here. The limit of a container's memory is at depth 8.
const MOST_DEPTH: usize = 10;
/// kubectl keeps a copy of the whole manifest in this annotation.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The edits of an update. What the guardian writes into a pod template is no edit.
pub(super) fn of(review: &Review<'_>) -> Edits {
    let both = review.request("oldObject").zip(review.request("object"));
    let Some((old, new)) = both.filter(|_| review.verb == Verb::Update) else { return Edits::default() };
    let mut walk = Walk::default();
    let at = |object, path: &[&str]| View::Original(object).at(path);
    if review.subresource.as_deref() == Some("scale") {
        // A Scale leaves out the number 0.
        let replicas = |scale| at(scale, &["spec", "replicas"]).or(Some(View::Text("0")));
        walk.compare_at(&["spec", "replicas"], replicas(old), replicas(new));
        return walk.finish();
    }
    for path in [&["metadata", "labels"][..], &["metadata", "annotations"], &["data"], &["spec"]] {
        walk.compare_at(path, at(old, path), at(new, path));
    }
    if let Some((old, new)) = template(old).zip(template(new)).filter(|(old, new)| old.text() != new.text())
        && shape::template(old).and_then(|()| shape::template(new)).is_ok()
    {
        let [old, new] = [old, new].map(View::Original);
        let old_record = record(old);
        let new_record = record(new);
        let before = strip(old, old_record.as_ref());
        let after = strip(new, new_record.as_ref());
        walk.compare_at(&["spec", "template"], Some(before.view()), Some(after.view()));
    }
    walk.finish()
}

fn template(set: Json<'_>) -> Option<Json<'_>> {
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
    fn compare_at(&mut self, path: &[&str], old: Option<View<'_>>, new: Option<View<'_>>) {
        self.path = path.iter().map(|key| Step::Key((*key).to_owned())).collect();
        self.compare(old, new);
    }

    fn compare(&mut self, old: Option<View<'_>>, new: Option<View<'_>>) {
        let has_same_text = old.and_then(View::as_text).is_some_and(|text| Some(text) == new.and_then(View::as_text));
        if has_same_text || old.is_none() && new.is_none() {
            return;
        }
        let is_whole_item = matches!(self.path.last(), Some(Step::Item(_))) && old.is_some() != new.is_some();
        let inside = (!is_whole_item && self.path.len() < MOST_DEPTH).then(|| Inside::of(old, new)).flatten();
        match inside {
            Some(inside) => self.compare_parts(&inside),
            None if old.is_none_or(View::is_empty) && new.is_none_or(View::is_empty) || old == new => {}
            None => self.note(old, new),
        }
    }

    fn compare_parts(&mut self, Inside { step, old, new }: &Inside<'_>) {
        let is_spec = matches!(self.path.as_slice(), [Step::Key(key)] if key == "spec");
        let names: BTreeSet<&Cow<'_, str>> = old.keys().chain(new.keys()).collect();
        for name in names.into_iter().filter(|name| **name != LAST_APPLIED && !(is_spec && **name == "template")) {
            self.path.push(step(name.to_string()));
            self.compare(old.get(name).copied(), new.get(name).copied());
            self.path.pop();
        }
    }

    fn note(&mut self, old: Option<View<'_>>, new: Option<View<'_>>) {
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
        let shown = |value: Option<View<'_>>| {
            let value = value.filter(|_| shows_values)?;
            Some(shortened(value.as_str().map_or_else(|| value.to_json(), Cow::into_owned)))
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

type Parts<'a> = BTreeMap<Cow<'a, str>, View<'a>>;

/// The parts of two objects, or of two lists whose items all have a name of their own.
struct Inside<'a> {
    step: fn(String) -> Step,
    old: Parts<'a>,
    new: Parts<'a>,
}

impl<'a> Inside<'a> {
    fn of(old: Option<View<'a>>, new: Option<View<'a>>) -> Option<Self> {
        let members = |object: Option<View<'a>>| -> Parts<'a> {
            object.into_iter().flat_map(View::members).filter(|(_, value)| !value.is_null()).collect()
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

fn items_by_name(list: Option<View<'_>>) -> Option<Parts<'_>> {
    let mut named = Parts::new();
    for item in list.into_iter().flat_map(View::items) {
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
