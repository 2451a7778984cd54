//! An eviction waits only if there is a role to hand over, and never for long.

use std::collections::BTreeMap;

use guardian_objects::names;
use guardian_policy::HAND_OVER;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Pod, Question, Reason, Review, Setback, StoredObject, Verdict, Wait, unrecorded, validate};

/// The Lease of the hand-over.
const LEASE: &str = "evict-pod-uid";
const SWITCHOVER: &str = "role: {command: [role]}\nhooks: {switchover: {command: [move], target: \"role:primary\"}}\n";

/// The body of a call for the eviction of the pod `redis-0`.
fn body(object: &Value) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "redis-0", "operation": "CREATE", "object": object, "subResource": "eviction",
        "kind": {"group": "policy", "version": "v1", "kind": "Eviction"}, "resource": {"group": "", "version": "v1", "resource": "pods"},
    }})
}

pub(super) fn eviction() -> Value {
    body(&json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "redis-0", "namespace": "redis"}}))
}

pub(super) fn ask(body: &Value, facts: &ClusterFacts, now: Timestamp) -> Verdict {
    validate(&Review::parse(&body.to_string()).unwrap(), facts, now)
}

fn evicted(facts: &ClusterFacts) -> Verdict {
    ask(&eviction(), facts, NOW)
}

/// A snapshot in which the eviction waits: everything is known, and no hand-over has started.
fn waiting() -> ClusterFacts {
    let set = StoredObject { replicas: Some(2), ..StoredObject::default() };
    let mut known = facts(Some(&policy(SWITCHOVER)));
    known.sets = BTreeMap::from([("redis".to_owned(), BTreeMap::from([("redis".to_owned(), set)]))]);
    known.namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
    known.pods = BTreeMap::from([("redis".to_owned(), BTreeMap::from([("redis-0".to_owned(), primary())]))]);
    known.waits = BTreeMap::from([(LEASE.to_owned(), None)]);
    known
}

fn primary() -> Pod {
    let labels = [(names::GUARDED, "true"), (names::ROLE, "primary")];
    let labels = labels.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    Pod { uid: "pod-uid".to_owned(), labels, ready: true, set: Some("redis".to_owned()), ..Pod::default() }
}

fn begun(began: Timestamp) -> ClusterFacts {
    ClusterFacts { waits: BTreeMap::from([(LEASE.to_owned(), Some(began))]), ..waiting() }
}

fn pod(facts: &mut ClusterFacts) -> &mut Pod {
    facts.pods.get_mut("redis").and_then(|pods| pods.get_mut("redis-0")).unwrap()
}

fn set(facts: &mut ClusterFacts) -> &mut StoredObject {
    facts.sets.get_mut("redis").and_then(|sets| sets.get_mut("redis")).unwrap()
}

fn annotate(known: &mut StoredObject, key: &str, value: &str) {
    known.annotations.insert(key.to_owned(), value.to_owned());
}

/// A change to the snapshot that [`waiting`] returns.
type Change = fn(&mut ClusterFacts);

/// Each of these lets the pod go for its own reason, whatever else is true.
const CELLS: [(&str, Change, Reason); 22] = [
    ("of nobody", |s| pod(s).set = None, Reason::NotGuarded),
    ("not guarded", |s| drop(pod(s).labels.remove(names::GUARDED)), Reason::NotGuarded),
    ("guarded: false", |s| drop(pod(s).labels.insert(names::GUARDED.into(), "false".into())), Reason::NotGuarded),
    ("terminating", |s| pod(s).terminating = true, Reason::Terminating),
    ("not ready, or pending", |s| pod(s).ready = false, Reason::NotReady),
    ("without a role", |s| drop(pod(s).labels.remove(names::ROLE)), Reason::WithoutRole),
    ("with another role", |s| drop(pod(s).labels.insert(names::ROLE.into(), "replica".into())), Reason::WithoutRole),
    ("with an empty role", |s| drop(pod(s).labels.insert(names::ROLE.into(), String::new())), Reason::WithoutRole),
    ("of a terminating set", |s| set(s).terminating = true, Reason::Terminating),
    ("of a set that is out", |s| annotate(set(s), names::INJECT, "false"), Reason::NoPolicy),
    ("of a set that names no policy", |s| annotate(set(s), names::POLICY, "none"), Reason::NoPolicy),
    ("no policy is known", |s| s.policies.clear(), Reason::NoPolicy),
    ("no switchover", |s| s.policies = facts(Some(&policy("hooks: {preStop: {command: [a]}}"))).policies, Reason::NothingToGuard),
    ("no policy of use", |s| s.policies = facts(Some(&policy("selector: {matchLabels: {a: b}}"))).policies, Reason::NoPolicy),
    ("the only replica", |s| set(s).replicas = Some(1), Reason::OnlyReplica),
    ("no replica is asked for", |s| set(s).replicas = Some(0), Reason::OnlyReplica),
    ("replicas are left out", |s| set(s).replicas = None, Reason::OnlyReplica),
    ("the set is held", |s| annotate(set(s), names::HOLD, ""), Reason::Held),
    ("the namespace is held", |s| annotate(s.namespaces.get_mut("redis").unwrap(), names::HOLD, "incident"), Reason::Held),
    ("the namespace goes", |s| s.namespaces.get_mut("redis").unwrap().terminating = true, Reason::Terminating),
    ("long begun", |s| s.waits = begun(NOW - HAND_OVER).waits, Reason::HandOverExpired),
    ("begun in another age", |s| s.waits = begun(Timestamp::MAX).waits, Reason::HandOverExpired),
];

