//! The page of a StatefulSet.

use guardian_admission::guard_status::{Change, GuardStatus};
use guardian_ledger::{Episode, GivenUp, Record, State};
use guardian_status::problem::Entry;
use guardian_status::{Member, Operation, Run, SetSummary, Task};
use jiff::Timestamp;
use maud::{Html, html};
use serde_json::Value;

use super::start;
use super::table::{Cell, cell, classed, name, section, table};
use super::words::{self, Tone};
use crate::dashboard::view::Message;

/// The fragments after the head and the notices, in order.
pub(super) const PARTS: [&str; 8] = ["doing", "pods", "snapshot", "tasks", "timeline", "plots", "told", "history"];

/// Maximum number of Events shown. The API server keeps those of the last hour.
const MAX_HISTORY_ROWS: usize = 30;
/// Maximum number of characters shown of a value in the list of pending changes.
const VALUE: usize = 120;

/// Its name, its state, what is done with it as a whole, and what its next template change will write.
pub(super) fn head(set: &SetSummary, now: Timestamp) -> Html {
    let because = set.because();
    let operations = set.operations();
    let problems = set.problems(now);
    html! {
        div.title { h1 { (set.name()) } (words::state(set)) @if set.hold().is_some() { (words::badge(Tone::Wait, "on hold")) } }
        @for operation in &operations { (whole(operation)) }
        @if !because.is_empty() && problems.iter().all(|problem| problem.details != because) { p.because { (words::prose(&because)) } }
        @for entry in Entry::all(problems.iter().filter(|problem| !set.is_told_by(&operations, problem))) { (problem(&entry)) }
        dl.facts {
            div { dt { "Ready" } dd { (words::ready(set)) } }
            div { dt { "Policy" } dd { (start::policy(set)) } }
            @if let Some((name, revision)) = &set.guard.awaits {
                div { dt { "Awaits approval" } dd { (name) " " (words::revision(revision)) } }
            }
            @if let Some(reason) = set.hold() { div { dt { "On hold" } dd { (reason) } } }
            @if let Some(ledger) = set.ledger() {
                div { dt { "Bootstrapped" } dd { @if ledger.state.bootstrapped { "yes" } @else { "not yet" } } }
            }
            @if let Some((at, pod, data)) = set.last_restart() {
                div { dt { "Last cluster restart" } dd { (words::age(at)) ", by " (pod) " with " (data) } }
            }
        }
        @if !set.guard.next.is_empty() { (next(&set.guard)) }
    }
}

/// A cause, with its consequences below it.
fn problem(entry: &Entry<'_>) -> Html {
    html! {
        div class={ "problem " (words::severity(entry.severity()).class()) } {
            p { (words::problem(entry)) }
            @for cause in &entry.causes { p { (words::prose(&cause.details)) } }
            @if !entry.consequences.is_empty() {
                ul { @for effect in &entry.consequences { li { (words::prose(&effect.details)) } } }
            }
            @if let Some(meaning) = entry.meaning() { p.muted { (words::prose(&meaning)) } }
        }
    }
}

/// What is done with the StatefulSet as a whole, and what its owner can do.
fn whole(operation: &Operation) -> Html {
    let tone = words::phase(operation.phase);
    html! {
        div class={ "whole " (tone.class()) } {
            p.sub { (words::badge(tone, operation.name)) @if let Some(since) = operation.since { span { "began " (words::age(since)) } } }
            p.says { (words::prose(&operation.says)) }
            @if !operation.then.is_empty() { p.then { (words::prose(&operation.then)) } }
        }
    }
}

/// What its next template change will write.
fn next(guard: &GuardStatus) -> Html {
    html! {
        details #next {
            summary { "Written with the next template change: " (guard.next.len()) @if guard.next.len() == 1 { " field" } @else { " fields" } }
            ul.changes { @for change in &guard.next { (item(change)) } }
            @for warning in &guard.warnings { p.sub { (warning) } }
        }
    }
}

fn item(change: &Change) -> Html {
    let value = |value: &Value| match value {
        Value::Null => "nothing".to_owned(),
        value => {
            let text = value.to_string();
            let cut: String = text.chars().take(VALUE).collect();
            if cut.len() < text.len() { format!("{cut}...") } else { cut }
        }
    };
    html! {
        li { code { (change.path) } ": " span.was { (value(&change.before)) } " \u{2192} " span { (value(&change.after)) } div.sub { (change.reason) } }
    }
}

