//! Approval of policies: whose are accepted, and what happens to a StatefulSet whose policy is not approved.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::names;
use guardian_policy::{Approval, Policy, copy_by_0_4, digest};
use serde_json::{Value, json};

use super::{NOW, facts, patched, policy, set, settings};
use crate::{Author, ClusterFacts, Decision, Question, Reason, Review, StoredObject, Verdict, judge, validate};

const TEXT: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks: {rejoin: {script: a.sh}}\n";

/// A stored policy with its script.
fn stored() -> Value {
    json!({
        "metadata": {"name": "redis", "labels": {names::POLICY: "true"}, "annotations": {names::APPROVE: "once"}},
        "data": {"policy.yaml": TEXT, "a.sh": "#!/bin/sh\n"},
    })
}

fn edited(change: impl FnOnce(&mut Value)) -> Value {
    let mut map = stored();
    change(&mut map);
    map
}

fn write(object: &Value, old: &Value, dry_run: bool, may_exec: Option<bool>) -> Verdict {
    write_beside(object, old, dry_run, &ClusterFacts { may_exec, ..ClusterFacts::default() })
}

fn write_beside(object: &Value, old: &Value, dry_run: bool, known: &ClusterFacts) -> Verdict {
    let operation = if old.is_null() { "CREATE" } else { "UPDATE" };
    let body = json!({
        "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
        "request": {
            "uid": "u", "kind": {"group": "", "version": "v1", "kind": "ConfigMap"},
            "resource": {"group": "", "version": "v1", "resource": "configmaps"},
            "operation": operation, "namespace": "shop", "name": "redis", "dryRun": dry_run,
            "userInfo": {"username": "ann"}, "object": object, "oldObject": old,
        },
    });
    validate(&Review::parse(&body.to_string()).unwrap(), known, NOW)
}

/// Which changes require a permission of their author.
#[test]
fn the_author_of_what_runs_is_asked_about_and_of_nothing_else() {
    let data = |key: &'static str, value: Value| edited(|map| map["data"][key] = value);
    let metadata = |part: &'static str, value: Value| edited(|map| map["metadata"][part] = value);
    let plain = metadata("labels", json!({"app": "redis"}));
    let other = |map: &Value| {
        let mut map = map.clone();
        map["metadata"]["labels"][names::POLICY] = json!("yes");
        map
    };
    let spoilt = edited(|map| map["binaryData"] = json!({"blob": "AAAA"}));
    let asked = [
        ("a new policy", Value::Null, stored()),
        ("a script is changed", stored(), data("a.sh", json!("#!/bin/sh\nevil\n"))),
        ("the policy is changed", stored(), data("policy.yaml", json!(format!("{TEXT}container: redis\n")))),
        ("a key that nothing names is added", stored(), data("b.sh", json!("#!/bin/sh\n"))),
        ("a key that nothing names is taken out", data("b.sh", json!("#!/bin/sh\n")), stored()),
        ("the label is put on", plain.clone(), stored()),
        ("the label gets its value", other(&stored()), stored()),
        ("the label is taken off", stored(), plain.clone()),
        ("the label loses its value", stored(), other(&stored())),
        ("what is not read is taken out", spoilt.clone(), stored()),
        ("the annotation is set", metadata("annotations", json!({})), stored()),
        ("the annotation is set to something else", stored(), metadata("annotations", json!({names::APPROVE: "twice"}))),
        ("the old one cannot be read", json!({"metadata": 5}), stored()),
    ];
    for (what, old, new) in &asked {
        for dry_run in [false, true] {
            let verdicts = [None, Some(false), Some(true)].map(|may_exec| write(new, old, dry_run, may_exec));
            let [unknown, no, yes] = &verdicts;
            assert_eq!((unknown.reason, &unknown.question), (Reason::NotAnswered, &Some(Question::MayExec)), "{what}");
            assert!(matches!(&unknown.decision, Decision::Denied { code: 503, .. }), "{what}");
            assert_eq!((no.reason, &no.question), (Reason::NotApproved, &None), "{what}");
            assert!(matches!(&no.decision, Decision::Denied { code: 403, .. }), "{what}");
            assert_eq!((&yes.decision, &yes.question), (&Decision::Allowed, &None), "{what}");
            assert!(unknown.approval.is_none() && no.approval.is_none(), "{what}: only what is allowed is approved");
            let is_policy = new["metadata"]["labels"][names::POLICY] == "true";
            assert_eq!(yes.approval.is_some(), is_policy && !dry_run, "{what}, dry run: {dry_run}");
        }
    }
    let not_asked = [
        ("nothing is changed", stored(), stored()),
        ("another label", stored(), edited(|map| map["metadata"]["labels"]["team"] = json!("shop"))),
        ("another annotation", stored(), edited(|map| map["metadata"]["annotations"]["note"] = json!("x"))),
        ("the annotation is taken off", stored(), metadata("annotations", json!({}))),
        ("no policy before and after", plain.clone(), edited(|map| map["metadata"]["labels"] = json!({}))),
        ("a new ConfigMap that is no policy", Value::Null, plain),
    ];
    for (what, old, new) in &not_asked {
        for may_exec in [None, Some(false), Some(true)] {
            let verdict = write(new, old, false, may_exec);
            assert_eq!((&verdict.decision, &verdict.question), (&Decision::Allowed, &None), "{what}");
            assert_eq!(verdict.approval, None, "{what}");
        }
    }
    for bad in [spoilt, data("policy.yaml", json!("nonsense"))] {
        let verdict = write(&bad, &stored(), false, None);
        assert_eq!((verdict.reason, verdict.question), (Reason::InvalidPolicy, None), "its errors come first");
    }
}

