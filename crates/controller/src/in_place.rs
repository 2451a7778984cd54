//! Guards the pods whose template lacks the guardian's part. [`guardian_admission::in_place`] decides which StatefulSets that applies to.
//!
//! A StatefulSet is marked first, then its pods are labelled, and then they get the runner. The way back has the same order.

use std::sync::Arc;
use std::time::Duration;

use guardian_admission::{guard_status, in_place};
use guardian_cluster::guard::Guard;
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_cluster::{ApiError, call, errors};
use guardian_lifecycle::Observed;
use guardian_objects::names;
use guardian_policy::Policy;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::Context;

/// The interval at which a pod is looked for that has no label yet, because the controller's watch does not show it.
const LOOK_AGAIN: Duration = Duration::from_secs(2);

/// The pause after the API server has refused a request.
const RETRY: Duration = Duration::from_secs(10);

/// What the rest of a pass does.
pub(super) enum Standing {
    /// It goes on, and the StatefulSet is reconciled again after this time at the latest.
    Settled(Option<Duration>),
    /// It waits until the watch shows the changed mark, or for this time.
    Changing(Duration),
}

/// Corrects the mark of a StatefulSet, labels its new pods, and has the runner copied into them.
pub(super) async fn keep(key: &SetKey, set: &StatefulSet, context: &Context) -> Standing {
    try_to_keep(key, set, context).await.unwrap_or_else(|error| {
        tracing::warn!(
            namespace = key.namespace,
            set = key.name,
            error = errors::chain(&error),
            "the running pods could not be guarded"
        );
        // The pods that are guarded already must not wait for this.
        if set.is_guarded() { Standing::Settled(Some(RETRY)) } else { Standing::Changing(RETRY) }
    })
}

async fn try_to_keep(key: &SetKey, set: &StatefulSet, context: &Context) -> Result<Standing, ApiError> {
    let marked = set.in_place_policy();
    // A tool that replaces the StatefulSet drops the mark, but the old pods still need it.
    let needs_no_mark = marked.is_none() && set.is_written() && !context.cluster.has_pod_in_place(key, set);
    if needs_no_mark || set.metadata.deletion_timestamp.is_some() {
        return Ok(Standing::Settled(None));
    }
    let guard = context.cluster.guard(set);
    let may_guard =
        |policy: &&Policy| in_place::leaves_start_to_chart(policy) && context.cluster.allows_in_place(&key.namespace, policy);
    let candidate = guard.policy().filter(may_guard);
    if marked.is_none() && candidate.is_none() {
        return Ok(Standing::Settled(None));
    }
    let Some(observed) = context.cluster.look(set, &context.runs) else { return Ok(Standing::Settled(None)) };
    if observed.set.hold.is_some() || matches!(guard, Guard::Held(..)) {
        return Ok(Standing::Settled(None));
    }
    // A policy that was deleted a moment ago may come back.
    let now = context.clock.now();
    if guard.policy().is_none()
        && let Some(until) = context.cluster.replaced.until(set, None, now)
    {
        return Ok(Standing::Settled(Some(Duration::try_from(until.duration_since(now)).unwrap_or_default())));
    }
    let wanted = match candidate {
        Some(policy) if !has_only_new_pods(set, &observed) && fits(key, set, policy, context).await? => Some(policy),
        _ => None,
    };
    if wanted.map(|policy| policy.name.as_str()) != marked {
        mark(context, &observed, wanted).await?;
        return Ok(Standing::Changing(LOOK_AGAIN));
    }
    let Some(policy) = wanted else { return Ok(Standing::Settled(None)) };
    let next_look = label_new_pods(context, &observed).await?;
    let next_copy = context.copies.keep(key, &observed, policy, &context.collector.take_without_runner(key), now);
    Ok(Standing::Settled(next_look.into_iter().chain(next_copy).min()))
}

/// Whether all pods have the guardian's part from their template, so that the mark has ended.
fn has_only_new_pods(set: &StatefulSet, observed: &Observed) -> bool {
    let are_all_seen = observed.set.ordinals.clone().all(|ordinal| observed.pods.contains_key(&ordinal));
    set.is_written() && are_all_seen && observed.pods.values().all(|pod| pod.in_place.is_none())
}

async fn fits(key: &SetKey, set: &StatefulSet, policy: &Policy, context: &Context) -> Result<bool, ApiError> {
    if let Some(fits) = context.fits.known(key, set, policy) {
        return Ok(fits);
    }
    let stored = call("read the StatefulSet", sets(context, &key.namespace).get(&key.name)).await?;
    let fits = guard_status::fits_in_place(&guardian_objects::StatefulSet::from_json(json!(stored)), Arc::new(policy.clone()));
    context.fits.remember(key, set, policy, fits);
    Ok(fits)
}

fn sets(context: &Context, namespace: &str) -> Api<DynamicObject> {
    let resource = ApiResource::erase::<k8s_openapi::api::apps::v1::StatefulSet>(&());
    Api::namespaced_with(context.actions.client.clone(), namespace, &resource)
}

/// The request goes to `status`, so the controller needs no right to change the template.
async fn mark(context: &Context, observed: &Observed, policy: Option<&Policy>) -> Result<(), ApiError> {
    let annotations = json!({(names::IN_PLACE): policy.map(|policy| &policy.name)});
    let patch = Patch::Merge(json!({"metadata": {"uid": observed.set.uid, "annotations": annotations}}));
    let sets = sets(context, &observed.namespace);
    call("annotate the StatefulSet", sets.patch_status(&observed.set.name, &PatchParams::default(), &patch)).await.map(drop)
}

/// Labels the pods that the watch does not show. It returns when to look for those that are still missing.
async fn label_new_pods(context: &Context, observed: &Observed) -> Result<Option<Duration>, ApiError> {
    let pods: Api<Pod> = Api::namespaced(context.actions.client.clone(), &observed.namespace);
    for ordinal in observed.set.ordinals.clone().filter(|ordinal| !observed.pods.contains_key(ordinal)) {
        let name = names::pod(&observed.set.name, ordinal);
        let Some(pod) = call("read a new pod", pods.get_metadata_opt(&name)).await? else { continue };
        let is_of_this_set = pod.owner_references().iter().any(|owner| owner.uid == observed.set.uid);
        if is_of_this_set && !pod.labels().contains_key(names::GUARDED) {
            let metadata =
                json!({"uid": pod.uid(), "labels": {(names::GUARDED): "true"}, "annotations": {(names::COPIED_RUNNERS): "{}"}});
            let patch = Patch::Merge(json!({"metadata": metadata}));
            call("label the pod as guarded", pods.patch_metadata(&name, &PatchParams::default(), &patch)).await?;
        }
    }
    let lacks_pods = observed.set.ordinals.clone().any(|ordinal| !observed.pods.contains_key(&ordinal));
    Ok(lacks_pods.then_some(LOOK_AGAIN))
}

/// Whether the StatefulSet has lost its mark, and some pods still have theirs.
pub(super) fn is_released(observed: &Observed) -> bool {
    !observed.set.in_place && observed.pods.values().any(|pod| pod.in_place.is_some())
}
