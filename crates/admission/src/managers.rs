//! A field that the controller changes keeps its field managers. Otherwise the next server-side apply of its user would conflict.

use super::review::Review;
use super::verdict::{Reason, Verdict};
use crate::editor;
use crate::json::Lookup as _;
use json_patch::Patch;

const MANAGERS: &[&str] = &["metadata", "managedFields"];

pub(super) fn keeps_managers(review: &Review<'_>) -> Verdict {
    let Some((old, new)) = review.both_objects() else { return Verdict::untouched(Reason::Unreadable) };
    let mut patch = Patch::default();
    match (old.at(MANAGERS), new.at(MANAGERS)) {
        (Some(old), _) => patch.0.push(editor::add(MANAGERS, old.clone())),
        (None, Some(_)) => patch.0.push(editor::remove(MANAGERS)),
        (None, None) => {}
    }
    Verdict::patched(Reason::Exempt, patch, Vec::new())
}
