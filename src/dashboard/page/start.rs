//! The start page: a table of all StatefulSets.

use std::collections::BTreeMap;

use guardian_ledger::Episode;
use guardian_objects::quantity::counted;
use guardian_status::problem::{Entry, Problem};
use guardian_status::{Phase, SetSummary};
use jiff::Timestamp;
use maud::{Html, html};

use super::table::{self, Cell, cell, name};
use super::words::{self, Tone};
use crate::dashboard::view::View;
use crate::watched::Scope;

/// Maximum number of rows. A row has about 1.5 kB, and after a change the whole table is sent to each viewer: 750 kB.
const ROWS: usize = 500;
/// Maximum number of pods shown in a row.
const CHIPS: usize = 9;
/// Maximum number of problems above the table, and of the texts of each.
const PROBLEMS: usize = 20;
const CAUSES: usize = 2;
/// Maximum number of operations in progress shown in a row.
const EPISODES: usize = 3;

/// The number of StatefulSets by state, and their problems.
pub(super) fn summary(view: &View, base: &str) -> Html {
    let troubled = view.sets.iter().map(|set| (set, set.problems(view.at)));
    let troubled: Vec<(&SetSummary, Vec<Problem>)> =
        troubled.filter(|(_, problems)| problems.iter().any(Problem::is_open)).collect();
    let mut states: BTreeMap<String, usize> = BTreeMap::new();
    view.sets.iter().for_each(|set| *states.entry(format!("{:?}", set.guard.state)).or_default() += 1);
    let count = |is: fn(&SetSummary) -> bool| view.sets.iter().filter(|set| is(set)).count();
    let rest = [
        ("with problems", troubled.len()),
        ("not fully ready", count(|set| set.object.ready_replicas() < set.object.replicas())),
        ("with operations in progress", count(is_busy)),
        ("on hold", count(|set| set.hold().is_some())),
    ];
    html! {
        @if view.settled {
            ul.summary aria-label="Summary" {
                li { b.num { (view.sets.len()) } @if view.sets.len() == 1 { " StatefulSet" } @else { " StatefulSets" } }
                @for (state, n) in &states { li { b.num { (n) } " " (state) } }
                @for (words, n) in rest.iter().filter(|(_, n)| *n > 0) { li { b.num { (n) } " " (words) } }
            }
            (problems(&troubled, view.scope == Scope::Enabled, base))
        }
    }
}

/// One line for each cause, the critical ones first.
fn problems(troubled: &[(&SetSummary, Vec<Problem>)], all: bool, base: &str) -> Html {
    let mut entries = Vec::new();
    troubled.iter().for_each(|(set, problems)| entries.extend(Entry::all(problems).into_iter().map(|entry| (*set, entry))));
    entries.sort_by_key(|(_, entry)| entry.severity());
    html! {
        @if !entries.is_empty() {
            ul.problems aria-label="Problems" {
                @for (set, entry) in entries.iter().take(PROBLEMS) {
                    li {
                        span { (link(set, all, base)) }
                        span { (words::problem(entry)) }
                        span {
                            @for cause in entry.causes.iter().take(CAUSES) { (words::prose(&cause.summary())) " " }
                            span.muted { (entry.impact().unwrap_or_default()) }
                        }
                    }
                }
            }
            @if entries.len() > PROBLEMS { p.sub { "The table marks the StatefulSets with the other " (entries.len() - PROBLEMS) " problems." } }
        }
    }
}

fn link(set: &SetSummary, all: bool, base: &str) -> Html {
    let address = format!("{base}sets/{}/{}", set.namespace.name, set.name());
    html! { @if all { span.muted { (set.namespace.name) "/" } } a href=(address) { (set.name()) } }
}

fn is_busy(set: &SetSummary) -> bool {
    let has_episodes = set.ledger().is_some_and(|ledger| !ledger.state.episodes.is_empty());
    has_episodes || set.operations().iter().any(|operation| operation.phase != Phase::Done)
}

