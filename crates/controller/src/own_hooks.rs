//! Failures of the hooks that pods run by themselves, `init` and `preStop`. The runner adds them to the termination message of the container, which the
//! status of the pod contains. They are recorded in the ledger's history, as Events and in metrics, and nothing is decided from them.

use std::collections::{BTreeMap, BTreeSet};

use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::Record;

/// Number of failures, of 100 bytes each, that are remembered as recorded, because the status of a pod contains them as long as it exists. Beyond it
/// all are forgotten, and looked up in the ledger if their pod changes.
const REMEMBERED: usize = 10_000;

/// The failures that the pods report.
#[derive(Default)]
pub(super) struct OwnFailures(Mutex<Reported>);

#[derive(Default)]
struct Reported {
    /// The records that may not be in the ledger yet.
    fresh: BTreeMap<SetKey, Vec<Record>>,
    /// The runs of the others.
    recorded: BTreeSet<String>,
}

impl OwnFailures {
    /// Takes the failures in the status of a pod.
    pub(super) fn see(&self, set: Option<SetKey>, failures: Vec<Record>) {
        let Some(set) = set.filter(|_| !failures.is_empty()) else { return };
        let mut reported = self.0.lock();
        let Reported { fresh, recorded } = &mut *reported;
        let fresh = fresh.entry(set).or_default();
        for failure in failures {
            let is_known = failure.run.as_ref().is_some_and(|run| recorded.contains(run));
            if !is_known && !fresh.iter().any(|other| other.run == failure.run) {
                fresh.push(failure);
            }
        }
    }

    /// Forgets those of a StatefulSet that is gone.
    pub(super) fn forget(&self, set: &SetKey) {
        self.0.lock().fresh.remove(set);
    }

    /// The records of a StatefulSet that may not be in its ledger yet.
    pub(super) fn fresh(&self, set: &SetKey) -> Vec<Record> {
        self.0.lock().fresh.get(set).cloned().unwrap_or_default()
    }

    /// These are in the ledger.
    pub(super) fn recorded(&self, set: &SetKey, failures: Vec<Record>) {
        let mut reported = self.0.lock();
        if reported.recorded.len() >= REMEMBERED {
            reported.recorded.clear();
        }
        reported.recorded.extend(failures.into_iter().filter_map(|failure| failure.run));
        let Reported { fresh, recorded } = &mut *reported;
        if let Some(fresh) = fresh.get_mut(set) {
            fresh.retain(|failure| failure.run.as_ref().is_none_or(|run| !recorded.contains(run)));
        }
    }
}
