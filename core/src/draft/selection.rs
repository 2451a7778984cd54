//! How a new policy selects its StatefulSet.

use serde_json::{Map, Value, json};

use super::Objects;
use crate::kubernetes;

/// Labels that change with a new version of a chart, or that all its StatefulSets have.
const PASSING: [&str; 5] = ["helm.sh/chart", "app.kubernetes.io/version", "app.kubernetes.io/managed-by", "chart", "heritage"];

/// What to decide if the policy guards more than its StatefulSet.
pub(super) fn shared(labels: &Map<String, Value>, objects: &Objects<'_>) -> Option<String> {
    if labels.is_empty() {
        return Some(
            "the StatefulSet has no labels, so this policy guards all of its namespace. Give it a label, and select that"
                .to_owned(),
        );
    }
    let others = also_selected(labels, objects);
    (!others.is_empty()).then(|| {
        let others = others.join(", ");
        format!(
            "the policy also selects the StatefulSet {others}: give this one and its pods a label of their own, and select that"
        )
    })
}

/// The names of the other StatefulSets that have these labels.
fn also_selected<'v>(labels: &Map<String, Value>, objects: &Objects<'v>) -> Vec<&'v str> {
    let is_selected = |set: &&Value| {
        let own = set.pointer("/metadata/labels");
        labels.iter().all(|(key, value)| own.and_then(|own| own.get(key)) == Some(value))
    };
    objects.other_sets().filter(is_selected).map(kubernetes::name).collect()
}

/// The key `selector`, or `None` for a policy that selects every StatefulSet.
pub(super) fn selector(labels: &Map<String, Value>) -> Option<Value> {
    (!labels.is_empty()).then(|| json!({"matchLabels": labels}))
}

/// The labels by which a policy selects the StatefulSet.
pub(super) fn labels(objects: &Objects<'_>) -> Map<String, Value> {
    let of = |path: &str| objects.set.pointer(path).and_then(Value::as_object).cloned().unwrap_or_default();
    let (own, pods) = (of("/metadata/labels"), of("/spec/selector/matchLabels"));
    let both: Map<String, Value> = own.clone().into_iter().filter(|(key, value)| pods.get(key) == Some(value)).collect();
    let needs_more = both.is_empty() || !also_selected(&both, objects).is_empty();
    if needs_more { own.into_iter().filter(|(key, _)| !PASSING.contains(&key.as_str())).collect() } else { both }
}
