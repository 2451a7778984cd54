//! Editing a policy or upgrading the guardian restarts no pod: checked for five hundred different StatefulSets.

use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::Reason;

const SETS: usize = 500;

/// Templates as varied as those of users: with and without each of the fields that a policy writes.
fn template(n: usize) -> Value {
    let mut spec = json!({"containers": [{"name": "redis", "image": format!("redis:{n}")}]});
    let own = [
        ("priorityClassName", json!("own")),
        ("terminationGracePeriodSeconds", json!(30 + n)),
        ("topologySpreadConstraints", json!([{"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}])),
        ("initContainers", json!([{"name": "prepare", "image": "prepare:1"}])),
        ("volumes", json!([{"name": "scratch", "emptyDir": {}}])),
    ];
    for (bit, (field, value)) in own.into_iter().enumerate() {
        if n >> bit & 1 == 1 {
            spec[field] = value;
        }
    }
    json!({"metadata": {"labels": {"app": "redis", "n": n.to_string()}}, "spec": spec})
}

#[test]
fn an_edited_policy_and_another_guardian_change_no_template_of_five_hundred_sets_before_their_users_do() {
    let before = facts(Some(&policy(
        "protect: {priorityClassName: one, spread: [host]}\nhooks: {init: {command: [a]}, preStop: {command: [b], timeout: 60s}}",
    )));
    let after = facts(Some(&policy(
        "protect: {priorityClassName: two, override: true}\nreadyAfter: join\ninject: {initOrder: last}\n\
         hooks: {preStop: {command: [c], timeout: 90s}, rejoin: {command: [d]}}",
    )));
    for n in 0..SETS {
        let object = set(&template(n));
        let stored = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &before, "guardian:1"));

        let mut touched = stored.clone();
        touched["metadata"]["labels"] = json!({"team": "shop"});
        touched["spec"]["replicas"] = json!(5);
        let verdict = ask(&body("UPDATE", &touched.to_string(), &stored.to_string()), &after, "guardian:2");
        assert_eq!((verdict.reason, verdict.patch.is_empty()), (Reason::TemplateUnchanged, true), "{n}");

        // As a pipeline sends it: the user's manifest, without the guardian's part.
        let mut replaced = object.clone();
        replaced["spec"]["replicas"] = json!(5);
        let verdict = ask(&body("UPDATE", &replaced.to_string(), &stored.to_string()), &after, "guardian:2");
        assert_eq!(verdict.reason, Reason::Restored, "{n}");
        assert_eq!(patched(&replaced, &verdict)["spec"]["template"], stored["spec"]["template"], "{n}");

        touched["spec"]["template"]["metadata"]["annotations"]["kubectl.kubernetes.io/restartedAt"] = json!("now");
        let verdict = ask(&body("UPDATE", &touched.to_string(), &stored.to_string()), &after, "guardian:2");
        assert_eq!(verdict.reason, Reason::Injected, "{n}: and with the user's change it is taken up");
    }
}

/// Its own handler is then only in the record, under the old name.
#[test]
fn a_container_that_is_renamed_in_the_stored_object_keeps_its_own_pre_stop() {
    let known = facts(Some(&policy("hooks: {preStop: {command: [b]}}")));
    let save = json!({"preStop": {"exec": {"command": ["save"]}}});
    let object = set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis:7", "lifecycle": save}]}}));
    let stored = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &known, "guardian:1"));

    let mut renamed = stored.clone();
    renamed["spec"]["template"]["spec"]["containers"][0]["name"] = json!("cache");
    let update = |known| patched(&renamed, &ask(&body("UPDATE", &renamed.to_string(), &stored.to_string()), known, "guardian:1"));
    let record = update(&known)["spec"]["template"]["metadata"]["annotations"][guardian_objects::names::INJECTED].to_string();
    assert!(record.contains("spec/containers/cache/lifecycle/preStop") && record.contains("save"), "{record}");
    assert_eq!(update(&facts(None))["spec"]["template"]["spec"]["containers"][0]["lifecycle"], save, "also without a policy");
}
