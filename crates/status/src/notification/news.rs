//! The reports about open problems that are due. One report has a cause with its consequences, or all problems of a node's disk.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};

use super::Observed;
use super::format::Change;
use super::message::{Report, namespace_of};
use super::tracked::{AllTracked, Effect, Key, Stage, Tracked, level};
use crate::problem::{AFTER_RESTART, Entry, Problem};

/// A critical problem is posted again after this time.
const REMINDER: SignedDuration = SignedDuration::from_hours(24);
/// The most lines of one report for the causes, and for the consequences.
const MOST_LINES: usize = 4;

/// Why a problem is posted, the weakest reason first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Reminder,
    /// It is new, has a new subject, is worse, or has happened again.
    News,
}

/// An entry of one StatefulSet, with what the outbox has about it.
struct Known<'a> {
    name: &'a str,
    observed: &'a dyn Observed,
    entry: Entry<'a>,
    outbox: &'a AllTracked,
    now: Timestamp,
}

pub(super) fn due(
    outbox: &AllTracked,
    by_name: &BTreeMap<String, &dyn Observed>,
    apart: &BTreeSet<String>,
    now: Timestamp,
) -> Vec<Report> {
    let mut groups: BTreeMap<(&str, &str, Option<&String>), Vec<Known<'_>>> = BTreeMap::new();
    for (name, observed) in by_name {
        for entry in Entry::all(observed.problems()) {
            let node = entry.causes.first().and_then(|cause| cause.subject.node.as_deref());
            let place = (node.unwrap_or(name), entry.kind.name(), apart.get(namespace_of(name)));
            groups.entry(place).or_default().push(Known { name, observed: *observed, entry, outbox, now });
        }
    }
    let due_groups = groups.into_values().filter(|group| group.iter().any(Known::is_due));
    let mut reports: Vec<Report> = due_groups.filter_map(joined).collect();
    reports.sort_by_key(|report| !report.is_critical);
    reports
}

/// The report of the most urgent StatefulSet of a group, with a line for each other one on the same disk.
fn joined(mut group: Vec<Known<'_>>) -> Option<Report> {
    group.sort_by_cached_key(|known| {
        Reverse((known.entry.problems().filter_map(|problem| known.reason(problem)).max(), known.level()))
    });
    let (first, others) = group.split_first()?;
    let mut report = first.report()?;
    for other in others.iter().filter_map(Known::report) {
        report.is_critical |= other.is_critical;
        report.changes.extend(other.changes);
        report.effects.extend(other.effects);
    }
    report.lines.extend(at_most(others.iter().map(Known::as_neighbour).collect(), 2 * MOST_LINES));
    Some(report)
}

fn reason(problem: &Problem, tracked: &Tracked, now: Timestamp) -> Option<Reason> {
    let Some(posted) = tracked.posted.filter(|_| tracked.stage == Stage::Posted) else {
        return (tracked.stage == Stage::Due).then_some(Reason::News);
    };
    let quiet_for = now.duration_since(posted);
    // The pause between the messages about a crash loop doubles each time.
    let pause = posted.duration_since(tracked.since).clamp(AFTER_RESTART, REMINDER);
    let has_happened_again = problem.happened.is_some_and(|at| posted < at && at <= now) && quiet_for >= pause;
    if level(problem) > tracked.level || has_happened_again {
        return Some(Reason::News);
    }
    (problem.severity == Severity::Error && quiet_for >= REMINDER).then_some(Reason::Reminder)
}

impl<'a> Known<'a> {
    fn tracked(&self, problem: &'a Problem) -> impl Iterator<Item = (Key, &'a Tracked)> {
        let outbox = self.outbox;
        Key::all(self.name, problem).filter_map(move |key| outbox.get(&key).map(|tracked| (key, tracked)))
    }

    fn reason(&self, problem: &'a Problem) -> Option<Reason> {
        self.tracked(problem).filter_map(|(_, tracked)| reason(problem, tracked, self.now)).max()
    }

    fn is_due(&self) -> bool {
        self.entry.problems().any(|problem| self.reason(problem).is_some())
    }

    fn level(&self) -> Option<u8> {
        self.entry.problems().map(level).max()
    }

