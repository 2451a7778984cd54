//! A new StatefulSet beside the PVCs of its predecessor.

use std::collections::BTreeMap;

use guardian_objects::names;
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::succession::tests::{left_by, manifest};
use crate::{ClusterFacts, Decision, Question, Reason, Review, StoredObject, Verdict, validate};

fn verdict(more: &Value, change: impl FnOnce(&mut ClusterFacts)) -> Verdict {
    let request = json!({
        "uid": "u", "namespace": "redis", "name": "pg", "operation": "CREATE", "object": manifest("pg", "data", more),
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"},
        "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
    });
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}).to_string();
    let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
    let mut facts = ClusterFacts { namespaces, surroundings: Some(left_by(&json!({})).0), ..facts(None) };
    change(&mut facts);
    validate(&Review::parse(&body).unwrap(), &facts, NOW)
}

#[test]
fn the_denial_names_the_pvc_and_an_annotation_that_works_and_makes_no_tool_recreate_the_set() {
    let Decision::Denied { code, message } = verdict(&json!({}), |_| ()).decision else { panic!("allowed") };
    assert!(code == 403 && message.contains("PVC data-db-0") && !message.contains("immutable"), "{message}");
    assert!(message.contains(&format!("{}=db.", names::ALLOW_EMPTY_START)), "{message}");
    let metadata = json!({"metadata": {"annotations": {(names::ALLOW_EMPTY_START): "db"}}});
    for annotated in [json!({"spec": {"template": metadata}}), metadata] {
        let verdict = verdict(&annotated, |_| ());
        assert_eq!((verdict.decision, verdict.changes), (Decision::Allowed, vec!["allow-empty-start"]));
    }
}

#[test]
fn while_the_predecessor_exists_only_a_successor_with_its_selector_or_service_is_denied() {
    let beside = |more: &Value| verdict(more, |facts| facts.surroundings.as_mut().unwrap().sets.push(left_by(&json!({})).1));
    let second = beside(&json!({}));
    assert!(second.decision == Decision::Allowed && second.warnings[0].contains("replaces db"), "{second:?}");
    for spec in [json!({"serviceName": "db"}), json!({"selector": {"matchLabels": {"app": "db"}}})] {
        let Decision::Denied { message, .. } = beside(&json!({"spec": spec})).decision else { panic!("{spec} is allowed") };
        assert!(message.contains("helm rollback") && message.contains("allow-empty-start=db"), "{message}");
    }
}

#[test]
fn a_cache_a_hold_and_missing_facts_deny_nothing() {
    let with_policy = |text| verdict(&json!({}), |known| known.policies = facts(Some(&policy(text))).policies).reason;
    assert_eq!([with_policy("cache: true"), with_policy("")], [Reason::NothingToGuard, Reason::EmptySuccessor]);
    assert_eq!(verdict(&json!({"metadata": {"annotations": {(names::HOLD): "why"}}}), |_| ()).reason, Reason::Held);
    let unknown = verdict(&json!({}), |facts| facts.surroundings = None);
    assert_eq!((unknown.decision, unknown.question), (Decision::Allowed, Some(Question::Surroundings)));
}
