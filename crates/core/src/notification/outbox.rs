//! Remembers each problem from its first sight until its end has been posted.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::message::Report;
use super::{Absence, Observed, ends, news};
use crate::capacity::Shortage;
use crate::problem::{Kind, Problem, Severity};

/// A problem has ended when it has been absent for this long.
const ABSENT_FOR: SignedDuration = SignedDuration::from_secs(45);
/// A restart frees the memory, so it takes longer to see whether the cause is gone.
const MEMORY_ABSENT_FOR: SignedDuration = SignedDuration::from_mins(15);
/// Each pod on the disk of a node is measured within this time.
const ALL_PODS_MEASURED: SignedDuration = SignedDuration::from_secs(75);
/// The annotations of an object can have 256 KiB. Further problems wait for their turn, and the last part is kept for critical ones.
const MOST_BYTES: usize = 250_000;
const MOST_BYTES_OF_WARNINGS: usize = 225_000;
/// The most bytes that a [`Tracked`] takes in JSON.
const TRACKED_BYTES: usize = 215;

/// The problems that have been seen, and whose end has not been posted yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outbox(pub(super) BTreeMap<Key, Tracked>);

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
    u8::from(problem.severity == Severity::Critical) + u8::from(problem.is_read_only)
}

impl Outbox {
    /// Takes everything that is watched, and returns the reports that are due, the most urgent first.
    pub fn update(&mut self, all: &[&dyn Observed], now: Timestamp) -> Vec<Report> {
        let now = Timestamp::from_second(now.as_second()).unwrap_or(now);
        let by_name: BTreeMap<String, &dyn Observed> = all.iter().map(|observed| (observed.name(), *observed)).collect();
        let listed = self.see(&by_name, now);
        let mut ended = BTreeMap::new();
        for (key, tracked) in self.0.iter_mut().filter(|(key, _)| !listed.contains(key)) {
            let absence = by_name.get(key.name()).map_or(Absence::Vanished, |observed| observed.absence(&key.kind(), key.pod()));
            if tracked.miss(key, &absence, now) {
                ended.insert(key.clone(), absence);
            }
        }
        self.0.retain(|key, tracked| tracked.stage != Stage::Seen || !ended.contains_key(key));
        let mut reports = news::due(self, &by_name, now);
        reports.extend(ends::due(self, &by_name, &ended, now));
        reports
    }

    /// Notes that the receiver has accepted a report.
    pub fn posted(&mut self, report: &Report, now: Timestamp) {
        let posted = Timestamp::from_second(now.as_second()).ok();
        for (key, effect) in &report.effects {
            match (effect, self.0.get_mut(key)) {
                (Effect::Posted { level }, Some(tracked)) => {
                    *tracked = Tracked { stage: Stage::Posted, posted, level: tracked.level.max(*level), ..tracked.clone() };
                }
                (Effect::Closed, Some(tracked)) => *tracked = Tracked { posted, ..Tracked::new(tracked.since) },
                _ => drop(self.0.remove(key)),
            }
        }
    }

    /// Tracks the listed problems, and returns their keys.
    fn see(&mut self, by_name: &BTreeMap<String, &dyn Observed>, now: Timestamp) -> BTreeSet<Key> {
        let mut bytes: usize = self.0.keys().map(Key::stored_bytes).sum();
        let mut listed = BTreeSet::new();
        for (name, observed) in by_name {
            self.adopt_released(name, observed.problems(), now);
            for problem in observed.problems() {
                let limit = if problem.severity == Severity::Critical { MOST_BYTES } else { MOST_BYTES_OF_WARNINGS };
                for key in Key::all(name, problem) {
                    if !self.0.contains_key(&key) && bytes + key.stored_bytes() <= limit {
                        bytes += key.stored_bytes();
                        self.0.insert(key.clone(), Tracked::new(now));
                    }
                    self.0.get_mut(&key).into_iter().for_each(|tracked| tracked.see(problem, now));
                    listed.insert(key);
                }
            }
        }
        listed
    }

    /// Version 0.3.0 has posted an ID once, and has stored no subject. Its post counts for the first subject, so any other one is news.
    fn adopt_released(&mut self, name: &str, problems: &[Problem], now: Timestamp) {
        for problem in problems.iter().filter(|problem| problem.is_open()) {
            let id = Key::of(name, &problem.kind, None, None);
            let is_released = self.0.get(&id).is_some_and(|tracked| tracked.stage == Stage::Posted && tracked.posted.is_none());
            if is_released && let Some((tracked, key)) = self.0.remove(&id).zip(Key::all(name, problem).next()) {
                self.0.insert(key, Tracked { posted: Some(now), level: level(problem), ..tracked });
            }
        }
    }
}

impl Key {
    fn of(name: &str, kind: &Kind, pod: Option<&str>, part: Option<&str>) -> Self {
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

    fn pod(&self) -> Option<&str> {
        self.0.split(' ').nth(1).filter(|pod| !pod.is_empty())
    }

    /// The pod and the part, for people.
    pub(super) fn subject(&self) -> &str {
        self.0.split_once(' ').map_or("", |(_, subject)| subject.trim_start())
    }

    fn stored_bytes(&self) -> usize {
        self.0.len() + TRACKED_BYTES
    }
}

impl Tracked {
    const fn new(since: Timestamp) -> Self {
        Self { since, stage: Stage::Seen, absent: None, posted: None, level: 0, cause: None }
    }

    /// Whether its end has been posted.
    pub(super) fn is_closed(&self) -> bool {
        self.stage == Stage::Seen && self.posted.is_some()
    }

    fn see(&mut self, problem: &Problem, now: Timestamp) {
        if self.is_closed()
            && (problem.is_open() || problem.happened > self.posted.and_then(|at| at.checked_add(ABSENT_FOR).ok()))
        {
            *self = Self::new(now);
        }
        self.absent = None;
        if let Some(cause) = &problem.cause {
            self.cause = Some(cause.name().to_owned());
        }
        let is_warning_about_node = problem.subject.node.is_some() && problem.severity == Severity::Warning;
        let patience = if is_warning_about_node { Some(ALL_PODS_MEASURED) } else { problem.kind.patience() };
        let has_lasted = patience.is_some_and(|patience| now.duration_since(self.since) >= patience);
        if self.stage == Stage::Seen && problem.is_open() && has_lasted {
            self.stage = Stage::Due;
        }
    }

    /// Notes that it is not listed, and returns whether it is over. What nobody has been told of needs no proof of its end.
    fn miss(&mut self, key: &Key, absence: &Absence, now: Timestamp) -> bool {
        if let Absence::ReplacedBy(worse) = absence {
            self.cause = Some(worse.name().to_owned());
        }
        if self.stage != Stage::Seen && matches!(absence, Absence::NotObserved | Absence::ReplacedBy(_)) {
            self.absent = None;
            return false;
        }
        let absent = *self.absent.get_or_insert(now);
        now.duration_since(absent) >= absent_for(&key.kind(), absence)
    }
}

/// How long a problem has to be absent before it is over.
pub(super) fn absent_for(kind: &Kind, absence: &Absence) -> SignedDuration {
    let is_about_memory = matches!(kind, Kind::KilledForMemory | Kind::Shortage(Shortage::Memory));
    if is_about_memory && *absence == Absence::Ended { MEMORY_ABSENT_FOR } else { ABSENT_FOR }
}
