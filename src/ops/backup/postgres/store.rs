//! `guardian backup log` and `guardian backup base`: they archive the primary of a StatefulSet, and record the window in its ledger.

use std::time::Duration;

use guardian_backup::copy::FirstPod;
use guardian_backup::loss::compare_with_repository;
use guardian_backup::postgres::{Archive, BaseSchedule};
use guardian_backup::stored::Hosts;
use guardian_ledger::backup_steps::{self, BASE, LOG, MERGE};
use guardian_objects::quantity::counted;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::archiver::{self, Archiver};
use super::repository::{InRestic, Repository as _};
use super::server::{self, InPod};
use crate::ops::backup::damage;
use crate::ops::backup::restic::{self, Restic};
use crate::ops::backup::step::{self, Settings, unless_stopped};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;

/// The time in which a switchover usually ends, or a replaced pod is back.
const RESTART: Duration = Duration::from_secs(20);

/// Stores the log that the repository lacks, and records the window. It fails unless that window has grown.
pub(crate) async fn log(set: &Set, settings: &Settings) -> Result<String, Failure> {
    let (began, mut window) = (now(), None);
    let ended = step::interruptible(LOG, settings.timeout, async |stop| {
        let runner = Runner::of(set.clone()).await?;
        let repository = InRestic::new(set.full_name(), stop);
        let attempt = async || {
            let (archiver, mut archive) = begin(&runner, &repository).await?;
            let log = archiver.log(&mut archive).await?;
            Ok((archive, log))
        };
        let is_scheduled = !settings.schedules.is_empty();
        let (archive, log) = if is_scheduled { with_second_chance(stop, attempt).await? } else { attempt().await? };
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

/// Repeats an attempt once, unless the repository is at fault. A switchover or an update ends the sessions of the run that it meets,
/// which must not raise an alarm.
async fn with_second_chance<T>(stop: &CancellationToken, attempt: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
    let error = match Box::pin(attempt()).await {
        Err(error) if !restic::has_caused(&error) && !damage::has_caused(&error) && !stop.is_cancelled() => error,
        ended => return ended,
    };
    say!("Trying again in {} s: {error}", RESTART.as_secs());
    stop.run_until_cancelled(sleep(RESTART)).await.ok_or(error)?;
    Box::pin(attempt()).await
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
        let (archiver, before) = begin(&runner, &repository).await?;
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

/// Finds the primary, has the servers keep their log, and lists the archive.
pub(crate) async fn begin<'a>(
    runner: &'a Runner,
    repository: &'a InRestic,
) -> Result<(Archiver<'a, InRestic, InPod<'a>>, Archive), Failure> {
    let (set, primary) = (&runner.set, InPod::primary(runner).await?);
    let identity = unless_stopped(repository.stop(), server::keep_log(primary)).await?;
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
    async fn only_the_first_failure_of_a_server_gets_a_second_chance() {
        for (failures, is_damage, expected) in
            [(0, false, (true, 1)), (1, false, (true, 2)), (2, false, (false, 2)), (1, true, (false, 1))]
        {
            let attempts = Cell::new(0);
            let attempt = async || {
                attempts.update(|count| count + 1);
                if attempts.get() > failures { Ok(()) } else { Err(damage::failure(is_damage, "it has failed".to_owned())) }
            };
            let ended = with_second_chance(&CancellationToken::new(), attempt).await;
            assert_eq!((ended.is_ok(), attempts.get()), expected, "{failures} failures");
        }
    }
}
