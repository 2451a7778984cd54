//! What is true of admission for every input. `tests/admission.rs` compares the answers to specific reviews with golden files.

mod any_program;
mod approval;
mod bad_policies;
mod data_changes;
mod edits;
mod fit;
mod fixed_fields;
mod guards;
mod hand_overs;
mod hardened;
mod hostile;
mod in_sync;
mod left_alone;
mod limits;
mod losses;
mod mounts;
mod named_policy;
mod pinned;
mod priority;
mod properties;
mod protection;
mod questions;
mod reviews;
mod same_again;
mod scale_ins;
mod serving;
mod successors;
mod testdata;
mod updates;
mod volumes;
mod waits;

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_policy::Policy;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{ClusterFacts, Review, Settings, Verdict, judge};

/// The time of all requests in these tests.
const NOW: Timestamp = Timestamp::constant(1_780_000_000, 0);

/// A policy with this body.
fn policy(body: &str) -> Policy {
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}");
    guardian_policy::parse("redis-policy", &BTreeMap::from([("policy.yaml".to_owned(), text)])).unwrap()
}

fn facts(policy: Option<&Policy>) -> ClusterFacts {
    let policies = policy.iter().map(|p| (p.name.clone(), Arc::new((*p).clone()))).collect();
    ClusterFacts { policies: BTreeMap::from([("redis".to_owned(), policies)]), ..ClusterFacts::default() }
}

fn settings(image: &str) -> Settings {
    Settings { image: image.to_owned() }
}

/// The body of a call for a StatefulSet; `object` and `old` are JSON texts.
fn body(operation: &str, object: &str, old: &str) -> String {
    format!(
        r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{{"uid":"u","kind":{{"group":"apps",
        "version":"v1","kind":"StatefulSet"}},"operation":"{operation}","namespace":"redis","object":{object},"oldObject":{old}}}}}"#
    )
}

fn ask(body: &str, facts: &ClusterFacts, image: &str) -> Verdict {
    judge(&Review::parse(body).unwrap(), facts, &settings(image))
}

/// Applies the verdict's patch to the object.
fn patched(object: &Value, verdict: &Verdict) -> Value {
    let mut after = object.clone();
    let patch: json_patch::Patch = serde_json::from_value(json!(verdict.patch)).unwrap();
    json_patch::patch(&mut after, &patch).unwrap();
    after
}

fn set(template: &Value) -> Value {
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "redis"}, "spec": {"selector": {"matchLabels": {"app": "redis"}}, "template": template}})
}
