//! Remembers each problem from its first sight until its end has been posted.

use std::collections::{BTreeMap, BTreeSet};

use guardian_policy::finding::Severity;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::message::Report;
use super::observed::{Absence, Observed};
use super::tracked::{AllTracked, Effect, Key, Stage, Tracked, level};
use super::{ends, news};
use crate::problem::{AFTER_WAIT, Kind, Problem, State};

/// The annotations of an object can have 256 KiB. Further problems wait for their turn, and the less urgent ones leave room for the others.
const MOST_BYTES: usize = 250_000;
const MOST_BYTES_OF_WARNINGS: usize = 200_000;
const MOST_BYTES_OF_WAITS: usize = 100_000;

/// The problems that have been seen, and whose end has not been posted yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outbox(AllTracked);

/// The problem that the outbox has no room for others.
struct Overflow(Vec<Problem>);

impl Overflow {
    fn of(untracked: usize) -> Self {
        let text = format!("There are too many problems, so {untracked} of them are not posted");
        Self(Vec::from_iter((untracked > 0).then(|| Problem::new(Kind::TooManyProblems, text))))
    }
}

impl Observed for Overflow {
    fn name(&self) -> String {
        "stateful-guardian/notifications".to_owned()
    }

    fn command(&self) -> String {
        "guardian status -A".to_owned()
    }

    fn problems(&self) -> &[Problem] {
        &self.0
    }

    fn absence(&self, _: &Kind, _: Option<&str>, _: Timestamp) -> Absence {
        Absence::Ended
    }
}

/// Up to which size of the outbox a problem is added.
fn room_for(problem: &Problem) -> usize {
    match problem.severity {
        _ if problem.kind == Kind::TooManyProblems => usize::MAX,
        Severity::Error => MOST_BYTES,
        _ if problem.kind.patience() == Some(AFTER_WAIT) => MOST_BYTES_OF_WAITS,
        _ => MOST_BYTES_OF_WARNINGS,
    }
}

impl Outbox {
    /// Takes everything that is watched, and returns the reports that are due, the most urgent first.
    pub fn update(&mut self, all: &[&dyn Observed], now: Timestamp) -> Vec<Report> {
        self.update_apart(all, &BTreeSet::new(), now)
    }

    /// Like [`Self::update`], but a report about one of the namespaces in `apart` names no other namespace.
    pub fn update_apart(&mut self, all: &[&dyn Observed], apart: &BTreeSet<String>, now: Timestamp) -> Vec<Report> {
        let now = Timestamp::from_second(now.as_second()).unwrap_or(now);
        let mut by_name: BTreeMap<String, &dyn Observed> = all.iter().map(|observed| (observed.name(), *observed)).collect();
        let mut listed = self.see(&by_name, now);
        let overflow = Overflow::of(listed.iter().filter(|key| !self.0.contains_key(key)).count());
        listed.extend(self.see(&[(overflow.name(), &overflow as &dyn Observed)].into(), now));
        by_name.insert(overflow.name(), &overflow);
        let mut ended = BTreeMap::new();
        for (key, tracked) in self.0.iter_mut().filter(|(key, _)| !listed.contains(key)) {
            let ask = |observed: &&dyn Observed| observed.absence(&key.kind(), key.pod(), tracked.since);
            let absence = by_name.get(key.name()).map_or(Absence::Vanished, ask);
            if tracked.miss(key, &absence, now) {
                ended.insert(key.clone(), absence);
            }
        }
        self.0.retain(|key, tracked| tracked.stage != Stage::Seen || !ended.contains_key(key));
        let mut reports = news::due(&self.0, &by_name, apart, now);
        reports.extend(ends::due(&self.0, &by_name, &ended, now));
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
            for problem in observed.problems().iter().filter(|problem| problem.state != State::NotObserved) {
                for key in Key::all(name, problem) {
                    if !self.0.contains_key(&key) && bytes + key.stored_bytes() <= room_for(problem) {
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
