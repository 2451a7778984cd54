//! A field that the controller changes keeps its field managers. Otherwise the next server-side apply of its user would conflict.

use super::patch::Patch;
use super::review::Review;
use super::tree::View;
use super::verdict::{Reason, Verdict};

const MANAGERS: &str = "/metadata/managedFields";

pub(super) fn keeps_managers(review: &Review<'_>) -> Verdict {
    let managers = |object: &str| review.request(object)?.get("metadata")?.get("managedFields");
    let mut patch = Patch::default();
    match (managers("oldObject"), managers("object")) {
        (Some(old), _) => patch.add((MANAGERS, &[]), View::Original(old)),
        (None, Some(_)) => patch.remove((MANAGERS, &[])),
        (None, None) => {}
    }
    Verdict::patched(Reason::Exempt, patch, Vec::new())
}
