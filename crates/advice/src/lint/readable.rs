//! Whether the API server and the webhook can read a StatefulSet.

use std::sync::Arc;

use guardian_admission::{Reason, ReviewError, Settings, Verdict, guard_status};
use guardian_objects::StatefulSet;
use guardian_recognition::rules::objects::{Breach, Guarded};
use guardian_recognition::rules::rule::INVALID_STATEFUL_SET;
use serde_json::Value;

pub(super) fn check(set: &Guarded<'_>) -> Option<Breach> {
    let name = set.name;
    if let Some(path) = no_text(set.set) {
        let message = format!("StatefulSet {name}: {} is not a string: write it in quotes", path.join("."));
        return Some(set.find(INVALID_STATEFUL_SET, &path, message));
    }
    let version = set.set.api_version_as_written().and_then(Value::as_str);
    let replicas = set.set.replicas_as_written().filter(|replicas| !replicas.is_null());
    let wrong = replicas.filter(|replicas| replicas.as_u64().and_then(|replicas| i32::try_from(replicas).ok()).is_none());
    let (path, message): (&[&str], String) = if version != Some("apps/v1") {
        let version = version.map_or("no apiVersion".to_owned(), |version| format!("the apiVersion {version}"));
        (&["apiVersion"], format!("StatefulSet {name} has {version}; it must be apps/v1"))
    } else if name.is_empty() {
        (&["metadata"], "a StatefulSet has no metadata.name".to_owned())
    } else if let Some(wrong) = wrong {
        (&["spec", "replicas"], format!("StatefulSet {name} has {wrong} replicas; it must be a whole number, 0 or greater"))
    } else if let Some(why) = unreadable(set) {
        (&[], format!("StatefulSet {name}: {why}"))
    } else if set.containers().next().is_none() {
        (&["spec", "template", "spec", "containers"], format!("the pod template of StatefulSet {name} has no containers"))
    } else {
        return None;
    };
    Some(set.find(INVALID_STATEFUL_SET, path, message))
}

/// The path of a label or an annotation that is not a text. YAML reads `true` and `1` as something else.
fn no_text(set: &StatefulSet) -> Option<Vec<&str>> {
    let maps: [(&[&str], _); 5] = [
        (&["metadata", "labels"], set.labels_as_written()),
        (&["metadata", "annotations"], set.annotations_as_written()),
        (&["spec", "selector", "matchLabels"], set.selector().match_labels_as_written()),
        (&["spec", "template", "metadata", "labels"], set.template().labels_as_written()),
        (&["spec", "template", "metadata", "annotations"], set.template().annotations_as_written()),
    ];
    maps.into_iter().find_map(|(path, map)| {
        let (key, _) = map?.as_object()?.iter().find(|(_, value)| !value.is_string())?;
        Some([path, &[key]].concat())
    })
}

/// What the webhook says if it cannot read the StatefulSet.
fn unreadable(set: &Guarded<'_>) -> Option<String> {
    match ask(set) {
        Ok(verdict) if verdict.reason == Reason::Unreadable => verdict.warnings.into_iter().next(),
        Ok(_) => None,
        Err(error) => Some(error.to_string()),
    }
}

/// What the webhook decides about the StatefulSet when it is created.
pub(super) fn ask(set: &Guarded<'_>) -> Result<Verdict, ReviewError> {
    let policy = set.policy.map(|policy| (policy.name.clone(), Arc::new(policy.clone())));
    let snapshot = guard_status::facts("", policy.into_iter().collect());
    guard_status::dry_run(set.set, None, "", &snapshot, &Settings { image: String::new() })
}
