//! Removes the finalizer of an exchange from a deleted pod, unless that pod has to stay stopped. A StatefulSet may be gone while its pod is
//! parked, so this is no part of a pass.

use std::time::Duration;

use guardian_cluster::ledger::read;
use guardian_cluster::{ApiError, call, errors};
use guardian_ledger::name_for;
use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{ObjectMeta, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;
use tokio::time::sleep;

use super::Context;

const EVERY: Duration = Duration::from_secs(3);

/// Runs forever. It makes no request while no pod is parked.
pub(super) async fn drive(context: &Context, client: &Client) {
    loop {
        sleep(EVERY).await;
        for (pod, is_namespace_deleted) in context.cluster.parked() {
            if let Err(error) = release(client, &pod, is_namespace_deleted).await {
                tracing::warn!(
                    namespace = pod.namespace,
                    pod = pod.name,
                    error = errors::chain(&error),
                    "a parked pod was not released"
                );
            }
        }
    }
}

/// The ledger is read after the pod was seen, and the patch fails if the pod has changed since. So a pod that a command has just
/// stopped is never released.
async fn release(client: &Client, pod: &ObjectMeta, is_namespace_deleted: bool) -> Result<(), ApiError> {
    let (namespace, name) = (pod.namespace.as_deref().unwrap_or_default(), pod.name.as_deref().unwrap_or_default());
    let Some((set, _)) = names::set_and_ordinal(name) else { return Ok(()) };
    if !is_namespace_deleted {
        let (maps, sets) =
            (Api::<ConfigMap>::namespaced(client.clone(), namespace), Api::<StatefulSet>::namespaced(client.clone(), namespace));
        let stored = call("read the StatefulSet of a parked pod", sets.get_opt(set)).await?;
        let set_object = stored.map(|set| guardian_objects::StatefulSet::from_json(json!(set)));
        let map = call("read the ledger of a parked pod", maps.get_opt(&name_for(set))).await?;
        let Ok(ledger) = map.as_ref().map(read).transpose() else { return Ok(()) };
        if !guardian_admission::layout::releases(ledger.as_ref().and_then(|ledger| ledger.state.exchange()), set_object.as_ref())
        {
            return Ok(());
        }
    }
    let others = Vec::from_iter(pod.finalizers.iter().flatten().filter(|finalizer| *finalizer != names::PARKED));
    let change = Patch::Merge(json!({"metadata": {"resourceVersion": pod.resource_version, "finalizers": others}}));
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    match call("release a parked pod", pods.patch_metadata(name, &PatchParams::default(), &change)).await {
        Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
        _ => Ok(()),
    }
}
