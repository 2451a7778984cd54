//! The advice for a StatefulSet with PVCs whose program is unknown. Nothing shows what its data is worth, so all risks are low.

use guardian_objects::{Object, StatefulSet};
use guardian_recognition::rules::rule;

use super::availability;
use super::backups::{self, Backups, Found};
use super::inventory::{Inventory, Kind};
use super::risk::risk_of;
use super::risk::{LOW, Risk};
use super::storage::{Folder, Storage, Volume, mounts};
use super::workload::Workload;
use crate::draft;

pub(super) fn risks(
    inventory: &Inventory,
    namespace: &str,
    set: &StatefulSet,
    around: &[&Object],
    backups: &Backups<'_>,
) -> Vec<Risk> {
    if !Kind::STATEFUL_SET.is(set) || draft::operator(set).is_some() {
        return Vec::new();
    }
    let with = |container| Workload { inventory, namespace, set, container, database: None, around: around.to_vec() };
    let mut candidates = set.pod_spec().containers().iter().map(with);
    let Some(workload) = candidates.find(|workload| !claims(workload).is_empty()) else { return Vec::new() };
    let mut found = Found::default();
    backups.add(&workload, &Storage { volumes: claims(&workload), lost: None, folder: Folder::Unknown }, &mut found);
    let remedy = "Schedule volume snapshots, or give it a policy with the tasks `dump` and `load`.";
    let all = [
        found.backups.is_empty().then(|| backups::none_found(remedy)),
        deleted_claims(set),
        availability::budget(&workload, true),
        availability::priority(&workload).map(|found| Risk { remedy: "Set priorityClassName.".to_owned(), ..found }),
    ];
    all.into_iter().flatten().map(|found| Risk { severity: LOW, ..found }).collect()
}

fn claims<'a>(workload: &Workload<'a>) -> Vec<Volume<'a>> {
    mounts(workload).into_iter().filter(|volume| !volume.claims.is_empty()).collect()
}

fn deleted_claims(set: &StatefulSet) -> Option<Risk> {
    let remedy = "Set persistentVolumeClaimRetentionPolicy.whenDeleted to Retain.";
    (set.retention_when_deleted() == "Delete")
        .then(|| risk_of(LOW, rule::VOLUMES_DELETED, "Deleting the StatefulSet deletes its PVCs.", remedy))
}
