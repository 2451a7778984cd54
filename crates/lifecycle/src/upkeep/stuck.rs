//! Names pods that have not started, or not stopped, for two minutes: since when, for what they wait, and what ends it.

use guardian_ledger::pending::{Kind, is_stranded, stranded_advice};
use guardian_ledger::stored_sentences::lifecycle::names_pod;
use guardian_policy::reason::WaitReason;
use jiff::{SignedDuration, Timestamp};

use crate::driver::view::{Decision, View, later};
use crate::observed::{Observed, Pod};

const NAME: &str = "pods";

/// How long a pod may take before that is reported.
const LONG: SignedDuration = SignedDuration::from_mins(2);
/// Pause before the Events of a pod are read again, whose status does not say what it waits for.
pub const READ_AGAIN: SignedDuration = SignedDuration::from_mins(5);

/// These say more about a pod that does not start or stop.
const SAY_MORE: [WaitReason; 4] =
    [WaitReason::NotFenced, WaitReason::VolumeAttached, WaitReason::ClusterRestart, WaitReason::UnknownHistory];

/// Reports such pods, and schedules another pass for when one may have become such.
pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    for pod in view.observed.pods.values() {
        let Some((since, reason, why)) = stopping(view, pod).or_else(|| starting(view, pod)) else { continue };
        if view.now < later(since, LONG) {
            decision.look_again(later(since, LONG));
            continue;
        }
        if pod.pending.as_ref().is_some_and(|pending| pending.obstacle.kind == Kind::Vague) {
            decision.look_again(later(view.now, READ_AGAIN));
        }
        if !decision.holds.iter().any(|held| SAY_MORE.contains(&held.reason) && names_pod(&held.why, &pod.name)) {
            decision.hold(NAME, reason, why);
        }
    }
}

fn starting(view: &View<'_>, pod: &Pod) -> Option<(Timestamp, WaitReason, String)> {
    let pending = pod.pending.as_ref()?;
    // It waits until the controller lets it start.
    if pod.init.as_ref().is_some_and(|init| init.running_since.is_some()) {
        return None;
    }
    let (since, obstacle) = (pending.since, &pending.obstacle);
    let has_other_copy = view.observed.pods.values().any(|other| other.ready);
    let advice = is_stranded(&obstacle.what)
        .then(|| stranded_advice(&view.observed.namespace, &view.observed.set.name, &pod.name, has_other_copy));
    let why = format!(
        "pod {} has not started since {}: {}; {}",
        pod.name,
        at(since),
        obstacle.what,
        advice.as_ref().unwrap_or(&obstacle.then)
    );
    Some((since, WaitReason::PodPending, why))
}

fn stopping(view: &View<'_>, pod: &Pod) -> Option<(Timestamp, WaitReason, String)> {
    let (since, deadline) = (pod.stopping_since?, pod.deleted?);
    let running = pod.containers.iter().find(|(_, container)| container.running_since.is_some()).map(|(name, _)| name);
    let silent = pod.node.as_ref().filter(|node| node.silent_since.is_some());
    let why = match (silent, running) {
        (Some(node), _) => {
            format!("its node {} does not respond; the pod is removed once the node responds again or is deleted", node.name)
        }
        (None, Some(container)) if view.now < deadline => {
            format!("preStop or container {container} has not ended; the kubelet kills it at {}", at(deadline))
        }
        (None, Some(container)) => {
            format!(
                "container {container} still runs, although its grace period ended at {}; the log of its kubelet says why",
                at(deadline)
            )
        }
        (None, None) if !pod.finalizers.is_empty() => {
            format!("its finalizers {}; the pod stays until their controllers have removed them", pod.finalizers.join(", "))
        }
        (None, None) => {
            "its containers have ended, and the kubelet still cleans up; `kubectl describe` shows its Events".to_owned()
        }
    };
    Some((since, WaitReason::PodTerminating, format!("pod {} has been stopping since {}: {why}", pod.name, at(since))))
}

fn at(time: Timestamp) -> impl std::fmt::Display {
    time.strftime("%Y-%m-%dT%H:%M:%SZ")
}

impl Observed {
    /// The pods that have not started for long, and whose status does not say why.
    pub fn unexplained(&mut self, now: Timestamp) -> impl Iterator<Item = &mut Pod> {
        let is_meant = move |pod: &&mut Pod| {
            let pending = pod.pending.as_ref().filter(|pending| pending.obstacle.kind == Kind::Vague && !pod.terminating());
            pending.is_some_and(|pending| now >= later(pending.since, LONG))
        };
        self.pods.values_mut().filter(is_meant)
    }
}

#[cfg(test)]
mod tests {
    use guardian_ledger::pending::Obstacle;

    use super::*;
    use crate::tests::example::Example;
    use crate::{Node, Pending};

    fn told(example: &Example) -> Vec<String> {
        let holds = example.decide().holds;
        holds.into_iter().map(|held| format!("{}: {}", held.reason, held.why)).collect()
    }

    fn waits(example: &mut Example, kind: Kind) {
        let obstacle = Obstacle { what: "container redis: X".into(), then: "it starts".into(), kind };
        let now = example.now;
        let pod = example.observed.pods.get_mut(&1).unwrap();
        (pod.pending, pod.ready) = (Some(Pending { since: now, obstacle }), false);
    }

    #[test]
    fn a_pod_that_has_not_started_for_two_minutes_is_named_with_what_it_waits_for() {
        let mut example = Example::at_rest(2);
        waits(&mut example, Kind::Explained);
        example.later(119);
        assert!(told(&example).is_empty());
        assert_eq!(example.decide().wake, Some(example.now + SignedDuration::from_secs(1)));
        example.later(1);
        let [told] = told(&example).try_into().unwrap();
        assert!(told.starts_with("PodPending: pod redis-1 has not started since "), "{told}");
        assert!(told.ends_with("Z: container redis: X; it starts"), "{told}");
    }

    #[test]
    fn a_pod_that_has_been_stopping_for_two_minutes_is_named_with_what_holds_it() {
        let mut example = Example::at_rest(2);
        let (now, deadline) = (example.now, example.now + SignedDuration::from_secs(600));
        let pod = example.observed.pods.get_mut(&1).unwrap();
        (pod.stopping_since, pod.deleted, pod.ready) = (Some(now), Some(deadline), false);
        example.later(120);
        let says = |example: &Example, words: &str| {
            let told = told(example);
            assert!(
                told.len() == 1 && told[0].starts_with("PodTerminating: pod redis-1") && told[0].contains(words),
                "{words}: {told:?}"
            );
        };
        says(&example, "preStop or container redis has not ended; the kubelet kills it at");
        example.later(600);
        says(&example, "although its grace period ended");
        example.container(1).running_since = None;
        says(&example, "the kubelet still cleans up");
        example.observed.pods.get_mut(&1).unwrap().finalizers = vec!["example.com/backup".into()];
        says(&example, "its finalizers example.com/backup;");
        let node = Node { name: "n".into(), silent_since: Some(now), ..Node::default() };
        example.observed.pods.get_mut(&1).unwrap().node = Some(node);
        let told = told(&example);
        assert!(told.iter().any(|told| told.starts_with("NotFenced")) && told.len() == 1, "said once: {told:?}");
    }
}
