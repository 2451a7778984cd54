//! A template that the data cannot follow is denied, and the way back to what last ran is not.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_hook::protocol::{Installed, SPEC_VARIABLE};
use guardian_ledger::{Exchange, ExchangeStage, Server, Side, State};
use guardian_objects::{PodTemplate, StatefulSet, names};
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Question, Reason, Review, Revision, StoredObject, Verdict, validate};

/// `17/a` is PostgreSQL 17 with its data in the folder `a`.
fn template(words: &str) -> Value {
    let (tag, folder) = words.split_once('/').unwrap();
    let (env, mounts) =
        (json!([{"name": "PGDATA", "value": format!("/srv/{folder}")}]), json!([{"name": "data", "mountPath": "/srv"}]));
    json!({"spec": {"containers": [{"name": "db", "image": format!("postgres:{tag}"), "env": env, "volumeMounts": mounts}]}})
}

/// A StatefulSet that has had these templates. The stored one has a star, and the last one with which its pod was ready an exclamation mark.
fn request(history: &str, new: &str, more: &Value) -> (Value, Vec<Revision>) {
    let plain = |word: &str| word.trim_end_matches(['*', '!']).to_owned();
    let marked = |mark| history.split(' ').find(|word| word.contains(mark)).map(plain);
    let (stored, current) = (marked('*').unwrap(), marked('!'));
    let ready = u8::from(current.as_ref() == Some(&stored));
    let status = json!({"readyReplicas": ready, "updatedReplicas": 1, "currentRevision": current.as_ref().unwrap_or(&stored), "updateRevision": stored});
    let set = |words| json!({"metadata": {"name": "db", "uid": "own"}, "spec": {"template": template(words)}, "status": status});
    let mut object = set(new);
    json_patch::merge(&mut object, more);
    let request = json!({
        "uid": "u", "namespace": "redis", "name": "db", "operation": "UPDATE", "object": object, "oldObject": set(&stored),
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"},
        "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
    });
    let revisions =
        history.split(' ').map(plain).map(|name| Revision { template: PodTemplate::from_json(template(&name)), name }).collect();
    (json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}), revisions)
}

fn verdict(history: &str, new: &str, more: &Value, change: impl Fn(&mut ClusterFacts)) -> Verdict {
    let (body, revisions) = request(history, new, more);
    let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
    let mut facts = ClusterFacts { namespaces, revisions: Some(revisions), ..facts(Some(&policy(""))) };
    change(&mut facts);
    validate(&Review::parse(&body.to_string()).unwrap(), &facts, NOW)
}

fn is_denied(history: &str, new: &str, more: &Value) -> bool {
    verdict(history, new, more, |_| ()).reason == Reason::DataCannotFollow
}

#[test]
fn the_denial_names_the_way_on_and_makes_no_tool_recreate_the_set() {
    let Decision::Denied { code, message } = verdict("17/a!*", "18.1/a", &json!({}), |_| ()).decision else { panic!("allowed") };
    assert!(message.contains("annotate statefulset db --overwrite stateful-guardian.io/allow-data-change=18.1"), "{message}");
    assert!(code == 403 && !message.contains("immutable"));
    let in_git = json!({"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/name": "shop"}}});
    let Decision::Denied { message, .. } = verdict("17/a!*", "18.1/a", &in_git, |_| ()).decision else { panic!("allowed") };
    assert!(message.contains("Revert the change in Git") && !message.contains("kubectl"), "{message}");
}

