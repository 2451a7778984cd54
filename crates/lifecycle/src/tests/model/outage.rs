//! An outage of the whole cluster: what the volumes hold, and who starts first. The controllers learn of it only what `position` says.

use std::sync::Arc;

use stateright::Model as _;

use super::world::{Condition, End, Guardian, Id, Member, PODS, Place, World};
use super::{Broken, Guarding};
use crate::{MayStart, entry, facts};

/// How new the data of each pod is at first.
pub(super) const POSITIONS: [u8; PODS] = [7, 9, 8];
/// The position of every pod once it runs, and the lie that hurts most.
const NEWEST: u8 = 9;
/// A lie that cannot be compared with what the others say.
const OTHER_HISTORY: u8 = 10;
/// The lies that a `position` hook may tell.
pub(super) const LIES: [u8; 2] = [NEWEST, OTHER_HISTORY];

/// The volume of an ordinal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Data {
    /// When it was created; `None` if it is lost.
    pub(super) volume: Option<u32>,
    /// How new its data is; 0 if it has none.
    pub(super) position: u8,
    /// What `position` has said since the application last ran.
    pub(super) said: Option<u8>,
    /// Whether `restart` has succeeded, and no pod has started since: the application starts a cluster instead of looking for one.
    pub(super) is_first: bool,
}

/// What has become of a message that tells a pod to start.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Told {
    /// It is on its way.
    Underway {
        /// Whether it counts only while another pod runs.
        needs_peer: bool,
        /// The run that it follows: it counts only in the same run of the init container.
        after: Option<Id>,
    },
    Arrived,
}

/// What must never happen when a pod is let in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Wrong {
    /// No pod runs, and it was not chosen.
    Unseeded,
    /// It starts a cluster beside another one.
    Second,
    /// It starts the cluster, and another pod has newer data, or was not asked.
    Older,
    /// The controller has not seen its volume's claim.
    Unclaimed,
}

/// What `position` prints.
pub(super) fn printed(position: u8) -> String {
    match position {
        0 => "none".to_owned(),
        OTHER_HISTORY => "other 1".to_owned(),
        _ => format!("one {position}"),
    }
}

impl Guarding {
    /// All pods are gone at once: deleted, or with their nodes. The controllers have not noticed yet.
    pub(super) fn fallen(mut self, how: Condition) -> Self {
        self.first.members.iter_mut().for_each(|member| member.is = how);
        self
    }

    /// The same once every pod has said how new its data is: the next decision is which one starts first. Then this number of controllers go on.
    pub(super) fn asked(self, controllers: usize) -> Self {
        let has_answers = |world: &World| world.book.state.restart.as_ref().is_some_and(|restart| restart.answers.len() == PODS);
        let mut model = self.until(has_answers);
        let guardian = Guardian::new(model.first.members, model.first.data.map(|data| data.volume));
        model.first.guardians = vec![guardian; controllers];
        model
    }

    /// The same once a pod is chosen: two controllers are about to tell it that it may start.
    pub(super) fn chosen(self) -> Self {
        let mut model = self.until(|world| world.guardians[0].tells().next().is_some());
        model.first.guardians.extend_from_within(..);
        model
    }

    /// Things go on in one of their orders until this is so.
    fn until(mut self, is_so: impl Fn(&World) -> bool) -> Self {
        while !is_so(&self.first) {
            let mut next = Vec::new();
            self.progress(&self.first, &mut next);
            self.first = next.into_iter().find_map(|action| self.next_state(&self.first, action)).unwrap();
        }
        self
    }

    /// Whether pods wait in their init containers until a controller lets them in.
    pub(super) fn waits_to_start(&self) -> bool {
        self.policy.hooks.position.is_some()
    }

