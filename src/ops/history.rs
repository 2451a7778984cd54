//! Reads the ledger of a StatefulSet for its history. The ledger can outlast the StatefulSet.

use std::io;
use std::pin::pin;

use futures::TryStreamExt as _;
use guardian_cluster::errors;
use guardian_ledger::Ledger;
use guardian_status::Operation;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::runtime::{WatchStreamExt as _, watcher};

use super::status;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::ledger::parse;

/// The ledger, and the operations in progress as `guardian status` describes them, as far as the caller may read enough for that.
pub(crate) async fn read(cluster: &Cluster, namespace: &str, set: &str) -> Result<(Ledger, Vec<Operation>), Failure> {
    let name = guardian_ledger::name_for(set);
    let map: ConfigMap = cluster.find(namespace, &name).await?.ok_or_else(|| {
        format!(
            "nothing is recorded for StatefulSet {set} in {namespace}: there is no ConfigMap {name}. The controller creates it when \
             it first sees a guarded pod start: `guardian status -n {namespace} {set}` shows whether the StatefulSet is guarded"
        )
    })?;
    let ledger = parse(set, map.data.as_ref())?;
    let state = &ledger.state;
    let is_at_rest = state.restart.is_none() && state.shutdown.is_none() && state.holds.is_empty() && state.episodes.is_empty();
    let known = if is_at_rest { None } else { status::of_set(cluster, namespace, set).await };
    Ok((ledger, known.map(|set| set.operations()).unwrap_or_default()))
}

/// Calls `changed` with the ledger as it is now, and again after each change.
pub(crate) async fn watch(
    cluster: &Cluster,
    namespace: &str,
    set: &str,
    mut changed: impl FnMut(&Ledger) -> io::Result<()>,
) -> Result<(), Failure> {
    // Load balancers close an idle connection after 30 s, so the watch is renewed before that.
    let own = watcher::Config::default().timeout(25).fields(&format!("metadata.name={}", guardian_ledger::name_for(set)));
    let mut changes = pin!(watcher(cluster.api::<ConfigMap>(namespace), own).default_backoff().applied_objects());
    let ended = |error| format!("the watch of the ledger ended: {}", errors::watch(&error));
    while let Some(map) = changes.try_next().await.map_err(ended)? {
        changed(&parse(set, map.data.as_ref())?)?;
    }
    Ok(())
}
