//! Failover with `podManagementPolicy: OrderedReady`, where Kubernetes creates a pod only when all pods before it are ready.
//!
//! The proofs are the same as with `Parallel`. A failover starts only if the replicas that it needs are there, and lets the former primary in again if one of
//! them goes, so its gate keeps no needed pod from being created. The exception is a candidate that was stopped: it may have become the primary, so the
//! former one stays out, and a person has to end the wait.

use guardian_ledger::Holder;
use guardian_policy::TakeOver;
use jiff::Timestamp;

use crate::driver::view::{View, later, signed};
use crate::observed::Pod;

/// Until when the primary may be silent because the pods start one after the other. It has the newest data, and gets `after` from its own turn on.
pub(super) fn turn_deadline(view: &View<'_>, rules: TakeOver<'_>, holder: &Holder, since: Timestamp) -> Option<Timestamp> {
    let pods = &view.observed.pods;
    let has_waited = view.observed.set.ordered && pods.range(..holder.ordinal).any(|(_, pod)| pod.created > since);
    let turn = pods.range(..=holder.ordinal).map(|(_, pod)| pod.created).max().filter(|_| has_waited)?;
    Some(later(turn, signed(rules.after)))
}

/// What a person can do if the pod of this ordinal is not created, because an earlier one is not ready.
pub(super) fn advice(view: &View<'_>, ordinal: u32) -> Option<String> {
    let observed = view.observed;
    if !observed.set.ordered || observed.pods.contains_key(&ordinal) {
        return None;
    }
    let earlier = (observed.set.ordinals.start..ordinal).find(|n| !observed.pods.get(n).is_some_and(Pod::serves))?;
    let [missing, earlier] = [ordinal, earlier].map(|ordinal| observed.pod_name(ordinal));
    let delete = format!("run `kubectl delete statefulset -n {} {} --cascade=orphan`", observed.namespace, observed.set.name);
    let remedy = match observed.set.gitops {
        Some(_) => format!("commit `podManagementPolicy: Parallel` to Git, and then {delete}"),
        None => format!("{delete}, and apply the StatefulSet again with `podManagementPolicy: Parallel`"),
    };
    Some(format!(
        "With OrderedReady, Kubernetes creates {missing} only when {earlier} is ready. If {earlier} cannot start, {remedy}"
    ))
}
