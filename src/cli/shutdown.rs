//! `guardian shutdown`: stops all pods of a StatefulSet, after its `shutdown` hook.

use guardian_core::kubernetes::{self, StatefulSet, list};
use guardian_core::ledger::{Ledger, State, Verdict};
use guardian_core::{reason, retention};
use serde_json::Value;

use super::confirm::confirm;
use super::connection::Connection;
use super::scale::Progress;
use super::scale::{self, LOOK, Selection};
use crate::ops::cluster::{Cluster, dry};
use crate::ops::failure::Failure;
use crate::ops::ledger::{self, change, decision};

/// Name of the scenario and of its hook.
const SHUTDOWN: &str = "shutdown";

/// Shut down StatefulSets: run their `shutdown` hooks, then stop their pods from the highest ordinal down
///
/// Does the same as `kubectl scale --replicas 0`, and shows the progress. Members and volumes are kept. `guardian start` restores
/// the previous number of replicas, or cancels a shutdown in progress. If you interrupt this command, the shutdown continues; run
/// it again to see the progress.
///
/// Where Kubernetes would delete the data, as with `persistentVolumeClaimRetentionPolicy.whenScaled: Delete`, nothing is shut down without --lose-data.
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
    #[arg(long)]
    lose_data: bool,
    /// Do not ask before every StatefulSet of the namespace is shut down
    #[arg(long, requires = "all")]
    yes: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.selection.namespace.as_deref());
        let sets = args.selection.names(&cluster, &namespace).await?;
        if !args.lose_data {
            for set in &sets {
                keeps_data(&cluster, &namespace, set).await?;
            }
        }
        if args.selection.all && !args.yes && !args.selection.dry_run {
            let mut lines = vec![format!("These StatefulSets in namespace {namespace} will be shut down:")];
            lines.extend(sets.iter().map(|set| format!("  {set}")));
            confirm(&cluster, "--all stops every StatefulSet of the namespace", &lines, "All of their pods stop.")?;
        }
        for set in &sets {
            args.shut_down(&cluster, &namespace, set).await?;
        }
        Ok(())
    })
}

/// Refuses the shutdown of a StatefulSet that would not have its data afterwards.
async fn keeps_data(cluster: &Cluster, namespace: &str, name: &str) -> Result<(), Failure> {
    let set = cluster.set(namespace, name).await?;
    if StatefulSet::of(&set).replicas() == 0 {
        return Ok(());
    }
    // Not every user may read PVCs.
    let claims = cluster.claims(namespace).await.unwrap_or_default();
    let lost = retention::lost_at_zero(&set).or_else(|| claims.iter().find_map(|claim| is_going(&set, claim)));
    lost.map_or(Ok(()), |lost| {
        let help = "Nothing was shut down: change that or save the data first, or add --lose-data if it may go";
        Err(format!("StatefulSet {name} would lose data: {lost}. {help}").into())
    })
}

/// What is said of a PVC that was deleted while its pod runs, if it is one of this StatefulSet.
fn is_going(set: &Value, claim: &Value) -> Option<String> {
    claim.pointer("/metadata/deletionTimestamp")?;
    let (claim, set_name) = (kubernetes::name(claim), kubernetes::name(set));
    let mut templates = list(set, "/spec/volumeClaimTemplates").iter();
    let is_of = |template: &Value| {
        let ordinal = claim.strip_prefix(&format!("{}-{set_name}-", kubernetes::name(template)));
        ordinal.is_some_and(|ordinal| ordinal.parse::<u32>().is_ok())
    };
    templates.any(is_of).then(|| format!("PVC {claim} was deleted, and goes as soon as its pod does"))
}

