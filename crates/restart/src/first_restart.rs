//! A restart that a command paces by itself: that of `guardian unguard`, and that of `guardian guard --restart` if the running pods cannot be
//! [guarded in place](guardian_admission::in_place).
//!
//! The controller cannot hold up this restart, because the old pods have no runner. So the command raises the partition above all pods,
//! and lowers it by one whenever the last pod has rejoined. Each step follows from the StatefulSet and its pods alone, so the command
//! can be killed and repeated.

use std::collections::BTreeMap;

use guardian_objects::{StatefulSet, names};
use serde_json::{Value, json};

/// Annotations in a merge patch. `None` removes one.
pub type Annotations = BTreeMap<&'static str, Option<String>>;

/// What a step depends on in one pod.
#[derive(Clone, Debug, Default)]
pub struct Pod {
    /// Whether it has the present template.
    pub is_updated: bool,
    /// Whether it was the primary when the command began.
    pub is_primary: bool,
    /// Why the next pod may not stop yet, as a clause: this one is not ready, or has not rejoined.
    pub unsettled: Option<String>,
}

/// What the command does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// It waits for this.
    Wait(String),
    /// It sets the partition, so that Kubernetes replaces the pod with this ordinal.
    Lower {
        /// The new partition.
        partition: u32,
        /// The pod.
        ordinal: u32,
    },
    /// It deletes the pod with this ordinal, because the update strategy is `OnDelete`.
    Delete(u32),
    /// It applies [`on_delete`].
    TakeOver,
    /// It applies [`end`].
    End,
}

/// The partition to return to, if a first restart has begun and not ended.
#[must_use]
pub fn unfinished(set: &StatefulSet) -> Option<u32> {
    set.annotation(names::FIRST_RESTART).map(|partition| partition.parse().unwrap_or_default())
}

/// Whether a new template is meant for the pod of this ordinal, which is not so below the partition that the user has set.
#[must_use]
pub fn reaches(set: &StatefulSet, ordinal: u32) -> bool {
    ordinal.saturating_sub(set.first_ordinal()) >= unfinished(set).unwrap_or(set.partition())
}

/// Whether Kubernetes replaces no pod by itself when the template changes.
#[must_use]
pub fn is_on_delete(set: &StatefulSet) -> bool {
    set.strategy_type() == "OnDelete"
}

fn is_recreated(set: &StatefulSet) -> bool {
    set.strategy_type() == "Recreate"
}

/// Why the pods of this StatefulSet cannot restart one at a time.
#[must_use]
pub fn obstacle(set: &StatefulSet) -> Option<String> {
    (is_recreated(set) && set.replicas() > 1).then(|| {
        format!(
            "StatefulSet {} has the update strategy Recreate, so all of its pods would stop at once. Set `updateStrategy.type` to \
             RollingUpdate first, which restarts no pod",
            set.name()
        )
    })
}

/// The merge patch that makes the webhook write into the template, while no pod is replaced yet. `now` makes the template differ.
#[must_use]
pub fn begin(set: &StatefulSet, now: &str) -> Value {
    with_changed_template(set, inclusion(set), Some(now))
}

/// The merge patch that makes the webhook write into the template, and leaves the restart of the pods to the controller.
#[must_use]
pub fn rollout(set: &StatefulSet, now: &str) -> Value {
    let template = json!({"metadata": {"annotations": {names::RESTARTED_AT: now}}});
    json!({"metadata": {"resourceVersion": set.resource_version()}, "spec": {"template": template}})
}

/// The merge patch of a dry run that shows what the webhook would write, also into an excluded StatefulSet. Unlike [`begin`], it meets no
/// conflict. It removes the template's record, so a record in the result comes from the webhook, and not from the user's manifest.
#[must_use]
pub fn trial_restart(now: &str) -> Value {
    let template = json!({"metadata": {"annotations": {names::RESTARTED_AT: now, names::INJECTED: null}}});
    json!({"metadata": {"annotations": {names::INJECT: null}}, "spec": {"template": template}})
}

/// The annotations that end an exclusion by `guardian unguard`, or by a `guard` that has taken its change back.
#[must_use]
pub fn inclusion(set: &StatefulSet) -> Annotations {
    let keys = set.annotation(names::UNGUARDED).map(|_| [names::INJECT, names::UNGUARDED]);
    keys.into_iter().flatten().map(|key| (key, None)).collect()
}

