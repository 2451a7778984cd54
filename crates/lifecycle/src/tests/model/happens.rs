//! What can happen next.

use std::sync::Arc;

use super::outage::LIES;
use super::world::{Condition, Guardian, Id, Member, Phase, Place, Stage, World};

/// One event. Controllers and pods are given by their number.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    /// A controller sees the pods as they are.
    Watch(usize),
    /// The same for the volumes.
    WatchVolumes(usize),
    /// It reads the ledger and decides.
    Pass(usize),
    Save(usize),
    HandOver(usize),
    Evict(usize),
    /// A pod that waits is told to start.
    Tell(usize, (Place, u8)),
    /// The runner is asked for a run.
    Exec(usize, Id),
    Succeeds(Id, Place),
    RunsAgain(usize),
    /// The application of a pod that was told to start runs.
    Begins(usize),
    Goes(usize),
    IsMade(usize),
    /// There is nothing to do: time passes until a controller wants to decide again.
    Wait,
    Stops(usize),
    IsDeleted(usize),
    Fails(Id, Place),
    /// `position` says this, whatever the data.
    Lies(Id, Place, u8),
    /// The volume of a pod that is gone is deleted.
    LosesVolume(usize),
    Dies(usize),
    /// The ledger is written, but the controller does not learn of it.
    SavesUnheard(usize),
    /// Its connection to a runner is cut, or cannot be established.
    IsCut(usize, Id),
    Delay,
}

/// How many faults may still happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Faults {
    /// Total of all of the following.
    pub(super) all: u8,
    /// A container ends.
    pub(super) stops: u8,
    /// A pod is deleted.
    pub(super) deletions: u8,
    /// A hook fails.
    pub(super) failures: u8,
    /// A controller dies and another one starts in its place, its connection to a runner is cut, or the answer to its write is lost.
    pub(super) losses: u8,
    /// More time passes than any controller waits for.
    pub(super) delays: u8,
    /// A volume is lost.
    pub(super) volumes: u8,
    /// A `position` hook lies.
    pub(super) lies: u8,
}

impl Faults {
    pub(super) const NONE: Self = Self { all: 0, stops: 0, deletions: 0, failures: 0, losses: 0, delays: 0, volumes: 0, lies: 0 };

    /// Counts the action, if it is a fault.
    pub(super) fn take(&mut self, action: &Action) {
        let left = match action {
            Action::Stops(_) => &mut self.stops,
            Action::IsDeleted(_) => &mut self.deletions,
            Action::Fails(..) => &mut self.failures,
            Action::Dies(_) | Action::SavesUnheard(_) | Action::IsCut(..) => &mut self.losses,
            Action::Delay => &mut self.delays,
            Action::LosesVolume(_) => &mut self.volumes,
            Action::Lies(..) => &mut self.lies,
            Action::Watch(_)
            | Action::WatchVolumes(_)
            | Action::Tell(..)
            | Action::Begins(_)
            | Action::Pass(_)
            | Action::Save(_)
            | Action::HandOver(_)
            | Action::Evict(_)
            | Action::Exec(..)
            | Action::Succeeds(..)
            | Action::RunsAgain(_)
            | Action::Goes(_)
            | Action::IsMade(_)
            | Action::Wait => return,
        };
        *left -= 1;
        self.all -= 1;
    }
}

impl World {
    /// Adds the faults that are possible now.
    pub(super) fn faults(&self, next: &mut Vec<Action>) {
        let Faults { all, stops, deletions, failures, losses, delays, volumes, lies } = self.left;
        if all == 0 {
            return;
        }
        let is_up = |member: &Member| matches!(member.is, Condition::Runs | Condition::Prepares | Condition::Enters);
        for (n, _) in self.members.iter().enumerate().filter(|(_, member)| is_up(member)) {
            next.extend((stops > 0).then_some(Action::Stops(n)));
            next.extend((deletions > 0).then_some(Action::IsDeleted(n)));
        }
        for (n, data) in self.data.iter().enumerate().filter(|_| volumes > 0) {
            let can_go = self.members[n].is == Condition::Gone && data.volume.is_some();
            next.extend(can_go.then_some(Action::LosesVolume(n)));
        }
        for ((id, place), _) in self.claims.iter().filter(|(_, claim)| claim.end.is_none()) {
            next.extend((failures > 0).then(|| Action::Fails(Arc::clone(id), *place)));
            let lies = LIES.iter().filter(|_| lies > 0 && id.starts_with("position-"));
            next.extend(lies.map(|lie| Action::Lies(Arc::clone(id), *place, *lie)));
        }
        for (n, guardian) in self.guardians.iter().enumerate().filter(|_| losses > 0) {
            next.extend(guardian.has_something_to_lose().then_some(Action::Dies(n)));
            let is_to_save = matches!(guardian.phase, Phase::Decided { is_newest: true, .. });
            next.extend(is_to_save.then_some(Action::SavesUnheard(n)));
            let connected = guardian.jobs.iter().filter(|(_, job)| !matches!(job.stage, Stage::Ended(_)));
            next.extend(connected.map(|(id, _)| Action::IsCut(n, Arc::clone(id))));
        }
        let is_waited_for =
            !self.book.state.episodes.is_empty() || self.guardians.iter().any(|guardian| guardian.phase != Phase::Idle);
        next.extend((delays > 0 && is_waited_for).then_some(Action::Delay));
    }
}

impl Guardian {
    fn has_something_to_lose(&self) -> bool {
        !self.jobs.is_empty() || self.tells().next().is_some() || self.phase != Phase::Idle
    }
}
