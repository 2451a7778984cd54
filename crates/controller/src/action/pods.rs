//! Changes to pods. The UID is a precondition of each, so that nothing happens to the next pod of the same name.

use std::collections::BTreeMap;

use guardian_cluster::{ApiError, call, if_unchanged};
use guardian_ledger::Resize;
use guardian_lifecycle::{Relabel, STOP_GRACE, Serve};
use guardian_objects::{names, quantity};
use guardian_policy::Resource;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::Eviction;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{DeleteOptions, Preconditions};
use kube::Api;
use kube::api::{DeleteParams, ObjectMeta, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::refusal::has_two_budgets;

/// Sets or removes the role label.
///
/// # Errors
/// 404 or 422 if it is another pod by now, or the label is already gone. The watch will show that, and the next reconciliation has nothing to do.
pub(super) async fn label_role(pods: &Api<Pod>, change: &Relabel) -> Result<(), ApiError> {
    let path = format!("/metadata/labels/{}", names::ROLE.replace('/', "~1"));
    let operation = match &change.role {
        Some(role) => json!({"op": "add", "path": path, "value": role}),
        None => json!({"op": "remove", "path": path}),
    };
    let operations = json!([{"op": "test", "path": "/metadata/uid", "value": change.pod_uid}, operation]);
    let Ok(operations) = serde_json::from_value(operations) else { return Ok(()) };
    let patch = Patch::Json::<()>(operations);
    call("label the pod with its role", pods.patch_metadata(&change.pod, &PatchParams::default(), &patch)).await.map(drop)
}

/// Sets the label by which Services select the pods that serve. When the pod serves again, a request by `guardian shed` is over, so its annotation is removed.
pub(super) async fn label_serving(pods: &Api<Pod>, change: &Serve) -> Result<(), ApiError> {
    let labels = json!({(names::SERVING): change.serving.to_string()});
    let metadata = if change.serving {
        json!({"uid": change.pod_uid, "labels": labels, "annotations": {(names::SHED): null}})
    } else {
        json!({"uid": change.pod_uid, "labels": labels})
    };
    let patch = Patch::Merge(json!({"metadata": metadata}));
    call("label the pod as serving", pods.patch_metadata(&change.pod, &PatchParams::default(), &patch)).await.map(drop)
}

/// Evicts a pod in the same way as a drain, so that PodDisruptionBudgets and the guardian's own webhook apply, if it has not changed since the decision
/// (`resourceVersion`). If that `repairs` it, no budget keeps it: without `unhealthyPodEvictionPolicy: AlwaysAllow`, one refuses to let pods go that do not
/// work, as soon as too few do.
pub(super) async fn evict(pods: &Api<Pod>, name: &str, (uid, version): (&str, &str), repairs: bool) -> Result<(), ApiError> {
    let (uid, resource_version) = (Some(uid.to_owned()), Some(version.to_owned()));
    let as_it_was = Preconditions { uid: uid.clone(), resource_version: resource_version.clone() };
    let eviction = Eviction {
        metadata: ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() },
        delete_options: Some(DeleteOptions { preconditions: Some(as_it_was), ..DeleteOptions::default() }),
    };
    // Not `Api::evict`: kube 5.0 sends `delete_options`, which no API server reads, so preconditions would have no effect.
    let params = PostParams::default();
    match call("evict the pod", pods.create_subresource::<_, Value>("eviction", name, &params, &eviction)).await {
        Err(error) if repairs && (error.code() == Some(429) || has_two_budgets(&error)) => {
            call("delete the pod", pods.delete(name, &if_unchanged(uid, resource_version))).await.map(drop)
        }
        evicted => evicted.map(drop),
    }
}

/// Deletes a pod without waiting for its kubelet (`kubectl delete --force --grace-period=0`), so that its name is free. Only for pods that have been fenced.
pub(super) async fn release(pods: &Api<Pod>, name: &str, uid: &str) -> Result<(), ApiError> {
    let params = DeleteParams { grace_period_seconds: Some(0), ..if_unchanged(Some(uid.to_owned()), None) };
    call("delete the pod of a lost node", pods.delete(name, &params)).await.map(drop)
}

/// Deletes a pod that may run as a primary, if it has not changed since the decision. Its kubelet kills it after a moment, and reports that.
pub(super) async fn stop(pods: &Api<Pod>, name: &str, (uid, version): (&str, &str)) -> Result<(), ApiError> {
    let grace_period_seconds = u32::try_from(STOP_GRACE.as_secs()).ok();
    let params = DeleteParams { grace_period_seconds, ..if_unchanged(Some(uid.to_owned()), Some(version.to_owned())) };
    call("stop the pod of a lost primary", pods.delete(name, &params)).await.map(drop)
}

/// Changes the limits of a container in a running pod, with the subresource `pods/resize` (KEP-1287; enabled by default since Kubernetes 1.33). In a strategic
/// merge patch, the name identifies the container.
pub(super) async fn resize(pods: &Api<Pod>, name: &str, uid: &str, resize: &Resize) -> Result<(), ApiError> {
    let resources = json!({"limits": quantities(&resize.limits), "requests": quantities(&resize.requests)});
    let patch = Patch::Strategic(json!({
        "metadata": {"uid": uid},
        "spec": {"containers": [{"name": resize.container, "resources": resources}]},
    }));
    call("resize the pod", pods.patch_subresource("resize", name, &PatchParams::default(), &patch)).await.map(drop)
}

fn quantities(amounts: &BTreeMap<Resource, u64>) -> Value {
    let all = amounts.iter().map(|(of, amount)| (of.as_str().to_owned(), Value::String(quantity::text(*amount, *of))));
    Value::Object(all.collect())
}
