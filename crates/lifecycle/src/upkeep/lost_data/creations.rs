//! Databases whose members share no identity: each pod names the creation of its own data.
//!
//! A creation that the ledger does not know is a loss if the pod is a primary, and if the data that it replaces is nowhere else. The
//! primary of a shard replaces its own data. Any other pod replaces that of the primary, unless the primary still serves.

use std::collections::BTreeMap;

use guardian_ledger::{EarlierData, KnownData, MemberData};
use guardian_policy::role::is_replica;
use jiff::SignedDuration;

use super::{Sign, is_settled};
use crate::driver::view::{Decision, View};
use crate::observed::{Identity, IdentityReport, OwnData};

/// When to look again at a pod that has not reported its role since its answer.
const ROLE_AGAIN: SignedDuration = SignedDuration::from_secs(2);
/// After this time, a member that has started empty beside a serving primary counts as a primary of its own, as in Redis Cluster.
const STAYS_PRIMARY: SignedDuration = SignedDuration::from_mins(5);

/// A pod whose data and role are known.
struct Heard<'v> {
    ordinal: u32,
    is_primary: bool,
    own: &'v OwnData,
    report: &'v IdentityReport,
}

/// Learns the members' data, ends a loss if the earlier data is back, or says which primary has started empty.
pub(super) fn compare(view: &View<'_>, data: &mut KnownData, decision: &mut Decision) -> Option<Sign> {
    let (heard, ordinals) = (heard(view, decision), &view.observed.set.ordinals);
    if !heard.is_empty() {
        data.is_volatile = heard.iter().all(|pod| pod.own.is_volatile);
    }
    if data.loss.is_some() {
        follow_loss(view, data, &heard);
        return None;
    }
    let (new, known): (Vec<_>, Vec<_>) = heard.iter().partition(|pod| is_new(pod, &data.members));
    let is_promoted =
        |pod: &&Heard<'_>| pod.is_primary && data.members.get(&pod.ordinal).is_some_and(|member| !member.is_primary);
    if known.iter().any(is_promoted) {
        // The primaries that are still there say so again below.
        data.members.values_mut().for_each(|member| member.is_primary = false);
    }
    for pod in known {
        // Replicas copy an empty primary at once, and that must not erase what the ledger knows.
        if new.is_empty() {
            learn(view, data, pod);
        } else if let Some(member) = data.members.get_mut(&pod.ordinal) {
            member.is_primary |= pod.is_primary;
        }
    }
    let has_primary = data.members.values().any(MemberData::is_filled_primary);
    let is_served = data.members.iter().any(|(ordinal, member)| {
        member.is_filled_primary() && serves(view, *ordinal) && new.iter().all(|pod| pod.ordinal != *ordinal)
    });
    for pod in &new {
        let member = data.members.get(&pod.ordinal);
        let replaced = match member.filter(|member| member.is_primary) {
            Some(own) => own.filled,
            None if is_served => None,
            None => data.members.values().filter(|member| member.is_primary).filter_map(|member| member.filled).max(),
        };
        let is_lost = replaced.is_some_and(|filled| pod.own.emptied.is_none_or(|emptied| emptied <= filled));
        if pod.is_primary && is_lost {
            if is_settled(view, pod.report, decision) {
                let name = view.observed.pod_name(pod.ordinal);
                let why = if pod.own.is_outdated {
                    format!("pod {name} has crashed, and has started with a snapshot that lacks writes which its replicas had")
                } else {
                    format!("pod {name} has started empty, although the database had data")
                };
                return Some(Sign { why, ordinal: Some(pod.ordinal) });
            }
            continue;
        }
        // A server may call itself a replica while it starts, and a former primary may get its role back.
        let may_still_replace = if pod.is_primary {
            let until = pod.report.since.saturating_add(STAYS_PRIMARY).unwrap_or(view.now);
            let waits = member.is_some_and(|member| !member.is_primary && member.filled.is_some()) && view.now < until;
            waits.then(|| decision.look_again(until)).is_some()
        } else {
            has_primary && !is_served
        };
        if !may_still_replace {
            learn(view, data, pod);
        }
    }
    if !ordinals.is_empty() {
        data.members.retain(|ordinal, _| ordinals.contains(ordinal));
    }
    None
}

/// What has to be seen again for a loss to end. `ordinal` is the pod that shows the loss, if it is a single one.
pub(super) fn earlier(view: &View<'_>, members: &BTreeMap<u32, MemberData>, ordinal: Option<u32>) -> Option<EarlierData> {
    let primaries = || members.iter().filter(|(_, member)| member.is_primary).map(|(ordinal, _)| *ordinal);
    let ordinal = ordinal.or_else(|| primaries().next()).filter(|_| !members.is_empty())?;
    // The data of the other shards makes up for nothing.
    let is_sharded = primaries().count() > 1;
    let mut members = members.clone();
    members.retain(|other, _| *other == ordinal || !is_sharded);
    Some(EarlierData { members, ordinal, place: place(view, ordinal), ..EarlierData::default() })
}

