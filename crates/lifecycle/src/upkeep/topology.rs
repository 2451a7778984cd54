//! Learns how clients reach the pods, and reports primaries that take the same clients without sharing their data.

use guardian_ledger::Topology;
use guardian_policy::reason::WaitReason;
use guardian_policy::role::{is_replica, votes};
use jiff::SignedDuration;

use super::roles;
use crate::driver::view::{Decision, View, later};
use crate::observed::Pod;

/// A new pod may be a primary for this long, until a chart or Sentinel makes it a replica.
const SETTLES_WITHIN: SignedDuration = SignedDuration::from_secs(45);

/// Returns what the ledger should say. Only a known database on PVCs needs it.
pub(super) fn learn(view: &View<'_>) -> Topology {
    let known = view.ledger.data.topology.clone();
    if view.ledger.data.remembered.is_none() || view.observed.pods.is_empty() {
        return known;
    }
    let selecting = || view.observed.services.iter().filter(|service| service.selects);
    let had_address = known.had_address || selecting().any(|service| !service.is_headless);
    let has_service = selecting().any(|service| !service.is_headless || !had_address);
    let has_replica = view.observed.pods.values().any(|pod| pod.ready && pod.role.as_deref().is_some_and(is_replica));
    Topology {
        has_service: (has_service || known.has_service.is_some()).then_some(has_service),
        had_address,
        last_member: last_member(view),
        shared_service: shared_service(view).map(str::to_owned),
        has_replicas: known.has_replicas || has_replica && primaries(view).next().is_some(),
        ..known
    }
}

/// A person who scales in during a hold has taken care of the members.
fn last_member(view: &View<'_>) -> Option<u32> {
    view.policy.filter(|policy| guardian_recognition::may_need_majority(policy) && policy.hooks.leave.is_none())?;
    let observed = view.observed;
    let known = view.ledger.data.topology.last_member.filter(|_| observed.set.hold.is_none());
    let is_leaving =
        |ordinal: &u32| !observed.set.ordinals.contains(ordinal) || observed.pods.get(ordinal).is_none_or(Pod::terminating);
    let works = |pod: &Pod| pod.ready && pod.role.as_deref().is_none_or(votes);
    known.filter(is_leaving).or_else(|| observed.staying().filter(|(_, pod)| works(pod)).map(|(ordinal, _)| ordinal).max())
}

/// Reports several primaries under a basic policy. Roles with a version are left to [`roles`], which can tell the newest one.
pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    let server = view.ledger.inspection.server.as_ref();
    let elects = || view.policy.is_some_and(guardian_recognition::may_need_majority);
    let expects_one_primary = server.map_or_else(elects, |server| !server.has_several_primaries);
    if !expects_one_primary || !view.policy.is_some_and(|policy| policy.is_basic() && !policy.cache) {
        return;
    }
    let has_version = |ordinal| view.observed.roles.get(&ordinal)?.claim.as_ref()?.0.version;
    let primaries: Vec<&Pod> =
        primaries(view).filter(|(ordinal, _)| has_version(*ordinal).is_none()).map(|(_, pod)| pod).collect();
    let [first, second, ..] = primaries[..] else { return };
    let consequence = match shared_service(view) {
        Some(service) => format!("Service {service} sends clients to both"),
        None if view.ledger.data.topology.has_replicas => "one of them used to be a replica".to_owned(),
        None => return,
    };
    let starts = primaries.iter().flat_map(|pod| pod.containers.values()).filter_map(|container| container.running_since);
    if let Some(settles) = view.waits_until(starts.max().map(|started| later(started, SETTLES_WITHIN))) {
        return decision.look_again(settles);
    }
    let why = format!(
        "pods {} and {} are both primaries with data of their own, and {consequence}. Find the pod with the right data, and save \
         what clients have written to the other. Then make the other pod a replica, or scale the StatefulSet to one pod",
        first.name, second.name
    );
    decision.hold("role", WaitReason::SeparateDatabases, why);
}

fn primaries<'v>(view: &View<'v>) -> impl Iterator<Item = (u32, &'v Pod)> + use<'v> {
    let policy = view.policy;
    let is_primary = move |role: &str| policy.is_some_and(|policy| roles::is_primary(policy, role));
    view.observed.staying().filter(move |(_, pod)| pod.ready && pod.role.as_deref().is_some_and(is_primary))
}

/// A headless Service does not count, because its clients can address each pod by its name.
fn shared_service<'v>(view: &View<'v>) -> Option<&'v str> {
    let balancing = view.observed.services.iter().filter(|service| service.selects && !service.is_headless);
    let mut to_any_primary =
        balancing.filter(|service| service.pod.is_none() && !service.role.as_deref().is_some_and(is_replica));
    to_any_primary.next().map(|service| service.name.as_str())
}

#[cfg(test)]
mod tests;
