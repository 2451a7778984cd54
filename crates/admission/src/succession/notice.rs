//! What the controller writes into the ledgers: the home of a database, and the loss that its successor means.

use std::collections::BTreeMap;

use guardian_ledger::{DataLoss, EarlierData, Fingerprint, KnownData, RememberedSet, State, Succession};
use guardian_recognition::SetIdentity;
use jiff::{SignedDuration, Timestamp};

use super::{Claim, Predecessor, Surroundings, place_of, predecessors};

/// A StatefulSet that has run beside another one for longer is a second database. Argo CD may prune only when a person says so.
pub(super) const REPLACES_WITHIN: SignedDuration = SignedDuration::from_hours(24);
/// A rollback deletes the successor just after it has created the predecessor. The loss stays in that ledger for the next attempt.
const ROLLBACK_WITHIN: SignedDuration = SignedDuration::from_secs(30);

/// Records the home of a guarded StatefulSet. `claim` finds a PVC by its name. During a loss, the home stays that of the lost data.
pub fn remember(set: &SetIdentity, claim: impl Fn(&str) -> Option<Claim>, state: &mut State, now: Timestamp) {
    if state.set_uid != set.uid || state.answered.is_empty() || state.data.loss.is_some() {
        return;
    }
    let claims: BTreeMap<_, _> = set.data_claims().filter_map(|(name, _)| claim(&name).map(|claim| (name, claim.uid))).collect();
    if set.ordinals.is_empty() {
        state.data.remembered.iter_mut().for_each(|remembered| remembered.stopped = remembered.stopped.or(Some(now)));
    } else if !claims.is_empty() {
        let RememberedSet { since, rest, .. } =
            state.data.remembered.take().unwrap_or_else(|| RememberedSet { since: now, ..RememberedSet::default() });
        state.data.remembered = Some(RememberedSet { claims, since, rest, ..place_of(set) });
    }
}

/// Records that a StatefulSet has taken the place of others, as a loss unless that was intended. Ends the loss if it has their PVCs again.
/// `state` is the ledger with its name, which may still be that of its predecessor.
pub fn notice(namespace: &str, set: &SetIdentity, around: &Surroundings, state: &mut State, now: Timestamp) {
    end_loss(set, around, state, now);
    let judged = state.data.succession.clone().filter(|succession| succession.successor == set.uid);
    let is_replaced = |old: &Predecessor<'_>| {
        let is_judged = judged.as_ref().is_some_and(|judged| judged.predecessors.contains(&old.state.set_uid));
        old.is_out_of_reach() && !is_judged && (old.name == set.name || may_replace(set, &old.remembered, now))
    };
    let replaced: Vec<Predecessor<'_>> = predecessors(set, around).into_iter().filter(is_replaced).collect();
    if replaced.is_empty() {
        return;
    }
    let missed = replaced.iter().find(|old| !is_intended(set, old, state));
    // An open loss keeps its PVCs.
    let earlier = judged.or_else(|| state.data.succession.clone().filter(|_| state.data.loss.is_some()));
    let mut succession = Succession { successor: set.uid.clone(), ..earlier.unwrap_or_default() };
    succession.predecessors.extend(replaced.iter().map(|old| old.state.set_uid.clone()));
    if let Some(old) = missed.filter(|_| state.data.loss.is_none()) {
        let of_backups = backups(namespace, set, old);
        (succession.claims, succession.has_backup) = (old.remembered.claims.clone(), of_backups.is_some());
        let why = if old.name == set.name {
            format!("StatefulSet {} was created again without its volumes", set.name)
        } else {
            format!("StatefulSet {} has taken the place of {} without its volumes", set.name, old.name)
        };
        let of_claims = format!("The old data is still on {}: keep that, and go back to the previous manifests.", old.claims());
        let KnownData { identity, members, .. } = old.state.data.clone();
        // New keys cannot be told from the old ones.
        let earlier = EarlierData { members, ordinal: set.ordinals.start, is_refilled: true, ..EarlierData::default() };
        let data = &mut state.data;
        (data.identity, data.earlier) = (identity, Some(earlier).filter(|earlier| !earlier.members.is_empty()));
        data.elsewhere = [of_claims].into_iter().chain(of_backups).collect();
        data.loss = Some(DataLoss { since: now, why });
    }
    state.data.succession = Some(succession);
}

