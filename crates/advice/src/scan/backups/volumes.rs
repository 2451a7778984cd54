//! The objects in the namespace of a database that store its volumes: those of K8up, VolSync, Stash and kopiur, and VolumeSnapshots.

use std::collections::BTreeMap;

use guardian_objects::{LabelSelector, Mount, Object};
use guardian_policy::Selector;

use super::foreign::{field, has, is_off, is_on, list, text};
use crate::scan::inventory::Kind;
use crate::scan::storage::{DataClaim, Storage};
use crate::scan::workload::Workload;

pub(super) fn of(member: &Workload<'_>, storage: &Storage<'_>) -> Vec<String> {
    let beside = |kind| member.inventory.of_kind(kind, member.namespace);
    let titled = |title: &'static str| move |object: &Object| format!("{title} {}", object.name());
    let mut found = Vec::new();
    found.extend(beside(Kind::K8UP).filter(|schedule| k8up_takes(schedule, member, storage)).map(titled("K8up's Schedule")));
    found.extend(beside(Kind::STASH).filter(|it| stash_takes(it, member, storage)).map(titled("Stash's BackupConfiguration")));
    // Each of these takes one PVC, so it takes several of them if the data is on several volumes.
    let sources = |claim: &DataClaim<'_>| -> Vec<String> {
        let volsync =
            beside(Kind::VOLSYNC).filter(|source| text(*source, "/spec/sourcePVC") == claim.name && volsync_stores(source));
        let kopiur = beside(Kind::KOPIUR).filter(|policy| kopiur_takes(policy, member, claim));
        let has_snapshot = beside(Kind::SNAPSHOT).any(|snapshot| is_snapshot_of(snapshot, claim));
        let snapshots = has_snapshot.then(|| format!("VolumeSnapshots of {}", claim.name));
        volsync.map(titled("ReplicationSource")).chain(kopiur.map(titled("kopiur's SnapshotPolicy"))).chain(snapshots).collect()
    };
    if storage.each_has(|claim| !sources(claim).is_empty()) {
        found.extend(storage.claims().flat_map(sources));
    }
    found
}

/// K8up takes the PVCs and runs the backup commands of the pods that its selectors choose.
fn k8up_takes(schedule: &Object, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let selectors: &[LabelSelector] = field(schedule, "/spec/backup/labelSelectors");
    let selects = |labels: &BTreeMap<String, String>| {
        selectors.is_empty() || selectors.iter().filter_map(Selector::read).any(|selector| selector.matches(labels))
    };
    let takes = |claim: &DataClaim<'_>| {
        let by_default =
            !claim.has_mode("ReadWriteOncePod") && !claim.has_mode("ReadOnlyMany") || claim.has_mode("ReadWriteOnce");
        let wish = claim.annotation("k8up.io/backup").map(|wish| ["1", "t", "true"].contains(&wish.to_lowercase().as_str()));
        wish.unwrap_or(by_default) && selects(&claim.labels)
    };
    let has_command = !member.pod_annotation("k8up.io/backupcommand").is_empty() && selects(&member.pod_labels());
    !text(schedule, "/spec/backup/schedule").is_empty() && (has_command || storage.each_has(takes))
}

/// A manual trigger replaces the schedule, and Syncthing keeps no earlier state.
fn volsync_stores(source: &Object) -> bool {
    let has_run = has(source, "/status/lastSyncTime");
    let waits = !text(source, "/spec/trigger/manual").is_empty() || text(source, "/status/latestMoverStatus/result") == "Failed";
    !is_on(source, "/spec/paused") && !has(source, "/spec/syncthing") && (has_run || !waits)
}

fn is_snapshot_of(snapshot: &Object, claim: &DataClaim<'_>) -> bool {
    text(snapshot, "/spec/source/persistentVolumeClaimName") == claim.name
        && !has(snapshot, "/status/error")
        && !is_off(snapshot, "/status/readyToUse")
}

fn stash_takes(configuration: &Object, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let target = |field: &str| text(configuration, &format!("/spec/target/ref/{field}"));
    let runs = !is_on(configuration, "/spec/paused")
        && !text(configuration, "/spec/schedule").is_empty()
        && ["", "Ready"].contains(&text(configuration, "/status/phase"))
        && ["", member.namespace].contains(&target("namespace"));
    let mounts: &[Mount] = field(configuration, "/spec/target/volumeMounts");
    let is_mounted = |volume: &str| mounts.iter().any(|mount| mount.volume() == volume);
    runs && match target("kind") {
        "PersistentVolumeClaim" => storage.each_has(|claim| claim.name == target("name")),
        "AppBinding" => member
            .inventory
            .find(Kind::APP_BINDING, member.namespace, target("name"))
            .is_some_and(|binding| member.services().any(|service| service == text(binding, "/spec/clientConfig/service/name"))),
        kind if kind != member.set.kind() || target("name") != member.set.name() => false,
        _ if text(configuration, "/spec/driver") == "VolumeSnapshotter" => storage.each(|volume| !volume.claims.is_empty()),
        _ => storage.each(|volume| is_mounted(volume.name)),
    }
}

/// A SnapshotPolicy runs only if a SnapshotSchedule names it.
fn kopiur_takes(policy: &Object, member: &Workload<'_>, claim: &DataClaim<'_>) -> bool {
    let is_suspended = |object: &Object| is_on(object, "/spec/suspend") || is_on(object, "/spec/schedule/suspend");
    let mut schedules = member.inventory.of_kind(Kind::KOPIUR_SCHEDULE, member.namespace);
    list(policy, "/spec/sources").iter().any(|source| text(source, "/pvc/name") == claim.name)
        && !is_suspended(policy)
        && schedules.any(|schedule| text(schedule, "/spec/policyRef/name") == policy.name() && !is_suspended(schedule))
}
