//! A built-in policy and a StatefulSet that it does not fit.

use std::sync::Arc;

use guardian_objects::StatefulSet;
use guardian_policy::Policy;
use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::guard_status::{self, State};
use crate::{ClusterFacts, Reason, Verdict};

fn running(container: &Value) -> Value {
    set(&json!({"metadata": {"labels": {"app": "redis"}}, "spec": {"containers": [container]}}))
}

fn redis(tag: &str) -> Value {
    running(&json!({"name": "server", "image": format!("redis:{tag}")}))
}

fn create(object: &Value, facts: &ClusterFacts) -> Verdict {
    ask(&body("CREATE", &object.to_string(), "null"), facts, "guardian:1")
}

/// The StatefulSet after an update, and the warnings.
fn update(old: &Value, new: &Value, facts: &ClusterFacts) -> (Value, Vec<String>) {
    let verdict = ask(&body("UPDATE", &new.to_string(), &old.to_string()), facts, "guardian:1");
    (patched(new, &verdict), verdict.warnings)
}

fn with_image(set: &Value, image: &str) -> Value {
    let mut set = set.clone();
    set["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
    set
}

fn guarded_by(set: &Value) -> Option<(String, String)> {
    guard_status::record(StatefulSet::from_json_ref(set)).map(|record| (record.policy, record.revision))
}

#[test]
fn a_built_in_policy_is_not_written_into_another_database() {
    let facts = facts(Some(&policy("from: mysql")));
    let verdict = create(&redis("7"), &facts);
    assert!(verdict.reason == Reason::NotApplicable && verdict.patch.is_empty(), "{verdict:?}");
    let why = "not guarded: policy redis-policy is for MySQL or MariaDB, but this StatefulSet runs Redis or Valkey: correct its selector";
    assert_eq!(verdict.warnings[0], why);
    let status =
        guard_status::of_stored(&StatefulSet::from_json(redis("7")), "redis", &facts, &super::settings("guardian:1")).unwrap();
    assert_eq!((status.state, status.because().as_str()), (State::NotApplicable, why));
}

#[test]
fn only_evidence_of_another_database_keeps_the_policy_out() {
    let facts = facts(Some(&policy("from: mysql")));
    for (container, is_written) in [
        (json!({"name": "server", "image": "registry.example/team/storage:1"}), true),
        (json!({"name": "server", "image": "registry.example/redis/storage:1"}), true),
        (json!({"name": "server", "image": "vault:1", "ports": [{"containerPort": 3306}]}), true),
        (json!({"name": "mysql", "image": "vault:1"}), true),
        (json!({"name": "server", "image": "storage:1", "ports": [{"containerPort": 6379}]}), true),
        (json!({"name": "server", "image": "storage:1", "command": ["sh", "-c", "exec valkey-server"]}), false),
        (json!({"name": "server", "image": "cassandra:5"}), false),
    ] {
        assert_eq!(create(&running(&container), &facts).reason == Reason::Injected, is_written, "{container}");
    }
    let own = super::facts(Some(&policy("hooks: {preStop: {command: [mysqladmin, shutdown]}}")));
    assert_eq!(create(&redis("7"), &own).reason, Reason::Injected, "a policy of the user's own is for any database");
}

/// An earlier guardian wrote each policy into each StatefulSet.
#[test]
fn a_guarded_set_neither_restarts_nor_loses_its_hooks() {
    let facts = facts(Some(&policy("from: mysql")));
    let stored = with_image(
        &patched(&with_image(&redis("7"), "unknown"), &create(&with_image(&redis("7"), "unknown"), &facts)),
        "redis:7",
    );
    assert!(guarded_by(&stored).is_some());
    let (applied_again, _) = update(&stored, &redis("7"), &facts);
    assert_eq!(applied_again["spec"]["template"], stored["spec"]["template"]);
    for new in [with_image(&stored, "redis:8"), redis("8")] {
        let (after, warnings) = update(&stored, &new, &facts);
        assert_eq!(guarded_by(&after), guarded_by(&stored));
        assert!(warnings[0].starts_with("the hooks in the pods stay, but policy redis-policy is for MySQL"), "{warnings:?}");
    }
}

#[test]
fn a_policy_for_another_database_does_not_replace_the_hooks_of_the_right_one() {
    let right = facts(Some(&policy("from: redis")));
    let stored = patched(&redis("7"), &create(&redis("7"), &right));

    let mut both = right.clone();
    let first_by_name = Policy { name: "orders".to_owned(), ..policy("from: mysql") };
    both.policies.get_mut("redis").unwrap().insert("orders".to_owned(), Arc::new(first_by_name));
    assert_eq!(guarded_by(&update(&stored, &redis("8"), &both).0), guarded_by(&stored));

    let (edited, new) = (facts(Some(&policy("from: mysql"))), with_image(&stored, "redis:8"));
    assert_eq!(update(&stored, &new, &edited).0["spec"]["template"], new["spec"]["template"]);
}

#[test]
fn an_error_of_lint_is_a_warning_without_the_advice() {
    let facts = facts(Some(&policy("from: redis")));
    let sharded = running(&json!({"name": "server", "image": "redis:7", "args": ["--cluster-enabled", "yes"]}));
    let verdict = create(&sharded, &facts);
    let warning = "`guardian lint` reports engine-conflict: redis does not fit StatefulSet redis, because it runs in cluster mode (Redis Cluster)";
    assert_eq!((verdict.reason, verdict.warnings), (Reason::Injected, vec![warning.to_owned()]));
    assert_eq!(create(&redis("7"), &facts).warnings, [""; 0]);
}
