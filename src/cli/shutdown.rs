//! `guardian shutdown`: stops all pods of a StatefulSet, after its `shutdown` hook.

use super::flags::selection::Selection;
use super::output::confirm::confirm;
use crate::ops::scale;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;
use crate::plumbing::set::Set;

/// Shut down StatefulSets: run their `shutdown` hooks, then stop their pods from the highest ordinal down
///
/// Does the same as `kubectl scale --replicas 0`, and shows the progress. Members and volumes are kept. `guardian start` restores
/// the previous number of replicas, or cancels a shutdown in progress. If you interrupt this command, the shutdown continues; run
/// it again to see the progress.
///
/// Where Kubernetes would delete the data, as with `persistentVolumeClaimRetentionPolicy.whenScaled: Delete`, nothing is shut down without --accept-data-loss.
///
/// You need permission to scale the StatefulSets, and for --without-hook to write ConfigMaps in the namespace.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian shutdown -n shop redis
  guardian shutdown -n shop web postgres
  guardian shutdown -n shop --all --yes")]
pub(super) struct Args {
    #[command(flatten)]
    selection: Selection,
    /// Skip the `shutdown` hook, for example after it has failed
    #[arg(long, conflicts_with = "no_wait")]
    without_hook: bool,
    /// Shut down even if Kubernetes deletes the data together with the pods
    #[arg(long, alias = "lose-data")]
    accept_data_loss: bool,
    /// Do not ask before every StatefulSet of the namespace is shut down
    #[arg(long, requires = "all")]
    yes: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let sets = args.selection.open(&cluster).await?;
        for set in sets.iter().filter(|_| !args.accept_data_loss) {
            scale::require_no_other_operation(set).await?;
            if let Some(lost) = scale::lost_data(set).await {
                let help = "Nothing was shut down: change that or save the data first, or add --accept-data-loss if it may go";
                return Err(format!("StatefulSet {} would lose data: {lost}. {help}", set.name()).into());
            }
        }
        if let Some(first) = sets.first().filter(|_| args.selection.all && !args.yes && !args.selection.dry_run) {
            let mut lines = vec![format!("These StatefulSets in namespace {} will be shut down:", first.namespace)];
            lines.extend(sets.iter().map(|set| format!("  {}", set.name())));
            confirm(&cluster, "--all stops every StatefulSet of the namespace", &lines, "All of their pods stop.")?;
        }
        for set in &sets {
            // The earlier ones may have taken long.
            args.shut_down(&set.reread().await?).await?;
        }
        Ok(())
    })
}

impl Args {
    async fn shut_down(&self, set: &Set) -> Result<(), Failure> {
        let name = set.name();
        let replicas = set.object.replicas();
        if replicas > 0 {
            if let Some(tool) = set.advice().gitops {
                say!(
                    "Note: {tool} manages StatefulSet {name}, and may undo this. For a shutdown that lasts, {}",
                    set.advice().scale(0)
                );
            }
            if self.accept_data_loss { scale::to_zero_despite_loss(set).await? } else { scale::scale(set, 0).await? }
        }
        if set.is_dry_run || self.selection.no_wait {
            anstream::println!("StatefulSet {name} shuts down{}", dry(set.is_dry_run));
            return Ok(());
        }
        if self.without_hook {
            scale::skip_shutdown_hook(set).await?;
        }
        let is_forgotten = scale::until_shut_down(set, |progress| anstream::println!("{name}: {progress}")).await?;
        anstream::println!("StatefulSet {name} is shut down");
        if is_forgotten && replicas > 0 {
            say!("no policy guards it, so to start it again, {}", set.advice().scale(replicas));
        }
        Ok(())
    }
}
