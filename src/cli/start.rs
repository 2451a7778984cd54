//! `guardian start`: starts StatefulSets again that were shut down, or one that waits for members that cannot come back.

use super::flags::selection::Selection;
use super::output::confirm::confirm;
use crate::ops::scale;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;
use crate::plumbing::set::Set;

/// Start StatefulSets after a shutdown, or start a cluster that waits for a lost member
///
/// Restores the number of replicas that a StatefulSet had before its shutdown, or cancels a shutdown in progress.
///
/// After an outage of all pods, a policy with a `position` hook waits until every member has reported its replication position
/// (`ClusterRestart`). With --without, the cluster starts without the pods that you name. Writes that only those pods have are
/// lost, so on a terminal the command asks first. If such a pod returns later, it rejoins the cluster.
///
/// You need permission to scale the StatefulSets, and for --without to write ConfigMaps in the namespace. The history records your decision.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian start -n shop redis
  guardian start -n shop postgres web
  guardian start -n shop redis --without redis-1 redis-2 --yes")]
pub(super) struct Args {
    #[command(flatten)]
    selection: Selection,
    /// Start without these pods, even if they have the newest data
    #[arg(long, value_name = "POD", num_args = 1.., conflicts_with = "all")]
    without: Vec<String>,
    /// Do not ask before pods are left out
    #[arg(long, requires = "without")]
    yes: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    if args.selection.sets.len() > 1 && !args.without.is_empty() {
        return Err(Failure::usage("--without is about the pods of one StatefulSet: name only that one"));
    }
    connection.run(async |cluster| {
        for set in args.selection.open(&cluster).await? {
            // The earlier ones may have taken long.
            args.start(&set.reread().await?).await?;
        }
        Ok(())
    })
}

impl Args {
    async fn start(&self, set: &Set) -> Result<(), Failure> {
        let (name, dry) = (set.name(), dry(set.is_dry_run));
        let Some(start) = scale::plan_start(set, &self.without).await? else {
            if self.selection.all {
                say!("StatefulSet {name} stays at zero, because it is unknown how many replicas it had");
                return Ok(());
            }
            let help = set.advice().scale("N");
            return Err(format!("it is unknown how many replicas StatefulSet {name} had: {help}").into());
        };
        if !self.without.is_empty() {
            if !self.yes && !set.is_dry_run {
                self.ask(set)?;
            }
            scale::leave_out(set, &start).await?;
            anstream::println!("StatefulSet {name} starts without {}{dry}", self.without.join(", "));
        }
        let adds_pods = start.replicas > set.object.replicas();
        if adds_pods && let Some(tool) = set.object.gitops() {
            say!(
                "Note: {tool} manages StatefulSet {name}, and may undo this. For a start that lasts, {}",
                set.advice().scale(start.replicas)
            );
        }
        if start.scales {
            scale::scale(set, start.replicas).await?;
        }
        if adds_pods {
            anstream::println!("StatefulSet {name} is scaled to {}, as before{dry}", start.replicas);
        } else if self.without.is_empty() {
            anstream::println!("StatefulSet {name} already has {} replicas", start.replicas);
        }
        if !set.is_dry_run && !self.selection.no_wait {
            let ready = scale::until_started(set, &start, |progress| anstream::println!("{name}: {progress}")).await?;
            anstream::println!("StatefulSet {name} is ready with {ready} replicas");
        }
        Ok(())
    }

    fn ask(&self, set: &Set) -> Result<(), Failure> {
        let mut lines =
            vec![format!("StatefulSet {} in namespace {} will start without waiting for these pods:", set.name(), set.namespace)];
        lines.extend(self.without.iter().map(|pod| format!("  {pod}")));
        let what = "What only they have is lost, unless it can be copied from them by hand.";
        confirm(&set.cluster, "--without may lose the newest data", &lines, what)
    }
}