    /// Has the pods told that may start, each once. Returns whether there are any.
    pub(super) fn lets_in(&self, world: &mut World, n: usize) -> bool {
        let (observed, policy, state) = (self.observed(&world.guardians[n]), Some(&self.policy), Arc::clone(&world.book.state));
        let before = world.guardians[n].told.len();
        for (ordinal, pod) in &observed.pods {
            let Some(init) = &pod.init else { continue };
            let (needs_peer, after) = match entry(&observed, policy, &state, *ordinal) {
                MayStart::No | MayStart::AfterFailover if self.broken != Some(Broken::Doors) => continue,
                MayStart::AfterRun(run_id) if self.broken != Some(Broken::Lives) => (false, Some(Id::from(run_id))),
                entry => (entry == MayStart::AfterPeerAnswers, None),
            };
            let is_seen = facts(&observed, policy, &state, *ordinal).is_some() || self.broken == Some(Broken::Volumes);
            let place = super::place(&pod.uid);
            // No other controller hears it.
            if is_seen && world.waits(place) && (!needs_peer || world.has_peer()) {
                let run = (place, u8::try_from(init.restarts).unwrap());
                world.guardians[n].told.entry(run).or_insert(Told::Underway { needs_peer, after });
            }
        }
        world.guardians[n].told.len() > before
    }
}

impl Guardian {
    /// The messages that are on their way.
    pub(super) fn tells(&self) -> impl Iterator<Item = (Place, u8)> {
        self.told.iter().filter(|(_, told)| **told != Told::Arrived).map(|(run, _)| *run)
    }

    /// It sees the pods as they are.
    pub(super) fn watch(&mut self, members: &[Member; PODS]) {
        self.view = *members;
        self.told.retain(|((ordinal, generation), inits), _| {
            let member = members[usize::from(*ordinal)];
            member.is == Condition::Prepares && (member.generation, member.inits) == (*generation, *inits)
        });
    }
}

impl World {
    /// Whether the runner of an application answers.
    fn has_peer(&self) -> bool {
        self.members.iter().any(Member::runs)
    }

    /// Whether this pod waits in its init container, in whatever run of it.
    fn waits(&self, (ordinal, generation): Place) -> bool {
        let member = &self.members[usize::from(ordinal)];
        member.generation == generation && member.is == Condition::Prepares
    }

    /// A message arrives, if its pod still waits.
    pub(super) fn hears(&mut self, n: usize, run: (Place, u8)) {
        let Some(Told::Underway { needs_peer, after }) = self.guardians[n].told.remove(&run) else { return };
        let inits = self.members[usize::from(run.0.0)].inits;
        let is_refused = after.is_some_and(|id| self.claims.get(&(id, run.0)).is_none_or(|claim| claim.inits != inits));
        if !self.waits(run.0) || needs_peer && !self.has_peer() || is_refused {
            return;
        }
        self.guardians[n].told.insert(run, Told::Arrived);
        let at = usize::from(run.0.0);
        let is_seen = self.guardians[n].volumes[at].is_some();
        self.wrong = self.wrong.or(if is_seen { self.wrong_start(at) } else { Some(Wrong::Unclaimed) });
        if self.has_peer() {
            self.data.iter_mut().for_each(|data| data.is_first = false);
        }
        self.stops(at, Condition::Enters);
        (self.data[at].position, self.data[at].said) = (NEWEST, None);
    }

    /// What is wrong if this pod starts now.
    fn wrong_start(&self, at: usize) -> Option<Wrong> {
        if !self.data[at].is_first {
            return (!self.has_peer()).then_some(Wrong::Unseeded);
        }
        let is_another = |(n, member): (usize, &Member)| n != at && (member.runs() || member.is == Condition::Enters);
        if self.members.iter().enumerate().any(is_another) {
            return Some(Wrong::Second);
        }
        let said = self.data[at].said;
        let is_newer = |data: &Data| data.said.is_none() || data.said > said || data.said == Some(OTHER_HISTORY);
        let mut others = self.data.iter().enumerate().filter(|(n, data)| *n != at && data.volume.is_some() && data.position > 0);
        // After it has run alone, no other pod can have anything newer.
        (said.is_some() && others.any(|(_, data)| is_newer(data))).then_some(Wrong::Older)
    }

    /// The hook has succeeded. What it has done or said stays with the volume.
    pub(super) fn succeeds(&mut self, id: &Id, place: Place) {
        let data = &mut self.data[usize::from(place.0)];
        if id.starts_with("position-") {
            let position = data.position;
            return self.says(id, place, position);
        }
        data.is_first |= id.starts_with("restart-");
        self.end(id, place, End::Succeeded);
    }

    pub(super) fn says(&mut self, id: &Id, place: Place, position: u8) {
        self.data[usize::from(place.0)].said = Some(position);
        self.end(id, place, End::Says(position));
    }
}