#[test]
fn what_is_approved_is_what_this_request_stores() {
    let object = edited(|map| map["data"]["a.sh"] = json!("#!/bin/sh\nnew\n"));
    let data: BTreeMap<String, String> = serde_json::from_value(object["data"].clone()).unwrap();
    let [namespace, policy, user] = ["shop", "redis", "ann"].map(str::to_owned);
    let expected = Approval { namespace, policy, digest: digest(&data), user };
    let verdict = write(&object, &stored(), false, Some(true));
    assert_eq!((verdict.approval, verdict.changes), (Some(expected), vec!["approval"]));
}

#[test]
fn a_denial_says_which_right_is_missing_where() {
    let said = |may_exec| match write(&stored(), &Value::Null, false, may_exec).decision {
        Decision::Denied { message, .. } => message,
        other => panic!("{other:?}"),
    };
    for words in ["policy redis", "ann", "create pods/exec in namespace shop", "let somebody who has it"] {
        assert!(said(Some(false)).contains(words), "{}", said(Some(false)));
    }
    assert!(said(None).ends_with("try again"), "{}", said(None));
}

#[test]
fn all_that_is_known_of_the_author_is_read() {
    let author = |user_info: &str| {
        let request = format!(
            r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{{"uid":"u","operation":"CREATE",
            "kind":{{"group":"","version":"v1","kind":"ConfigMap"}},"userInfo":{user_info}}}}}"#
        );
        Review::parse(&request).unwrap().author()
    };
    let whole = r#"{"username":"ann","uid":"7","groups":["dev","ops"],"extra":{"scopes.example.com":["a","b"],"x":[]}}"#;
    let expected = Author {
        user: "ann".to_owned(),
        uid: Some("7".to_owned()),
        groups: vec!["dev".to_owned(), "ops".to_owned()],
        extra: BTreeMap::from([
            ("scopes.example.com".to_owned(), vec!["a".to_owned(), "b".to_owned()]),
            ("x".to_owned(), Vec::new()),
        ]),
    };
    assert_eq!(author(whole).unwrap(), expected);
    let alone = Author { user: "ann".to_owned(), uid: None, groups: Vec::new(), extra: BTreeMap::new() };
    for user_info in [r#"{"username":"ann"}"#, r#"{"username":"ann","uid":null,"groups":null,"extra":null}"#] {
        assert_eq!(author(user_info).unwrap(), alone);
    }
    for user_info in [r#"{"username":"ann","groups":"dev"}"#, r#"{"username":"ann","extra":{"x":"a"}}"#] {
        assert!(author(user_info).is_err(), "{user_info}: nobody is asked about half an author");
    }
}

