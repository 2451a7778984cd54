//! Runs a backup, a proof or a restore within its time limit, and records the result in the ledger.

use std::num::NonZeroU64;
use std::pin::pin;
use std::time::Duration;

use guardian_backup::loss::SHRINK_LIMIT;
use guardian_ledger::{Record, Verdict, backup_steps};
use guardian_policy::reason;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::damage;
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;
use crate::plumbing::{ledger, now};

/// How long interrupted work may take to end its dump and to remove its lock. Kubernetes kills a pod after 30 s.
const CLEAN_UP: Duration = Duration::from_secs(22);

/// What a backup and a proof are both told.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) timeout: Duration,
    /// The schedule of each step. It is empty unless a CronJob runs this.
    pub(crate) schedules: Vec<(&'static str, String)>,
    /// The percentage of an earlier backup's size below which a backup is suspect.
    pub(crate) shrink_limit: u8,
    /// The most bytes per second that a backup reads from the database.
    pub(crate) rate_limit: Option<NonZeroU64>,
}

impl Settings {
    /// The settings of a step that is part of a user's command, and has only a time limit.
    pub(crate) const fn within(timeout: Duration) -> Self {
        Self { timeout, schedules: Vec::new(), shrink_limit: SHRINK_LIMIT, rate_limit: None }
    }

    /// What runs the commands of a backup.
    pub(super) async fn runner(&self, set: &Set) -> Result<Runner, Failure> {
        let mut runner = Runner::of(set.clone()).await?;
        runner.rate_limit = self.rate_limit;
        Ok(runner)
    }

    pub(super) const fn reason(&self) -> reason::Start {
        if self.schedules.is_empty() { reason::Start::Requested } else { reason::Start::Scheduled }
    }

    /// If the database is shut down, a scheduled run records that it skips these steps, and returns a sentence about that.
    ///
    /// # Errors
    /// If a person has asked for the run. That is no failure of the backups, so it is not recorded.
    pub(crate) async fn skip_if_shut_down(&self, set: &Set, skipped: &[&str]) -> Result<Option<String>, Failure> {
        if set.object.replicas() > 0 {
            return Ok(None);
        }
        let name = set.name();
        if self.schedules.is_empty() {
            return Err(format!("{name} is shut down. Start it with `guardian start -n {} {name}`", set.namespace).into());
        }
        let at = now();
        set.note(|ledger| {
            self.schedules.iter().for_each(|(step, times)| ledger.state.expect_step(step, times, backup_steps::generation(), at));
            skipped.iter().for_each(|step| ledger.state.skip_step(step, at));
        })
        .await?;
        Ok(Some(format!("{name} is shut down, so this run is skipped")))
    }

    /// Runs the work of a step, and records the sentence that it returns, or its error.
    pub(super) async fn run(
        &self,
        set: &Set,
        step: &str,
        work: impl AsyncFnOnce(&CancellationToken) -> Result<String, Failure>,
    ) -> Result<String, Failure> {
        let began = now();
        set.note(|ledger| {
            self.schedules.iter().for_each(|(step, at)| ledger.state.expect_step(step, at, backup_steps::generation(), began));
        })
        .await?;
        let ended = interruptible(step, self.timeout, work).await;
        let record = record(step, self.reason(), &ended);
        let recorded = set.note(|ledger| {
            ledger.state.end_step(step, began, ended.is_ok());
            damage::note(&mut ledger.state, &ended, began);
            ledger.record(&record);
        });
        match (recorded.await, ended) {
            (Err(error), Ok(summary)) => Err(format!("{summary}, but that could not be recorded: {error}").into()),
            (_, ended) => ended,
        }
    }
}

/// Runs work until it ends, a signal arrives, or the time is over. In the last two cases, the token asks the work to clean up.
pub(crate) async fn interruptible<T>(
    what: &str,
    within: Duration,
    work: impl AsyncFnOnce(&CancellationToken) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let (mut signals, stop) = (Signals::new()?, CancellationToken::new());
    let mut work = pin!(Box::pin(work(&stop)));
    let why = tokio::select! {
        ended = &mut work => return ended,
        _ = signals.recv() => format!("the {what} was interrupted"),
        () = sleep(within) => format!("the {what} has not ended within --timeout ({} s)", within.as_secs()),
    };
    stop.cancel();
    timeout(CLEAN_UP, work).await.ok().and_then(Result::ok).ok_or_else(|| why.into())
}

/// Runs work that has nothing to clean up, unless the token stops it.
pub(crate) async fn unless_stopped<T>(
    stop: &CancellationToken,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    stop.run_until_cancelled(Box::pin(work)).await.unwrap_or_else(|| Err("it was interrupted".into()))
}

/// The result of a step, for the history.
pub(super) fn record(step: &str, reason: reason::Start, ended: &Result<String, Failure>) -> Record {
    match ended {
        Ok(summary) => ledger::decision(step, &reason, Verdict::Succeeded, summary.clone()),
        Err(error) => ledger::decision(step, &reason, Verdict::Failed, error.to_string()),
    }
}
