//! `guardian disable`: ends the guardian's work in a namespace.

use guardian_admission::guard_status;
use guardian_restart::leaving::Dependence;

use super::flags::namespace::NamedNamespace;
use super::output::confirm::confirm;
use crate::ops::disable::unpin::{self, Consent};
use crate::ops::disable::{self, reserves};
use crate::ops::unguard::{Member, Plan, template};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;
use crate::plumbing::messages::dry;

/// Disable a namespace: the controller runs no hooks there, and the webhook changes nothing
///
/// The guardian's additions to pod templates stay. Most work without the controller, but some pods wait for it when they start.
/// The command lists those StatefulSets, and those in which an interrupted `guard` has left a partition, and asks before it
/// continues. With --eject, it removes the additions and that partition, which restarts the pods of every guarded StatefulSet. It
/// refuses if a restart would empty a database, if writes depend on the guardian, or if a volume is full. To give back one database,
/// and to wait for its restart, use `guardian unguard`.
///
/// If the guardian has pointed a Service from the first pod to the primary, the original selector is restored. If another pod is
/// the primary, `switchover` runs first. Reserves of disk space are removed, and a database that a full volume has made
/// read-only accepts writes again.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Examples:\n  guardian disable shop\n  guardian disable shop --eject --dry-run\n  guardian disable shop --eject --yes"
)]
pub(super) struct Args {
    #[command(flatten)]
    namespace: NamedNamespace,
    /// Only validate the changes on the server, without storing them
    #[arg(long)]
    dry_run: bool,
    /// Also remove the guardian from pod templates, which restarts the pods of each guarded StatefulSet
    #[arg(long)]
    eject: bool,
    /// With --eject: restart the pods even if that empties a database, as for a cache
    #[arg(long, requires = "eject")]
    accept_data_loss: bool,
    /// With --eject: go on even if a pod may not come back, writes depend on the guardian, a volume is full, or a dump runs
    #[arg(long, requires = "eject")]
    accept_outage: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let namespace = args.namespace.name();
    connection.run(async |cluster| {
        disable::refuse_during_exchange(&cluster, namespace).await?;
        // The questions come before any change, because pods will be restarted, or may never start again.
        let reserves = reserves::find(&cluster, namespace).await;
        let accepted = Accepted { outage: args.accept_outage, data_loss: args.accept_data_loss };
        let ejection = if args.eject { Some(Plan::of_namespace(&cluster, namespace).await?) } else { None };
        if let Some(plan) = &ejection {
            plan.require_safe(accepted, args.dry_run).await?;
            // A StatefulSet can have a reserve although its template has nothing of the guardian.
            for reserve in reserves.iter().filter(|_| !accepted.outage) {
                reserve.require_room(args.dry_run).await?;
            }
        }
        for Dependence { harm, .. } in disable::dependences(&cluster, namespace).await? {
            say!("Warning: writes stop when a pod restarts, because {harm}. See docs/leaving.md");
        }
        disable::schedules_left(&cluster, namespace).await.iter().for_each(|left| say!("Warning: {left}"));
        let leave = async || {
            let consent = if args.yes { Consent::Given } else { Consent::Needs("--yes") };
            unpin::hand_back(&cluster, namespace, &cluster.services(namespace).await?, args.dry_run, consent).await?;
            disable::disable(&cluster, namespace, args.dry_run).await?;
            for reserve in reserves.iter().filter(|_| !args.dry_run) {
                reserve.remove().await;
            }
            anstream::println!("namespace {namespace} disabled{}", dry(args.dry_run));
            Ok(())
        };
        let Some(plan) = ejection else {
            args.confirm_harms(&cluster, &disable::left_behind(&cluster, namespace).await?)?;
            return leave().await;
        };
        for loss in plan.members.iter().filter_map(|member| member.outlook.loss.as_ref()) {
            say!("You have accepted that {loss}");
        }
        args.confirm_restarts(&cluster, &plan.members)?;
        let leave_and_eject = async {
            leave().await?;
            args.eject_all(&plan.members).await
        };
        if args.dry_run { leave_and_eject.await } else { plan.with_claim(accepted, leave_and_eject).await }
    })
}

impl Args {
    fn confirm_restarts(&self, cluster: &Cluster, sets: &[Member]) -> Result<(), Failure> {
        if sets.is_empty() || self.yes || self.dry_run {
            return Ok(());
        }
        let what = format!(
            "These pods in namespace {} are restarted, each StatefulSet by its own update strategy.",
            self.namespace.name()
        );
        confirm(cluster, "--eject restarts pods", &sets.iter().map(consequence).collect::<Vec<_>>(), &what)
    }

    /// Names what stays in the StatefulSets and does harm without the guardian, and asks.
    fn confirm_harms(&self, cluster: &Cluster, harms: &[String]) -> Result<(), Failure> {
        if harms.is_empty() {
            return Ok(());
        }
        let what = format!(
            "To remove the cause, first run `guardian unguard -n {} SET`, which restarts the pods.",
            self.namespace.name()
        );
        let lines: Vec<String> = harms.iter().map(|harm| format!("Warning: {harm}")).collect();
        if self.yes || self.dry_run {
            lines.iter().chain([&what]).for_each(|line| say!("{line}"));
            return Ok(());
        }
        confirm(cluster, &format!("without --eject, {}", harms.join("; ")), &lines, &what)
    }

    /// One StatefulSet that fails does not leave the others with hooks that no guardian serves any more.
    async fn eject_all(&self, sets: &[Member]) -> Result<(), Failure> {
        let namespace = self.namespace.name();
        let mut left = Vec::new();
        if sets.is_empty() {
            anstream::println!("no pod template in {namespace} contains anything from the guardian");
        } else if !self.dry_run {
            let why = "Kubernetes replaces such a pod only if podManagementPolicy is Parallel";
            say!("Note: if a pod is stuck in its start, delete it with `kubectl -n {namespace} delete pod POD`. {why}.");
        }
        for member @ Member { set, .. } in sets {
            if !self.dry_run
                && let Err(error) = template::eject(set, self.accept_outage).await
            {
                say!("guardian: StatefulSet {}: {error}", set.name());
                left.push(set.name());
                continue;
            }
            anstream::println!("{}{}", consequence(member), dry(self.dry_run));
        }
        if left.is_empty() { Ok(()) } else { Err(format!("these keep the guardian's part: {}", left.join(", ")).into()) }
    }
}

/// What happens to a StatefulSet, in one line.
fn consequence(member: &Member) -> String {
    let set = &member.set.object;
    let replicas = set.replicas();
    let policy = guard_status::record(set).map_or_else(String::new, |record| format!(" (from policy {})", record.policy));
    format!(
        "StatefulSet {}: the guardian's part{policy} is removed; {} restarted",
        set.name(),
        if replicas == 1 { "1 pod is".to_owned() } else { format!("{replicas} pods are") }
    )
}
