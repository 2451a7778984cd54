//! What the command does next, and when the controller lets a parked pod go. Each step can be repeated, and depends only on the
//! ledger and the cluster, so any command can continue after any kill.

use guardian_objects::StatefulSet;
use jiff::{SignedDuration, Timestamp};

use super::facts::{Facts, Member, PodState};
use crate::ledger::{Exchange, ExchangeStage as Stage, SideName};

/// A pod that takes longer to stop may be on a lost node.
const USUAL_STOP: SignedDuration = SignedDuration::from_mins(5);

/// One step of the command.
#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    /// Write this into the ledgers.
    Record(Box<Exchange>),
    /// Give these pods the finalizer. Where there is no pod, create a placeholder.
    Hold(Vec<String>),
    /// Mark and delete these pods.
    Stop(Vec<String>),
    /// Create the new data, and compare it.
    Fill,
    /// Rename the files, and then record [`Stage::Swapped`].
    Swap,
    /// Remove the finalizer from these pods, or delete their placeholders.
    Release(Vec<String>),
    /// See that the pods run on the right data, and then record [`Stage::Done`].
    Confirm,
    /// Remove the exchange from the ledgers. It has left no files.
    Forget,
    /// Wait, for the reason in this clause.
    Wait(String),
    /// The user has not applied a release in time, and the clause says what is missing. The exchange stays as it is.
    GiveUp(String),
    /// It has ended.
    End,
}

impl Exchange {
    /// Decides the next step.
    #[must_use]
    pub fn next(&self, facts: &Facts) -> Next {
        let is_rolled_back = self.target == SideName::New && facts.not_new.is_some() && facts.not_old.is_none();
        let ours = facts.names(|member| member.state.is_ours());
        // Stopping or releasing its pod would let Kubernetes delete the only copy of the data.
        if let Some(claim) = facts.doomed_claim.as_ref().filter(|_| self.is_open() && self.side_on_volumes() == SideName::Old) {
            return Next::GiveUp(format!(
                "the PVC {claim} with the old data is being deleted, and only its pod keeps it. Do not roll back, and delete no pod. Set \
                 `persistentVolumeReclaimPolicy: Retain` in its PersistentVolume now, and bind that to a new PVC with the same name"
            ));
        }
        match self.stage {
            Stage::Awaiting => self.await_release(facts),
            Stage::Done => ours.map_or(if self.opened.is_some() { Next::End } else { Next::Forget }, Next::Release),
            // The webhook may have admitted a rollback at the last moment.
            Stage::Opening if is_rolled_back && facts.members.iter().all(|member| member.state.is_parked()) => {
                Self { opened: None, ..self.rolled_back(Stage::Swapping, facts.now) }.record()
            }
            Stage::Opening => ours.map_or(Next::Confirm, Next::Release),
            // A pod has run since the dump began, or may still do so.
            Stage::Filling if park(facts, self.since).is_some() => self.at(Stage::Parking, facts.now).record(),
            _ if is_rolled_back => self.rolled_back(self.stage_of_return(), facts.now).record(),
            _ => park(facts, self.since).unwrap_or_else(|| self.while_parked(facts)),
        }
    }

    /// Whether the user has yet to apply the release of the target.
    pub fn awaits_release(&self, facts: &Facts) -> bool {
        self.kind().changes_release() && facts.mismatch(self.target).is_some()
    }

    fn await_release(&self, facts: &Facts) -> Next {
        let is_unchanged = facts.mismatch(self.side_on_volumes()).is_none();
        // Nothing has stopped, so the exchange only has to let go of the pods.
        if self.target == self.side_on_volumes() && is_unchanged {
            return Self { since: self.opened.unwrap_or(facts.now), ..self.at(Stage::Done, facts.now) }.record();
        }
        let lacks_hold =
            |member: &Member| member.state == PodState::Free || member.state == PodState::Missing && !member.is_needed;
        if let Some(names) = facts.names(lacks_hold) {
            return Next::Hold(names);
        }
        match facts.mismatch(self.target).cloned().or_else(|| self.unfit_for_dump(facts)) {
            None if self.target == SideName::New => {
                Self { old_primary: facts.only_primary(), ..self.at(Stage::Parking, facts.now) }.record()
            }
            None => self.at(Stage::Parking, facts.now).record(),
            Some(_) if facts.now >= self.until && is_unchanged => {
                Self { target: self.side_on_volumes(), ..self.clone() }.record()
            }
            Some(why) => self.wait(facts, why),
        }
    }

