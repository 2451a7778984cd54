//! `guardian update`: pauses, allows, awaits and rolls back the update of a StatefulSet's pods.

use std::time::Duration;

use guardian_lifecycle::request::update::{Decision, Order};

use super::flags::duration;
use super::flags::target::Target;
use crate::ops::update;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;

/// Pause, resume, approve, roll back or wait for a guarded update
///
/// For StatefulSets whose policy has `update.strategy: guarded`. `kubectl rollout status`, `undo` and `restart` still work, but
/// cannot tell why an update waits. `wait` prints the reason, and fails if the update has stopped.
///
/// You need permission to write ConfigMaps in the namespace. `abort` also needs permission to patch StatefulSets, and `wait` only
/// reads. The history records your decision.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian update wait -n shop redis --timeout 30m
  guardian update pause -n shop redis
  guardian update approve -n shop redis
  guardian update resume -n shop redis --recreate")]
pub(super) struct Args {
    /// What to do
    #[arg(value_enum)]
    action: Action,
    #[command(flatten)]
    target: Target,
    /// With `resume` or `approve`: update this pod next, without a switchover, even if other pods have not recovered. Use it if
    /// the other pods cannot start until this pod has the change
    #[arg(long, value_name = "POD", conflicts_with = "recreate")]
    first: Option<String>,
    /// With `resume` or `approve`: replace all remaining pods at once. Use it for a change that works only when all pods have it
    #[arg(long)]
    recreate: bool,
    /// With `wait`: fail if the pods are not updated within this time. The update goes on
    #[arg(long, value_name = "DURATION", value_parser = duration(30 * 24))]
    timeout: Option<Duration>,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Action {
    /// Replace no further pod until `resume`
    Pause,
    /// Continue after a pause, or after a failed hook has stopped the update
    Resume,
    /// Start an update that waits for approval or for its window
    Approve,
    /// Roll back to the pod template from before the update. With GitOps, also revert the change in your repository
    Abort,
    /// Wait until all pods are updated
    Wait,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let order = args.first.as_deref().map_or(if args.recreate { Order::AtOnce } else { Order::Usual }, Order::First);
    if !matches!(order, Order::Usual) && !matches!(args.action, Action::Resume | Action::Approve) {
        return Err("--first and --recreate are for `guardian update resume` and `approve`".into());
    }
    if args.timeout.is_some() && !matches!(args.action, Action::Wait) {
        return Err(Failure::usage("--timeout is for `guardian update wait`"));
    }
    args.target.open(connection, async |set| {
        let (set, name) = (set.with_dry_run(args.dry_run), &args.target.set);
        let result = match args.action {
            Action::Pause => update::decide(&set, Decision::Pause).await?,
            Action::Resume => update::decide(&set, Decision::Resume(order)).await?,
            Action::Approve => update::decide(&set, Decision::Approve(order)).await?,
            Action::Abort => update::roll_back(&set).await?,
            Action::Wait => {
                update::until_updated(&set, args.timeout, |progress| anstream::println!("{name}: {progress}")).await?;
                anstream::println!("all pods of StatefulSet {name} are updated");
                return Ok(());
            }
        };
        anstream::println!("the update of StatefulSet {name} {result}{}", dry(args.dry_run));
        Ok(())
    })
}
