//! `guardian backup log` and `guardian backup base`: they archive the primary of a StatefulSet, and record the window in its ledger.

use guardian_backup::copy::FirstPod;
use guardian_backup::loss::compare_with_repository;
use guardian_backup::postgres::{Archive, BaseSchedule, Log};
use guardian_backup::stored::Hosts;
use guardian_ledger::backup_steps::{self, BASE, LOG, MERGE};
use guardian_objects::quantity::counted;
use tokio_util::sync::CancellationToken;

use super::archiver::{self, Archiver};
use super::repository::{InRestic, Repository as _};
use super::runs::{persistently, until_replaced};
use super::server::{self, InPod};
use crate::ops::backup::damage;
use crate::ops::backup::restic::Restic;
use crate::ops::backup::step::{self, Settings, unless_stopped};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// Stores the log that the repository lacks, and records the window. It fails unless that window has grown.
pub(crate) async fn log(set: &Set, settings: &Settings) -> Result<String, Failure> {
    let (began, mut window) = (now(), None);
    let ended = step::interruptible(LOG, settings.timeout, async |stop| {
        let runner = Runner::of(set.clone()).await?;
        let attempt = async || store_log(&runner, &stop.child_token()).await;
        let is_scheduled = !settings.schedules.is_empty();
        let stored = if is_scheduled { persistently(stop, attempt).await } else { attempt().await };
        // This comes last, so that a pod on a lost node does not keep the log from being stored.
        stop.run_until_cancelled(Box::pin(server::keep_log_in_standbys(&runner))).await;
        let (archive, log) = stored?;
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
async fn store_log(runner: &Runner, stop: &CancellationToken) -> Result<(Archive, Log), Failure> {
    let repository = InRestic::new(runner.set.full_name(), stop);
    let primary = InPod::primary(runner).await?;
    let store = async {
        let (archiver, mut archive) = begin(primary, &repository).await?;
        let log = archiver.log(&mut archive).await?;
        Ok((archive, log))
    };
    until_replaced(async || server::primaries(runner).await, stop, store).await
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
        stop.run_until_cancelled(Box::pin(server::keep_log_in_standbys(&runner))).await;
        let (archiver, before) = begin(primary, &repository).await?;
        archiver.files(before).await?;
        // A switchover at this moment must not fail a backup whose files are stored.
        (archive, _) = persistently(stop, async || store_log(&runner, &stop.child_token()).await).await?;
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
