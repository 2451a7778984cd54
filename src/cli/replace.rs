//! `guardian volume replace`: gives one member of a StatefulSet new volumes.

use guardian_lifecycle::Pod;
use guardian_objects::quantity::size;

use super::flags::target::Target;
use super::output::confirm::confirm;
use crate::ops::replace::{Member, Plan};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::trial;

/// Give one member new volumes, so that it copies the data again
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:\n  guardian volume replace -n shop db --pod db-2")]
pub(super) enum Command {
    Replace(Args),
}

/// Delete the volumes of one member, so that it copies the data from the others again
///
/// Use this when the node of a local volume is gone, or when a member's data is damaged. The command lists the PVCs, asks, deletes them and the pod, and
/// waits until the new pod has joined its cluster. It refuses the primary, the only pod, and a StatefulSet with too few other members in sync. If it is
/// interrupted, run it again.
///
/// You need permission to delete pods and PVCs, in addition to what `guardian run` needs.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian volume replace -n shop db --pod db-2 --dry-run
  guardian volume replace -n shop db --pod db-2")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// The pod whose volumes are deleted
    #[arg(long)]
    pod: String,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Go on even if the image of the pod has moved to another version, or cannot be pulled
    #[arg(long)]
    accept_outage: bool,
    /// Do not wait for the new pod
    #[arg(long)]
    no_wait: bool,
    /// Only run the checks, and show what would be deleted
    #[arg(long)]
    dry_run: bool,
}

/// The task with which a replica of MySQL or MariaDB gets a new copy.
const COPY_SOURCE: &str = "copy-source";

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |set| {
        let (member, pod) = (Member::find(set, &args.pod).await?, &args.pod);
        match member.plan().await? {
            Some(plan) => args.replace(&member, &plan).await?,
            None => anstream::println!("the old PVCs of pod {pod} have already been deleted"),
        }
        if !args.dry_run && !args.no_wait {
            anstream::println!("waiting for pod {pod} to join its cluster; this continues if you press Ctrl-C");
            let result = member.until_joined(|hold| anstream::println!("{}: {}", hold.reason, hold.why)).await?;
            anstream::println!("{pod}: {result}");
        }
        Ok(())
    })
}

impl Args {
    async fn replace(&self, member: &Member, plan: &Plan<'_>) -> Result<(), Failure> {
        self.describe(member, plan);
        if self.dry_run {
            anstream::println!("nothing was deleted (dry run)");
            return Ok(());
        }
        if !self.yes {
            confirm(
                &member.set.cluster,
                "this deletes the data of a member",
                &[],
                "Data that only this member has will be lost.",
            )?;
        }
        if !self.accept_outage {
            trial::require_images(&member.set, std::slice::from_ref(&self.pod), &mut |progress| anstream::println!("{progress}"))
                .await?;
        }
        member.replace(plan, |object| anstream::println!("deleted {object}")).await
    }

    fn describe(&self, member: &Member, plan: &Plan<'_>) {
        let with_role = |pod: &Pod| pod.role.as_ref().map_or_else(|| pod.name.clone(), |role| format!("{} ({role})", pod.name));
        let pod = member.pod().map_or_else(|| self.pod.clone(), with_role);
        anstream::println!("This deletes pod {pod} in namespace {}, and its PVCs:", member.set.namespace);
        for volume in &plan.volumes {
            let fate = match volume.reclaim_policy.as_deref() {
                Some("Retain") => "Retain: the PersistentVolume is kept".to_owned(),
                Some(policy) => format!("{policy}: the data is destroyed"),
                None => "unknown: the data may be destroyed".to_owned(),
            };
            anstream::println!("  {}, {}, reclaim policy {fate}", volume.claim, size(volume.bytes));
            for noun in &volume.set_aside_by {
                anstream::println!("    It also has the files that the {noun} has set aside, which `undo` may need.");
            }
        }
        let primaries = member.others.iter().filter(|other| other.is_primary).map(|other| format!("{} (primary)", other.pod));
        let in_sync = Vec::from_iter(plan.in_sync.iter().copied().map(with_role).chain(primaries));
        anstream::println!("Members in sync: {}", in_sync.join(", "));
        if !member.policy.prepares_data() && member.policy.hooks.join.is_none() {
            anstream::println!("The policy has no hook that copies data, so the database or its chart has to do that.");
        }
        if member.policy.tasks.contains_key(COPY_SOURCE) {
            let command =
                format!("guardian run -n {} {} {COPY_SOURCE} --pod {}", member.set.namespace, member.set.name(), self.pod);
            anstream::println!(
                "A replica that only reads the binary logs misses those that are purged. `{command}` copies all data."
            );
        }
    }
}