#[test]
fn a_migration_admits_its_release_for_a_time_and_then_refuses_the_old_one() {
    let claims = json!([{"metadata": {"name": "data"}}]);
    let side = |words| {
        let set = json!({"metadata": {"name": "db"}, "spec": {"template": template(words), "volumeClaimTemplates": claims}});
        Side { sets: vec![crate::layout::set_layout(&StatefulSet::from_json(set), "db")], ..Side::default() }
    };
    let waiting =
        Exchange { old: side("15/a"), new: side("17/b"), until: NOW + SignedDuration::from_mins(1), ..Exchange::default() };
    let (expired, done) =
        (Exchange { until: NOW, ..waiting.clone() }, Exchange { opened: Some(NOW), ..waiting.at(ExchangeStage::Done, NOW) });
    for (exchange, history, new, refusal) in [
        (&waiting, "15/a!*", "17/b", ""),
        (&waiting, "15/a!*", "18/b", "admits only a StatefulSet db with image postgres:17"),
        (&expired, "15/a!*", "17/b", "guardian migrate continue"),
        (&waiting.at(ExchangeStage::Swapped, NOW), "15/a! 17/b*", "15/a", ""),
        (&done, "15/a 17/b!*", "15/a", "guardian migrate undo -n redis db"),
        (&done, "15/a 17/b!*", "17.6/b", ""),
    ] {
        let ledger = Arc::new(State { exchanges: vec![exchange.clone()], ..State::new("own") });
        let said = match verdict(history, new, &json!({"spec": {"volumeClaimTemplates": claims}}), |facts| {
            facts.ledger = Some(ledger.clone());
        })
        .decision
        {
            Decision::Denied { message, .. } => message,
            _ => String::new(),
        };
        assert!(said.contains(refusal) && said.is_empty() == refusal.is_empty(), "{history} to {new}: {said}");
    }
}

#[test]
fn a_return_to_what_last_ran_on_the_data_is_allowed() {
    for (history, new, is_expected) in [
        ("17/a!*", "17.6/a", false),
        ("17/a!*", "17/b", true),
        // The wrong template has never been ready.
        ("17/a! 18/a*", "17.6/a", false),
        ("17/a! 18/a*", "16/a", true),
        ("17/a! 17/b*", "17/a", false),
        // It has started empty beside the old data.
        ("17/a 18/b!*", "17/a", false),
        ("16/a 17/a 18/b 18.1/b!*", "17/a", false),
        ("16/a 17/a 18/b!*", "16/a", true),
        ("17/a!* 18/b", "18/b", true),
        // The data was upgraded in its place.
        ("17/a 18/a!*", "17/a", true),
    ] {
        assert_eq!(is_denied(history, new, &json!({})), is_expected, "{history} to {new}");
    }
}

#[test]
fn a_set_whose_pod_is_not_ready_with_its_only_template_is_only_warned() {
    let verdict = verdict("18/a*", "17/a", &json!({}), |_| ());
    assert!(verdict.decision == Decision::Allowed && verdict.warnings[0].contains("PostgreSQL 17 cannot open"), "{verdict:?}");
}

#[test]
fn the_annotation_allows_one_tag_and_a_hold_everything() {
    let annotated = |key: &str, value: &str| json!({"metadata": {"annotations": {key: value}}});
    let allowed = annotated(names::ALLOW_DATA_CHANGE, "18.1");
    assert!(!is_denied("17/a!*", "18.1/b", &allowed) && is_denied("17/a!*", "19/a", &allowed));
    assert!(!is_denied("17/a!*", "18.1/a", &json!({"spec": {"template": allowed}})));
    assert!(!is_denied("17/a!*", "18/a", &annotated(names::HOLD, "upgrade")));
}

#[test]
fn only_a_denial_asks_for_the_earlier_templates_and_a_set_without_a_policy_is_left_alone() {
    let question = |new| verdict("17/a!*", new, &json!({}), |facts| facts.revisions = None).question;
    assert_eq!((question("18/a"), question("17.6/a")), (Some(Question::Revisions), None));
    assert_eq!(verdict("17/a!*", "18/a", &json!({}), |facts| facts.policies.clear()).decision, Decision::Allowed);
}

