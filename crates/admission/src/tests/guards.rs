//! Guards apply to every form of a request, and deny nothing that they cannot read.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Question, Reason, Review, StoredObject, Verdict, validate};

/// The body of a call for the StatefulSet `redis` or its scale, depending on `kind`.
fn body(kind: &str, operation: &str, object: &str, old: &str) -> String {
    let (group, subresource) = if kind == "Scale" { ("autoscaling", "scale") } else { ("apps", "") };
    format!(
        r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{{"uid":"u","namespace":"redis","name":"redis",
        "kind":{{"group":"{group}","version":"v1","kind":"{kind}"}},"subResource":"{subresource}",
        "resource":{{"group":"apps","version":"v1","resource":"statefulsets"}},
        "operation":"{operation}","object":{object},"oldObject":{old}}}}}"#
    )
}

fn ask(body: &str, facts: &ClusterFacts) -> Verdict {
    validate(&Review::parse(body).unwrap(), facts, NOW)
}

/// A snapshot in which nothing is left to ask.
fn all_known(rest: &str) -> ClusterFacts {
    let known = |name: &str| BTreeMap::from([(name.to_owned(), StoredObject::default())]);
    let sets = BTreeMap::from([("redis".to_owned(), known("redis"))]);
    let (ledger, surroundings) = (Some(std::sync::Arc::default()), Some(crate::succession::Surroundings::default()));
    ClusterFacts { sets, namespaces: known("redis"), ledger, surroundings, ..facts(Some(&policy(rest))) }
}

fn with_replicas(replicas: i64) -> String {
    json!({"metadata": {"name": "redis"}, "spec": {"replicas": replicas}}).to_string()
}

/// Why a change of `from` to `to` replicas is denied. Zero is a shutdown.
fn expected(from: i64, to: i64, min: i64) -> Reason {
    if to < from && to < min && (to > 0 || min == 1) { Reason::BelowMinReplicas } else { Reason::NothingToGuard }
}

#[test]
fn only_what_lowers_is_denied_and_both_ways_of_lowering_alike() {
    for (min, leave) in (1..=5).flat_map(|min| [(min, true), (min, false)]) {
        let hooks = if leave { "hooks: {leave: {command: [leave]}}\n" } else { "" };
        let facts = all_known(&format!("protect: {{minReplicas: {min}}}\n{hooks}"));
        for (from, to) in (0..8).flat_map(|from| (0..8).map(move |to| (from, to))) {
            for kind in ["StatefulSet", "Scale"] {
                let verdict = ask(&body(kind, "UPDATE", &with_replicas(to), &with_replicas(from)), &facts);
                let reason = expected(from, to, min);
                assert_eq!(verdict.reason, reason, "{kind}: {from} -> {to}, at least {min}, leave: {leave}");
                let denied = matches!(verdict.decision, Decision::Denied { code: 403, .. });
                assert_eq!(denied, reason != Reason::NothingToGuard);
                assert_eq!(verdict.question, None);
            }
        }
    }
}

#[test]
fn what_cannot_be_read_is_never_denied() {
    let facts = all_known("protect: {minReplicas: 3, deletion: deny}\nhooks: {leave: {command: [leave]}}");
    let (few, many) = (with_replicas(0), with_replicas(9));
    let of_both = [
        "null",
        "5",
        r#""text""#,
        r#"{"spec":5}"#,
        r#"{"spec":{"replicas":"5"}}"#,
        r#"{"spec":{"replicas":5.5}}"#,
        r#"{"spec":{"replicas":99999999999999999999}}"#,
    ];
    // Only StatefulSets: the metadata of a Scale is not read.
    let of_a_set = [r#"{"metadata":5}"#, r#"{"metadata":{"labels":[]}}"#, r#"{"metadata":{"annotations":{"a":5}}}"#];
    let cases = of_both.iter().map(|odd| ("Scale", odd));
    let cases = cases.chain(of_both.iter().chain(&of_a_set).map(|odd| ("StatefulSet", odd)));
    for (kind, odd) in cases {
        let mut requests = vec![body(kind, "UPDATE", &few, odd), body(kind, "UPDATE", odd, &many)];
        if kind == "StatefulSet" {
            requests.push(body(kind, "DELETE", "null", odd));
        }
        for request in requests {
            let verdict = ask(&request, &facts);
            assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, Reason::Unreadable), "{request}");
            assert!(verdict.warnings.iter().all(|warning| warning.starts_with("not checked against the policy: ")), "{request}");
        }
    }
}

