//! Refuses a number of replicas that would delete the data, end the majority, drop a shard, or add a separate database.
//!
//! These refusals need no key in the policy. They apply once the guardian has seen data, unless the policy says `cache: true`.

use std::collections::BTreeMap;
use std::ops::Range;

use guardian_objects::gitops::Advice;
use guardian_objects::retention::{self, WHEN_SCALED, deletes_claims};
use guardian_objects::{StatefulSet, names};
use guardian_policy::role::{USUAL_PRIMARY, votes};
use guardian_policy::{Logic, Policy};
use guardian_recognition::{Arrangement, SetIdentity, recognise};

use super::deletion::is_allowed;
use super::facts::{ClusterFacts, Members};
use super::refusal::Refusal;
use super::verdict::{Question, Reason};

/// A request that changes the number of replicas.
pub(super) struct Scaling<'a> {
    /// The StatefulSet as the request leaves it, with the new number.
    pub(super) set: &'a StatefulSet,
    /// The number before.
    pub(super) from: u32,
    pub(super) namespace: &'a str,
    pub(super) policy: &'a Policy,
    pub(super) facts: &'a ClusterFacts,
}

/// Whether Kubernetes would delete the PVCs at zero replicas, and nobody has allowed that.
pub(super) fn deletes_data_at_zero(set: &StatefulSet, annotations: &BTreeMap<String, String>, policy: &Policy) -> bool {
    deletes_claims(set, WHEN_SCALED) && !policy.cache && !is_allowed(annotations)
}