#[test]
fn the_answer_in_its_own_ledger_decides_where_the_tag_cannot() {
    let with_ledger = |owner: Option<&str>, more: &Value| {
        verdict("latest/a!*", "18/a", more, |known| {
            known.policies = facts(Some(&policy("inspect: {command: [inspect]}"))).policies;
            known.ledger = owner.map(|owner| {
                let mut state = State { set_uid: owner.to_owned(), ..State::default() };
                state.inspection.server = Some(Server { version: Some("PostgreSQL 17.6".to_owned()), ..Server::default() });
                Arc::new(state)
            });
        })
    };
    assert_eq!(with_ledger(Some("own"), &json!({})).reason, Reason::DataCannotFollow);
    for (owner, question) in [(Some("earlier"), None), (None, Some(Question::Ledger("db".to_owned())))] {
        let verdict = with_ledger(owner, &json!({}));
        assert!(verdict.decision == Decision::Allowed && verdict.warnings[0].starts_with("not checked: "), "{verdict:?}");
        assert_eq!(verdict.question, question);
    }
}

#[test]
fn a_cache_may_start_empty_but_gets_no_server_that_cannot_start() {
    let of_cache =
        |new| verdict("17/a!*", new, &json!({}), |known| known.policies = facts(Some(&policy("cache: true"))).policies);
    assert_eq!((of_cache("17/b").decision, of_cache("18/a").reason), (Decision::Allowed, Reason::DataCannotFollow));
}

#[test]
fn an_upgrade_without_a_way_back_is_admitted_with_the_last_backup() {
    let (body, _) = request("10.11/a!*", "11.8/a", &json!({}));
    let body = body.to_string().replace("postgres:", "mariadb:").replace("PGDATA", "TZ");
    let warnings = |last_good| {
        let mut ledger = State::new("own");
        ledger.content.last_good = last_good;
        let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
        let facts = ClusterFacts { namespaces, ledger: Some(Arc::new(ledger)), ..facts(Some(&policy(""))) };
        let verdict = validate(&Review::parse(&body).unwrap(), &facts, NOW);
        assert_eq!(verdict.reason, Reason::NothingToGuard);
        verdict.warnings.concat()
    };
    let said = warnings(Some(guardian_ledger::GoodBackup { id: "0844676b".to_owned(), time: NOW }));
    assert!(
        said.contains(
            "no way back: MariaDB 10.11 cannot open the data once MariaDB 11.8 has started. The last backup is 0844676b"
        ),
        "{said}"
    );
    assert!(warnings(None).ends_with("knows no backup"));
}

#[test]
fn the_annotation_allows_one_change_and_the_refusal_names_the_value_for_another() {
    let known = ClusterFacts {
        namespaces: [("redis".to_owned(), StoredObject::default())].into(),
        ..facts(Some(&policy("from: postgres-basic")))
    };
    let apply = |stored: &Value, words: &str, value: &str| {
        let (mut body, _) = request("17/a!*", words, &json!({"metadata": {"annotations": {(names::ALLOW_DATA_CHANGE): value}}}));
        body["request"]["oldObject"]["spec"]["template"] = stored.clone();
        let set = super::patched(&body["request"]["object"], &super::ask(&body.to_string(), &known, "guardian:1"));
        body["request"]["object"] = set.clone();
        (set["spec"]["template"].clone(), validate(&Review::parse(&body.to_string()).unwrap(), &known, NOW).decision)
    };
    let skips_check = |template: &Value| {
        let variables = guardian_test_json::list(template, "/spec/initContainers/0/env");
        let spec = variables.iter().find(|variable| variable["name"] == SPEC_VARIABLE).unwrap()["value"].as_str().unwrap();
        Installed::decode(spec.as_bytes()).unwrap().hooks["init"].env[names::ALLOW_DATA_CHANGE_VARIABLE] == "true"
    };
    let (first, decision) = apply(&template("17/a"), "18/b", "18");
    assert!(decision == Decision::Allowed && skips_check(&first));
    let (second, decision) = apply(&first, "18/c", "18");
    assert!(matches!(&decision, Decision::Denied { message, .. } if message.contains("allow-data-change=18/2")), "{decision:?}");
    assert!(!skips_check(&second));
    let (third, decision) = apply(&first, "18/c", "18/2");
    assert!(decision == Decision::Allowed && skips_check(&third));
}
