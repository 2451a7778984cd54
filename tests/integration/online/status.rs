//! What `guardian status` says about StatefulSets with problems.

use guardian_objects::names;
use guardian_test_json::at_mut;
use guardian_testing::sim::Resource;
use serde_json::{Value, json};

use super::World;
use super::history::{state, world};

/// A guarded pod of `db`.
fn pod(world: &World, name: &str, ready: bool, status: &Value) {
    let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": world.stored("db")["metadata"]["uid"], "controller": true});
    let mut pod = json!({
        "metadata": {"labels": {(names::GUARDED): "true"}, "ownerReferences": [owner]}, "spec": {"containers": [{"name": "db"}]},
        "status": {"conditions": [{"type": "Ready", "status": if ready { "True" } else { "False" }}]},
    });
    json_patch::merge(&mut pod["status"], status);
    world.put("v1", "pods", "shop", name, pod);
}

fn shown(world: &World) -> (Value, String) {
    let document = world.json(&["status", "db", "-o", "json"]);
    (document["sets"][0]["lastFailure"].clone(), document["sets"][0]["problems"].to_string())
}

#[test]
fn status_shows_a_hook_that_failed_for_good_until_it_has_succeeded_in_that_pod() {
    let world = world();
    pod(&world, "db-0", true, &json!({}));
    let key = Resource::new("v1", "pods").named("shop", "db-0");
    let uid = world.api.world(|cluster| cluster.get(&key).expect("the pod")["metadata"]["uid"].clone());
    let of = |hook: &str, reason: &str, verdict: &str, uid: &Value| {
        json!({
            "at": "2026-11-21T12:00:00Z", "hook": hook, "reason": reason, "verdict": verdict, "pod": "db-0", "podUid": uid, "message": "",
        })
    };
    let join = of("join", "FirstStart", "Failed", &uid);
    world.ledger(&state(), std::slice::from_ref(&join));
    let (last, problems) = shown(&world);
    assert_eq!((&last["hook"], &last["verdict"]), (&json!("join"), &json!("Failed")));
    assert!(problems.contains("join failed in db-0"), "{problems}");
    world.ledger(&state(), &[join, of("join", "Requested", "Succeeded", &uid)]);
    assert_eq!(shown(&world).1, "[]");
    world.ledger(&state(), &[of("preStop", "Drain", "Failed", &json!("a pod that is gone"))]);
    let (last, problems) = shown(&world);
    assert_eq!((&last["hook"], problems.as_str()), (&json!("preStop"), "[]"));
    world.ledger(&state(), &[of("rejoin", "Completed", "Skipped", &uid), of("preStop", "Unknown", "Succeeded", &uid)]);
    assert_eq!(shown(&world), (Value::Null, "[]".to_owned()), "nothing went wrong");
}

#[test]
fn status_says_why_pods_do_not_start_or_are_not_there() {
    let world = world();
    let mut set = world.stored("db");
    set["spec"]["replicas"] = json!(3);
    set["status"] = json!({"replicas": 1});
    world.put("apps/v1", "statefulsets", "shop", "db", set.clone());
    let failing = json!({"phase": "Pending", "initContainerStatuses": [{
        "name": "guardian-init-hook", "image": "", "imageID": "", "ready": false, "restartCount": 4,
        "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 3}},
    }]});
    pod(&world, "db-0", false, &failing);
    let problems = shown(&world).1;
    assert!(problems.contains("db-0 is not ready, so no further pod is created"), "{problems}");
    assert!(problems.contains("db-0: container guardian-init-hook: CrashLoopBackOff (exit code 3)"), "{problems}");

    pod(&world, "db-0", true, &json!({}));
    let refused = r#"create Pod db-1 in StatefulSet db failed error: pods "db-1" is forbidden: exceeded quota"#;
    let event = json!({
        "metadata": {}, "involvedObject": {"kind": "StatefulSet", "name": "db", "namespace": "shop"}, "reason": "FailedCreate",
        "message": refused, "lastTimestamp": "2026-11-21T12:00:00Z",
    });
    world.put("v1", "events", "shop", "db.1", event);
    assert!(shown(&world).1.contains("exceeded quota"));
    assert!(world.guardian(&["status"]).stdout.contains("exceeded quota"), "in the table too");
    set["status"] = json!({"replicas": 3});
    world.put("apps/v1", "statefulsets", "shop", "db", set);
    assert_eq!(shown(&world).1, "[]", "what is over is not shown");
}

