//! Chooses the pods in which a dump is tried.

use guardian_ledger::State;
use guardian_policy::{Policy, Target};

use super::{Asked, Command, DUMP, Refused, claim, pods};
use crate::driver::view::View;
use crate::joins;
use crate::observed::{Observed, Pod};
use crate::scenarios::traffic;
use crate::upkeep::roles;

/// Whether a command is a dump whose `target` leaves a choice among several pods, so that [`dump_sources`] makes it.
#[must_use]
pub fn has_alternatives(observed: &Observed, command: &Command) -> bool {
    let leaves_choice = matches!(command.hook.target, None | Some(Target::Any | Target::Role(_)));
    command.name == DUMP && leaves_choice && observed.set.ordinals.len() > 1
}

/// The ordinals of the pods that can make a dump now, the best one first. Without a `target`, the primary is the last.
///
/// Pods that are not ready, still have to join, or are busy are left out. A replica that a rule has shed may be stale, so it is used
/// only if no other pod can be used or waited for.
///
/// # Errors
/// If no pod is left.
pub fn dump_sources(observed: &Observed, policy: &Policy, ledger: &State, asked: &Asked<'_>) -> Result<Vec<u32>, Refused> {
    let mut usable = Vec::new();
    let mut shed = Vec::new();
    let mut refusal = None;
    let mut busy = None;
    for ordinal in candidates(observed, policy, asked.command) {
        let is_shed = shedding_rule(observed, policy, ledger, ordinal).is_some();
        match require_usable(observed, policy, ledger, ordinal, asked) {
            Ok(()) if is_shed => shed.push(ordinal),
            Ok(()) => usable.push(ordinal),
            Err(why) => {
                if !is_shed && matches!(why, Refused::HeldBy { .. }) {
                    busy = Some(why.clone());
                }
                refusal = Some(why);
            }
        }
    }
    if !usable.is_empty() {
        return Ok(usable);
    }
    if !shed.is_empty() {
        return busy.map_or(Ok(shed), Err);
    }
    match refusal {
        Some(why) if asked.command.hook.target.is_none() => Err(why),
        // A `target` also selects a pod that is not ready, as it does for any other command.
        _ => pods(observed, policy, asked.command, None),
    }
}

fn candidates(observed: &Observed, policy: &Policy, command: &Command) -> Vec<u32> {
    let mut ordinals = Vec::from_iter(observed.set.ordinals.clone());
    match &command.hook.target {
        None => {
            let primary = roles::primary(observed, policy);
            ordinals.reverse();
            ordinals.sort_by_key(|ordinal| Some(*ordinal) == primary);
        }
        Some(Target::Role(role)) => {
            ordinals.retain(|ordinal| observed.pods.get(ordinal).is_some_and(|pod| pod.role.as_ref() == Some(role)));
        }
        Some(_) => {}
    }
    ordinals
}

fn require_usable(observed: &Observed, policy: &Policy, ledger: &State, ordinal: u32, asked: &Asked<'_>) -> Result<(), Refused> {
    claim(observed, policy, ledger, ordinal, asked)?;
    let is_ready = observed.pods.get(&ordinal).is_some_and(Pod::serves);
    let is_in_sync = roles::primary(observed, policy) == Some(ordinal) || !joins(observed, policy, ledger, ordinal);
    if is_ready && is_in_sync {
        return Ok(());
    }
    let why = "is not ready, or has not caught up, and no other pod can make the dump. To use it anyway, select it with --pod";
    Err(Refused::NotNow { pod: observed.pod_name(ordinal), why: why.to_owned() })
}

/// The rule that has shed a replica, or would have if a Service could do without it. The primary has all data whatever a rule says.
pub fn shedding_rule<'l>(observed: &Observed, policy: &Policy, ledger: &'l State, ordinal: u32) -> Option<&'l str> {
    if observed.set.ordinals.len() == 1 || roles::primary(observed, policy) == Some(ordinal) {
        return None;
    }
    let view = View::timeless(observed, Some(policy), ledger);
    let pod = observed.pods.get(&ordinal)?;
    let triggered = ledger.rules.values().find(|triggered| traffic::sheds(&view, triggered, pod));
    triggered.map(|triggered| triggered.rule.as_str()).or_else(|| ledger.sheds.get(&pod.uid)?.by.as_deref())
}

/// A single pod with one of these roles follows a server outside of its StatefulSet.
const REPLICA_ROLES: [&str; 5] = ["replica", "slave", "secondary", "standby", "follower"];

/// A pod that is about to make a dump.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DumpSource {
    /// Its name.
    pub pod: String,
    /// Whether it gets its data from another pod.
    pub is_replica: bool,
    /// The rule that has shed it.
    pub shed_by: Option<String>,
    /// The ordinal of the pod whose data it must have. That is the primary, or among equal members another one.
    pub reference: Option<u32>,
    /// Whether it may still run the temporary server with which an image creates its data.
    pub is_starting: bool,
}

impl DumpSource {
    /// Describes the pod of an ordinal.
    #[must_use]
    pub fn of(observed: &Observed, policy: &Policy, ledger: &State, ordinal: u32) -> Self {
        let takes_writes = |pod: &Pod| policy.role.is_none() || pod.role.as_deref().is_some_and(|role| policy.is_primary(role));
        let is_settled = |ordinal: u32, pod: &Pod| pod.serves() && !joins(observed, policy, ledger, ordinal);
        let pod = observed.pods.get(&ordinal);
        let has_replica_role = pod.and_then(|pod| pod.role.as_deref()).is_some_and(|role| REPLICA_ROLES.contains(&role));
        let is_replica = !pod.is_some_and(takes_writes) && (has_replica_role || observed.set.ordinals.len() > 1);
        let reference = observed.pods.iter().find(|(other, pod)| **other != ordinal && pod.serves() && takes_writes(pod));
        Self {
            pod: observed.pod_name(ordinal),
            is_replica,
            shed_by: shedding_rule(observed, policy, ledger, ordinal).map(str::to_owned),
            reference: reference.map(|(ordinal, _)| *ordinal),
            is_starting: !pod.is_some_and(|pod| is_settled(ordinal, pod)),
        }
    }
}

#[cfg(test)]
mod tests;
