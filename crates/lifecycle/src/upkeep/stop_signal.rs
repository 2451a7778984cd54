//! Decides when the policy's command `stop` runs in a pod whose server the stop signal does not reach.

use guardian_ledger::State;
use guardian_policy::finding::NO_STOP_SIGNAL;
use guardian_recognition::PreStop;
use jiff::Timestamp;

use crate::driver::view::{Decision, View, later};
use crate::observed::Observed;

/// The time from which `stop` runs in the pod of this ordinal. It is `None` unless the pod is being deleted, and needs that command.
#[must_use]
pub fn stop_begins(observed: &Observed, ledger: &State, ordinal: u32) -> Option<Timestamp> {
    let pod = observed.pods.get(&ordinal)?;
    let since = pod.stopping_since?;
    if !lacks_signal(ledger, ordinal) {
        return None;
    }
    let has_handler = match observed.set.pre_stop {
        PreStop::None => false,
        PreStop::Guardian => pod.in_place.is_none(),
        PreStop::Sleeps | PreStop::Own => true,
    };
    // Nothing shows when a `preStop` has ended, so it gets the first half of the grace period.
    let grace_period = pod.deleted?.duration_since(since);
    Some(if has_handler { later(since, grace_period / 2) } else { Timestamp::MIN })
}

pub(super) fn lacks_signal(ledger: &State, ordinal: u32) -> bool {
    ledger.inspection.findings.iter().any(|finding| finding.rule == NO_STOP_SIGNAL && finding.pods.contains(&ordinal))
}

/// Asks for another pass when the command is due.
pub(crate) fn await_turn(view: &View<'_>, decision: &mut Decision) {
    let begins = view.observed.pods.keys().filter_map(|ordinal| stop_begins(view.observed, view.ledger, *ordinal));
    for at in begins.filter(|at| view.now < *at) {
        decision.look_again(at);
    }
}