    fn as_neighbour(&self) -> String {
        let mut line = format!("On the same disk: `{}/{}`.", self.name, self.entry.kind.name());
        let critical = self.entry.consequences.iter().filter(|effect| effect.severity == Severity::Error);
        let sentences = critical.map(|effect| effect.facts.as_str()).chain(self.entry.done());
        sentences.for_each(|sentence| line += &format!(" {sentence}"));
        line
    }

    fn is_news(&self, problem: &'a Problem) -> bool {
        self.reason(problem) == Some(Reason::News) || self.tracked(problem).any(|(_, tracked)| tracked.stage != Stage::Posted)
    }

    /// What would be due within a minute is posted now. A problem that the guardian may still mend keeps waiting.
    fn worth_posting(&self, problems: &[&'a Problem]) -> Vec<&'a Problem> {
        let is_worth = |problem: &&'a Problem| {
            problem.kind.patience() <= Some(AFTER_RESTART)
                || self.tracked(problem).any(|(_, tracked)| tracked.stage != Stage::Seen)
        };
        problems.iter().copied().filter(is_worth).collect()
    }

    fn report(&self) -> Option<Report> {
        let causes = Some(self.worth_posting(&self.entry.causes)).filter(|causes| !causes.is_empty());
        let shown = Entry {
            kind: self.entry.kind,
            causes: causes.unwrap_or_else(|| self.entry.causes.clone()),
            consequences: self.worth_posting(&self.entry.consequences),
        };
        let label = if shown.causes.iter().any(|cause| self.is_news(cause)) {
            "Problem"
        } else if shown.consequences.iter().any(|consequence| self.is_news(consequence)) {
            "Update"
        } else {
            "Still open"
        };
        let effect = |problem: &'a Problem| self.tracked(problem).map(|(key, _)| (key, Effect::Posted { level: level(problem) }));
        let is_critical = shown.severity() == Severity::Error;
        Some(Report {
            label,
            id: format!("{}/{}", self.name, shown.kind.name()),
            text: shown.causes.first()?.summary(),
            lines: self.lines(&shown),
            is_critical,
            changes: self.changes(&shown),
            effects: shown.problems().flat_map(effect).collect(),
        })
    }

    /// The lines below the first cause.
    fn lines(&self, shown: &Entry<'_>) -> Vec<String> {
        let further_causes = shown.causes.iter().skip(1).map(|cause| cause.summary());
        let consequences = shown.consequences.iter().map(|effect| format!("Also `{}`: {}", effect.kind.name(), effect.summary()));
        let mut lines = at_most(further_causes.collect(), MOST_LINES);
        lines.extend(at_most(consequences.collect(), MOST_LINES));
        lines.extend(shown.impact().map(|impact| format!("Impact: {impact}")));
        lines.extend(shown.done().map(|done| format!("Done: {done}")));
        let command = self.observed.command();
        lines.push(match shown.problems().find_map(|problem| problem.remedy.as_ref()) {
            Some(remedy) => format!("Next: {remedy} `{command}` has the details."),
            None => format!("Next: Run `{command}` for the details."),
        });
        lines
    }

    /// One element for each ID that has a reason to be posted.
    fn changes(&self, shown: &Entry<'a>) -> Vec<Change> {
        let mut by_id: BTreeMap<String, Vec<&Problem>> = BTreeMap::new();
        shown
            .problems()
            .for_each(|problem| by_id.entry(format!("{}/{}", self.name, problem.kind.name())).or_default().push(problem));
        by_id.retain(|_, problems| problems.iter().any(|problem| self.is_news(problem) || self.reason(problem).is_some()));
        let change = |(id, problems): (String, Vec<&'a Problem>)| {
            let since = problems.iter().flat_map(|problem| self.tracked(problem)).map(|(_, tracked)| tracked.since).min()?;
            let mut sentences = at_most(problems.iter().map(|problem| problem.summary()).collect(), MOST_LINES);
            sentences.extend(problems.iter().find_map(|problem| problem.done.clone()));
            sentences.extend(problems.iter().find_map(|problem| problem.remedy.clone()));
            let text = format!("{} See `{}`.", sentences.join(" "), self.observed.command());
            Some(Change { id, since, has_ended: false, text })
        };
        by_id.into_iter().filter_map(change).collect()
    }
}

fn at_most(mut lines: Vec<String>, most: usize) -> Vec<String> {
    if lines.len() > most {
        let further = lines.split_off(most - 1).len();
        lines.push(format!("There are {further} more."));
    }
    lines
}
