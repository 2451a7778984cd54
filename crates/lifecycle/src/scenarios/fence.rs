//! Fencing: a pod of a lost node is replaced once it provably cannot write any more.
//!
//! A pod whose node does not respond cannot be stopped, and may continue to write. Kubernetes leaves it there, terminating, and does not create
//! another one with its name, because both could use the same volume (kubernetes.io, "Force Delete StatefulSet Pods"). So the StatefulSet is one
//! pod short until it is proven that the old one cannot write.
//!
//! The `fence` hook is that proof. It runs in a ready peer and cuts the old pod off by the application's own means: its lock, its grant, its
//! storage. Once it has succeeded, the pod is deleted without waiting for its kubelet. Nothing else leads to this deletion, neither the passage
//! of time nor any number of failed attempts. With the hook `failover`, `fence` is about the primary alone, and has run [then](super::failover).

use guardian_ledger::names::FENCE;
use guardian_ledger::{Episode, Verdict};
use guardian_policy::reason;
use jiff::SignedDuration;

use crate::driver::attempt::{self, HookEnd};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, RunsIn, Scenario, holds};
use crate::driver::step::Step;
use crate::driver::view::{MARGIN, Next, View, later, step};
use crate::observed::Pod;

pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, runs_in: RunsIn::Peer, outlives_node: true, ..Scenario::of(NAME) };

/// Name of the scenario and of its hook.
const NAME: &str = FENCE;
/// Name of the action after the hook.
const RELEASE: &str = "release";

/// How often a pod that should have stopped is checked: no event reports that its node has stopped responding.
const LOOK: SignedDuration = SignedDuration::from_secs(15);
/// Pause before a hook that proved nothing runs again: storage and lock services take minutes to release a client that is gone.
const AGAIN: SignedDuration = SignedDuration::from_mins(5);
/// Tells Kubernetes that the machine is off: its pods are removed, and their volumes detached.
pub const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute";
/// After this time, Kubernetes detaches a volume from a node that does not respond (`maxWaitForUnmountDuration` of the attach/detach controller).
const FORCED_DETACH: SignedDuration = SignedDuration::from_mins(6);
/// How long a pod may take to start before its volume is suspected.
const USUAL_START: SignedDuration = SignedDuration::from_secs(30);

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let pods = || view.observed.pods.iter().map(|(ordinal, pod)| (*ordinal, pod));
    all.extend(pods().filter(|(_, pod)| !holds(open, &pod.uid)).filter_map(|(ordinal, pod)| fence(view, ordinal, pod)));
    all.extend(pods().filter_map(|(ordinal, pod)| detaches(view, ordinal, pod)));
}

/// Explains why the replacement of a fenced pod does not start. A volume that can be attached to one node at a time stays at the lost node,
/// because Kubernetes does not know that the pod there cannot write any more. The taint that would do so concerns every pod of that node, so it is left
/// to a person.
fn detaches(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Next> {
    let (released, node) = (view.ledger.released.get(&ordinal)?, pod.node.as_ref()?);
    let has_started = pod.containers.values().any(|container| !container.id.is_empty());
    if !view.observed.set.has_volumes || has_started || pod.terminating() || node.name == released.node {
        return None;
    }
    let detached = view.waits_until(Some(later(released.at, FORCED_DETACH)))?;
    let late = later(pod.created, USUAL_START);
    if view.now < late {
        return Some(Next::Wait { until: late });
    }
    let why = format!(
        "pod {} does not start, probably because Kubernetes detaches its volume from the lost node only at {}. If that \
         machine is off, this command detaches the volume now, and removes all pods of that node: `kubectl taint node {} \
         {OUT_OF_SERVICE}`",
        pod.name,
        detached.strftime("%Y-%m-%dT%H:%M:%SZ"),
        released.node,
    );
    Some(Next::Hold { until: Some(detached), reason: reason::WaitReason::VolumeAttached, why })
}

/// Decides whether a pod without an episode has to be fenced, because it still exists although it should have stopped.
fn fence(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Next> {
    let (policy, deleted) = (view.policy?, pod.deleted?);
    let overdue = later(deleted, MARGIN);
    if view.now < overdue {
        return Some(Next::Wait { until: overdue });
    }
    let Some((node, since)) = pod.node.as_ref().and_then(|node| Some((node, node.silent_since?))) else {
        return Some(Next::Wait { until: later(view.now, LOOK) });
    };
    let lost = format!(
        "pod {} should have stopped by {deleted}, but its node {} has not responded since {since}: the pod may still be writing",
        pod.name, node.name
    );
    let hold =
        |until, why: &str| Some(Next::Hold { until, reason: reason::WaitReason::NotFenced, why: format!("{lost}; {why}") });
    let episode = |hook| {
        let episode = Episode::about(&pod.name, ordinal, view.start(ordinal, pod)?, view.now).of(NAME, hook);
        Some(episode.because(&reason::Start::NodeLost, lost.as_str()))
    };
    if let Some(mut episode) = episode(RELEASE).filter(|_| view.ledger.outage.fenced.contains(&pod.uid)) {
        episode.why = format!("pod {} is on the lost node {}, and a failover has fenced it", pod.name, node.name);
        return Some(step(Step::Open { episode_id: episode.new_id(), episode: Box::new(episode) }));
    }
    let Some(hook) = policy.hooks.fence.as_ref().filter(|_| policy.hooks.failover.is_none()) else {
        let (name, lacks) =
            (&policy.name, if policy.hooks.fence.is_some() { "fences only primaries" } else { "has no fence hook" });
        return hold(
            None,
            &format!("policy {name} {lacks}. If the machine is off, run `kubectl taint node {} {OUT_OF_SERVICE}`", node.name),
        );
    };
    let again = view.ledger.unfenced.get(&pod.uid).map(|ended| later(*ended, AGAIN));
    if let Some(again) = view.waits_until(again) {
        return hold(Some(again), "its fence hook did not succeed, and is run again later");
    }
    let Some(episode) = episode(NAME) else { return hold(None, "it is unknown what has run in the pod") };
    let Some(peer) = view.peer(hook, ordinal) else { return hold(None, "no other pod is ready to run the fence hook") };
    Some(attempt::first(view, &episode, hook, peer))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    if current.episode.hook == RELEASE {
        return Some(release(current));
    }
    current.then(|HookEnd { mut record, .. }| match record.verdict {
        Verdict::Succeeded => {
            record.message.push_str("; the pod is deleted without waiting for its node");
            current.proceed(RELEASE, record)
        }
        Verdict::Failed => current.end(record, Effect::Unfenced { pod_uid: current.start.pod_uid.clone(), at: current.view.now }),
        _ => current.end(record, Effect::Nothing),
    })
}

/// Deletes the pod, which cannot write any more, so that it can be replaced.
fn release(current: &OpenEpisode<'_>) -> Next {
    let view = current.view;
    let Some(pod) = current.pod() else { return current.close(Verdict::Succeeded, "the pod is gone and can be replaced") };
    if pod.node.as_ref().is_some_and(|node| node.silent_since.is_none()) {
        return current.close(Verdict::Superseded, "its node responds again and stops the pod itself");
    }
    current.request(|episode_id, again| Step::Release {
        episode_id,
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        node: pod.node.as_ref().map(|node| node.name.clone()).unwrap_or_default(),
        at: view.now,
        again,
    })
}

#[cfg(test)]
mod tests;
