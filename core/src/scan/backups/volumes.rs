//! The objects in the namespace of a database that store its volumes: those of K8up, VolSync, Stash and kopiur, and VolumeSnapshots.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::kubernetes::{list, name, name_of, text};
use crate::policy::Selector;
use crate::scan::inventory::{Kind, is_on};
use crate::scan::storage::{Claim, Storage};
use crate::scan::workload::Workload;

pub(super) fn of(member: &Workload<'_>, storage: &Storage<'_>) -> Vec<String> {
    let beside = |kind| member.inventory.of_kind(kind, member.namespace);
    let titled = |title: &'static str| move |object: &Value| format!("{title} {}", name(object));
    let mut found = Vec::new();
    found.extend(beside(Kind::K8UP).filter(|schedule| k8up_takes(schedule, member, storage)).map(titled("K8up's Schedule")));
    found.extend(beside(Kind::STASH).filter(|it| stash_takes(it, member, storage)).map(titled("Stash's BackupConfiguration")));
    // Each of these takes one PVC, so it takes several of them if the data is on several volumes.
    let sources = |claim: &Claim<'_>| -> Vec<String> {
        let volsync =
            beside(Kind::VOLSYNC).filter(|source| text(source, "/spec/sourcePVC") == claim.name && volsync_stores(source));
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
fn k8up_takes(schedule: &Value, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let selectors = list(schedule, "/spec/backup/labelSelectors");
    let selects = |labels: &BTreeMap<String, String>| {
        selectors.is_empty() || selectors.iter().filter_map(Selector::read).any(|selector| selector.matches(labels))
    };
    let takes = |claim: &Claim<'_>| {
        let by_default =
            !claim.has_mode("ReadWriteOncePod") && !claim.has_mode("ReadOnlyMany") || claim.has_mode("ReadWriteOnce");
        let wish = claim.annotation("k8up.io/backup").map(|wish| ["1", "t", "true"].contains(&wish.to_lowercase().as_str()));
        wish.unwrap_or(by_default) && selects(&claim.labels)
    };
    let has_command = !member.pod_annotation("k8up.io/backupcommand").is_empty() && selects(&member.pod_labels());
    !text(schedule, "/spec/backup/schedule").is_empty() && (has_command || storage.each_has(takes))
}

/// A manual trigger replaces the schedule, and Syncthing keeps no earlier state.
fn volsync_stores(source: &Value) -> bool {
    let has_run = source.pointer("/status/lastSyncTime").is_some();
    let waits = !text(source, "/spec/trigger/manual").is_empty() || text(source, "/status/latestMoverStatus/result") == "Failed";
    !is_on(source, "/spec/paused") && source.pointer("/spec/syncthing").is_none() && (has_run || !waits)
}

fn is_snapshot_of(snapshot: &Value, claim: &Claim<'_>) -> bool {
    text(snapshot, "/spec/source/persistentVolumeClaimName") == claim.name
        && snapshot.pointer("/status/error").is_none()
        && snapshot.pointer("/status/readyToUse") != Some(&Value::Bool(false))
}

fn stash_takes(configuration: &Value, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let target = |field: &str| text(configuration, &format!("/spec/target/ref/{field}"));
    let runs = !is_on(configuration, "/spec/paused")
        && !text(configuration, "/spec/schedule").is_empty()
        && ["", "Ready"].contains(&text(configuration, "/status/phase"))
        && ["", member.namespace].contains(&target("namespace"));
    let is_mounted = |volume: &str| list(configuration, "/spec/target/volumeMounts").iter().any(|mount| name_of(mount) == volume);
    runs && match target("kind") {
        "PersistentVolumeClaim" => storage.each_has(|claim| claim.name == target("name")),
        "AppBinding" => member
            .inventory
            .find(Kind::APP_BINDING, member.namespace, target("name"))
            .is_some_and(|binding| member.services().any(|service| service == text(binding, "/spec/clientConfig/service/name"))),
        kind if kind != text(member.set, "/kind") || target("name") != name(member.set) => false,
        _ if text(configuration, "/spec/driver") == "VolumeSnapshotter" => storage.each(|volume| !volume.claims.is_empty()),
        _ => storage.each(|volume| is_mounted(volume.name)),
    }
}

/// A SnapshotPolicy runs only if a SnapshotSchedule names it.
fn kopiur_takes(policy: &Value, member: &Workload<'_>, claim: &Claim<'_>) -> bool {
    let is_suspended = |object: &Value| is_on(object, "/spec/suspend") || is_on(object, "/spec/schedule/suspend");
    let mut schedules = member.inventory.of_kind(Kind::KOPIUR_SCHEDULE, member.namespace);
    list(policy, "/spec/sources").iter().any(|source| text(source, "/pvc/name") == claim.name)
        && !is_suspended(policy)
        && schedules.any(|schedule| text(schedule, "/spec/policyRef/name") == name(policy) && !is_suspended(schedule))
}
