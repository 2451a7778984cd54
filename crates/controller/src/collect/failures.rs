//! Counts how often each check has failed in a row. `roles` and `writes` report what the database itself has refused.

use std::collections::BTreeMap;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::Sample;
use guardian_ledger::Inspected;
use guardian_lifecycle::Identity;
use guardian_lifecycle::{Pod, metric};
use guardian_policy::probe::{self, End, Failure};

use super::query::{Container, ContainerQueries, Query};
use super::queue::Key;

/// A check keeps failing after this many failures in a row in a ready pod.
const KEEPS_FAILING: u32 = 3;

/// By StatefulSet, then by the pod's UID.
#[derive(Default)]
pub(crate) struct Failures(Mutex<BTreeMap<SetKey, BTreeMap<String, PodChecks>>>);

#[derive(Default)]
struct PodChecks {
    is_ready: bool,
    checks: Vec<(Query, Results)>,
}

#[derive(Clone, Default)]
enum Results {
    #[default]
    Unknown,
    Succeeded,
    /// The failure is the first of its kind, because each change of its text would cost a write of the ledger.
    Failed {
        times: u32,
        failure: Failure,
    },
}

impl Failures {
    /// Forgets the checks that have changed, or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let mut all = self.0.lock();
        let before = all.remove(set).unwrap_or_default();
        for (container, asking) in asked {
            let known = before.get(&container.pod_uid);
            let pod = all.entry(set.clone()).or_default().entry(container.pod_uid.clone()).or_default();
            pod.is_ready = known.is_none_or(|known| known.is_ready);
            for query in asking.queries.iter().filter(|query| is_counted(query)) {
                let same = known.and_then(|known| known.checks.iter().find(|(other, _)| other == query));
                pod.checks.push((query.clone(), same.map(|(_, results)| results.clone()).unwrap_or_default()));
            }
        }
    }

    /// The checks of these pods that have not succeeded, by ordinal. It also notes which pods are ready.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, BTreeMap<String, Option<Failure>>> {
        let mut all = self.0.lock();
        let of_pod = |(ordinal, pod): (&u32, &Pod)| {
            let known = all.get_mut(set)?.get_mut(&pod.uid)?;
            known.is_ready = pod.ready;
            let unsuccessful = known.checks.iter().filter(|(_, results)| !matches!(results, Results::Succeeded));
            Some((*ordinal, unsuccessful.map(|(query, results)| (query.name(), results.lasting().cloned())).collect()))
        };
        pods.iter().filter_map(of_pod).collect()
    }

    /// Takes the result of a run. Returns whether the check has begun or ceased to keep failing.
    pub(super) fn hear(&self, (set, container): &Key, query: &Query, sample: &Sample) -> bool {
        let mut all = self.0.lock();
        let Some(pod) = all.get_mut(set).and_then(|pods| pods.get_mut(&container.pod_uid)) else { return false };
        let Some((_, results)) = pod.checks.iter_mut().find(|(other, _)| other == query) else { return false };
        let next = match (failure_of(query, sample), &*results) {
            (None, _) => Results::Succeeded,
            (Some(new), _) if !pod.is_ready || !new.end.is_of_command() => return false,
            (Some(new), Results::Failed { times, failure }) => Results::Failed {
                times: times.saturating_add(1),
                failure: if new.end == failure.end { failure.clone() } else { new },
            },
            (Some(failure), _) => Results::Failed { times: 1, failure },
        };
        let has_recovered = matches!(next, Results::Succeeded) && !matches!(results, Results::Succeeded);
        let is_news = has_recovered || next.lasting() != results.lasting();
        *results = next;
        is_news
    }
}

impl Results {
    fn lasting(&self) -> Option<&Failure> {
        match self {
            Self::Failed { times, failure } if *times >= KEEPS_FAILING => Some(failure),
            _ => None,
        }
    }
}

const fn is_counted(query: &Query) -> bool {
    matches!(query, Query::Metric(_) | Query::Identity(_) | Query::Inspect(_) | Query::Reserve(_) | Query::Writes(_))
}

fn failure_of(query: &Query, sample: &Sample) -> Option<Failure> {
    let fault_of: fn(&str) -> Option<String> = match query {
        Query::Metric(metric) => return metric::judge(metric, sample).err(),
        Query::Writes(_) => return probe::output(sample).err().filter(|failure| failure.end == End::NotStarted),
        Query::Identity(_) => Identity::fault,
        Query::Inspect(_) => Inspected::fault,
        _ => return probe::output(sample).err(),
    };
    match probe::output(sample) {
        Ok(output) => fault_of(output).map(|fault| Failure { end: End::Malformed, why: format!("is refused: {fault}") }),
        Err(failure) => Some(failure),
    }
}
