//! What admission asks about a StatefulSet in a request: its rollout, and who has written its fields.

use guardian_objects::{StatefulSet, names};
use serde_json::Value;

use super::facts::StoredObject;
use super::json::Lookup as _;

/// The annotation in which `kubectl apply` keeps the applied manifest.
pub(super) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The pod template, as the API server has sent it.
pub(super) fn template_of(set: &StatefulSet) -> Option<&Value> {
    set.as_json().at(&["spec", "template"])
}

/// The replicas of a Scale, which omits the field if it is 0.
pub(super) fn of_scale(scale: &StatefulSet) -> i64 {
    scale.declared_replicas().unwrap_or_default().into()
}

/// Whether a rolling update lacks its partition, which the API server defaults only together with the type.
pub(super) fn lacks_partition(set: &StatefulSet) -> bool {
    set.strategy_type() == "RollingUpdate" && !has_rolling_update(set)
}

/// Whether there is a partition although the type of the update strategy allows none.
pub(super) fn has_idle_partition(set: &StatefulSet) -> bool {
    ["OnDelete", "Recreate"].contains(&set.strategy_type()) && has_rolling_update(set)
}

fn has_rolling_update(set: &StatefulSet) -> bool {
    set.strategy().and_then(|strategy| strategy.at(&["rollingUpdate"])).is_some()
}

/// The revision before an unfinished update, if pods still have it.
pub(super) fn revision_left_behind(set: &StatefulSet) -> Option<&str> {
    let has_pods = set.as_json().at(&["status", "currentReplicas"]).is_some_and(|number| number != 0);
    let current = set.current_revision();
    (has_pods && !current.is_empty() && current != set.update_revision()).then_some(current)
}

/// Whether the template has changed, and not all pods are ready with it yet.
pub(super) fn is_rolling_out(set: &StatefulSet) -> bool {
    let is_unseen = set.observed_generation() < set.generation();
    // With `OnDelete`, Kubernetes may never change `currentRevision`.
    let is_done = set.replicas() > 0 && set.ready_replicas().min(set.updated_replicas()) >= set.replicas();
    is_unseen || set.current_revision() != set.update_revision() && !is_done
}

/// What the guards need to know.
pub(super) fn stored_object(set: &StatefulSet) -> StoredObject {
    let guarded = set.annotation(names::IN_PLACE).is_some() || set.template().annotation(names::INJECTED).is_some();
    let containers = if guarded { None } else { set.pod_spec().as_json().at(&["containers"]) };
    StoredObject {
        labels: set.labels(),
        annotations: set.annotations(),
        generation: set.as_json().at(&["metadata", "generation"]).and_then(Value::as_i64),
        terminating: set.is_deleted(),
        guarded,
        unguarded_containers: containers.map(Value::to_string),
        ..StoredObject::default()
    }
}

/// Whether the request changes no field that cannot be changed.
pub(super) fn keeps_fixed_fields(set: &StatefulSet, old: &StatefulSet) -> bool {
    let fixed = ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"];
    fixed.iter().all(|field| set.as_json().at(&["spec", field]) == old.as_json().at(&["spec", field]))
}

/// Whether the request applies a changed manifest with this number of replicas (`kubectl apply`). Updates of other fields contain the present
/// number too, and say nothing about it.
pub(super) fn applies_replicas(set: &StatefulSet, old: &StatefulSet, replicas: i64) -> bool {
    let is_changed = set.annotation(LAST_APPLIED) != old.annotation(LAST_APPLIED);
    is_changed && last_applied(set).is_some_and(|manifest| manifest.declared_replicas().map(i64::from) == Some(replicas))
}

/// Whether this manager applies `replicas` with a server-side apply, which may change nothing at all.
pub(super) fn is_applied_with_replicas(set: &StatefulSet, manager: Option<&str>) -> bool {
    applied_fields(set).any(|(own, fields)| Some(own) == manager && fields.at(&["f:spec", "f:replicas"]).is_some())
}

/// Whether the applied manifest contains this field of the pods' `spec`. The value alone does not tell, because the API server fills in defaults
/// before it calls webhooks.
pub(super) fn states(set: &StatefulSet, field: &str) -> bool {
    let is_in_manifest = last_applied(set).is_some_and(|manifest| manifest.pod_spec().as_json().get(field).is_some());
    is_in_manifest || applies_in_pod_spec(set, &[&format!("f:{field}")])
}

/// Whether the applied manifest contains the period of a container's startup probe.
pub(super) fn states_period(set: &StatefulSet, container: &str) -> bool {
    let has_period = |manifest: StatefulSet| {
        manifest.pod_spec().container(container).startup_probe().is_some_and(|probe| probe.period_seconds().is_some())
    };
    let key = format!(r#"k:{{"name":"{container}"}}"#);
    last_applied(set).is_some_and(has_period)
        || applies_in_pod_spec(set, &["f:containers", &key, "f:startupProbe", "f:periodSeconds"])
}

fn last_applied(set: &StatefulSet) -> Option<StatefulSet> {
    serde_json::from_str(set.annotation(LAST_APPLIED)?).ok()
}

fn applies_in_pod_spec(set: &StatefulSet, path: &[&str]) -> bool {
    applied_fields(set).any(|(_, fields)| fields.at(&["f:spec", "f:template", "f:spec"]).and_then(|pods| pods.at(path)).is_some())
}

/// Each manager that uses a server-side apply, with the names of its fields.
fn applied_fields(set: &StatefulSet) -> impl Iterator<Item = (&str, &Value)> {
    let applied = set.managed_fields().iter().filter(|managed| managed.operation() == "Apply");
    applied.filter_map(|managed| Some((managed.manager(), managed.as_json().get("fieldsV1")?)))
}
