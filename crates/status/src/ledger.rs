//! The content of a ledger, parsed once.

use std::collections::BTreeMap;

use guardian_ledger::{Episode, Ledger, Record, State, Verdict};
use guardian_lifecycle::command::DUMP;
use guardian_policy::HookKind;
use guardian_policy::reason::{Start, WaitReason};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::namespace::time;

/// The state of a ledger and its records, oldest first.
#[derive(Clone, Debug)]
pub struct StoredLedger {
    /// When its ConfigMap was created.
    pub created: Option<Timestamp>,
    /// Its state.
    pub state: State,
    /// Its history.
    pub records: Vec<Record>,
    /// What the controller reports as a hold although nothing waits, and so is not among those of `state`.
    pub notes: Vec<String>,
}

impl StoredLedger {
    /// Parses its ConfigMap.
    pub fn read(map: &ConfigMap) -> Result<Self, String> {
        let ledger = Ledger::read(map.data.as_ref().unwrap_or(&BTreeMap::new()))
            .map_err(|error| format!("{}: {error}", map.metadata.name.clone().unwrap_or_default()))?;
        let (records, mut state) = (ledger.records().collect(), ledger.state);
        let notes =
            state.holds.extract_if(.., |hold| hold.reason == WaitReason::OtherBudget.as_str()).map(|hold| hold.why).collect();
        Ok(Self { created: map.metadata.creation_timestamp.as_ref().map(|time| time.0), state, records, notes })
    }

    pub(super) fn last_failure(&self) -> Option<&Record> {
        self.records.iter().rfind(|record| is_failure(record) && !self.is_made_good(record))
    }

    /// Whether a hook has failed, and what it was to do has been done since. A task on a schedule runs in any pod.
    pub(super) fn is_made_good(&self, failed: &Record) -> bool {
        let is_scheduled = failed.hook.strip_prefix("tasks.").is_some_and(|task| self.state.ticks.contains_key(task));
        let is_later =
            |record: &&Record| record.at > failed.at && (is_scheduled || failed.hook == DUMP || record.pod == failed.pod);
        let mut later = self.records.iter().filter(is_later).filter(|record| record.verdict == Verdict::Succeeded);
        failed.verdict == Verdict::Failed && later.any(|record| HookKind::makes_good(&record.hook, &failed.hook))
    }
}

/// Whether a hook has failed, or was due because the container had. If it ended without an error, or for an unknown reason, and nothing had to be done,
/// there is nothing to look at.
fn is_failure(record: &Record) -> bool {
    let failed = match record.reason.parse() {
        Ok(Start::Completed | Start::Unknown) => outcome(record).is_some() && record.hook != "preStop",
        Ok(reason) => reason.is_failure(),
        Err(_) => false,
    };
    failed || record.verdict == Verdict::Failed
}

/// What became of a hook, in a few words. `None` if there was nothing to run.
pub fn outcome(record: &Record) -> Option<String> {
    let ran = !matches!(record.verdict, Verdict::Skipped | Verdict::Noted);
    ran.then(|| format!("{} {}", record.hook, record.verdict.as_str()))
}

/// An operation in progress, in a few words.
pub(super) fn words(episode: &Episode) -> String {
    let hook = format!("{} ({})", episode.hook, episode.reason);
    match episode.next {
        Some(next) => format!("{hook}: attempt {} at {}", episode.attempts + 1, time(next)),
        None if episode.attempts == 0 => hook,
        None => format!("{hook}: attempt {}", episode.attempts),
    }
}
