//! `guardian unguard`: from a guarded database to one that serves without the guardian.

use guardian_admission::in_place;
use guardian_objects::names;
use guardian_policy::Policy;

use super::flags::target::Target;
use super::output::confirm::confirm;
use super::output::paragraph::with_commands;
use crate::ops::unguard::{Member, Plan};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;
use crate::plumbing::set::Set;

/// Give one database back, so that it serves without the guardian
///
/// Shows what it will do, and asks. Then it ends the scheduled backups, removes the reserve and the guardian's part of the pod template,
/// and restarts one pod at a time. It takes all StatefulSets of the database. At the end, it checks that writes work, and lists what
/// remains. It deletes no backup, no data and no policy.
///
/// It refuses if writes depend on the guardian, as through a Service that selects a role, and prints the changes that end this. It also
/// refuses while a volume is full, and if a restart would empty the database.
///
/// It needs neither the controller nor the policy. If it is interrupted, run it again. `guardian guard` undoes it.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  guardian unguard -n shop postgres --dry-run\n  guardian unguard -n shop postgres")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// Do not ask
    #[arg(short, long)]
    yes: bool,
    /// Go on even if a pod may not come back, writes depend on the guardian, a volume is full, a dump runs, or a pod does not catch up
    #[arg(long)]
    accept_outage: bool,
    /// Restart the pods even if that empties the database, as for a cache
    #[arg(long)]
    accept_data_loss: bool,
    /// Show the plan, but change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.target.namespace.as_deref());
        let plan = Plan::of_database(&Set::open(&cluster, &namespace, &args.target.set).await?).await?;
        let accepted = Accepted { outage: args.accept_outage, data_loss: args.accept_data_loss };
        plan.require_safe(accepted, args.dry_run).await?;
        anstream::println!("The plan:");
        for pod in plan.switchovers().await? {
            anstream::println!("  - Make {pod} the primary with `switchover`, because its Service will select it by name again.");
        }
        plan.members.iter().for_each(show_plan);
        if args.dry_run {
            return Ok(());
        }
        anstream::println!();
        let restarts = plan.members.iter().any(|member| !member.left.is_empty());
        if (restarts || plan.members.iter().any(Member::has_backups)) && !args.yes {
            let danger = if restarts { "this restarts the pods and ends their backups" } else { "this ends the backups" };
            confirm(&cluster, danger, &[], "The database leaves the guardian.")?;
        }
        let remains = plan.with_claim(accepted, plan.unguard(accepted, |progress| anstream::println!("{progress}"))).await?;
        anstream::println!("StatefulSet {} is not guarded any more. This remains:", args.target.set);
        remains.iter().for_each(|what| anstream::println!("  - {}", with_commands(what, 4)));
        Ok(())
    })
}

fn show_plan(member: &Member) {
    let name = member.set.name();
    for job in &member.cron_jobs {
        anstream::println!(
            "  - End its backups: delete the CronJob {} in {}, with all that only it uses. The stored backups stay.",
            job.name(),
            job.namespace()
        );
    }
    if member.has_backups() && member.cron_jobs.is_empty() {
        anstream::println!(
            "  - End the backups of {name}. An administrator has to delete their CronJobs. The stored backups stay."
        );
    }
    anstream::println!("  - Exclude {name} from all policies, with the annotation `{}: \"false\"`.", names::INJECT);
    if member.reserve().is_some() {
        anstream::println!("  - Remove its reserve for a full volume.");
    }
    if member.left.is_empty() && in_place::is_marked(&member.set.object) {
        anstream::println!("  - Remove the guardian's runner and labels from its pods. No pod restarts.");
    }
    if !member.left.is_empty() {
        anstream::println!("  - Remove the guardian's part, and restart these pods one at a time: {}.", member.left.join(", "));
    }
    if let Some(loss) = &member.outlook.loss {
        anstream::println!("    You have accepted that {loss}");
    }
    for primary in member.primaries.iter().filter(|primary| member.left.contains(primary)) {
        anstream::println!("    Writes pause while the primary {primary} restarts.");
    }
    if member.policy.as_ref().is_some_and(Policy::prepares_data) {
        anstream::println!("    From then on, nothing fails over, and nothing prepares the data of a new or returning pod.");
    }
}