/// The StatefulSet without such an exclusion.
#[must_use]
pub fn included(set: &StatefulSet) -> StatefulSet {
    let mut included = set.clone();
    included.merge(&json!({"metadata": {"annotations": inclusion(set)}}));
    included
}

/// The merge patch that changes these annotations, and sets or removes the template's restart mark. Its partition keeps every pod as it is.
pub(super) fn with_changed_template(set: &StatefulSet, mut annotations: Annotations, restarted_at: Option<&str>) -> Value {
    let users_partition = unfinished(set).unwrap_or(set.partition());
    annotations.insert(names::FIRST_RESTART, Some(users_partition.to_string()));
    let mut spec = spec_with_partition(set, set.replicas());
    if let Some(fields) = spec.as_object_mut() {
        fields.insert("template".to_owned(), json!({"metadata": {"annotations": {names::RESTARTED_AT: restarted_at}}}));
    }
    json!({"metadata": {"resourceVersion": set.resource_version(), "annotations": annotations}, "spec": spec})
}

/// The merge patch that leaves the replacement of all pods to the command. [`end`] restores the user's strategy.
#[must_use]
pub fn on_delete(set: &StatefulSet) -> Value {
    let annotations = json!({names::OWN_STRATEGY: json!(set.strategy()).to_string()});
    let metadata = json!({"resourceVersion": set.resource_version(), "annotations": annotations});
    json!({"metadata": metadata, "spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}})
}

/// The merge patch that ends the restart, and gives the StatefulSet the update strategy that its owner has written.
#[must_use]
pub fn end(set: &StatefulSet) -> Value {
    let annotations = json!({names::FIRST_RESTART: null, names::OWN_STRATEGY: null});
    let metadata = json!({"resourceVersion": set.resource_version(), "annotations": annotations});
    let partition = unfinished(set).unwrap_or(set.partition());
    let own_strategy = set.annotation(names::OWN_STRATEGY).and_then(|text| serde_json::from_str::<Value>(text).ok());
    let mut strategy = match own_strategy {
        Some(strategy) if is_on_delete(set) => strategy,
        _ if is_on_delete(set) || is_recreated(set) => return json!({"metadata": metadata, "spec": {}}),
        _ => json!({}),
    };
    // The API server would refuse a later change to OnDelete, because nobody removes a field that has no manager.
    let is_ours = partition == 0 && has_manager(set, "f:type") && !has_manager(set, "f:rollingUpdate");
    if !is_ours && !is_on_delete(set) && partition == set.partition() {
        return json!({"metadata": metadata, "spec": {}});
    }
    let rolling_update = if is_ours { Value::Null } else { json!({"partition": partition}) };
    if let Some(fields) = strategy.as_object_mut() {
        json_patch::merge(fields.entry("rollingUpdate").or_insert(Value::Null), &rolling_update);
    }
    json!({"metadata": metadata, "spec": {"updateStrategy": strategy}})
}

/// Whether a user or a tool has written this field of the update strategy.
fn has_manager(set: &StatefulSet, field: &str) -> bool {
    let managers = set.object_meta().managed_fields.unwrap_or_default();
    let mut managed = managers.iter().filter_map(|manager| manager.fields_v1.as_ref());
    managed.any(|fields| ["f:spec", "f:updateStrategy", field].iter().try_fold(&fields.0, |at, key| at.get(key)).is_some())
}

/// The merge patch that sets the partition. It fails if the StatefulSet has changed since it was read.
#[must_use]
pub fn with_partition(set: &StatefulSet, partition: u32) -> Value {
    json!({"metadata": {"resourceVersion": set.resource_version()}, "spec": spec_with_partition(set, partition)})
}

/// Only a rolling update has a partition.
fn spec_with_partition(set: &StatefulSet, partition: u32) -> Value {
    if is_on_delete(set) || is_recreated(set) {
        return json!({});
    }
    json!({"updateStrategy": {"rollingUpdate": {"partition": partition}}})
}

/// The next step, given the pods by ordinal.
#[must_use]
pub fn next(set: &StatefulSet, pods: &BTreeMap<u32, Pod>) -> Step {
    if set.present_revision().is_none() {
        return Step::Wait("waiting for Kubernetes to process the changed StatefulSet".to_owned());
    }
    let start = set.first_ordinal();
    let on_delete = is_on_delete(set);
    let is_due = |ordinal: u32| !on_delete && ordinal - start >= set.partition();
    // A GitOps tool has restored its own strategy, and Kubernetes would go on without waiting for a pod to catch up.
    let mut released =
        pods.iter().rev().filter(|(ordinal, pod)| !pod.is_updated && set.ordinals().contains(ordinal) && is_due(**ordinal));
    if let (Some((&ordinal, _)), Some(_)) = (released.next(), released.next()) {
        return Step::Lower { partition: ordinal - start, ordinal };
    }
    let pending = set.ordinals().rev().find_map(|ordinal| {
        let name = names::pod(set.name(), ordinal);
        match pods.get(&ordinal) {
            None => Some(format!("{name} does not exist")),
            Some(pod) if !pod.is_updated && is_due(ordinal) => Some(format!("{name} is being replaced")),
            Some(pod) => pod.unsettled.as_ref().map(|why| format!("{name} {why}")),
        }
    });
    if let Some(why) = pending {
        return Step::Wait(why);
    }
    let first = start.saturating_add(unfinished(set).unwrap_or_default());
    let mut outdated = pods.iter().filter(|(ordinal, pod)| !pod.is_updated && (first..set.ordinals().end).contains(ordinal));
    if on_delete {
        return outdated
            .max_by_key(|(ordinal, pod)| (!pod.is_primary, **ordinal))
            .map_or(Step::End, |(ordinal, _)| Step::Delete(*ordinal));
    }
    outdated.next_back().map_or(Step::End, |(&ordinal, _)| Step::Lower { partition: ordinal - start, ordinal })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(strategy: &Value) -> StatefulSet {
        let spec = json!({"replicas": 3, "ordinals": {"start": 5}, "updateStrategy": strategy});
        StatefulSet::from_json(
            json!({"metadata": {"name": "db", "resourceVersion": "1"}, "spec": spec, "status": {"updateRevision": "new"}}),
        )
    }

    /// Plays Kubernetes and the controller, and returns the order in which the pods are replaced. Pod 6 is the primary.
    fn restart(set: &mut StatefulSet) -> Vec<u32> {
        let mut pods: BTreeMap<u32, Pod> =
            (5..8).map(|ordinal| (ordinal, Pod { is_primary: ordinal == 6, ..Pod::default() })).collect();
        let mut order = Vec::new();
        loop {
            // A repeated command may begin again at any step.
            let patch = begin(set, "now");
            set.merge(&patch);
            let ordinal = match next(set, &pods) {
                Step::Lower { partition, ordinal } => {
                    let patch = with_partition(set, partition);
                    set.merge(&patch);
                    assert_eq!(next(set, &pods), Step::Wait(format!("db-{ordinal} is being replaced")));
                    ordinal
                }
                Step::Delete(ordinal) => ordinal,
                step @ (Step::Wait(_) | Step::TakeOver) => panic!("{step:?}"),
                Step::End => break,
            };
            pods.remove(&ordinal);
            assert_eq!(next(set, &pods), Step::Wait(format!("db-{ordinal} does not exist")));
            pods.insert(ordinal, Pod { is_updated: true, unsettled: Some("has not rejoined".to_owned()), is_primary: false });
            assert_eq!(next(set, &pods), Step::Wait(format!("db-{ordinal} has not rejoined")));
            pods.insert(ordinal, Pod { is_updated: true, ..Pod::default() });
            order.push(ordinal);
        }
        let patch = end(set);
        set.merge(&patch);
        order
    }

    #[test]
    fn the_strategy_recreate_is_refused_for_several_pods_and_gets_no_partition() {
        let mut set = set(&json!({"type": "Recreate"}));
        assert!(obstacle(&set).is_some());
        set.declared_replicas_mut().set(1);
        assert_eq!((obstacle(&set), begin(&set, "now")["spec"].get("updateStrategy")), (None, None));
    }

    #[test]
    fn one_pod_restarts_at_a_time_and_the_update_strategy_ends_as_it_was() {
        for (strategy, order) in [
            (json!({"rollingUpdate": {"partition": 0}}), vec![7, 6, 5]),
            (json!({"rollingUpdate": {"partition": 1}}), vec![7, 6]),
            (json!({"rollingUpdate": {"partition": 0, "maxUnavailable": 3}}), vec![7, 6, 5]),
            (json!({"type": "OnDelete"}), vec![7, 5, 6]),
        ] {
            let mut set = set(&strategy);
            assert_eq!(restart(&mut set), order, "{strategy}");
            assert_eq!((&set.as_json()["spec"]["updateStrategy"], unfinished(&set)), (&strategy, None));
        }
    }
}
