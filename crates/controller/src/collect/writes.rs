//! The results of the write check, kept as long as the pods of a StatefulSet are queried.

use std::collections::BTreeMap;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::Sample;
use guardian_lifecycle::{WriteReport, WriteResult};
use guardian_policy::Policy;
use guardian_policy::probe::Failure;

use super::query::{Container, ContainerQueries, Query};
use super::roles::before;

/// The reports of all StatefulSets whose policy has a write check.
pub(crate) struct Writes {
    clock: Clock,
    reports: Mutex<BTreeMap<SetKey, WriteReport>>,
}

impl Writes {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, reports: Mutex::default() }
    }

    /// Forgets the results of pods that no longer run or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, policy: Option<&Policy>, asked: &BTreeMap<Container, ContainerQueries>) {
        let mut all = self.reports.lock();
        if asked.is_empty() || policy.is_none_or(|policy| policy.writes.is_none()) {
            all.remove(set);
            return;
        }
        let is_checked =
            |asking: &ContainerQueries| asking.runs && asking.queries.iter().any(|query| matches!(query, Query::Writes(_)));
        let report =
            all.entry(set.clone()).or_insert_with(|| WriteReport { accepted: self.clock.now(), results: BTreeMap::new() });
        report.results.retain(|uid, _| asked.iter().any(|(container, asking)| container.pod_uid == *uid && is_checked(asking)));
    }

    /// The report of a StatefulSet.
    pub(crate) fn of(&self, set: &SetKey) -> Option<WriteReport> {
        self.reports.lock().get(set).cloned()
    }

    /// Stores the answer of a pod. Returns whether it differs from that pod's previous one.
    pub(super) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>) -> bool {
        let mut all = self.reports.lock();
        let Some(report) = all.get_mut(set) else { return false };
        let Some((result, age_ms)) = answer.ok().and_then(|sample| Some((WriteResult::of(sample)?, sample.age_ms))) else {
            return report.results.remove(pod_uid).is_some();
        };
        if result == WriteResult::Accepted {
            report.accepted = report.accepted.max(before(self.clock.now(), age_ms));
        }
        report.results.insert(pod_uid.to_owned(), result.clone()) != Some(result)
    }
}
