//! No way out is silent, and the commands meet the habits of their users.

use guardian_objects::names;
use serde_json::json;

use super::World;

fn with_service_of_role() -> World {
    let world = World::new();
    world.guarded("db");
    world.put("v1", "services", "shop", "db-write", json!({"spec": {"selector": {"app": "db", (names::ROLE): "primary"}}}));
    world
}

#[test]
fn a_service_that_selects_a_role_is_named_by_each_way_out() {
    for (line, code) in [
        ("unguard db --yes", 1),
        ("unguard db --dry-run", 1),
        ("disable shop --eject --yes", 1),
        ("disable -n shop --eject --dry-run", 1),
        ("disable shop --eject --yes --accept-outage", 0),
        ("disable shop", 0),
    ] {
        let world = with_service_of_role();
        let before = world.stored("db");
        let done = world.guardian(&Vec::from_iter(line.split(' ')));
        assert!(done.code == Some(code) && done.stderr.contains("Service db-write"), "{line}: {}", done.stderr);
        assert_eq!(world.stored("db") == before, !line.contains("--accept-outage"), "{line}");
    }
}

#[test]
fn status_reports_a_role_that_nobody_sets() {
    let world = with_service_of_role();
    let problems = || world.json(&["status", "-o", "json"])["problems"].to_string();
    assert!(!problems().contains("db-write"), "{}", problems());
    world.guardian(&["disable", "shop"]);
    assert!(problems().contains("Service db-write in shop selects the role primary"), "{}", problems());
}

#[test]
fn status_reports_an_interrupted_unguard_as_a_problem() {
    let world = World::new();
    let mut set = super::set("db");
    set["metadata"]["annotations"] = json!({names::INJECT: "false", names::UNGUARDED: "true", names::FIRST_RESTART: "0"});
    world.put("apps/v1", "statefulsets", "shop", "db", set);
    let done = world.guardian(&["status", "db", "--fail-on", "problems"]);
    assert!(done.code == Some(3) && done.stderr.contains("guardian unguard -n shop db"), "{}", done.stderr);
    assert!(done.stdout.contains("excludes it from all policies"), "{}", done.stdout);
}

#[test]
fn a_slip_gets_a_suggestion_and_never_its_opposite() {
    let world = with_service_of_role();
    for (line, said) in [
        ("status dv", "Did you mean db?"),
        ("status -n shpo", "Did you mean shop?"),
        ("scan -n shpo", "Did you mean shop?"),
        ("uninstall -n shop", "guardian unguard"),
        ("eject db", "guardian unguard"),
    ] {
        let done = world.guardian(&Vec::from_iter(line.split(' ')));
        assert!(done.code != Some(0) && done.stderr.contains(said), "{line}: {}", done.stderr);
    }
}
