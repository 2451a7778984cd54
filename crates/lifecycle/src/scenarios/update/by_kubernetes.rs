//! A pod that does not work and keeps Kubernetes from updating the others: it is reported, or recreated if the policy says so (`update.strategy: unblock`).
//!
//! With `OrderedReady`, Kubernetes waits for every pod before it rolls out a template. With `Parallel`, it waits as soon as too many are unavailable
//! (`maxUnavailable`), whichever they are. So it never replaces the pods of a first template that does not work.

use guardian_ledger::Verdict;
use guardian_policy::reason;

use super::at_once;
use super::health::{joins_until, lapse, restarts};
use super::order::due;
use super::prepare::{PATIENCE, RESTARTS, replaced};
use super::waits::without_partition;
use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::view::{Next, View, later};
use crate::observed::{Observed, Pod};
use crate::scenarios::recreate;

/// The pod for which Kubernetes waits before it rolls out the latest template. It never removes such a pod by itself, even if that would repair it. One that
/// still copies its data may yet work.
fn blocking<'v>(view: &View<'v>) -> Option<(u32, &'v Pod)> {
    view.policy.filter(|_| !view.observed.set.on_delete)?;
    let broken = due(view).find(|(_, pod)| !pod.ready && !pod.terminating() && lapse(view, pod).is_none());
    broken.filter(|(_, pod)| joins_until(view, pod).is_none())
}

/// Recreates that pod if the policy says so, or reports it.
pub(super) fn begin(view: &View<'_>) -> Option<Next> {
    let (ordinal, pod) = blocking(view)?;
    let ceased = pod.toggles.as_ref().map(|toggles| toggles.last);
    let until = later(ceased.unwrap_or_else(|| view.prepares_until(pod)), PATIENCE);
    // Kubernetes itself would replace a pod that has never run if it did not wait for it, so this needs no permission of the policy.
    let never_runs = at_once::never_runs(view, ordinal, pod);
    // One that runs may still become ready, however often it has restarted in its time.
    if !never_runs && view.now < until && (pod.is_up() || restarts(view, pod) < RESTARTS) {
        return Some(Next::Wait { until });
    }
    let Observed { namespace, set, .. } = view.observed;
    if set.partition.is_none() {
        return Some(without_partition(view));
    }
    if view.unblocks() || never_runs {
        return replaced(view, (ordinal, pod));
    }
    let why = format!(
        "pod {0} does not work and has an older template, and Kubernetes does not replace it: run `kubectl delete pod -n \
         {namespace} {0}`. With `update: {{strategy: unblock}}`, the guardian does this",
        pod.name
    );
    Some(Next::hold(reason::WaitReason::UpdateStopped, why))
}

/// Recreates the pod, unless Kubernetes does not wait for it any more.
pub(super) fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    if let Some(pod) = current.pod().filter(|pod| recreate::is_idle(current) && at_once::never_runs(view, current.ordinal, pod))
        && view.is_due(current.ordinal, pod)
    {
        return Some(recreate::evict(current, pod, true));
    }
    let is_it = |(_, pod): &(u32, &Pod)| pod.uid == current.start.pod_uid && view.unblocks();
    if recreate::is_idle(current) && blocking(view).filter(is_it).is_none() {
        return Some(current.close(Verdict::Superseded, "the pod no longer blocks the rolling update"));
    }
    recreate::advance(current, Effect::Nothing, Effect::Nothing)
}

#[cfg(test)]
mod tests;
