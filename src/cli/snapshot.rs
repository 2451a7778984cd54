//! `guardian snapshot`: has the volumes of a StatefulSet snapshotted, with its data frozen meanwhile.

use std::io;

use guardian_core::ledger::{Ledger, Snapshot, VolumeSnapshot};
use guardian_core::lifecycle::snapshot::cuts;
use guardian_core::names;
use serde_json::json;
use tokio::time::sleep;

use super::connection::Connection;
use super::scale::LOOK;
use super::table::{self, Output, Report, or_dash};
use crate::known::{of_snapshot, time};
use crate::ops::cluster::{self, Cluster};
use crate::ops::failure::Failure;
use crate::ops::ledger::{self, change};
use crate::ops::now;
use crate::ops::set::Set;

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
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    set: String,
    /// Take snapshots of this pod only; repeatable
    #[arg(long = "pod", value_name = "POD")]
    pods: Vec<String>,
    /// VolumeSnapshotClass (default: that of the cluster, or a VolumeGroupSnapshot for a pod with several volumes, if there is a class for it)
    #[arg(long)]
    class: Option<String>,
    /// Namespace (default: the one of the kubeconfig)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Only request the snapshot
    #[arg(long, conflicts_with = "output")]
    no_wait: bool,
    /// Only show which VolumeSnapshots would be created
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    report: Report,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let set = Set::open(&cluster, &args.report.installation, &namespace, &args.set).await?;
        let view = set.observe().await?;
        let policy = set.policy(&view).await?;
        let (observed, freezes) = (view.observed(), policy.hooks.freeze.is_some());
        let asked = now().saturating_add(cluster.ahead().await).unwrap_or(now());
        let who = cluster.whoami().await;
        let snapshot = Snapshot {
            name: Snapshot::name_at(asked),
            asked,
            why: format!("requested by {who}"),
            class: args.class.clone(),
            left: args.ordinals(observed.set.ordinals.clone())?,
            ..Snapshot::default()
        };
        if observed.set.claims.is_empty() {
            let why = "has no volumeClaimTemplates, so there are no volumes to snapshot";
            return Err(Failure::usage(format!("StatefulSet {} {why}", args.set)));
        }
        if snapshot.left.is_empty() {
            let why = "has no pods now: start it first, or snapshot its PersistentVolumeClaims yourself";
            return Err(Failure::usage(format!("StatefulSet {} {why}", args.set)));
        }
        if args.dry_run {
            let all: Vec<VolumeSnapshot> = snapshot.left.iter().flat_map(|ordinal| cuts(observed, &snapshot, *ordinal)).collect();
            let snapshot = Snapshot { cuts: all, ..snapshot };
            return Ok(args.print(&namespace, &snapshot, freezes)?);
        }
        let name = snapshot.name.clone();
        args.request(&cluster, &namespace, &observed.set.uid, snapshot).await?;
        if args.no_wait {
            anstream::println!("snapshot {name} of StatefulSet {} is requested", args.set);
            return Ok(());
        }
        let snapshot = args.wait(&cluster, &namespace, (&observed.set.uid, &name)).await?;
        args.print(&namespace, &snapshot, freezes)?;
        let [_, _, problems] = of_snapshot(&snapshot);
        if snapshot.is_complete() { Ok(()) } else { Err(format!("snapshot {name} is not complete: {problems}").into()) }
    })
}

impl Args {
    /// The ordinals of the pods whose volumes are snapshotted.
    fn ordinals(&self, all: std::ops::Range<u32>) -> Result<Vec<u32>, Failure> {
        if self.pods.is_empty() {
            return Ok(all.collect());
        }
        let ordinal = |pod: &String| {
            let mut all = all.clone();
            let found = all.find(|ordinal| *pod == format!("{}-{ordinal}", self.set));
            found.ok_or_else(|| Failure::usage(format!("{pod} is not a pod of StatefulSet {}", self.set)))
        };
        self.pods.iter().map(ordinal).collect()
    }

    /// Writes the request to the ledger, unless another snapshot is in progress.
    async fn request(&self, cluster: &Cluster, namespace: &str, set_uid: &str, snapshot: Snapshot) -> Result<(), Failure> {
        let ask = |ledger: &mut Ledger| {
            if let Some(other) = ledger.state.snapshot.as_ref().filter(|other| other.is_open()) {
                let status = format!("`guardian status -n {namespace} {}` shows how far it is", self.set);
                return Err(format!("snapshot {} is still in progress: {status}", other.name).into());
            }
            ledger.state.snapshot = Some(snapshot.clone());
            Ok(())
        };
        change(cluster, (namespace, &self.set, set_uid), false, ask).await.map(drop)
    }

    /// Waits until it is over, and says why if it does not begin.
    async fn wait(&self, cluster: &Cluster, namespace: &str, (set_uid, name): (&str, &str)) -> Result<Snapshot, Failure> {
        let (mut said, mut was_pending) = (String::new(), false);
        loop {
            let state = ledger::read(cluster, (namespace, &self.set, set_uid)).await?.state;
            let snapshot = state.snapshot.filter(|snapshot| snapshot.name == name);
            let snapshot = snapshot.ok_or_else(|| format!("snapshot {name} was replaced by another one before it was over"))?;
            if !snapshot.is_open() {
                return Ok(snapshot);
            }
            if snapshot.pending.is_some() && !std::mem::replace(&mut was_pending, true) {
                say!("all volumes are taken; waiting until their VolumeSnapshots are ready to use");
            }
            let ours = |scenario: &str| scenario.is_empty() || scenario == guardian_core::lifecycle::snapshot::NAME;
            if let Some(hold) = state.holds.into_iter().find(|hold| ours(&hold.scenario) && hold.why != said) {
                say!("waiting: {}", hold.why);
                said = hold.why;
            }
            sleep(LOOK).await;
        }
    }

    fn print(&self, namespace: &str, snapshot: &Snapshot, freezes: bool) -> io::Result<()> {
        let mut out = anstream::AutoStream::auto(io::stdout().lock());
        if self.report.output != Output::Table {
            return self.report.output.document(&mut out, &json!(snapshot));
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
