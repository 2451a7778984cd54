//! Gives the turn to one StatefulSet of a group at a time, also while two controllers both believe that they lead.
//!
//! Separate ledgers cannot exclude each other, so the turn passes through one ConfigMap:
//!
//! 1. The ledger notes a request, with a new ticket.
//! 2. The ConfigMap is created for that ticket, which succeeds only if none exists.
//! 3. The ledger notes that it has the turn. Only such a ledger begins to replace a pod that works.
//! 4. The ledger notes that the request is over. Only then may the ConfigMap be deleted, and by anyone.

use guardian_ledger::Turn;
use jiff::{SignedDuration, Timestamp};

use crate::driver::view::later;
use crate::observed::group::{Grant, GrantChange, Group, GroupMember};

/// Helm and kubectl write the StatefulSets of a release one after the other, so the first one waits this long for the others.
const SETTLE: SignedDuration = SignedDuration::from_secs(5);
/// After this time, a ConfigMap is deleted whose StatefulSet is gone, has left the group or has lost its ledger.
const ABANDONED: SignedDuration = SignedDuration::from_secs(60);

/// What a StatefulSet does next. The ledger is written first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Move {
    pub(crate) note: Option<Turn>,
    pub(crate) change: Option<GrantChange>,
}

/// `needed_in` is the name of the group, while the StatefulSet needs its turn.
pub(crate) fn next(own: &GroupMember, needed_in: Option<&str>, group: &Group, now: Timestamp) -> Move {
    let note = |turn| Move { note: Some(turn), change: None };
    let Some(turn) = own.turn.as_ref().filter(|turn| !turn.is_over) else {
        let ticket = own.turn.as_ref().map_or(0, |turn| turn.ticket).saturating_add(1);
        return needed_in
            .map(|name| note(Turn { group: name.to_owned(), ticket, since: now, ..Turn::default() }))
            .unwrap_or_default();
    };
    let free = |uid: &String| GrantChange::Free { group: turn.group.clone(), uid: uid.clone() };
    if needed_in != Some(&turn.group) {
        return Move { change: turn.granted_by.as_ref().map(free), ..note(Turn { is_over: true, ..turn.clone() }) };
    }
    let change = match &group.grant {
        _ if turn.is_held() => None,
        Some(grant) if (&grant.holder, grant.ticket) == (&own.name, turn.ticket) => {
            return note(Turn { granted_by: Some(grant.uid.clone()), ..turn.clone() });
        }
        Some(grant) => is_abandoned(grant, own, group, now).then(|| free(&grant.uid)),
        None if now.duration_since(turn.since).abs() < SETTLE || earlier(own, group).is_some() => None,
        None => Some(GrantChange::Take { group: turn.group.clone(), ticket: turn.ticket }),
    };
    Move { note: None, change }
}

/// The StatefulSet that has to be updated before this one.
pub(super) fn earlier<'g>(own: &GroupMember, group: &'g Group) -> Option<&'g GroupMember> {
    let outdated = group.others.iter().filter(|other| other.is_outdated);
    outdated.min_by_key(|other| (other.rank, &other.name)).filter(|first| (first.rank, &first.name) < (own.rank, &own.name))
}

/// A request that is over stays over, so an outdated view of the holder's ledger can only delay this.
fn is_abandoned(grant: &Grant, own: &GroupMember, group: &Group, now: Timestamp) -> bool {
    let holder = group.others.iter().chain([own]).find(|member| member.name == grant.holder);
    match holder.and_then(|holder| holder.turn.as_ref()) {
        Some(turn) if turn.ticket == grant.ticket => turn.is_over,
        Some(turn) if turn.ticket > grant.ticket => true,
        _ => now >= later(grant.created, ABANDONED),
    }
}

#[cfg(test)]
mod model;
