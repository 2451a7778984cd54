//! Changes the selector of a Service: adds or removes the label `serving`, and exchanges a pod for a role or a role for a pod.

use guardian_cluster::{ApiError, call, managers};
use guardian_lifecycle::{Observed, Repin, Reselect, Service as ObservedService, SwitchChange};
use guardian_objects::names;
use guardian_objects::pinned::{self, Selector};
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

/// Changes the selector if the Service has not changed; UID and version are preconditions. The selector stays with its managers. Before the label is added, the endpoints of the
/// Service are checked: if it sends traffic to anything but pods of this StatefulSet with the label, it is left alone, and the reason is
/// returned.
pub(super) async fn select_serving(client: &Client, observed: &Observed, change: &Reselect) -> Result<Option<String>, ApiError> {
    let service = &change.service;
    // All pods have the label unless one is seen without.
    let has_label = |name: &str| !observed.pods.values().any(|pod| pod.name == name && pod.serving.is_none());
    if change.asks
        && !service.asks
        && let Some(stranger) = stranger(client, observed, &service.name, has_label).await?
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

/// Makes a pinned Service select the role or its pod.
pub(super) async fn repin(client: &Client, observed: &Observed, change: &Repin) -> Result<(), ApiError> {
    let services: Api<Service> = Api::namespaced(client.clone(), &observed.namespace);
    let stored = call("read the Service", services.get(&change.service.name)).await?;
    let patch = match &change.role {
        Some(role) => pinned::to_role(&selector(&stored), role),
        None => stored.annotations().get(names::PINNED).map(|annotation| pinned::to_pod(&selector(&stored), annotation)),
    };
    change_selector(&services, (&change.service, &stored), patch).await
}

/// Makes the Service select the new primary by name, or its role again. A Service that also leads to the primary of another StatefulSet
/// would lose that one, so it is left alone.
pub(super) async fn switch(client: &Client, observed: &Observed, change: &SwitchChange) -> Result<(), ApiError> {
    let (services, service) = (Api::<Service>::namespaced(client.clone(), &observed.namespace), &change.service);
    let read = call("read the Service", services.get(&service.name));
    let Some(switch) = &change.to else {
        let stored = read.await?;
        let patch = service.switch.as_ref().map(|switch| switch.end(&selector(&stored)));
        return change_selector(&services, (service, &stored), patch).await;
    };
    let (stored, stranger) = tokio::try_join!(read, stranger(client, observed, &service.name, |_| true))?;
    change_selector(&services, (service, &stored), stranger.is_none().then(|| switch.begin())).await
}

fn selector(service: &Service) -> Selector {
    guardian_objects::Service::from_json(json!(service)).selector()
}

/// Applies a merge patch, unless the Service has changed since it was observed. The selector stays with its managers.
async fn change_selector(
    services: &Api<Service>,
    (service, stored): (&ObservedService, &Service),
    patch: Option<Value>,
) -> Result<(), ApiError> {
    let Some(mut patch) = patch else { return Ok(()) };
    json_patch::merge(&mut patch, &json!({"metadata": {"uid": service.uid, "resourceVersion": service.version}}));
    let (params, patch) = (PatchParams::default(), Patch::Merge(patch));
    let changed = call("change the selector of the Service", services.patch(&service.name, &params, &patch)).await?;
    let before = managers::others(&stored.metadata);
    call("give the selector of the Service back", managers::restore(services, &changed.metadata, before)).await
}

/// An endpoint that is no pod of this StatefulSet, or one that the new selector does not keep.
async fn stranger(
    client: &Client,
    observed: &Observed,
    service: &str,
    is_kept: impl Fn(&str) -> bool,
) -> Result<Option<String>, ApiError> {
    let slices: Api<EndpointSlice> = Api::namespaced(client.clone(), &observed.namespace);
    let of_service = ListParams::default().labels(&format!("kubernetes.io/service-name={service}"));
    let listed = call("list the endpoints of the Service", slices.list(&of_service)).await?;
    // An endpoint may still be that of the pod before the present one, or of one that has not been seen yet.
    let prefix = format!("{}-", observed.set.name);
    let is_ours = |pod: &str| pod.strip_prefix(&prefix).is_some_and(|ordinal| ordinal.parse::<u32>().is_ok());
    let endpoints = listed.items.into_iter().flat_map(|slice| slice.endpoints);
    let target = |endpoint: k8s_openapi::api::discovery::v1::Endpoint| {
        let target = endpoint.target_ref.unwrap_or_default();
        let is_pod = target.kind.as_deref() == Some("Pod");
        let is_known = is_pod && target.name.as_deref().is_some_and(|name| is_ours(name) && is_kept(name));
        let named = target.name.map(|name| format!("{} {name}", target.kind.unwrap_or_default().to_lowercase()));
        (!is_known).then(|| named.unwrap_or_else(|| endpoint.addresses.join(", ")))
    };
    Ok(endpoints.into_iter().find_map(target))
}
