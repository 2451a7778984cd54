//! The problems of hooks and tasks that have failed.

use std::collections::BTreeMap;

use guardian_ledger::{Record, Verdict};

use crate::problem::{Kind, Problem};
use crate::set::SetSummary;

impl SetSummary {
    /// The scheduled tasks whose last run has failed in a pod that is gone since.
    pub(super) fn interrupted_tasks(&self) -> Vec<Problem> {
        let Some(ledger) = self.ledger() else { return Vec::new() };
        let failed = ledger.state.ticks.iter().filter(|(_, tick)| tick.failed).filter_map(|(task, _)| {
            let hook = format!("tasks.{task}");
            ledger.records.iter().rfind(|record| record.hook == hook && record.verdict == Verdict::Failed)
        });
        let is_gone = |record: &&Record| self.pods.iter().all(|pod| pod.uid != record.pod_uid);
        let problem = |record: &Record| {
            let details = format!("{} failed in {}", record.hook, record.pod);
            let facts = format!("`{}` has failed in {}, which has been replaced since", record.hook, record.pod);
            Problem::quoting(Kind::TaskInterrupted, details).of_part(&record.hook).with_facts(&facts)
        };
        failed.filter(is_gone).map(problem).collect()
    }

    /// The hooks and tasks whose last run in a pod has failed for good.
    pub(super) fn failed_hooks(&self) -> Vec<Problem> {
        let records = self.ledger().map(|ledger| ledger.records.as_slice()).unwrap_or_default();
        let mut last: BTreeMap<(&str, &str), &Record> = BTreeMap::new();
        for record in records.iter().filter(|record| matches!(record.verdict, Verdict::Succeeded | Verdict::Failed)) {
            last.insert((&record.pod_uid, &record.hook), record);
        }
        // A `preStop` is over: the pod has started again, or is gone.
        // A refused `load` is no problem, and one that has changed the database is reported with its remedy.
        let is_over = |record: &Record| ["preStop", "tasks.load"].contains(&record.hook.as_str());
        let is_there = |record: &&Record| !is_over(record) && self.pods.iter().any(|pod| pod.uid == record.pod_uid);
        let is_made_good = |record: &Record| self.ledger().is_some_and(|ledger| ledger.is_made_good(record));
        let failed =
            last.into_values().filter(|record| record.verdict == Verdict::Failed && !is_made_good(record)).filter(is_there);
        // A pod that does not start is reported with the words of its `init`.
        let is_stuck = |record: &Record| self.pods.iter().any(|pod| pod.uid == record.pod_uid && pod.stuck.is_some());
        let told = |record: &Record| match record.message.as_str() {
            message if message.is_empty() || record.hook == "init" && is_stuck(record) => {
                format!("{} failed in {}", record.hook, record.pod)
            }
            message => format!("{} failed in {}: {message}", record.hook, record.pod),
        };
        let problem = |record: &Record| {
            let problem = Problem::quoting(Kind::HookFailed, told(record)).in_pods([&record.pod]).of_part(&record.hook);
            problem.with_facts(&format!("`{}` has failed, and the guardian has stopped trying", record.hook))
        };
        failed.map(problem).collect()
    }
}