/// The pods that have reported their role after they have named their data. An older role may be that of the previous container.
fn heard<'v>(view: &View<'v>, decision: &mut Decision) -> Vec<Heard<'v>> {
    let (observed, has_roles) = (view.observed, view.policy.is_some_and(|policy| policy.role.is_some()));
    let of_pod = |(ordinal, report): (&u32, &'v IdentityReport)| {
        let Identity::Own(own) = &report.identity else { return None };
        if !has_roles {
            return Some(Heard { ordinal: *ordinal, is_primary: true, own, report });
        }
        let (claim, at) = observed.roles.get(ordinal).filter(|role| role.silence.is_none())?.claim.as_ref()?;
        if *at < report.since {
            decision.look_again(view.now.saturating_add(ROLE_AGAIN).unwrap_or(view.now));
            return None;
        }
        Some(Heard { ordinal: *ordinal, is_primary: !is_replica(&claim.role), own, report })
    };
    observed.identities.iter().filter(|(ordinal, _)| observed.set.ordinals.contains(ordinal)).filter_map(of_pod).collect()
}

/// A volume that was restored from that of another member has that member's token.
fn is_new(pod: &Heard<'_>, members: &BTreeMap<u32, MemberData>) -> bool {
    // A server whose folder has left its volume calls itself a cache, although it has just lost its data.
    let is_cache = pod.own.is_volatile && members.get(&pod.ordinal).is_none_or(|member| member.filled.is_none());
    !is_cache
        && !pod.own.is_imported
        && pod.own.created.is_some()
        && members.values().all(|member| member.created != pod.own.created)
}

/// Whether a pod is ready, and is no replica as far as that is known.
fn serves(view: &View<'_>, ordinal: u32) -> bool {
    let claim = view.observed.roles.get(&ordinal).and_then(|role| role.claim.as_ref());
    view.observed.pods.get(&ordinal).is_some_and(|pod| pod.ready) && claim.is_none_or(|(claim, _)| !is_replica(&claim.role))
}

fn learn(view: &View<'_>, data: &mut KnownData, pod: &Heard<'_>) {
    let member = data.members.entry(pod.ordinal).or_default();
    let before = member.filled.filter(|_| pod.own.created.is_none() || pod.own.created == member.created);
    member.filled = (pod.own.has_data && !pod.own.is_volatile).then(|| before.unwrap_or(view.now));
    // A cache gets a new token with each start.
    member.created = pod.own.created.clone().filter(|_| !pod.own.is_volatile);
    member.is_primary = pod.is_primary;
    if pod.is_primary {
        super::confirm(view, data, pod.ordinal);
    }
}

/// Learns the present data, so that each loss is reported once, and ends the loss if a primary has the earlier data.
fn follow_loss(view: &View<'_>, data: &mut KnownData, heard: &[Heard<'_>]) {
    let primaries = || heard.iter().filter(|pod| pod.is_primary);
    let is_back = |earlier: &mut EarlierData| {
        let has_it = |pod: &Heard<'_>| has_earlier_data(view, earlier, pod);
        primaries().any(has_it) && primaries().all(|pod| pod.ordinal != earlier.ordinal || has_it(pod))
    };
    if let Some(earlier) = data.earlier.take_if(is_back) {
        data.members.extend(earlier.members);
        data.loss = None;
        return;
    }
    if let Some(earlier) = &mut data.earlier {
        earlier.is_refilled |= heard.iter().any(|pod| pod.ordinal == earlier.ordinal && pod.own.has_data);
    }
    for pod in heard {
        learn(view, data, pod);
    }
}

/// Without a token, keys are the earlier ones only if clients have written no new ones, and if they come from another place.
fn has_earlier_data(view: &View<'_>, earlier: &EarlierData, pod: &Heard<'_>) -> bool {
    let mut filled = earlier.members.iter().filter(|(_, member)| member.filled.is_some());
    if pod.own.created.is_some() {
        return filled.any(|(_, member)| member.created == pod.own.created);
    }
    pod.own.has_data
        && !earlier.is_refilled
        && place(view, pod.ordinal) != earlier.place
        && filled.any(|(ordinal, _)| *ordinal == pod.ordinal)
}

/// Where a pod looks for its data: its ordinal, its template and its volume.
fn place(view: &View<'_>, ordinal: u32) -> String {
    let observed = view.observed;
    let revision = observed.pods.get(&ordinal).map(|pod| &pod.revision).or(observed.set.revision.as_ref());
    let volume = observed.volumes.get(&ordinal).map_or("", |volume| &volume.uid);
    format!("{ordinal}/{}/{volume}", revision.map_or("", String::as_str))
}
