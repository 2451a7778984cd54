//! Reads from a StatefulSet how far the restart has come that gives its pods the guardian's part.

use guardian_admission::{guard_status, in_place};
use guardian_cluster::revision::REVISION;
use guardian_objects::{Pod, StatefulSet, names};
use guardian_restart::first_restart;

use crate::plumbing::set::Set;

/// Whether some pods of a StatefulSet lack the guardian's part.
pub(crate) fn is_needed(set: &Set) -> bool {
    !is_written(&set.object) || has_begun(set) || in_place::is_marked(&set.object)
}

/// Whether the template has the guardian's part, and no command has begun to remove it.
pub(super) fn is_written(set: &StatefulSet) -> bool {
    let is_leaving = set.annotation(names::UNGUARDED).is_some() && set.annotation(names::INJECT).is_some();
    guard_status::record(set).is_some() && !is_leaving
}

/// Whether an earlier command has begun the restart, and has not ended it.
pub(super) fn has_begun(set: &Set) -> bool {
    first_restart::unfinished(&set.object).is_some()
}

/// Whether the template has the guardian's part, and a command or the controller is still replacing the pods.
pub(super) fn is_under_way(set: &Set) -> bool {
    has_begun(set) || is_written(&set.object) && in_place::is_marked(&set.object)
}

/// Whether this pod still has to restart.
pub(super) fn is_left(set: &Set, ordinal: u32, pod: &Pod) -> bool {
    let is_done =
        is_written(&set.object) && set.object.present_revision().is_some_and(|latest| pod.label(REVISION) == Some(latest));
    is_needed(set) && !is_done && first_restart::reaches(&set.object, ordinal)
}
