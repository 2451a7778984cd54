//! The selector of a Service keeps the label `serving` if a policy names the Service, and only then.

use std::collections::BTreeMap;

use guardian_objects::names;
use serde_json::{Value, json};

use super::{ask, facts, patched, policy};
use crate::{ClusterFacts, Decision, Question, Reason, StoredObject, Verdict};

const USER: &str = "anna";

fn service(selector: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "clients"}, "spec": {"selector": selector, "ports": [{"port": 80}]}})
}

fn known() -> ClusterFacts {
    facts(Some(&policy("traffic: {services: [clients]}")))
}

fn updated(user: &str, old: &Value, new: &Value, known: &ClusterFacts) -> Verdict {
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "clients", "operation": "UPDATE", "object": new, "oldObject": old,
        "kind": {"group": "", "version": "v1", "kind": "Service"}, "resource": {"group": "", "version": "v1", "resource": "services"},
        "userInfo": {"username": user},
    }});
    ask(&body.to_string(), known, "guardian:1")
}

#[test]
fn a_selector_that_is_written_as_its_author_knows_it_keeps_the_label() {
    let (old, new) = (service(&json!({"app": "web", (names::SERVING): "true"})), service(&json!({"app": "web"})));
    let verdict = updated(USER, &old, &new, &known());
    assert_eq!(
        (&verdict.decision, verdict.reason, verdict.changes.as_slice()),
        (&Decision::Patched, Reason::Restored, &["serving"][..])
    );
    assert_eq!(verdict.policy.as_ref().unwrap().0, "redis-policy");
    assert!(verdict.warnings[0].contains("policy redis-policy names this Service"), "{:?}", verdict.warnings);
    let after = patched(&new, &verdict);
    assert_eq!(after["spec"]["selector"], json!({"app": "web", (names::SERVING): "true"}));
    assert!(updated(USER, &old, &after, &known()).patch.is_empty(), "and that is left as it is");
    let deployer = "system:serviceaccount:shop:deployer";
    assert_eq!(updated(deployer, &old, &new, &known()).reason, Reason::Restored, "not every program is the controller");
}

#[test]
fn only_who_takes_the_label_out_by_hand_is_told_that_it_stays() {
    let (old, mut new) = (service(&json!({"app": "web", (names::SERVING): "true"})), service(&json!({"app": "web"})));
    let (applied, edited) = (("Apply", "2026-05-28T20:00:00Z"), ("Update", "2026-05-28T20:00:01Z"));
    for (written, warnings) in
        [(vec![applied], 0), (vec![applied, edited], 1), (vec![("Update", "2026-05-28T19:00:00Z"), applied], 0)]
    {
        let managed = written.iter().map(|(operation, time)| json!({"manager": "helm", "operation": operation, "time": time}));
        new["metadata"]["managedFields"] = managed.collect();
        let verdict = updated(USER, &old, &new, &known());
        assert_eq!((verdict.reason, verdict.warnings.len()), (Reason::Restored, warnings), "{written:?}");
    }
}

/// Nothing else may keep people from repairing a Service while the guardian acts on nothing.
#[test]
fn a_namespace_on_hold_gives_its_selectors_free() {
    let (old, new) = (service(&json!({"app": "web", (names::SERVING): "true"})), service(&json!({"app": "web"})));
    assert_eq!(updated(USER, &old, &new, &known()).question, Some(Question::Namespace));
    let held = |annotations: &[&str]| {
        let annotations = annotations.iter().map(|key| ((*key).to_owned(), "repair".to_owned())).collect();
        let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject { annotations, ..StoredObject::default() })]);
        updated(USER, &old, &new, &ClusterFacts { namespaces, ..known() })
    };
    assert_eq!((held(&[names::HOLD]).reason, held(&[names::HOLD]).patch.is_empty()), (Reason::Held, true));
    assert_eq!((held(&[]).reason, held(&[]).question), (Reason::Restored, None));
}

#[test]
fn a_service_is_left_alone_where_nothing_of_ours_would_be_lost() {
    let (asks, plain) = (json!({"app": "web", (names::SERVING): "true"}), json!({"app": "web"}));
    let controller = "system:serviceaccount:stateful-guardian:guardian-controller";
    let nobody = facts(Some(&policy("traffic: {services: [others]}")));
    let cases = [
        ("it never asked", USER, service(&plain), service(&plain), known()),
        ("it still asks", USER, service(&asks), service(&asks), known()),
        ("no policy names it", USER, service(&asks), service(&plain), nobody),
        ("the controller takes it out", controller, service(&asks), service(&plain), known()),
        ("it chooses no pods any more", USER, service(&asks), service(&Value::Null), known()),
        ("it is pointed at other pods", USER, service(&asks), service(&json!({"app": "maintenance"})), known()),
        ("it chooses nothing", USER, service(&asks), service(&json!({})), known()),
        ("it cannot be read", USER, service(&asks), service(&json!(7)), known()),
    ];
    for (what, user, old, new, known) in cases {
        let verdict = updated(user, &old, &new, &known);
        assert!(verdict.patch.is_empty() && verdict.warnings.is_empty(), "{what}: {verdict:?}");
    }
}

/// A Service that the controller has moved from its first pod to the primary.
fn moved() -> Value {
    let mut moved = service(&json!({"app": "web", (names::ROLE): "primary"}));
    moved["metadata"]["annotations"] = json!({(names::PINNED): "statefulset.kubernetes.io/pod-name=web-0"});
    moved
}

fn moving() -> ClusterFacts {
    facts(Some(&policy("role: {command: [role], pinned: move}")))
}

#[test]
fn a_service_that_was_moved_to_the_primary_stays_there_when_its_chart_is_applied_again() {
    let replaced = service(&json!({"app": "web", (names::POD_NAME): "web-0"}));
    let mut merged = moved();
    merged["spec"]["selector"][names::POD_NAME] = json!("web-0");
    for new in [replaced, merged] {
        assert_eq!(patched(&new, &updated(USER, &moved(), &new, &moving())), moved());
    }
}

#[test]
fn a_chart_that_is_applied_during_a_switchover_does_not_lead_its_service_to_the_first_pod() {
    let mut switching = moved();
    json_patch::merge(
        &mut switching,
        &guardian_objects::switching::Switch::parse("primary web-1 2026-11-21T12:00:00Z").unwrap().begin(),
    );
    let new = service(&json!({"app": "web", (names::POD_NAME): "web-0"}));
    assert_eq!(patched(&new, &updated(USER, &switching, &new, &moving())), moved());
}

#[test]
fn a_moved_service_can_be_pointed_elsewhere_and_restored() {
    let controller = "system:serviceaccount:stateful-guardian:guardian-controller";
    let cases = [
        (USER, "web", "web-1", moving()),
        (USER, "maintenance", "web-0", moving()),
        (USER, "web", "web-0", known()),
        (controller, "web", "web-0", moving()),
    ];
    for (user, app, pod, known) in cases {
        let verdict = updated(user, &moved(), &service(&json!({"app": app, (names::POD_NAME): pod})), &known);
        assert!(verdict.patch.is_empty(), "{user} {app} {pod}: {verdict:?}");
    }
}
