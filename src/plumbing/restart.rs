//! The steps by which a command restarts one pod at a time, as `guardian_core::request::first_restart` decides them.

use guardian_cluster::managers;
use guardian_cluster::revision::REVISION;
use guardian_core::request::first_restart::{self, Step};
use guardian_objects::{Pod, StatefulSet};

use super::cluster::call;
use super::failure::Failure;
use super::set::Set;
use super::settled::View;
use super::wait::Found;

/// Carries out one step of a restart.
pub(crate) async fn take(step: Step, set: &Set, view: &View) -> Result<Found<()>, Failure> {
    match step {
        Step::Wait(why) => return Ok(Found::Pending(why)),
        Step::Lower { partition, .. } => drop(set.merge(&first_restart::with_partition(&view.set, partition)).await?),
        Step::Delete(ordinal) => {
            if let Some(pod) = view.pods.get(&ordinal) {
                set.delete_pod(pod).await?;
            }
        }
        Step::TakeOver => drop(set.merge(&first_restart::on_delete(&view.set)).await?),
        Step::End => return end(set, &view.set).await,
    }
    Ok(Found::when(false))
}

/// Whether a pod has the present template of its StatefulSet.
pub(crate) fn is_updated(view: &View, pod: &Pod) -> bool {
    pod.label(REVISION) == Some(view.set.update_revision())
}

/// Restores the user's partition, unless the StatefulSet has changed since it was `stored` like this.
pub(crate) async fn end(set: &Set, stored: &StatefulSet) -> Result<Found<()>, Failure> {
    let Some(changed) = set.merge(&first_restart::end(stored)).await? else { return Ok(Found::when(false)) };
    // Otherwise a server-side apply that changes the partition would be refused.
    let api = set.cluster.api_for::<StatefulSet>(&set.namespace);
    let metadata = changed.object_meta();
    let restored = managers::restore(&api, &metadata, managers::others(&metadata));
    call(format!("give the fields of StatefulSet {} back", set.name()), restored).await.map(Found::Done)
}

/// Why a pod does not serve, as a clause.
pub(crate) fn unavailable(pod: &Pod) -> Option<String> {
    if pod.is_deleted() {
        return Some("is stopping".to_owned());
    }
    (!pod.is_ready()).then(|| "is not ready".to_owned())
}
