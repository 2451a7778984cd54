//! `guardian status`: which StatefulSets are guarded by which policy, what waits for their next template change, and the state of their pods.

use std::io::{self, Write};
use std::process::ExitCode;

use guardian_ledger::{Snapshot, StoredWait, Window};
use guardian_status::problem::Entry;
use guardian_status::{Member, Operation, SetSummary, Task};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::flags::set_name;
use super::output::Output;
use super::output::paragraph::with_commands;
use super::output::table::{self, or_dash};
use crate::ops::status::{self, Status};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// Show the state of StatefulSets and their pods
///
/// `Guarded` means that the pod template has everything that the policy needs. `Pending` means that a changed policy or a new
/// guardian takes full effect with the next change of the pod template. `Unguarded` means that a policy selects the StatefulSet,
/// but has not been added to its pod template yet. `AwaitsApproval` means that the policy does nothing until it is approved.
///
/// Below the table, each problem has a paragraph, with the command that helps.
///
/// With the name of a StatefulSet, also shows its pods, its tasks and any operation in progress, such as a failover or an update.
/// If an operation waits, the output says why, and which command helps.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian status -n shop
  guardian status -A -o json
  guardian status -A --fail-on problems
  guardian status -n shop redis")]
pub(super) struct Args {
    /// Show only this StatefulSet, with its pods
    #[arg(conflicts_with = "all_namespaces", value_parser = set_name)]
    set: Option<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Every enabled namespace
    #[arg(short = 'A', long, conflicts_with = "namespace")]
    all_namespaces: bool,
    /// Also show the revision of the policy in the pod template (WRITTEN), and the one that the controller uses (IN FORCE)
    #[arg(long)]
    revisions: bool,
    /// When to exit with 3. Otherwise the exit code is 0 whenever the status could be read
    #[arg(long, value_enum, value_name = "WHEN", default_value_t = FailOn::Never)]
    fail_on: FailOn,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Name of the webhook configurations
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum FailOn {
    Never,
    /// A StatefulSet with a policy has a problem or is on hold, or there is a warning, such as a controller that is down
    Problems,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<ExitCode, Failure> {
    let is_strict = args.fail_on == FailOn::Problems;
    let Status { sets, problems } = connection.run(async |cluster| {
        let namespace = (!args.all_namespaces).then(|| cluster.namespace_or_default(args.namespace.as_deref()));
        let mut status = status::read(&cluster, namespace.as_deref(), args.set.as_deref(), &args.webhooks).await?;
        if is_strict {
            status.problems.extend(status::unseen_installation(&cluster).await);
        }
        Ok(status)
    })?;
    let printed = args.output.print(|out| text(out, args, &sets, &problems), || document(&sets, &problems));
    if is_strict && (!problems.is_empty() || sets.iter().any(|set| set.needs_attention(now()))) {
        return Ok(ExitCode::from(3));
    }
    Ok(printed.map(|()| ExitCode::SUCCESS)?)
}

fn text(out: &mut impl Write, args: &Args, sets: &[SetSummary], problems: &[String]) -> io::Result<()> {
    for problem in problems {
        say!("Warning: {}", with_commands(problem, "Warning: ".len()));
    }
    if sets.is_empty() {
        say!(
            "{}",
            if problems.is_empty() { "there are no StatefulSets" } else { "no StatefulSet can be shown: see the warnings" }
        );
        return Ok(());
    }
    let rows: Vec<[String; 6]> = sets.iter().map(cells).collect();
    table::write_fitted(out, ["NAMESPACE", "SET", "STATE", "READY", "POLICY", "LAST FAILURE"], &rows)?;
    section(out, ["NAMESPACE", "SET", "WRITTEN", "IN FORCE"], sets.iter().filter(|_| args.revisions).map(revision_cells))?;
    sets.iter().try_for_each(|set| if args.set.is_some() { details(out, set) } else { write_problems(out, set, &[], now()) })
}

/// Writes its problems, and what else waits. The holds of these operations are left out, because they are shown with them.
pub(crate) fn write_problems(out: &mut impl Write, set: &SetSummary, operations: &[Operation], now: Timestamp) -> io::Result<()> {
    let whose = if set.guard.hold.is_some() { "" } else { " with its namespace" };
    let on_hold = set.hold().map(|reason| format!("on hold{whose}: {reason}"));
    let problems = set.problems(now);
    let entries = Entry::all(problems.iter().filter(|problem| !set.is_told_by(operations, problem)));
    let harmless = set.harmless_holds(operations).into_iter().filter(|hold| hold.reason != "OnHold" || on_hold.is_none());
    let is_listed = |text: &String| problems.iter().any(|problem| problem.details == *text);
    let because = Some(set.because()).filter(|because| !because.is_empty() && !is_listed(because));
    let others: Vec<String> = harmless.map(StoredWait::describe).chain(because).collect();
    if on_hold.is_some() || !entries.is_empty() || !others.is_empty() {
        writeln!(out, "\n{}/{}", set.namespace.name, set.name())?;
    }
    on_hold.iter().try_for_each(|text| write_item(out, 2, text))?;
    entries.iter().try_for_each(|entry| write_entry(out, entry))?;
    others.iter().try_for_each(|text| write_item(out, 2, text))
}

/// A cause, with its consequences below it.
fn write_entry(out: &mut impl Write, entry: &Entry<'_>) -> io::Result<()> {
    entry.causes.iter().try_for_each(|cause| write_item(out, 2, &cause.details))?;
    entry.consequences.iter().try_for_each(|consequence| write_item(out, 4, &consequence.details))?;
    entry.meaning().iter().try_for_each(|meaning| writeln!(out, "    {}", with_commands(meaning, 4)))
}

fn write_item(out: &mut impl Write, indent: usize, text: &str) -> io::Result<()> {
    writeln!(out, "{:indent$}- {}", "", with_commands(text, indent + 2))
}

/// The problems of a StatefulSet, what is done with it, and then its pods and the rest.
fn details(out: &mut impl Write, set: &SetSummary) -> io::Result<()> {
    let operations = set.operations();
    write_problems(out, set, &operations, now())?;
    for operation in &operations {
        let since = operation.since.map(|since| format!(", since {}", guardian_status::time(since))).unwrap_or_default();
        let hold = set.holds().iter().find(|hold| hold.scenario == operation.name);
        let reason = hold.map(|hold| format!("{}: ", hold.reason)).unwrap_or_default();
        paragraphs(out, &format!("{}{since}", operation.name.to_uppercase()), [reason + &operation.text()])?;
    }
    let members = set.members(&operations);
    section(out, ["POD", "READY", "ROLE", "RESTARTS", "IN PROGRESS"], members.iter().map(pod_cells))?;
    section(out, ["USAGE", "OF", "USED", "SIZE", "FULL AT"], set.capacity_rows())?;
    section(out, ["TASK", "SCHEDULE", "LAST SUCCESS", "NEXT RUN", "LAST RUN"], set.tasks(now()).iter().map(task_cells))?;
    section(out, ["BACKUPS", "SCHEDULE", "LAST SUCCESS", "AGE", "LAST RUN"], set.backups(now()).iter().map(backup_cells))?;
    section(out, ["POINT-IN-TIME RECOVERY"], set.restorable().map(|window| [window.to_string()]))?;
    paragraphs(out, "NOT CHECKED", set.restorable().and_then(Window::lacking_checks).into_iter().chain(set.unchecked()))?;
    section(out, ["LAST SNAPSHOT", "REQUESTED", "VOLUMES", "FROZEN", "PROBLEMS"], set.snapshot().map(snapshot_cells))?;
    let restart = set.last_restart().map(|(at, pod, data)| [guardian_status::time(at), pod.to_owned(), data.to_owned()]);
    section(out, ["LAST CLUSTER RESTART", "FIRST POD", "ITS DATA"], restart)?;
    paragraphs(out, "NOTES", set.notes())
}

/// A heading and a paragraph for each text, unless there is none.
fn paragraphs(out: &mut impl Write, heading: &str, texts: impl IntoIterator<Item = String>) -> io::Result<()> {
    let mut texts = texts.into_iter().peekable();
    if texts.peek().is_some() {
        writeln!(out, "\n{heading}")?;
    }
    texts.try_for_each(|text| write_item(out, 2, &text))
}

/// A table after an empty line, unless it has no rows.
fn section<const N: usize>(
    out: &mut impl Write,
    headings: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> io::Result<()> {
    let rows: Vec<[String; N]> = rows.into_iter().collect();
    if rows.is_empty() {
        return Ok(());
    }
    writeln!(out)?;
    table::write_fitted(out, headings, &rows)
}

fn document(sets: &[SetSummary], problems: &[String]) -> Value {
    json!({"sets": sets.iter().map(|set| set.document(now())).collect::<Vec<_>>(), "problems": problems})
}

fn cells(set: &SetSummary) -> [String; 6] {
    [
        set.namespace.name.clone(),
        set.name().to_owned(),
        format!("{:?}", set.guard.state),
        set.readiness(),
        or_dash(set.policy()),
        or_dash(set.last_failure().map(|last| {
            let outcome = guardian_status::outcome(last).map(|outcome| format!(", {outcome}")).unwrap_or_default();
            format!("{} {} {}{outcome}", guardian_status::time(last.at), last.pod, last.reason)
        })),
    ]
}

fn revision_cells(set: &SetSummary) -> [String; 4] {
    [set.namespace.name.clone(), set.name().to_owned(), or_dash(set.written()), or_dash(set.in_force())]
}

/// Name, ready, role, restarts, and what is in progress.
fn pod_cells(member: &Member<'_>) -> [String; 5] {
    let pod = member.pod;
    [
        member.name.clone(),
        or_dash(pod.map(|pod| if pod.ready { "yes" } else { "no" })),
        or_dash(pod.and_then(|pod| pod.role.as_ref())),
        or_dash(pod.map(|pod| pod.restarts)),
        or_dash(member.going_on.as_ref()),
    ]
}

/// Name, schedule, when it last succeeded, when it is due, and its last run.
fn task_cells(task: &Task<'_>) -> [String; 5] {
    let time = |at: Option<Timestamp>| or_dash(at.map(guardian_status::time));
    let last = task.last.as_ref().map(|run| {
        let colon = if run.message.is_empty() { "" } else { ": " };
        format!("{} at {}{colon}{}", run.word(), guardian_status::time(run.at), run.message)
    });
    [task.name.to_owned(), task.tick.schedule.clone(), time(task.tick.succeeded), time(task.next), or_dash(last)]
}

/// Backup or proof, its schedule, when it last succeeded and how long ago, and its last run.
fn backup_cells(job: &Task<'_>) -> [String; 5] {
    let [name, schedule, succeeded, _, last] = task_cells(job);
    let age = job.tick.succeeded.map(|at| guardian_status::age(at, now()));
    [name, or_dash(Some(schedule).filter(|schedule| !schedule.is_empty())), succeeded, or_dash(age), last]
}

/// Name, when it was requested, how many VolumeSnapshots were taken, and taken of frozen data, and what is wrong.
fn snapshot_cells(snapshot: &Snapshot) -> [String; 5] {
    let [volumes, frozen, problems] = guardian_status::of_snapshot(snapshot);
    [snapshot.name.clone(), guardian_status::time(snapshot.asked), volumes, frozen, problems]
}
