//! Pods that are updated although others are not back: because they have never run, because a replica needs their new password, or
//! because the policy (`strategy: recreate`) or a user (`guardian update resume`) says so.

use super::order::due;
use super::waits::withheld;
use super::{health, password};
use crate::driver::view::View;
use crate::observed::Pod;

/// All of them.
pub(super) fn pods<'v>(view: &View<'v>) -> impl Iterator<Item = (u32, &'v Pod)> {
    due(view).filter(|(ordinal, pod)| !pod.terminating() && is(view, *ordinal, pod))
}

/// Whether the pod is one of them.
pub(super) fn is(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let (set, said) = (&view.observed.set, view.ledger.update.as_ref());
    let Some(settings) = view.updates().filter(|_| set.partition.is_some()) else { return false };
    if said.is_some_and(|said| said.paused) {
        return false;
    }
    // While nothing has ever run, there is nothing that an update could wait for.
    let may = || health::has_never_run(view) && !set.on_delete || withheld(view, settings, health::is_odd(view)).is_none();
    // With its own type `Recreate`, Kubernetes would create no successor for a single evicted pod.
    let is_policy = settings.recreate || set.recreates;
    let is_due_now = (is_policy || password::primary_due(view) == Some(ordinal)) && withheld(view, settings, false).is_none();
    is_asked(view, ordinal) || is_due_now || never_runs(view, ordinal, pod) && may()
}

/// Whether a user has asked to update the pod of this ordinal at once.
pub(super) fn is_asked(view: &View<'_>, ordinal: u32) -> bool {
    let asked = view.ledger.update.as_ref().filter(|said| said.at_once.is_some() && said.at_once == view.observed.set.revision);
    asked.is_some_and(|said| said.first.is_none_or(|first| first == ordinal))
}

/// Whether no pod of this ordinal has ever run, and this one does not. Then there is nothing to protect in it.
pub(super) fn never_runs(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    !pod.ready && !pod.is_up() && !view.ledger.answered.contains_key(&ordinal)
}

#[cfg(test)]
mod tests;
