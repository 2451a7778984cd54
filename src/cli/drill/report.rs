//! Prints the report of a drill, as a table and as a document.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::Duration;

use guardian_advice::drill::report::{Outcome, Report, Row};
use guardian_advice::drill::writes::{Client, Pause};
use serde_json::{Value, json};

use crate::cli::output::records;
use crate::cli::output::table::{self, or_dash};
use crate::plumbing::messages::printable;

/// The most lost numbers that a document lists for one member.
const LISTED: usize = 100;

/// Shows the result of one incident while the drill goes on.
pub(super) fn progress(row: &Row) {
    let [incident, _, lost, pause, recovered, _] = cells(row);
    match &row.outcome {
        Outcome::Passed if row.is_measured() => {
            say!("{incident}: recovered after {recovered}, {lost} writes lost, longest pause {pause}");
        }
        Outcome::Passed => say!("{incident}: recovered after {recovered}"),
        Outcome::Failed(why) => say!("{incident} has failed: {}", printable(why)),
        Outcome::Skipped(why) => say!("{incident} is skipped: {}", printable(why)),
    }
}

pub(super) fn text(out: &mut impl Write, report: &Report) -> io::Result<()> {
    let with = if report.is_guarded { format!("with policy {}", report.policy) } else { "without the guardian".to_owned() };
    let seed = report.seed.map(|seed| format!(", seed {seed}")).unwrap_or_default();
    writeln!(out, "Drill of StatefulSet {} {with}{seed}\n", report.set)?;
    let rows: Vec<[String; 6]> = report.rows.iter().map(cells).collect();
    table::write(out, ["INCIDENT", "WRITES", "LOST", "LONGEST PAUSE", "RECOVERED", "HOOKS"], &rows)?;
    if report.rows.iter().flat_map(Row::hooks).any(|(_, failed)| failed) {
        writeln!(out, "\n! An attempt of this hook has failed. -o json has the history.")?;
    }
    if !report.checks_data {
        writeln!(out, "\nThe data was not checked, because the policy has no `drill` with the commands `write` and `list`.")?;
    }
    report.rows.iter().try_for_each(|row| explain(out, row))
}

pub(super) fn document(report: &Report) -> Value {
    json!({
        "namespace": report.namespace,
        "set": report.set,
        "policy": report.policy,
        "guarded": report.is_guarded,
        "dataChecked": report.checks_data,
        "seed": report.seed,
        "failed": report.has_failed(),
        "incomplete": report.is_incomplete(),
        "incidents": report.rows.iter().map(item).collect::<Vec<_>>(),
    })
}

fn cells(row: &Row) -> [String; 6] {
    let hooks: Vec<String> =
        row.hooks().iter().map(|(hook, failed)| format!("{hook}{}", if *failed { "!" } else { "" })).collect();
    let is_unknown = row.is_measured() && row.lost().is_none();
    let (recovered, last) = match (&row.outcome, row.recovered_after) {
        (Outcome::Skipped(why), _) => ("-".to_owned(), format!("skipped: {why}")),
        (_, None) => ("never".to_owned(), hooks.join(", ")),
        (_, Some(time)) => (format!("{:.0} s", time.as_secs_f64()), hooks.join(", ")),
    };
    [
        row.incident.clone(),
        or_dash(row.writes()),
        if is_unknown { "?".to_owned() } else { or_dash(row.lost()) },
        or_dash(row.longest_pause().map(|pause| format!("{:.1} s", pause.as_secs_f64()))),
        recovered,
        last,
    ]
}

fn explain(out: &mut impl Write, row: &Row) -> io::Result<()> {
    match &row.outcome {
        Outcome::Failed(why) => {
            writeln!(out, "\n{} has failed: {}", row.incident, printable(why))?;
            row.details.iter().try_for_each(|line| writeln!(out, "  {}", printable(line)))?;
            if row.history.is_empty() { Ok(()) } else { records::write(out, &row.history) }
        }
        _ if row.losses.count() > 0 => {
            writeln!(out, "\n{}: {}. The policy allows that, because they were new.", row.incident, row.losses.in_words())
        }
        _ => Ok(()),
    }
}

fn item(row: &Row) -> Value {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let (result, why) = match &row.outcome {
        Outcome::Passed => ("passed", None),
        Outcome::Failed(why) => ("failed", Some(why)),
        Outcome::Skipped(why) => ("skipped", Some(why)),
    };
    let client = |(client, writes, pause): &(Client, usize, Option<Pause>)| {
        let (began, lasted) = (pause.map(|pause| pause.began), pause.map(|pause| millis(pause.lasted)));
        json!({"name": client.name(), "writes": writes, "longestPauseMs": lasted, "pauseBegan": began})
    };
    let lost = row.losses.by_member.iter().map(|(pod, numbers)| (pod, numbers.iter().take(LISTED).collect::<Vec<_>>()));
    json!({
        "incident": row.incident,
        "pods": row.pods,
        "result": result,
        "why": why,
        "writes": row.writes(),
        "lost": row.lost(),
        "lostNumbers": lost.collect::<BTreeMap<_, _>>(),
        "longestPauseMs": row.longest_pause().map(millis),
        "wholeAfterMs": row.recovered_after.filter(|_| !row.is_skipped()).map(millis),
        "clients": row.clients.iter().map(client).collect::<Vec<_>>(),
        "hooks": row.hooks().iter().map(|(hook, _)| hook).collect::<Vec<_>>(),
        "history": row.history,
        "details": row.details,
    })
}
