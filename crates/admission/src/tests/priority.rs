//! The PriorityClass of the built-in policies never keeps a pod from being created, and replaces nothing of the user's.

use guardian_objects::Object;
use guardian_objects::names::PRIORITY_CLASS;
use serde_json::{Value, json};

use super::limits::ask_with_limits;
use super::{body, facts, patched, policy, set};
use crate::{ClusterFacts, Limits};

fn is_written(mut spec: Value, classes: Option<&str>, limits: Limits) -> bool {
    spec["containers"] = json!([{"name": "redis", "image": "redis:7"}]);
    let manifest = set(&json!({"spec": spec}));
    let known = facts(Some(&policy(&format!("protect: {{priorityClassName: {PRIORITY_CLASS}}}"))));
    let known = ClusterFacts { priority_classes: classes.map(|class| [class.to_owned()].into()), ..known };
    let verdict = ask_with_limits(&body("CREATE", &manifest.to_string(), "null"), known, "guardian:1", limits);
    assert_eq!(verdict.warnings, [""; 0]);
    patched(&manifest, &verdict)["spec"]["template"]["spec"]["priorityClassName"] == PRIORITY_CLASS
}

#[test]
fn it_is_written_only_if_it_is_known_to_exist_and_the_template_says_nothing_of_priorities() {
    assert!(is_written(json!({}), Some(PRIORITY_CLASS), Limits::read([])));
    assert!(is_written(json!({"priorityClassName": ""}), Some(PRIORITY_CLASS), Limits::read([])));
    assert!(!is_written(json!({}), Some("other"), Limits::read([])));
    assert!(!is_written(json!({}), None, Limits::read([])));
    for own in [json!({"priorityClassName": "own"}), json!({"priority": 0}), json!({"preemptionPolicy": "PreemptLowerPriority"})]
    {
        assert!(!is_written(own, Some(PRIORITY_CLASS), Limits::read([])));
    }
}

#[test]
fn it_moves_no_pod_into_or_out_of_a_quota() {
    assert!(!is_written(json!({}), Some(PRIORITY_CLASS), Limits::default()), "the quotas cannot be read");
    let by_class = json!({"matchExpressions": [{"scopeName": "PriorityClass", "operator": "NotIn", "values": ["normal"]}]});
    for (spec, expected) in [
        (json!({"scopes": ["NotTerminating"]}), true),
        (json!({"scopes": ["PriorityClass"]}), false),
        (json!({"scopeSelector": by_class}), false),
    ] {
        let quota = json!({"kind": "ResourceQuota", "spec": spec});
        assert_eq!(
            is_written(json!({}), Some(PRIORITY_CLASS), Limits::read([Object::from_json_ref(&quota)])),
            expected,
            "{quota}"
        );
    }
}
