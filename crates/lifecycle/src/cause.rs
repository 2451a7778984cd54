//! Determines why a container has started, from what Kubernetes has recorded. An exit code alone is not enough: 137 can be an OOM kill, a failed
//! liveness probe, or a `kill -9` by hand.

use guardian_ledger::Start;
use guardian_policy::reason;
use jiff::Timestamp;

use crate::{Container, Departed, Pod, Terminated};

/// What the reason is derived from.
#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    /// The running pod.
    pub pod: &'a Pod,
    /// The running container in it.
    pub container: &'a Container,
    /// The last answered start of this ordinal.
    pub answered: Option<&'a Start>,
    /// The last observation of the previous pod.
    pub departed: Option<&'a Departed>,
    /// Whether the previous pod had another template, or the guardian has replaced it to update it.
    pub updated: bool,
    /// Whether the StatefulSet had fewer replicas when it was last seen.
    pub scaled_out: bool,
    /// Whether the answered start was on another volume.
    pub volume_lost: bool,
    /// When the StatefulSet was last without replicas.
    pub emptied: Option<Timestamp>,
}

/// A reason with its explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The reason, as one word.
    pub reason: reason::Start,
    /// The reason, as a sentence.
    pub why: String,
}

/// What the kubelet says of all containers of a pod after it has killed them, without `preStop`, because one of them ended
/// (`restartPolicyRules`, KEP-5532).
const RESTARTED_WITH_ALL: &str = "RestartingAllContainers";

/// One row: the reason, and when it applies.
struct Rule {
    reason: reason::Start,
    applies: fn(&Evidence<'_>) -> bool,
}

/// The first one that applies wins. Sources: `DisruptionTarget` and its reasons (KEP-3329, `podutil` and the eviction API), `status.reason`
/// (kubelet eviction manager), `lastState.terminated.reason` (kubelet `convertToAPIContainerStatuses`, CRI runtimes).
const RULES: &[Rule] = &[
    Rule { reason: reason::Start::VolumeLost, applies: |e| e.of_another_pod() && e.volume_lost },
    Rule { reason: reason::Start::ClusterRestart, applies: |e| e.of_another_pod() && e.is_back_from_zero() },
    Rule { reason: reason::Start::Preempted, applies: |e| e.disrupted("PreemptionByScheduler") },
    Rule { reason: reason::Start::Drained, applies: |e| e.disrupted("EvictionByEvictionAPI") },
    Rule {
        reason: reason::Start::NodeLost,
        applies: |e| e.disrupted("DeletionByPodGC") || e.left().is_some_and(|d| d.node_lost),
    },
    Rule { reason: reason::Start::Evicted, applies: |e| e.disrupted("DeletionByTaintManager") },
    Rule { reason: reason::Start::Evicted, applies: |e| e.disrupted("TerminationByKubelet") },
    Rule { reason: reason::Start::Evicted, applies: |e| e.left().is_some_and(|d| d.reason.as_deref() == Some("Evicted")) },
    Rule { reason: reason::Start::Updated, applies: |e| e.of_another_pod() && (e.updated || e.of_another_revision()) },
    Rule { reason: reason::Start::Deleted, applies: |e| e.left().is_some_and(|d| !d.ended) },
    Rule { reason: reason::Start::Unknown, applies: |e| e.of_another_pod() },
    Rule { reason: reason::Start::ScaleOut, applies: |e| e.answered.is_none() && e.container.restarts == 0 && e.scaled_out },
    // A pod that is guarded in place may have restarted long before the guardian came.
    Rule {
        reason: reason::Start::FirstStart,
        applies: |e| e.answered.is_none() && (e.container.restarts == 0 || e.pod.in_place.is_some() && e.pod.ready),
    },
    Rule { reason: reason::Start::NodeRebooted, applies: |e| e.on_another_boot() },
    Rule { reason: reason::Start::OOMKilled, applies: |e| e.ended("OOMKilled") },
    Rule { reason: reason::Start::LivenessFailed, applies: |e| e.container.last.as_ref().is_some_and(|last| last.by_probe) },
    Rule { reason: reason::Start::Unknown, applies: |e| e.container.last.as_ref().is_some_and(|last| last.is_unclear) },
    Rule { reason: reason::Start::Completed, applies: |e| e.ended("Completed") },
    Rule { reason: reason::Start::Crash, applies: |e| e.ended("Error") || e.ended(RESTARTED_WITH_ALL) },
];

/// Determines why the container has started.
#[must_use]
pub fn classify(evidence: &Evidence<'_>) -> Cause {
    let reason = RULES.iter().find(|rule| (rule.applies)(evidence)).map_or(reason::Start::Unknown, |rule| rule.reason);
    Cause { reason, why: sentence(reason, evidence) }
}

impl Evidence<'_> {
    fn of_another_pod(&self) -> bool {
        self.answered.is_some_and(|a| a.pod_uid != self.pod.uid)
    }

