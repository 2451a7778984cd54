//! An update that gives the database a new password, which the servers take at their start.
//!
//! The first updated replica cannot log in to the old primary, and so would keep the primary from ever being updated. If its `rejoin`
//! says exactly that, the primary is next. A replica that fails in any other way still stops the update.

use super::health::is_rejected;
use super::order::due;
use crate::driver::view::View;
use crate::observed::Pod;
use crate::observed::group::GroupMember;

/// The rank of a StatefulSet with such a replica: it cannot finish before the others of its group.
pub(super) const AFTER_THE_PRIMARY: (u32, bool) = (u32::MAX, true);

/// Whether the pod of this ordinal has the present template, and the primary has rejected its password.
fn is_locked_out(view: &View<'_>, ordinal: u32) -> bool {
    let is_updated = |pod: &&Pod| view.observed.set.revision.as_ref() == Some(&pod.revision);
    view.observed.pods.get(&ordinal).filter(is_updated).is_some_and(|pod| is_rejected(view, ordinal, pod))
}

/// Whether the StatefulSet has such a pod.
pub(super) fn has_locked_out(view: &View<'_>) -> bool {
    view.observed.staying().any(|(ordinal, _)| is_locked_out(view, ordinal))
}

/// The ordinal of the primary that is updated now. Several primaries, as in Redis Cluster, go one at a time.
pub(super) fn primary_due(view: &View<'_>) -> Option<u32> {
    let (policy, observed) = (view.policy?, view.observed);
    let others = || observed.group.others.iter();
    let waits_for_primary = |other: &GroupMember| other.rank == AFTER_THE_PRIMARY;
    let comes_first =
        |other: &GroupMember| other.rank.1 && other.is_outdated && !waits_for_primary(other) && other.name < observed.set.name;
    if !has_locked_out(view) && !others().any(waits_for_primary) || others().any(comes_first) {
        return None;
    }
    let open = || view.ledger.episodes.values().filter(|episode| episode.is_update()).filter_map(|episode| episode.ordinal);
    let is_alone = |ordinal: u32| open().all(|other| other == ordinal || is_locked_out(view, other));
    // Kubernetes may create a pod only once all before it are ready.
    let is_ready = |ordinal: u32| observed.pods.get(&ordinal).is_some_and(|pod| pod.ready);
    let comes_back = |ordinal: u32| !observed.set.ordered || (observed.set.ordinals.start..ordinal).all(is_ready);
    let primaries = due(view).filter(|(_, pod)| pod.role.as_deref().is_some_and(|role| policy.is_primary(role)));
    primaries.map(|(ordinal, _)| ordinal).find(|ordinal| is_alone(*ordinal) && comes_back(*ordinal))
}

#[cfg(test)]
pub(super) mod tests;
