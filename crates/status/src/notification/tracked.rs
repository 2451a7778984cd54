//! What is remembered of one problem.

use std::collections::BTreeMap;

use guardian_lifecycle::capacity::Shortage;
use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::observed::Absence;
use crate::problem::{Kind, Problem};

/// A problem has ended when it has been absent for this long.
const ABSENT_FOR: SignedDuration = SignedDuration::from_secs(45);
/// A restart frees the memory, so it takes longer to see whether the cause is gone.
const MEMORY_ABSENT_FOR: SignedDuration = SignedDuration::from_mins(15);
/// A volume with little room fills and empties as the server recycles its log.
const FULL_ABSENT_FOR: SignedDuration = SignedDuration::from_mins(3);
/// The most bytes that a [`Tracked`] takes in JSON.
const TRACKED_BYTES: usize = 215;

pub(super) type AllTracked = BTreeMap<Key, Tracked>;

/// The ID of a problem, followed by its pod and by its volume, hook or step, with a space before each. Version 0.3.0 has stored only IDs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Key(String);

/// One problem of one subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Tracked {
    pub(super) since: Timestamp,
    pub(super) stage: Stage,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) absent: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) posted: Option<Timestamp>,
    /// The highest [`level`] that has been posted.
    #[serde(default)]
    pub(super) level: u8,
    /// The kind of the problem with whose end it is posted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) cause: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Stage {
    /// It may still pass by itself.
    Seen,
    Due,
    Posted,
}

/// What happens to a tracked problem when its report has been accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Posted {
        level: u8,
    },
    Removed,
    /// It is remembered while the list has it as ended, so that its end is posted only once.
    Closed,
}

/// A problem is posted again when this rises.
pub(super) fn level(problem: &Problem) -> u8 {
    u8::from(problem.severity == Severity::Error) + u8::from(problem.is_read_only)
}

impl Key {
    pub(super) fn of(name: &str, kind: &Kind, pod: Option<&str>, part: Option<&str>) -> Self {
        let text = format!("{name}/{} {} {}", kind.name(), pod.unwrap_or_default(), part.unwrap_or_default());
        Self(text.trim_end().to_owned())
    }

    /// A key for each pod of a problem, or one for the whole StatefulSet.
    pub(super) fn all<'p>(name: &'p str, problem: &'p Problem) -> impl Iterator<Item = Self> + 'p {
        let pods = problem.subject.pods.iter().map(|pod| Some(pod.as_str()));
        let whole = problem.subject.pods.is_empty().then_some(None);
        pods.chain(whole).map(move |pod| Self::of(name, &problem.kind, pod, problem.subject.part.as_deref()))
    }

    /// `NAMESPACE/SET/KIND`.
    pub(super) fn id(&self) -> &str {
        self.0.split(' ').next().unwrap_or_default()
    }

    /// `NAMESPACE/SET`.
    pub(super) fn name(&self) -> &str {
        self.id().rsplit_once('/').map_or("", |(name, _)| name)
    }

    pub(super) fn kind(&self) -> Kind {
        Kind::named(self.id().rsplit('/').next().unwrap_or_default())
    }

    pub(super) fn pod(&self) -> Option<&str> {
        self.0.split(' ').nth(1).filter(|pod| !pod.is_empty())
    }

    /// The pod and the part, for people.
    pub(super) fn subject(&self) -> &str {
        self.0.split_once(' ').map_or("", |(_, subject)| subject.trim_start())
    }

    pub(super) fn stored_bytes(&self) -> usize {
        self.0.len() + TRACKED_BYTES
    }
}

impl Tracked {
    pub(super) const fn new(since: Timestamp) -> Self {
        Self { since, stage: Stage::Seen, absent: None, posted: None, level: 0, cause: None }
    }

    /// Whether its end has been posted.
    pub(super) fn is_closed(&self) -> bool {
        self.stage == Stage::Seen && self.posted.is_some()
    }

    pub(super) fn see(&mut self, problem: &Problem, now: Timestamp) {
        if self.is_closed()
            && (problem.is_open() || problem.happened > self.posted.and_then(|at| at.checked_add(ABSENT_FOR).ok()))
        {
            *self = Self::new(now);
        }
        self.absent = None;
        if let Some(cause) = &problem.cause {
            self.cause = Some(cause.name().to_owned());
        }
        let has_lasted = problem.patience().is_some_and(|patience| now.duration_since(self.since) >= patience);
        if self.stage == Stage::Seen && problem.is_open() && has_lasted {
            self.stage = Stage::Due;
        }
    }

    /// Notes that it is not listed, and returns whether it is over. What nobody has been told of needs no proof of its end.
    pub(super) fn miss(&mut self, key: &Key, absence: &Absence, now: Timestamp) -> bool {
        if let Absence::ReplacedBy(worse) = absence {
            self.cause = Some(worse.name().to_owned());
        }
        if self.stage != Stage::Seen && matches!(absence, Absence::NotObserved | Absence::ReplacedBy(_)) {
            self.absent = None;
            return false;
        }
        let absent = *self.absent.get_or_insert(now);
        now.duration_since(absent) >= self.absent_for(key, absence)
    }

    /// How long it has to be absent before it is over. A warning about memory that a kill has followed has waited with that kill.
    pub(super) fn absent_for(&self, key: &Key, absence: &Absence) -> SignedDuration {
        match (key.kind(), absence) {
            (Kind::Shortage(Shortage::Memory), Absence::Ended) if self.cause.is_none() => MEMORY_ABSENT_FOR,
            (Kind::Shortage(Shortage::VolumeFull), Absence::Ended) => FULL_ABSENT_FOR,
            _ => ABSENT_FOR,
        }
    }
}
