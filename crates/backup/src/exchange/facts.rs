//! What the StatefulSets and the pods of a namespace show of an exchange.

use std::collections::BTreeSet;

use guardian_ledger::{Exchange, Side, SideName};
use guardian_objects::{Claim, Pod, StatefulSet, named, names};
use guardian_policy::USUAL_PRIMARY_ROLES;
use jiff::Timestamp;

use crate::exchange::layout::mismatch;

/// What the next step depends on.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// Why the StatefulSets are not those of the old side.
    pub not_old: Option<String>,
    /// Why they are not those of the new side.
    pub not_new: Option<String>,
    /// The pods of both sides, and the names that their StatefulSets would give to further ones.
    pub members: Vec<Member>,
    /// Whether the controller is in the middle of a failover.
    pub has_failover: bool,
    /// Whether the ledger doubts the old data.
    pub doubts_data: bool,
    /// Whether the server runs in no pod of the StatefulSet with the primary.
    pub is_down: bool,
    /// A PVC with old files that is being deleted, and that only its pod keeps.
    pub doomed_claim: Option<String>,
    /// Whether this command has just created the new data, and compared it.
    pub is_filled: bool,
    /// The present time.
    pub now: Timestamp,
}

/// The name of a pod, and what has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The name.
    pub name: String,
    /// What has it.
    pub state: PodState,
    /// Whether the pod has the role label of a primary.
    pub is_primary: bool,
    /// Whether the database that serves until the pause needs this pod.
    pub is_needed: bool,
}

/// What has the name of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodState {
    /// Nothing.
    Missing,
    /// A pod that never runs.
    Placeholder,
    /// A pod without the finalizer.
    Free,
    /// A pod without the finalizer that is being deleted, so it cannot get one any more.
    Leaving,
    /// A pod with the finalizer, which the controller may still release.
    Held,
    /// A pod that the command has marked and deleted.
    Stopping,
    /// Such a pod, whose end the kubelet has confirmed.
    Parked,
}

impl PodState {
    /// The state of an existing pod.
    #[must_use]
    pub fn of(pod: &Pod) -> Self {
        let is_held = pod.finalizers().contains(&names::PARKED);
        let is_marked = pod.annotation(names::PARKED).is_some();
        let has_stopped = pod.node().is_none() || pod.has_ended();
        match (is_held, pod.is_deleted()) {
            (false, true) => Self::Leaving,
            (false, false) if pod.label(names::EXCHANGE).is_some() => Self::Placeholder,
            (false, false) => Self::Free,
            (true, true) if is_marked && has_stopped => Self::Parked,
            (true, true) if is_marked => Self::Stopping,
            (true, _) => Self::Held,
        }
    }

    /// Whether no server runs under this name, and none can start.
    #[must_use]
    pub const fn is_parked(self) -> bool {
        matches!(self, Self::Parked | Self::Placeholder)
    }

    /// Whether the exchange has to release it.
    #[must_use]
    pub const fn is_ours(self) -> bool {
        !matches!(self, Self::Missing | Self::Free | Self::Leaving)
    }
}

impl Facts {
    /// Reads the StatefulSets and the pods of the namespace.
    #[must_use]
    pub fn of(exchange: &Exchange, sets: &[StatefulSet], pods: &[Pod], now: Timestamp) -> Self {
        let takes_part = exchange.sets();
        let live = sets.iter().filter(|set| takes_part.contains(set.name()));
        let wanted: BTreeSet<String> =
            live.flat_map(|set| set.ordinals().map(move |ordinal| names::pod(set.name(), ordinal))).collect();
        let is_of_a_set = |name: &&str| names::set_and_ordinal(name).is_some_and(|(set, _)| takes_part.contains(set));
        let existing = pods.iter().map(|pod| pod.name()).filter(is_of_a_set).map(str::to_owned);
        let all: BTreeSet<String> =
            pod_names(&exchange.old).chain(pod_names(&exchange.new)).chain(wanted.clone()).chain(existing).collect();
        let present = exchange.side(exchange.side_on_volumes());
        let is_primary = |role: &str| {
            exchange.primary_role.as_ref().map_or_else(|| USUAL_PRIMARY_ROLES.contains(&role), |named| named == role)
        };
        let serves = |pod: &Pod| {
            let primary = present.sets.first().filter(|layout| guardian_objects::ordinal(&layout.name, pod.name()).is_some());
            primary.is_some_and(|layout| pod.runs(&layout.container)) && !pod.is_deleted()
        };
        let member = |name: String| {
            let pod = named(pods, &name);
            let role = pod.and_then(|pod| pod.label(names::ROLE));
            let is_of_present = names::set_and_ordinal(&name).is_some_and(|(set, _)| present.layout_of(set).is_some());
            Member {
                state: pod.map_or(PodState::Missing, PodState::of),
                is_primary: role.is_some_and(is_primary),
                is_needed: is_of_present && (wanted.contains(&name) || pod_names(present).any(|own| own == name)),
                name,
            }
        };
        Self {
            not_old: mismatch(exchange, SideName::Old, sets),
            not_new: mismatch(exchange, SideName::New, sets),
            members: all.into_iter().map(member).collect(),
            is_down: !pods.iter().any(serves),
            now,
            ..Self::default()
        }
    }

    /// Also looks at the PVCs of the namespace.
    #[must_use]
    pub fn with_claims(self, exchange: &Exchange, claims: &[Claim]) -> Self {
        let doomed = claims.iter().find(|claim| claim.is_deleted() && exchange.old.claims.contains(claim.name()));
        Self { doomed_claim: doomed.map(|claim| claim.name().to_owned()), ..self }
    }

    pub(super) const fn mismatch(&self, side: SideName) -> Option<&String> {
        match side {
            SideName::New => self.not_new.as_ref(),
            SideName::Old => self.not_old.as_ref(),
        }
    }

    /// The primary, if exactly one pod has that role and no failover is about to change that.
    pub(super) fn only_primary(&self) -> Option<String> {
        self.names(|member| member.is_primary).filter(|names| names.len() == 1 && !self.has_failover)?.pop()
    }

    /// The names of the members that meet a condition, unless there is none.
    pub(super) fn names(&self, is_meant: impl Fn(&Member) -> bool) -> Option<Vec<String>> {
        let names: Vec<String> =
            self.members.iter().filter(|member| is_meant(member)).map(|member| member.name.clone()).collect();
        (!names.is_empty()).then_some(names)
    }
}

fn pod_names(side: &Side) -> impl Iterator<Item = String> {
    side.sets.iter().flat_map(|layout| layout.ordinals.clone().map(|ordinal| names::pod(&layout.name, ordinal)))
}