#[test]
fn a_pod_with_nothing_to_hand_over_goes_at_once() {
    for (what, change, reason) in CELLS {
        let mut facts = waiting();
        change(&mut facts);
        let verdict = evicted(&facts);
        assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, reason), "{what}");
        assert_eq!((verdict.question, verdict.wait), (None, None), "{what}");
        assert!(verdict.warnings.iter().all(|warning| warning.len() <= 200), "{what}");
    }
}

/// Two reasons to evict at once never make a pod wait, so no combination of states blocks a drain.
#[test]
fn no_two_changes_together_make_a_pod_wait_that_either_lets_go() {
    for (first, one, _) in CELLS {
        for (second, other, _) in CELLS {
            let mut facts = waiting();
            one(&mut facts);
            other(&mut facts);
            assert_eq!(evicted(&facts).decision, Decision::Allowed, "{first}, {second}");
        }
    }
}

#[test]
fn the_first_eviction_begins_the_hand_over_and_says_until_when_it_may_take() {
    let verdict = evicted(&waiting());
    let Decision::Denied { code: 429, message } = &verdict.decision else { panic!("{:?}", verdict.decision) };
    assert!(
        message.starts_with("pod redis-0 holds the role primary, so policy redis-policy runs a switchover first"),
        "{message}"
    );
    assert!(message.contains("from 2026-05-28T20:28:20Z on,"), "{message}");
    assert_eq!(verdict.reason, Reason::HandingOver);
    let expected = Wait { lease: LEASE.to_owned(), holder: "redis/redis-0".to_owned(), most: HAND_OVER, change: "hand-over" };
    assert_eq!(verdict.wait, Some(expected));
    let response: Value = serde_json::from_slice(&verdict.to_response("u")).unwrap();
    let status = &response["response"]["status"];
    assert_eq!((&status["reason"], &status["details"]["retryAfterSeconds"]), (&json!("TooManyRequests"), &json!(1)));
}

#[test]
fn a_hand_over_that_has_begun_is_waited_for_until_its_time_is_over() {
    let begun_before = |milliseconds: i64| begun(NOW - SignedDuration::from_millis(milliseconds));
    let cases = [
        (0, Some("20:28:20Z")),
        (1, Some("20:28:20Z")),
        (30_500, Some("20:27:50Z")),
        (99_999, Some("20:26:41Z")),
        (100_000, None),
        (100_001, None),
        (3_600_000, None),
        // Written by a replica whose clock is ahead.
        (-1, Some("20:28:20Z")),
        (-100_000, Some("20:28:20Z")),
        (-100_001, None),
        (-3_600_000, None),
    ];
    for (milliseconds, until) in cases {
        let verdict = evicted(&begun_before(milliseconds));
        assert_eq!(verdict.wait, None, "it has begun already");
        match (until, &verdict.decision) {
            (Some(until), Decision::Denied { code: 429, message }) => {
                assert!(message.contains(until), "{milliseconds}: {message}");
            }
            (None, Decision::Allowed) => assert_eq!(verdict.reason, Reason::HandOverExpired, "{milliseconds}"),
            (_, decision) => panic!("{milliseconds}: {decision:?}"),
        }
    }
}

