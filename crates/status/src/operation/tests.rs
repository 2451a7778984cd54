use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::{Pod, StatefulSet, names};
use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use serde_json::{Value, json};

use super::{Operation, Phase};
use crate::{Namespace, PodSummary, Policies, SetSummary, StoredLedger};

const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {}\nupdate: {strategy: guarded}\n\
                      hooks: {preStop: {command: [stop], timeout: 60s}}\n";

/// A pod of `db` that is ready, or waits in this run of its init container.
fn pod(ordinal: u32, waits: Option<&str>, revision: &str, role: &str) -> Value {
    let ready = if waits.is_none() { "True" } else { "False" };
    let init = waits.map(|run| {
        json!({
            "name": names::INIT_HOOK, "containerID": run, "image": "", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"running": {"startedAt": "2026-11-21T02:14:00Z"}},
        })
    });
    json!({
        "metadata": {
            "name": format!("db-{ordinal}"), "uid": format!("u{ordinal}"), "labels": {"controller-revision-hash": revision, (names::ROLE): role},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "s", "controller": true}],
        },
        "status": {"conditions": [{"type": "Ready", "status": ready}], "initContainerStatuses": Vec::from_iter(init)},
    })
}

fn set(replicas: u32, pods: &[Value], state: &Value, records: &[Value]) -> SetSummary {
    let namespace = Namespace { name: "shop".to_owned(), enabled: true, hold: None, gitops: None, labels: BTreeMap::new() };
    let policy = json!({"metadata": {"name": "p", "labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): POLICY}});
    let policies = Policies::of("shop", &[serde_json::from_value(policy).unwrap()], None, None);
    let object = StatefulSet::from_json(json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "s"},
        "spec": {"replicas": replicas, "template": {"metadata": {}, "spec": {"containers": [{"name": "c", "image": "c"}]}}},
        "status": {"replicas": pods.len(), "updateRevision": "new"},
    }));
    let pods = pods.iter().filter_map(|pod| PodSummary::of(Pod::from_json_ref(pod))).map(Arc::new);
    let start = |n: u32| json!({"podUid": format!("u{n}"), "containerId": "c", "container": "c", "restarts": 0, "created": "2026-11-01T00:00:00Z"});
    let answered: BTreeMap<u32, Value> = (0..3).map(|n| (n, start(n))).collect();
    let mut whole = json!({"format": 1, "setUid": "s", "answered": answered});
    json_patch::merge(&mut whole, state);
    let history: Vec<String> = records.iter().map(Value::to_string).collect();
    let data = BTreeMap::from([("state".to_owned(), whole.to_string()), ("history".to_owned(), history.join("\n"))]);
    let ledger = StoredLedger::read(&core::ConfigMap { data: Some(data), ..core::ConfigMap::default() });
    assert!(ledger.is_ok(), "{ledger:?}");
    let guard = crate::guard(&object, &namespace, &policies, None);
    SetSummary::of(&namespace, &object, guard, &policies, &crate::by_set(pods, &BTreeMap::new()), Some(Arc::new(ledger)))
}

fn hold(scenario: &str, why: &str) -> Value {
    json!([{"scenario": scenario, "reason": "R", "why": why, "since": "2026-11-21T02:20:00Z"}])
}

fn only(set: &SetSummary) -> Operation {
    let mut operations = set.operations();
    assert_eq!(operations.len(), 1, "{operations:?}");
    operations.remove(0)
}

fn words(operation: &Operation) -> Vec<&str> {
    operation.pods.values().map(String::as_str).collect()
}

fn record(pod: &str, hook: &str, message: &str) -> Value {
    json!({
        "at": "2026-11-21T02:30:00Z", "hook": hook, "reason": "ClusterRestart", "verdict": "Succeeded", "pod": pod, "podUid": "u", "message": message,
    })
}

fn answer(run: &str, lineage: &str, number: i64) -> Value {
    json!({"containerId": run, "position": {"lineage": lineage, "number": number}})
}

