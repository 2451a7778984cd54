//! Waits for the new pod, and runs `afterUpdate` in it.

use guardian_ledger::names::UPDATE;
use guardian_ledger::{Episode, Start, Verdict};
use guardian_policy::{Hook, reason};

use super::health::{effect, is_rejected, joins_until, obstacle, restarts};
use super::order::first;
use super::prepare::{AFTER, BEFORE, LEFT, PATIENCE, RESTARTS};
use super::waits::withheld;
use crate::driver::attempt;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Next, later, step};
use crate::observed::Pod;

/// `old` is the pod from before, if it is still there: then it stays.
pub(super) fn advance(current: &OpenEpisode<'_>, old: Option<&Pod>) -> Option<Next> {
    let (view, ordinal) = (current.view, current.ordinal);
    if let Some(pod) = old {
        return Some(undo(current, pod));
    }
    if view.policy.is_some() && view.updates().is_none() {
        return Some(current.close(Verdict::Superseded, LEFT));
    }
    if !view.observed.set.ordinals.contains(&ordinal) {
        return Some(current.close(Verdict::Superseded, "the StatefulSet was scaled in"));
    }
    let pod = view.observed.pods.get(&ordinal);
    if pod.is_some_and(|pod| !pod.terminating() && view.is_due(ordinal, pod)) {
        return Some(current.close(Verdict::Superseded, "the template has changed again"));
    }
    let is_back = |pod: &&Pod| obstacle(view, ordinal, pod).is_none() && effect(view, pod).is_none();
    let Some(pod) = pod.filter(is_back) else { return Some(give_way(current).unwrap_or_else(|| overdue(current, pod))) };
    let hook = view.policy?.hooks.after_update.as_ref();
    let Some(hook) = hook else { return Some(current.close(Verdict::Succeeded, "the pod is back")) };
    let start = pod.start(view.container(hook, pod)).filter(|_| view.takes(hook, pod))?;
    Some(run(current, hook, pod, start))
}

fn run(current: &OpenEpisode<'_>, hook: &Hook, pod: &Pod, start: Start) -> Next {
    let Episode { reason, why, opened, .. } = current.episode;
    let episode = Episode::about(&pod.name, current.ordinal, start, *opened).of(UPDATE, AFTER).because(reason, why.as_str());
    attempt::claim(current.view, current.id, &episode, hook, pod)
}

/// Runs `afterUpdate` in a pod that was prepared, and is not replaced after all.
fn undo(current: &OpenEpisode<'_>, pod: &Pod) -> Next {
    let view = current.view;
    let Some(hook) = view.policy.and_then(|policy| policy.hooks.after_update.as_ref()) else {
        return current.close(Verdict::Skipped, &view.nothing_to_run(AFTER));
    };
    let start = pod.start(view.container(hook, pod)).filter(|_| view.takes(hook, pod));
    match start {
        Some(start) => run(current, hook, pod, Start { unfinished: current.start.unfinished.clone(), ..start }),
        // The update repairs it, and the hook runs after that.
        None if view.updates().is_some() && view.is_due(current.ordinal, pod) => {
            current.close(Verdict::Superseded, "the pod does not work, and is updated first")
        }
        None => {
            let why = format!("{BEFORE} has run in pod {}, and {AFTER} will run when the pod has recovered", pod.name);
            Next::hold(reason::WaitReason::NoPod, why)
        }
    }
}

/// Goes on with a pod that has never run and cannot with the old template: this one may wait for it.
fn give_way(current: &OpenEpisode<'_>) -> Option<Next> {
    let (view, settings) = (current.view, current.view.updates()?);
    let (_, other) = first(view, settings).filter(|(_, other)| !other.has_run())?;
    if withheld(view, settings, true).is_some() {
        return None;
    }
    let until = view.prepares_until(other);
    if view.now < until && view.observed.staying().any(|(_, pod)| pod.serves()) {
        return Some(Next::Wait { until });
    }
    let mut why = format!("pod {} has never run, so it is replaced before this one is back", other.name);
    if view.policy.is_some_and(|policy| policy.hooks.after_update.is_some()) {
        let (namespace, set, pod) = (&view.observed.namespace, &view.observed.set.name, &current.episode.pod);
        why.push_str(&format!("; {AFTER} has not run here: `guardian run -n {namespace} {set} {AFTER} --pod {pod}`"));
    }
    Some(current.close(Verdict::Noted, &why))
}

/// Reports a pod that has not come back in time.
fn overdue(current: &OpenEpisode<'_>, pod: Option<&Pod>) -> Next {
    let (view, episode, name) = (current.view, current.episode, &current.episode.pod);
    let since = pod.map_or(episode.next.unwrap_or(episode.opened), |pod| pod.created);
    let until = later(pod.map_or(since, |pod| view.prepares_until(pod)), PATIENCE);
    // Its probes may restart a replica until the primary has its password.
    let restarts = pod.filter(|pod| !is_rejected(view, current.ordinal, pod)).map_or(0, |pod| restarts(view, pod));
    if let Some(until) = pod.and_then(|pod| effect(view, pod).or_else(|| joins_until(view, pod))) {
        return Next::Wait { until };
    }
    if view.now < until && restarts < RESTARTS {
        return Next::Wait { until };
    }
    // The old pod may have taken that long to go. Only from then on, Kubernetes can create the new one.
    if pod.is_none() && episode.next.is_none() {
        let episode = Box::new(Episode { next: Some(view.now), ..episode.clone() });
        return step(Step::Open { episode_id: current.id.to_owned(), episode });
    }
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    let state = match pod.and_then(|pod| obstacle(view, current.ordinal, pod)) {
        None => "which does not exist".to_owned(),
        Some(_) if restarts >= RESTARTS => format!("which has restarted {restarts} times"),
        Some(why) => why.to_owned(),
    };
    let others = view.observed.staying().any(|(ordinal, pod)| view.is_due(ordinal, pod));
    let forwards = format!(
        ". If the change works only after the other pods have it too, `guardian update resume -n {namespace} {set} \
         --recreate` replaces all of them at once, and `--first POD` one of them"
    );
    let why = format!(
        "the update has stopped at pod {name}, {state}: correct the template, or {}{}",
        view.observed.advice().roll_back(),
        if others { forwards.as_str() } else { "" }
    );
    Next::hold(reason::WaitReason::UpdateStopped, why)
}