#[test]
fn status_shows_old_and_failed_backups_until_they_are_unscheduled() {
    let (world, mut state) = (world(), state());
    let long_ago = "2020-01-01T03:00:05Z";
    state["backups"] = json!({
        "backup": {"schedule": "0 3 * * * UTC", "at": long_ago, "succeeded": long_ago},
        "proof": {"schedule": "", "at": long_ago, "failed": true},
    });
    world.ledger(&state, &[]);
    let outdated =
        "an older guardian has written the CronJobs of its backups: repeat `guardian backup schedule`, and apply the output";
    assert_eq!(
        shown(&world).1,
        json!(["the backup is overdue since 2020-01-03T03:00:00Z", "the last proof has failed", outdated]).to_string()
    );
    let text = world.guardian(&["status", "db"]).stdout;
    assert!(text.contains("BACKUPS") && text.contains(long_ago), "{text}");
    assert_eq!(world.guardian(&["backup", "unschedule", "db"]).code, Some(0));
    assert_eq!(shown(&world).1, "[]");
}

#[test]
fn a_loss_of_data_and_a_failed_restore_are_shown_until_a_person_accepts_them() {
    let suspicion = json!({"why": "it has shrunk", "lastGood": "4f1c9a2e", "newest": {"bytes": 7}});
    for (content, remedy) in [
        (json!({"suspicion": suspicion}), "`guardian restore dump -n shop db --backup 4f1c9a2e --replace`"),
        (json!({"incomplete": {"backup": "4f1c9a2e"}}), "Repeat that restore with --replace"),
    ] {
        let (world, mut state) = (world(), state());
        state["content"] = content;
        world.ledger(&state, &[]);
        assert_eq!(world.guardian(&["backup", "unschedule", "db"]).code, Some(0));
        let (_, problems) = shown(&world);
        assert!(problems.contains(remedy) && problems.contains("`guardian data accept -n shop db`"), "{problems}");
        assert!(world.guardian(&["data", "accept", "db"]).stdout.contains("is accepted. It was in doubt"));
        assert_eq!(shown(&world).1, "[]");
        assert!(world.guardian(&["data", "accept", "db"]).stdout.contains("is not in doubt"));
    }
}

#[test]
fn status_fits_a_terminal_with_each_command_on_a_line_and_shows_revisions_on_request() {
    let (world, mut state, long) = (world(), state(), "a long explanation ".repeat(30));
    state["content"] = json!({"suspicion": {"why": long, "lastGood": "4f1c9a2e", "newest": {"bytes": 7}}});
    state["holds"] = json!([{"scenario": "fence", "reason": "NotFenced", "why": long, "since": "2026-11-21T11:00:00Z"}]);
    state["backups"] = json!({"backup": {"schedule": "0 3 * * * Europe/Berlin", "at": "2020-01-01T03:00:05Z", "failed": true}});
    let failed = json!({"at": "2020-01-01T03:00:05Z", "hook": "backup", "reason": "Requested", "verdict": "Failed", "pod": "db-0", "message": long});
    world.ledger(&state, &[failed]);
    for command in [&["status"][..], &["status", "db"]] {
        let text = world.guardian(command).stdout;
        assert!(text.lines().all(|line| line.chars().count() <= 120) && !text.contains("IN FORCE"), "{text}");
        assert!(text.lines().any(|line| line.trim() == "guardian restore dump -n shop db --backup 4f1c9a2e --replace"), "{text}");
        assert!(text.contains("\n  - NotFenced since 2026-11-21T11:00:00Z: a long"), "{text}");
    }
    assert!(world.guardian(&["status", "--revisions"]).stdout.contains("IN FORCE"));
}

