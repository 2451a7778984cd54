//! Proves that the archive restores to a moment, and then deletes what the window no longer needs.

use guardian_backup::copy::Purpose;
use guardian_backup::postgres::{Mark, Recovery};
use guardian_ledger::backup_steps::{PROOF, REPLAY, RETENTION};
use guardian_objects::quantity::counted;
use tokio::io::AsyncWriteExt as _;
use tokio::net::UnixStream;

use super::Unrestorable;
use super::pod::ReplayPod;
use super::replay::{Replayer, Target};
use super::repository::{InRestic, Repository as _};
use crate::ops::backup::damage;
use crate::ops::backup::site::ProofSite;
use crate::ops::backup::step::{Settings, unless_stopped};
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// Restores to the moment between the two transactions of the last mark. Returns a sentence about the result.
pub(in crate::ops::backup) async fn run(
    site: &ProofSite<'_>,
    settings: &Settings,
    class: Option<&str>,
) -> Result<String, Failure> {
    let (set, mut settings) = (site.original, settings.clone());
    let with_proofs = settings.schedules.iter().find(|(step, _)| *step == PROOF).map(|(_, at)| (REPLAY, at.clone()));
    settings.schedules.extend(with_proofs);
    let proven = settings.run(set, REPLAY, async |stop| {
        let repository = InRestic::new(set.full_name(), stop);
        let last_proof = set.ledger().await?.state.backups.get(REPLAY).and_then(|run| run.succeeded);
        let planned = repository.archive().await?.proof(set.uid(), last_proof);
        let recovery = planned.map_err(|why| damage::quoting_stored(&why, why.clone()))?;
        let pod = ReplayPod::plan(set, Purpose::Proof, (&site.namespace, &site.name()), &recovery, class).await?;
        site.check_before_creating(pod.claim.as_slice()).await?;
        pod.remove().await?;
        let checked = match check(&repository, &pod, recovery.clone()).await {
            Ok(()) => Ok(()),
            Err(error) => Err(draw_consequence(set, &repository, &recovery, &error).await),
        };
        checked.and(pod.remove().await)?;
        let Mark { time, before, after, .. } = recovery.mark;
        let base = recovery.base.time;
        Ok(format!("the base backup of {base:.0} restores to {time}: transaction {before} is there, and {after} is not"))
    });
    proven.await
}

/// Shrinks the window if a replay has failed because of the archive. Returns the failure of the proof, which says so.
async fn draw_consequence(set: &Set, repository: &InRestic, recovery: &Recovery, error: &Failure) -> Failure {
    let message = format!("{} cannot be restored: {error}", recovery.moment);
    let Some(why) = Unrestorable::reason_for(error) else { return damage::quoting(error, message) };
    let shrunk = shrink_window(set, repository, recovery, why).await;
    let is_damaged = damage::has_caused(error) || shrunk.as_ref().is_err_and(damage::has_caused);
    let consequence = match shrunk {
        Ok(()) => format!("The moments from {:.0} to the next base backup no longer count as restorable.", recovery.base.time),
        Err(error) => format!("The window still has these moments, because the failure could not be recorded: {error}"),
    };
    damage::failure(is_damaged, format!("{message}\n{consequence}"))
}

/// Takes the log of a replay out of the window, which also makes a base backup due.
async fn shrink_window(set: &Set, repository: &InRestic, recovery: &Recovery, why: &str) -> Result<(), Failure> {
    repository.store(&recovery.failed(), async |sink: &mut UnixStream, _: &_| Ok(sink.write_all(why.as_bytes()).await?)).await?;
    let window = repository.archive().await?.last_window(set.uid());
    set.note(|ledger| ledger.state.restorable.clone_from(&window)).await.map(drop)
}

async fn check(repository: &InRestic, pod: &ReplayPod<'_>, recovery: Recovery) -> Result<(), Failure> {
    let target = Target::find(repository, recovery).await?;
    unless_stopped(repository.stop(), pod.create()).await?;
    match (Replayer { repository, shell: pod, target: &target, keeps_subscriptions: false }).prove().await {
        Err(error) => Err(pod.helper().explain(error).await),
        proven => proven,
    }
}

/// Deletes what no moment of the last `days` needs. Returns a sentence about it.
pub(in crate::ops::backup) async fn delete_expired(set: &Set, settings: &Settings, days: u16) -> Result<String, Failure> {
    let deleted = settings.run(set, RETENTION, async |stop| {
        let repository = InRestic::new(set.full_name(), stop);
        let expired = repository.archive().await?.expired(set.uid(), days, &set.ledger().await?.state);
        repository.delete(&expired).await?;
        Ok(format!("deleted {} of base backups and the log", counted(expired.len(), "snapshot")))
    });
    deleted.await
}