    fn of_another_revision(&self) -> bool {
        self.answered.is_some_and(|a| !a.revision.is_empty() && a.revision != self.pod.revision)
    }

    /// Whether the StatefulSet had no replicas between the answered start and this pod.
    fn is_back_from_zero(&self) -> bool {
        self.emptied.is_some_and(|emptied| self.answered.is_some_and(|a| a.created < emptied) && self.pod.created >= emptied)
    }

    /// Whether the node has been rebooted since, and the container restarted with it.
    fn on_another_boot(&self) -> bool {
        let boot = self.pod.node.as_ref().map(|node| node.boot.as_str()).unwrap_or_default();
        self.answered.is_some_and(|a| !a.boot.is_empty() && !boot.is_empty() && a.boot != boot)
    }

    /// The last observation of the previous pod. That is not necessarily the answered one: another pod may have come and gone in between.
    fn left(&self) -> Option<&Departed> {
        let is_new = self.answered.is_none_or(|a| a.pod_uid != self.pod.uid);
        self.departed.filter(|d| d.uid != self.pod.uid && is_new)
    }

    fn disrupted(&self, reason: &str) -> bool {
        self.left().is_some_and(|d| d.disruption.as_deref() == Some(reason))
    }

    fn ended(&self, reason: &str) -> bool {
        self.container.last.as_ref().is_some_and(|last| last.reason == reason)
    }
}

fn sentence(reason: reason::Start, e: &Evidence<'_>) -> String {
    use reason::Start;
    match (reason, &e.container.last) {
        (Start::FirstStart, _) => "first start seen by the guardian".to_owned(),
        (Start::ScaleOut, _) => "the StatefulSet was scaled out".to_owned(),
        (Start::Preempted, _) => "the previous pod was preempted by one with a higher priority".to_owned(),
        (Start::Drained, _) => "the previous pod was evicted through the API".to_owned(),
        (Start::Evicted, _) => "the previous pod was evicted from its node".to_owned(),
        (Start::NodeLost, _) => "the node of the previous pod is gone".to_owned(),
        (Start::VolumeLost, _) => "the previous pod had another volume".to_owned(),
        (Start::ClusterRestart, _) => "the StatefulSet was scaled to zero and back".to_owned(),
        (Start::Updated, _) => "the previous pod had another revision".to_owned(),
        (Start::Deleted, _) => "the previous pod was deleted".to_owned(),
        (Start::LivenessFailed, _) => "the kubelet killed the previous container because its probe failed".to_owned(),
        (Start::NodeRebooted, _) => "the pod's node was restarted".to_owned(),
        (_, _) if e.left().is_some() => "the previous pod had ended before it was deleted, for an unknown reason".to_owned(),
        (_, _) if e.of_another_pod() => "the pod was replaced while the guardian was not watching".to_owned(),
        (_, Some(last)) if last.is_unclear => format!("{}, and it is unknown whether a probe had failed", ended(last)),
        (_, Some(last)) => ended(last),
        // The kubelet's garbage collection removes the ended container if it runs while the new one is created but not yet started.
        (_, None) => "the container was restarted, and the kubelet has kept no record of how the previous one ended".to_owned(),
    }
}

fn ended(last: &Terminated) -> String {
    let word = if last.reason.is_empty() { "no reason" } else { &last.reason };
    match last.signal {
        Some(signal) => format!("the previous container was killed by signal {signal} ({word})"),
        None => format!("the previous container exited with code {} ({word})", last.exit_code),
    }
}

#[cfg(test)]
mod tests;
