//! The audit trail names what a user has changed, and has no value that could be a secret.

use guardian_objects::names;
use serde_json::{Value, json};

use super::{NOW, ask, body, facts, patched, policy, set};
use crate::{ClusterFacts, Decision, Reason, Review, Verdict, validate};

fn validated(kind: &str, operation: &str, old: &Value, new: &Value, facts: &ClusterFacts) -> Verdict {
    let (group, resource, subresource) = match kind {
        "StatefulSet" => ("apps", "statefulsets", ""),
        "Scale" => ("autoscaling", "statefulsets", "scale"),
        _ => ("", "configmaps", ""),
    };
    let request = json!({
        "kind": {"group": group, "version": "v1", "kind": kind},
        "resource": {"group": if group.is_empty() { "" } else { "apps" }, "resource": resource},
        "subResource": subresource, "operation": operation, "object": new, "oldObject": old,
    });
    validate(&Review::parse(&crate::guard_status::review("redis", request)).unwrap(), facts, NOW)
}

fn edits(kind: &str, old: &Value, new: &Value) -> Vec<String> {
    validated(kind, "UPDATE", old, new, &facts(None)).edits.listed.iter().map(ToString::to_string).collect()
}

fn database(image: &str, memory: &str, password: &str) -> Value {
    let container = json!({
        "name": "db", "image": image, "args": ["--requirepass", password], "env": [{"name": "image", "value": password}],
        "resources": {"limits": {"memory": memory}},
    });
    set(&json!({"metadata": {"labels": {"app": "redis"}}, "spec": {"containers": [container]}}))
}

#[test]
fn only_images_replicas_resources_and_our_annotations_have_values() {
    let old = database("redis:7", "1Gi", "old-secret");
    let mut new = database("redis:8", "2Gi", "new-secret");
    let annotations =
        json!({names::HOLD: "repair", "token": "new-secret", "kubectl.kubernetes.io/last-applied-configuration": "{}"});
    json_patch::merge(&mut new, &json!({"metadata": {"annotations": annotations}, "spec": {"replicas": 2}}));
    let expected = [
        "added metadata.annotations[stateful-guardian.io/hold]: repair",
        "added spec.replicas: 2",
        "spec.template.spec.containers[db].image: redis:7 -> redis:8",
        "spec.template.spec.containers[db].resources.limits.memory: 1Gi -> 2Gi",
        "added metadata.annotations.token",
        "edited spec.template.spec.containers[db].args",
        "edited spec.template.spec.containers[db].env[image].value",
    ];
    assert_eq!(edits("StatefulSet", &old, &new), expected);
    assert_eq!(edits("StatefulSet", &new, &old)[0], "removed metadata.annotations[stateful-guardian.io/hold]");
    assert_eq!(edits("Scale", &json!({"spec": {"replicas": 3}}), &json!({"spec": {}})), ["spec.replicas: 3 -> 0"]);
    let script = |text| json!({"data": {"role.sh": text, "same.sh": "true"}});
    assert_eq!(edits("ConfigMap", &script("old-secret"), &script("new-secret")), ["edited data[role.sh]"]);
}

#[test]
fn the_additions_of_the_webhook_are_no_edits() {
    let facts = facts(Some(&policy("hooks: {init: {command: [check]}, preStop: {command: [stop], timeout: 90s}}")));
    let old = database("redis:7", "1Gi", "secret");
    let new = database("redis:8", "1Gi", "secret");
    let injected = patched(&new, &ask(&body("UPDATE", &new.to_string(), &old.to_string()), &facts, "guardian:1"));
    assert_ne!(injected, new);
    assert_eq!(edits("StatefulSet", &old, &injected), ["spec.template.spec.containers[db].image: redis:7 -> redis:8"]);
}

#[test]
fn many_edits_are_counted_and_do_not_hide_an_image() {
    let mut new = database("redis:8", "1Gi", "secret");
    new["metadata"]["labels"] = Value::from_iter((0..5000).map(|number| (format!("{number:0500}"), "x")));
    let found = validated("StatefulSet", "UPDATE", &database("redis:7", "1Gi", "secret"), &new, &facts(None)).edits;
    assert_eq!((found.listed.len(), found.unlisted), (20, 4981));
    assert!(found.listed[0].path.ends_with("image") && found.listed.iter().all(|edit| edit.path.len() <= 200));
}

#[test]
fn the_deletion_of_a_policy_is_allowed_and_warns_if_a_database_may_need_it() {
    let map = json!({"metadata": {"name": "redis-policy", "labels": {names::POLICY: "true"}}});
    for (text, warns) in [
        ("from: redis-failover", true),
        ("role: {command: [role]}", true),
        ("from: postgres-basic", true),
        ("from: rabbitmq-basic", false),
    ] {
        let verdict = validated("ConfigMap", "DELETE", &map, &Value::Null, &facts(Some(&policy(text))));
        assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, Reason::PolicyDeleted));
        assert_eq!(verdict.warnings.concat().contains("guardian unguard -n redis"), warns, "{text}");
    }
}