impl Scaling<'_> {
    pub(super) fn check(&self) -> Result<(), Refusal> {
        let to = self.set.replicas();
        if self.policy.cache || self.from == 0 || to == self.from {
            Ok(())
        } else if to == 0 {
            self.check_zero()
        } else if to > self.from {
            self.check_scale_out()
        } else if self.policy.hooks.leave.is_none() {
            self.check_shards()?;
            self.check_majority()
        } else {
            Ok(())
        }
    }

    /// For a request that changes `spec.ordinals.start`. The PVCs of a pod have its ordinal in their names.
    pub(super) fn check_first_ordinal(&self) -> Result<(), Refusal> {
        let name = self.set.name();
        if self.policy.cache || !self.facts.ledger_of(name)?.has_own_data() {
            return Ok(());
        }
        let message = format!(
            "changing `spec.ordinals.start` of StatefulSet {name} would replace pods that have data by pods with other PVCs. If you have \
             moved that data, run {}, and remove that annotation afterwards",
            self.advice().annotate_for_now(names::HOLD, "renumber")
        );
        Err(Refusal::Deny(Reason::FirstOrdinalChanged, message))
    }

    fn check_zero(&self) -> Result<(), Refusal> {
        let name = self.set.name();
        if !deletes_data_at_zero(self.set, &self.set.annotations(), self.policy) || !self.facts.ledger_of(name)?.has_own_data() {
            return Ok(());
        }
        let message = format!(
            "at zero replicas, Kubernetes would delete the PVCs of StatefulSet {name} with its data. First set `{}.{WHEN_SCALED}` to Retain. \
             If the data may go, run {} instead",
            retention::POLICY.join("."),
            self.advice().annotate_for_now(names::ALLOW_DELETION, "true")
        );
        Err(Refusal::Deny(Reason::DeletesData, message))
    }

    fn check_scale_out(&self) -> Result<(), Refusal> {
        let name = self.set.name();
        let may_start_empty = || SetIdentity::of(self.set).allowed.contains(name);
        if !self.policy.is_basic() || self.policy.hooks.join.is_some() || may_start_empty() {
            return Ok(());
        }
        let ledger = self.facts.ledger_of(name)?;
        let topology = &ledger.data.topology;
        let is_sharded = ledger.inspection.server.as_ref().is_some_and(|server| server.has_several_primaries);
        let has_one_server = ledger.has_own_data() && !topology.has_replicas && !is_sharded;
        let Some(service) = topology.shared_service.as_ref().filter(|_| has_one_server) else { return Ok(()) };
        let Ok(without_maps) = recognise(self.set, &[]) else { return Ok(()) };
        let maps = self.facts.config_maps_of(self.set, &without_maps)?;
        if !recognise(self.set, &maps).is_ok_and(|found| found.runs_separate_servers(self.set)) {
            return Ok(());
        }
        let message = format!(
            "nothing makes the pods of StatefulSet {name} replicate, so a further pod would be a separate database without the data, and \
             Service {service} would send clients to it. Turn on replication in the same change. If the new pods may start empty, first {}",
            self.advice().annotate(names::ALLOW_EMPTY_START, name)
        );
        Err(Refusal::Deny(Reason::SplitsData, message))
    }

    fn check_shards(&self) -> Result<(), Refusal> {
        if self.policy.inspect.is_none() {
            return Ok(());
        }
        let name = self.set.name();
        let Some((ordinal, shard)) = self.facts.ledger_of(name)?.inspection.shards.range(self.leaving()).next() else {
            return Ok(());
        };
        let message = format!(
            "this scale-in would remove pod {}, although {shard}. First move that data to the pods that stay, which the guardian notices \
             within a minute. {}",
            names::pod(name, *ordinal),
            self.way_around()
        );
        Err(Refusal::Deny(Reason::LosesShard, message))
    }

    fn check_majority(&self) -> Result<(), Refusal> {
        if !guardian_recognition::may_need_majority(self.policy) || !self.pods_vote()? {
            return Ok(());
        }
        let name = self.set.name();
        let members = self.facts.members.as_ref().ok_or_else(|| Refusal::Ask(Question::Members(name.to_owned())))?;
        let staying = working(members, self.set.ordinals());
        // A member that was removed from its cluster stops working, so it no longer counts.
        let leaving = working(members, self.leaving());
        let old_end = self.leaving().end;
        let departed = members.ledger.data.topology.last_member.map_or(0, |last| last.saturating_add(1).saturating_sub(old_end));
        let all = self.set.replicas() as usize + leaving + departed as usize;
        let primaries = members
            .pods
            .values()
            .filter(|pod| pod.labels.get(names::ROLE).is_some_and(|role| USUAL_PRIMARY.contains(&role.as_str())));
        let are_separate = primaries.count() == self.from as usize;
        let has_majority = |working: usize| working * 2 > all;
        if are_separate || !members.ledger.has_own_data() || has_majority(staying) || !has_majority(staying + leaving) {
            return Ok(());
        }
        let message = format!(
            "this scale-in would leave {staying} of the {all} members of StatefulSet {name} working, which is no majority. First remove the \
             members of the last pods with the database's own tools.{} {}",
            if departed > 0 { " The count includes the members that an earlier scale-in has taken." } else { "" },
            self.way_around()
        );
        Err(Refusal::Deny(Reason::LosesMajority, message))
    }

    /// The votes of Redis are those of its Sentinels, and the votes of Kafka are those of its controllers. Both can be in other pods.
    fn pods_vote(&self) -> Result<bool, Refusal> {
        let Ok(found) = recognise(self.set, &[]) else { return Ok(true) };
        if found.database.has(Logic::Redis) {
            return Ok(found.arrangement == Arrangement::Sentinel { is_in_pod: true });
        }
        if !found.database.has(Logic::Kafka) {
            return Ok(true);
        }
        let maps = self.facts.config_maps_of(self.set, &found)?;
        Ok(recognise(self.set, &maps).is_ok_and(|found| found.has_only_kafka_controllers()))
    }

    fn leaving(&self) -> Range<u32> {
        self.set.ordinals().end..self.set.first_ordinal().saturating_add(self.from)
    }

    fn way_around(&self) -> String {
        format!(
            "To scale in anyway, run {}, and remove that annotation afterwards",
            self.advice().annotate_for_now(names::HOLD, "scale-in")
        )
    }

    fn advice(&self) -> Advice<'_> {
        Advice { gitops: self.set.gitops(), namespace: self.namespace, set: self.set.name() }
    }
}

/// The number of these pods that are ready, and have the role of a member if any pod has a role.
fn working(members: &Members, ordinals: Range<u32>) -> usize {
    let has_roles = members.pods.values().any(|pod| pod.labels.contains_key(names::ROLE));
    let is_member = |role: Option<&String>| role.map_or(!has_roles, |role| votes(role));
    members
        .pods
        .range(ordinals)
        .filter(|(_, pod)| pod.ready && !pod.terminating && is_member(pod.labels.get(names::ROLE)))
        .count()
}
