//! Removes what the webhook has written into a StatefulSet that it no longer guards.

use std::time::Duration;

use guardian_cluster::managers;
use guardian_objects::StatefulSet;
use json_patch::Patch;
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};
use crate::plumbing::{removal, restart};

/// Each API server notices only after a moment that a namespace is disabled: usually milliseconds, sometimes seconds. Until then, the webhook
/// restores what is removed.
const NOTICED: Wait = Wait::within(Duration::from_secs(30)).every(Duration::from_millis(300));
/// Maximum number of conflicts with another writer.
const ATTEMPTS: usize = 5;

/// Restores the user's template, and then the user's partition. In the other order, pods would first restart with the guardian's part.
pub(crate) async fn eject(set: &Set, accepts_outage: bool) -> Result<(), Failure> {
    let Set { cluster, namespace, .. } = set;
    removal::keep_roles(set, &cluster.services(namespace).await?, accepts_outage).await?;
    restore_template(cluster, namespace, set.object.clone()).await?;
    let end_restart = async || {
        let set = Set::open(cluster, namespace, set.name()).await?;
        restart::end(&set, &set.object).await
    };
    let changing = "another writer keeps changing it, so the partition of its first restart stays: try again";
    NOTICED.poll(|_| (), end_restart).await?.or_fail(|_| changing.to_owned())
}

pub(super) async fn restore_template(cluster: &Cluster, namespace: &str, mut set: StatefulSet) -> Result<(), Failure> {
    let name = set.name().to_owned();
    let mut before = set.object_meta();
    let mut conflicts = 0;
    // The result is whether this process has changed the StatefulSet.
    let attempt = async || {
        let patch = guardian_admission::eject(&set);
        if patch.is_empty() {
            return Ok(Found::Done(false));
        }
        match apply(cluster, namespace, &set, &patch).await {
            Ok(changed) => set = changed,
            // 422 means that the `test` has failed, because the StatefulSet has changed in the meantime.
            Err(error) if matches!(error.code(), Some(409 | 422)) && conflicts < ATTEMPTS => {
                conflicts += 1;
                set = cluster.set(namespace, &name).await?;
                before = set.object_meta();
                return Ok(Found::Pending(error.to_string()));
            }
            Err(error) if error.code() == Some(409) => {
                return Err(
                    format!("StatefulSet {name} was changed by another writer {ATTEMPTS} times in a row: try again").into()
                );
            }
            Err(error) => return Err(error),
        }
        let restored = "the webhook keeps restoring what is removed. Check that the namespace is disabled, and try again";
        Ok(if guardian_admission::eject(&set).is_empty() { Found::Done(true) } else { Found::Pending(restored.to_owned()) })
    };
    if !NOTICED.poll(|_| (), attempt).await?.or_fail(|why| why)? {
        return Ok(());
    }
    // The user's values are in place again, so their managers are those from before.
    let sets = cluster.api_for::<StatefulSet>(namespace);
    let stored = set.object_meta();
    let restored = managers::restore(&sets, &stored, before.managed_fields.unwrap_or_default());
    call(format!("give the fields of the StatefulSet {name} back"), restored).await
}

/// Applies the patch to the version that was read, because positions in lists are valid only there.
async fn apply(cluster: &Cluster, namespace: &str, set: &StatefulSet, patch: &Patch) -> Result<StatefulSet, Failure> {
    let mut operations = vec![json!({"op": "test", "path": "/metadata/resourceVersion", "value": set.resource_version()})];
    operations.extend(patch.iter().map(|operation| json!(operation)));
    cluster.patch(namespace, set.name(), serde_json::from_value(operations.into())?).await
}
