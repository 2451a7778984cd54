//! `guardian backup log` and `guardian backup base`: they archive the primary of a StatefulSet, and record the window in its ledger.

use std::time::Duration;

use guardian_backup::copy::FirstPod;
use guardian_backup::loss::compare_with_repository;
use guardian_backup::postgres::{Archive, BaseSchedule, Log};
use guardian_backup::stored::Hosts;
use guardian_ledger::backup_steps::{self, BASE, LOG, MERGE};
use guardian_objects::quantity::counted;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::archiver::{self, Archiver};
use super::repository::{InRestic, Repository as _};
use super::server::InPod;
use crate::ops::backup::damage;
use crate::ops::backup::restic::{self, Restic};
use crate::ops::backup::step::{self, Settings, unless_stopped};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;

/// How long a scheduled run tries again. That outlasts a switchover, a restart, and a failover with the default wait.
const PERSISTENCE: Duration = Duration::from_secs(45);
const BETWEEN_ATTEMPTS: Duration = Duration::from_secs(2);

/// Stores the log that the repository lacks, and records the window. It fails unless that window has grown.
pub(crate) async fn log(set: &Set, settings: &Settings) -> Result<String, Failure> {
    let (began, mut window) = (now(), None);
    let ended = step::interruptible(LOG, settings.timeout, async |stop| {
        let runner = Runner::of(set.clone()).await?;
        let attempt = async || store_log(&runner, &stop.child_token()).await;
        let is_scheduled = !settings.schedules.is_empty();
        let (primary, archive, log) = if is_scheduled { persistently(stop, attempt).await? } else { attempt().await? };
        // This comes last, so that a pod on a lost node does not keep the log from being stored.
        stop.run_until_cancelled(Box::pin(primary.keep_log_in_standbys())).await;
        window = Some(archive.last_window(set.uid()));
        let explain = |why: String| damage::quoting_stored(&why, format!("the log is stored, but {why}"));
        let grown = archive.growing_window(set.uid()).map_err(explain)?;
        Ok(format!("stored {}: the database can be restored {grown}", counted(log.names().len(), "segment")))
    });
    let ended = ended.await;
    let record = step::record(LOG, settings.reason(), &ended);
    let recorded = set.note(|ledger| {
        settings.schedules.iter().for_each(|(step, at)| ledger.state.expect_step(step, at, backup_steps::generation(), began));
        ledger.end_log(began, window.clone(), &record);
        damage::note(&mut ledger.state, &ended, began);
    });
    recorded.await.and(ended)
}

/// One attempt to store the log. It cancels `stop` if the primary changes meanwhile.
async fn store_log<'r>(runner: &'r Runner, stop: &CancellationToken) -> Result<(InPod<'r>, Archive, Log), Failure> {
    let repository = InRestic::new(runner.set.full_name(), stop);
    let primary = InPod::primary(runner).await?;
    let store = async {
        let (archiver, mut archive) = begin(primary, &repository).await?;
        let log = archiver.log(&mut archive).await?;
        Ok((primary, archive, log))
    };
    let stored: Result<_, Failure> = primary.until_replaced(stop, store).await;
    stored.map_err(|error| if stop.is_cancelled() { "the primary has changed during the run".into() } else { error })
}

/// Begins a run now, and one each minute for the rest of the period. A failure or a signal ends that.
pub(crate) async fn each_minute(period: Duration, run: impl AsyncFn() -> Result<(), Failure>) -> Result<(), Failure> {
    let mut signals = Signals::new()?;
    let end = Instant::now() + period;
    loop {
        let next = Instant::now() + Duration::from_mins(1);
        Box::pin(run()).await?;
        if next.max(Instant::now()) >= end {
            return Ok(());
        }
        tokio::select! {
            biased;
            _ = signals.recv() => return Ok(()),
            () = sleep_until(next) => {}
        }
    }
}

/// Repeats an attempt for a while, unless the repository is at fault. A switchover, a failover or an update ends the sessions of the run
/// that it meets. That must neither raise an alarm, nor leave the log to the next run.
async fn persistently<T>(stop: &CancellationToken, attempt: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
    let mut first_failure = None;
    loop {
        let error = match Box::pin(attempt()).await {
            Err(error) if !restic::has_caused(&error) && !damage::has_caused(&error) && !stop.is_cancelled() => error,
            ended => return ended,
        };
        let since = first_failure.get_or_insert_with(|| {
            say!("Trying again for {} s: {error}", PERSISTENCE.as_secs());
            Instant::now()
        });
        if since.elapsed() >= PERSISTENCE {
            return Err(error);
        }
        stop.run_until_cancelled(sleep(BETWEEN_ATTEMPTS)).await.ok_or(error)?;
    }
}

