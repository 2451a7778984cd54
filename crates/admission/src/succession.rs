//! A StatefulSet that takes the place of another one without its data. A chart has renamed its StatefulSet or its claim, or has swapped
//! the subchart of its database.
//!
//! The ledger of the predecessor remembers its [`RememberedSet`] for as long as one of its PVCs exists. The webhook asks for the [`predecessors`] of
//! each new StatefulSet. The controller has [`notice`] judge those that were admitted, whether a policy selects them or not.

mod notice;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

pub use notice::{empty_successor, may_replace, notice, remember};

use guardian_ledger::{RememberedSet, State};
use guardian_policy::Logic;
use guardian_recognition::{Database, SetIdentity, image_names};

/// The databases of a release that have first run within this time were installed together.
const TOGETHER: SignedDuration = SignedDuration::from_mins(5);

/// What is known about the namespace of a StatefulSet. Objects that are being deleted are left out.
#[derive(Clone, Debug, Default)]
pub struct Surroundings {
    /// The StatefulSets.
    pub sets: Vec<Arc<SetIdentity>>,
    /// The PVCs, by name.
    pub claims: BTreeMap<String, Claim>,
    /// The ledgers that [matter](Self::ledgers_for), by the name of their StatefulSet.
    pub ledgers: BTreeMap<String, Arc<State>>,
}

/// A PVC.
#[derive(Clone, Debug, Default)]
pub struct Claim {
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// Whether it was restored, cloned, or bound to an existing volume.
    pub has_source: bool,
    /// The releases in its labels, which Kubernetes copies from the selector of its StatefulSet.
    pub releases: BTreeSet<String>,
}

/// A StatefulSet of the same database, whose data a new one lacks.
#[derive(Clone, Debug)]
pub struct Predecessor<'s> {
    /// Its name.
    pub name: &'s str,
    /// Whether it is still there. Then the new one may just be a second database.
    pub exists: bool,
    /// Its home, with only the PVCs that are left.
    remembered: RememberedSet,
    state: &'s State,
}

impl Surroundings {
    /// Of the StatefulSets that have a ledger, those whose ledger can matter for this one: its own, those that are gone, and its relatives.
    #[must_use]
    pub fn ledgers_for<'n>(&self, set: &SetIdentity, names: impl Iterator<Item = &'n str>) -> Vec<&'n str> {
        let sets: BTreeMap<&str, &SetIdentity> = self.sets.iter().map(|other| (other.name.as_str(), &**other)).collect();
        let is_related = |other: &SetIdentity| other.database == set.database && is_same_place(set, &place_of(other));
        let mut names: Vec<&str> =
            names.filter(|name| *name == set.name || sets.get(name).is_none_or(|other| is_related(other))).collect();
        names.sort_by_key(|name| (*name != set.name, sets.contains_key(name)));
        names
    }

    fn has_claim(&self, name: &str, uid: &str) -> bool {
        self.claims.get(name).is_some_and(|claim| claim.uid == uid)
    }

    /// Whether a StatefulSet has taken the place of this one, and its data is not missed.
    fn is_replaced(&self, predecessor: &State) -> bool {
        let content = self.ledgers.values().filter(|state| state.data.loss.is_none());
        content.filter_map(|state| state.data.succession.as_ref()).any(|it| it.predecessors.contains(&predecessor.set_uid))
    }

    /// Whether an earlier StatefulSet with the name of this one was installed together with another database, and so is not its successor.
    fn was_beside(&self, set: &SetIdentity, other: &RememberedSet) -> bool {
        let earlier = self.ledgers.get(&set.name).filter(|state| state.set_uid != set.uid && state.data.succession.is_none());
        earlier
            .and_then(|state| state.data.remembered.as_ref())
            .is_some_and(|remembered| remembered.since.duration_since(other.since) <= TOGETHER)
    }

    /// Whether a StatefulSet has a PVC that somebody has prepared. Helm creates an ordinary PVC itself, so that one has to be older than the predecessor.
    /// While the predecessor runs, a newer PVC from a template may be the empty one of an upgrade that was rolled back.
    fn brings_data(&self, set: &SetIdentity, predecessor: &RememberedSet, predecessor_runs: bool) -> bool {
        let earlier =
            || self.ledgers.values().filter(|state| state.set_uid != set.uid).filter_map(|state| state.data.remembered.as_ref());
        set.data_claims().any(|(name, is_template)| {
            self.claims.get(&name).is_some_and(|claim| {
                let is_older = if is_template && !predecessor_runs {
                    set.created.is_none_or(|created| claim.created < created)
                } else {
                    claim.created < predecessor.since
                };
                let may_be_left_over = is_template
                    && predecessor_runs
                    && set.created.is_some_and(|created| created.duration_since(claim.created) <= notice::REPLACES_WITHIN);
                let was_used = || earlier().any(|remembered| remembered.claims.get(&name) == Some(&claim.uid));
                is_older || claim.has_source || !may_be_left_over && was_used()
            })
        })
    }
}

