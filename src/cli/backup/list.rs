//! `guardian backup list`: the backups of a StatefulSet in the repository.

use std::collections::BTreeSet;
use std::io::{self, Write};

use clap::ValueEnum as _;
use guardian_backup::damage;
use guardian_backup::postgres::{Archive, History};
use guardian_backup::rights::Rights;
use guardian_backup::stored::{self, Backup, Hosts, Snapshot};
use guardian_ledger::{Fingerprint, Window};
use guardian_objects::quantity::in_units;
use serde_json::{Value, json};

use crate::cli::flags::job::AsJob;
use crate::cli::flags::set_name;
use crate::cli::output::Output;
use crate::cli::output::table::{self, or_dash};
use crate::ops::backup::remote;
use crate::ops::backup::restic::Restic;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::{Connection, runtime};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// List the backups of a StatefulSet, with their size, their origin, and whether they were proven
///
/// Each StatefulSet that has had this name is an installation of its own. DATA is the database's own identity, where it has one. With -n, the command
/// needs no cluster, but only restic and its usual variables.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup list -A
  guardian backup list -n shop postgres
  guardian backup list -n shop postgres --secret backups/restic -o json")]
pub(in crate::cli) struct Args {
    /// The StatefulSet (default: one line for each database of the repository)
    #[arg(value_parser = set_name)]
    set: Option<String>,
    /// Namespace (default for a StatefulSet: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// All databases of the repository
    #[arg(short = 'A', long, conflicts_with_all = ["set", "namespace"])]
    all_namespaces: bool,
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
    let Some(set) = &args.set else { return args.list_all() };
    let located = match (&args.present, &args.namespace) {
        (Some(uid), Some(namespace)) => Ok((namespace.clone(), uid.clone())),
        _ => connection.run(async |cluster| Ok(args.locate(&cluster, set).await)),
    };
    let (namespace, present) =
        located.or_else(|error| args.namespace.clone().map(|namespace| (namespace, String::new())).ok_or(error))?;
    let stored = Stored::of(&format!("{namespace}/{set}"), &snapshots(args.output)?);
    let windows = stored.archive.windows();
    let backups = &stored.backups;
    if backups.is_empty() && windows.is_empty() && args.output == Output::Table {
        say!("the repository has no backup of {}: `guardian backup list -A` shows its databases", stored.name);
        return Ok(());
    }
    let text = |out: &mut _| write(out, backups, &present).and_then(|()| write_windows(out, &windows, &present));
    Ok(args.output.print(text, || document(backups, &windows, &present))?)
}

/// A Job's log has both streams, so only a table gets a warning.
fn snapshots(output: Output) -> Result<Vec<Snapshot>, Failure> {
    let mut all = runtime()?.block_on(Restic::default().snapshots(&[]))?;
    if damage::mark(&mut all) && output == Output::Table {
        say!("Warning: {}", damage::ADVICE);
    }
    Ok(all)
}

/// What the repository has of one database.
struct Stored {
    /// `NAMESPACE/SET`.
    name: String,
    backups: Vec<Backup>,
    archive: Archive,
}

impl Stored {
    fn of(name: &str, all: &[Snapshot]) -> Self {
        let own = Vec::from_iter(all.iter().filter(|snapshot| snapshot.is_of(name)).cloned());
        Self {
            name: name.to_owned(),
            backups: stored::backups(&own, &Hosts::of(name)),
            archive: Archive::of(&own).with_rescued_logs(),
        }
    }

    fn row(&self) -> [String; 5] {
        let newest = self.backups.iter().rfind(|backup| !backup.is_of_replaced_data);
        [
            printable(&self.name),
            self.backups.len().to_string(),
            or_dash(newest.map(|backup| guardian_status::time(backup.data.time))),
            or_dash(newest.map(Backup::state)),
            or_dash(self.archive.windows().pop().map(|(_, window)| window)),
        ]
    }

    fn document(&self) -> Value {
        let mut whole = json!({"name": self.name});
        json_patch::merge(&mut whole, &document(&self.backups, &self.archive.windows(), ""));
        whole
    }
}

impl Args {
    fn list_all(&self) -> Result<(), Failure> {
        let snapshots = snapshots(self.output)?;
        let mut names = BTreeSet::from_iter(snapshots.iter().filter_map(Snapshot::database));
        names.retain(|name| self.namespace.as_deref().is_none_or(|namespace| name.split('/').next() == Some(namespace)));
        let all = Vec::from_iter(names.into_iter().map(|name| Stored::of(name, &snapshots)));
        let headings = ["DATABASE", "DUMPS", "NEWEST", "STATE", "POINT-IN-TIME RECOVERY"];
        let text = |out: &mut _| table::write(out, headings, &Vec::from_iter(all.iter().map(Stored::row)));
        Ok(self.output.print(text, || json!({"databases": Vec::from_iter(all.iter().map(Stored::document))}))?)
    }

    /// The namespace, and the UID of the StatefulSet. After a disaster there is none, and the UID is empty.
    async fn locate(&self, cluster: &Cluster, set: &str) -> (String, String) {
        let namespace = cluster.namespace_or_default(self.namespace.as_deref());
        let set = cluster.set(&namespace, set).await.unwrap_or_default();
        (namespace, set.uid().to_owned())
    }

    async fn run_as_job(&self, cluster: &Cluster) -> Result<(), Failure> {
        let mut arguments = vec!["backup".to_owned(), "list".to_owned()];
        arguments.extend(self.output.to_possible_value().map(|value| format!("--output={}", value.get_name())));
        let about = if let Some(set) = &self.set {
            let (namespace, present) = self.locate(cluster, set).await;
            arguments.extend([set.clone(), format!("--namespace={namespace}"), format!("--present={present}")]);
            format!("{namespace}-{set}")
        } else {
            arguments.extend(self.namespace.iter().map(|namespace| format!("--namespace={namespace}")));
            "all".to_owned()
        };
        let Some(worker) = self.job.worker(cluster, [&about, "list"], arguments).await? else { return Ok(()) };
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
        [
            backup.short_id(),
            guardian_status::time(*time),
            in_units(*bytes),
            cluster,
            installation,
            identity,
            backup.state().to_owned(),
        ]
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
            "damaged": backup.is_damaged,
            "replaced": backup.is_of_replaced_data,
        })
    };
    let window = |(History { installation, identity, .. }, Window { from, to, .. }): &(&History, Window)| json!({"from": from, "to": to, "installation": installation, "present": installation == present, "identity": identity});
    json!({"backups": Vec::from_iter(backups.iter().map(item)), "restorable": Vec::from_iter(windows.iter().map(window))})
}