/// The table.
pub(super) fn sets(view: &View, base: &str) -> Html {
    let all = view.scope == Scope::Enabled;
    let columns = ["StatefulSet", "State", "Ready", "Pods", "Policy", "Proven backup", "Last failure", "In progress"];
    html! {
        @if view.sets.is_empty() {
            p.empty { @if view.settled { "There is no StatefulSet here." } @else { "Loading." } }
        } @else {
            table.stacks role="table" aria-label="StatefulSets" {
                (table::content(columns, view.sets.iter().take(ROWS).map(|set| row(set, all, base, view.at))))
            }
            @if view.sets.len() > ROWS {
                p.sub { "and " (view.sets.len() - ROWS) " more that are not shown: select a namespace with -n" }
            }
        }
    }
}

fn row(set: &SetSummary, all: bool, base: &str, now: Timestamp) -> [Cell; 8] {
    [
        name(link(set, all, base)),
        cell(state(set, now)),
        cell(words::ready(set)),
        cell(chips(set)),
        cell(policy(set)),
        cell(proven_backup(set)),
        cell(last_failure(set)),
        cell(going_on(set)),
    ]
}

/// The state, the number of problems, and whether the StatefulSet is on hold.
fn state(set: &SetSummary, now: Timestamp) -> Html {
    let problems = set.problems(now);
    let entries = Entry::all(&problems);
    let worst = entries.iter().map(Entry::severity).min();
    html! {
        div.badges {
            (words::state(set))
            @if let Some(worst) = worst { (words::badge(words::severity(worst), &counted(entries.len(), "problem"))) }
            @if let Some(reason) = set.hold() { span.badge.wait title=(reason) { (words::mark(Tone::Wait)) "on hold" } }
        }
    }
}

fn chips(set: &SetSummary) -> Html {
    html! {
        @if set.pods.is_empty() { span.muted { "-" } } @else {
            span.chips {
                @for pod in set.pods.iter().take(CHIPS) { (words::chip(pod)) }
                @if set.pods.len() > CHIPS { span.muted { "and " (set.pods.len() - CHIPS) " more" } }
            }
        }
    }
}

/// The policy's name and revision. Two revisions if the one in force is not the one that was written.
pub(super) fn policy(set: &SetSummary) -> Html {
    html! {
        @match set.policy() {
            None => span.muted { "-" },
            Some(name) => {
                span { (name) }
                span.revisions {
                    @match (set.written(), set.in_force()) {
                        (Some(written), Some(force)) if written != force => {
                            (words::revision(written)) span aria-label="pending" { " \u{2192} " } (words::revision(force))
                        }
                        (Some(one), _) | (None, Some(one)) => (words::revision(one)),
                        (None, None) => {}
                    }
                }
            }
        }
    }
}

/// When a backup was last restored in a proof.
fn proven_backup(set: &SetSummary) -> Html {
    html! {
        @match set.proof() {
            None => span.muted { "-" },
            Some(proof) => {
                @match proof.succeeded {
                    Some(at) => div.what { (words::age(at)) },
                    None => span.muted { "not yet" },
                }
                @if proof.failed { div.badges { (words::badge(Tone::Bad, "last proof failed")) } }
            }
        }
    }
}

fn last_failure(set: &SetSummary) -> Html {
    html! {
        @match set.last_failure() {
            None => span.muted { "-" },
            Some(last) => {
                div.what { (last.pod) " " b { (last.reason) } }
                div.sub { (words::age(last.at)) @if let Some(outcome) = guardian_status::outcome(last) { ", " (outcome) } }
            }
        }
    }
}

fn going_on(set: &SetSummary) -> Html {
    let operations = set.operations();
    let open = set.ledger().into_iter().flat_map(|ledger| ledger.state.episodes.values());
    let open: Vec<&Episode> =
        open.filter(|episode| operations.iter().all(|operation| operation.name != episode.scenario)).collect();
    html! {
        @if open.is_empty() && operations.is_empty() { span.muted { "-" } }
        @for operation in &operations {
            div.badges { (words::badge(words::phase(operation.phase), operation.name)) }
            div.sub { (operation.says) }
        }
        @for episode in open.iter().take(EPISODES) {
            div.what { @if !episode.pod.is_empty() { (episode.pod) " " } b { (episode.hook) } }
            div.sub {
                (episode.reason) ", "
                @match episode.next {
                    Some(next) => { "attempt " (episode.attempts + 1) ", " (words::age(next)) }
                    None => { "attempt " (episode.attempts) }
                }
            }
        }
        @if open.len() > EPISODES { div.muted { "and " (open.len() - EPISODES) " more" } }
    }
}
