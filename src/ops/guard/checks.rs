//! Tests the policies in the running pods, before and after their restart.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::names;
use guardian_objects::quantity::counted;
use guardian_restart::first_restart;

use super::member::Member;
use super::{progress, restart};
use crate::ops::new::stored;
use crate::plumbing::emptied;
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};

/// How long replicas may take to find their restarted primary. By default, Redis tries the former address for a minute.
const RECONNECTED: Wait = Wait::within(Duration::from_secs(90)).every(Duration::from_secs(2));

/// Tests each policy, and asks what a restart would do to the data. With `restarts`, it also finds the pods that have to restart.
pub(super) async fn before_change(named: &Set, members: &mut [Member], restarts: bool) -> Result<(), Failure> {
    let around = stored::objects(&named.cluster, &named.namespace).await?;
    for member in members {
        let set = &member.set;
        if restarts
            && progress::is_needed(set)
            && let Some(obstacle) = first_restart::obstacle(&set.object)
        {
            return Err(format!("{obstacle}. Nothing was changed").into());
        }
        let mut left = set.view().await?.pods;
        left.retain(|ordinal, pod| set.object.ordinals().contains(ordinal) && progress::is_left(set, *ordinal, pod));
        if restarts {
            member.left = left.keys().map(|ordinal| names::pod(set.name(), ordinal)).collect();
        }
        member.run_checks().await?;
        let outlook = emptied::outlook(&member.set, Some(&member.policy), &around, |ordinal| left.contains_key(&ordinal)).await?;
        member.set_outlook(outlook);
    }
    Ok(())
}

/// Fails if the replacement of all pods would empty the database.
pub(super) async fn require_lasting_data(named: &Set, members: &[Member]) -> Result<(), Failure> {
    let around = stored::objects(&named.cluster, &named.namespace).await?;
    let mut outlooks = Vec::new();
    for Member { set, policy, .. } in members {
        outlooks.push(emptied::outlook(set, Some(policy), &around, |_| true).await?);
    }
    emptied::refuse(&outlooks, Accepted { data_loss: false, outage: true })
}

/// A restart that has begun goes on in spite of a failed check, because a pod that is restarting fails it. Each step waits for the pods.
pub(super) fn require_passed(members: &[Member]) -> Result<(), Failure> {
    let failed = members.iter().flat_map(Member::failures).count();
    if failed > 0 && !members.iter().any(|member| progress::is_under_way(&member.set)) {
        let instead = "To adapt the policy, write it with `guardian new`, apply it, and run this command again";
        return Err(format!("{} failed, so nothing was changed. {instead}", counted(failed, "check")).into());
    }
    Ok(())
}

/// Finds out how long the writes may pause while each primary restarts.
pub(super) async fn estimate_pauses(members: &mut [Member]) {
    for member in members {
        let mut last_starts = BTreeMap::new();
        for primary in member.primaries_left() {
            if let Some(took) = restart::last_start(&member.set, primary).await {
                last_starts.insert(primary.to_owned(), took);
            }
        }
        member.last_starts = last_starts;
    }
}

/// Repeats the checks until they pass, because the primary has restarted last, and no hook waits for its replicas to reconnect.
pub(super) async fn after_restart(members: &mut [Member], mut report: impl FnMut(&str)) -> Result<(), Failure> {
    let attempt = async || {
        repeat(members).await?;
        let failed = members.iter().flat_map(Member::failures).next();
        Ok(failed.map_or(Found::Done(()), |check| Found::Pending(format!("{} {}", check.rule.name, check.subject))))
    };
    let found = RECONNECTED.poll(|check| report(&format!("waiting for this check to pass again: {check}")), attempt).await?;
    found.or_fail(|why| why)
}

/// Tests the policies of a database that is guarded already.
pub(super) async fn without_restart(named: &Set, members: &mut [Member]) -> Result<(), Failure> {
    repeat(members).await?;
    for member in members.iter_mut().filter(|member| member.failures().next().is_some()) {
        let around = stored::objects(&named.cluster, &named.namespace).await?;
        let outlook = emptied::outlook(&member.set, Some(&member.policy), &around, |_| false).await?;
        member.set_outlook(outlook);
    }
    Ok(())
}

/// Runs the checks in each StatefulSet that has pods.
async fn repeat(members: &mut [Member]) -> Result<(), Failure> {
    for member in members.iter_mut().filter(|member| member.set.object.replicas() > 0) {
        member.run_checks().await?;
    }
    Ok(())
}
