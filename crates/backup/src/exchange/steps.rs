//! What the command does next, and when the controller lets a parked pod go. Each step can be repeated, and depends only on the
//! ledger and the cluster, so any command can continue after any kill.

use guardian_ledger::{Exchange, ExchangeStage as Stage, SideName};
use jiff::{SignedDuration, Timestamp};

use super::facts::{Facts, Member, PodState};
use crate::exchange::swap::first_pod;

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

/// Decides the next step.
#[must_use]
pub fn next_step(exchange: &Exchange, facts: &Facts) -> Next {
    let is_rolled_back = exchange.target == SideName::New && facts.not_new.is_some() && facts.not_old.is_none();
    let ours = facts.names(|member| member.state.is_ours());
    // Stopping or releasing its pod would let Kubernetes delete the only copy of the data.
    if let Some(claim) = facts.doomed_claim.as_ref().filter(|_| exchange.is_open() && exchange.side_on_volumes() == SideName::Old)
    {
        return Next::GiveUp(format!(
            "the PVC {claim} with the old data is being deleted, and only its pod keeps it. Do not roll back, and delete no pod. Set \
             `persistentVolumeReclaimPolicy: Retain` in its PersistentVolume now, and bind that to a new PVC with the same name"
        ));
    }
    match exchange.stage {
        Stage::Awaiting => await_release(exchange, facts),
        Stage::Done => ours.map_or(if exchange.opened.is_some() { Next::End } else { Next::Forget }, Next::Release),
        // The webhook may have admitted a rollback at the last moment.
        Stage::Opening if is_rolled_back && facts.members.iter().all(|member| member.state.is_parked()) => {
            record(Exchange { opened: None, ..rolled_back(exchange, Stage::Swapping, facts.now) })
        }
        Stage::Opening => ours.map_or(Next::Confirm, Next::Release),
        // A pod has run since the dump began, or may still do so.
        Stage::Filling if park(facts, exchange.since).is_some() => record(exchange.at(Stage::Parking, facts.now)),
        _ if is_rolled_back => record(rolled_back(exchange, stage_of_return(exchange), facts.now)),
        _ => park(facts, exchange.since).unwrap_or_else(|| while_parked(exchange, facts)),
    }
}

/// Whether the user has yet to apply the release of the target.
pub fn awaits_release(exchange: &Exchange, facts: &Facts) -> bool {
    exchange.kind().changes_release() && facts.mismatch(exchange.target).is_some()
}

fn await_release(exchange: &Exchange, facts: &Facts) -> Next {
    let is_unchanged = facts.mismatch(exchange.side_on_volumes()).is_none();
    // Nothing has stopped, so the exchange only has to let go of the pods.
    if exchange.target == exchange.side_on_volumes() && is_unchanged {
        return record(Exchange { since: exchange.opened.unwrap_or(facts.now), ..exchange.at(Stage::Done, facts.now) });
    }
    let lacks_hold = |member: &Member| member.state == PodState::Free || member.state == PodState::Missing && !member.is_needed;
    if let Some(names) = facts.names(lacks_hold) {
        return Next::Hold(names);
    }
    match facts.mismatch(exchange.target).cloned().or_else(|| unfit_for_dump(exchange, facts)) {
        None if exchange.target == SideName::New => {
            record(Exchange { old_primary: facts.only_primary(), ..exchange.at(Stage::Parking, facts.now) })
        }
        None => record(exchange.at(Stage::Parking, facts.now)),
        Some(_) if facts.now >= exchange.until && is_unchanged => {
            record(Exchange { target: exchange.side_on_volumes(), ..exchange.clone() })
        }
        Some(why) => wait(exchange, facts, why),
    }
}

/// The dump is read from the volume of the first pod, which also gets the new data.
fn unfit_for_dump(exchange: &Exchange, facts: &Facts) -> Option<String> {
    if !exchange.kind().copies_old_data() || exchange.target == SideName::Old {
        return None;
    }
    if facts.doubts_data {
        return Some("the data may have been lost since the rehearsal, as `guardian status` shows".to_owned());
    }
    let first = first_pod(&exchange.old);
    let other = facts.members.iter().find(|member| member.is_primary && member.is_needed && member.name != first);
    let other = other.map(|other| format!("{} is the primary instead of {first}, and needs a switchover", other.name));
    other.or_else(|| facts.has_failover.then(|| "a failover is in progress".to_owned()))
}

fn while_parked(exchange: &Exchange, facts: &Facts) -> Next {
    let now = facts.now;
    let mismatch = facts.mismatch(exchange.target).cloned();
    match (exchange.stage, mismatch) {
        (Stage::Parking, _) if exchange.target == SideName::Old => record(exchange.at(Stage::Swapping, now)),
        (Stage::Parking, _) => record(exchange.at(Stage::Filling, now)),
        (Stage::Swapping, _) => Next::Swap,
        (Stage::Filling, _) if exchange.failure.is_some() && !exchange.kind().changes_release() => {
            record(turned(exchange, Stage::Swapping, now))
        }
        (Stage::Filling, _) if exchange.failure.is_some() => wait(exchange, facts, "the release is not rolled back".to_owned()),
        (_, Some(why)) => wait(exchange, facts, why),
        (Stage::Filling, None) if facts.is_filled => record(exchange.at(Stage::Swapping, now)),
        (Stage::Filling, None) => Next::Fill,
        (_, None) => {
            let opened = exchange.opened.or((exchange.target == SideName::New).then_some(now));
            record(Exchange { opened, ..exchange.at(Stage::Opening, now) })
        }
    }
}

fn wait(exchange: &Exchange, facts: &Facts, why: String) -> Next {
    if facts.now < exchange.until { Next::Wait(why) } else { Next::GiveUp(why) }
}

/// The stage from which the old files get back into place.
pub(super) const fn stage_of_return(exchange: &Exchange) -> Stage {
    match exchange.stage {
        Stage::Awaiting | Stage::Opening | Stage::Done => Stage::Awaiting,
        // A pod on a lost node would never be confirmed as stopped, and no file has been touched.
        Stage::Parking if exchange.fills == 0 => Stage::Awaiting,
        Stage::Parking => Stage::Parking,
        Stage::Filling | Stage::Swapping | Stage::Swapped => Stage::Swapping,
    }
}

pub(super) fn turned(exchange: &Exchange, stage: Stage, now: Timestamp) -> Exchange {
    Exchange { target: SideName::Old, ..exchange.at(stage, now) }
}

fn rolled_back(exchange: &Exchange, stage: Stage, now: Timestamp) -> Exchange {
    let failure = exchange.failure.clone().or_else(|| Some("the release was rolled back during the pause".to_owned()));
    Exchange { failure, ..turned(exchange, stage, now) }
}

fn record(exchange: Exchange) -> Next {
    Next::Record(Box::new(exchange))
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
