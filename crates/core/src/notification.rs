//! Decides which problems the controller posts, and when.
//!
//! The [`Outbox`] is stored after the receiver has accepted a message. So a problem arrives at least once, and a new leader repeats at
//! most the last message.

mod message;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::reason::Hold;
pub use message::{Change, Message};

/// How long a problem has to last if a restart can cause it, if the guardian often mends it, and if it usually ends by itself.
pub const AFTER_RESTART: SignedDuration = SignedDuration::from_mins(1);
/// See [`AFTER_RESTART`].
pub const AFTER_REPAIR: SignedDuration = SignedDuration::from_mins(5);
/// See [`AFTER_RESTART`].
pub const AFTER_WAIT: SignedDuration = SignedDuration::from_mins(30);
/// A problem has ended when it has been absent for this long.
const ABSENT_FOR: SignedDuration = SignedDuration::from_secs(45);
/// The most problems that are remembered, so that they fit into an annotation. Further ones wait for their turn.
const MOST: usize = 800;

/// A problem of a StatefulSet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// `NAMESPACE/SET/KIND`.
    pub id: String,
    /// What is wrong, without the output of scripts and without lines of logs.
    pub text: String,
    /// How long it has to last before it needs a person.
    pub patience: SignedDuration,
}

/// How long a hold has to last before it needs a person. It is `None` if a person has asked for the hold, or if nothing is wrong.
#[must_use]
pub const fn patience(hold: Hold) -> Option<SignedDuration> {
    match hold {
        Hold::OnHold | Hold::UpdateWaits | Hold::OtherBudget | Hold::NoHook | Hold::NoPolicy => None,
        Hold::NoWrites | Hold::NoFailover => Some(AFTER_RESTART),
        Hold::HeldBy
        | Hold::NoPod
        | Hold::Quorum
        | Hold::Budget
        | Hold::RuleBudget
        | Hold::Braked
        | Hold::Flapping
        | Hold::FailoverUnready
        | Hold::VolumeAttached
        | Hold::VolumeGrowing
        | Hold::VolumeReplacement
        | Hold::Exchange
        | Hold::PodPending
        | Hold::PodTerminating
        | Hold::RoleUnknown
        | Hold::MembersNotCurrent => Some(AFTER_WAIT),
        _ => Some(AFTER_REPAIR),
    }
}

/// The problems that have been seen, and whose end has not been posted yet, by their IDs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outbox(BTreeMap<String, Entry>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    since: Timestamp,
    stage: Stage,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    absent: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Stage {
    /// It may still pass by itself.
    Seen,
    Due,
    Posted,
}

impl Outbox {
    /// Takes the present problems, and returns the message that is due. A problem whose ID begins with one of `unread` does not end.
    pub fn update(&mut self, problems: &[Problem], unread: &[String], now: Timestamp) -> Option<Message> {
        let mut texts: BTreeMap<&str, &str> = BTreeMap::new();
        for problem in problems {
            texts.entry(&problem.id).or_insert(&problem.text);
            self.see(problem, now);
        }
        let is_unread = |id: &str| unread.iter().any(|prefix| id.starts_with(prefix));
        for (_, entry) in self.0.iter_mut().filter(|(id, _)| !texts.contains_key(id.as_str()) && !is_unread(id)) {
            entry.absent.get_or_insert(now);
        }
        self.0.retain(|_, entry| entry.stage != Stage::Seen || !entry.has_ended(now));
        let changes = self.0.iter().filter_map(|(id, entry)| entry.change(id, texts.get(id.as_str()).copied(), now));
        let changes: Vec<Change> = changes.collect();
        (!changes.is_empty()).then(|| Message::of(changes))
    }

    /// Notes that the receiver has accepted a message.
    pub fn posted(&mut self, message: &Message) {
        for change in &message.problems {
            if change.has_ended {
                self.0.remove(&change.id);
            } else if let Some(entry) = self.0.get_mut(&change.id) {
                entry.stage = Stage::Posted;
            }
        }
    }

    fn see(&mut self, problem: &Problem, now: Timestamp) {
        if self.0.len() >= MOST && !self.0.contains_key(&problem.id) {
            return;
        }
        let entry = self.0.entry(problem.id.clone()).or_insert(Entry { since: now, stage: Stage::Seen, absent: None });
        entry.absent = None;
        if entry.stage == Stage::Seen && now.duration_since(entry.since) >= problem.patience {
            entry.stage = Stage::Due;
        }
    }
}

impl Entry {
    fn has_ended(&self, now: Timestamp) -> bool {
        self.absent.is_some_and(|absent| now.duration_since(absent) >= ABSENT_FOR)
    }

    fn change(&self, id: &str, text: Option<&str>, now: Timestamp) -> Option<Change> {
        let has_ended = self.has_ended(now);
        let text = match (self.stage, has_ended) {
            (Stage::Due, false) => text?,
            (Stage::Due, true) => "It began and ended while no message could be delivered.",
            (Stage::Posted, true) => "It has ended.",
            _ => return None,
        };
        Some(Change { id: id.to_owned(), since: self.since, has_ended, text: text.to_owned() })
    }
}

#[cfg(test)]
mod tests;
