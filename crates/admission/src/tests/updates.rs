//! Kubernetes replaces no pod of a StatefulSet that the guardian updates. Every other deletion goes on, and so do all if anything is unknown.

use std::collections::BTreeMap;

use guardian_objects::names;
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Question, Reason, Review, StoredObject, Verdict, validate};

const BY: &str = "system:serviceaccount:kube-system:statefulset-controller";

/// The deletion of a pod.
fn deletion() -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "redis-1", "operation": "DELETE", "object": null,
        "kind": {"group": "", "version": "v1", "kind": "Pod"}, "resource": {"group": "", "version": "v1", "resource": "pods"},
        "userInfo": {"username": BY},
        "oldObject": {"metadata": {"name": "redis-1", "labels": {(names::GUARDED): "true"}}, "status": {"phase": "Running"}},
    }})
}

/// A snapshot in which everything is known.
fn known() -> ClusterFacts {
    let set = StoredObject { replicas: Some(3), guarded: true, ..StoredObject::default() };
    ClusterFacts {
        sets: BTreeMap::from([("redis".to_owned(), BTreeMap::from([("redis".to_owned(), set)]))]),
        controller: Some(NOW),
        policies_asked: true,
        ..facts(Some(&policy("update: {strategy: guarded}")))
    }
}

/// A change of the StatefulSet, of which so many of three pods are ready.
fn changed(image: &str, ready: i64, spec: &Value) -> Value {
    let set = |image: &str| {
        let template = json!({"metadata": {"annotations": {(names::INJECTED): "{}"}}, "spec": {"containers": [{"name": "redis", "image": image}]}});
        let mut set = super::set(&template);
        json_patch::merge(&mut set, &json!({"spec": spec, "status": {"readyReplicas": ready}}));
        set["spec"]["replicas"] = json!(3);
        set
    };
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "redis", "operation": "UPDATE", "object": set(image), "oldObject": set("redis:7"),
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"}, "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
    }})
}

fn ask(review: &Value, facts: &ClusterFacts) -> Verdict {
    validate(&Review::parse(&review.to_string()).unwrap(), facts, NOW)
}

fn set(facts: &mut ClusterFacts) -> &mut StoredObject {
    facts.sets.get_mut("redis").and_then(|sets| sets.get_mut("redis")).unwrap()
}

#[test]
fn kubernetes_does_not_replace_a_pod_that_the_guardian_updates() {
    let verdict = ask(&deletion(), &known());
    let Decision::Denied { code, message } = &verdict.decision else { panic!("{verdict:?}") };
    assert_eq!((*code, verdict.reason), (403, Reason::GuardedUpdate));
    assert!(message.contains("guardian status -n redis redis"), "{message}");
}

#[test]
fn an_update_that_has_to_wait_does_not_begin_because_the_controller_is_away_or_the_set_is_on_hold() {
    for update in ["{strategy: guarded, approval: true}", "{strategy: guarded, window: '02:00-03:00 UTC'}", "{strategy: guarded}"]
    {
        let policies = facts(Some(&policy(&format!("update: {update}")))).policies;
        let mut facts = ClusterFacts { policies, controller: None, ..known() };
        if update == "{strategy: guarded}" {
            set(&mut facts).annotations.insert(names::HOLD.into(), "an incident".into());
        }
        assert_eq!(ask(&deletion(), &facts).reason, Reason::GuardedUpdate, "{update}");
    }
    let annotations = BTreeMap::from([(names::HOLD.to_owned(), String::new())]);
    let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject { annotations, ..StoredObject::default() })]);
    let facts = ClusterFacts { namespaces, controller: None, ..known() };
    assert_eq!(ask(&deletion(), &facts).reason, Reason::GuardedUpdate, "the namespace is on hold");
}

#[test]
fn every_other_deletion_goes_on() {
    type Change = fn(&mut Value, &mut ClusterFacts);
    let cases: [(&str, Change, Reason); 12] = [
        ("by somebody else", |r, _| r["request"]["userInfo"]["username"] = json!("ann"), Reason::Exempt),
        ("has ended", |r, _| r["request"]["oldObject"]["status"]["phase"] = json!("Failed"), Reason::Exempt),
        ("not guarded", |r, _| r["request"]["oldObject"]["metadata"]["labels"] = json!({}), Reason::NotGuarded),
        ("unreadable", |r, _| r["request"]["oldObject"]["metadata"] = json!(7), Reason::Unreadable),
        ("of no StatefulSet", |r, _| r["request"]["name"] = json!("redis"), Reason::NotGuarded),
        ("scaled in", |_, s| set(s).replicas = Some(1), Reason::NothingToGuard),
        ("below the first ordinal", |_, s| set(s).first = 2, Reason::NothingToGuard),
        ("of a terminating set", |_, s| set(s).terminating = true, Reason::Terminating),
        ("its template is not guarded", |_, s| set(s).guarded = false, Reason::NothingToGuard),
        ("no policy", |_, s| s.policies.clear(), Reason::NoPolicy),
        ("its own strategy", |_, s| s.policies = facts(Some(&policy("members: true"))).policies, Reason::NothingToGuard),
        (
            "nobody would do it",
            |_, s| s.controller = NOW.checked_sub(jiff::SignedDuration::from_secs(61)).ok(),
            Reason::ControllerAway,
        ),
    ];
    for (what, change, reason) in cases {
        let (mut review, mut facts) = (deletion(), known());
        change(&mut review, &mut facts);
        let verdict = ask(&review, &facts);
        assert_eq!((&verdict.decision, verdict.reason, &verdict.question), (&Decision::Allowed, reason, &None), "{what}");
    }
}