#[test]
fn status_quotes_the_check_that_has_stopped_a_pod() {
    let (world, why) = (world(), "PostgreSQL 17 cannot open the data of PostgreSQL 15.");
    let ended = |code: i32| {
        let message = format!("guardian-hook: init exited with 1, last output: {why}\n");
        json!({"terminated": {"exitCode": code, "message": message}})
    };
    let waiting = json!({"waiting": {"reason": "CrashLoopBackOff"}});
    for (state, last, is_quoted) in [(ended(1), json!({}), true), (waiting, ended(1), true), (ended(0), ended(1), false)] {
        let init = json!({
            "name": names::INIT_HOOK, "image": "", "imageID": "", "ready": false, "restartCount": 4, "state": state, "lastState": last,
        });
        pod(&world, "db-0", false, &json!({"phase": "Pending", "initContainerStatuses": [init]}));
        assert_eq!(world.guardian(&["status", "db"]).stdout.contains("cannot open"), is_quoted, "{init}");
        assert_eq!(shown(&world).1.contains(why), is_quoted, "{init}");
    }
}

#[test]
fn status_reports_an_allowed_change_of_the_data_once_it_is_done() {
    for (place, tag, updated, is_reported) in
        [("", "1", 1, true), ("/spec/template", "1", 1, true), ("", "1", 0, false), ("", "2", 1, false)]
    {
        let world = World::new();
        world.guarded("db");
        let mut set = world.stored("db");
        at_mut(&mut set, place).expect("the place")["metadata"]["annotations"][names::ALLOW_DATA_CHANGE] = json!(tag);
        set["status"] = json!({"observedGeneration": 99, "replicas": 1, "readyReplicas": 1, "updatedReplicas": updated});
        world.put("apps/v1", "statefulsets", "shop", "db", set);
        assert_eq!(shown(&world).1.contains(names::ALLOW_DATA_CHANGE), is_reported, "{place} {tag} {updated}");
    }
}

#[test]
fn status_names_a_kill_for_lack_of_memory_and_no_other_kill() {
    let world = world();
    for (reason, is_named) in [("OOMKilled", true), ("Error", false)] {
        let ended = json!({"exitCode": 137, "reason": reason, "finishedAt": RECENT});
        pod(&world, "db-0", false, &crashing(&ended));
        assert_eq!(shown(&world).1.contains("Raise `resources.limits.memory`"), is_named, "{reason}");
    }
}

/// A time that is not long ago, whenever the test runs.
const RECENT: &str = "9000-01-01T00:00:00Z";

fn crashing(ended: &Value) -> Value {
    json!({"phase": "Running", "containerStatuses": [{
        "name": "db", "image": "", "imageID": "", "ready": false, "restartCount": 4,
        "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": ended},
    }]})
}

#[test]
fn status_says_that_a_hold_keeps_a_database_read_only() {
    let world = world();
    let mut set = world.stored("db");
    set["metadata"]["annotations"][names::HOLD] = json!("maintenance");
    world.put("apps/v1", "statefulsets", "shop", "db", set);
    for (reserve, is_said) in [("released", true), ("held", false)] {
        let mut state = state();
        state["capacity"] = json!({"pods": {"0": {"reserve": {"state": reserve}}}});
        world.ledger(&state, &[]);
        assert_eq!(shown(&world).1.contains("only after you end the hold"), is_said, "{reserve}");
    }
}

#[test]
fn status_names_the_repair_of_a_repository_and_the_restore_of_a_server_that_does_not_start() {
    let world = world();
    let mut state = state();
    let time = "2020-01-01T00:00:00Z";
    state["content"] = json!({"damage": time});
    state["restorable"] = json!({"from": time, "to": time});
    world.ledger(&state, &[]);
    assert!(shown(&world).1.contains("restic repair index") && !shown(&world).1.contains("restore time"));
    pod(&world, "db-0", false, &crashing(&json!({"exitCode": 1, "finishedAt": RECENT})));
    assert!(shown(&world).1.contains("`guardian restore time -n shop db --to-time latest --replace`"));
}
