//! Sets and removes the label of the pods that Kubernetes must leave to a guarded update.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use guardian_cluster::{ApiError, call, errors};
use guardian_lifecycle::{Observed, wrong_update_labels};
use guardian_objects::names;
use guardian_policy::Policy;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;

/// Concurrent requests for one StatefulSet.
const AT_ONCE: usize = 8;
/// The pause after a label could not be changed.
const RETRY: Duration = Duration::from_secs(5);

/// Corrects the labels, and notes each pod's new version, which is the precondition of its eviction. Returns when to try again.
pub(super) async fn correct(client: &Client, observed: &mut Observed, policy: Option<&Policy>) -> Option<Duration> {
    let pods: Api<Pod> = Api::namespaced(client.clone(), &observed.namespace);
    let wrong = wrong_update_labels(observed, policy).into_iter();
    let changes: Vec<_> = wrong.map(|pod| change(&pods, pod.name.clone(), pod.version.clone(), !pod.awaits_update)).collect();
    let mut results = stream::iter(changes).buffer_unordered(AT_ONCE);
    let mut retry = None;
    while let Some((name, result)) = results.next().await {
        match (result, observed.pods.values_mut().find(|pod| pod.name == name)) {
            (Ok(version), Some(pod)) => pod.version = version,
            // After a conflict, or if the pod is gone, the watch causes the next pass.
            (Err(error), _) if !matches!(error.code(), Some(404 | 409)) => {
                tracing::warn!(
                    namespace = observed.namespace,
                    pod = name,
                    error = errors::chain(&error),
                    "the label {} is wrong",
                    names::AWAITS_UPDATE
                );
                retry = Some(RETRY);
            }
            _ => {}
        }
    }
    retry
}

/// Returns the name of the pod, and its new version.
async fn change(pods: &Api<Pod>, name: String, version: String, has_label: bool) -> (String, Result<String, ApiError>) {
    let labels = json!({(names::AWAITS_UPDATE): has_label.then_some("true")});
    let patch = Patch::Merge(json!({"metadata": {"resourceVersion": version, "labels": labels}}));
    let changed = call("label the pod for its update", pods.patch_metadata(&name, &PatchParams::default(), &patch)).await;
    (name, changed.map(|pod| pod.metadata.resource_version.unwrap_or_default()))
}