#[test]
fn a_restart_names_whom_it_waits_for_and_the_command_that_leaves_them_out() {
    let pods = [pod(0, Some("c0"), "new", "r"), pod(2, Some("again"), "new", "r")];
    let answers = json!({"0": answer("c0", "a", 7), "2": answer("c2", "a", 9)});
    let why = "Missing: db-1 (is on a node that does not respond), db-2 (position fails, see `guardian history`)";
    let mut state = json!({"restart": {"answers": answers}, "holds": hold("restart", why)});
    let waits = set(3, &pods, &state, &[]);
    let operation = only(&waits);
    assert_eq!(operation.says, "the whole cluster restarts, and waits for db-1, db-2, which may have the newest data");
    assert_eq!(
        operation.then,
        "if they cannot come back, `guardian start -n shop db --without db-1 db-2` starts the others, and loses any writes \
         that only they have"
    );
    // The answer of db-2 is older than its present start.
    let missing = ["awaited: is on a node that does not respond", "awaited: position fails, see `guardian history`"];
    assert_eq!(words(&operation), ["says a 7", missing[0], missing[1]]);
    assert_eq!((operation.phase, operation.since), (Phase::Stopped, Some("2026-11-21T02:14:00Z".parse().unwrap())));
    assert!(waits.other_holds(&[operation]).is_empty(), "nothing is said twice");
    let members = waits.members(&waits.operations());
    assert_eq!((members.len(), members[1].name.as_str(), members[1].pod.is_none()), (3, "db-1", true));

    state["restart"]["answers"] = json!({});
    assert_eq!(only(&set(3, &pods, &state, &[])).then, "", "without any answer, no member could start");
    state["restart"] = json!({"answers": {"0": answer("c0", "a", 7)}, "without": [1, 2]});
    assert_eq!(words(&only(&set(3, &pods, &state, &[]))), ["says a 7", "left out", "left out"]);
}

/// A server's own recovery may take minutes.
#[test]
fn a_member_that_is_being_asked_is_not_missing() {
    let pods = [pod(0, Some("c0"), "new", "r"), pod(1, Some("c1"), "new", "r")];
    let asked = |hook: &str, next: Option<&str>| {
        json!({"scenario": "restart", "hook": hook, "scope": {"pod": "u1"}, "reason": "ClusterRestart", "pod": "db-1", "attempts": 1,
               "opened": "2026-11-21T02:15:00Z", "next": next})
    };
    let why = "Missing: db-1 (runs position)";
    let told = |episode: Value| {
        let state = json!({"restart": {"answers": {"0": answer("c0", "a", 7)}}, "holds": hold("restart", why), "episodes": {"e": episode}});
        only(&set(2, &pods, &state, &[]))
    };
    let going = told(asked("position", None));
    assert_eq!(
        (going.phase, going.says.as_str()),
        (Phase::Going, "the whole cluster restarts: each member is asked for its replication position")
    );
    assert_eq!(told(asked("position", Some("2026-11-21T02:17:00Z"))).phase, Phase::Stopped, "it has failed");
    assert!(told(asked("restart", None)).says.contains("db-1 has the newest data and starts first"));
}

#[test]
fn a_restart_tells_who_was_chosen_also_when_it_is_over() {
    let waiting = [pod(0, Some("c0"), "new", "r"), pod(1, Some("c1"), "new", "r"), pod(2, None, "new", "r")];
    let seed = json!({"ordinal": 2, "containerId": "c2", "at": "2026-11-21T02:16:00Z"});
    let state = json!({"restart": {"answers": {"0": answer("c0", "a", 7)}, "seed": seed}});
    let records = [
        record("db-2", "position", "position succeeded after 2 s, and reports the position `a 9`"),
        record("db-2", "restart", ""),
    ];
    let going = set(3, &waiting, &state, &records);
    let operation = only(&going);
    assert_eq!(operation.says, "the whole cluster restarts: db-2 has the newest data and starts first, then the others follow");
    assert_eq!(words(&operation), ["says a 7", "awaited: has not answered yet", "back"]);
    assert_eq!(going.last_restart(), None, "it is not over");
    let over = set(3, &[], &json!({}), &records);
    assert_eq!(over.last_restart().map(|(_, pod, data)| (pod, data)), Some(("db-2", "a 9")));
    assert!(over.operations().is_empty());
}

