//! Decides whether a pod must wait in its init container before its application starts.
//!
//! | key | which pods wait | until |
//! |---|---|---|
//! | `position` | all pods, while no member runs | the [restart](super::scenarios::restart) of the cluster lets them in |
//! | `failover` | the lost primary, and pods without data | the [failover](super::scenarios::failover) has ended |
//! | `restoreIfEmpty` | pods without data, while no member runs | the [empty database](super::empty_database) is restored or may start |
//!
//! The methods of [`Policy`] in this file say whether a policy has such a gate. [`entry`] says whether it is open for one pod.

use guardian_ledger::{LetIn, State};
use guardian_policy::Policy;

use super::driver::data_origin::may_have_member_data;
use super::driver::view::View;
use super::empty_database;
use super::observed::Observed;
use super::scenarios::replace;
use super::scenarios::restart::{unheard, unseen};

/// Whether a pod that waits in its init container may start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MayStart {
    /// The pod may start.
    Now,
    /// The pod may start as long as its init container is still the one in which this run of a hook took place. After a restart
    /// of that container, the reason for which the pod was chosen may no longer hold.
    AfterRun(String),
    /// The pod may start as soon as another pod has answered. Kubernetes reports pods as running for a while after their node has
    /// lost its power, and pods that are older than the guardian run without being observed.
    AfterPeerAnswers,
    /// The pod has to wait.
    No,
    /// The pod has to wait until a failover has ended. It is told so, because it would start by itself after a while.
    AfterFailover,
}

/// Whether the pod of an ordinal may start, if it waits in its init container.
#[must_use]
pub fn entry(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> MayStart {
    let view = View::timeless(observed, policy, ledger);
    // The primary could accept writes again, and a pod without data could copy from the wrong one.
    if ledger.outage.failover.as_ref().is_some_and(|failover| ordinal == failover.lost || !may_have_member_data(&view, ordinal)) {
        return if observed.pods.get(&ordinal).is_some_and(|pod| pod.is_gated) { MayStart::AfterFailover } else { MayStart::No };
    }
    if replace::is_half_done(&view, ordinal) || empty_database::holds(&view, ordinal) {
        return MayStart::No;
    }
    let run = observed.pods.get(&ordinal).and_then(|pod| pod.init.as_ref());
    let (Some(run), Some(_)) = (run, view.policy.and_then(|policy| policy.hooks.position.as_ref())) else { return MayStart::Now };
    let is_let_in = |let_in: &Option<LetIn>| let_in.as_ref().is_some_and(|let_in| let_in.container_id == run.id);
    match &ledger.restart {
        // Once others have followed, a controller that still sees the first one wait has an outdated view.
        Some(restart) if restart.follower.is_none() && is_let_in(&restart.seed) => {
            restart.seed.as_ref().and_then(|seed| seed.run_id.clone()).map_or(MayStart::Now, MayStart::AfterRun)
        }
        Some(restart) if restart.seed.is_some() && !is_let_in(&restart.follower) => MayStart::No,
        _ if view.has_peer() || unseen(&view).next().is_some() => MayStart::AfterPeerAnswers,
        _ if observed.set.ordinals.clone().any(|ordinal| may_have_member_data(&view, ordinal)) || !unheard(&view).is_empty() => {
            MayStart::No
        }
        _ => MayStart::Now,
    }
}
