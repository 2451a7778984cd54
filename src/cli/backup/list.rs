//! `guardian backup list`: the backups of a StatefulSet in the repository.

use std::io::{self, Write};

use clap::ValueEnum as _;
use guardian_core::backup::inventory::in_units;
use guardian_core::backup::postgres::History;
use guardian_core::backup::rights::Rights;
use guardian_core::backup::stored::{Backup, Hosts};
use guardian_core::kubernetes::text;
use guardian_core::ledger::{Fingerprint, Window};
use serde_json::{Value, json};

use crate::cli::flags::job::AsJob;
use crate::cli::flags::target::Target;
use crate::cli::output::Output;
use crate::cli::output::table::{self, or_dash};
use crate::known;
use crate::ops::backup::remote;
use crate::ops::backup::restic::Restic;
use crate::ops::cluster::Cluster;
use crate::ops::connection::{Connection, runtime};
use crate::ops::failure::Failure;

/// List the backups of a StatefulSet, with their size, their origin, and whether they were proven
///
/// Each StatefulSet that has had this name is an installation of its own. DATA is the database's own identity, where it has one. With -n, the command
/// needs no cluster, but only restic and its usual variables.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup list -n shop postgres
  guardian backup list -n shop postgres --secret backups/restic -o json")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// The UID of the present StatefulSet, for a Job that may not read it
    #[arg(long, hide = true, requires = "namespace")]
    present: Option<String>,
    #[command(flatten)]
    job: AsJob,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    if args.job.secret.is_some() {
        return connection.run(async |cluster| args.run_as_job(&cluster).await);
    }
    let located = match (&args.present, &args.target.namespace) {
        (Some(uid), Some(namespace)) => Ok((namespace.clone(), uid.clone())),
        _ => connection.run(async |cluster| Ok(args.locate(&cluster).await)),
    };
    let (namespace, present) =
        located.or_else(|error| args.target.namespace.clone().map(|namespace| (namespace, String::new())).ok_or(error))?;
    let hosts = Hosts::of(&format!("{namespace}/{}", args.target.set));
    let backups = runtime()?.block_on(Restic::default().list(&hosts))?;
    let archive = runtime()?.block_on(Restic::default().archive(&hosts.backups))?;
    let windows = archive.windows();
    if backups.is_empty() && windows.is_empty() && args.output == Output::Table {
        say!("the repository has no backup of {}: `restic snapshots` shows the hosts that it has", hosts.backups);
        return Ok(());
    }
    let text = |out: &mut _| write(out, &backups, &present).and_then(|()| write_windows(out, &windows, &present));
    Ok(args.output.print(text, || document(&backups, &windows, &present))?)
}

impl Args {
    /// The namespace, and the UID of the StatefulSet. After a disaster there is none, and the UID is empty.
    async fn locate(&self, cluster: &Cluster) -> (String, String) {
        let namespace = cluster.namespace_or_default(self.target.namespace.as_deref());
        let set = cluster.set(&namespace, &self.target.set).await.unwrap_or_default();
        (namespace, text(&set, "/metadata/uid").to_owned())
    }

    async fn run_as_job(&self, cluster: &Cluster) -> Result<(), Failure> {
        let ((namespace, present), set) = (self.locate(cluster).await, &self.target.set);
        let output = self.output.to_possible_value().map(|value| format!("--output={}", value.get_name())).unwrap_or_default();
        let arguments = ["backup", "list", set, &format!("--namespace={namespace}"), &format!("--present={present}"), &output];
        let name = [&format!("{namespace}-{set}"), "list"];
        let worker = self.job.worker(cluster, name, arguments.map(str::to_owned).into()).await?;
        let Some(worker) = worker else { return Ok(()) };
        remote::run(cluster, &worker, &Rights::default(), |line| anstream::println!("{line}")).await
    }
}

fn is_present(backup: &Backup, present: &str) -> bool {
    !present.is_empty() && backup.data.installation == present
}

fn write(out: &mut impl Write, backups: &[Backup], present: &str) -> io::Result<()> {
    if backups.is_empty() {
        return Ok(());
    }
    let row = |backup: &Backup| {
        let Fingerprint { time, bytes, installation, identity, .. } = &backup.data;
        let installation = Fingerprint::short(installation) + if is_present(backup, present) { " (present)" } else { "" };
        let origin = [or_dash(backup.cluster.as_ref()), installation, or_dash(identity.as_ref())];
        let [cluster, installation, identity] = origin;
        [backup.short_id(), known::time(*time), in_units(*bytes), cluster, installation, identity, backup.state().to_owned()]
    };
    table::write(
        out,
        ["ID", "TIME", "SIZE", "CLUSTER", "INSTALLATION", "DATA", "STATE"],
        &Vec::from_iter(backups.iter().map(row)),
    )
}

fn write_windows(out: &mut impl Write, windows: &[(&History, Window)], present: &str) -> io::Result<()> {
    if windows.is_empty() {
        return Ok(());
    }
    let row = |(history, window): &(&History, Window)| {
        let note = if history.installation == present { " (present)" } else { "" };
        [window.to_string(), Fingerprint::short(&history.installation) + note, history.identity.clone()]
    };
    writeln!(out)?;
    table::write(out, ["POINT-IN-TIME RECOVERY", "INSTALLATION", "DATA"], &Vec::from_iter(windows.iter().map(row)))
}

fn document(backups: &[Backup], windows: &[(&History, Window)], present: &str) -> Value {
    let item = |backup: &Backup| {
        json!({
            "id": backup.id,
            "time": backup.data.time,
            "bytes": backup.data.bytes,
            "cluster": backup.cluster,
            "installation": backup.data.installation,
            "present": is_present(backup, present),
            "identity": backup.data.identity,
            "proven": backup.is_proven,
            "suspect": backup.is_doubted(),
            "replaced": backup.is_of_replaced_data,
        })
    };
    let window = |(History { installation, identity, .. }, Window { from, to, .. }): &(&History, Window)| json!({"from": from, "to": to, "installation": installation, "present": installation == present, "identity": identity});
    json!({"backups": Vec::from_iter(backups.iter().map(item)), "restorable": Vec::from_iter(windows.iter().map(window))})
}
