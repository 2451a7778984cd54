//! `guardian status`: which StatefulSets are guarded by which policy, what waits for their next template change, and the state of their pods.

use std::collections::BTreeSet;
use std::io::{self, Write};

use guardian_core::ledger::{Hold, Snapshot};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::flags::set_name;
use super::output::Output;
use super::output::table::{self, or_dash};
use crate::known::{self, Member, Run, Set, Task};
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;
use crate::ops::messages::printable;
use crate::ops::now;
use crate::ops::status::{self, Status};

/// Show the state of StatefulSets and their pods
///
/// `Guarded` means that the pod template has everything that the policy needs. `Pending` means that a changed policy or a new
/// guardian takes full effect with the next change of the pod template. `Unguarded` means that a policy selects the StatefulSet,
/// but has not been added to its pod template yet. `AwaitsApproval` means that the policy does nothing until it is approved.
///
/// The column WRITTEN has the revision of the policy in the pod template, and IN FORCE has the revision that the controller uses.
///
/// With the name of a StatefulSet, also shows its pods, its tasks and any operation in progress, such as a failover or an update.
/// If an operation waits, the output says why, and which command helps.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian status -n shop
  guardian status -A -o json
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
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Name of the webhook configurations
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let Status { sets, problems } = connection.run(async |cluster| {
        let namespace = (!args.all_namespaces).then(|| cluster.namespace_or_default(args.namespace.as_deref()));
        status::read(&cluster, namespace.as_deref(), args.set.as_deref(), &args.webhooks).await
    })?;
    Ok(args.output.print(|out| text(out, args.set.is_some(), &sets, &problems), || document(&sets, &problems))?)
}

fn text(out: &mut impl Write, with_pods: bool, sets: &[Set], problems: &[String]) -> io::Result<()> {
    for problem in problems {
        say!("Warning: {problem}");
    }
    if sets.is_empty() {
        say!(
            "{}",
            if problems.is_empty() { "there are no StatefulSets" } else { "no StatefulSet can be shown: see the warnings" }
        );
        return Ok(());
    }
    let rows: Vec<[String; 9]> = sets.iter().map(cells).collect();
    let headings = ["NAMESPACE", "SET", "STATE", "READY", "POLICY", "WRITTEN", "IN FORCE", "LAST FAILURE", "BECAUSE"];
    table::write(out, headings, &rows)?;
    if with_pods {
        sets.iter().try_for_each(|set| details(out, set))?;
    }
    Ok(())
}

/// What is done with a StatefulSet, and then its pods and the rest. What may need an action comes first.
fn details(out: &mut impl Write, set: &Set) -> io::Result<()> {
    let operations = set.operations();
    for operation in &operations {
        let since = operation.since.map(|since| format!(", since {}", known::time(since))).unwrap_or_default();
        writeln!(out, "\n{}{since}", operation.name.to_uppercase())?;
        // In one line, so that a search for the reason finds what to do.
        let hold = set.holds().iter().find(|hold| hold.scenario == operation.name);
        let lines = match hold {
            Some(hold) => vec![format!("{}: {}", hold.reason, operation.text())],
            None => vec![operation.says.clone(), operation.then.clone()],
        };
        for line in lines.iter().filter(|line| !line.is_empty()) {
            writeln!(out, "  {}", printable(line))?;
        }
    }
    let members = set.members(&operations);
    section(out, ["POD", "READY", "ROLE", "RESTARTS", "IN PROGRESS"], members.iter().map(pod_cells))?;
    let headings = ["TASK", "SCHEDULE", "LAST SUCCESS", "NEXT RUN", "LAST RUN", "VERDICT", "MESSAGE"];
    section(out, headings, set.tasks(now()).iter().map(task_cells))?;
    section(
        out,
        ["BACKUPS", "SCHEDULE", "LAST SUCCESS", "AGE", "VERDICT", "MESSAGE"],
        set.backups(now()).iter().map(backup_cells),
    )?;
    section(out, ["LAST SNAPSHOT", "REQUESTED", "VOLUMES", "FROZEN", "PROBLEMS"], set.snapshot().map(snapshot_cells))?;
    let restart = set.last_restart().map(|(at, pod, data)| [known::time(at), pod.to_owned(), data.to_owned()]);
    section(out, ["LAST CLUSTER RESTART", "FIRST POD", "ITS DATA"], restart)?;
    section(out, ["NOTE"], set.notes().iter().map(|note| [note.clone()]))?;
    section(out, ["HOLD", "SINCE", "WHY"], set.other_holds(&operations).into_iter().map(hold_cells))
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
    table::write(out, headings, &rows)
}

fn document(sets: &[Set], problems: &[String]) -> Value {
    json!({"sets": sets.iter().map(|set| set.document(now())).collect::<Vec<_>>(), "problems": problems})
}

fn cells(set: &Set) -> [String; 9] {
    let is_own = set.guard.hold.is_some();
    let hold = set.hold().map(|reason| format!("on hold{}: {reason}", if is_own { "" } else { " with its namespace" }));
    let held: BTreeSet<&str> = set.holds().iter().map(|hold| hold.reason.as_str()).filter(|reason| *reason != "OnHold").collect();
    let held = (!held.is_empty()).then(|| format!("held: {}", Vec::from_iter(held).join(", ")));
    let because = [hold, held, Some(set.guard.because()).filter(|because| !because.is_empty())].into_iter().flatten();
    [
        set.namespace.name.clone(),
        set.object.name.clone(),
        format!("{:?}", set.guard.state),
        set.readiness(),
        or_dash(set.policy()),
        or_dash(set.written()),
        or_dash(set.in_force()),
        or_dash(set.last_failure().map(|last| {
            let outcome = known::outcome(last).map(|outcome| format!(", {outcome}")).unwrap_or_default();
            format!("{} {} {}{outcome}", known::time(last.at), last.pod, last.reason)
        })),
        because.chain(set.troubles()).chain(set.overdue_backups(now())).collect::<Vec<_>>().join("; "),
    ]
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
fn task_cells(task: &Task<'_>) -> [String; 7] {
    let time = |at: Option<Timestamp>| or_dash(at.map(known::time));
    let last = task.last.as_ref();
    [
        task.name.to_owned(),
        task.tick.schedule.clone(),
        time(task.tick.succeeded),
        time(task.next),
        time(last.map(|run| run.at)),
        or_dash(last.map(Run::word)),
        or_dash(last.map(|run| &run.message)),
    ]
}

/// Backup or proof, its schedule, when it last succeeded and how long ago, and its last run.
fn backup_cells(job: &Task<'_>) -> [String; 6] {
    let [name, schedule, succeeded, _, _, verdict, message] = task_cells(job);
    let age = job.tick.succeeded.map(|at| known::age(at, now()));
    [name, or_dash(Some(schedule).filter(|schedule| !schedule.is_empty())), succeeded, or_dash(age), verdict, message]
}

/// Name, when it was requested, how many VolumeSnapshots were taken, and taken of frozen data, and what is wrong.
fn snapshot_cells(snapshot: &Snapshot) -> [String; 5] {
    let [volumes, frozen, problems] = known::of_snapshot(snapshot);
    [snapshot.name.clone(), known::time(snapshot.asked), volumes, frozen, problems]
}

/// Reason, since when, and why.
fn hold_cells(hold: &Hold) -> [String; 3] {
    [hold.reason.clone(), known::time(hold.since), hold.why.clone()]
}
