//! Changes the selector of a Service: adds or removes the label `serving`, and exchanges its first pod for a role.

use guardian_core::lifecycle::{Observed, Repin, Reselect};
use guardian_core::{names, pinned};
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use crate::cluster::{ApiError, call};
use crate::managers;

/// Changes the selector if the Service has not changed; UID and version are preconditions. The selector stays with its managers. Before the label is added, the endpoints of the
/// Service are checked: if it sends traffic to anything but pods of this StatefulSet with the label, it is left alone, and the reason is
/// returned.
pub(super) async fn select_serving(client: &Client, observed: &Observed, change: &Reselect) -> Result<Option<String>, ApiError> {
    let service = &change.service;
    if change.asks
        && !service.asks
        && let Some(stranger) = stranger(client, observed, &service.name).await?
    {
        return Ok(Some(format!("Service {} is left as it is: it also sends traffic to {stranger}", service.name)));
    }
    let services: Api<Service> = Api::namespaced(client.clone(), &observed.namespace);
    let mut stored = call("read the Service", services.get_metadata(&service.name)).await?.metadata;
    let before = managers::others(&stored);
    if change.asks != service.asks {
        let value = if change.asks { json!("true") } else { Value::Null };
        let patch = Patch::Merge(json!({
            "metadata": {"uid": service.uid, "resourceVersion": service.version},
            "spec": {"selector": {(names::SERVING): value}},
        }));
        let params = PatchParams::default();
        let changed = services.patch(&service.name, &params, &patch);
        stored = call("change the selector of the Service", changed).await?.metadata;
    }
    call("give the selector of the Service back", managers::restore(&services, &stored, before)).await?;
    Ok(None)
}

/// Makes the Service select the role or its pod, unless it has changed since it was observed. The selector stays with its managers.
pub(super) async fn repin(client: &Client, observed: &Observed, change: &Repin) -> Result<(), ApiError> {
    let services: Api<Service> = Api::namespaced(client.clone(), &observed.namespace);
    let stored = call("read the Service", services.get(&change.service.name)).await?;
    let selector = stored.spec.as_ref().and_then(|spec| spec.selector.clone()).unwrap_or_default();
    let patch = match &change.role {
        Some(role) => pinned::to_role(&selector, role),
        None => stored.annotations().get(names::PINNED).map(|annotation| pinned::to_pod(&selector, annotation)),
    };
    let Some(mut patch) = patch else { return Ok(()) };
    json_patch::merge(&mut patch, &json!({"metadata": {"uid": change.service.uid, "resourceVersion": change.service.version}}));
    let (params, patch) = (PatchParams::default(), Patch::Merge(patch));
    let changed = call("change the selector of the Service", services.patch(&change.service.name, &params, &patch)).await?;
    let before = managers::others(&stored.metadata);
    call("give the selector of the Service back", managers::restore(&services, &changed.metadata, before)).await
}

/// An endpoint that the Service would lose.
async fn stranger(client: &Client, observed: &Observed, service: &str) -> Result<Option<String>, ApiError> {
    let slices: Api<EndpointSlice> = Api::namespaced(client.clone(), &observed.namespace);
    let of_service = ListParams::default().labels(&format!("kubernetes.io/service-name={service}"));
    let listed = call("list the endpoints of the Service", slices.list(&of_service)).await?;
    // An endpoint may still be that of the pod before the present one, or of one that has not been seen yet. All have the label unless one is seen without.
    let prefix = format!("{}-", observed.set.name);
    let is_ours = |pod: &str| pod.strip_prefix(&prefix).is_some_and(|ordinal| ordinal.parse::<u32>().is_ok());
    let lacks_label = |name: &str| observed.pods.values().any(|pod| pod.name == name && pod.serving.is_none());
    let endpoints = listed.items.into_iter().flat_map(|slice| slice.endpoints);
    let target = |endpoint: k8s_openapi::api::discovery::v1::Endpoint| {
        let target = endpoint.target_ref.unwrap_or_default();
        let is_pod = target.kind.as_deref() == Some("Pod");
        let is_known = is_pod && target.name.as_deref().is_some_and(|name| is_ours(name) && !lacks_label(name));
        let named = target.name.map(|name| format!("{} {name}", target.kind.unwrap_or_default().to_lowercase()));
        (!is_known).then(|| named.unwrap_or_else(|| endpoint.addresses.join(", ")))
    };
    Ok(endpoints.into_iter().find_map(target))
}
