use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::copied_runners::*;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::*;

fn policy(rest: &str) -> Policy {
    let text = format!(
        "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {{matchLabels: {{app: db}}}}\n{rest}"
    );
    guardian_policy::parse("db", &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).unwrap()
}

/// A PostgreSQL with a PVC, whose container and volumes get these further fields.
fn set(container: &Value, volumes: &Value) -> StatefulSet {
    let mut postgres = json!({
        "name": "postgres",
        "image": "postgres:17",
        "env": [{"name": "PGDATA", "value": "/srv/pg/files"}],
    });
    json_patch::merge(&mut postgres, container);
    StatefulSet::from_json(json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": "db", "namespace": "shop", "labels": {"app": "db"}},
        "spec": {"template": {"spec": {"containers": [postgres], "volumes": volumes}}},
    }))
}

fn folders(is_read_only: bool, mounts: &[(&str, Value)]) -> Vec<String> {
    let named = || mounts.iter().enumerate().map(|(number, mount)| (format!("v{number}"), mount));
    let volume_mounts = Vec::from_iter(named().map(|(name, (path, _))| json!({"name": name, "mountPath": path})));
    let volumes = Vec::from_iter(named().map(|(name, (_, source))| {
        let mut volume = source.clone();
        volume["name"] = json!(name);
        volume
    }));
    let container = json!({"securityContext": {"readOnlyRootFilesystem": is_read_only}, "volumeMounts": volume_mounts});
    parent_folders(set(&container, &json!(volumes)).template(), "postgres")
}

#[test]
fn the_runner_goes_only_where_it_neither_lasts_nor_takes_memory_nor_meets_data() {
    let empty = || json!({"emptyDir": {}});
    let claim = || json!({"persistentVolumeClaim": {"claimName": "files"}});
    assert_eq!(folders(false, &[]), ["/tmp", "/var/tmp", "/"]);
    assert_eq!(folders(false, &[("/tmp", claim()), ("/var", claim())]), ["/"]);
    assert_eq!(
        folders(false, &[("/run/db-socket", empty()), ("/run/pg", empty()), ("/tmp/", empty())]),
        ["/tmp", "/var/tmp", "/", "/run/pg"]
    );
    assert_eq!(folders(true, &[("/etc/pg", empty()), ("/tmp", empty())]), ["/tmp", "/etc/pg"]);
    let unfit = [
        ("/tmp", claim()),
        ("/tmp", json!({"hostPath": {"path": "/tmp"}})),
        ("/tmp", json!({"emptyDir": {"medium": "Memory"}})),
        ("/tmp", json!({"emptyDir": {"sizeLimit": "1Mi"}})),
        ("/srv/pg", empty()),
        ("/data", empty()),
    ];
    for mount in unfit {
        assert_eq!(folders(true, std::slice::from_ref(&mount)), [""; 0], "{mount:?}");
    }
}

#[test]
fn each_reason_for_a_restart_is_named() {
    let plain = set(&json!({}), &json!([]));
    let why = |set: &StatefulSet, rest: &str| obstacle(set, &policy(rest)).unwrap_or_default();
    assert_eq!(why(&plain, "from: postgres-basic"), "");
    assert_eq!(why(&plain, "update: {strategy: guarded}"), "");
    assert_eq!(why(&plain, "from: postgres-basic\nhooks: {preStop: {command: [touch, /guardian/stopped]}}"), "");
    let cases = [
        ("hooks: {rejoin: {command: [x]}}", "not based on a built-in basic policy"),
        ("from: postgres-basic\ninject: {inPlace: false}", "inject.inPlace"),
        ("from: postgres-basic\ninject: {shell: busybox}", "inject.shell"),
        ("from: postgres-basic\nhooks: {join: {command: [x]}}", "`join`"),
        ("from: postgres-basic\ntasks: {note: {command: [touch, /guardian/x]}}", "`tasks.note`"),
    ];
    for (rest, words) in cases {
        assert!(why(&plain, rest).contains(words), "{rest}: {}", why(&plain, rest));
    }
    let read_only = set(&json!({"securityContext": {"readOnlyRootFilesystem": true}}), &json!([]));
    assert!(why(&read_only, "from: postgres-basic").contains("read-only root"));
    let limited = set(&json!({"resources": {"limits": {"ephemeral-storage": "10Mi"}}}), &json!([]));
    assert!(why(&limited, "from: postgres-basic").contains("`ephemeral-storage`"));

    let mut owned = plain.clone();
    owned.merge(&json!({"metadata": {"ownerReferences": [{"kind": "Cluster", "name": "main"}]}}));
    assert!(why(&owned, "from: postgres-basic").contains("Cluster main owns"));
    assert_eq!(why(&owned, "from: postgres-basic\nstatefulSets: [db]"), "");
}

