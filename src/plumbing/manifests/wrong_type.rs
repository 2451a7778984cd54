//! Finds a value of the wrong type, such as `replicas: "1"`. The API server refuses it, and the guardian would read it as missing.

use guardian_objects::Object;
use k8s_openapi::Resource;
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::Segment;

use super::stored::stored;

/// The path of the first wrong value in an object of a kind that the guardian reads, and what is wrong with it.
pub(super) fn wrong(object: &Object) -> Option<(Vec<String>, String)> {
    let checks = [
        of::<StatefulSet>,
        of::<Deployment>,
        of::<Job>,
        of::<CronJob>,
        of::<Service>,
        of::<ConfigMap>,
        of::<PersistentVolumeClaim>,
        of::<PodDisruptionBudget>,
    ];
    let (path, expected) = checks.into_iter().find_map(|check| check(object))?;
    // The value itself may be a password.
    let (found, remedy) = match path
        .iter()
        .try_fold(object.as_json(), |at, step| at.get(step).or_else(|| at.get(step.parse::<usize>().ok()?)))?
    {
        Value::String(text) if text.parse::<i64>().is_ok() || text.parse::<bool>().is_ok() => ("a string", ": remove the quotes"),
        Value::String(_) => ("a string", ""),
        Value::Number(_) | Value::Bool(_) if expected == STRING => ("not a string", ": write it in quotes"),
        Value::Number(_) => ("a number", ""),
        Value::Bool(_) => ("a boolean", ""),
        Value::Array(_) => ("a list", ""),
        Value::Object(_) | Value::Null => ("a map", ""),
    };
    let kind = object.kind();
    let field = path.join(".");
    let problem = format!("{kind} {}: {field} is {found}, but Kubernetes expects {expected}{remedy}", object.name());
    Some((path, problem))
}

const STRING: &str = "a string";

/// The path of a wrong number of pods. Nothing can be said about a workload without these, so a placeholder is wrong there, too.
fn wrong_count(object: &Object) -> Option<Vec<String>> {
    // A Deployment has its replicas in the same place.
    let set = guardian_objects::StatefulSet::from_json_ref(object.as_json());
    let counts: [(&[&str], _); 3] = [
        (&["spec", "replicas"], set.replicas_as_written()),
        (&["spec", "ordinals", "start"], set.first_ordinal_as_written()),
        (&["spec", "updateStrategy", "rollingUpdate", "partition"], set.partition_as_written()),
    ];
    let is_no_count = |count: &Value| count.as_u64().and_then(|count| i32::try_from(count).ok()).is_none();
    let (path, _) = counts.into_iter().find(|(_, count)| count.is_some_and(is_no_count))?;
    Some(path.iter().copied().map(str::to_owned).collect())
}

/// The value at which the parser has failed.
fn value_at<'j>(json: &'j mut Value, path: &[String]) -> Option<&'j mut Value> {
    path.iter().try_fold(json, |parent, step| match parent {
        Value::Array(items) => items.get_mut(step.parse::<usize>().ok()?),
        map => map.get_mut(step),
    })
}

