//! `guardian adopt`: a person decides whether the volumes of a StatefulSet hold cluster data.

use guardian_ledger::Adopted;
use guardian_lifecycle::request::adopt::Volume;

use super::flags::target::Target;
use super::output::confirm::confirm;
use crate::ops::adopt;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;
use crate::plumbing::set::Set;

/// Tell the guardian whether the volumes of a StatefulSet hold cluster data or are new
///
/// The guardian runs `bootstrap` and `join` only on volumes that it knows to be new. For other volumes, and after a `bootstrap`
/// with an unknown outcome, it waits for your decision (`UnknownHistory`, `BootstrapFailed`). Look at the data first.
///
/// With --bootstrapped, the policy's task `adopt` runs in each ready pod, if it has one, and the pods then run `rejoin`. Volumes that a scale-in has left behind belong to no member, so a pod that later
/// starts on one runs `join`.
///
/// With --new, the cluster is created again, whatever the volumes contain. On a terminal, the command lists the PVCs and asks
/// first. It does not affect volumes that are known to hold the cluster's data: to start from scratch, delete their PVCs.
///
/// You need permission to read the StatefulSet and its PVCs, and to write ConfigMaps in the namespace. The history records your decision.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian adopt -n shop redis --bootstrapped
  guardian adopt -n shop redis --new --dry-run
  guardian adopt -n shop redis --new --yes")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    what: What,
    /// Do not ask before volumes are treated as new
    #[arg(long, requires = "new")]
    yes: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct What {
    /// The volumes hold the data of an existing cluster
    #[arg(long)]
    bootstrapped: bool,
    /// The volumes are new, or hold no data that matters
    #[arg(long)]
    new: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |set| {
        let volumes = adopt::volumes(&set).await?;
        if args.what.new && !args.yes && !args.dry_run {
            ask(&set, &volumes)?;
        }
        if args.what.bootstrapped && !args.dry_run {
            adopt::prepare(&set).await?;
        }
        let adopted = if args.what.bootstrapped { Adopted::Member } else { Adopted::New };
        let decision = adopt::adopt(&set.with_dry_run(args.dry_run), &volumes, adopted).await?;
        anstream::println!("{decision}{}", dry(args.dry_run));
        Ok(())
    })
}

/// It cannot be undone if `bootstrap` runs on a volume that holds data.
fn ask(set: &Set, volumes: &[Volume]) -> Result<(), Failure> {
    let mut lines = vec![format!(
        "The guardian will treat these volumes of StatefulSet {} in namespace {} as new:",
        set.name(),
        set.namespace
    )];
    lines.extend(volumes.iter().map(|volume| format!("  {}", volume.name)));
    let what = "`bootstrap` and `join` may run on them and destroy their data.";
    confirm(&set.cluster, "--new may destroy the data of existing volumes", &lines, what)
}
