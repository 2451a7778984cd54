//! Finishes a snapshot whose volumes have all been taken: checks that it is ready to use, and deletes older ones.
//!
//! Each step can be repeated, so a controller that ends in between leaves the rest to the next one.

use std::collections::BTreeSet;

use guardian_cluster::set_key::SetKey;
use guardian_cluster::snapshot::{SnapshotFields, volume_snapshots};
use guardian_cluster::{ApiError, call, errors};
use guardian_ledger::{Snapshot, State};
use guardian_lifecycle::snapshot::stored::{self, Stored};
use guardian_objects::names;
use guardian_policy::Policy;
use jiff::Timestamp;
use kube::api::{DeleteParams, DynamicObject, ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;

use crate::snapshots::group_snapshots;

/// A snapshot that has ended.
pub(crate) struct Finished {
    pub(crate) snapshot: Snapshot,
    /// What has become of older snapshots, for the history.
    pub(crate) pruning: Option<String>,
}

/// `None` as long as the snapshot waits for the storage system. Without a policy, nothing is deleted.
pub(crate) async fn finish(
    client: &Client,
    set: &SetKey,
    policy: Option<&Policy>,
    state: &State,
    pending: &Snapshot,
    now: Timestamp,
) -> Result<Option<Finished>, ApiError> {
    let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), &set.namespace, &volume_snapshots());
    let of_set = ListParams::default().labels(&format!("{}={}", names::SNAPSHOT_OF, set.name));
    let objects = call("list the VolumeSnapshots", api.list(&of_set)).await?.items;
    let all: Vec<Stored> =
        objects.iter().filter(|object| object.metadata.deletion_timestamp.is_none()).filter_map(read).collect();
    let Some(snapshot) = stored::ended(pending, &all, now) else { return Ok(None) };
    if snapshot.is_complete() {
        let mark =
            Patch::Merge(json!({"metadata": {"annotations": {(names::SNAPSHOT_COMPLETE): snapshot.cuts.len().to_string()}}}));
        for cut in &snapshot.cuts {
            call("annotate the VolumeSnapshot", api.patch_metadata(&cut.name, &PatchParams::default(), &mark)).await?;
        }
    }
    let expired = policy.map(|policy| stored::expired(policy, state, &snapshot, &all)).unwrap_or_default();
    let pruning = match delete(client, &api, &set.namespace, &expired).await {
        Ok(()) if expired.is_empty() => None,
        Ok(()) => {
            let deleted: BTreeSet<&str> = expired.iter().map(|old| old.snapshot.as_str()).collect();
            Some(format!("older snapshots were deleted: {}", Vec::from_iter(deleted).join(", ")))
        }
        Err(error) => Some(format!("older snapshots stay until the next one: {}", errors::chain(&error))),
    };
    Ok(Some(Finished { snapshot, pruning }))
}

fn read(object: &DynamicObject) -> Option<Stored> {
    let fields = SnapshotFields::read(object);
    Some(Stored {
        name: object.name_any(),
        snapshot: object.labels().get(names::SNAPSHOT)?.clone(),
        series: object.labels().get(names::SNAPSHOT_SERIES).cloned(),
        complete: object.annotations().get(names::SNAPSHOT_COMPLETE).and_then(|count| count.parse().ok()),
        group: fields.group.map(str::to_owned),
        is_taken: fields.taken_at.is_some(),
        is_ready: fields.is_ready,
        error: fields.error.map(str::to_owned),
        error_since: fields.error_at.and_then(|time| time.parse().ok()),
    })
}

/// The members of a VolumeGroupSnapshot can only be deleted together with it.
async fn delete(client: &Client, api: &Api<DynamicObject>, namespace: &str, expired: &[&Stored]) -> Result<(), ApiError> {
    for old in expired.iter().filter(|old| old.group.is_none()) {
        delete_one(api, &old.name).await?;
    }
    let groups: BTreeSet<&String> = expired.iter().filter_map(|old| old.group.as_ref()).collect();
    if !groups.is_empty()
        && let Some(resource) = group_snapshots(client).await?
    {
        let api = Api::namespaced_with(client.clone(), namespace, &resource);
        for group in groups {
            delete_one(&api, group).await?;
        }
    }
    Ok(())
}

async fn delete_one(api: &Api<DynamicObject>, name: &str) -> Result<(), ApiError> {
    match call(format!("delete the snapshot {name}"), api.delete(name, &DeleteParams::default())).await {
        Err(error) if error.code() != Some(404) => Err(error),
        _ => Ok(()),
    }
}
