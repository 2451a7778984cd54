//! The replacement of a member's volumes, which a user requests with `guardian volume replace`.
//!
//! The command deletes the PVCs and the pod with the user's permissions. The new pod then starts like any other whose volume was lost. This module decides
//! whether the deletion is safe, and follows the request in the ledger until the member has joined again.

use guardian_ledger::pending::replace_command;
use guardian_ledger::{Episode, Record, Replacement, State, Verdict, advice_to_set_aside};
use guardian_policy::reason::{self, WaitReason};
use guardian_policy::tasks::LOAD;
use guardian_policy::{Policy, Quorum};
use jiff::SignedDuration;

use crate::driver::change::Change;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::view::{Next, View, later, note};
use crate::observed::disk::Disk;
use crate::observed::{Observed, Pod};
use crate::upkeep::budget::quorum;

/// Name of the scenario, and of its records in the history.
pub const NAME: &str = "replace";
pub(crate) const SCENARIO: Scenario = Scenario { begin, ..Scenario::of(NAME) };

/// A request for which no PVC has been deleted after this time is cancelled.
const ABANDONED: SignedDuration = SignedDuration::from_mins(5);

const WITHOUT_PRIMARY: &str =
    "it is a replica, and no other StatefulSet has a ready primary with sound data, so it may have the newest data";

/// A ready pod in another StatefulSet of the same database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherMember {
    /// The name of its StatefulSet.
    pub set: String,
    /// Its name.
    pub pod: String,
    /// Whether it has the role of the primary, and its data is not in doubt.
    pub is_primary: bool,
}

/// Checks that the database can do without the data of this member, and returns the other pods of its StatefulSet that are in sync.
///
/// # Errors
/// The reason why the volumes must not be deleted now.
pub fn check<'o>(
    observed: &'o Observed,
    policy: &Policy,
    ledger: &State,
    ordinal: u32,
    others: &[OtherMember],
) -> Result<Vec<&'o Pod>, String> {
    let view = View::timeless(observed, Some(policy), ledger);
    let has_primary_elsewhere = others.iter().any(|other| other.is_primary) && ledger.holders.is_empty();
    if observed.set.ordinals.len() < 2 && !has_primary_elsewhere {
        return Err(why_indispensable(observed, ledger, others));
    }
    if policy.hooks.join.is_none() && policy.hooks.rejoin.is_none() {
        return Err(format!(
            "policy {} has no `join` or `rejoin` hook, so nothing shows that another pod has the data",
            policy.name
        ));
    }
    if let Some(why) = other_operation(&view, ordinal) {
        return Err(why);
    }
    let in_sync = observed.staying().filter(|(other, pod)| *other != ordinal && is_in_sync(&view, *other, pod));
    let in_sync: Vec<&Pod> = in_sync.map(|(_, pod)| pod).collect();
    check_primary(&view, policy, ordinal, &in_sync)?;
    if has_primary_elsewhere {
        return Ok(in_sync);
    }
    if ledger.data.has_only_replicas && !others.is_empty() {
        return Err(WITHOUT_PRIMARY.to_owned());
    }
    // Unlike a restarted member, an empty one cannot vote. Of two members that elect their leader themselves, neither is dispensable.
    let elects = policy.protect.quorum == Some(Quorum::Majority) && policy.hooks.failover.is_none();
    let required = quorum(Some(policy), observed).max(if elects { 2 } else { 1 });
    if in_sync.len() < required {
        return Err(format!("too few other members are ready and in sync: {} of the {required} required", in_sync.len()));
    }
    Ok(in_sync)
}

/// Why the only pod of a StatefulSet has to keep its volumes.
fn why_indispensable(observed: &Observed, ledger: &State, others: &[OtherMember]) -> String {
    let Observed { namespace, set, .. } = observed;
    match others.first() {
        _ if ledger.data.has_only_replicas => WITHOUT_PRIMARY.to_owned(),
        Some(OtherMember { set: other, pod, .. }) => format!(
            "it is the primary, which would start empty. Its replica {pod} has the data: run `guardian backup create -n {namespace} {other} \
             --pod {pod}`, and then `guardian restore dump -n {namespace} {} --of {namespace}/{other} --backup ID --set-aside --accept-data-loss`",
            set.name
        ),
        None => format!("it has the only copy of the data. {}", advice_to_set_aside(namespace, &set.name, "latest")),
    }
}

fn other_operation(view: &View<'_>, ordinal: u32) -> Option<String> {
    let View { observed, ledger, .. } = view;
    if let Some(why) = &observed.set.hold {
        return Some(format!("the StatefulSet is on hold ({why}), so no hook would fill the new volume"));
    }
    if let Some(other) = ledger.replacement.as_ref().filter(|other| other.ordinal != ordinal) {
        return Some(format!("the replacement of pod {} has to finish first", observed.pod_name(other.ordinal)));
    }
    let operations = [
        (ledger.outage.failover.is_some(), "a failover"),
        (ledger.restart.is_some(), "a restart of all members"),
        (ledger.shutdown.is_some(), "a shutdown"),
    ];
    operations.into_iter().find(|(is_open, _)| *is_open).map(|(_, what)| format!("{what} is in progress"))
}