/// Whether a StatefulSet was created recently, and after the database with this home had begun to run.
#[must_use]
pub fn may_replace(set: &SetIdentity, remembered: &RememberedSet, now: Timestamp) -> bool {
    let created = set.created.unwrap_or(now);
    created.as_second() >= remembered.since.as_second() && now.duration_since(created) <= REPLACES_WITHIN
}

/// The name of a StatefulSet that would take the place of this one without its data, if this one were deleted.
#[must_use]
pub fn empty_successor<'s>(name: &str, around: &'s Surroundings, now: Timestamp) -> Option<&'s str> {
    let is_empty_successor = |set: &&SetIdentity| {
        let nothing_known = State::new(&set.uid);
        let state = around.ledgers.get(&set.name).map_or(&nothing_known, |state| state);
        let old = predecessors(set, around).into_iter().find(|old| old.name == name);
        old.is_some_and(|old| may_replace(set, &old.remembered, now) && !is_intended(set, &old, state) && !state.data.is_cache)
    };
    let mut others = around.sets.iter().map(|set| &**set).filter(|set| set.name != name);
    others.find(is_empty_successor).map(|set| set.name.as_str())
}

/// Whether a person has allowed the empty start, or the data was moved: by a restore, by replication, or while the predecessor was stopped.
fn is_intended(set: &SetIdentity, old: &Predecessor<'_>, state: &State) -> bool {
    let (data, is_own) = (&state.data, state.set_uid == set.uid);
    let is_restored = state.content.accepted.is_some() || state.content.incomplete.is_some();
    let has_same_data = data.identity.is_some() && data.identity == old.state.data.identity;
    let was_stopped = old.remembered.stopped.is_some() && old.remembered.stopped > set.created;
    set.allowed.contains(old.name)
        || was_stopped
        || is_own && (is_restored || has_same_data || data.has_replicated || data.is_volatile)
}

/// The way to the backups of a predecessor with another name.
fn backups(namespace: &str, set: &SetIdentity, old: &Predecessor<'_>) -> Option<String> {
    let backup = old.state.content.last_good.as_ref().filter(|_| old.name != set.name)?;
    Some(format!(
        "Its newest backup is {0} of {1:.0}, and `guardian restore dump -n {namespace} {2} --of {namespace}/{3} --backup {0} --replace` restores it once a \
         policy guards {2}.",
        backup.id, backup.time, set.name, old.name
    ))
}

/// The loss ends if the StatefulSet has the old PVCs, or goes on running beside the one that has. It does not concern a later StatefulSet with the same name once those are deleted.
fn end_loss(set: &SetIdentity, around: &Surroundings, state: &mut State, now: Timestamp) {
    let Some(succession) = state.data.succession.as_ref().filter(|it| state.data.loss.is_some() && !it.claims.is_empty()) else {
        // A later loss has another cause.
        state.data.succession.iter_mut().for_each(|succession| (succession.claims, succession.has_backup) = Default::default());
        return;
    };
    let left = || succession.claims.iter().filter(|(name, uid)| around.has_claim(name, uid));
    let has_them = |set: &SetIdentity| left().any(|(name, _)| set.uses(name));
    let has_lasted = |other: &SetIdentity| other.created.is_some_and(|created| now.duration_since(created) >= ROLLBACK_WITHIN);
    let is_reached =
        |other: &SetIdentity| around.ledgers.get(&other.name).is_none_or(|state| !state.data.topology.has_lost_its_services());
    let is_over = if succession.successor == set.uid {
        around.sets.iter().any(|other| has_them(other) && has_lasted(other) && is_reached(other))
    } else {
        left().next().is_none()
    };
    if is_over || has_them(set) {
        state.data.accept();
        state.data.succession = None;
        // Leaving the empty volumes is no further loss.
        state.data.lost_volumes =
            state.answered.values().filter_map(|start| start.volume.as_deref()).map(Fingerprint::short).collect();
    }
}
