//! A snapshot counts once it is ready to use. Only then does an update begin, and only then are older snapshots deleted.
#![expect(clippy::indexing_slicing, reason = "a test ends where it fails")]

use guardian_objects::names;
use guardian_testing::{Fault, KILLED, Stage, Wrong, each_call, play, seconds};
use serde_json::{Value, json};

const BEFORE_UPDATES: &str = "update: {strategy: guarded, snapshot: true, keep: 2}\n";

/// Adds the VolumeSnapshot `old-DAY` of an earlier snapshot, which has succeeded with `complete` volumes.
fn add_old(stage: &Stage, day: u32, (set, series): (&str, Option<&str>), complete: Option<&str>, is_ready: bool) {
    let mut metadata = json!({"labels": {(names::SNAPSHOT): format!("1969010{day}-000000"), (names::SNAPSHOT_OF): set}});
    if let Some(series) = series {
        metadata["labels"][names::SNAPSHOT_SERIES] = json!(series);
    }
    if let Some(complete) = complete {
        metadata["annotations"] = json!({(names::SNAPSHOT_COMPLETE): complete});
    }
    let object = json!({"metadata": metadata, "status": {"readyToUse": is_ready}});
    stage.api.put("snapshot.storage.k8s.io/v1", "volumesnapshots", "shop", &format!("old-{day}"), &object);
}

/// With `keep: 2`, the next snapshot of the series makes 4 and 5 expire, and no others.
fn add_earlier_snapshots(stage: &Stage, series: &str) {
    let own = ("redis", Some(series));
    add_old(stage, 1, ("redis", None), Some("1"), true);
    add_old(stage, 2, ("redis", Some("weekly")), Some("1"), true);
    add_old(stage, 3, ("other", Some(series)), Some("1"), true);
    add_old(stage, 4, own, None, false);
    add_old(stage, 5, own, Some("1"), true);
    add_old(stage, 6, own, Some("1"), true);
    // These do not count: one has failed, one has lost a volume, and one is no longer ready to use.
    add_old(stage, 7, own, None, true);
    add_old(stage, 8, own, Some("2"), true);
    add_old(stage, 9, own, Some("1"), false);
}

fn deleted(stage: &Stage) -> Vec<u32> {
    (1..=9).filter(|day| !stage.volume_snapshots().contains(&format!("old-{day}"))).collect()
}

fn taken(stage: &Stage) -> Vec<String> {
    stage.volume_snapshots().into_iter().filter(|name| name.starts_with("data-")).collect()
}

/// Plays the script with two pods, and a storage system whose snapshots are ready to use at once, or only when the script says so.
async fn with_storage(stage: &Stage, (policy, series): (&str, &str), are_ready: bool, script: impl Future<Output = ()>) {
    stage.enable();
    stage.apply_policy(policy);
    stage.apply_set_with_volumes(2, &["data"]);
    add_earlier_snapshots(stage, series);
    stage.until_settled().await;
    tokio::select! {
        () = script => {}
        () = stage.take_snapshots(1, are_ready) => {}
    }
}

async fn until_taken(stage: &Stage) {
    stage.until("all volumes are taken", |stage| guardian_test_json::at(&stage.state(), "/snapshot/pending").is_some()).await;
}

async fn update(stage: &Stage, revision: &str) {
    stage.change_set(2, revision);
    for ordinal in [1, 0] {
        stage.let_evicted_pod_go(ordinal).await;
        assert_eq!(stage.state()["snapshottedFor"], revision);
        stage.new_pod(ordinal, revision);
    }
    stage.until_settled().await;
}

