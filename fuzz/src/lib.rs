//! Shared by the fuzz targets: policies that write as much as possible into a template, and the calls to the webhook.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use guardian_admission::{ClusterFacts, Review, Settings, Verdict, judge};
use guardian_policy::Policy;
use serde_json::Value;

/// The namespaces in the golden files.
const NAMESPACES: [&str; 2] = ["redis", "data"];

/// Policies that write everything, everything with `override`, and little.
const POLICIES: [&str; 3] = [
    "readyAfter: join\nprotect: {priorityClassName: critical, spread: [zone], minReplicas: 2, deletion: deny}\n\
     inject: {initOrder: last}\nhooks: {init: {command: [a]}, rejoin: {command: [r]}, preStop: {command: [b], timeout: 60s}, leave: {command: [l]}}",
    "readyAfter: join\nprotect: {priorityClassName: critical, override: true, spread: [zone]}\n\
     inject: {initOrder: \"before:prepare\"}\nhooks: {init: {command: [a]}, rejoin: {command: [r]}, preStop: {command: [b], timeout: 9m}}",
    "hooks: {preStop: {command: [b]}}\ninject: {ownPreStop: keep}",
];

/// A snapshot in which one of [`POLICIES`] applies to every StatefulSet.
///
/// # Panics
/// If the policy is not valid any more.
#[must_use]
pub fn facts(which: usize) -> ClusterFacts {
    let body = POLICIES[which % POLICIES.len()];
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}");
    let policy = guardian_policy::parse("policy", &BTreeMap::from([("policy.yaml".to_owned(), text)])).expect("a valid policy");
    let policies: BTreeMap<String, Arc<Policy>> = BTreeMap::from([(policy.name.clone(), Arc::new(policy))]);
    let policies = NAMESPACES.into_iter().map(|namespace| (namespace.to_owned(), policies.clone())).collect();
    ClusterFacts { policies, priority_classes: Some(BTreeSet::from(["critical".to_owned()])), ..ClusterFacts::default() }
}

/// The bodies of the webhook calls in the golden cases, by case.
///
/// # Panics
/// If a file is not what `crates/admission/tests/admission.rs` describes.
#[must_use]
pub fn reviews() -> BTreeMap<String, Value> {
    let testdata = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/admission/src/testdata");
    let files = std::fs::read_dir(&testdata).expect("the golden cases");
    let names = files.map(|entry| entry.expect("an entry").file_name().into_string().expect("a name"));
    let case = |name: &str| name.strip_suffix(".review.json").or_else(|| name.strip_suffix(".changes.json")).map(str::to_owned);
    names.filter_map(|name| case(&name)).map(|case| (case.clone(), review(&testdata, &case))).collect()
}

fn review(testdata: &Path, case: &str) -> Value {
    let read = |kind: &str| std::fs::read_to_string(testdata.join(format!("{case}.{kind}.json")));
    if let Ok(text) = read("review") {
        return serde_json::from_str(&text).expect("JSON");
    }
    let alike: Value = serde_json::from_str(&read("changes").expect("a file")).expect("JSON");
    let mut changed = review(testdata, alike["like"].as_str().expect("a case"));
    let changes: json_patch::Patch = serde_json::from_value(alike["changes"].clone()).expect("a patch");
    json_patch::patch(&mut changed, &changes).expect("a patch that applies");
    changed
}

/// The settings of the webhook.
#[must_use]
pub fn settings() -> Settings {
    Settings { image: "guardian:1".to_owned() }
}

/// The verdict about a request to create this StatefulSet, and the StatefulSet after the patch.
///
/// # Panics
/// If the patch does not apply or changes anything except the template.
#[must_use]
pub fn created(object: &Value, facts: &ClusterFacts) -> (Verdict, Value) {
    let body = format!(
        r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{{"uid":"u","namespace":"redis","name":"redis",
        "kind":{{"group":"apps","version":"v1","kind":"StatefulSet"}},"resource":{{"group":"apps","version":"v1","resource":"statefulsets"}},
        "operation":"CREATE","object":{object},"oldObject":null}}}}"#
    );
    let review = Review::parse(&body).expect("a review");
    let verdict = judge(&review, facts, &settings());
    let after = patched(object, &verdict);
    (verdict, after)
}

/// The object after the patch.
///
/// # Panics
/// If the patch does not apply or changes anything except the template and `rollingUpdate`.
#[must_use]
pub fn patched(object: &Value, verdict: &Verdict) -> Value {
    let mut after = object.clone();
    let operations: Value = serde_json::to_value(&verdict.patch).expect("a patch is JSON");
    for operation in operations.as_array().into_iter().flatten() {
        let path = operation["path"].as_str().expect("a path");
        let is_of_template = path == "/spec/template" || path.starts_with("/spec/template/");
        assert!(is_of_template || path.starts_with("/spec/updateStrategy/rollingUpdate"), "{operation}");
    }
    let patch: json_patch::Patch = serde_json::from_value(operations).expect("a patch of RFC 6902");
    json_patch::patch(&mut after, &patch).expect("a patch that applies");
    after
}
