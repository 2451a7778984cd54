//! Starts whose `join` or `rejoin` has not succeeded.
//!
//! The hook runs [again](crate::driver::attempt::overdue) until it succeeds, at the next start, and at once with
//! another revision of the policy. Meanwhile, a hold says so. Data on which `join` has not succeeded is not a member's: `join`
//! runs there again, and `rejoin` does not.
//!
//! A hook may end its own container, for example because it needs more memory than there is. Such attempts count for all starts of the pod, so that
//! no hook keeps an application from running.

use guardian_ledger::names::{REINIT, REJOIN};
use guardian_ledger::{Overdue, Start, Unfinished, Verdict};
use guardian_policy::{Hook, OnFailure, reason};
use jiff::SignedDuration;

use super::bootstrap;
use crate::cause::Cause;
use crate::driver::attempt::{HookEnd, backoff, in_words, last_words, overdue, says_no};
use crate::driver::data_origin::{self, DataOrigin};
use crate::driver::repeats;
use crate::driver::scenario::OpenEpisode;
use crate::driver::view::{Next, View, later};
use crate::observed::{Pod, RunEnd};

/// How many attempts in a row may end together with their container before the next one waits until it has proved stable. A hook may have more
/// `retries`.
const MOST: u32 = 3;

/// How long a container has to run before the last attempt: as long as the kubelet waits before it forgets earlier crashes. If the application
/// ended by itself so far, it runs now, and still has to rejoin.
const STABLE: SignedDuration = SignedDuration::from_mins(10);

/// The end of a line by which a failed `rejoin` says that the primary rejects the password of its pod.
const OTHER_PASSWORD: &str = "[primary-has-other-password]";

/// The end of a `rejoin` that has just said so. Its `retries` cannot help, and the pod's probes may restart it before they are over.
pub(super) fn locked_out(current: &OpenEpisode<'_>) -> Option<HookEnd> {
    let (run_id, run) = current.run().filter(|(_, run)| run.hook == REJOIN)?;
    let RunEnd::Outcome(outcome) = current.view.observed.ends.get(run_id)? else { return None };
    let mut lines = outcome.stderr.text.lines().chain(outcome.stdout.text.lines());
    (says_no(outcome) && lines.any(|line| line.trim_end().ends_with(OTHER_PASSWORD))).then(|| {
        let message = in_words(REJOIN, outcome) + &last_words(outcome);
        HookEnd { record: current.record(Some((run_id, run)), Verdict::Failed, &message), unknown: false }
    })
}

/// What a finished hook of a start leaves to do.
pub(super) fn of(current: &OpenEpisode<'_>, over: &HookEnd) -> Option<Box<Unfinished>> {
    let (view, episode) = (current.view, current.episode);
    let hook = episode.then.as_ref().unwrap_or(&episode.hook);
    let answered = view.ledger.answered.get(&current.ordinal);
    let before = answered.and_then(|start| start.unfinished.as_ref());
    // What has never started has wiped nothing, unless an earlier copy has.
    let has_wiped = before.is_some_and(Unfinished::has_wiped);
    let is_whole = hook == REINIT && !has_wiped && episode.attempts <= 1 && !current.has_started();
    let rejoin = REJOIN.to_owned();
    let hook = if is_whole { &rejoin } else { hook };
    let is_done = match over.record.verdict {
        Verdict::Succeeded => true,
        // The policy no longer has the hook. But half a copy stays half a copy.
        Verdict::Skipped => hook == REJOIN,
        _ => false,
    };
    let run = current.run().filter(|(_, run)| run.pod_uid == current.start.pod_uid);
    let cut_short = match over.record.verdict {
        // Without an attempt in it, the container has ended for another reason.
        Verdict::Superseded if episode.attempts > 0 => episode.cut_short + u32::from(run.is_some()),
        _ => 0,
    };
    let unknown = over.unknown && episode.then.is_none();
    // Before `reinit`, the episode was at `rejoin`, which its start says.
    let of_start = current
        .start
        .unfinished
        .as_ref()
        .or_else(|| before.filter(|_| answered.is_some_and(|answered| answered.is(current.start))));
    let earlier = of_start.and_then(|unfinished| unfinished.overdue.as_ref());
    let overdue = (over.record.verdict == Verdict::Failed).then(|| {
        let again =
            view.policy.and_then(|policy| policy.hooks.started_by_controller(hook)).filter(|hook| !unknown || hook.idempotent);
        let overdue = overdue::after(current, earlier, again);
        let attempts = earlier.filter(|_| is_whole).map_or(overdue.attempts, |earlier| earlier.attempts);
        Overdue { attempts, ..overdue }
    });
    // A container that has ended says nothing new about the password of its pod.
    let is_cut_off = over.record.verdict == Verdict::Superseded && answered.is_some_and(|it| it.pod_uid == current.start.pod_uid);
    let other_password = locked_out(current).is_some() || is_cut_off && before.is_some_and(|before| before.other_password);
    (!is_done).then(|| {
        Box::new(Unfinished {
            hook: hook.clone(),
            reason: episode.reason.clone(),
            revision: view.revision(),
            unknown,
            other_password,
            cut_short,
            overdue,
            ..Unfinished::default()
        })
    })
}