#[test]
fn a_task_succeeds_and_prunes_only_when_all_of_its_volumes_are_ready_to_use() {
    play(async |stage| {
        let succeeded = || stage.state()["ticks"]["backup"]["succeeded"].clone();
        let policy = "tasks: {backup: {snapshot: true, schedule: '0 * * * *', keep: 2}}\n";
        with_storage(&stage, (policy, "backup"), false, async {
            seconds(3600).await;
            until_taken(&stage).await;
            for name in taken(&stage) {
                assert_eq!((succeeded(), deleted(&stage)), (Value::Null, Vec::new()));
                stage.set_snapshot_status(&name, "readyToUse", json!(true));
                seconds(60).await;
            }
            assert!(succeeded().is_string());
            let summaries = Vec::from_iter(stage.events().into_iter().filter(|event| event.contains("is ready to use")));
            assert!(
                matches!(&summaries[..], [only] if only.starts_with("Normal StatefulSet Scheduled: scheduled for")),
                "{summaries:?}"
            );
            assert_eq!(deleted(&stage), [4, 5]);
        })
        .await;
    });
}

#[test]
fn a_snapshot_that_never_becomes_ready_deletes_nothing_and_the_update_waits_for_another() {
    for policy in [BEFORE_UPDATES.to_owned(), BEFORE_UPDATES.replace("guarded", "recreate")] {
        play(async |stage| {
            with_storage(&stage, (&policy, "before.update"), false, async {
                stage.change_set(2, "r2");
                until_taken(&stage).await;
                stage.set_snapshot_status(&taken(&stage)[0], "creationTime", Value::Null);
                stage.set_snapshot_status(&taken(&stage)[0], "error", json!({"message": "the quota is used up"}));
                seconds(700).await;
                assert!(stage.state()["holds"].to_string().contains("the quota is used up"), "{}", stage.state());
                seconds(3000).await;
                assert_eq!((taken(&stage).len(), deleted(&stage)), (4, Vec::new()));
                assert!(!stage.is_evicted(0) && !stage.is_evicted(1));
                taken(&stage).iter().for_each(|name| stage.set_snapshot_status(name, "readyToUse", json!(true)));
                stage.let_evicted_pod_go(1).await;
            })
            .await;
        });
    }
}

#[test]
fn an_error_that_stays_in_the_status_during_a_long_upload_does_not_fail_the_snapshot() {
    play(async |stage| {
        with_storage(&stage, (BEFORE_UPDATES, "before.update"), false, async {
            stage.change_set(2, "r2");
            until_taken(&stage).await;
            stage.set_snapshot_status(&taken(&stage)[0], "error", json!({"message": "a timeout", "time": stage.time()}));
            seconds(3 * 3600).await;
            taken(&stage).iter().for_each(|name| stage.set_snapshot_status(name, "readyToUse", json!(true)));
            stage.let_evicted_pod_go(1).await;
            assert_eq!(taken(&stage).len(), 2, "no second snapshot was needed");
        })
        .await;
    });
}

#[test]
fn each_update_has_one_snapshot_and_a_refused_deletion_is_made_up_for() {
    play(async |stage| {
        with_storage(&stage, (BEFORE_UPDATES, "before.update"), true, async {
            stage.api.fail_next("DELETE volumesnapshots", Fault::Status(403));
            update(&stage, "r2").await;
            assert_eq!((taken(&stage).len(), deleted(&stage)), (2, Vec::new()));
            update(&stage, "r3").await;
            assert_eq!((taken(&stage).len(), deleted(&stage)), (4, vec![4, 5, 6, 7, 8, 9]));
        })
        .await;
    });
}

#[test]
fn a_pod_that_does_not_work_is_repaired_without_a_snapshot() {
    play(async |stage| {
        with_storage(&stage, (BEFORE_UPDATES, "before.update"), false, async {
            stage.stop_container(1, "Error", 1);
            stage.set_ready(1, false);
            seconds(90).await;
            stage.change_set(2, "r2");
            stage.let_evicted_pod_go(1).await;
            assert_eq!(taken(&stage).len(), 0);
        })
        .await;
    });
}

#[tokio::test(start_paused = true)]
async fn whenever_the_controller_is_killed_the_update_gets_one_snapshot_and_the_same_ones_are_deleted() {
    let story = async |stage: &Stage| with_storage(stage, (BEFORE_UPDATES, "before.update"), true, update(stage, "r2")).await;
    let ends =
        async |stage: &Stage, wrong: Wrong<'_>| assert_eq!((taken(stage).len(), deleted(stage)), (2, vec![4, 5]), "{wrong}");
    each_call(&KILLED, story, ends).await;
}