/// Whatever time a Lease contains, a client that keeps retrying succeeds after at most twice [`HAND_OVER`].
#[test]
fn no_time_of_a_lease_holds_a_pod_for_longer_than_twice_the_hand_over() {
    let text = eviction().to_string();
    let review = Review::parse(&text).unwrap();
    let every_ten = |from: i64, to: i64| (from..=to).step_by(10).map(|seconds| NOW + SignedDuration::from_secs(seconds));
    for began in every_ten(-250, 250).chain([Timestamp::MIN, Timestamp::UNIX_EPOCH, Timestamp::MAX]) {
        let facts = begun(began);
        let waits = |now: &Timestamp| validate(&review, &facts, *now).decision != Decision::Allowed;
        let waited = every_ten(0, 600).filter(waits).count();
        assert!(waited <= 20, "{began}: {waited} times 10 s");
        assert!(![Timestamp::MIN, Timestamp::MAX].iter().filter(|end| **end != began).any(waits), "{began}");
    }
}

#[test]
fn what_is_not_known_is_asked_for_one_by_one_and_lets_the_pod_go_without_an_answer() {
    let forget: [(Change, Question, Reason); 4] = [
        (|s| s.pods.clear(), Question::Pod("redis-0".to_owned()), Reason::UnknownPod),
        (|s| s.sets.clear(), Question::Set("redis".to_owned()), Reason::UnknownSet),
        (|s| s.namespaces.clear(), Question::Namespace, Reason::HandOverUnknown),
        (|s| s.waits.clear(), Question::Wait(LEASE.to_owned()), Reason::HandOverUnknown),
    ];
    let mut facts = waiting();
    for (change, question, reason) in forget.into_iter().rev() {
        change(&mut facts);
        let verdict = evicted(&facts);
        assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, reason));
        assert_eq!((verdict.question, verdict.wait), (Some(question), None));
        assert!(verdict.warnings.iter().all(|warning| warning.starts_with("not waiting for a switchover: ")));
    }
}

#[test]
fn a_hand_over_that_cannot_be_written_down_lets_the_pod_go() {
    let verdict = unrecorded(evicted(&waiting()));
    assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, Reason::HandOverUnknown));
    assert_eq!((verdict.warnings.len(), verdict.wait), (1, None));
    assert!(verdict.policy.is_some());
}

/// Other requests for pods, and evictions of anything else, are not handled as evictions.
#[test]
fn what_is_not_the_creation_of_an_eviction_of_a_pod_is_not_ours() {
    let changes: [fn(&mut Value); 7] = [
        |r| r["operation"] = json!("CONNECT"),
        |r| r["operation"] = json!("DELETE"),
        |r| r["subResource"] = json!("exec"),
        |r| r["subResource"] = json!(""),
        |r| r["kind"] = json!({"group": "policy", "version": "v1beta1", "kind": "Eviction"}),
        |r| r["kind"] = json!({"group": "", "version": "v1", "kind": "Pod"}),
        |r| r["resource"] = json!({"group": "apps", "version": "v1", "resource": "pods"}),
    ];
    for change in changes {
        let mut body = eviction();
        change(&mut body["request"]);
        let verdict = ask(&body, &waiting(), NOW);
        assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, Reason::NotOurs), "{body}");
    }
}

/// Of the Eviction object, only the dry run matters.
#[test]
fn whatever_the_eviction_object_holds_only_a_dry_run_in_it_matters() {
    let objects = [
        (Value::Null, false),
        (json!(5), false),
        (json!({"metadata": {"name": "another", "labels": []}}), false),
        (json!({"deleteOptions": null}), false),
        (json!({"deleteOptions": {"dryRun": []}}), false),
        (json!({"deleteOptions": {"dryRun": ["All"]}}), true),
        (json!({"deleteOptions": {"dryRun": ["All"], "preconditions": {"uid": "x"}}}), true),
    ];
    for (object, dry) in objects {
        let text = body(&object).to_string();
        let review = Review::parse(&text).unwrap();
        assert_eq!(review.dry_run, dry, "{text}");
        assert_eq!(validate(&review, &waiting(), NOW).reason, Reason::HandingOver, "{text}");
    }
}

#[test]
fn what_became_of_an_attempt_is_read_from_the_lease() {
    let goes_on = |text| Setback::parse(text).map(|setback| (setback.goes_on, setback.why));
    assert_eq!(goes_on("Retrying: no answer: exit code 1"), Some((true, "no answer: exit code 1".to_owned())));
    assert_eq!(goes_on("Failed: no answer"), Some((false, "no answer".to_owned())));
    assert_eq!(goes_on("Failed"), None);
}
