//! What `guardian shutdown` and `guardian start` have in common: StatefulSets in an order, the request to scale each of them, and waiting for it.

use std::time::Duration;

use guardian_core::kubernetes::{StatefulSet, name};
use guardian_core::ledger::{Ledger, State};
use k8s_openapi::api::apps::v1 as apps;
use kube::Api;
use kube::api::{Patch, PatchParams};
use serde_json::json;
use tokio::time::sleep;

use crate::managers;
use crate::ops::cluster::{self, Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::ledger;

/// Pause between two looks at a StatefulSet.
pub(super) const LOOK: Duration = Duration::from_secs(1);

/// StatefulSets of one namespace.
#[derive(Debug, clap::Args)]
pub(super) struct Selection {
    /// The StatefulSets, which are handled one after another in this order
    #[arg(value_name = "SET", required_unless_present = "all", value_parser = cluster::set_name)]
    pub(super) sets: Vec<String>,
    /// Every StatefulSet of the namespace, in alphabetical order
    #[arg(long, conflicts_with = "sets")]
    pub(super) all: bool,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    pub(super) namespace: Option<String>,
    /// Do not wait, neither between StatefulSets nor for the last one
    #[arg(long)]
    pub(super) no_wait: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    pub(super) dry_run: bool,
}

impl Selection {
    /// The names, in order.
    pub(super) async fn names(&self, cluster: &Cluster, namespace: &str) -> Result<Vec<String>, Failure> {
        if !self.all {
            return Ok(self.sets.clone());
        }
        Ok(cluster.sets(namespace).await?.iter().map(|set| name(set).to_owned()).collect())
    }

    /// Requests another number of replicas, unless it has just been changed. Returns the number that the StatefulSet has now.
    pub(super) async fn scale(
        &self,
        cluster: &Cluster,
        (namespace, set): (&str, &str),
        (from, to): (u32, u32),
    ) -> Result<u32, Failure> {
        let sets: Api<apps::StatefulSet> = cluster.api(namespace);
        // In a Scale, the API server leaves a zero out.
        let present = if from == 0 { json!({}) } else { json!({"replicas": from}) };
        let operations = json!([
            {"op": "test", "path": "/spec", "value": present},
            {"op": "replace", "path": "/spec", "value": {"replicas": to}},
        ]);
        let patch = Patch::<()>::Json(serde_json::from_value(operations).unwrap_or_default());
        let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
        let before = if self.dry_run { None } else { sets.get_metadata(set).await.ok() };
        let scaled = call(format!("scale the StatefulSet {set} in {namespace}"), sets.patch_scale(set, &params, &patch)).await?;
        // Otherwise the next server-side apply with another number of replicas would be refused. A user who may only scale cannot give the field back.
        if let Some(before) = before
            && let Ok(changed) = sets.get_metadata(set).await
        {
            drop(managers::restore(&sets, &changed.metadata, managers::others(&before.metadata)).await);
        }
        let replicas = scaled.spec.and_then(|spec| spec.replicas).unwrap_or_default();
        Ok(u32::try_from(replicas).unwrap_or_default())
    }
}

/// How many replicas a StatefulSet should have, if that is known: after a shutdown, those that it had.
pub(super) fn wanted(set: &StatefulSet, state: &State) -> Option<u32> {
    let before = state.shutdown.as_ref().and_then(|shutdown| u32::try_from(shutdown.replicas).ok());
    if set.replicas() > 0 {
        return Some(set.replicas().max(before.unwrap_or_default()));
    }
    before.or_else(|| state.replicas?.checked_sub(set.ordinals.start)).filter(|before| *before > 0)
}

/// Looks at a StatefulSet and its ledger until it is done, and prints what it is at whenever that changes. Without permission to read the ledger, only the
/// pods are known.
pub(super) async fn wait(
    cluster: &Cluster,
    (namespace, set): (&str, &str),
    mut look: impl FnMut(&StatefulSet, Option<&State>) -> Result<Progress, Failure>,
) -> Result<(), Failure> {
    let mut said = String::new();
    loop {
        let (scaled, ledger) = match read(cluster, namespace, set).await {
            Err(error) if error.is_passing() => {
                say!("guardian: {error}; trying again");
                sleep(LOOK).await;
                continue;
            }
            read => read?,
        };
        match look(&scaled, ledger.as_ref().map(|ledger| &ledger.state))? {
            Progress::Done => return Ok(()),
            Progress::At(sentence) if sentence != said => {
                anstream::println!("{set}: {sentence}");
                said = sentence;
            }
            Progress::At(_) => {}
        }
        sleep(LOOK).await;
    }
}

/// A StatefulSet and its ledger, if that may be read.
async fn read(cluster: &Cluster, namespace: &str, set: &str) -> Result<(StatefulSet, Option<Ledger>), Failure> {
    let scaled = cluster.read_set(namespace, set).await?;
    match ledger::read(cluster, (namespace, set, &scaled.uid)).await {
        Err(error) if error.is_passing() => Err(error),
        ledger => Ok((scaled, ledger.ok())),
    }
}

/// How far a StatefulSet is.
pub(super) enum Progress {
    /// There is nothing more to wait for.
    Done,
    /// A sentence.
    At(String),
}
