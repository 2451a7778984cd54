//! Disables a namespace, and removes what would do harm without the controller.

pub(crate) mod reserves;
pub(crate) mod unpin;

use std::time::Duration;

use guardian_cluster::managers;
use guardian_hook::protocol::FOREVER;
use guardian_objects::{Pod, Service, StatefulSet, names, ordinal};
use guardian_policy::Policy;
use guardian_policy::role::USUAL_PRIMARY;
use guardian_restart::first_restart;
use guardian_restart::leaving::{self, Dependence};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use super::check;
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::namespace::{CONTROLLER, label};
use crate::plumbing::removal;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Wait;

/// The webhook restores the selector of a Service until every API server has noticed that the namespace is disabled. That usually takes milliseconds.
const NOTICED: Wait = Wait::within(Duration::from_secs(10)).every(Duration::from_millis(200));

/// One sentence for each harm that a StatefulSet has if the namespace is disabled while its template stays.
pub(crate) async fn left_behind(cluster: &Cluster, namespace: &str) -> Result<Vec<String>, Failure> {
    let mut all = Vec::new();
    for set in cluster.sets(namespace).await? {
        let name = set.name();
        if waits_forever(&set) {
            all.push(format!(
                "the pods of StatefulSet {name} wait for the controller when they start, and may never start again"
            ));
        }
        // Resetting the partition would restart the other pods, which only --eject may do.
        if first_restart::unfinished(&set).is_some() {
            all.push(format!(
                "the first restart of StatefulSet {name} has not ended, and its partition keeps updates from its pods"
            ));
        }
    }
    Ok(all)
}

/// What makes the writes of the guarded databases in a namespace depend on the guardian.
pub(crate) async fn dependences(cluster: &Cluster, namespace: &str) -> Result<Vec<Dependence>, Failure> {
    let services = cluster.services(namespace).await?;
    let pods = cluster.guarded_pods(namespace).await.unwrap_or_default();
    // The guardian may be uninstalled by now, and its approvals with it.
    let policies = check::approved_policies(cluster, namespace).await.unwrap_or_default();
    let of_set = |set: &StatefulSet| {
        let has_usual_role = |pod: &&Pod| pod.label(names::ROLE).is_some_and(|role| USUAL_PRIMARY.contains(&role));
        let primary = pods.iter().filter(|pod| ordinal(set.name(), pod.name()).is_some()).find(has_usual_role);
        let policy = Policy::choose_for(&policies, set).map(|(policy, _)| policy);
        leaving::dependences(set, policy, &services, primary.map(|pod| pod.name()))
    };
    Ok(guarded_sets(cluster, namespace).await?.iter().flat_map(of_set).collect())
}

/// The StatefulSets of a namespace that contain something of the guardian, if only the partition of an unfinished first restart.
pub(crate) async fn guarded_sets(cluster: &Cluster, namespace: &str) -> Result<Vec<StatefulSet>, Failure> {
    let mut sets = cluster.sets(namespace).await?;
    sets.retain(|set| !guardian_admission::eject(set).is_empty() || first_restart::unfinished(set).is_some());
    Ok(sets)
}

/// One sentence for each database whose backups would begin to fail.
pub(crate) async fn schedules_left(cluster: &Cluster, namespace: &str) -> Vec<String> {
    let mut all = Vec::new();
    for set in cluster.sets(namespace).await.unwrap_or_default() {
        let set = Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object: set, is_dry_run: false };
        let Ok(ledger) = set.ledger().await else { continue };
        let keeps_log = if ledger.state.restorable.is_some() { ", and its `wal_keep_size` stays raised" } else { "" };
        if ledger.state.announced.is_some() || ledger.state.restorable.is_some() {
            let name = set.name();
            all.push(format!(
                "the scheduled backups of StatefulSet {name} will fail{keeps_log}. `guardian unguard -n {namespace} {name}` ends them"
            ));
        }
    }
    all
}

/// Fails while an exchange of the data has not ended, because only the controller releases the pods of one that is abandoned.
pub(crate) async fn refuse_during_exchange(cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
    // A user who may not read the ledgers can still disable the namespace.
    let maps = cluster.ledgers(namespace).await.unwrap_or_default();
    let open = maps.iter().find_map(|map| guardian_cluster::ledger::read(map).ok()?.state.open_exchange().cloned());
    open.map_or(Ok(()), |open| {
        Err(format!("the namespace stays enabled while {}: {}", open.progress(), open.advice(namespace)).into())
    })
}

/// Whether the pods of a StatefulSet wait for the controller when they start, however long that takes.
fn waits_forever(set: &StatefulSet) -> bool {
    let hook = set.pod_spec().init_containers().iter().find(|container| container.name() == names::INIT_HOOK);
    hook.is_some_and(|hook| hook.command().windows(2).any(|pair| *pair == ["--wait", FOREVER]))
}