/// Makes a base backup, unless `schedule` says that none is due. Then it merges the log of finished days.
pub(crate) async fn base(set: &Set, settings: &Settings, schedule: Option<BaseSchedule<'_>>) -> Result<String, Failure> {
    let mut archive = Archive::default();
    if let Some(schedule) = schedule {
        archive = Restic::default().archive(&set.full_name()).await?;
        if !archive.is_base_due(set.uid(), schedule, now()) {
            if schedule.is_merge_due(&set.ledger().await?.state, now()) {
                merge(set, settings, &archive).await?;
            }
            return Ok("no base backup is due".to_owned());
        }
    }
    let made = settings.run(set, BASE, async |stop| {
        let (runner, repository) = (settings.runner(set).await?, InRestic::new(set.full_name(), stop));
        let primary = InPod::primary(&runner).await?;
        stop.run_until_cancelled(Box::pin(primary.keep_log_in_standbys())).await;
        let (archiver, before) = begin(primary, &repository).await?;
        archive = archiver.base(before).await?;
        let explain = |why: String| damage::quoting_stored(&why, format!("the base backup is useless, because {why}"));
        let window = archive.growing_window(set.uid()).map_err(explain)?;
        set.note(|ledger| ledger.state.restorable = Some(window.clone())).await?;
        Ok(format!("stored a base backup: the database can be restored {window}"))
    });
    let (summary, merged) = (made.await?, merge(set, settings, &archive).await);
    merged.map_err(|error| format!("the base backup is stored, but the log of earlier days was not merged: {error}"))?;
    Ok(summary)
}

/// Merges the log of each finished day, and records the result if there was any such log.
async fn merge(set: &Set, settings: &Settings, archive: &Archive) -> Result<(), Failure> {
    let merges = archive.merges(set.uid(), now());
    if merges.is_empty() {
        return Ok(());
    }
    let merged = settings.run(set, MERGE, async |stop| {
        archiver::merge(&InRestic::new(set.full_name(), stop), &merges).await?;
        Ok(format!("merged {} of the log", counted(merges.iter().map(|merge| merge.replaced.len()).sum::<usize>(), "snapshot")))
    });
    merged.await.map(drop)
}

/// Has the primary keep its log, and lists the archive.
pub(crate) async fn begin<'a>(
    primary: InPod<'a>,
    repository: &'a InRestic,
) -> Result<(Archiver<'a, InRestic, InPod<'a>>, Archive), Failure> {
    let set = &primary.runner().set;
    let identity = unless_stopped(repository.stop(), async { Ok(primary.keep_log().await) }).await?;
    repository.restic.share_damage(set).await?;
    let archive = repository.archive().await?;
    if let Some(identity) = identity.filter(|identity| archive.identities().all(|(known, _)| known != identity)) {
        let backups = repository.restic.list(&Hosts::of(&set.full_name())).await?;
        let ledger = set.note(|ledger| compare_with_repository(&mut ledger.state, &identity, &backups, &archive)).await?;
        ledger.state.advice_for_lost_data(&set.namespace, set.name()).inspect(|advice| say!("Warning: {advice}"));
    }
    let claims = set.cluster.claims(&set.namespace).await.unwrap_or_default();
    let first = FirstPod::of(&set.object).ok();
    let volume = first.as_ref().map_or(0, |first| first.largest_of_any_pod(&claims));
    let image = first.as_ref().map(FirstPod::image).unwrap_or_default();
    Ok((Archiver { repository, primary, installation: set.uid(), volume, image }, archive))
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn runs_begin_a_minute_apart_or_after_a_slow_one_until_the_period_ends_or_one_fails() {
        for (minutes, seconds_each, failing, expected) in
            [(0, 5, 9, &[0][..]), (3, 5, 9, &[0, 60, 120]), (3, 100, 9, &[0, 100]), (3, 5, 2, &[0, 60])]
        {
            let began = Instant::now();
            let starts = RefCell::new(Vec::new());
            let run = async || {
                starts.borrow_mut().push(began.elapsed().as_secs());
                sleep(Duration::from_secs(seconds_each)).await;
                if starts.borrow().len() == failing { Err("it has failed".into()) } else { Ok(()) }
            };
            assert_eq!(each_minute(Duration::from_mins(minutes), run).await.is_err(), failing == 2);
            assert_eq!(*starts.borrow(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_failing_server_is_tried_again_at_once_and_for_a_while_but_a_damaged_repository_is_not() {
        for (failures, is_damage, expected) in [
            (0, false, (true, 0)),
            (1, false, (true, 2)),
            (16, false, (true, 32)),
            (99, false, (false, 46)),
            (1, true, (false, 0)),
        ] {
            let began = Instant::now();
            let attempts = Cell::new(0);
            let attempt = async || {
                attempts.update(|count| count + 1);
                if attempts.get() > failures { Ok(()) } else { Err(damage::failure(is_damage, "it has failed".to_owned())) }
            };
            let ended = persistently(&CancellationToken::new(), attempt).await;
            assert_eq!((ended.is_ok(), began.elapsed().as_secs()), expected, "{failures} failures");
        }
    }
}