impl Args {
    async fn shut_down(&self, cluster: &Cluster, namespace: &str, set: &str) -> Result<(), Failure> {
        let scaled = cluster.read_set(namespace, set).await?;
        if scaled.replicas() > 0 {
            self.selection.scale(cluster, (namespace, set), (scaled.replicas(), 0)).await?;
        }
        if self.selection.dry_run || self.selection.no_wait {
            anstream::println!("StatefulSet {set} shuts down{}", dry(self.selection.dry_run));
            return Ok(());
        }
        if self.without_hook {
            skip_hook(cluster, namespace, set).await?;
        }
        let mut has_begun = false;
        scale::wait(cluster, (namespace, set), |scaled, state| {
            let is_known = state.is_some_and(|state| state.shutdown.is_some());
            has_begun |= is_known;
            match (scaled.replicas(), scaled.created) {
                (0, 0) => Ok(Progress::Done),
                (0, pods) => Ok(Progress::At(left(pods, "pod"))),
                _ if has_begun && !is_known => Err(format!("the shutdown of StatefulSet {set} was taken back").into()),
                (replicas, _) => at(state, replicas).map(Progress::At),
            }
        })
        .await?;
        anstream::println!("StatefulSet {set} is shut down");
        let after = cluster.read_set(namespace, set).await?;
        let ledger = ledger::read(cluster, (namespace, set, &after.uid)).await;
        let replicas = scaled.replicas();
        if replicas > 0 && ledger.is_ok_and(|ledger| scale::wanted(&after, &ledger.state).is_none()) {
            say!("no policy guards it, so start it again with `kubectl scale -n {namespace} sts {set} --replicas {replicas}`");
        }
        Ok(())
    }
}

fn left(count: u32, what: &str) -> String {
    if count == 1 { format!("1 {what} is left") } else { format!("{count} {what}s are left") }
}

/// What a shutdown is at, according to the ledger. It is of no use to wait after the hook has failed for the last time.
fn at(state: Option<&State>, replicas: u32) -> Result<String, Failure> {
    let ours = |scenario: &str| scenario == SHUTDOWN || scenario.is_empty();
    let hold = state.and_then(|state| state.holds.iter().find(|hold| ours(&hold.scenario)));
    if let Some(hold) = hold {
        let is_skipped = state.and_then(|state| state.shutdown.as_ref()).is_some_and(|shutdown| shutdown.without_hook);
        let has_failed = hold.reason == reason::Hold::HookFailed.as_str() && !is_skipped;
        return if has_failed { Err(hold.why.clone().into()) } else { Ok(hold.why.clone()) };
    }
    if state.is_some_and(|state| state.shutdown.is_none()) {
        return Ok(format!(
            "{}; the guardian's controller has not begun yet: `guardian check` says whether it runs",
            left(replicas, "replica")
        ));
    }
    let mut open = state.into_iter().flat_map(|state| state.episodes.values());
    let hook = open.find(|episode| episode.scenario == SHUTDOWN && episode.hook == SHUTDOWN);
    Ok(hook.map_or_else(|| left(replicas, "replica"), |episode| format!("its shutdown hook runs in {}", episode.pod)))
}

/// Records that the shutdown goes on without its hook, as soon as the controller has begun with it.
async fn skip_hook(cluster: &Cluster, namespace: &str, set: &str) -> Result<(), Failure> {
    let user = cluster.whoami().await;
    let skip = |ledger: &mut Ledger| {
        let Some(shutdown) = &mut ledger.state.shutdown else { return Ok(false) };
        if !std::mem::replace(&mut shutdown.without_hook, true) {
            let message = format!("{user}: the StatefulSet is shut down without its hook");
            ledger.record(&decision(SHUTDOWN, &reason::Stop::Shutdown, Verdict::Skipped, message));
        }
        Ok(true)
    };
    let mut has_said = false;
    loop {
        let scaled = cluster.read_set(namespace, set).await?;
        if scaled.replicas() == 0 || change(cluster, (namespace, set, &scaled.uid), false, skip).await?.1 {
            return Ok(());
        }
        if !std::mem::replace(&mut has_said, true) {
            say!("waiting for the guardian's controller: `guardian check` says whether it runs");
        }
        tokio::time::sleep(LOOK).await;
    }
}
