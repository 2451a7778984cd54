//! The commands that write somebody's decision to the ledger, which the controller writes too.

use guardian_objects::names;
use guardian_test_json::at;
use guardian_testing::Fault;
use guardian_testing::sim::Resource;
use serde_json::{Value, json};

use super::POLICY;
use super::history::{state, world};

#[test]
fn a_decision_holds_even_if_the_controller_writes_the_ledger_at_the_same_moment() {
    for (command, field, after, says) in [
        (&["update", "pause", "db"][..], "/update/paused", json!(true), "the update is paused"),
        (&["update", "resume", "db"], "/update/paused", Value::Null, "the update goes on"),
        (&["adopt", "db", "--bootstrapped"], "/givenUp", Value::Null, "hold the data of an existing cluster"),
        (&["start", "db", "--without", "db-1", "--yes", "--no-wait"], "/restart/without", json!([1]), "starts without db-1"),
    ] {
        let world = world();
        if command[0] == "update" {
            world.policy(&format!("{POLICY}update: {{strategy: guarded}}\n"));
            world.guarded("db");
        }
        let mut state = state();
        state["update"] = json!({"paused": command.contains(&"resume")});
        world.ledger(&state, &[]);
        world.api.fail_next("PUT configmaps", Fault::Status(409));
        let done = world.guardian(command);
        assert_eq!((done.code, done.stderr.as_str()), (Some(0), ""), "{command:?}");
        assert_eq!(*at(&world.ledger_state(), field).unwrap_or(&Value::Null), after, "{command:?}");
        let history = world.guardian(&["history", "db"]).stdout;
        assert_eq!(history.matches(says).count(), 1, "{command:?}: {history}");
    }
}

#[test]
fn an_update_by_kubernetes_is_neither_paused_nor_taken_back() {
    for action in ["pause", "abort"] {
        let done = world().guardian(&["update", action, "db"]);
        assert!(done.code == Some(1) && done.stderr.contains("kubectl rollout undo -n shop sts db"), "{}", done.stderr);
    }
}

#[test]
fn an_update_is_taken_back_to_the_oldest_template_that_a_pod_has() {
    let world = world();
    world.policy(&format!("{POLICY}update: {{strategy: guarded}}\n"));
    world.guarded("db");
    let mut set = world.stored("db");
    set["metadata"]["generation"] = json!(3);
    set["metadata"]["managedFields"] = json!([{"manager": "kubectl", "operation": "Apply"}]);
    set["status"] = json!({"updateRevision": "db-r3"});
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": set["metadata"]["uid"], "controller": true});
    world.put("apps/v1", "statefulsets", "shop", "db", set);
    for n in 1..4 {
        let labels = json!({(names::GUARDED): "true", "controller-revision-hash": format!("db-r{n}")});
        let metadata = json!({"labels": labels, "ownerReferences": [owner]});
        world.put("v1", "pods", "shop", &format!("db-{}", 3 - n), json!({"metadata": metadata}));
        let template = json!({"$patch": "replace", "spec": {"containers": [{"name": "db", "image": format!("db:{n}")}]}});
        let revision = json!({"revision": n, "data": {"spec": {"template": template}}});
        world.put("apps/v1", "controllerrevisions", "shop", &format!("db-r{n}"), revision);
    }
    // Whoever patches a field manages it from then on.
    world.api.before_next("PATCH statefulsets", |api| {
        let key = Resource::new("apps/v1", "statefulsets").named("shop", "db");
        let managers = json!([{"manager": "guardian", "operation": "Update"}]);
        assert!(api.world(|world| world.edit(&key, |set| set["metadata"]["managedFields"] = managers)));
    });
    let done = world.guardian(&["update", "abort", "db"]);
    assert_eq!((done.stdout.as_str(), &*done.stderr), ("the update of StatefulSet db is taken back to revision db-r1\n", ""));
    assert_eq!(world.stored("db")["spec"]["template"], json!({"spec": {"containers": [{"name": "db", "image": "db:1"}]}}));
    assert_eq!(world.ledger_state()["update"]["approved"], "db-r1", "the way back waits for nobody");
    assert_eq!(world.stored("db")["metadata"]["managedFields"], json!([{"manager": "kubectl", "operation": "Apply"}]));
}

#[test]
fn a_wait_for_an_update_that_never_ends_fails_at_its_timeout() {
    let done = world().guardian(&["update", "wait", "db", "--timeout", "1s"]);
    assert!(done.code == Some(1) && done.stderr.contains("has not ended within 1 s"), "{}", done.stderr);
    assert_eq!(world().guardian(&["update", "pause", "db", "--timeout", "1s"]).code, Some(2));
}
