//! `guardian start`: starts StatefulSets again that were shut down, or one that waits for members that cannot come back.

use std::collections::BTreeSet;

use guardian_core::ledger::{Ledger, Verdict};
use guardian_core::{kubernetes, reason};

use super::confirm::confirm;
use super::connection::Connection;
use super::scale::Progress;
use super::scale::{self, Selection};
use crate::ops::cluster::{Cluster, dry};
use crate::ops::failure::Failure;
use crate::ops::ledger::{self, change, decision};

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
        let namespace = cluster.namespace_or_default(args.selection.namespace.as_deref());
        for set in args.selection.names(&cluster, &namespace).await? {
            args.start(&cluster, &namespace, &set).await?;
        }
        Ok(())
    })
}

impl Args {
    async fn start(&self, cluster: &Cluster, namespace: &str, set: &str) -> Result<(), Failure> {
        let scaled = cluster.read_set(namespace, set).await?;
        let key = (namespace, set, scaled.uid.as_str());
        let state = ledger::read(cluster, key).await?.state;
        let Some(wanted) = scale::wanted(&scaled, &state) else {
            if self.selection.all {
                say!("StatefulSet {set} stays at zero, because it is unknown how many replicas it had");
                return Ok(());
            }
            let help = format!("run `kubectl scale -n {namespace} sts {set} --replicas N`");
            return Err(format!("it is unknown how many replicas StatefulSet {set} had: {help}").into());
        };
        let dry = dry(self.selection.dry_run);
        let mut left_out = 0;
        if !self.without.is_empty() {
            let gone = state.restart.map(|restart| restart.scaled_in).unwrap_or_default();
            let without = self.ordinals(set, scaled.ordinals.start, wanted, &gone)?;
            let is_wanted = |ordinal: &&u32| **ordinal < scaled.ordinals.start.saturating_add(wanted);
            left_out = u32::try_from(without.iter().filter(is_wanted).count()).unwrap_or_default();
            if !self.yes && !self.selection.dry_run {
                self.ask(cluster, namespace, set)?;
            }
            let user = cluster.whoami().await;
            let leave_out = |ledger: &mut Ledger| {
                self.write(&without, &user, ledger);
                Ok(())
            };
            change(cluster, key, self.selection.dry_run, leave_out).await?;
            anstream::println!("StatefulSet {set} starts without {}{dry}", self.without.join(", "));
        }
        // The present number takes back a shutdown that has not begun yet. A member that leaves belongs to a scale-in, which goes on.
        let is_scaled_in = state.episodes.values().any(|episode| episode.scenario == "leave");
        if wanted > scaled.replicas() || !is_scaled_in {
            self.selection.scale(cluster, (namespace, set), (scaled.replicas(), wanted)).await?;
        }
        if wanted > scaled.replicas() {
            anstream::println!("StatefulSet {set} is scaled to {wanted}, as before{dry}");
        } else if self.without.is_empty() {
            anstream::println!("StatefulSet {set} already has {wanted} replicas");
        }
        if self.selection.dry_run || self.selection.no_wait {
            return Ok(());
        }
        let mut replicas = wanted;
        scale::wait(cluster, (namespace, set), |scaled, state| {
            replicas = scaled.replicas();
            let holds = state.into_iter().flat_map(|state| &state.holds);
            let mut waits = holds.filter(|hold| hold.reason == reason::Hold::ClusterRestart.as_str());
            Ok(match waits.next() {
                _ if replicas == 0 => return Err(format!("StatefulSet {set} was scaled to zero while it started").into()),
                _ if scaled.ready.saturating_add(left_out) >= replicas => Progress::Done,
                Some(hold) => Progress::At(hold.why.clone()),
                None => Progress::At(format!("{} of {replicas} pods are ready", scaled.ready)),
            })
        })
        .await?;
        anstream::println!("StatefulSet {set} is ready with {} replicas", replicas.saturating_sub(left_out));
        Ok(())
    }

    /// The ordinals of the pods to leave out, of `replicas` pods from `first` on and those that are `gone`.
    fn ordinals(&self, set: &str, first: u32, replicas: u32, gone: &BTreeSet<u32>) -> Result<BTreeSet<u32>, Failure> {
        let all = first..first.saturating_add(replicas);
        let ordinal = |pod: &String| {
            kubernetes::ordinal(set, pod).filter(|ordinal| all.contains(ordinal) || gone.contains(ordinal)).ok_or_else(|| {
                let (first, last) = (all.start, all.end.saturating_sub(1));
                Failure::usage(format!("{pod} is not a pod of StatefulSet {set}, whose pods are {set}-{first} to {set}-{last}"))
            })
        };
        let without: BTreeSet<u32> = self.without.iter().map(ordinal).collect::<Result<_, _>>()?;
        if all.clone().all(|ordinal| without.contains(&ordinal)) {
            let all = self.without.join(", ");
            return Err(Failure::usage(format!("without {all}, no pod is left that could start the cluster")));
        }
        Ok(without)
    }

    fn ask(&self, cluster: &Cluster, namespace: &str, set: &str) -> Result<(), Failure> {
        let mut lines = vec![format!("StatefulSet {set} in namespace {namespace} will start without waiting for these pods:")];
        lines.extend(self.without.iter().map(|pod| format!("  {pod}")));
        let what = "What only they have is lost, unless it can be copied from them by hand.";
        confirm(cluster, "--without may lose the newest data", &lines, what)
    }

    /// Adds the decision to the ledger. It replaces an earlier one.
    fn write(&self, without: &BTreeSet<u32>, user: &str, ledger: &mut Ledger) {
        ledger.state.restart.get_or_insert_default().without.clone_from(without);
        ledger.record(&decision(
            "start",
            &reason::Hold::ClusterRestart,
            Verdict::Noted,
            format!("{user}: the cluster starts without {}", self.without.join(", ")),
        ));
    }
}
