//! The steps by which a command restarts one pod at a time, as `guardian_core::request::first_restart` decides them.

use guardian_cluster::revision::REVISION;
use guardian_core::request::first_restart::{self, Step};
use guardian_objects::{Pod, StatefulSet};

use super::failure::Failure;
use super::set::Set;
use super::settled::View;
use super::wait::Found;

/// Carries out one step of a restart.
pub(crate) async fn take(step: Step, set: &Set, view: &View) -> Result<Found<()>, Failure> {
    match step {
        Step::Wait(why) => return Ok(Found::Pending(why)),
        Step::Lower { partition, .. } => {
            drop(set.merge_as_owner(&view.set, &first_restart::with_partition(&view.set, partition)).await?)
        }
        Step::Delete(ordinal) => {
            if let Some(pod) = view.pods.get(&ordinal) {
                set.delete_pod(pod).await?;
            }
        }
        Step::TakeOver => drop(set.merge_as_owner(&view.set, &first_restart::on_delete(&view.set)).await?),
        Step::End => return end(set, &view.set).await,
    }
    Ok(Found::when(false))
}

/// Whether a pod has the present template of its StatefulSet.
pub(crate) fn is_updated(view: &View, pod: &Pod) -> bool {
    pod.label(REVISION) == Some(view.set.update_revision())
}

/// Restores the user's update strategy, unless the StatefulSet has changed since it was `stored` like this.
pub(crate) async fn end(set: &Set, stored: &StatefulSet) -> Result<Found<()>, Failure> {
    Ok(Found::when(set.merge_as_owner(stored, &first_restart::end(stored)).await?.is_some()))
}

/// Why a pod does not serve, as a clause.
pub(crate) fn unavailable(pod: &Pod) -> Option<String> {
    if pod.is_deleted() {
        return Some("is stopping".to_owned());
    }
    (!pod.is_ready()).then(|| "is not ready".to_owned())
}
