//! The last backup, and the last proof that a backup restores.

use guardian_core::backup::damage;
use guardian_core::backup::loading::without_replacing;
use guardian_core::backup::steps::{LOG, PROOF};
use guardian_core::ledger::{TaskRun, Verdict, Window};
use jiff::Timestamp;

use super::namespace::time;
use super::set::SetSummary;
use super::task::{Run, Task};

impl SetSummary {
    /// The backup and its proof, if they have run or have a schedule.
    pub(crate) fn backups(&self, now: Timestamp) -> Vec<Task<'_>> {
        let last = |step: &str, tick: &TaskRun| {
            // The history has no record of the many runs of the log that succeed.
            if step == LOG && !tick.failed {
                return Some(Run { at: tick.succeeded?, verdict: Some(Verdict::Succeeded), message: String::new() });
            }
            let record = self.ledger()?.records.iter().rfind(|record| record.hook == step)?;
            Some(Run { at: record.at, verdict: Some(record.verdict), message: record.message.clone() })
        };
        self.backup_steps().map(|(name, tick)| Task { name, tick, last: last(name, tick), next: tick.next(now) }).collect()
    }

    /// The newest times to which it can be restored from its write-ahead log.
    pub(crate) fn restorable(&self) -> Option<&Window> {
        self.ledger()?.state.restorable.as_ref()
    }

    /// The record of the proofs, if one has run or has a schedule.
    pub(crate) fn proof(&self) -> Option<&TaskRun> {
        self.ledger()?.state.backups.get(PROOF)
    }

    /// A sentence for each step whose last success is too old.
    pub(crate) fn overdue_backups(&self, now: Timestamp) -> Vec<String> {
        let overdue = self.backup_steps().filter_map(|(step, run)| Some((step, run.overdue().filter(|at| *at < now)?)));
        overdue.map(|(step, since)| format!("the {step} is overdue since {}", time(since))).collect()
    }

    /// What the controller, backups and restores have found wrong with the data.
    pub(crate) fn doubts_about_data(&self) -> Vec<String> {
        let Some(state) = self.ledger().map(|ledger| &ledger.state) else { return Vec::new() };
        let namespace = &self.namespace.name;
        let set = self.name();
        let loss = state.advice_for_lost_data(namespace, set);
        let all = loss.into_iter().chain(state.failed_load().map(|load| load.advice(namespace, set)));
        all.map(|advice| if self.cannot_replace { without_replacing(&advice) } else { advice }).collect()
    }

    pub(super) fn damaged_repository(&self) -> Option<String> {
        let since = time(self.ledger()?.state.content.damage?);
        Some(format!("{}. Since {since}, a new backup counts only after it has been read back.", damage::ADVICE))
    }

    /// The way out for a database with an archive, none of whose servers starts.
    pub(super) fn advice_to_restore(&self, now: Timestamp) -> Option<String> {
        if !self.takes_restored_files || self.crashes(now).next().is_none() {
            return None;
        }
        let is_unexplained = self.pods.iter().all(|pod| !pod.ready) && self.causes_of_crashes(now).next().is_none();
        let command = format!("guardian restore time -n {} {} --to-time latest --replace", self.namespace.name, self.name());
        is_unexplained.then(|| format!("No server starts. If its log says that files are damaged, `{command}` restores the data up to the last commit on the volumes."))
    }

    pub(super) fn outdated_cron_jobs(&self) -> Option<String> {
        let advice =
            "an older guardian has written the CronJobs of its backups: repeat `guardian backup schedule`, and apply the output";
        self.ledger()?.state.has_outdated_cron_jobs().then(|| advice.to_owned())
    }

    pub(super) fn failed_backups(&self) -> impl Iterator<Item = String> {
        self.backup_steps().filter(|(_, run)| run.failed).map(|(step, _)| format!("the last {step} has failed"))
    }

    fn backup_steps(&self) -> impl Iterator<Item = (&String, &TaskRun)> {
        self.ledger().into_iter().flat_map(|ledger| &ledger.state.backups)
    }
}

/// How long ago something was, such as `5m`, `3h20m` or `2d4h`.
pub(crate) fn age(at: Timestamp, now: Timestamp) -> String {
    let age = now.duration_since(at.min(now));
    match (age.as_hours(), age.as_mins() % 60) {
        (0, 0) => format!("{}s", age.as_secs()),
        (0, minutes) => format!("{minutes}m"),
        (hours @ ..48, minutes) => format!("{hours}h{minutes}m"),
        (hours, _) => format!("{}d{}h", hours / 24, hours % 24),
    }
}
