//! Deletes ledgers that are no longer needed: the StatefulSet and all its pods and PVCs are gone. A ledger has no owner, so that it outlives
//! its StatefulSet as the volumes do. Once the volumes are gone too, whatever gets the same name is new.
//!
//! Never guess with data: the watches must have shown this for an hour, and the API server is asked again before anything is deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_cluster::ledger::read;
use guardian_cluster::observed::claimants;
use guardian_cluster::set_key::SetKey;
use guardian_cluster::{ApiError, call, errors, if_unchanged};
use guardian_ledger::name_for;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use kube::api::{ListParams, ObjectMeta};
use kube::{Api, Client, ResourceExt as _};
use tokio::time::{Instant, sleep};

use super::Context;

/// Interval between rounds, and how long a StatefulSet must have been gone.
const EVERY: Duration = Duration::from_secs(3600);
/// Interval at which the controller checks whether the watches are complete.
const SOON: Duration = Duration::from_secs(10);

/// Runs forever. A round costs no request if every ledger has its StatefulSet.
pub(super) async fn drive(context: &Context, client: &Client) {
    let mut gone = BTreeMap::new();
    loop {
        // Before that, a missing object means nothing.
        if context.cluster.is_complete() {
            round(context, client, &mut gone).await;
            sleep(EVERY).await;
        } else {
            sleep(SOON).await;
        }
    }
}

/// `gone`: the StatefulSets that have a ledger but no longer exist, and since when that is known.
async fn round(context: &Context, client: &Client, gone: &mut BTreeMap<SetKey, Instant>) {
    let (there, now) = (context.cluster.claimants(), Instant::now());
    let left: BTreeSet<SetKey> = context.ledgers.known().into_iter().filter(|set| !there.contains(set)).collect();
    gone.retain(|set, _| left.contains(set));
    for set in left {
        let since = *gone.entry(set.clone()).or_insert(now);
        // The controller has no permissions in other namespaces.
        if now.duration_since(since) < EVERY || !context.cluster.is_enabled(&set.namespace) {
            continue;
        }
        let (namespace, name) = (&set.namespace, &set.name);
        match prune(client, &set).await {
            Ok(true) => {
                context.ledgers.forget(&set);
                tracing::info!(
                    namespace,
                    set = name,
                    "the ledger was deleted, because the StatefulSet, its pods and its PVCs are gone"
                );
            }
            Ok(false) => {}
            Err(error) => {
                tracing::warn!(namespace, set = name, error = errors::chain(&error), "the ledger could not be deleted yet");
            }
        }
    }
}

/// Deletes a ledger if it has not changed since before the API server was asked for the StatefulSet and its PVCs: a StatefulSet that comes
/// back in the meantime writes to it.
async fn prune(client: &Client, set: &SetKey) -> Result<bool, ApiError> {
    let ledgers: Api<ConfigMap> = Api::namespaced(client.clone(), &set.namespace);
    let sets: Api<StatefulSet> = Api::namespaced(client.clone(), &set.namespace);
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &set.namespace);
    let name = name_for(&set.name);
    let Some(ledger) = call("read a ledger without a StatefulSet", ledgers.get_opt(&name)).await? else {
        return Ok(false);
    };
    if call("read the StatefulSet of a ledger", sets.get_metadata_opt(&set.name)).await?.is_some() {
        return Ok(false);
    }
    let claims = call("list the PVCs of a namespace", claims.list_metadata(&ListParams::default())).await?;
    // The name of an ordinary PVC does not show its StatefulSet.
    let state = read(&ledger).map(|ledger| ledger.state).unwrap_or_default();
    // A migration waits for this StatefulSet.
    if state.open_exchange().is_some() {
        return Ok(false);
    }
    let remembered = state.data.remembered.unwrap_or_default();
    let is_remembered = |claim: &ObjectMeta| remembered.claims.values().any(|uid| claim.uid.as_ref() == Some(uid));
    // A ledger that protects the namespace does so for all of its PVCs.
    let is_needed_for = |claim: &ObjectMeta| state.protects_namespace || claimants(claim).contains(set) || is_remembered(claim);
    if claims.items.iter().any(|claim| is_needed_for(&claim.metadata)) {
        return Ok(false);
    }
    match call("delete a ledger", ledgers.delete(&name, &if_unchanged(ledger.uid(), ledger.resource_version()))).await {
        Ok(_) => Ok(true),
        Err(error) if error.is_conflict() => Ok(false),
        Err(error) => Err(error),
    }
}