    /// The dump is read from the volume of the first pod, which also gets the new data.
    fn unfit_for_dump(&self, facts: &Facts) -> Option<String> {
        if !self.kind().copies_old_data() || self.target == SideName::Old {
            return None;
        }
        if facts.doubts_data {
            return Some("the data may have been lost since the rehearsal, as `guardian status` shows".to_owned());
        }
        let first = self.old.first_pod();
        let other = facts.members.iter().find(|member| member.is_primary && member.is_needed && member.name != first);
        let other = other.map(|other| format!("{} is the primary instead of {first}, and needs a switchover", other.name));
        other.or_else(|| facts.has_failover.then(|| "a failover is in progress".to_owned()))
    }

    fn while_parked(&self, facts: &Facts) -> Next {
        let now = facts.now;
        let mismatch = facts.mismatch(self.target).cloned();
        match (self.stage, mismatch) {
            (Stage::Parking, _) if self.target == SideName::Old => self.at(Stage::Swapping, now).record(),
            (Stage::Parking, _) => self.at(Stage::Filling, now).record(),
            (Stage::Swapping, _) => Next::Swap,
            (Stage::Filling, _) if self.failure.is_some() && !self.kind().changes_release() => {
                self.turned(Stage::Swapping, now).record()
            }
            (Stage::Filling, _) if self.failure.is_some() => self.wait(facts, "the release is not rolled back".to_owned()),
            (_, Some(why)) => self.wait(facts, why),
            (Stage::Filling, None) if facts.is_filled => self.at(Stage::Swapping, now).record(),
            (Stage::Filling, None) => Next::Fill,
            (_, None) => {
                let opened = self.opened.or((self.target == SideName::New).then_some(now));
                Self { opened, ..self.at(Stage::Opening, now) }.record()
            }
        }
    }

    fn wait(&self, facts: &Facts, why: String) -> Next {
        if facts.now < self.until { Next::Wait(why) } else { Next::GiveUp(why) }
    }

    /// The stage from which the old files get back into place.
    pub(super) const fn stage_of_return(&self) -> Stage {
        match self.stage {
            Stage::Awaiting | Stage::Opening | Stage::Done => Stage::Awaiting,
            // A pod on a lost node would never be confirmed as stopped, and no file has been touched.
            Stage::Parking if self.fills == 0 => Stage::Awaiting,
            Stage::Parking => Stage::Parking,
            Stage::Filling | Stage::Swapping | Stage::Swapped => Stage::Swapping,
        }
    }

    /// Returns a copy of this exchange that enters a stage now.
    #[must_use]
    pub fn at(&self, stage: Stage, now: Timestamp) -> Self {
        Self { stage, since: now, ..self.clone() }
    }

    pub(super) fn turned(&self, stage: Stage, now: Timestamp) -> Self {
        Self { target: SideName::Old, ..self.at(stage, now) }
    }

    fn rolled_back(&self, stage: Stage, now: Timestamp) -> Self {
        let failure = self.failure.clone().or_else(|| Some("the release was rolled back during the pause".to_owned()));
        Self { failure, ..self.turned(stage, now) }
    }

    fn record(self) -> Next {
        Next::Record(Box::new(self))
    }
}

/// The next step that keeps all pods from running. The primary stops last, so that no replica takes over.
fn park(facts: &Facts, since: Timestamp) -> Option<Next> {
    let running = facts.names(|member| !member.state.is_parked())?;
    let has_replicas = facts.members.iter().any(|member| !member.is_primary && !member.state.is_parked());
    let hold = facts.names(|member| matches!(member.state, PodState::Missing | PodState::Free)).map(Next::Hold);
    let stop = || facts.names(|member| member.state == PodState::Held && !(member.is_primary && has_replicas)).map(Next::Stop);
    let is_late = facts.now.duration_since(since) > USUAL_STOP;
    let advice = if is_late { ". If a node is down for good, give it the taint `node.kubernetes.io/out-of-service`" } else { "" };
    Some(
        hold.or_else(stop)
            .unwrap_or_else(|| Next::Wait(format!("the kubelet has not confirmed the end of {}{advice}", running.join(", ")))),
    )
}

/// Whether the controller removes the finalizer from a deleted pod, so that Kubernetes can create the next one. `exchange` is the
/// newest one in the pod's ledger, and `set` its StatefulSet.
#[must_use]
pub fn releases(exchange: Option<&Exchange>, set: Option<&StatefulSet>) -> bool {
    exchange.is_none_or(|exchange| match exchange.stage {
        Stage::Done => true,
        Stage::Awaiting => set.is_some_and(|set| exchange.side_of(set) == Some(exchange.side_on_volumes())),
        _ => false,
    })
}
