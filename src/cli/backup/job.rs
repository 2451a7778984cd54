//! Runs a backup or a proof within its time limit, and records the result in the ledger.

use std::time::Duration;

use guardian_core::ledger::{Record, State, TaskRun, Verdict};
use guardian_core::{policy, reason};
use jiff::Timestamp;
use tokio::time::sleep;

use super::database::Database;
use crate::cli::failure::Failure;
use crate::cli::signals::Signals;
use crate::cli::table::printable;
use crate::cli::{ledger, process};

/// The two steps, as the ledger, the history and the metrics name them.
pub(super) const BACKUP: &str = "backup";
pub(super) const PROOF: &str = "proof";

// Each CronJob passes both schedules, so that an alert also fires if the other one never starts.
#[derive(Debug, clap::Args)]
pub(super) struct Job {
    /// Fail after this time
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "6h")]
    pub(super) timeout: Duration,
    /// Record when backups are due, such as "0 3 * * * UTC", so that missing ones raise an alert
    #[arg(long, value_name = "SCHEDULE", value_parser = schedule)]
    expect_backups: Option<String>,
    /// Record when proofs are due
    #[arg(long, value_name = "SCHEDULE", value_parser = schedule)]
    expect_proofs: Option<String>,
}

pub(super) fn duration(text: &str) -> Result<Duration, String> {
    let time = policy::duration(text).filter(|time| (Duration::from_secs(1)..=Duration::from_hours(8760)).contains(time));
    time.ok_or_else(|| "write a whole number and a unit, such as 90s, 30m or 36h, from 1s to 8760h".to_owned())
}

/// Checks a cron expression that is followed by a time zone.
pub(super) fn schedule(text: &str) -> Result<String, String> {
    let run = TaskRun { schedule: text.to_owned(), ..TaskRun::default() };
    let advice = "a schedule has five fields, such as \"0 3 * * *\", and a time zone, such as Europe/Paris";
    run.overdue().map(|_| run.schedule).ok_or_else(|| format!("\"{text}\" is not valid: {advice}"))
}

impl Job {
    /// Runs the work of a step, which returns a sentence about its result.
    pub(super) async fn run(
        &self,
        database: &Database,
        step: &str,
        work: impl Future<Output = Result<String, Failure>>,
    ) -> Result<(), Failure> {
        let (mut signals, began) = (Signals::new()?, process::now());
        database.change_ledger(|ledger| self.expect(&mut ledger.state, began)).await?;
        let ended = tokio::select! {
            ended = Box::pin(work) => ended,
            _ = signals.recv() => Err(format!("the {step} was interrupted").into()),
            () = sleep(self.timeout) => Err(format!("the {step} has not ended within --timeout ({} s)", self.timeout.as_secs()).into()),
        };
        let is_scheduled = self.expect_backups.is_some() || self.expect_proofs.is_some();
        let record = record(step, if is_scheduled { reason::Start::Scheduled } else { reason::Start::Requested }, &ended);
        let recorded = database.change_ledger(|ledger| {
            let run = ledger.state.backups.entry(step.to_owned()).or_default();
            (run.at, run.failed) = (began, ended.is_err());
            run.succeeded = run.succeeded.max(ended.is_ok().then_some(began));
            ledger.record(&record);
        });
        let recorded = recorded.await;
        anstream::println!("{}", printable(&ended?));
        recorded
    }

    /// A schedule counts from the time at which it is first seen.
    fn expect(&self, state: &mut State, now: Timestamp) {
        for (step, schedule) in [(BACKUP, &self.expect_backups), (PROOF, &self.expect_proofs)] {
            let Some(schedule) = schedule else { continue };
            let run = state.backups.entry(step.to_owned()).or_default();
            if run.schedule != *schedule {
                (run.schedule, run.since, run.at) = (schedule.clone(), Some(now), now);
            }
        }
    }
}

/// The result of a step, for the history.
pub(super) fn record(step: &str, reason: reason::Start, ended: &Result<String, Failure>) -> Record {
    match ended {
        Ok(summary) => ledger::decision(step, &reason, Verdict::Succeeded, summary.clone()),
        Err(error) => ledger::decision(step, &reason, Verdict::Failed, error.to_string()),
    }
}

pub(super) async fn unschedule(database: &Database) -> Result<(), Failure> {
    database.change_ledger(|ledger| ledger.state.backups.clear()).await?;
    anstream::println!("Backups of {} are no longer expected, until one of their CronJobs runs again.", database.full_name());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_that_never_runs_becomes_overdue_although_backups_go_on() {
        let daily = |hour| Some(format!("0 {hour} * * * UTC"));
        let job = Job { timeout: Duration::ZERO, expect_backups: daily(3), expect_proofs: daily(5) };
        let mut state = State::new("uid");
        for day in 1..5 {
            job.expect(&mut state, format!("2027-01-0{day}T03:00:01Z").parse().unwrap());
        }
        assert_eq!(state.backups[PROOF].overdue(), "2027-01-02T05:00:00Z".parse().ok());
    }
}