/// Changing the metadata in the request that scales in does not bypass a guard.
#[test]
fn a_request_cannot_excuse_itself_but_by_the_hold() {
    let facts = all_known("protect: {minReplicas: 2}");
    let old = json!({"metadata": {"name": "redis"}, "spec": {"replicas": 3}});
    let lowered = |metadata: Value| json!({"metadata": metadata, "spec": {"replicas": 1}}).to_string();
    let cases = [
        (json!({"deletionTimestamp": "2026-05-04T10:00:00Z"}), Reason::BelowMinReplicas),
        (json!({"annotations": {"stateful-guardian.io/inject": "false"}}), Reason::BelowMinReplicas),
        (json!({"annotations": {"stateful-guardian.io/policy": "none"}}), Reason::BelowMinReplicas),
        (json!({"annotations": {"stateful-guardian.io/allow-deletion": "true"}}), Reason::BelowMinReplicas),
        (json!({"annotations": {"stateful-guardian.io/hold": ""}}), Reason::Held),
    ];
    for (metadata, reason) in cases {
        let request = body("StatefulSet", "UPDATE", &lowered(metadata.clone()), &old.to_string());
        assert_eq!(ask(&request, &facts).reason, reason, "{metadata}");
    }
}

#[test]
fn in_a_protected_namespace_a_deletion_may_not_take_the_volumes_along() {
    let by_ledger = ClusterFacts { protecting: Some(vec!["redis".to_owned()]), policies: BTreeMap::new(), ..all_known("") };
    for facts in [all_known("protect: {namespace: true}"), by_ledger] {
        for (when, allowed, is_denied) in [("Delete", "false", true), ("Delete", "true", false), ("Retain", "false", false)] {
            let spec = json!({"volumeClaimTemplates": [{}], "persistentVolumeClaimRetentionPolicy": {"whenDeleted": when}});
            let metadata = json!({"name": "redis", "annotations": {guardian_objects::names::ALLOW_DELETION: allowed}});
            let verdict =
                ask(&body("StatefulSet", "DELETE", "null", &json!({"metadata": metadata, "spec": spec}).to_string()), &facts);
            assert_eq!(verdict.reason == Reason::DeletionDenied, is_denied, "{when}, {allowed}");
        }
    }
}

