//! Updates the StatefulSets of a group one after the other, and a pod only while all others of the group are back. Broken pods do not wait.

use guardian_ledger::{Episode, Record, State, Turn, Verdict};
use guardian_policy::{Policy, reason};
use jiff::{SignedDuration, Timestamp};

use super::health::{self, works};
use super::order::due;
use super::password;
use super::turn::{self, Move};
use super::waits::{given_up, withheld};
use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, Next, View, later};
use crate::empty_primary::member_with_data;
use crate::observed::Observed;
use crate::observed::group::{Grant, GroupMember};
use crate::upkeep::roles;

/// No event of another StatefulSet wakes this one, so it looks again after a tenth of the time that it has waited, within these limits.
const SOONEST: SignedDuration = SignedDuration::from_secs(1);
const LATEST: SignedDuration = SignedDuration::from_secs(15);

/// A StatefulSet as the others of its group see it.
#[must_use]
pub fn group_member(observed: &Observed, policy: &Policy, ledger: &State, now: Timestamp) -> GroupMember {
    member(&View { observed, policy: Some(policy), ledger, now })
}

impl GroupMember {
    /// A StatefulSet whose ledger cannot be read. It may be updating, so it keeps a turn that was granted to it, however long ago.
    #[must_use]
    pub fn unreadable(name: &str, grant: Option<&Grant>) -> Self {
        let held = |grant: &Grant| Turn { ticket: grant.ticket, granted_by: Some(grant.uid.clone()), ..Turn::default() };
        Self {
            name: name.to_owned(),
            is_outdated: true,
            missing: Some(format!("StatefulSet {name}, whose ledger cannot be read")),
            turn: grant.filter(|grant| grant.holder == name).map(held),
            ..Self::default()
        }
    }
}

fn member(view: &View<'_>) -> GroupMember {
    let (set, policy) = (&view.observed.set, view.policy);
    let order =
        policy.and_then(|policy| policy.group.as_ref()).map_or(0, |group| group.order.min(password::AFTER_THE_PRIMARY.0 - 1));
    let has_primary =
        policy.is_some_and(|policy| roles::primary(view.observed, policy).is_some()) || roles::holder(view).is_some();
    GroupMember {
        name: set.name.clone(),
        rank: if password::has_locked_out(view) { password::AFTER_THE_PRIMARY } else { (order, has_primary) },
        is_outdated: set.revision.is_none() || is_updating(view) || view.updates().is_some() && due(view).next().is_some(),
        missing: health::missing(view),
        replica_with_data: member_with_data(view, None).filter(|_| view.ledger.data.has_only_replicas),
        turn: view.ledger.turn.clone(),
    }
}

fn is_updating(view: &View<'_>) -> bool {
    view.ledger.episodes.values().any(Episode::is_update)
}

/// The name of the group, if that has other StatefulSets.
fn name<'v>(view: &View<'v>) -> Option<&'v str> {
    let group = view.policy?.group.as_ref()?;
    (!view.observed.group.others.is_empty()).then_some(group.name.as_str())
}

/// An update that waits for a person or its window gives the turn back. One that has failed keeps it, so that the others do not follow.
fn needs_turn(view: &View<'_>) -> bool {
    let Some(settings) = view.updates() else { return false };
    let is_held = view.ledger.turn.as_ref().is_some_and(Turn::is_held);
    let has_pods = || due(view).any(|(ordinal, pod)| is_held || works(view, ordinal, pod));
    let goes_on = is_updating(view) || view.observed.set.revision.is_none() || given_up(view).is_some();
    is_held && goes_on || has_pods() && withheld(view, settings, false).is_none()
}

/// Asks for the turn, takes it, and gives it back.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let needed_in = name(view).filter(|_| needs_turn(view));
    if needed_in.is_none() && view.ledger.turn.as_ref().is_none_or(|turn| turn.is_over) {
        return;
    }
    let Move { note, change } = turn::next(&member(view), needed_in, &view.observed.group, view.now);
    if change.is_some() {
        decision.look_again(later(view.now, SOONEST));
    } else if view.ledger.turn.as_ref().is_some_and(Turn::is_awaited) {
        decision.look_again(next_look(view));
    }
    decision.upkeep.grant = change;
    decision.steps.extend(note.map(|turn| {
        let message = format!("StatefulSet {} has the turn in group {}", view.observed.set.name, turn.group);
        let record = turn.is_held().then(|| Record::new("turn", &reason::Stop::Update, Verdict::Noted, message, view.now));
        Step::Note { change: Change::Turn(Box::new(turn)), record }
    }));
}

fn next_look(view: &View<'_>) -> Timestamp {
    let waited = view.ledger.turn.as_ref().map_or(SOONEST, |turn| view.now.duration_since(turn.since));
    later(view.now, (waited / 10).clamp(SOONEST, LATEST))
}

/// Why no pod that works may be replaced yet.
pub(super) fn wait(view: &View<'_>) -> Option<Next> {
    let (group, until) = (name(view)?, next_look(view));
    let (observed, own) = (view.observed, &view.observed.set.name);
    let hold = |why: String| {
        let why = format!(
            "{why}: to update a pod without waiting, run `guardian update resume -n {} {own} --first POD`",
            observed.namespace
        );
        Next::Hold { until: Some(until), reason: reason::WaitReason::UpdateWaits, why }
    };
    if view.ledger.turn.as_ref().is_some_and(|turn| turn.is_held() && turn.group == group) {
        return missing(view)
            .map(|missing| hold(format!("StatefulSet {own} has the turn in group {group}, and waits for {missing}")));
    }
    let holder = observed.group.grant.as_ref().map(|grant| &grant.holder).filter(|holder| *holder != own);
    Some(match (holder, turn::earlier(&member(view), &observed.group)) {
        (Some(holder), _) => hold(format!("the update waits for StatefulSet {holder}, which has the turn in group {group}")),
        (None, Some(first)) => {
            hold(format!("the update waits for StatefulSet {}, which comes first in group {group}", first.name))
        }
        (None, None) => Next::Wait { until },
    })
}

/// A pod of another StatefulSet of the group that is not back, and what it lacks.
pub(super) fn missing<'v>(view: &View<'v>) -> Option<&'v str> {
    view.observed.group.others.iter().find_map(|other| other.missing.as_deref())
}

#[cfg(test)]
mod tests;
