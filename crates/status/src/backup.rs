//! The last backup, and the last proof that a backup restores.

use guardian_backup::damage;
use guardian_ledger::backup_steps::{BACKUP, LOG, PROOF, REPLAY};
use guardian_ledger::loading::without_replacing;
use guardian_ledger::{TaskRun, Verdict, Window};
use guardian_policy::finding::Severity;
use jiff::Timestamp;

use super::namespace::time;
use super::set::SetSummary;
use super::task::{Run, Task};
use crate::problem::{Kind, Problem};

const UNLESS_ACCEPTED: &str = "Remove the cause, or accept it with a part of its text in the policy's `acceptedOmissions`. The next backup then ends this problem";

impl SetSummary {
    /// The backup and its proof, if they have run or have a schedule.
    pub fn backups(&self, now: Timestamp) -> Vec<Task<'_>> {
        let last = |step: &str, tick: &TaskRun| {
            // The history has no record of the many runs of the log that succeed.
            if step == LOG && !tick.failed {
                return Some(Run { at: tick.succeeded?, verdict: Some(Verdict::Succeeded), message: String::new() });
            }
            let record = self.ledger()?.records.iter().rfind(|record| record.hook == step)?;
            Some(Run { at: record.at, verdict: Some(record.verdict), message: record.message.clone() })
        };
        self.backup_steps()
            .map(|(name, tick)| Task { name, tick, last: last(name, tick), next: guardian_lifecycle::next_run(tick, now) })
            .collect()
    }

    /// The newest times to which it can be restored from its write-ahead log.
    pub fn restorable(&self) -> Option<&Window> {
        self.ledger()?.state.restorable.as_ref()
    }

    /// The record of the proofs, if one has run or has a schedule.
    pub fn proof(&self) -> Option<&TaskRun> {
        self.ledger()?.state.backups.get(PROOF)
    }

    /// The steps whose last success is too old. A step that has become overdue during a shutdown counts only after the next start.
    pub(super) fn overdue_backups(&self, now: Timestamp) -> impl Iterator<Item = Problem> {
        let stopped = self.ledger().and_then(|ledger| ledger.state.emptied).filter(|_| self.is_scaled_to_zero());
        self.backup_steps().filter_map(move |(step, run)| {
            let since = run.overdue().filter(|at| *at < stopped.unwrap_or(now))?;
            let facts = format!("the {step} is overdue since {}", time(since));
            let severity = if [BACKUP, LOG].contains(&step.as_str()) { Severity::Error } else { Severity::Warning };
            if run.slept.is_none() {
                return Some(Problem { severity, ..Problem::new(Kind::BackupOverdue, facts).of_part(step) });
            }
            let facts = format!("{facts}, because the database is shut down at its scheduled times");
            let is_proof = [PROOF, REPLAY].contains(&step.as_str());
            let remedy = if self.has_declared_backups() {
                let key = if is_proof { "proofSchedule" } else { "schedule" };
                format!("Set `backup.{key}` in its policy to a time at which it runs")
            } else {
                let flag = if is_proof { "--prove-at" } else { "--backup-at" };
                format!("Repeat `guardian backup schedule` with `{flag}` and a time at which it runs")
            };
            let problem = Problem::quoting(Kind::BackupOverdue, format!("{facts}. {remedy}"));
            Some(Problem { severity, ..problem.of_part(step).with_facts(&facts).with_remedy(&remedy) })
        })
    }

    /// What the controller, backups and restores have found wrong with the data. The reason can quote a script, so the facts leave it out.
    pub(super) fn problems_of_data(&self) -> Vec<Problem> {
        let Some(state) = self.ledger().map(|ledger| &ledger.state) else { return Vec::new() };
        let namespace = &self.namespace.name;
        let doubt = |part: &str, facts: &str, advice: String| {
            let details = if self.cannot_replace { without_replacing(&advice) } else { advice };
            let done = "The guardian restores nothing by itself, and keeps the earlier backups.".to_owned();
            Problem { done: Some(done), ..Problem::quoting(Kind::DataInDoubt, details).of_part(part).with_facts(facts) }
        };
        let lost = state.advice_for_lost_data(namespace, self.name()).map(|advice| match &state.data.loss {
            Some(loss) => {
                let facts = format!("Since {}, the database is empty or runs on other data", time(loss.since));
                let backup = state
                    .backup_before_loss()
                    .map(|backup| format!(". Its last backup is {} of {}", backup.id, time(backup.time)));
                doubt("loss", &facts, advice).with_remedy(&format!("Stop the application{}", backup.unwrap_or_default()))
            }
            None => doubt("suspicion", "The newest backup has much less data than earlier ones, or other data", advice),
        });
        let half_loaded = state.failed_load().map(|load| {
            doubt("restore", "A restore has failed, so the database may be half loaded", load.advice(namespace, self.name()))
        });
        lost.into_iter().chain(half_loaded).collect()
    }

    pub(super) fn damaged_repository(&self) -> Option<String> {
        let since = time(self.ledger()?.state.content.damage?);
        Some(format!("{}. Since {since}, a new backup counts only after it has been read back.", damage::ADVICE))
    }

    /// The way out for a database with an archive, none of whose servers starts.
    pub(super) fn advice_to_restore(&self, now: Timestamp) -> Option<String> {
        if !self.takes_restored_files || self.restorable().is_none() || self.crashes(now).next().is_none() {
            return None;
        }
        let is_unexplained = self.pods.iter().all(|pod| !pod.ready) && self.causes_of_crashes(now).next().is_none();
        let secret = self.ledger()?.state.secret_flag();
        let command =
            format!("guardian restore time -n {} {} --to-time latest{secret} --replace", self.namespace.name, self.name());
        is_unexplained.then(|| format!("No server starts. If its log says that files are damaged, `{command}` restores the data up to the last commit on the volumes."))
    }

    pub(super) fn outdated_cron_jobs(&self) -> Option<String> {
        let advice =
            "an older guardian has written the CronJobs of its backups: repeat `guardian backup schedule`, and apply the output";
        (self.ledger()?.state.has_outdated_cron_jobs() && !self.has_declared_backups()).then(|| advice.to_owned())
    }

    pub(super) fn failed_backups(&self) -> impl Iterator<Item = Problem> {
        self.backup_steps().filter(|(_, run)| run.failed).map(|(step, _)| {
            let problem = Problem::new(Kind::BackupFailed, format!("the last {step} has failed")).of_part(step);
            let is_proof = [PROOF, REPLAY].contains(&step.as_str());
            let impact =
                is_proof.then_some("The application is not affected, but it is unknown whether the newest backup restores.");
            Problem { impact: impact.or(problem.impact), ..problem }
        })
    }

    /// The warnings name tables and users, so the facts leave them out.
    pub(super) fn incomplete_backup(&self) -> Option<Problem> {
        let omissions = Some(&self.ledger()?.state.content.omissions).filter(|omissions| !omissions.is_empty())?;
        let facts = "The newest backup is incomplete";
        let problem = Problem::quoting(Kind::BackupIncomplete, format!("{facts}. {} {UNLESS_ACCEPTED}", omissions.join(" ")));
        Some(problem.with_facts(facts).with_remedy(UNLESS_ACCEPTED))
    }

    pub(super) fn backups_at_risk(&self) -> Option<Problem> {
        let risks = Some(&self.ledger()?.state.content.risks).filter(|risks| !risks.is_empty())?;
        let facts = "The backups may not bring the database back";
        Some(
            Problem::quoting(Kind::BackupAtRisk, format!("{facts}. {} {UNLESS_ACCEPTED}", risks.join(" ")))
                .with_facts(facts)
                .with_remedy(UNLESS_ACCEPTED),
        )
    }

    fn has_declared_backups(&self) -> bool {
        self.ledger().is_some_and(|ledger| ledger.state.declared.is_some())
    }

    fn backup_steps(&self) -> impl Iterator<Item = (&String, &TaskRun)> {
        self.ledger().into_iter().flat_map(|ledger| &ledger.state.backups)
    }
}

/// How long ago something was, such as `5m`, `3h20m` or `2d4h`.
pub fn age(at: Timestamp, now: Timestamp) -> String {
    let age = now.duration_since(at.min(now));
    match (age.as_hours(), age.as_mins() % 60) {
        (0, 0) => format!("{}s", age.as_secs()),
        (0, minutes) => format!("{minutes}m"),
        (hours @ ..48, minutes) => format!("{hours}h{minutes}m"),
        (hours, _) => format!("{}d{}h", hours / 24, hours % 24),
    }
}
