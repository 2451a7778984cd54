//! Finds the backup or snapshot that a proof restores, and judges its age.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_core::ledger::TaskRun;
use guardian_core::names;
use jiff::{SignedDuration, Timestamp};
use kube::api::{DynamicObject, ListParams};
use kube::{Api, ResourceExt as _};

use super::database::Database;
use super::restic::{self, Backup};
use crate::cli::cluster::call;
use crate::cli::failure::Failure;
use crate::controller::volume_snapshots;
use crate::known;

/// The greatest age of what was made without a schedule.
const USUAL_AGE: Duration = Duration::from_hours(48);

/// The backups of this installation of the StatefulSet, oldest first. Those of an earlier one are neither proven nor deleted.
pub(super) async fn backups(database: &Database) -> Result<Vec<Backup>, Failure> {
    Ok(restic::list(&database.full_name()).await?.into_iter().filter(|backup| backup.is_of(database.uid())).collect())
}

/// The backups that are more than so many days older than the proven one.
pub(super) fn expired<'b>(backups: &'b [Backup], proven: &Backup, days: u16) -> Vec<&'b Backup> {
    let kept = SignedDuration::from_hours(24 * i64::from(days));
    backups.iter().filter(|backup| proven.time.duration_since(backup.time) > kept).collect()
}

/// The time and name of the newest snapshot that has succeeded, and whose volumes are all still ready to use.
pub(super) async fn snapshot(database: &Database) -> Result<(Timestamp, String), Failure> {
    let api: Api<DynamicObject> = Api::namespaced_with(database.cluster.client.clone(), &database.namespace, &volume_snapshots());
    let of_set = ListParams::default().labels(&format!("{}={}", names::SNAPSHOT_OF, database.name()));
    let mut snapshots: BTreeMap<String, Vec<DynamicObject>> = BTreeMap::new();
    for volume in call("list the VolumeSnapshots", api.list(&of_set)).await? {
        let is_ready = volume.data.pointer("/status/readyToUse").is_some_and(|is| is == true);
        if is_ready && volume.metadata.deletion_timestamp.is_none() {
            let name = volume.labels().get(names::SNAPSHOT).cloned().unwrap_or_default();
            snapshots.entry(name).or_default().push(volume);
        }
    }
    let ready = snapshots.into_iter().filter_map(|(name, volumes)| {
        let first = volumes.first()?;
        let expected: usize = first.annotations().get(names::SNAPSHOT_COMPLETE)?.parse().ok()?;
        (volumes.len() == expected).then_some((first.creation_timestamp()?.0, name))
    });
    ready.max().ok_or_else(|| format!("{} has no snapshot that is ready to use", database.full_name()).into())
}

/// Fails if something that was made at `time` is older than `max_age`, or else if one of its schedules has been due twice since.
pub(super) fn check_age<'s>(
    what: &str,
    time: Timestamp,
    max_age: Option<Duration>,
    schedules: impl IntoIterator<Item = &'s TaskRun>,
    now: Timestamp,
) -> Result<(), Failure> {
    let overdue = |run: &TaskRun| TaskRun { schedule: run.schedule.clone(), at: time, ..TaskRun::default() }.overdue();
    let by_schedule = schedules.into_iter().filter_map(overdue).min().filter(|_| max_age.is_none());
    let limit = by_schedule.or_else(|| time.checked_add(max_age.unwrap_or(USUAL_AGE)).ok());
    match limit.filter(|limit| *limit < now) {
        Some(limit) => Err(format!("{what} is too old: a newer one was expected by {}", known::time(limit)).into()),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u8) -> Timestamp {
        format!("2027-01-{number:02}T03:00:05Z").parse().unwrap()
    }

    #[test]
    fn the_greatest_age_comes_from_the_flag_or_the_schedule_or_is_two_days() {
        for (schedule, hours, last_good) in
            [("0 3 * * * UTC", None, 2), ("0 3 * * 5 UTC", None, 14), ("0 3 * * * UTC", Some(100), 5), ("", None, 3)]
        {
            let run = TaskRun { schedule: schedule.to_owned(), succeeded: Some(day(30)), ..TaskRun::default() };
            let is_good = |today| check_age("it", day(1), hours.map(Duration::from_hours), [&run], day(today)).is_ok();
            assert!(is_good(last_good) && !is_good(last_good + 1), "{schedule} {hours:?}");
        }
    }

    #[test]
    fn the_proven_backup_and_newer_ones_never_expire() {
        let backups = [1, 3, 10, 30].map(|number| Backup { time: day(number), ..Backup::default() });
        let times = |days| expired(&backups, &backups[2], days).iter().map(|backup| backup.time).collect::<Vec<_>>();
        assert_eq!((times(7), times(0)), (vec![day(1)], vec![day(1), day(3)]));
    }
}