/// What follows from the attempts that have ended together with earlier containers of a pod.
pub(super) enum Caution {
    /// Nothing.
    None,
    /// The next attempt is made at this time.
    Waits(jiff::Timestamp),
    /// There is none.
    GivenUp,
}

/// Decides when a hook may be tried after so many attempts that have ended together with their container.
pub(super) fn caution(view: &View<'_>, hook: &Hook, cut_short: u32) -> Caution {
    let most = MOST.max(hook.retries.saturating_add(1));
    match cut_short {
        0 => Caution::None,
        n if n < most => Caution::Waits(later(view.now, backoff(hook, n))),
        n if n == most => Caution::Waits(later(view.now, STABLE)),
        _ => Caution::GivenUp,
    }
}

/// How many attempts in a row have ended together with their container in this pod.
pub(super) fn cut_short(answered: Option<&Start>, pod: &Pod) -> u32 {
    let before = answered.filter(|answered| answered.pod_uid == pod.uid);
    before.and_then(|answered| answered.unfinished.as_ref()).map_or(0, |unfinished| unfinished.cut_short)
}

/// What remains to be done for an answered start, unless that is nothing: what is known of the volume may have changed since.
pub(super) fn left<'v>(view: &View<'v>, ordinal: u32, pod: &Pod) -> Option<&'v Unfinished> {
    let start = view.start(ordinal, pod).filter(|_| pod.takes_hooks(view.start_container(pod)))?;
    let unfinished = view.ledger.answered.get(&ordinal).filter(|answered| answered.is(&start))?.unfinished.as_ref()?;
    (!unfinished.is_half_a_copy() || data_origin::of(view, ordinal, pod) != DataOrigin::GoesOn).then_some(unfinished)
}

/// Whether the hook is tried again now, and if not, when.
pub(super) fn is_tried_again(view: &View<'_>, unfinished: &Unfinished) -> Result<bool, Next> {
    let hook = view.policy.and_then(|policy| policy.hooks.started_by_controller(&unfinished.hook));
    if hook.is_none_or(|hook| unfinished.unknown && !hook.idempotent) {
        return Ok(false);
    }
    let next = unfinished.overdue.as_ref().and_then(|overdue| overdue.next);
    match view.waits_until(next) {
        _ if is_edited(view, unfinished) => Ok(true),
        Some(until) => Err(Next::Wait { until }),
        None => Ok(overdue::is_due(view, unfinished.overdue.as_ref())),
    }
}

/// Whether it was tried with another revision of the policy.
pub(super) fn is_edited(view: &View<'_>, unfinished: &Unfinished) -> bool {
    view.revision() != unfinished.revision
}

/// Why it is tried again.
pub(super) fn cause(view: &View<'_>, unfinished: &Unfinished) -> Cause {
    let change = match unfinished.revision.as_str() {
        "" => "the cluster is being created again",
        _ if is_edited(view, unfinished) => "the policy has changed",
        _ => "it is tried again",
    };
    let why = format!("{} had not succeeded, and {change}", unfinished.hook);
    Cause { reason: unfinished.reason.parse().unwrap_or(reason::Start::Unknown), why }
}

/// Says which hooks have not succeeded, also while they are tried again.
pub(super) fn hold(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Next> {
    let unfinished = left(view, ordinal, pod)?;
    let (policy, name) = (view.policy?, unfinished.hook.as_str());
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    let why = match policy.hooks.started_by_controller(name) {
        // Another hold says that.
        Some(hook)
            if hook.on_failure == OnFailure::Recreate && view.ledger.recreated.get(&ordinal) >= Some(&repeats::RECREATIONS) =>
        {
            return None;
        }
        Some(hook) => {
            let by_hand = |hook| format!("`guardian run -n {namespace} {set} {hook} --pod {}`", pod.name);
            let or_copy = policy.hooks.reinit.iter().filter(|_| name == REJOIN);
            let or_copy: String = or_copy
                .map(|_| format!(". If it cannot succeed, {} replaces the pod's data with a full copy", by_hand(REINIT)))
                .collect();
            let may_repeat = !unfinished.unknown || hook.idempotent;
            // Without the time of the next attempt, because each change of the text is reported.
            let then = if may_repeat && unfinished.overdue.as_ref().is_none_or(|overdue| overdue.next.is_some()) {
                "it is tried again until it succeeds. To retry now, run"
            } else {
                "it runs again at the next start of the pod, with the next revision of the policy, or with"
            };
            let because = if unfinished.other_password { ", because the primary rejects its password" } else { "" };
            format!("{name} has not succeeded in pod {}{because}: {then} {}{or_copy}", pod.name, by_hand(name))
        }
        None if unfinished.is_half_a_copy() => {
            bootstrap::adopt(view, &format!("{name} has not succeeded in pod {}, and the policy no longer has it", pod.name))
        }
        None => return None,
    };
    Some(Next::hold(reason::WaitReason::HookFailed, why))
}

#[cfg(test)]
mod tests;