/// The controller names the reason, such as different histories.
#[test]
fn a_restart_that_waits_for_no_pod_is_told_as_the_controller_does() {
    let pods = [pod(0, Some("c0"), "new", "r"), pod(1, Some("c1"), "new", "r")];
    let answers = json!({"0": answer("c0", "a", 7), "1": answer("c1", "b", 9)});
    let why = "different histories: db-0 says `a 7`, db-1 says `b 9`. Leave out what is wrong, such as `guardian start -n shop db --without db-0`";
    let operation = only(&set(2, &pods, &json!({"restart": {"answers": answers}, "holds": hold("restart", why)}), &[]));
    assert_eq!((operation.phase, operation.text().as_str()), (Phase::Stopped, why));
}

#[test]
fn a_shutdown_is_told_until_the_set_is_started_again() {
    let shutdown = |left: u32| json!({"shutdown": {"asked": "2026-11-21T02:00:00Z", "replicas": 3, "left": left}});
    let pods: Vec<Value> = (0..3).map(|n| pod(n, None, "new", "r")).collect();
    let told = |replicas: u32, pods: &[Value], state: &Value| only(&set(replicas, pods, state, &[]));
    let down = told(0, &[], &shutdown(0));
    assert_eq!(down.text(), "it is shut down, and had 3 replicas: `guardian start -n shop db` brings it back");
    assert_eq!(down.phase, Phase::Done);
    assert_eq!(told(0, &pods[..1], &shutdown(0)).says, "shutting down: 1 pod left");
    assert_eq!(told(2, &pods[..2], &shutdown(2)).says, "shutting down: 2 of 3 replicas left");
    let unnoticed = json!({"replicas": 3, "emptied": "2026-11-21T02:00:00Z"});
    assert_eq!(told(0, &[], &unnoticed).says, down.says, "no hook could run before it");
    let mut failed = shutdown(3);
    failed["holds"] =
        hold("shutdown", "the shutdown has stopped, because its hook has not succeeded: run `guardian run` to go on");
    let failed = told(3, &pods, &failed);
    assert_eq!((failed.phase, failed.then.as_str()), (Phase::Stopped, "run `guardian run` to go on"));
    assert!(set(3, &pods, &shutdown(0), &[]).operations().is_empty(), "it is started again");
}

