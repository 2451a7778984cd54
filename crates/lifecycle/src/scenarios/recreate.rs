//! Recreates a pod whose hook failed (`onFailure: recreate`) or for which a rule says so. The pod is evicted, with its uid as a precondition, so
//! that PodDisruptionBudgets are respected.
//!
//! This has a limit: a pod that was recreated [`RECREATIONS`] times is left as it is, and reported. After failed hooks, those times count until a hook
//! succeeds. A rule may be triggered although all hooks succeed, so its recreations have a [budget](RECREATED_BY_RULES).

use guardian_ledger::names::RECREATE;
use guardian_ledger::{Episode, Record, Unfinished, Verdict};
use guardian_policy::{OnFailure, reason};
use jiff::SignedDuration;

use super::restart;
use crate::driver::attempt::LOST;
use crate::driver::effect::Effect;
use crate::driver::repeats::RECREATIONS;
use crate::driver::scenario::{ASK_AGAIN, OpenEpisode};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, step};
use crate::observed::Pod;
use crate::upkeep::budget::quorum;
use crate::upkeep::{roles, writes};

/// How long a pod waits in vain to be recreated before its hook is tried again.
const REFUSED: SignedDuration = SignedDuration::from_mins(5);

/// How long a new pod may take to start and to rejoin before others are recreated in spite of it: it may never start, such as one whose volume is on
/// a lost node.
const PATIENCE: SignedDuration = SignedDuration::from_mins(10);

/// Decides whether to recreate a pod after the last attempt of its hook has failed.
pub(super) fn begin(current: &OpenEpisode<'_>, mut record: Record, unfinished: Option<Box<Unfinished>>) -> Next {
    let times = current.view.ledger.recreated.get(&current.ordinal).copied().unwrap_or_default();
    if times < RECREATIONS {
        record.message.push_str("; the pod is being recreated");
        // That is how a former primary of some databases becomes a replica, so it follows each switchover.
        let has_lost_role = |policy| roles::outdated(current.view, policy).contains(&current.ordinal);
        if times == 0 && current.view.policy.is_some_and(has_lost_role) {
            record.verdict = Verdict::Superseded;
        }
        let episode_id = current.id.to_owned();
        return step(Step::Proceed { episode_id, hook: RECREATE.to_owned(), unfinished, record });
    }
    record.message.push_str(&format!("; the pod was recreated {times} times in a row, which did not help: it is left as it is"));
    current.end(record, Effect::Start { unfinished })
}

/// Recreates the pod. `made` is settled once that has happened, `stays` if it turns out to be unnecessary.
pub(super) fn advance(current: &OpenEpisode<'_>, made: Effect, stays: Effect) -> Option<Next> {
    let view = current.view;
    let ends = |verdict, message: &str, effect| Some(current.end(current.record(None, verdict, message), effect));
    let Some(pod) = current.pod() else {
        return ends(Verdict::Succeeded, "the pod was recreated", made);
    };
    if current.is_lost() {
        return ends(Verdict::Superseded, LOST, made);
    }
    if pod.terminating() {
        return None;
    }
    if current.is_replaced() {
        return ends(Verdict::Superseded, "the container was restarted in the meantime, so the pod is not recreated", stays);
    }
    let is_outdated = view.updates().is_some() && view.is_due(current.ordinal, pod);
    // What the hook lacked may have come, and a budget may never allow the eviction. But another template may be all that helps.
    let again =
        current.start.unfinished.as_ref().and_then(|unfinished| unfinished.overdue.as_ref()?.next).filter(|_| !is_outdated);
    let again = again.map(|next| later(next, REFUSED));
    if again.is_some_and(|again| view.now >= again) && is_idle(current) {
        return ends(Verdict::Superseded, "the pod could not be recreated yet, so its hook is tried again first", stays);
    }
    let leaves = |other: &Pod| open(view, other).any(Episode::is_leave);
    // One that is ready may still be copying, unless its hook has no container there.
    let copies = |ordinal: u32, other: &Pod| is_awaited(current, ordinal) && other.lacks(view.start_container(other)).is_none();
    let counts = |ordinal: u32, other: &Pod| !goes_first(current, other) && !leaves(other) && !copies(ordinal, other);
    let stays = |(ordinal, other): &(u32, &Pod)| other.uid != pod.uid && view.is_steady(other) && counts(*ordinal, other);
    let ready = view.observed.staying().filter(stays).count() + view.unguarded().len();
    let needed = quorum(view.policy, view.observed);
    if is_needed_for_writes(current, pod) {
        return Some(repair(current, pod));
    }
    // A pod that is not ready may be one of those that the quorum lacks, so it cannot wait for the quorum.
    // One that has never run has nothing to lose, unless it copies the data of others now.
    let copies = || ready > 0 && view.now < view.prepares_until(pod);
    let waits = !pod.ready && (pod.has_run() || copies());
    let awaited = view.observed.set.ordinals.clone().find(|ordinal| waits && is_awaited(current, *ordinal));
    if ready < needed && (pod.ready || awaited.is_some()) {
        let first = awaited.map_or(String::new(), |ordinal| format!("; pod {}-{ordinal} comes first", view.observed.set.name));
        let flapping =
            view.observed.staying().find(|(_, other)| other.uid != pod.uid && other.serves() && !view.is_steady(other));
        let flapping = flapping
            .map(|(_, other)| format!("; pod {} counts only when its readiness is stable", other.name))
            .unwrap_or_default();
        let why = format!(
            "pod {} is waiting to be recreated: other pods ready: {ready}, required: {needed}{flapping}{first}",
            pod.name
        );
        let until =
            again.filter(|again| view.now < *again).into_iter().chain((!pod.ready).then(|| later(view.now, ASK_AGAIN))).min();
        return Some(Next::Hold { until, reason: reason::WaitReason::Quorum, why });
    }
    // Kubernetes itself asks no budget when it updates a pod.
    Some(evict(current, pod, !pod.ready && (current.episode.is_update() || is_outdated)))
}

