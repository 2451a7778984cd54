//! What each pod has printed for the policy's command `inspect`, kept as long as the pod is asked.

use std::collections::BTreeMap;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{RunResult, Sample};
use guardian_ledger::Inspected;
use guardian_lifecycle::Pod;
use guardian_policy::probe::{self, Failure};

use super::query::{Container, ContainerQueries, Query};

/// By StatefulSet, then by the pod's UID.
#[derive(Default)]
pub(crate) struct Inspections(Mutex<BTreeMap<SetKey, BTreeMap<String, Answers>>>);

/// The results of the last runs in one pod.
#[derive(Clone, Default, PartialEq, Eq)]
struct Answers {
    /// It is `None` if the command has failed or printed nothing.
    inspected: Option<Inspected>,
    inspect_timed_out: bool,
    identity_timed_out: bool,
}

impl Answers {
    fn with_timeouts(&self) -> Option<Inspected> {
        let checks = [("inspect", self.inspect_timed_out), ("identity", self.identity_timed_out)];
        let timed_out = checks.into_iter().filter(|(_, timed_out)| *timed_out);
        timed_out.fold(self.inspected.clone(), |answer, (check, _)| Some(Inspected::with_timeout(answer, check)))
    }
}

impl Inspections {
    /// Forgets the pods that no longer run or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let is_asked =
            |asking: &ContainerQueries| asking.runs && asking.queries.iter().any(|query| matches!(query, Query::Inspect(_)));
        let mut all = self.0.lock();
        let mut before = all.remove(set).unwrap_or_default();
        let pods = asked.iter().filter(|(_, asking)| is_asked(asking)).map(|(container, _)| &container.pod_uid);
        let now: BTreeMap<_, _> = pods.map(|uid| (uid.clone(), before.remove(uid).unwrap_or_default())).collect();
        if !now.is_empty() {
            all.insert(set.clone(), now);
        }
    }

    /// The answers of these pods, by ordinal.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, Inspected> {
        let all = self.0.lock();
        pods.iter().filter_map(|(ordinal, pod)| Some((*ordinal, all.get(set)?.get(&pod.uid)?.with_timeouts()?))).collect()
    }

    /// Stores the answer of a pod. Returns whether it differs from that pod's previous one.
    pub(super) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>) -> bool {
        self.change(set, pod_uid, |known| {
            known.inspect_timed_out = is_timeout(&answer);
            known.inspected = answer.and_then(probe::output).ok().and_then(Inspected::parse);
        })
    }

    /// Notes whether `identity` has timed out, which is reported with the findings. Returns whether that has changed.
    pub(super) fn hear_identity(&self, set: &SetKey, pod_uid: &str, answer: &Result<&Sample, Failure>) -> bool {
        self.change(set, pod_uid, |known| known.identity_timed_out = is_timeout(answer))
    }

    fn change(&self, set: &SetKey, pod_uid: &str, change: impl FnOnce(&mut Answers)) -> bool {
        let mut all = self.0.lock();
        let Some(known) = all.get_mut(set).and_then(|pods| pods.get_mut(pod_uid)) else { return false };
        let before = known.clone();
        change(known);
        *known != before
    }
}

fn is_timeout(answer: &Result<&Sample, Failure>) -> bool {
    answer.as_ref().is_ok_and(|sample| sample.result == RunResult::TimedOut)
}