#[test]
fn an_update_tells_who_is_done_who_is_next_and_why_it_has_stopped() {
    let pods = [
        pod(0, None, "old", "replica"),
        pod(1, None, "old", "primary"),
        pod(2, None, "old", "replica"),
        pod(3, None, "new", "replica"),
    ];
    let operation = only(&set(4, &pods, &json!({}), &[]));
    assert_eq!(operation.says, "updating: 1 of 4 pods are done, and db-2 is next");
    assert_eq!(words(&operation), ["updated later", "updated later", "next to be updated", "updated"]);
    let episode = json!({"e": {
        "scenario": "update", "hook": "afterUpdate", "scope": {"pod": "u2"}, "reason": "Update", "pod": "db-2", "opened": "2026-11-21T02:00:00Z",
    }});
    let mut state = json!({"episodes": episode});
    let operation = only(&set(4, &pods, &state, &[]));
    assert_eq!(operation.says, "updating: 1 of 4 pods are done, db-2 is in progress, and db-0 is next");
    state["holds"] = hold("update", "the update has stopped at pod db-2 (last output: `x`): go back with `kubectl rollout undo`");
    let operation = only(&set(4, &pods, &state, &[]));
    assert_eq!((operation.phase, operation.text().contains("go back with `kubectl rollout undo`")), (Phase::Stopped, true));
    assert_eq!(words(&operation)[0], "next to be updated", "the primary is the last one");
    state["holds"][0]["reason"] = json!("UpdateWaits");
    assert_eq!(only(&set(4, &pods, &state, &[])).phase, Phase::Held, "nothing is wrong");
    assert!(set(1, &pods[3..], &json!({}), &[]).operations().is_empty());
    let mut partitioned = set(3, &pods[1..], &json!({}), &[]);
    partitioned.object.first_ordinal_mut().set(1);
    partitioned.object.partition_mut().set(2);
    assert!(partitioned.operations().is_empty(), "the first two pods keep their revision");
    let mut half = set(4, &pods, &json!({}), &[]);
    half.object.partition_mut().set(1);
    let operation = only(&half);
    assert!(operation.says.starts_with("updating: 1 of 3 pods are done"), "{}", operation.says);
    assert_eq!(words(&operation)[0], "keeps its revision");
    let mut on_hold = set(4, &pods, &json!({}), &[]);
    on_hold.namespace.hold = Some("INC-4711".to_owned());
    assert_eq!(only(&on_hold).then, "the update waits while the StatefulSet is on hold: INC-4711");
}

#[test]
fn a_task_tells_its_last_run_with_its_output_and_its_next_one() {
    let now: Timestamp = "2026-11-21T12:10:00Z".parse().unwrap();
    let ticks = json!({
        "vacuum": {"schedule": "*/30 * * * * UTC", "at": "2026-11-21T12:00:00Z"},
        "backup": {"schedule": "0 3 * * * Europe/Paris", "at": "2026-11-21T02:00:00Z"},
        "never": {"schedule": "0 0 30 2 * UTC", "at": "2026-11-21T02:00:00Z"},
    });
    let snapshot = json!({"name": "20261121-020000", "asked": "2026-11-21T02:00:00Z", "why": "w", "task": "backup", "failed": {"db-0": "gone"}});
    let records = [record("db-0", "tasks.vacuum", "succeeded, last output: 412 tables")];
    let set = set(1, &[], &json!({"ticks": ticks, "snapshot": snapshot}), &records);
    let told: Vec<(&str, String, String)> = set
        .tasks(now)
        .into_iter()
        .map(|task| {
            let last = task.last.map_or(String::new(), |run| format!("{}: {}", run.word(), run.message));
            (task.name, last, task.next.map(crate::time).unwrap_or_default())
        })
        .collect();
    let row = |name, last: &str, next: &str| (name, last.to_owned(), next.to_owned());
    assert_eq!(
        told,
        [
            row("backup", "Failed: snapshot 20261121-020000", "2026-11-22T02:00:00Z"),
            row("never", "", ""),
            row("vacuum", "Succeeded: db-0: succeeded, last output: 412 tables", "2026-11-21T12:30:00Z"),
        ]
    );
    assert_eq!(crate::of_snapshot(set.snapshot().unwrap()), ["0 of 0, none of 1 pods", "0 of 0", "db-0: gone"]);
}

#[test]
fn a_pod_whose_hook_has_failed_tells_when_it_runs_again() {
    let overdue = json!({"since": "2026-11-21T02:14:00Z", "attempts": 4, "next": "2026-11-21T02:19:00Z"});
    let state = json!({"answered": {"1": {"unfinished": {"hook": "join", "overdue": overdue}}}});
    let set = set(2, &[pod(0, None, "new", "a"), pod(1, None, "new", "a")], &state, &[]);
    let words: Vec<Option<String>> = set.members(&[]).into_iter().map(|member| member.going_on).collect();
    assert_eq!(words, [None, Some("join has failed, and runs again at 2026-11-21T02:19:00Z".to_owned())]);
}