/// The path of a value that the type of this kind cannot have, and what belongs there.
fn of<K: Resource + DeserializeOwned>(object: &Object) -> Option<(Vec<String>, &'static str)> {
    if (object.api_version(), object.kind()) != (K::API_VERSION, K::KIND) {
        return None;
    }
    let mut known = stored(object);
    if let Some(path) = wrong_count(&known) {
        return Some((path, "a whole number, 0 or greater"));
    }
    known.status_mut().remove();
    let mut known = known.into_json();
    loop {
        let error = serde_path_to_error::deserialize::<_, K>(&known).err()?;
        let step = |segment: &Segment| match segment {
            Segment::Seq { index } => Some(index.to_string()),
            Segment::Map { key } => Some(key.clone()),
            Segment::Enum { .. } | Segment::Unknown => None,
        };
        let path: Vec<String> = error.path().iter().map(step).collect::<Option<_>>()?;
        let takes = |value: Value| {
            let mut tried = known.clone();
            if let Some(place) = value_at(&mut tried, &path) {
                *place = value;
            }
            serde_path_to_error::deserialize::<_, K>(&tried)
                .err()
                .is_none_or(|other| other.path().to_string() != error.path().to_string())
        };
        let kinds = [(STRING, "".into()), ("a whole number", 0.into()), ("true or false", true.into())];
        let mut kinds = kinds.into_iter().chain([("a list", Value::Array(Vec::new())), ("a map", serde_json::json!({}))]);
        // A timestamp takes none of these, and the guardian reads none from a file.
        let (expected, fitting) = kinds.find(|(_, value): &(&str, Value)| takes(value.clone())).unwrap_or(("", Value::Null));
        let place = value_at(&mut known, &path).filter(|place| **place != fitting)?;
        // Kubernetes takes an item without a value as an empty one, and Flux fills in `${NAME}` before Kubernetes sees it.
        let is_open = place.is_null() || place.as_str().is_some_and(|text| text.contains("${"));
        if !is_open && !fitting.is_null() {
            return Some((path, expected));
        }
        *place = fitting;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(kind: &str, spec: &str) -> String {
        let object = serde_saphyr::from_str(&format!("{{{kind}, metadata: {{name: db}}, spec: {{{spec}}}}}")).unwrap();
        wrong(&object).map(|(_, problem)| problem).unwrap_or_default()
    }

    const SET: &str = "apiVersion: apps/v1, kind: StatefulSet";

    fn in_container(members: &str) -> String {
        format!("template: {{spec: {{containers: [{{name: db, {members}}}]}}}}")
    }

    #[test]
    fn a_wrong_type_is_named_with_its_field_and_without_its_value() {
        for (kind, spec, expected) in [
            (SET, "replicas: '1'".to_owned(), "StatefulSet db: spec.replicas is a string, but Kubernetes expects a whole number"),
            (SET, "replicas: -1".to_owned(), "0 or greater"),
            (SET, "replicas: '${REPLICAS}'".to_owned(), "spec.replicas is a string"),
            (SET, "updateStrategy: {rollingUpdate: {partition: '2'}}".to_owned(), "remove the quotes"),
            (SET, "volumeClaimTemplates: {metadata: {name: data}}".to_owned(), "is a map, but Kubernetes expects a list"),
            (SET, in_container("env: [{name: PASSWORD, value: 4711}]"), "containers.0.env.0.value is not a string"),
            (SET, in_container("args: [null, --port, 4711]"), "args.2 is not a string"),
            (SET, in_container("ports: [{containerPort: '4711'}]"), "expects a whole number: remove the quotes"),
            (SET, "selector: {matchLabels: {app.kubernetes.io/version: 17}}".to_owned(), "write it in quotes"),
            ("apiVersion: apps/v1, kind: Deployment", "replicas: '1'".to_owned(), "Deployment db: spec.replicas"),
            ("apiVersion: batch/v1, kind: CronJob", "suspend: 'true'".to_owned(), "expects true or false"),
        ] {
            let said = problem(kind, &spec);
            assert!(said.contains(expected) && !said.contains("4711"), "{spec}: {said}");
        }
    }

    #[test]
    fn what_kubernetes_takes_is_not_refused() {
        for (kind, spec) in [
            (SET, "replicas: null, newerField: 1".to_owned()),
            (SET, in_container("resources: {limits: {cpu: 0.5, memory: 1000}}, args: [null], env: null")),
            (SET, in_container("ports: [{containerPort: '${PORT}'}], readinessProbe: {tcpSocket: {port: db}}")),
            ("apiVersion: policy/v1, kind: PodDisruptionBudget", "maxUnavailable: 50%".to_owned()),
            ("apiVersion: apps.example.com/v1, kind: StatefulSet", "replicas: many".to_owned()),
        ] {
            assert_eq!(problem(kind, &spec), "", "{spec}");
        }
    }
}
