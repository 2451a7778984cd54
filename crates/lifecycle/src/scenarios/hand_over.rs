//! Runs the `switchover` hook in a pod that holds a role and is to be evicted, for a drain, which the webhook delays, or for a guarded update.
//! A person can also ask for it by an annotation.
//!
//! The eviction waits until the role has left the pod, for [`HAND_OVER`] at most. That long, a hook that fails is tried again, whatever its `retries`:
//! often the other pods are only not ready for it yet. A hand-over that has ended, successfully or not, is not started again: the ledger remembers
//! it until it is long over.

use std::collections::BTreeMap;

use guardian_ledger::names::{RECREATE, SWITCHOVER};
use guardian_ledger::stored_sentences::lifecycle::result_of_run;
use guardian_ledger::{Episode, Record, Verdict};
use guardian_objects::names;
use guardian_policy::{HAND_OVER, Hook, reason};
use jiff::{SignedDuration, Timestamp};

use crate::driver::attempt::{self, HookEnd, HookState};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario, holds};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, step};
use crate::observed::{Departed, HandOver, Observed, Pod, RunEnd};
use crate::upkeep::roles;

pub(crate) const SCENARIO: Scenario = Scenario { advance, begin, shares_pod, ..Scenario::of(NAME) };

const NAME: &str = "handOver";

/// Longest pause between two attempts, because the whole time is short.
const PAUSE: SignedDuration = SignedDuration::from_secs(10);

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let of_drains = view.observed.hand_overs.iter().map(|asked| (asked.pod_uid.as_str(), asked.began));
    let updates = view.ledger.episodes.values().filter(|episode| episode.is_update() && episode.hook == RECREATE);
    let of_updates = updates.filter_map(|episode| Some((episode.start.as_ref()?.pod_uid.as_str(), episode.hand_over?)));
    // Where both wait for the same pod, the time of the update counts.
    let asked: BTreeMap<&str, Timestamp> = request(view).into_iter().chain(of_drains).chain(of_updates).collect();
    all.extend(asked.into_iter().filter(|(uid, _)| !holds(open, uid)).filter_map(|(uid, began)| hand_over(view, uid, began)));
}

/// The UID of the pod that a person has asked to give up its role, and when the controller has granted that.
fn request<'v>(view: &View<'v>) -> Option<(&'v str, Timestamp)> {
    let answered = view.ledger.requests.get(names::SWITCHOVER_FROM)?;
    Some((requested_pod(&answered.value), answered.granted?))
}

/// The UID in the value of the annotation. What follows a slash only makes the request a new one.
pub(crate) fn requested_pod(value: &str) -> &str {
    value.split('/').next().unwrap_or_default()
}

/// A role is handed over whatever else is in progress in its pod. The drain that needs it waits for 100 s, and then the pod goes with its role and everything
/// that runs in it, so a delay would help neither. Only a pod that is joining its cluster is not asked to change its role, and one that is already handing it
/// over, by hand or for a rule, is not asked a second time.
fn shares_pod(_: &Observed, open: &Episode, _: &Episode) -> bool {
    let joins = open.is_start() && open.hook != RECREATE;
    let moves = open.hook == SWITCHOVER && open.next.is_none();
    !joins && !moves && open.scenario != NAME
}

/// The hook, and the role that it moves.
fn switchover<'v>(view: &View<'v>) -> Option<(&'v Hook, &'v str)> {
    let hook = view.policy?.hooks.switchover.as_ref()?;
    Some((hook, hook.role()?))
}

/// Whether the pod has the role that `switchover` moves.
pub(super) fn has_role(view: &View<'_>, pod: &Pod) -> bool {
    switchover(view).is_some_and(|(_, role)| pod.role.as_deref() == Some(role))
}