/// The webhook stops asking at the first answer that does not help, so no other question may come before those of the protection.
#[test]
fn a_deletion_in_a_namespace_whose_policy_is_gone_asks_for_all_that_its_denial_needs() {
    let spec = json!({"volumeClaimTemplates": [{}], "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}});
    let request = body("StatefulSet", "DELETE", "null", &json!({"metadata": {"name": "redis"}, "spec": spec}).to_string());
    let mut facts = ClusterFacts { protecting: None, policies: BTreeMap::new(), namespaces: BTreeMap::new(), ..all_known("") };
    assert_eq!(ask(&request, &facts).question, Some(Question::Protection));
    facts.protecting = Some(vec!["redis".to_owned()]);
    assert_eq!(ask(&request, &facts).question, Some(Question::Namespace));
}

#[test]
fn another_first_ordinal_is_denied_where_members_have_to_leave() {
    let set = |start: i64, replicas: i64| {
        let template = json!({"metadata": {"annotations": {(guardian_objects::names::INJECTED): "{}"}}});
        json!({"metadata": {"name": "redis"}, "spec": {"replicas": replicas, "ordinals": {"start": start}, "template": template}})
            .to_string()
    };
    let leave = "hooks: {leave: {command: [leave]}}";
    for (policy, old, new, reason) in [
        (leave, set(0, 5), set(2, 5), Reason::FirstOrdinalChanged),
        (leave, set(2, 3), set(0, 5), Reason::FirstOrdinalChanged),
        (leave, set(2, 3), set(2, 5), Reason::NothingToGuard),
        (leave, set(0, 0), set(2, 3), Reason::NothingToGuard),
        ("protect: {minReplicas: 3}", set(0, 2), set(2, 2), Reason::NothingToGuard),
    ] {
        assert_eq!(ask(&body("StatefulSet", "UPDATE", &new, &old), &all_known(policy)).reason, reason, "{old} to {new}");
    }
}

#[test]
fn a_built_in_policy_does_not_guard_another_database_unless_its_hooks_are_in_the_pods() {
    let mut facts = all_known("from: mysql\nprotect: {minReplicas: 3, deletion: deny}");
    for (image, has_hooks, is_denied) in
        [("redis:7", false, false), ("redis:7", true, true), ("mysql:8", false, true), ("storage:1", false, true)]
    {
        let containers = json!([{"name": "server", "image": image}]);
        let annotations = if has_hooks { json!({guardian_objects::names::INJECTED: "{}"}) } else { json!({}) };
        let template = json!({"metadata": {"annotations": annotations}, "spec": {"containers": containers}});
        let set = |replicas: u8| {
            json!({"metadata": {"name": "redis"}, "spec": {"replicas": replicas, "template": template}}).to_string()
        };
        let stored = facts.sets.get_mut("redis").unwrap().get_mut("redis").unwrap();
        stored.unguarded_containers = (!has_hooks).then(|| containers.to_string());
        for request in [
            body("StatefulSet", "UPDATE", &set(1), &set(3)),
            body("StatefulSet", "DELETE", "null", &set(3)),
            body("Scale", "UPDATE", &with_replicas(1), &with_replicas(3)),
        ] {
            assert_eq!(ask(&request, &facts).decision != Decision::Allowed, is_denied, "{image}: {request}");
        }
    }
}

#[test]
fn the_strategy_recreate_may_not_stop_all_pods_of_a_guarded_update() {
    let set = |strategy: &str, image: &str, replicas: u8, ready: u8| {
        let template = json!({"spec": {"containers": [{"name": "app", "image": image}]}});
        let spec = json!({"replicas": replicas, "updateStrategy": {"type": strategy}, "template": template});
        let status = json!({"readyReplicas": ready, "currentRevision": "app:1", "updateRevision": image});
        json!({"metadata": {"name": "redis"}, "spec": spec, "status": status}).to_string()
    };
    let (guarded, before) = ("update: {strategy: guarded}", set("Recreate", "app:1", 3, 3));
    for (policy, old, new, is_denied) in [
        (guarded, &before, set("Recreate", "app:2", 3, 3), true),
        (guarded, &set("RollingUpdate", "app:2", 3, 3), set("Recreate", "app:2", 3, 3), true),
        (guarded, &set("RollingUpdate", "app:1", 3, 3), before.clone(), false),
        (guarded, &before, set("RollingUpdate", "app:2", 3, 3), false),
        (guarded, &before, set("Recreate", "app:1", 5, 3), false),
        (guarded, &set("Recreate", "app:1", 1, 1), set("Recreate", "app:2", 1, 1), false),
        (guarded, &set("Recreate", "app:1", 3, 0), set("Recreate", "app:2", 3, 0), false),
        ("update: {strategy: recreate}", &before, set("Recreate", "app:2", 3, 3), false),
        ("", &before, set("Recreate", "app:2", 3, 3), false),
    ] {
        let verdict = ask(&body("StatefulSet", "UPDATE", &new, old), &all_known(policy));
        assert_eq!(verdict.reason == Reason::StopsAllPods, is_denied, "{policy}: {old} to {new}");
    }
}
