//! What the commands show of policies whose approval is missing, or cannot be read.

use guardian_objects::names;
use guardian_testing::Fault;
use guardian_testing::sim::Resource;
use serde_json::{Value, json};

use super::{POLICY, World, set};

#[test]
fn a_policy_that_nobody_approved_is_shown_as_waiting() {
    let world = World::new();
    world.put("apps/v1", "statefulsets", "shop", "db", set("db"));
    world.approvals(&json!({}));
    let run = "run `guardian policy approve -n shop db-policy`";

    let status = world.json(&["status", "-o", "json"]);
    let shown = &status["sets"][0];
    assert_eq!((&shown["state"], &shown["pending"]), (&json!("AwaitsApproval"), &json!(false)), "{status:#}");
    assert_eq!((&shown["policy"], &shown["awaits"]["policy"]), (&Value::Null, &json!("db-policy")), "{status:#}");
    assert!(shown["because"].as_str().is_some_and(|because| because.contains(run)), "{status:#}");
    assert_eq!(status["problems"], json!([]));

    let told = world.guardian(&["explain", "db"]).stdout;
    for words in [run, "AwaitsApproval: ", "Once it is approved", "terminationGracePeriodSeconds: nothing -> 70"] {
        assert!(told.contains(words), "{words}: {told}");
    }
    assert_eq!(told.matches(run).count(), 1, "{told}");
    let explained = world.json(&["explain", "db", "-o", "json"]);
    assert_eq!(explained["sets"][0]["appliesAt"], "nextTemplateChangeOnceApproved");

    let checked = world.guardian(&["check"]).stdout;
    assert!(
        checked.contains("FAILED   policies shop: ") && checked.contains("run: guardian policy approve -n shop db-policy"),
        "{checked}"
    );
    world.policy(POLICY);
    assert!(world.guardian(&["check"]).stdout.contains("ok       policies shop: all are approved"));
    assert_eq!(world.json(&["status", "-o", "json"])["sets"][0]["state"], "Unguarded");
}

#[test]
fn where_the_approvals_cannot_be_read_every_policy_is_believed_and_that_is_said_once() {
    let world = World::new();
    world.put("apps/v1", "statefulsets", "shop", "db", set("db"));
    world.put("v1", "namespaces", "", "other", json!({"metadata": {"labels": {(names::ENABLED): "true"}}}));
    world.approvals(&json!({}));
    let words = "all policies are assumed to be approved";
    let status = world.json(&["status", "-A", "--installation", "elsewhere", "-o", "json"]);
    assert_eq!(status["sets"][0]["state"], "Unguarded", "{status:#}");
    let problems = status["problems"].as_array().expect("problems");
    assert!(matches!(problems.as_slice(), [Value::String(only)] if only.contains(words)), "{status:#}");
    // The ConfigMap does not exist; from here on, it may not be read.
    world.api.fail_next("GET configmaps", Fault::Status(403));
    let explained = world.json(&["explain", "db", "-o", "json"]);
    assert_eq!(explained["sets"][0]["appliesAt"], "nextTemplateChange");
    assert!(explained["sets"][0]["problems"].to_string().contains(words), "{explained:#}");
    let checked = world.guardian(&["check", "--installation", "elsewhere"]).stdout;
    assert!(checked.contains("skipped  policies: ") && checked.matches(words).count() == 1, "{checked}");
}

/// Without the ConfigMap, nothing is approved, so nothing may be called guarded.
#[test]
fn where_the_approvals_are_lost_no_set_is_called_guarded() {
    let world = World::new();
    world.guarded("db");
    world.part("guardian-webhook", 2);
    world.part("guardian-controller", 2);
    assert_eq!(world.json(&["status", "-o", "json"])["sets"][0]["state"], "Guarded");
    let key = Resource::new("v1", "configmaps").named("stateful-guardian", names::APPROVALS);
    world.api.world(|world| world.delete(&key)).expect("it was there");
    let status = world.json(&["status", "-o", "json"]);
    assert_eq!(status["sets"][0]["state"], "AwaitsApproval", "{status:#}");
    assert!(status["problems"].to_string().contains("there is no ConfigMap guardian-approvals"), "{status:#}");
    let checked = world.guardian(&["check"]).stdout;
    assert!(checked.contains("FAILED   policies: there is no ConfigMap guardian-approvals"), "{checked}");
}
