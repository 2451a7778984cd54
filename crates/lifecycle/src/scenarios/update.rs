//! Updates the pods of a StatefulSet one by one, the primary last, if the policy says so (`update.strategy: guarded`).
//!
//! A pod is due if its revision is not that of the template. It hands over its role, is evicted, so that budgets hold, and Kubernetes
//! recreates it from the template. The next pod follows once this one is back: ready, with its `join` or `rejoin` done, and `afterUpdate` succeeded.
//! Until then the webhook denies the deletions by which Kubernetes would do the same in its own order.
//!
//! | module | what it does |
//! |---|---|
//! | `order` | which pod is next |
//! | `health` | which pods work, may recover, or are not back |
//! | `waits` | why no pod may be updated now |
//! | `group`, `turn` | waits for the other StatefulSets of a group, and how one of them gets the turn |
//! | `backups` | waits for a dump or a load, and for the snapshot before the update |
//! | `at_once` | which pods are updated although others are not back |
//! | `password` | the primary that goes early, because an updated replica cannot log in to it |
//! | `prepare` | begins to replace a pod |
//! | `replace` | removes the old pod, or undoes what has been prepared in it |
//! | `back` | waits for the new pod, and runs `afterUpdate` in it |
//! | `told` | what the StatefulSet itself says about its update |
//! | `by_kubernetes` | pods that keep Kubernetes from updating the others |

mod at_once;
mod back;
mod backups;
mod by_kubernetes;
pub(crate) mod group;
mod health;
mod order;
mod password;
mod prepare;
mod replace;
mod told;
mod turn;
mod waits;

use guardian_ledger::names::{RECREATE, UPDATE};
use guardian_ledger::{Episode, Start, Verdict};
use prepare::{AFTER, BEFORE, replaced};

use super::{leave, restart, scale_in, shutdown};
use crate::driver::attempt::HookEnd;
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario, holds};
use crate::driver::view::{Next, View};
use crate::observed::{Observed, Pod};

pub(crate) const SCENARIO: Scenario = Scenario { advance, begin, shares_pod, ..Scenario::of(UPDATE) };

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let mut at_once: Vec<_> = at_once::pods(view).filter(|(_, pod)| !holds(open, &pod.uid)).collect();
    if at_once.iter().any(|(ordinal, pod)| pod.ready && !at_once::is_asked(view, *ordinal))
        && let Some(first) = backups::come_first(view)
    {
        all.push(first);
        at_once.retain(|(ordinal, pod)| at_once::is_asked(view, *ordinal) || at_once::never_runs(view, *ordinal, pod));
    }
    all.extend(at_once.into_iter().filter_map(|due| replaced(view, due)));
    if open.is_empty() && all.is_empty() {
        all.extend(next_pod(view));
    }
    all.extend(backups::forget_old_snapshot(view));
}

/// What may wait for ever with the present template does not keep the pod from getting another one: `position` that fails, a `join` or `rejoin` in a container
/// that has ended, or the next attempt of a task in a pod that is not ready.
fn shares_pod(observed: &Observed, open: &Episode, new: &Episode) -> bool {
    // The update holds the pod already, and only notes that it waits for a hand-over.
    if new.hand_over.is_some() {
        return true;
    }
    let pod = open.ordinal.and_then(|ordinal| observed.pods.get(&ordinal)).filter(|pod| !pod.ready);
    let is_in_vain = |(start, pod): (&Start, &Pod)| {
        let waits = open.hook.starts_with("tasks.") && open.next.is_some();
        if open.is_start() { !pod.runs(&start.container) } else { waits }
    };
    restart::fails(open) || open.start.as_ref().zip(pod).filter(|(start, pod)| start.pod_uid == pod.uid).is_some_and(is_in_vain)
}

/// Begins with the next pod.
fn next_pod(view: &View<'_>) -> Option<Next> {
    // All may have been replaced, but what the last one needs after that has not succeeded.
    let unfinished =
        || waits::given_up(view).filter(|given_up| !given_up.before_replacement).map(|why| waits::stopped(view, why));
    let Some(settings) = view.updates() else { return by_kubernetes::begin(view).or_else(unfinished) };
    let Some((ordinal, pod)) = order::first(view, settings) else { return unfinished() };
    let works = health::works(view, ordinal, pod);
    if pod.terminating() || works && is_scaled_in(view) {
        return None;
    }
    if view.observed.set.partition.is_none() {
        return Some(waits::without_partition(view));
    }
    let held = waits::withheld(view, settings, !works && health::is_odd(view));
    let for_others =
        || group::wait(view).or_else(|| waits::for_others(view, (ordinal, pod))).or_else(|| backups::come_first(view));
    let held = held.or_else(|| for_others().filter(|_| works));
    held.or_else(|| replaced(view, (ordinal, pod)))
}

/// Whether a request to scale in is being carried out. One that is held may need another template: for a container that no pod has yet, or because its hook
/// has failed.
fn is_scaled_in(view: &View<'_>) -> bool {
    scale_in::asked(view).is_some_and(|asked| {
        let scenario: &'static Scenario = if asked.is_shutdown() { &shutdown::SCENARIO } else { &leave::SCENARIO };
        let runs = scenario.open(view).any(|current| current.run().is_some());
        runs || !scenario.next(view).iter().any(|next| matches!(next, Next::Hold { .. }))
    })
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    let old = current.pod();
    match current.episode.hook.as_str() {
        RECREATE => return replace::advance(current),
        AFTER if current.episode.attempts == 0 => return back::advance(current, old),
        BEFORE if current.run().is_none() => {
            if let Some(why) = old.filter(|_| view.policy.is_some()).and_then(|pod| replace::needless(current, pod)) {
                return Some(replace::stays(current, &why));
            }
        }
        _ => {}
    }
    current.then(|over| follow(current, over))
}

/// Decides what follows the end of a hook.
fn follow(current: &OpenEpisode<'_>, over: HookEnd) -> Next {
    let (view, HookEnd { mut record, unknown }) = (current.view, over);
    let is_before = current.episode.hook == BEFORE;
    if is_before && record.verdict == Verdict::Succeeded {
        return replace::prepared(current, RECREATE, record, String::new());
    }
    // It is not run again in a pod that has the latest revision.
    let needs_it = || {
        let pod = view.observed.pods.get(&current.ordinal);
        view.observed.set.ordinals.contains(&current.ordinal) && pod.is_none_or(|pod| !view.is_due(current.ordinal, pod))
    };
    let is_cut_off = current.episode.hook == AFTER && record.verdict == Verdict::Superseded && needs_it();
    // The update has stopped before this hook, which only undoes what was prepared.
    let stopped = current.start.unfinished.as_ref().map(|unfinished| unfinished.reason.clone()).filter(|why| !why.is_empty());
    let why = if record.verdict == Verdict::Failed || is_cut_off {
        record.message.push_str("; the update stops here");
        Some(format!("{} in pod {}: {}", record.hook, record.pod, record.message))
    } else {
        stopped
    };
    // It may have switched something off before it failed.
    let has_after = view.policy.is_some_and(|policy| policy.hooks.after_update.is_some());
    if is_before && has_after && !unknown && matches!(record.verdict, Verdict::Failed | Verdict::Superseded) {
        return replace::prepared(current, AFTER, record, why.unwrap_or_default());
    }
    let is_after = current.episode.hook == AFTER && (record.verdict == Verdict::Failed || is_cut_off);
    let effect = why.map_or(Effect::Nothing, |why| waits::stops(view, why, unknown, !is_after));
    current.end(record, effect)
}

#[cfg(test)]
mod tests;