#[test]
fn no_built_in_basic_policy_needs_the_folder_of_the_template() {
    for engine in guardian_policy::Engine::all().iter().filter(|engine| engine.is_basic()) {
        let mut basic = guardian_policy::parse("db", engine.data()).unwrap();
        basic.inject.shell = None;
        assert_eq!(obstacle_in_policy(&basic), None, "{}", engine.name);
    }
}

#[test]
fn a_policy_that_the_webhook_would_not_write_guards_no_running_pod() {
    let fits_with =
        |container: &Value, rest: &str| crate::guard_status::fits_in_place(&set(container, &json!([])), Arc::new(policy(rest)));
    assert!(fits_with(&json!({}), "from: postgres-basic"));
    assert!(!fits_with(&json!({}), "from: postgres-basic\ncontainer: other"));
}

/// A pod whose container runs with this ID, and has last ended at this time.
fn pod(container_id: &str, ended: Timestamp) -> Pod {
    let status = json!({
        "name": "db", "containerID": container_id, "state": {"running": {}}, "lastState": {"terminated": {"finishedAt": ended, "exitCode": 137}},
    });
    Pod::from_json(json!({"metadata": {"name": "db-0", "namespace": "shop"}, "status": {"containerStatuses": [status]}}))
}

/// Whether each run of a container gets a copy, if the runs last for these seconds.
fn copies_for(lives: &[i64]) -> Vec<bool> {
    let mut copies = CopiedRunners::default();
    let mut now = Timestamp::UNIX_EPOCH;
    let mut are_copied = Vec::new();
    for (number, seconds) in lives.iter().enumerate() {
        let copy = copies.begin(&pod(&number.to_string(), now), "db", "1", now).unwrap();
        are_copied.push(copy.state == CopyState::Begun);
        copies.0.insert("db".to_owned(), copy);
        now += SignedDuration::from_secs(*seconds);
    }
    are_copied
}

#[test]
fn a_container_that_ends_twice_soon_after_a_copy_gets_no_further_one() {
    assert_eq!(copies_for(&[5, 5, 3600, 3600]), [true, true, false, false]);
    assert_eq!(copies_for(&[5, 3600, 5, 3600, 1]), [true; 5]);
}

#[test]
fn a_copy_is_due_for_each_run_and_each_version() {
    let now = Timestamp::UNIX_EPOCH;
    let begun = CopiedRunners::default().begin(&pod("a", now), "db", "1", now).unwrap();
    let with = |state| CopiedRunners([("db".to_owned(), CopiedRunner { state, ..begun.clone() })].into());
    let done = with(CopyState::Done);
    assert_eq!(
        [("a", "1"), ("b", "1"), ("a", "2")].map(|(run, version)| done.due("db", run, version).is_some()),
        [false, true, true]
    );
    assert!(with(CopyState::Begun).due("db", "a", "1").is_some_and(|due| due <= now));
    assert!(with(CopyState::Failed(String::new())).due("db", "a", "1").is_some_and(|due| due > now));
    assert_eq!(CopiedRunners::parse(&json!(done).to_string()), done);
}