/// Whether the primary accepts no writes, and this replica may be what it waits for. A quorum would then only protect the outage.
fn is_needed_for_writes(current: &OpenEpisode<'_>, pod: &Pod) -> bool {
    let view = current.view;
    let primary =
        view.policy.filter(|policy| policy.take_over().is_some()).and_then(|policy| roles::primary(view.observed, policy));
    let is_replica = primary.is_some_and(|primary| primary != current.ordinal && !roles::is_primary_away(view, current.ordinal));
    pod.ready && is_replica && !current.episode.is_update() && writes::are_refused(view)
}

/// Recreates such replicas one at a time. A pod on a lost node, or one that has not started, is not waited for.
fn repair(current: &OpenEpisode<'_>, pod: &Pod) -> Next {
    let view = current.view;
    let comes_first = |(ordinal, other): &(u32, &Pod)| {
        other.uid != pod.uid
            && other.is_heard_of()
            && other.has_run()
            && (goes_first(current, other) || is_awaited(current, *ordinal))
    };
    let Some((_, other)) = view.observed.staying().find(comes_first) else { return evict(current, pod, true) };
    let why = format!("pod {} is waiting to be recreated: pod {} comes first", pod.name, other.name);
    Next::Hold { until: Some(later(view.now, ASK_AGAIN)), reason: reason::WaitReason::Quorum, why }
}

/// Requests the eviction of the pod: whatever a budget says, if it `repairs` the pod.
pub(super) fn evict(current: &OpenEpisode<'_>, pod: &Pod, repairs: bool) -> Next {
    current.request(|episode_id, again| Step::Recreate {
        episode_id,
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        pod_version: pod.version.clone(),
        again,
        repairs,
    })
}

/// Whether no eviction is under way. One that was requested may succeed at any moment; if it is time to request it again, it was refused.
pub(super) fn is_idle(current: &OpenEpisode<'_>) -> bool {
    current.pod().is_some_and(|pod| !pod.terminating()) && current.view.waits_until(current.episode.next).is_none()
}

/// Whether this pod is recreated before that of the current. A pod whose eviction was requested may go at any moment. The others wait for each
/// other in the order of their ordinals, because together they could break the quorum.
fn goes_first(current: &OpenEpisode<'_>, pod: &Pod) -> bool {
    let place = |episode: &Episode| (episode.next.is_none(), episode.ordinal);
    open(current.view, pod).any(|other| other.hook == RECREATE && place(other) < place(current.episode))
}

/// Whether the pod of the current, which is not ready, waits for that of another ordinal. Without a quorum, pods are recreated one at a time, and
/// each of them has to rejoin before the next one goes: together they could take the last copy of the data with them.
fn is_awaited(current: &OpenEpisode<'_>, ordinal: u32) -> bool {
    let view = current.view;
    // A pod that is created only once those before it are ready cannot be awaited by them.
    let comes_first = view.observed.set.ordered && ordinal < current.ordinal;
    let Some(pod) = view.observed.pods.get(&ordinal) else {
        return comes_first || !view.observed.set.ordered;
    };
    if pod.terminating() {
        return !view.is_lost(pod);
    }
    if open(view, pod).any(|other| other.hook == RECREATE) {
        // A ready pod waits for the quorum, and thus for this one.
        return !pod.serves() && goes_first(current, pod);
    }
    // It starts once that of the current has said how new its data is.
    if view.ledger.restart.is_some() && restart::is_waiting(view, ordinal) {
        return false;
    }
    let is_new = view.ledger.answered.get(&ordinal).is_none_or(|answered| answered.pod_uid != pod.uid);
    if is_new {
        return comes_first || view.now < later(pod.created, PATIENCE);
    }
    // A container that does not run may never come back.
    let mut starts = open(view, pod).filter(|other| other.is_start()).filter_map(|other| other.start.as_ref());
    starts.any(|start| pod.runs(&start.container))
}

/// The open episodes about a pod.
fn open<'v>(view: &View<'v>, pod: &Pod) -> impl Iterator<Item = &'v Episode> {
    view.ledger.episodes.values().filter(|episode| episode.start.as_ref().is_some_and(|start| start.pod_uid == pod.uid))
}

/// Reports the pods that are not recreated any more until their hook succeeds. Only pods within the current replicas, and only while a hook of
/// the policy says `recreate`.
pub(super) fn holds(view: &View<'_>) -> impl Iterator<Item = Next> {
    let hooks = view.policy.into_iter().flat_map(|policy| [&policy.hooks.join, &policy.hooks.rejoin]).flatten();
    let recreates = hooks.into_iter().any(|hook| hook.on_failure == OnFailure::Recreate);
    let set = &view.observed.set;
    let given_up = move |(ordinal, times): &(&u32, &u32)| recreates && **times >= RECREATIONS && set.ordinals.contains(*ordinal);
    view.ledger.recreated.iter().filter(given_up).map(|(ordinal, times)| {
        let why = format!("pod {}-{ordinal} was recreated {times} times in a row, which did not help", set.name);
        Next::hold(reason::WaitReason::BreakerOpen, why)
    })
}

#[cfg(test)]
mod tests;