/// Operations in progress, operations that were given up, and what is due but waits.
pub(super) fn doing(set: &SetSummary) -> Html {
    let Some(ledger) = set.ledger() else { return html! {} };
    let operations = set.operations();
    let (open, holds) = (&ledger.state.episodes, set.harmless_holds(&operations));
    // What an operation says about itself is not repeated.
    let is_told = |scenario: &String| operations.iter().any(|operation| operation.name == scenario);
    let given_up: Vec<(&String, &GivenUp)> = ledger.state.given_up.iter().filter(|(scenario, _)| !is_told(scenario)).collect();
    if open.is_empty() && given_up.is_empty() && holds.is_empty() {
        return html! {};
    }
    let columns = ["Pod", "Hook", "Reason", "Attempt", "Next", "Since"];
    let content = html! {
        @for (scenario, what) in given_up {
            p.because { (words::badge(Tone::Bad, "given up")) " " b { (scenario) } ": " (what.why) }
        }
        @for hold in holds {
            p.because { (words::badge(Tone::Wait, "held")) " " b { (hold.reason) } ": " (words::prose(&hold.why)) span.sub { ", since " (words::age(hold.since)) } }
        }
        @if !open.is_empty() { (table("doing-h", columns, open.iter().map(|(id, episode)| going_on(id, episode, &ledger.state)))) }
    };
    section("doing-h", "In progress", &content)
}

fn going_on(id: &str, episode: &Episode, state: &State) -> [Cell; 6] {
    let run = state.runs.values().find(|run| run.episode == id);
    let next = match (run, episode.next) {
        (Some(run), _) => html! { "running since " (words::time(run.claimed)) ", " (run.timeout_ms / 1000) " s timeout" },
        (None, Some(next)) => words::age(next),
        (None, None) => html! { "waiting" },
    };
    [
        name(if episode.pod.is_empty() { "StatefulSet" } else { &episode.pod }),
        cell(html! { div { b { (episode.hook) } @if let Some(then) = &episode.then { span.sub { ", then " (then) } } } }),
        cell(html! { (episode.reason) div.sub { (episode.why) } }),
        classed("num", episode.attempts),
        cell(html! { div { (next) } }),
        cell(words::age(episode.opened)),
    ]
}

/// Its pods.
pub(super) fn pods(set: &SetSummary) -> Html {
    let members = set.members(&set.operations());
    let columns = ["Pod", "Ready", "Role", "Restarts", "Node", "Revision", "In progress"];
    let content = html! {
        @if members.is_empty() { p.empty { "There are no guarded pods, or you may not see them." } }
        @else { (table("pods-h", columns, members.iter().map(pod_row))) }
    };
    html! { (section("pods-h", "Pods", &content)) (capacity(set)) }
}

fn capacity(set: &SetSummary) -> Html {
    let rows = set.capacity_rows();
    if rows.is_empty() {
        return html! {};
    }
    let cells =
        rows.into_iter().map(|[pod, what, used, size, full_at]| [name(&pod), cell(what), cell(used), cell(size), cell(full_at)]);
    section("usage-h", "Disk and memory", &table("usage-h", ["Pod", "Resource", "Used", "Size", "Full at"], cells))
}

fn pod_row(member: &Member<'_>) -> [Cell; 7] {
    let pod = member.pod;
    let ready = match pod.map(|pod| (pod.stopping, pod.ready)) {
        None => words::badge(Tone::Bad, "missing"),
        Some((true, _)) => words::badge(Tone::Wait, "stopping"),
        Some((_, true)) => words::badge(Tone::Good, "yes"),
        Some(_) => words::badge(Tone::Bad, "no"),
    };
    let revision = pod.and_then(|pod| pod.revision.as_deref()).map(last_part);
    [
        name(&member.name),
        cell(ready),
        cell(or_dash(pod.and_then(|pod| pod.role.as_deref()))),
        classed("num", pod.map_or_else(|| "-".to_owned(), |pod| pod.restarts.to_string())),
        cell(or_dash(pod.and_then(|pod| pod.node.as_deref()))),
        cell(html! { code.revision { (or_dash(revision)) } }),
        cell(or_dash(member.going_on.as_deref())),
    ]
}

