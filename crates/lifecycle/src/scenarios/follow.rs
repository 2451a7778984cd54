//! Runs `rejoin` in pods that have to follow another primary although they have not started anew, if the policy says so (`role.outdated: rejoin`): in the
//! replicas once the role has moved, and in a former primary that does not notice it. And in any case in the pods that a failover has cut off.
//!
//! It is the owner's decision, because what only such a pod has may be lost. Its episode is one about the latest start of the pod, so everything that
//! follows a `rejoin` follows this one too.

use std::collections::BTreeMap;

use guardian_ledger::names::{REJOIN, START, SWITCHOVER};
use guardian_ledger::{Episode, Scope};
use guardian_policy::{Policy, reason};

use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::view::{Next, View};
use crate::driver::{attempt, data_origin, repeats};
use crate::upkeep::roles;

pub(crate) const SCENARIO: Scenario =
    Scenario { begin, shares_pod: |_, open, new| new.runs_beside(open), ..Scenario::of("follow") };

fn begin(view: &View<'_>, _: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let outage = &view.ledger.outage;
    // Where `fence` has refused, once is enough, however often it is asked while the primary is silent.
    let cut_off = outage.cut_off.iter().filter(|(_, is_cut_off)| **is_cut_off || outage.since.is_none());
    let why = || "the pod was asked to stop replicating from the lost primary".to_owned();
    all.extend(cut_off.filter_map(|(ordinal, _)| rejoin(view, *ordinal, reason::Start::Failover, why())));
    let policy = view.policy.filter(|policy| policy.role.as_ref().is_some_and(|role| role.rejoins_outdated));
    // `switchover` may tell the replicas itself.
    let Some(policy) = policy.filter(|_| view.ledger.runs.values().all(|run| run.hook != SWITCHOVER)) else { return };
    let mut due = others(view, policy);
    due.extend(outdated(view, policy));
    due.retain(|ordinal, _| !outage.cut_off.contains_key(ordinal));
    all.extend(due.into_iter().filter_map(|(ordinal, why)| rejoin(view, ordinal, reason::Start::Rule, why)));
}

/// The last role that the pod has reported.
fn claimed<'v>(view: &View<'v>, ordinal: u32) -> Option<&'v str> {
    let (claim, _) = view.observed.roles.get(&ordinal)?.claim.as_ref()?;
    Some(&claim.role)
}

/// The pods that have neither started nor rejoined since the role of the primary has moved to another one, and why they have to follow.
fn others(view: &View<'_>, policy: &Policy) -> BTreeMap<u32, String> {
    let Some((role, holder)) = roles::successor(view, policy) else { return BTreeMap::new() };
    let why = format!("the role {role} has moved to pod {}-{}", view.observed.set.name, holder.ordinal);
    let is_due = |ordinal: u32| {
        let start = view.ledger.answered.get(&ordinal);
        // The former primary knows it, or does not notice and is told below.
        ![Some(holder.ordinal), holder.from].contains(&Some(ordinal))
            && !holder.told.contains_key(&ordinal)
            && claimed(view, ordinal) != Some(role)
            && start.is_some_and(|start| start.started < holder.since)
    };
    view.observed.staying().filter(|(ordinal, _)| is_due(*ordinal)).map(|(ordinal, _)| (ordinal, why.clone())).collect()
}

/// The pods that have claimed a role for long which another one has with a higher version.
fn outdated(view: &View<'_>, policy: &Policy) -> BTreeMap<u32, String> {
    let has_just_rejoined = |ordinal: &u32| {
        let holder = claimed(view, *ordinal).and_then(|role| view.ledger.holders.get(role));
        let told = holder.and_then(|holder| holder.told.get(ordinal));
        told.is_some_and(|told| view.now.duration_since(*told).abs() < repeats::OUTDATED)
    };
    let why = "the pod still claims a role that another pod has with a higher version";
    let outdated = roles::outdated(view, policy).into_iter().filter(|ordinal| !has_just_rejoined(ordinal));
    outdated.map(|ordinal| (ordinal, why.to_owned())).collect()
}

fn rejoin(view: &View<'_>, ordinal: u32, reason: reason::Start, why: String) -> Option<Next> {
    let (pod, hook) = (view.observed.pods.get(&ordinal)?, view.policy?.hooks.rejoin.as_ref()?);
    let start = view.start(ordinal, pod)?;
    let is_answered = view.ledger.answered.get(&ordinal)?.is(&start);
    let episode = Episode::about(&pod.name, ordinal, start, view.now).of(START, REJOIN).because(&reason, why);
    // The hook that is due at the pod's start ends first, and so does any other operation in the pod.
    let holds = |open: &Episode| match &open.scope {
        Scope::Pod(uid) => *uid == pod.uid && !episode.runs_beside(open),
        Scope::Set => true,
    };
    let is_idle = is_answered && !view.ledger.episodes.values().any(holds);
    if !is_idle || data_origin::is_joining(view, ordinal) || !view.takes(hook, pod) {
        return None;
    }
    Some(attempt::first(view, &episode, hook, pod))
}

#[cfg(test)]
mod tests;
