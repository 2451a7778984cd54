//! Checks the repository, and deletes expired backups. Each is a step of its own in the ledger, so that its failure is reported.

use guardian_backup::loss::review;
use guardian_backup::retention;
use guardian_backup::stored::{Backup, Hosts};
use guardian_ledger::backup_steps::{CHECK, RETENTION};
use guardian_objects::quantity::counted;
use guardian_policy::Keep;

use super::restic::Restic;
use super::step::Settings;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;

/// Runs `restic check` once a week, and after damage.
pub(super) async fn check_if_due(set: &Set, settings: &Settings) -> Result<(), Failure> {
    if set.ledger().await?.state.is_check_due(now()) { check(set, settings).await } else { Ok(()) }
}

pub(super) async fn check(set: &Set, settings: &Settings) -> Result<(), Failure> {
    let checked = settings.run(set, CHECK, async |stop| {
        let restic = Restic::new(stop);
        restic.share_damage(set).await?;
        restic.check().await?;
        set.note(|ledger| ledger.state.content.damage = None).await?;
        Ok("`restic check` has found no error".to_owned())
    });
    say!("{}", checked.await?);
    Ok(())
}

/// Deletes what has expired now that a backup is proven, and returns those backups.
pub(super) async fn delete_expired(set: &Set, settings: &Settings, proven: &Backup, keep: Keep) -> Result<Vec<Backup>, Failure> {
    let mut deleted = Vec::new();
    if keep == Keep::default() {
        return Ok(deleted);
    }
    let retention = settings.run(set, RETENTION, async |stop| {
        let (restic, hosts) = (Restic::new(stop), Hosts::of(&set.full_name()));
        // A backup of lost data may have been stored during the proof.
        let backups = restic.list(&hosts).await?;
        let ledger = set.note(|ledger| review(&mut ledger.state.content, &backups, set.uid(), settings.shrink_limit)).await?;
        let expired = retention::expired(&backups, proven, keep, &ledger.state);
        if !expired.is_empty() {
            restic.delete(&hosts, &expired).await?;
        }
        deleted.extend(expired.into_iter().cloned());
        Ok(format!("deleted {}", counted(deleted.len(), "backup")))
    });
    retention.await?;
    Ok(deleted)
}