/// The latest snapshot of its volumes, if there is one.
pub(super) fn snapshot(set: &SetSummary) -> Html {
    let Some(snapshot) = set.snapshot() else { return html! {} };
    let [volumes, frozen, problems] = guardian_status::of_snapshot(snapshot);
    let row = [
        name(&snapshot.name),
        cell(html! { div { (words::age(snapshot.asked)) } div.sub { (snapshot.why) } }),
        classed("num", volumes),
        classed("num", frozen),
        cell(problems),
    ];
    let columns = ["Snapshot", "Requested", "Volumes", "Frozen", "Problems"];
    section("snapshot-h", "Latest snapshot", &table("snapshot-h", columns, [row].into_iter()))
}

/// Its backups and its tasks on a schedule, if it has any.
pub(super) fn tasks(set: &SetSummary, now: Timestamp) -> Html {
    let (backups, tasks) = (set.backups(now), set.tasks(now));
    let columns = |first| [first, "Next run", "Last success", "Last run", "Result"];
    let of_backups = html! {
        @if let Some(window) = set.restorable() { p { "It can be restored to any moment " (window) ". " (window.lacking_checks().unwrap_or_default()) } }
        (table("backups-h", columns("Step"), backups.iter().map(task_row)))
    };
    html! {
        @if !backups.is_empty() { (section("backups-h", "Backups", &of_backups)) }
        @if !tasks.is_empty() {
            (section("tasks-h", "Tasks on a schedule", &table("tasks-h", columns("Task"), tasks.iter().map(task_row))))
        }
    }
}

fn task_row(task: &Task<'_>) -> [Cell; 5] {
    let age = |at: Option<Timestamp>| html! { @if let Some(at) = at { (words::age(at)) } @else { "-" } };
    let last = task.last.as_ref();
    [
        name(task.name),
        cell(html! { div { (age(task.next)) } div.sub { code { (task.tick.schedule) } } }),
        cell(age(task.tick.succeeded)),
        cell(age(last.map(|run| run.at))),
        cell(html! { @if let Some(run) = last { (result(run)) } @else { "-" } }),
    ]
}

fn result(run: &Run) -> Html {
    html! { div { (words::badge(run.verdict.map_or(Tone::Wait, words::verdict), run.word())) } div.sub { (run.message) } }
}

/// The controller's Events about the StatefulSet: holds, and what was done.
pub(super) fn told(told: &[Message]) -> Html {
    let row = |event: &Message| {
        let at = html! { @if let Some(at) = event.at { (words::time(at)) } @else { "-" } };
        [classed("time", at), cell(kind(event)), cell(&event.reason), cell(&event.note)]
    };
    let content = html! {
        @if told.is_empty() { p.empty { "No Events for this StatefulSet in the last hour." } } @else {
            (table("told-h", ["Time", "Kind", "Reason", "Message"], told.iter().take(MAX_HISTORY_ROWS).map(row)))
            @if told.len() > MAX_HISTORY_ROWS { p.sub { "The newest " (MAX_HISTORY_ROWS) " of " (told.len()) "." } }
        }
    };
    section("told-h", "Events and holds", &content)
}

fn kind(event: &Message) -> Html {
    match (event.action.as_str(), event.warning) {
        ("hold", _) => words::badge(Tone::Wait, "hold"),
        (action, true) => words::badge(Tone::Bad, action),
        (action, false) => words::badge(Tone::Good, action),
    }
}

/// The records of its ledger, newest first.
pub(super) fn history(set: &SetSummary) -> Html {
    let records = set.ledger().map(|ledger| ledger.records.as_slice()).unwrap_or_default();
    let columns = ["Time", "Pod", "Reason", "Hook", "Attempt", "Verdict", "Message"];
    let content = html! {
        @if records.is_empty() { p.empty { "Nothing is recorded for this StatefulSet." } }
        @else { (table("history-h", columns, records.iter().rev().map(record_row))) }
    };
    section("history-h", "History", &content)
}

fn record_row(record: &Record) -> [Cell; 7] {
    [
        classed("time", words::time(record.at)),
        cell(&record.pod),
        cell(&record.reason),
        cell(&record.hook),
        classed("num", record.attempt.map_or_else(|| "-".to_owned(), |attempt| attempt.to_string())),
        cell(words::badge(words::verdict(record.verdict), record.verdict.as_str())),
        classed("message", &record.message),
    ]
}

fn or_dash(text: Option<&str>) -> &str {
    text.unwrap_or("-")
}

/// The part of a name such as `redis-6d5f7c` that differs between revisions.
fn last_part(revision: &str) -> &str {
    revision.rsplit('-').next().unwrap_or(revision)
}