/// Why the role cannot be moved away from this pod now.
pub(crate) fn obstacle(view: &View<'_>, pod: &Pod) -> Option<&'static str> {
    if !has_role(view, pod) {
        return Some("the pod does not have the role");
    }
    (!has_successor(view, pod)).then_some("no other pod is ready to be promoted")
}

/// Whether another pod can take the role: not one that still copies. An eviction does not wait until a new controller knows which pods flap, and a pod that
/// takes its role away with it is worse than a successor that may.
fn has_successor(view: &View<'_>, pod: &Pod) -> bool {
    let can = |ordinal, other: &Pod| other.serves() && !view.flaps(other) && !roles::is_joining(view, ordinal, other);
    view.observed.staying().any(|(ordinal, other)| other.uid != pod.uid && can(ordinal, other))
}

/// Decides whether a hand-over without an episode needs one.
fn hand_over(view: &View<'_>, pod_uid: &str, began: Timestamp) -> Option<Next> {
    let (hook, role) = switchover(view)?;
    let (ordinal, pod) = view.observed.pods.iter().find(|(_, pod)| pod.uid == pod_uid)?;
    let until = later(began, HAND_OVER);
    let is_over = view.now >= until || view.ledger.handed_over.get(pod_uid) == Some(&began);
    if is_over || pod.role.as_deref() != Some(role) || !pod.serves() {
        return None;
    }
    if !has_successor(view, pod) {
        let why = format!("pod {} is to be evicted and has the role {role}, but no other pod is ready to be promoted", pod.name);
        return Some(Next::Hold { until: Some(until), reason: reason::WaitReason::Quorum, why });
    }
    let start = view.start(*ordinal, pod).filter(|_| view.takes(hook, pod))?;
    let (cause, why) = if request(view) == Some((pod_uid, began)) {
        (reason::Start::Requested, format!("an annotation asks the pod to give up the role {role}"))
    } else {
        (reason::Start::Drained, format!("the pod is to be evicted and has the role {role}"))
    };
    // The same pod may get the role back, and be drained again. The id differs then, because it contains this time.
    let episode = Episode::about(&pod.name, *ordinal, start, began);
    Some(attempt::first(view, &episode.of(NAME, SWITCHOVER).because(&cause, why), hook, pod))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    let is_late = view.now >= later(current.episode.opened, HAND_OVER);
    // By then the eviction no longer waits for it, and asking its runner again might start it.
    let is_at_hand = |id| view.observed.running.contains(id) || matches!(view.observed.ends.get(id), Some(RunEnd::Outcome(_)));
    let under_way = view.ledger.runs.iter().any(|(id, run)| run.episode == current.id && (!is_late || is_at_hand(id)));
    let holds = |pod: &Pod| switchover(view).is_none_or(|(_, role)| pod.role.as_deref() == Some(role));
    let held = view.observed.pods.get(&current.ordinal).is_some_and(holds);
    // Another attempt would take the role away from the pod that has it now.
    let record = if !under_way && !held {
        current.record(None, Verdict::Superseded, "the pod no longer has the role")
    } else if !under_way && is_late {
        current.record(None, Verdict::Failed, "the switchover has timed out, so the pod can be evicted with its role")
    } else {
        match current.advance()? {
            HookState::Continues(next) => return Some(soon(view, next)),
            HookState::Ended(over) => match again(current, over) {
                HookState::Continues(next) => return Some(next),
                HookState::Ended(over) => over.record,
            },
        }
    };
    let effect = Effect::HandOver { pod_uid: current.start.pod_uid.clone(), began: current.episode.opened };
    Some(current.end(record, effect))
}

/// Shortens the pause before the next attempt.
fn soon(view: &View<'_>, mut next: Next) -> Next {
    if let Next::Step(step) = &mut next
        && let Step::Retry { next, .. } = &mut **step
    {
        *next = later(view.now, PAUSE).min(*next);
    }
    next
}

/// What follows the end of the hook: another attempt, if it has failed and there is time.
fn again(current: &OpenEpisode<'_>, mut over: Box<HookEnd>) -> HookState {
    let Some((hook, _)) = switchover(current.view) else { return HookState::Ended(over) };
    let next = later(current.view.now, attempt::backoff(hook, current.episode.attempts).min(PAUSE));
    let may = over.record.verdict == Verdict::Failed && (!over.unknown || hook.idempotent);
    match current.run().filter(|_| may && next < later(current.episode.opened, HAND_OVER)) {
        Some((run_id, _)) => {
            over.record.verdict = Verdict::Retrying;
            over.record.message.push_str("; it is tried again while the eviction waits");
            HookState::Continues(step(Step::Retry {
                run_id: run_id.to_owned(),
                unknown: over.unknown,
                next,
                record: over.record,
            }))
        }
        None => HookState::Ended(over),
    }
}

/// What a step says about a hand-over that has not succeeded yet, for its Lease: the uid of its pod, and the value of the annotation.
#[must_use]
pub fn setback(step: &Step) -> Option<(&str, String)> {
    let record = step.record().filter(|record| record.hook == SWITCHOVER)?;
    let has_failed = matches!(record.verdict, Verdict::Retrying | Verdict::Failed);
    let why = result_of_run(&record.message);
    has_failed.then(|| (record.pod_uid.as_str(), format!("{}: {why}", record.verdict.as_str())))
}

/// Until when a `switchover` that is in progress in this pod may run. It may have work left after the role has moved.
pub(super) fn runs_until(view: &View<'_>, pod: &Pod) -> Option<Timestamp> {
    let run = view.ledger.runs.values().find(|run| run.hook == SWITCHOVER && run.pod_uid == pod.uid)?;
    view.waits_until(Some(later(run.claimed, HAND_OVER)))
}

/// The record for a ready pod that was evicted with its role although the webhook had begun no hand-over.
pub(super) fn skipped(view: &View<'_>, ordinal: u32, departed: &Departed) -> Option<Record> {
    let observed = view.observed;
    let pod = observed.pods.get(&ordinal).filter(|pod| pod.uid == departed.uid && pod.ready && has_role(view, pod))?;
    let is_evicted = departed.disruption.as_deref() == Some("EvictionByEvictionAPI");
    let has_waited =
        observed.hand_overs.iter().any(|asked| asked.pod_uid == pod.uid) || view.ledger.handed_over.contains_key(&pod.uid);
    if !is_evicted || has_waited || observed.set.ordinals.len() < 2 || observed.set.hold.is_some() {
        return None;
    }
    let why = "the pod was evicted with its role, without a switchover: the API server went on without the webhook, or the webhook \
               could not read or record what it needed in time";
    let record = Record::new(SWITCHOVER, &reason::Start::Drained, Verdict::Skipped, why.to_owned(), view.now);
    Some(record.about(&pod.name, &pod.uid).of(format!("{NAME}-{}", pod.uid)))
}

/// Hand-overs that no eviction has to wait for any more: another pod has the role, or the pod has been replaced. If the role has only
/// disappeared, it may come back, and then the wait must not start again.
pub(crate) fn ended(view: &View<'_>) -> Vec<HandOver> {
    let observed = view.observed;
    let Some((_, role)) = switchover(view) else { return Vec::new() };
    let has_role = |pod: &&Pod| pod.role.as_deref() == Some(role);
    let has_moved = |asked: &&HandOver| match observed.pods.values().find(|pod| pod.name == asked.pod) {
        Some(pod) if pod.uid == asked.pod_uid => !has_role(&pod) && observed.pods.values().any(|other| has_role(&other)),
        Some(pod) => pod.created > asked.began,
        None => false,
    };
    observed.hand_overs.iter().filter(has_moved).cloned().collect()
}

#[cfg(test)]
mod tests;
