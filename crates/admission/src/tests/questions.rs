//! A verdict asks for what an outdated snapshot may lack.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{ask, body, facts, policy, set};
use crate::{ClusterFacts, Question, Review, selector};

fn template() -> Value {
    json!({"metadata": {}, "spec": {"containers": [{"name": "redis", "image": "redis:5"}]}})
}

fn create(set: &Value, facts: &ClusterFacts) -> Option<Question> {
    ask(&body("CREATE", &set.to_string(), "null"), facts, "guardian:1").question
}

#[test]
fn a_set_without_a_policy_asks_whether_there_is_one_by_now() {
    assert_eq!(create(&set(&template()), &facts(None)), Some(Question::Policies));
    let mut out = set(&template());
    out["metadata"]["annotations"] = json!({"stateful-guardian.io/inject": "false"});
    assert_eq!(create(&out, &facts(None)), None, "its owner has answered already");
}

#[test]
fn a_priority_class_that_is_not_known_is_asked_for_once() {
    let policy = policy("protect: {priorityClassName: critical}\n");
    let mut known = facts(Some(&policy));
    assert_eq!(create(&set(&template()), &known), None, "there is no cluster to ask");
    known.priority_classes = Some(BTreeSet::new());
    assert_eq!(create(&set(&template()), &known), Some(Question::PriorityClass("critical".to_owned())));
    known.priority_classes = Some(BTreeSet::from(["critical".to_owned()]));
    assert_eq!(create(&set(&template()), &known), None);
}

/// The policy may be in the same `kubectl apply`, and what is written now stays until the next change.
#[test]
fn a_changed_template_asks_whether_its_policy_has_just_changed_too() {
    let known = facts(Some(&policy("members: true\n")));
    let old = set(&template()).to_string();
    let new = old.replace("redis:5", "redis:8");
    assert_eq!(ask(&body("UPDATE", &new, &old), &known, "guardian:1").question, Some(Question::Policies));
    assert_eq!(create(&set(&template()), &known), None, "a create takes the policy that is known");
}

#[test]
fn a_template_that_does_not_change_asks_nothing() {
    let text = set(&template()).to_string();
    assert_eq!(ask(&body("UPDATE", &text, &text), &facts(None), "guardian:1").question, None);
}

#[test]
fn a_set_with_replicas_has_a_selector_for_its_pods() {
    let of_set = |replicas: i32| {
        let mut object = set(&json!({}));
        object["spec"]["replicas"] = json!(replicas);
        let body = body("CREATE", &object.to_string(), "null");
        selector(&Review::parse(&body).unwrap())
    };
    assert_eq!(of_set(1).as_deref(), Some(r#"{"matchLabels":{"app":"redis"}}"#));
    assert_eq!(of_set(0), None);
}