/// Refuses the primary, also while it is down. Without a working primary, any replica may be the only one with the latest writes.
fn check_primary(view: &View<'_>, policy: &Policy, ordinal: u32, in_sync: &[&Pod]) -> Result<(), String> {
    let is_primary = |pod: &Pod| pod.role.as_deref().is_some_and(|role| policy.is_primary(role));
    let pod = view.observed.pods.get(&ordinal);
    let holder = view.ledger.holders.iter().find(|(role, _)| policy.is_primary(role)).map(|(_, holder)| holder.ordinal);
    if pod.is_some_and(is_primary) || holder == Some(ordinal) {
        let Observed { namespace, set, .. } = view.observed;
        let can_switch = policy.hooks.switchover.is_some() && pod.is_some_and(Pod::serves);
        let command = if can_switch { format!(": `guardian run -n {namespace} {} switchover`", set.name) } else { String::new() };
        if policy.hooks.switchover.is_none() && policy.hooks.failover.is_none() && policy.tasks.contains_key(LOAD) {
            let restore = advice_to_set_aside(namespace, &set.name, "latest");
            return Err(format!("it is the primary, and policy {} promotes no other member. {restore}", policy.name));
        }
        return Err(format!("it is the primary. Promote another member first{command}"));
    }
    if policy.role.is_some() && pod.is_some_and(|pod| pod.serves() && pod.role.is_none()) {
        return Err("it is ready but has not reported its role, so it may be the primary".to_owned());
    }
    // With one primary for each shard, none is remembered, and nothing says whose replicas the others are.
    if pod.is_none_or(|pod| pod.role.is_none()) && in_sync.iter().filter(|pod| is_primary(pod)).count() > 1 {
        return Err(
            "it reports no role, and several other pods are primaries, so it may have the only copy of a shard".to_owned()
        );
    }
    if holder.is_some() && !in_sync.iter().any(|pod| is_primary(pod)) {
        return Err("no primary is ready and in sync, so this pod may have the newest data".to_owned());
    }
    Ok(())
}

/// Whether a member is ready, has finished the `join` or `rejoin` of its latest start, and is not about to be disrupted.
fn is_in_sync(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let starts = view.ledger.answered.get(&ordinal).zip(view.start(ordinal, pod));
    let has_joined = starts.is_some_and(|(answered, latest)| answered.is(&latest) && answered.unfinished.is_none());
    let disrupts = |episode: &Episode| episode.ordinal == Some(ordinal) && !episode.hook.starts_with("tasks.");
    let loses_volume = view.observed.disks.iter().any(|disk| disk.ordinal == ordinal && disk.terminating);
    pod.serves() && has_joined && !loses_volume && !view.ledger.episodes.values().any(disrupts)
}

/// The PVCs of a replacement that still exist.
pub fn remaining<'o>(observed: &'o Observed, replacement: &Replacement) -> impl Iterator<Item = &'o Disk> {
    observed.disks.iter().filter(|disk| replacement.deletes(&disk.uid))
}

/// Whether only some of a member's PVCs have been replaced. Its database must not start on a mixture of old and new volumes.
pub(crate) fn is_half_done(view: &View<'_>, ordinal: u32) -> bool {
    let replacement = view.ledger.replacement.as_ref().filter(|replacement| replacement.ordinal == ordinal);
    replacement.is_some_and(|replacement| (1..replacement.claims.len()).contains(&remaining(view.observed, replacement).count()))
}

fn begin(view: &View<'_>, _: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    all.extend(view.ledger.replacement.as_ref().map(|replacement| follow(view, replacement)));
}

fn follow(view: &View<'_>, replacement: &Replacement) -> Next {
    let (observed, ordinal) = (view.observed, replacement.ordinal);
    let (name, pod) = (observed.pod_name(ordinal), observed.pods.get(&ordinal));
    let end = |verdict, message: &str| {
        let record = Record::new(NAME, &reason::Start::Requested, verdict, message.to_owned(), view.now);
        let record = record.about(&name, pod.map_or("", |pod| pod.uid.as_str()));
        note(Change::Replacement(None), Some(record.of(format!("{NAME}-{}", replacement.requested.as_millisecond()))))
    };
    if !observed.set.ordinals.contains(&ordinal) {
        return end(Verdict::Superseded, "the StatefulSet was scaled in during the replacement");
    }
    if !replacement.acknowledged {
        return note(Change::Replacement(Some(Box::new(Replacement { acknowledged: true, ..replacement.clone() }))), None);
    }
    let old: Vec<&Disk> = remaining(observed, replacement).collect();
    if old.is_empty() {
        let volume = view.ledger.answered.get(&ordinal).and_then(|start| start.volume.as_deref());
        if volume.is_some_and(|uid| !replacement.deletes(uid)) && pod.is_some_and(|pod| is_in_sync(view, ordinal, pod)) {
            return end(Verdict::Succeeded, "the member is ready on its new volumes");
        }
        return Next::hold(
            WaitReason::VolumeReplacement,
            format!("pod {name} has to start on its new volumes and join its cluster"),
        );
    }
    let is_untouched = old.iter().filter(|disk| !disk.terminating).count() == replacement.claims.len();
    let abandoned = is_untouched.then(|| later(replacement.requested, ABANDONED));
    if abandoned.is_some_and(|at| view.now >= at) {
        return end(Verdict::Superseded, "the replacement was cancelled, because the command ended before it deleted a PVC");
    }
    let command = replace_command(&observed.namespace, &observed.set.name, &name);
    let why = format!("the old PVCs of pod {name} still exist. If the command was interrupted, repeat it: `{command}`");
    Next::Hold { until: abandoned, reason: WaitReason::VolumeReplacement, why }
}

#[cfg(test)]
mod tests;
