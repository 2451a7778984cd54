//! `guardian disable` with a Service that the guardian has moved from the first pod to the primary.

use guardian_objects::names;
use guardian_testing::sim::Resource;
use serde_json::{Value, json};

use super::{World, set};

/// The policy has no `switchover`, so the first pod keeps this role.
fn with_first_pod_as(role: &str) -> World {
    let world = World::new();
    world.guarded("db");
    world.put("v1", "pods", "shop", "db-0", json!({"metadata": {"labels": selecting(names::ROLE, role)}}));
    let metadata = json!({"annotations": {names::PINNED: format!("{}=db-0", names::POD_NAME)}});
    let service = json!({"metadata": metadata, "spec": {"selector": selecting(names::ROLE, "primary")}});
    world.put("v1", "services", "shop", "db-write", service);
    world
}

fn selecting(key: &str, value: &str) -> Value {
    let mut labels = set("db")["spec"]["template"]["metadata"]["labels"].clone();
    labels[key] = json!(value);
    labels
}

fn stored(world: &World, plural: &str, namespace: &str, name: &str) -> Value {
    let key = Resource::new("v1", plural).named(namespace, name);
    world.api.world(|world| world.get(&key).cloned()).expect("the object")
}

#[test]
fn the_service_selects_the_first_pod_again() {
    let world = with_first_pod_as("primary");
    let done = world.guardian(&["disable", "shop"]);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let service = stored(&world, "services", "shop", "db-write");
    assert_eq!(service["spec"]["selector"], selecting(names::POD_NAME, "db-0"));
    assert_eq!(service["metadata"]["annotations"][names::PINNED], Value::Null);
}

#[test]
fn a_service_that_selects_the_new_primary_by_name_is_restored_too() {
    for (pinned, key, value) in
        [(json!("statefulset.kubernetes.io/pod-name=db-0"), names::POD_NAME, "db-0"), (Value::Null, names::ROLE, "primary")]
    {
        let world = with_first_pod_as("primary");
        let mut service = json!({"spec": {"selector": selecting(names::POD_NAME, "db-0")}});
        let annotations = json!({names::PINNED: pinned, names::SWITCHING: "primary db-0 2026-11-21T12:00:00Z"});
        json_patch::merge(&mut service, &json!({"metadata": {"annotations": annotations}}));
        world.put("v1", "services", "shop", "db-write", service);
        assert_eq!(world.guardian(&["disable", "shop"]).code, Some(0));
        let service = stored(&world, "services", "shop", "db-write");
        assert_eq!(service["spec"]["selector"], selecting(key, value));
        assert_eq!(service["metadata"]["annotations"][names::SWITCHING], Value::Null);
    }
}

#[test]
fn the_service_is_pointed_at_a_replica_only_with_yes() {
    let world = with_first_pod_as("replica");
    let selector = || stored(&world, "services", "shop", "db-write")["spec"]["selector"].clone();
    let refused = world.guardian(&["disable", "shop"]);
    assert!(refused.code == Some(1) && refused.stderr.contains("would accept no writes"), "{}", refused.stderr);
    assert_eq!(selector(), selecting(names::ROLE, "primary"));
    assert_eq!(stored(&world, "namespaces", "", "shop")["metadata"]["labels"][names::ENABLED], "true");

    let forced = world.guardian(&["disable", "shop", "--yes"]);
    assert_eq!(forced.code, Some(0), "{}", forced.stderr);
    assert_eq!(selector(), selecting(names::POD_NAME, "db-0"));
}
