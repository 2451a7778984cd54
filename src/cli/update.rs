//! `guardian update`: pauses, allows, awaits and takes back the update of a StatefulSet's pods.

mod abort;

use guardian_core::kubernetes::{self, StatefulSet};
use guardian_core::ledger::{Ledger, State, Verdict};
use guardian_core::reason;

use super::connection::Connection;
use super::scale::Progress;
use super::scale::{self};
use super::status;
use crate::known::Set;
use crate::ops::cluster::{self, Cluster, dry};
use crate::ops::failure::Failure;
use crate::ops::ledger::{change, decision};

/// Pause, resume, approve, roll back or wait for a guarded update
///
/// For StatefulSets whose policy has `update.strategy: guarded`. `kubectl rollout status`, `undo` and `restart` still work, but
/// cannot tell why an update waits. `wait` prints the reason, and fails if the update has stopped.
///
/// You need permission to write ConfigMaps in the namespace. `abort` also needs permission to patch StatefulSets, and `wait` only
/// reads. The history records your decision.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian update wait -n shop redis
  guardian update pause -n shop redis
  guardian update approve -n shop redis
  guardian update resume -n shop redis --recreate")]
pub(super) struct Args {
    /// What to do
    #[arg(value_enum)]
    action: Action,
    /// The StatefulSet
    #[arg(value_name = "SET", value_parser = cluster::set_name)]
    set: String,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// With `resume` or `approve`: update this pod next, without a switchover, even if other pods have not recovered. Use it if
    /// the other pods cannot start until this pod has the change
    #[arg(long, value_name = "POD", conflicts_with = "recreate")]
    first: Option<String>,
    /// With `resume` or `approve`: replace all remaining pods at once. Use it for a change that works only when all pods have it
    #[arg(long)]
    recreate: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    dry_run: bool,
}

/// How many looks in a row have to find that the update has stopped.
const STOPPED: u32 = 5;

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
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        if (args.recreate || args.first.is_some()) && !matches!(args.action, Action::Resume | Action::Approve) {
            return Err("--first and --recreate are for `guardian update resume` and `approve`".into());
        }
        if matches!(args.action, Action::Pause | Action::Abort) && args.is_updated_by_kubernetes(&cluster, &namespace).await {
            let instead = format!("`kubectl rollout undo -n {namespace} sts {}` goes back", args.set);
            return Err(format!("Kubernetes updates StatefulSet {}, not the guardian: {instead}", args.set).into());
        }
        match args.action {
            Action::Wait => args.wait(&cluster, &namespace).await,
            Action::Abort => args.abort(&cluster, &namespace).await,
            action => args.decide(action, &cluster, &namespace).await,
        }
    })
}

impl Action {
    /// Stores the decision, and says what becomes of the update. `None` if the revision to approve is not known yet.
    fn apply(self, state: &mut State, revision: Option<&String>) -> Option<String> {
        Some(match self {
            Self::Pause => {
                state.update.get_or_insert_default().paused = true;
                "is paused".to_owned()
            }
            Self::Approve => {
                let revision = revision?;
                state.update.get_or_insert_default().approved = Some(revision.clone());
                format!("to revision {revision} may begin")
            }
            Self::Resume | Self::Abort | Self::Wait => {
                state.resume_update();
                "goes on".to_owned()
            }
        })
    }
}

impl Args {
    async fn decide(&self, action: Action, cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
        let set = &self.set;
        let scaled = cluster.read_set(namespace, set).await?;
        let user = cluster.whoami().await;
        let first = self.first.as_ref().map(|pod| self.ordinal(pod, &scaled)).transpose()?;
        let present = scaled.present_revision();
        let decide = |ledger: &mut Ledger| {
            let unseen = || format!("Kubernetes has not seen the latest change of StatefulSet {set} yet: try again");
            let mut told = action.apply(&mut ledger.state, present).ok_or_else(unseen)?;
            if self.recreate || first.is_some() {
                let revision = present.cloned().ok_or_else(unseen)?;
                let update = ledger.state.update.get_or_insert_default();
                (update.at_once, update.first) = (Some(revision), first);
                let which = self.first.as_ref().map_or_else(|| "all pods at once".to_owned(), |pod| format!("pod {pod}"));
                told.push_str(&format!(" with {which}"));
            }
            ledger.record(&decision("update", &reason::Stop::Update, Verdict::Noted, format!("{user}: the update {told}")));
            Ok(told)
        };
        let (_, told) = change(cluster, (namespace, set, &scaled.uid), self.dry_run, decide).await?;
        anstream::println!("the update of StatefulSet {set} {told}{}", dry(self.dry_run));
        Ok(())
    }

    /// The ordinal of a pod of the StatefulSet.
    fn ordinal(&self, pod: &str, set: &StatefulSet) -> Result<u32, Failure> {
        let ordinal = kubernetes::ordinal(&self.set, pod).filter(|ordinal| set.ordinals.contains(ordinal));
        ordinal.ok_or_else(|| format!("StatefulSet {} has no pod {pod}", self.set).into())
    }

    /// If the user may not read all that this needs, the guardian is assumed to do it.
    async fn is_updated_by_kubernetes(&self, cluster: &Cluster, namespace: &str) -> bool {
        let Ok(namespace) = cluster.namespace(namespace).await else { return false };
        let found = status::read(cluster, &namespace, Some(&self.set), (None, None)).await;
        found.is_ok_and(|(found, _)| !found.iter().any(Set::is_updated_by_guardian))
    }

    async fn wait(&self, cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
        let set = &self.set;
        // The controller may not have seen the latest change yet, and its last word may be about an older one.
        let mut stopped = 0;
        scale::wait(cluster, (namespace, set), |scaled, state| {
            let held = |reason: reason::Hold| {
                let mut holds = state.into_iter().flat_map(|state| &state.holds);
                let is_of_update = |scenario: &str| scenario.is_empty() || scenario == "update";
                let hold = holds.find(|hold| hold.reason == reason.as_str() && is_of_update(&hold.scenario));
                hold.map(|hold| hold.why.clone())
            };
            // Until then, it counts the pods that have the template before.
            if scaled.present_revision().is_none() {
                return Ok(Progress::At("the update begins".to_owned()));
            }
            // Kubernetes counts the last pod as soon as it is ready, before its `afterUpdate`.
            let is_open = |state: &State| state.episodes.values().any(|episode| episode.scenario == "update");
            let to_update = scaled.replicas().saturating_sub(scaled.partition);
            let is_updated = scaled.updated >= to_update && scaled.ready >= scaled.replicas();
            if is_updated && !state.is_some_and(is_open) {
                return Ok(Progress::Done);
            }
            let why = held(reason::Hold::UpdateStopped);
            stopped = if why.is_some() { stopped + 1 } else { 0 };
            if let Some(why) = why.filter(|_| stopped > STOPPED) {
                return Err(why.into());
            }
            let progress = || format!("{} of {to_update} pods are updated, and {} are ready", scaled.updated, scaled.ready);
            let waits = [reason::Hold::UpdateWaits, reason::Hold::Quorum, reason::Hold::OnHold].into_iter().find_map(held);
            Ok(Progress::At(waits.unwrap_or_else(progress)))
        })
        .await?;
        anstream::println!("all pods of StatefulSet {set} are updated");
        Ok(())
    }
}
