//! `guardian disable`: ends the guardian's work in a namespace.

use guardian_core::{guard_status, kubernetes};
use serde_json::Value;

use super::output::confirm::confirm;
use crate::ops::cluster::Cluster;
use crate::ops::connection::Connection;
use crate::ops::disable::{self, eject, unpin};
use crate::ops::failure::Failure;
use crate::ops::messages::dry;

/// Disable a namespace: the controller runs no hooks there, and the webhook changes nothing
///
/// The guardian's additions to pod templates stay. Most work without the controller, but some pods wait for it when they start.
/// The command lists those StatefulSets, and asks before it continues. With --eject, it removes the additions, which restarts the
/// pods of every guarded StatefulSet.
///
/// If the guardian has pointed a Service from the first pod to the primary, the original selector is restored. If another pod is
/// the primary, `switchover` runs first.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Examples:\n  guardian disable shop\n  guardian disable shop --eject --dry-run\n  guardian disable shop --eject --yes"
)]
pub(super) struct Args {
    /// The namespace
    namespace: String,
    /// Only validate the changes on the server, without storing them
    #[arg(long)]
    dry_run: bool,
    /// Also remove the guardian from pod templates, which restarts the pods of each guarded StatefulSet
    #[arg(long)]
    eject: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        // The questions come before any change, because pods will be restarted, or may never start again.
        let mut guarded = Vec::new();
        if args.eject {
            guarded = eject::guarded_sets(&cluster, &args.namespace).await?;
            args.confirm_restarts(&cluster, &guarded)?;
        } else {
            args.confirm_waiting(&cluster, &disable::waiting_sets(&cluster, &args.namespace).await?)?;
        }
        unpin::hand_back(&cluster, &args.namespace, args.dry_run, args.yes).await?;
        disable::disable(&cluster, &args.namespace, args.dry_run).await?;
        anstream::println!("namespace {} disabled{}", args.namespace, dry(args.dry_run));
        if args.eject { args.eject_all(&cluster, &guarded).await } else { Ok(()) }
    })
}

impl Args {
    fn confirm_restarts(&self, cluster: &Cluster, sets: &[Value]) -> Result<(), Failure> {
        if sets.is_empty() || self.yes || self.dry_run {
            return Ok(());
        }
        let what =
            format!("These pods in namespace {} are restarted, each StatefulSet by its own update strategy.", self.namespace);
        confirm(cluster, "--eject restarts pods", &sets.iter().map(consequence).collect::<Vec<_>>(), &what)
    }

    /// Names the StatefulSets whose pods wait for the controller, which ignores a disabled namespace, and asks.
    fn confirm_waiting(&self, cluster: &Cluster, sets: &[String]) -> Result<(), Failure> {
        if sets.is_empty() {
            return Ok(());
        }
        let lines: Vec<String> =
            sets.iter().map(|set| format!("StatefulSet {set}: its pods wait for the controller when they start")).collect();
        let what = format!(
            "In a disabled namespace they may never start again. Use `guardian disable {} --eject`, which removes what waits.",
            self.namespace
        );
        if self.yes || self.dry_run {
            lines.iter().chain([&what]).for_each(|line| say!("{line}"));
            return Ok(());
        }
        let danger = format!("without --eject, the pods of {} may never start again", sets.join(", "));
        confirm(cluster, &danger, &lines, &what)
    }

    /// One StatefulSet that fails does not leave the others with hooks that no guardian serves any more.
    async fn eject_all(&self, cluster: &Cluster, sets: &[Value]) -> Result<(), Failure> {
        let (namespace, mut left) = (&self.namespace, Vec::new());
        if sets.is_empty() {
            anstream::println!("no StatefulSet in {namespace} contains anything from the guardian");
        } else if !self.dry_run {
            let how = format!("`kubectl -n {namespace} delete pod POD` does");
            say!("Kubernetes does not replace a pod that cannot start, unless podManagementPolicy is Parallel: {how}");
        }
        for set in sets {
            if !self.dry_run
                && let Err(error) = eject::eject(cluster, namespace, set.clone()).await
            {
                say!("guardian: StatefulSet {}: {error}", kubernetes::name(set));
                left.push(kubernetes::name(set));
                continue;
            }
            anstream::println!("{}{}", consequence(set), dry(self.dry_run));
        }
        if left.is_empty() { Ok(()) } else { Err(format!("these keep the guardian's part: {}", left.join(", ")).into()) }
    }
}

/// What happens to a StatefulSet, in one line.
fn consequence(set: &Value) -> String {
    let replicas = kubernetes::StatefulSet::of(set).replicas();
    let policy = guard_status::record(set).map_or_else(String::new, |record| format!(" (from policy {})", record.policy));
    format!(
        "StatefulSet {}: the guardian's part{policy} is removed; {} restarted",
        kubernetes::name(set),
        if replicas == 1 { "1 pod is".to_owned() } else { format!("{replicas} pods are") }
    )
}
