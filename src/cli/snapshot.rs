//! `guardian snapshot`: has the volumes of a StatefulSet snapshotted, with its data frozen meanwhile.

use std::io;

use guardian_ledger::{Snapshot, VolumeSnapshot};
use guardian_objects::names;
use guardian_status::{of_snapshot, time};
use serde_json::json;

use super::flags::target::Target;
use super::output::table::{self, or_dash};
use super::output::{Output, stdout};
use crate::ops::snapshot;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Take snapshots of a StatefulSet's volumes
///
/// The guardian handles one pod at a time. The policy's `freeze` hook stops writes, and each volume gets a VolumeSnapshot. Writes
/// resume as soon as the storage system has taken the snapshots, which may be long before they are ready to use. Without a `freeze`
/// hook, the snapshots are crash-consistent, like a disk after a power failure. If you interrupt this command, the guardian continues,
/// and `guardian status` shows the result.
///
/// You need permission to read the StatefulSet, its pods, the policies and their approvals, and to write ConfigMaps in the namespace.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Exit codes: 0 if every VolumeSnapshot is ready to use, and its data was frozen if the policy has a `freeze` hook; else 1.

Examples:
  guardian snapshot -n shop redis
  guardian snapshot -n shop redis --pod redis-2
  kubectl get volumesnapshots -n shop -l stateful-guardian.io/snapshot=20261121-120000"
)]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// Take snapshots of this pod only; repeatable
    #[arg(long = "pod", value_name = "POD")]
    pods: Vec<String>,
    /// VolumeSnapshotClass (default: that of the cluster, or a VolumeGroupSnapshot for a pod with several volumes, if there is a class for it)
    #[arg(long)]
    class: Option<String>,
    /// Only request the snapshot
    #[arg(long, conflicts_with = "output")]
    no_wait: bool,
    /// Only show which VolumeSnapshots would be created
    #[arg(long)]
    dry_run: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |set| {
        let plan = snapshot::plan(&set, &args.pods, args.class.as_deref()).await?;
        if args.dry_run {
            return Ok(args.print(&set.namespace, &plan.preview, plan.freezes)?);
        }
        snapshot::request(&set, &plan).await?;
        let name = &plan.preview.name;
        if args.no_wait {
            anstream::println!("snapshot {name} of StatefulSet {} is requested", set.name());
            return Ok(());
        }
        let snapshot = snapshot::until_ended(&set, name).await?;
        args.print(&set.namespace, &snapshot, plan.freezes)?;
        let [_, _, problems] = of_snapshot(&snapshot);
        if snapshot.is_complete() { Ok(()) } else { Err(format!("snapshot {name} is not complete: {problems}").into()) }
    })
}

impl Args {
    fn print(&self, namespace: &str, snapshot: &Snapshot, freezes: bool) -> io::Result<()> {
        let mut out = stdout::styled();
        if self.output != Output::Table {
            return self.output.document(&mut out, &json!(snapshot));
        }
        let cells = |cut: &VolumeSnapshot| {
            let frozen = if cut.frozen { "yes" } else { "no" };
            [cut.pod.clone(), cut.claim.clone(), cut.name.clone(), or_dash(cut.at.map(time)), frozen.to_owned()]
        };
        let rows: Vec<[String; 5]> = snapshot.cuts.iter().map(cells).collect();
        table::write(&mut out, ["POD", "VOLUME", "VOLUMESNAPSHOT", "TAKEN", "FROZEN"], &rows)?;
        if self.dry_run {
            say!("nothing is snapshotted (dry run)");
        } else {
            say!("all of them: kubectl get volumesnapshots -n {namespace} -l {}={}", names::SNAPSHOT, snapshot.name);
        }
        if !freezes {
            say!("they are only crash-consistent, because the policy has no `freeze` hook");
        }
        Ok(())
    }
}
