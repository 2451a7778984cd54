//! The steps by which a command restarts one pod at a time, as `guardian_restart::first_restart` decides them.

use std::collections::BTreeSet;

use guardian_cluster::revision::REVISION;
use guardian_objects::{Pod, StatefulSet};
use guardian_policy::Policy;
use guardian_restart::first_restart::{self, Step};
use jiff::{SignedDuration, Timestamp};

use super::failure::Failure;
use super::now;
use super::script::Script;
use super::set::Set;
use super::settled::View;
use super::wait::Found;

/// Carries out one step of a restart.
pub(crate) async fn take(step: Step, set: &Set, view: &View) -> Result<Found<()>, Failure> {
    match step {
        Step::Wait(why) => return Ok(Found::Pending(why)),
        Step::Lower { partition, .. } => {
            drop(set.merge_as_owner(&view.set, &first_restart::with_partition(&view.set, partition)).await?);
        }
        Step::Delete(ordinal) => {
            if let Some(pod) = view.pods.get(&ordinal) {
                set.cluster.delete_pod(pod, None).await?;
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

/// The UIDs of the pods in which the policy's command `stop` has run.
pub(crate) struct StopSignals(BTreeSet<String>);

impl StopSignals {
    pub(crate) const fn new() -> Self {
        Self(BTreeSet::new())
    }

    /// Stops a server that gets no signal, as the controller would. A `preStop` gets the first half of the grace period.
    pub(crate) async fn send_if_due(&mut self, set: &Set, policy: &Policy, pod: &Pod) {
        let Some(stop) = &policy.stop else { return };
        let Ok(deadline) = pod.deletion_timestamp().parse::<Timestamp>() else { return };
        let has_handler = pod.spec().containers().iter().any(|container| container.pre_stop().is_some());
        let half_period = SignedDuration::from_secs(pod.deletion_grace_seconds() / 2);
        let is_due = !has_handler || deadline.duration_since(now()) <= half_period;
        if is_due && self.0.insert(pod.uid().to_owned()) {
            // The pod may be gone already.
            drop(set.run(&Script::poll(policy, "stop", stop), pod.name()).await);
        }
    }
}