impl Predecessor<'_> {
    /// Whether a Service of this one would lead to the pods of `set` too. The members of one cluster may share a Service across StatefulSets.
    #[must_use]
    pub fn shares_clients_with(&self, set: &SetIdentity) -> bool {
        let remembered = &self.remembered;
        let has_same_service = !remembered.service.is_empty() && set.service == remembered.service;
        !remembered.selector.is_empty() && set.selector == remembered.selector || has_same_service && !set.may_join
    }

    /// Whether its clients cannot reach it any more. Helm deletes its Services also if the deletion of the StatefulSet is refused.
    fn is_out_of_reach(&self) -> bool {
        !self.exists || self.state.data.topology.has_lost_its_services()
    }

    /// Its PVCs in a sentence, such as `PVC data-db-0`.
    #[must_use]
    pub fn claims(&self) -> String {
        let names: Vec<&str> = self.remembered.claims.keys().map(String::as_str).take(3).collect();
        let more = self.remembered.claims.len() - names.len();
        let (plural, more) =
            (if names.len() > 1 { "s" } else { "" }, if more > 0 { format!(" and {more} more") } else { String::new() });
        format!("PVC{plural} {}{more}", names.join(", "))
    }
}

/// The StatefulSets beside whose data this one would start empty.
#[must_use]
pub fn predecessors<'s>(set: &SetIdentity, around: &'s Surroundings) -> Vec<Predecessor<'s>> {
    let Some(database) = set.database.filter(|_| !set.ordinals.is_empty() && !set.is_restoring) else { return Vec::new() };
    let of_ledger = |(name, state): (&'s String, &'s Arc<State>)| {
        if state.set_uid == set.uid
            || !has_data(state, database)
            || around.is_replaced(state)
            || state.is_exchanged_for(name, &set.name)
        {
            return None;
        }
        let mut remembered =
            state.data.remembered.clone().unwrap_or_else(|| released_remembered(state, database, *name == set.name, around));
        remembered.claims.retain(|claim, uid| around.has_claim(claim, uid));
        let is_same = remembered.database == database.engine.name
            && (*name == set.name || is_same_place(set, &remembered) && !around.was_beside(set, &remembered));
        if !is_same || remembered.claims.is_empty() {
            return None;
        }
        let uses_them = |other: &&SetIdentity| remembered.claims.keys().any(|claim| other.uses(claim));
        let mut users = around.sets.iter().map(|other| &**other).chain([set]).filter(uses_them).peekable();
        let exists = users.peek().is_some();
        // Another StatefulSet on its PVCs goes on with the data, and has a ledger of its own.
        let is_inherited = users.any(|user| user.name != *name || user.name == set.name);
        let runs = exists && remembered.stopped.is_none();
        (!is_inherited && !around.brings_data(set, &remembered, runs)).then_some(Predecessor { name, exists, remembered, state })
    };
    around.ledgers.iter().filter_map(of_ledger).collect()
}

/// Redis is often a cache, so it counts only if it has said that it keeps data.
fn has_data(state: &State, database: Database) -> bool {
    let data = &state.data;
    let is_filled = !database.has(Logic::Redis) || data.members.values().any(|member| member.filled.is_some());
    !data.is_cache && !data.is_volatile && !data.has_only_replicas && (is_filled || data.loss.is_some())
}

/// Whether the clients of a database would reach this StatefulSet: it is in the same release, or has the same pod labels or Service.
fn is_same_place(set: &SetIdentity, remembered: &RememberedSet) -> bool {
    if !set.releases.is_empty() && !remembered.releases.is_empty() {
        return !set.releases.is_disjoint(&remembered.releases);
    }
    !remembered.selector.is_empty() && set.selector == remembered.selector
        || !remembered.service.is_empty() && set.service == remembered.service
}

fn place_of(set: &SetIdentity) -> RememberedSet {
    RememberedSet {
        database: set.database.map(|database| database.engine.name.to_owned()).unwrap_or_default(),
        releases: set.releases.clone(),
        selector: set.selector.clone(),
        service: set.service.clone(),
        ..RememberedSet::default()
    }
}

/// Earlier releases have recorded only the starts, with the name of the container and the UID of the first PVC.
fn released_remembered(state: &State, database: Database, has_same_name: bool, around: &Surroundings) -> RememberedSet {
    let starts = || state.answered.values();
    let claims = || around.claims.iter().filter(|(_, claim)| starts().any(|start| start.volume.as_ref() == Some(&claim.uid)));
    let is_same = has_same_name || starts().any(|start| image_names(&start.container, database));
    RememberedSet {
        database: if is_same { database.engine.name.to_owned() } else { String::new() },
        releases: claims().flat_map(|(_, claim)| claim.releases.iter().cloned()).collect(),
        claims: claims().map(|(name, claim)| (name.clone(), claim.uid.clone())).collect(),
        since: starts().map(|start| start.started.unwrap_or(start.created)).max().unwrap_or_default(),
        ..RememberedSet::default()
    }
}
