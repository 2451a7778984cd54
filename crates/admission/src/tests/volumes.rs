//! The size of new PVCs, and warnings about sizes.

use std::sync::Arc;

use guardian_ledger::{Expansion, State};
use serde_json::{Value, json};

use super::{NOW, ask, facts, patched, policy};
use crate::volumes::warn_of_jumps;
use crate::{ClusterFacts, Members, StoredObject};

fn claim(size: &str) -> Value {
    json!({"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": size}}}})
}

/// The rule `full` has expanded the volume `data` of another member to 30 GiB.
fn known(text: &str) -> ClusterFacts {
    let expansion =
        Expansion { volume: "data".into(), to: 30 << 30, finished: Some(NOW), rule: Some("full".into()), ..Expansion::default() };
    let ledger = Arc::new(State { expansions: [("data-db-0".into(), expansion)].into(), ..State::default() });
    ClusterFacts {
        claimant: Some(("data".into(), "db".into())),
        sets: [("redis".into(), [("db".into(), StoredObject::default())].into())].into(),
        members: Some(Members { ledger, ..Members::default() }),
        ..facts(Some(&policy(text)))
    }
}

#[test]
fn a_new_claim_gets_the_largest_size_of_its_template_the_policy_and_the_other_members() {
    let rule = |max: &str| {
        format!("rules: [{{name: full, when: {{usage: disk, above: 80%}}, do: [resize], resize: {{disk: {{max: {max}}}}}}}]")
    };
    let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "data-db-1", "operation": "CREATE", "object": claim("10Gi"),
        "kind": {"group": "", "version": "v1", "kind": "PersistentVolumeClaim"},
    }});
    for (text, size) in [
        ("volumes: {data: {size: 20Gi}}", "20Gi"),
        ("volumes: {data: {size: 5Gi}}", "10Gi"),
        ("volumes: {wal: {size: 20Gi}}", "10Gi"),
        ("volumes: {data: {size: 20Gi}}\nselector: {matchLabels: {app: other}}", "10Gi"),
        (rule("1Ti").as_str(), "30Gi"),
        (rule("25Gi").as_str(), "25Gi"),
    ] {
        let verdict = ask(&review.to_string(), &known(text), "guardian:1");
        assert_eq!(patched(&claim("10Gi"), &verdict), claim(size), "{text}");
    }
}

#[test]
fn a_size_that_more_than_doubles_gets_a_warning() {
    let before = known("volumes: {data: {size: 200Gi}}");
    for (size, warnings) in [("400Gi", 0), ("2Ti", 1)] {
        assert_eq!(warn_of_jumps(&policy(&format!("volumes: {{data: {{size: {size}}}}}")), "redis", &before).len(), warnings);
    }
}
