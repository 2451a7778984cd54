//! Explores every order in which two controllers can act for two StatefulSets of a group. Each reads the ledgers and the ConfigMap at different
//! moments, and may die between any two steps. A StatefulSet is changed again after its first update.
//!
//! The decisions come from [`next`]. The limit for an abandoned ConfigMap is not modelled: a view is never a minute old.

use guardian_ledger::Turn;
use jiff::Timestamp;
use stateright::{Checker as _, Model, Property};

use super::{SETTLE, next};
use crate::observed::group::{Grant, GrantChange, Group, GroupMember};

/// What the model keeps of a ledger and its StatefulSet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Set {
    ticket: u8,
    granted_by: Option<u8>,
    is_over: bool,
    is_outdated: bool,
    /// Whether one of its pods is being replaced.
    is_updating: bool,
}

/// The UID, the holder and the ticket of the ConfigMap.
type Stored = Option<(u8, usize, u8)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Controller {
    Idle,
    /// It has read the other ledger for a pass over this StatefulSet.
    KnowsOther(usize, Set),
    KnowsGrant(usize, Set, Stored),
    Takes(usize, u8),
    Frees(u8),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    sets: [Set; 2],
    stored: Stored,
    created: u8,
    controllers: [Controller; 2],
    changes_left: u8,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Read(usize, usize),
    Continue(usize),
    Die(usize),
    PodIsBack(usize),
    Change(usize),
}

/// With `frees_early`, the ConfigMap is deleted without the write of the ledger, to show that the checker notices.
struct Turns {
    frees_early: bool,
}

fn member(at: usize, set: Set) -> GroupMember {
    let granted_by = set.granted_by.map(|uid| uid.to_string());
    let turn = Turn { group: "db".into(), ticket: set.ticket.into(), granted_by, is_over: set.is_over, ..Turn::default() };
    let (is_outdated, turn) = (set.is_outdated || set.is_updating, (set.ticket > 0).then_some(turn));
    GroupMember { name: at.to_string(), is_outdated, turn, ..GroupMember::default() }
}

impl Turns {
    /// Decides and writes in one step, because the ledger is written by compare-and-swap. A pass that loses does nothing.
    fn decide(&self, set: &mut Set, at: usize, other: Set, stored: Stored) -> Controller {
        let (own, now) = (member(at, *set), Timestamp::UNIX_EPOCH + SETTLE);
        let grant = stored.map(|(uid, holder, ticket)| Grant {
            uid: uid.to_string(),
            created: now,
            holder: holder.to_string(),
            ticket: ticket.into(),
        });
        let step = next(&own, own.is_outdated.then_some("db"), &Group { others: vec![member(1 - at, other)], grant }, now);
        if set.is_outdated && own.turn.is_some_and(|turn| turn.is_held()) {
            (set.is_outdated, set.is_updating) = (false, true);
        }
        if let Some(turn) = step.note.filter(|turn| !(self.frees_early && turn.is_over)) {
            (set.ticket, set.is_over) = (turn.ticket.try_into().unwrap(), turn.is_over);
            set.granted_by = turn.granted_by.map(|uid| uid.parse().unwrap());
        }
        match step.change {
            Some(GrantChange::Take { ticket, .. }) => Controller::Takes(at, ticket.try_into().unwrap()),
            Some(GrantChange::Free { uid, .. }) => Controller::Frees(uid.parse().unwrap()),
            None => Controller::Idle,
        }
    }
}

impl Model for Turns {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let sets = [Set { is_outdated: true, ..Set::default() }; 2];
        vec![World { sets, stored: None, created: 0, controllers: [Controller::Idle; 2], changes_left: 1 }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        for at in 0..2 {
            match world.controllers[at] {
                Controller::Idle => actions.extend([Action::Read(at, 0), Action::Read(at, 1)]),
                _ => actions.extend([Action::Continue(at), Action::Die(at)]),
            }
            actions.extend(world.sets[at].is_updating.then_some(Action::PodIsBack(at)));
            actions.extend((world.changes_left > 0 && !world.sets[at].is_outdated).then_some(Action::Change(at)));
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        match action {
            Action::Read(who, at) => world.controllers[who] = Controller::KnowsOther(at, world.sets[1 - at]),
            Action::Die(who) => world.controllers[who] = Controller::Idle,
            Action::PodIsBack(at) => world.sets[at].is_updating = false,
            Action::Change(at) => (world.sets[at].is_outdated, world.changes_left) = (true, world.changes_left - 1),
            Action::Continue(who) => {
                world.controllers[who] = match world.controllers[who] {
                    Controller::KnowsOther(at, other) => Controller::KnowsGrant(at, other, world.stored),
                    Controller::KnowsGrant(at, other, stored) => self.decide(&mut world.sets[at], at, other, stored),
                    Controller::Takes(at, ticket) if world.stored.is_none() => {
                        world.created += 1;
                        world.stored = Some((world.created, at, ticket));
                        Controller::Idle
                    }
                    Controller::Frees(uid) => {
                        world.stored = world.stored.filter(|(own, ..)| *own != uid);
                        Controller::Idle
                    }
                    Controller::Takes(..) | Controller::Idle => Controller::Idle,
                };
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one at a time", |_, world: &World| !world.sets.iter().all(|set| set.is_updating)),
            Property::always("one controller can finish", |model: &Self, world: &World| {
                model.frees_early || model.finishes(world)
            }),
        ]
    }
}

impl Turns {
    /// Whether a controller that is left alone updates both StatefulSets.
    fn finishes(&self, world: &World) -> bool {
        let mut world = World { controllers: [Controller::Idle; 2], ..world.clone() };
        let pass =
            |at| [Action::PodIsBack(at), Action::Read(0, at), Action::Continue(0), Action::Continue(0), Action::Continue(0)];
        [0, 1].repeat(20).into_iter().flat_map(pass).any(|action| {
            world = self.next_state(&world, action).unwrap();
            world.sets.iter().all(|set| !set.is_outdated)
        })
    }
}

#[test]
fn two_controllers_never_update_two_sets_of_a_group_at_once_and_never_get_stuck() {
    Turns { frees_early: false }.checker().spawn_bfs().join().assert_properties();
}

#[test]
fn the_checker_notices_a_turn_that_is_given_away_before_its_ledger_says_so() {
    assert!(Turns { frees_early: true }.checker().spawn_bfs().join().discovery("one at a time").is_some());
}
