//! The reports about problems that are over. The ends of a cause and its consequences make one report.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use super::format::Change;
use super::message::Report;
use super::tracked::{AllTracked, Effect, Key, Stage, Tracked};
use super::{Absence, Observed};
use crate::problem::{Problem, State};

/// An end waits this long for the other problems of its incident.
const TOGETHER_WITHIN: SignedDuration = SignedDuration::from_mins(3);
/// The most problems that one line names.
const MOST_NAMED: usize = 6;

/// The problems of one incident that somebody has been told of, or should have been.
#[derive(Default)]
struct Incident<'a> {
    ended: Vec<(&'a Key, &'a Tracked, &'a Absence)>,
    open: Vec<(&'a Key, &'a Tracked)>,
    /// The problem that the list has as ended, with its own words for that.
    closing: Option<(&'a Key, &'a Tracked, &'a Problem)>,
}

/// `ended` has the problems that have been absent for long enough.
pub(super) fn due(
    outbox: &AllTracked,
    by_name: &BTreeMap<String, &dyn Observed>,
    ended: &BTreeMap<Key, Absence>,
    now: Timestamp,
) -> Vec<Report> {
    let mut incidents: BTreeMap<String, Incident<'_>> = BTreeMap::new();
    for (name, observed) in by_name {
        for problem in observed.problems().iter().filter(|problem| problem.state == State::Ended) {
            let tracked = Key::all(name, problem).filter_map(|key| outbox.get_key_value(&key));
            for (key, tracked) in tracked.filter(|(_, tracked)| !tracked.is_closed()) {
                incidents.entry(key.id().to_owned()).or_default().closing = Some((key, tracked, problem));
            }
        }
    }
    let mut open_ids = BTreeSet::new();
    for (key, tracked) in outbox.iter().filter(|(_, tracked)| tracked.stage != Stage::Seen) {
        let id = tracked.cause.as_ref().map_or_else(|| key.id().to_owned(), |cause| format!("{}/{cause}", key.name()));
        let incident = incidents.entry(id).or_default();
        match ended.get(key) {
            Some(absence) => incident.ended.push((key, tracked, absence)),
            None if incident.closing.is_some_and(|(closing, ..)| closing == key) => {}
            None => {
                incident.open.push((key, tracked));
                open_ids.insert(key.id());
            }
        }
    }
    let due = incidents.into_iter().filter(|(_, incident)| incident.is_due(now));
    due.filter_map(|(id, incident)| incident.report(&id, &open_ids)).collect()
}

impl Incident<'_> {
    fn is_due(&self, now: Timestamp) -> bool {
        let has_waited = |(key, tracked, absence): &(&Key, &Tracked, &Absence)| {
            tracked.absent.is_some_and(|absent| now.duration_since(absent) >= tracked.absent_for(key, absence) + TOGETHER_WITHIN)
        };
        self.closing.is_some() || self.open.is_empty() || self.ended.iter().any(has_waited)
    }

    fn report(mut self, id_of_cause: &str, open_ids: &BTreeSet<&str>) -> Option<Report> {
        self.ended.sort_by_key(|(key, ..)| key.id() != id_of_cause);
        let mut report = match &self.closing {
            Some((key, tracked, problem)) => closing_report(key, tracked, problem),
            None => self.ended.first().map(|(key, tracked, absence)| heading(key, tracked, absence))?,
        };
        for (key, tracked, absence) in &self.ended {
            report.effects.push(((*key).clone(), Effect::Removed));
            // Programs know only the ID, which stays open as long as any of its subjects has the problem.
            if !open_ids.contains(key.id()) && report.changes.iter().all(|change| change.id != key.id()) {
                let text = heading(key, tracked, absence).text;
                report.changes.push(Change { id: key.id().to_owned(), since: tracked.since, has_ended: true, text });
            }
        }
        let (own, others): (Vec<&Key>, Vec<&Key>) =
            self.ended.iter().map(|(key, ..)| *key).partition(|key| key.id() == report.id);
        if self.closing.is_none() && open_ids.contains(report.id.as_str()) {
            report.label = "Partly resolved";
            report.lines.extend(listing("Ended", &own));
        }
        report.lines.extend(listing("Also ended", &others));
        let present = self.open.iter().filter(|(_, tracked)| tracked.absent.is_none());
        report.lines.extend(listing("Still open", &Vec::from_iter(present.map(|(key, _)| *key))));
        Some(report)
    }
}

fn listing(label: &str, keys: &[&Key]) -> Option<String> {
    let name = |key: &&Key| match key.subject() {
        "" => format!("`{}`", key.kind().name()),
        subject => format!("`{}` ({subject})", key.kind().name()),
    };
    let mut names: Vec<String> = keys.iter().take(MOST_NAMED).map(name).collect();
    names.extend((keys.len() > MOST_NAMED).then(|| format!("and {} more", keys.len() - MOST_NAMED)));
    (!names.is_empty()).then(|| format!("{label}: {}", names.join(", ")))
}

fn heading(key: &Key, tracked: &Tracked, absence: &Absence) -> Report {
    const UNWATCHED: &str = "No longer watched";
    let (label, text) = match absence {
        Absence::Vanished => {
            (UNWATCHED, "The StatefulSet or its policy is gone, so it is no longer watched. The problem may remain.")
        }
        Absence::Forgotten => {
            (UNWATCHED, "The ledger that recorded it was deleted, so it is no longer watched. The problem may remain.")
        }
        Absence::ShutDown => {
            (UNWATCHED, "The database is shut down, so it is no longer watched. The problem may return at its start.")
        }
        _ => ("Resolved", key.kind().end()),
    };
    let undelivered = format!("It began at {}, and no message could be delivered. {text}", tracked.since);
    let text = if tracked.stage == Stage::Due { undelivered } else { text.to_owned() };
    Report { label, id: key.id().to_owned(), text, ..Report::default() }
}

fn closing_report(key: &Key, tracked: &Tracked, problem: &Problem) -> Report {
    let change = Change { id: key.id().to_owned(), since: tracked.since, has_ended: true, text: problem.summary() };
    Report {
        label: "Resolved",
        id: change.id.clone(),
        text: change.text.clone(),
        lines: Vec::from_iter(problem.remedy.as_ref().map(|remedy| format!("Next: {remedy}"))),
        is_critical: false,
        changes: vec![change],
        effects: vec![(key.clone(), Effect::Closed)],
    }
}
