//! Prints the result of a simulation as text or as a document.

use std::io::{self, Write};

use anstyle::Style;
use guardian_advice::simulation::{Ended, Replayed, Report};
use guardian_objects::quantity::counted;
use serde_json::{Value, json};

use crate::cli::output::table::{self, or_dash};
use crate::plumbing::messages::printable;

const HEADINGS: [&str; 3] = ["AFTER", "POD", "WHAT"];

/// What happens in order of time; then how it ended, what is left, and the assumptions.
pub(super) fn text(out: &mut impl Write, report: &Report) -> io::Result<()> {
    let (bold, dim) = (Style::new().bold(), Style::new().dimmed());
    let Report { set, policy, scenario, .. } = report;
    writeln!(out, "{bold}Simulation of {scenario}{bold:#}: StatefulSet {set}, policy {policy}\n")?;
    let rows = report.lines.iter().map(|line| [seconds(line.at_ms), or_dash(line.pod.as_ref()), line.sentence()]);
    table::write(out, HEADINGS, &rows.collect::<Vec<_>>())?;
    writeln!(out, "\n{}", how(report))?;
    for line in left(report) {
        writeln!(out, "{}", printable(&line))?;
    }
    writeln!(out, "{}", ready(report))?;
    writeln!(out, "\n{dim}Assumptions:{dim:#}")?;
    for assumed in &report.assumptions {
        writeln!(out, "{dim}- {}{dim:#}", printable(assumed))?;
    }
    Ok(())
}

/// The same as a document for scripts.
pub(super) fn document(report: &Report) -> Value {
    let mut document = json!(report);
    if let Some(members) = document.as_object_mut() {
        members.insert("quiet".to_owned(), json!(report.is_quiet()));
    }
    document
}

/// The events of a ledger, with the hooks that ran and those that would run.
pub(super) fn replayed(out: &mut impl Write, events: &[Replayed]) -> io::Result<()> {
    let or_nothing = |hooks: &[String]| if hooks.is_empty() { "nothing".to_owned() } else { hooks.join(", ") };
    let rows = events.iter().map(|event| {
        let now = if event.same { "the same".to_owned() } else { or_nothing(&event.now) };
        [event.at.to_string(), event.pod.clone(), event.reason.clone(), or_nothing(&event.recorded), now]
    });
    table::write(out, ["TIME", "POD", "REASON", "RAN", "WITH THIS POLICY"], &rows.collect::<Vec<_>>())?;
    let changed = events.iter().filter(|event| !event.same).count();
    writeln!(out, "\n{changed} of {} would have been different.", counted(events.len(), "event"))
}

fn how(report: &Report) -> String {
    let after = seconds(report.after_ms);
    match (report.ended, report.is_quiet()) {
        (Ended::Quiet, true) => format!("Settled after {after}: nothing is left to do."),
        (Ended::Quiet, false) => format!("Settled after {after}, but this is left:"),
        (Ended::Time, _) => "Not settled after an hour, the longest time that is simulated. This is left:".to_owned(),
        (Ended::Passes, _) => "Not settled after 10,000 steps, the most that a simulation takes. This is left:".to_owned(),
    }
}

fn left(report: &Report) -> impl Iterator<Item = String> {
    let open = report.open.iter().map(|open| {
        format!("- in progress: {} of {} ({}), attempts so far: {}", open.hook, open.pod, open.reason, open.attempts)
    });
    let holds = report.holds.iter().map(|held| format!("- held: {}: {}", held.reason, held.message));
    let failed = report.failed.iter().map(|failed| format!("- failed: {} of {}: {}", failed.hook, failed.pod, failed.message));
    let not_ready = report.not_ready.iter().map(|pod| format!("- not ready: {pod}"));
    open.chain(holds).chain(failed).chain(not_ready)
}

fn ready(report: &Report) -> String {
    let Report { replicas, quorum, least_ready, .. } = report;
    let all = match (report.all_ready_at_ms.map(seconds), replicas) {
        (Some(since), 1) => format!("the pod has been ready since {since}"),
        (Some(since), _) => format!("all {replicas} pods have been ready since {since}"),
        (None, 1) => "the pod is not ready at the end".to_owned(),
        (None, _) => format!("not all {replicas} pods are ready at the end"),
    };
    if report.scenario == "first-start" {
        return format!("Ready: {all}.");
    }
    let kept = if report.quorum_kept { "kept" } else { "not kept" };
    format!("Ready: at least {least_ready}, the quorum of {quorum} was {kept}; {all}.")
}

/// In seconds, rounded down to a tenth.
fn seconds(millis: u64) -> String {
    format!("{}.{} s", millis / 1000, millis % 1000 / 100)
}