/// `kubectl apply` shows it, and nothing else would before the pipeline gives up.
#[test]
fn whoever_changes_a_template_is_told_at_once_if_the_pods_follow_later() {
    let approve = "`guardian update approve -n redis redis`";
    let (all, on_delete) = (json!({}), json!({"updateStrategy": {"type": "OnDelete"}}));
    let cases = [
        ("update: {strategy: guarded, approval: true}", "redis:8", 3, &all, vec!["approval", approve]),
        ("update: {strategy: guarded}", "redis:8", 3, &on_delete, vec!["approval", approve]),
        ("update: {strategy: guarded, window: 'Sun 03:00-04:00 UTC'}", "redis:8", 3, &all, vec!["2026-05-31T03:00:00Z", approve]),
        ("update: {strategy: guarded}", "redis:8", 2, &all, vec!["not ready: 1", "`guardian update pause -n redis redis`"]),
        ("update: {strategy: guarded}", "redis:8", 3, &all, vec![]),
        ("update: {strategy: guarded, approval: true}", "redis:7", 3, &all, vec![]),
        ("members: true", "redis:8", 2, &all, vec![]),
    ];
    for (text, image, ready, spec, expected) in cases {
        let warnings = ask(&changed(image, ready, spec), &facts(Some(&policy(text)))).warnings.join("\n");
        assert_eq!(warnings.is_empty(), expected.is_empty(), "{text}: {warnings}");
        assert!(expected.iter().all(|words| warnings.contains(words)), "{text}: {warnings}");
    }
}

#[test]
fn what_is_unknown_is_asked_and_without_an_answer_the_pod_goes() {
    type Forget = fn(&mut ClusterFacts);
    let cases: [(Forget, Question); 2] =
        [(|s| s.sets.clear(), Question::Set("redis".to_owned())), (|s| s.controller = None, Question::Controller)];
    for (forget, question) in cases {
        let mut facts = known();
        forget(&mut facts);
        let verdict = ask(&deletion(), &facts);
        assert_eq!((verdict.decision, verdict.question), (Decision::Allowed, Some(question)));
    }
}

/// The API server defaults the partition only together with the type.
#[test]
fn a_rolling_update_without_a_partition_gets_one_if_the_guardian_carries_it_out() {
    let image = |image: &str| json!({"spec": {"containers": [{"name": "redis", "image": image}]}});
    let cases = [
        (json!({"type": "RollingUpdate"}), "{strategy: guarded}", true),
        (json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}), "{strategy: guarded}", false),
        (json!({"type": "OnDelete"}), "{strategy: guarded}", false),
        (json!({"type": "RollingUpdate"}), "", false),
    ];
    for (strategy, update, expected) in cases {
        let policy = policy(&if update.is_empty() { "members: true".to_owned() } else { format!("update: {update}") });
        let mut new = super::set(&image("redis:8"));
        new["spec"]["updateStrategy"] = strategy.clone();
        let verdict = super::ask(&super::body("CREATE", &new.to_string(), "null"), &facts(Some(&policy)), "guardian:1");
        let after = super::patched(&new, &verdict);
        let wanted = if expected { json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}) } else { strategy };
        assert_eq!(after["spec"]["updateStrategy"], wanted, "{update}");
        assert_eq!(verdict.changes.contains(&"updateStrategy"), expected);
    }
}

/// `kubectl apply`, Helm and server-side apply change only the type.
#[test]
fn a_partition_that_was_added_does_not_keep_its_owner_from_changing_to_on_delete() {
    let known = facts(Some(&policy("update: {strategy: guarded}")));
    let mut old = super::set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis:8"}]}}));
    old["spec"]["updateStrategy"] = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
    let mut new = old.clone();
    new["spec"]["updateStrategy"]["type"] = json!("OnDelete");
    let verdict = super::ask(&super::body("UPDATE", &new.to_string(), &old.to_string()), &known, "guardian:1");
    let after = super::patched(&new, &verdict);
    assert_eq!(after["spec"]["updateStrategy"], json!({"type": "OnDelete"}));
}