pub(crate) async fn disable(cluster: &Cluster, namespace: &str, dry_run: bool) -> Result<(), Failure> {
    // The label goes first. From then on, the guardian does nothing there, even if it still has its permissions.
    label(cluster, namespace, false, dry_run).await?;
    let bindings = cluster.api::<RoleBinding>(namespace);
    let delete = DeleteParams { dry_run, ..DeleteParams::default() };
    match call(format!("delete the RoleBinding {CONTROLLER} in {namespace}"), bindings.delete(CONTROLLER, &delete)).await {
        Err(error) if error.code() == Some(404) => {}
        other => drop(other?),
    }
    // Without its permissions, the controller cannot create new budgets.
    let budgets = cluster.api::<PodDisruptionBudget>(namespace);
    let ours = ListParams::default().labels(names::BUDGET);
    call(format!("delete the guardian's PodDisruptionBudgets in {namespace}"), budgets.delete_collection(&delete, &ours)).await?;
    let restored = restore_selectors(cluster, namespace, &cluster.services(namespace).await?, dry_run).await;
    free_update(cluster, namespace, dry_run).await?;
    if !dry_run {
        // A user who may not read the StatefulSets can still disable the namespace.
        for object in cluster.sets(namespace).await.unwrap_or_default().into_iter().filter(removal::has_marks) {
            removal::release_pods(&Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object, is_dry_run: false })
                .await?;
        }
    }
    restored
}

/// Takes the guardian's labels out of the selectors of these Services.
pub(super) async fn restore_selectors(
    cluster: &Cluster,
    namespace: &str,
    services: &[Service],
    dry_run: bool,
) -> Result<(), Failure> {
    let mut kept = Vec::new();
    for service in services.iter().filter(|service| needs_guardian(service)) {
        if !restore_selector(cluster, namespace, service, dry_run).await? {
            kept.push(service.name());
        }
    }
    if kept.is_empty() {
        return Ok(());
    }
    let problem = "the webhook keeps restoring the guardian's labels in the selectors of these Services";
    Err(format!("{problem}: {}. Run this command again", kept.join(", ")).into())
}

/// Removes the labels of a guarded update. They have no effect any more, but this change makes Kubernetes go on at once.
async fn free_update(cluster: &Cluster, namespace: &str, dry_run: bool) -> Result<(), Failure> {
    let pods = cluster.api_for::<Pod>(namespace);
    let params = PatchParams { dry_run, ..PatchParams::default() };
    let patch = Patch::Merge(json!({"metadata": {"labels": {(names::AWAITS_UPDATE): null}}}));
    // A user who may not read or change pods can still disable the namespace.
    let labelled = cluster.read_all::<Pod>("pods", namespace, &ListParams::default().labels(names::AWAITS_UPDATE)).await;
    for name in labelled.unwrap_or_default().iter().map(|pod| pod.name()) {
        match call(format!("remove a label of pod {name}"), pods.patch_metadata(name, &params, &patch)).await {
            Err(error) if matches!(error.code(), Some(403 | 404)) => {}
            other => drop(other?),
        }
    }
    Ok(())
}

/// Whether a Service selects pods by a label that only the controller sets.
fn needs_guardian(service: &Service) -> bool {
    let is_moved = unpin::moved_back(service).or_else(|| unpin::switch_ended(service)).is_some();
    service.selector().contains_key(names::SERVING) || is_moved
}

/// Gives a Service the selector that its author wrote, and returns whether that has lasted. Otherwise a pod that was taken out would stay out.
async fn restore_selector(cluster: &Cluster, namespace: &str, service: &Service, dry_run: bool) -> Result<bool, Failure> {
    let services = cluster.api_for::<Service>(namespace);
    let name = service.name();
    let params = PatchParams { dry_run, ..PatchParams::default() };
    let patch = Patch::Merge(without_guardian(service));
    let what = format!("change the selector of the Service {name} in {namespace}");
    if let Some(ended) = unpin::switch_ended(service) {
        call(what.clone(), services.patch(name, &params, &Patch::Merge(ended))).await?;
    }
    let attempt = async || {
        let stored = call(what.clone(), services.patch(name, &params, &patch)).await?;
        let has_lasted = !needs_guardian(&Service::from_json(json!(stored)));
        Ok(dry_run || has_lasted)
    };
    if !NOTICED.is_met(attempt).await? {
        return Ok(false);
    }
    if !dry_run {
        let unmarked = Patch::Merge(json!({"metadata": {"annotations": {names::UNGUARDED: null}}}));
        let stored = call(what, services.patch(name, &params, &unmarked)).await?;
        let restored = managers::restore(&services, &stored.metadata, managers::others(&service.object_meta()));
        call(format!("give the selector of the Service {name} back"), restored).await?;
    }
    Ok(true)
}

/// The merge patch that takes the guardian's labels out of the selector of a Service.
fn without_guardian(service: &Service) -> Value {
    let mut patch = unpin::moved_back(service).unwrap_or_else(|| json!({}));
    // With this annotation, the webhook does not restore the labels.
    let metadata = json!({"uid": service.uid(), "annotations": {names::UNGUARDED: "true"}});
    json_patch::merge(&mut patch, &json!({"metadata": metadata, "spec": {"selector": {}}}));
    // A merge would drop the null, which has to reach the API server.
    if let Some(Value::Object(selector)) = patch.get_mut("spec").and_then(|spec| spec.get_mut("selector")) {
        selector.insert(names::SERVING.to_owned(), Value::Null);
    }
    patch
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pods_that_wait_without_an_end_need_the_controller_to_start() {
        let set = |name: &str, command: &[&str]| {
            let inits = json!([{"name": "own"}, {"name": name, "command": command}]);
            StatefulSet::from_json(json!({"spec": {"template": {"spec": {"initContainers": inits}}}}))
        };
        for (name, command, waits) in [
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--wait", "forever"], true),
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--wait", "30s"], false),
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--", "forever"], false),
            ("own-too", ["tool", "init", "--wait", "forever"], false),
        ] {
            assert_eq!(waits_forever(&set(name, &command)), waits, "{name} {command:?}");
        }
        assert!(!waits_forever(&StatefulSet::from_json(json!({}))));
    }
}
