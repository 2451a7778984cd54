//! Which pods work, which may do so again by themselves, and which are not back from what happened to them last.

use std::time::Duration;

use guardian_policy::HookKind;
use jiff::{SignedDuration, Timestamp};

use super::prepare::{LAPSE, PATIENCE, RESTARTS};
use crate::driver::view::{View, later};
use crate::observed::Pod;
use crate::scenarios::bootstrap;

/// Whether no pod has ever run here.
pub(super) fn has_never_run(view: &View<'_>) -> bool {
    let is_ready = || view.observed.set.ready > 0 || view.observed.pods.values().any(|pod| pod.ready);
    view.ledger.answered.is_empty() && !is_ready()
}

/// Whether the pod does its work, or may do so again by itself.
pub(super) fn works(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    (pod.ready || recovers(view, pod).is_some()) && !has_failed(view, ordinal, pod)
}

/// Until when a pod that runs and is not ready may become so by itself. Stopping it would cost what it has done so far, such as replaying its log.
pub(super) fn recovers(view: &View<'_>, pod: &Pod) -> Option<Timestamp> {
    if pod.ready || !pod.is_up() {
        return None;
    }
    let ceased = pod.toggles.as_ref().map(|toggles| toggles.last);
    let began = pod.containers.get(view.start_container(pod)).and_then(|container| container.running_since);
    // Neither a template with which no other pod works, nor a pod that keeps crashing, gets better by waiting.
    let proves = |other: &Pod| other.uid != pod.uid && other.ready && other.revision == pod.revision;
    let may_recover = restarts(view, pod) < RESTARTS && view.observed.staying().any(|(_, other)| proves(other));
    let recovery = began.max(ceased).filter(|_| may_recover).map(|since| later(since, PATIENCE));
    let lapse = ceased.map(|ceased| later(ceased, LAPSE));
    recovery.max(lapse).filter(|until| view.now < *until)
}

/// Until when a pod that has only just ceased to be ready may become so again.
pub(super) fn lapse(view: &View<'_>, pod: &Pod) -> Option<Timestamp> {
    let until = later(pod.toggles.as_ref()?.last, LAPSE);
    (!pod.ready && pod.is_up() && view.now < until).then_some(until)
}

/// Whether all pods that work have the revision of the template, so that replacing the others changes nothing but repairs them.
pub(super) fn is_odd(view: &View<'_>) -> bool {
    let mut working = view.observed.staying().filter(|(ordinal, pod)| works(view, *ordinal, pod)).peekable();
    working.peek().is_some() && working.all(|(ordinal, pod)| !view.is_due(ordinal, pod))
}

/// Until when a pod that is ready does not count as available yet (`minReadySeconds`).
pub(super) fn effect(view: &View<'_>, pod: &Pod) -> Option<Timestamp> {
    let until = later(pod.toggles.as_ref().filter(|_| pod.ready)?.last, view.observed.set.min_ready);
    (view.now < until).then_some(until)
}

/// A pod that is not back from what happened to it last.
pub(super) fn missing(view: &View<'_>) -> Option<String> {
    let (set, unguarded) = (&view.observed.set, view.unguarded());
    set.ordinals.clone().find_map(|ordinal| match view.observed.pods.get(&ordinal) {
        None if unguarded.contains(&ordinal) => None,
        None => Some(format!("pod {}-{ordinal}, which does not exist", set.name)),
        Some(pod) => obstacle(view, ordinal, pod).map(|why| format!("pod {}, {why}", pod.name)),
    })
}

/// Why the pod cannot be relied on yet.
pub(super) fn obstacle(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<&'static str> {
    if is_rejected(view, ordinal, pod) {
        return Some("whose password the primary rejects");
    }
    if !pod.serves() {
        return Some("which is not ready");
    }
    if has_failed(view, ordinal, pod) {
        return Some("whose hook has not succeeded");
    }
    let is_answered = view.ledger.answered.get(&ordinal).is_some_and(|answered| answered.pod_uid == pod.uid);
    // Only the latest template may have the container of its hook.
    let is_hookless = || view.is_due(ordinal, pod) && pod.lacks(view.start_container(pod)).is_some();
    // Its cluster is created once all pods are there.
    let is_early = || bootstrap::hook(view).is_some() && !view.ledger.bootstrapped;
    (!is_answered && !is_hookless() && !is_early()).then_some("which has not rejoined its cluster yet")
}

/// Whether the primary has rejected the password of this pod.
pub(super) fn is_rejected(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let answered = view.ledger.answered.get(&ordinal).filter(|answered| answered.pod_uid == pod.uid);
    answered.and_then(|answered| answered.unfinished.as_ref()).is_some_and(|unfinished| unfinished.other_password)
}

/// Whether the `join` or `rejoin` of the pod has failed for good.
fn has_failed(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    view.ledger.answered.get(&ordinal).is_some_and(|answered| answered.pod_uid == pod.uid && answered.unfinished.is_some())
}

/// How often its application has restarted. A sidecar may do so for reasons of its own.
pub(super) fn restarts(view: &View<'_>, pod: &Pod) -> u32 {
    pod.containers.get(view.start_container(pod)).map_or(0, |container| container.restarts)
}

/// Until when a hook may still take that makes the pod a member again.
pub(super) fn joins_until(view: &View<'_>, pod: &Pod) -> Option<Timestamp> {
    let mut runs = view.ledger.runs.values().filter(|run| run.pod_uid == pod.uid);
    let run = runs.find(|run| HookKind::find(&run.hook).is_some_and(|terms| terms.joins()))?;
    let until = later(run.claimed, SignedDuration::try_from(Duration::from_millis(run.timeout_ms)).ok()?);
    (view.now < until).then_some(until)
}

#[cfg(test)]
mod tests;