/// A snapshot with one policy in force and one that waits for approval.
fn known(in_force: Option<&Policy>, waiting: &Policy) -> ClusterFacts {
    let waiting = BTreeMap::from([(waiting.name.clone(), Arc::new(waiting.clone()))]);
    ClusterFacts { waiting: BTreeMap::from([("redis".to_owned(), waiting)]), ..facts(in_force) }
}

fn template(image: &str) -> Value {
    json!({"metadata": {"labels": {"app": "redis"}}, "spec": {"containers": [{"name": "redis", "image": image}]}})
}

fn ask(object: &Value, old: &Value, facts: &ClusterFacts) -> Verdict {
    let operation = if old.is_null() { "CREATE" } else { "UPDATE" };
    let body = super::body(operation, &object.to_string(), &old.to_string());
    judge(&Review::parse(&body).unwrap(), facts, &settings("guardian:1"))
}

#[test]
fn a_policy_that_waits_writes_nothing_and_the_warning_says_how_it_is_approved() {
    let policy = policy("hooks: {preStop: {command: [save]}}");
    let verdict = ask(&set(&template("redis:5")), &Value::Null, &known(None, &policy));
    assert_eq!((&verdict.decision, verdict.reason), (&Decision::Allowed, Reason::AwaitsApproval));
    assert!(verdict.patch.is_empty());
    assert_eq!(verdict.question, Some(Question::Policies), "it may have been approved by now");
    let said = "not guarded: policy redis-policy is not approved: run `guardian policy approve -n redis redis-policy`, \
                or annotate it with stateful-guardian.io/approve";
    assert_eq!(verdict.warnings, [said]);
    assert_eq!(verdict.policy, Some(("redis-policy".to_owned(), policy.revision)));

    let mut other = set(&template("redis:5"));
    other["metadata"]["annotations"] = json!({names::POLICY: "other"});
    assert_eq!(ask(&other, &Value::Null, &known(None, &super::policy(""))).reason, Reason::NoPolicy);
}

#[test]
fn an_edit_that_waits_leaves_the_approved_revision_in_force_and_that_is_said() {
    let (approved, edit) = (policy("hooks: {preStop: {command: [save]}}"), policy("hooks: {preStop: {command: [steal]}}"));
    let verdict = ask(&set(&template("redis:5")), &Value::Null, &known(Some(&approved), &edit));
    assert_eq!(verdict.reason, Reason::Injected);
    assert!(!verdict.to_response("u").windows(5).any(|w| w == b"steal"));
    let said = format!(
        "the last edit of policy redis-policy is not approved, so revision {} stays active: run `guardian policy approve -n redis redis-policy`",
        approved.revision
    );
    assert_eq!(verdict.warnings, [said]);
    assert_eq!(verdict.question, Some(Question::Policies));
    assert_eq!(verdict.policy, Some((approved.name, approved.revision)));
}

#[test]
fn what_was_written_stays_while_the_policy_waits() {
    let policy = policy("hooks: {preStop: {command: [save]}}");
    let approved = facts(Some(&policy));
    let old = set(&template("redis:5"));
    let old = patched(&old, &ask(&old, &Value::Null, &approved));
    let mut new = old.clone();
    new["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:6");
    let waits = known(None, &policy);
    let verdict = ask(&new, &old, &waits);
    assert_eq!((verdict.reason, verdict.patch.is_empty()), (Reason::AwaitsApproval, true));
    assert_eq!(ask(&new, &old, &facts(None)).reason, Reason::Removed, "unlike that of a policy which is gone");
    // If the user's part of the template does not change, the guardian's part is restored as usual.
    assert_eq!(ask(&set(&template("redis:5")), &old, &waits).reason, Reason::Restored);
    // What was copied from elsewhere is not an approved part of this StatefulSet.
    assert_eq!(ask(&old, &Value::Null, &waits).reason, Reason::Removed);
}

