//! Proves that the archive restores to a moment, and then deletes what the window no longer needs.

use guardian_core::backup::archive::pods::Template;
use guardian_core::backup::archive::{self, Mark};
use guardian_core::backup::steps::{PROOF, REPLAY, RETENTION};
use guardian_core::quantity::counted;

use super::replay::Replayer;
use crate::ops::backup::restic::Restic;
use crate::ops::backup::site::ProofSite;
use crate::ops::backup::step::Settings;
use crate::ops::failure::Failure;
use crate::ops::set::Set;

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
        let (restic, Set { cluster, namespace, .. }) = (Restic::new(stop), set);
        let recovery = restic.archive(&set.full_name()).await?.proof(set.uid())?;
        let claims = cluster.claims(namespace).await?;
        let replay = Template::of(&set.object)?.on_own_volume(&site.name(), &recovery.base, &claims, class)?;
        let replayer = Replayer { cluster, namespace: &site.namespace, restic: &restic, recovery: &recovery, replay };
        replayer.remove().await?;
        let checked = check(&replayer).await.map_err(|error| format!("{} cannot be restored: {error}", recovery.moment).into());
        checked.and(replayer.remove().await)?;
        let Mark { time, before, after, .. } = recovery.mark;
        let base = recovery.base.time;
        Ok(format!("the base backup of {base:.0} restores to {time}: transaction {before} is there, and {after} is not"))
    });
    proven.await
}

async fn check(replayer: &Replayer<'_>) -> Result<(), Failure> {
    replayer.restore().await?;
    let Mark { before, after, .. } = replayer.recovery.mark;
    // PostgreSQL refuses to give the status of a transaction that it has never heard of.
    let is_committed = |id| {
        format!(
            "case when '{id}' < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status('{id}') = 'committed' else false end"
        )
    };
    match replayer.query(&format!("select {}, {}", is_committed(before), is_committed(after))).await?.trim() {
        "t|f" => Ok(()),
        "t|t" => Err(format!("transaction {after}, which was committed after that moment, is there").into()),
        _ => Err(format!("transaction {before}, which was committed before that moment, is missing").into()),
    }
}

/// Deletes what no moment of the last `days` needs. Returns a sentence about it.
pub(in crate::ops::backup) async fn delete_expired(set: &Set, settings: &Settings, days: u16) -> Result<String, Failure> {
    let deleted = settings.run(set, RETENTION, async |stop| {
        let restic = Restic::new(stop);
        let expired = restic.archive(&set.full_name()).await?.expired(set.uid(), days, &set.ledger().await?.state);
        if !expired.is_empty() {
            restic.forget(&[&archive::host(&set.full_name())], &Vec::from_iter(expired.iter().map(String::as_str))).await?;
        }
        Ok(format!("deleted {} of base backups and the log", counted(expired.len(), "snapshot")))
    });
    deleted.await
}