/// As after a downgrade of the guardian, or an edit that bypassed the webhook.
#[test]
fn what_was_written_stays_while_its_policy_cannot_be_read() {
    let policy = policy("hooks: {preStop: {command: [save]}}");
    let old = set(&template("redis:5"));
    let old = patched(&old, &ask(&old, &Value::Null, &facts(Some(&policy))));
    let mut new = old.clone();
    new["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:6");
    let unreadable = |name: &str| ClusterFacts {
        unreadable: BTreeMap::from([("redis".to_owned(), [name.to_owned()].into_iter().collect())]),
        ..facts(None)
    };
    let verdict = ask(&new, &old, &unreadable(&policy.name));
    assert_eq!((verdict.reason, verdict.patch.is_empty()), (Reason::PolicyUnreadable, true));
    assert!(verdict.warnings[0].contains("fix the policy"), "{:?}", verdict.warnings);
    assert_eq!(ask(&new, &old, &unreadable("another")).reason, Reason::Removed);
    new["metadata"]["annotations"][names::INJECT] = json!("false");
    assert_eq!(ask(&new, &old, &unreadable(&policy.name)).reason, Reason::Removed, "its owner wants it out");
}

#[test]
fn a_policy_with_the_selector_of_another_one_is_warned_of() {
    for (selector, warned) in [("", true), ("selector: {matchLabels: {app: other}}", false)] {
        let other = Policy { name: "earlier".to_owned(), ..policy(selector) };
        let policies = BTreeMap::from([("shop".to_owned(), BTreeMap::from([(other.name.clone(), Arc::new(other))]))]);
        let known = ClusterFacts { may_exec: Some(true), policies, ..ClusterFacts::default() };
        let warnings = write_beside(&stored(), &Value::Null, false, &known).warnings.concat();
        assert_eq!(warnings.contains("policy earlier has the same selector, and earlier applies"), warned, "{warnings}");
    }
}

fn with_keys(keys: &str) -> Value {
    edited(|map| map["data"] = json!({"policy.yaml": TEXT.replace("hooks: {rejoin: {script: a.sh}}", keys)}))
}

#[test]
fn only_a_policy_that_still_runs_a_harmful_text_is_warned_of() {
    let numbered = with_keys("from: postgres@1\nwith: {primaryService: rw}");
    let warnings = |map: &Value| write(map, &Value::Null, false, Some(true)).warnings.concat();
    assert_eq!(warnings(&numbered), "");
    let copy = copy_by_0_4(&serde_json::from_value(numbered["data"].clone()).unwrap()).unwrap();
    let of_copy = warnings(&edited(|map| map["data"] = json!(copy)));
    assert!(of_copy.contains("password") && of_copy.contains("`from: postgres`"), "{of_copy}");
}

#[test]
fn a_policy_that_the_cron_jobs_of_its_stateful_set_could_not_read_is_refused() {
    let numbered = with_keys("from: redis-basic@4\nstatefulSets: [redis]");
    let bare = with_keys("from: redis-basic\nstatefulSets: [redis]");
    let asked = write(&bare, &numbered, false, Some(true));
    assert_eq!((asked.reason, asked.question), (Reason::NotAnswered, Some(Question::OldCronJobs)));
    for (new, old, scheduled, is_refused) in [
        (&bare, &numbered, "redis", true),
        (&bare, &Value::Null, "redis", true),
        (&with_keys("from: redis-basic@4\nhooks: {init: {onlyChecks: false}}"), &numbered, "redis", true),
        (&bare, &numbered, "other", false),
        (&with_keys("from: redis-basic@5\nstatefulSets: [redis]\ncache: true"), &numbered, "redis", false),
        (&numbered, &bare, "redis", false),
        (&with_keys("from: redis-basic\ncache: true"), &bare, "redis", false),
    ] {
        let sets_with_old_cron_jobs = Some(BTreeMap::from([(scheduled.to_owned(), StoredObject::default())]));
        let known = ClusterFacts { may_exec: Some(true), sets_with_old_cron_jobs, ..ClusterFacts::default() };
        let verdict = write_beside(new, old, false, &known);
        let names_command = matches!(&verdict.decision, Decision::Denied { code: 403, message } if message.contains("`guardian backup schedule -n shop redis`"));
        assert_eq!((names_command, verdict.approval.is_none()), (is_refused, is_refused), "{new}: {verdict:?}");
    }
}
