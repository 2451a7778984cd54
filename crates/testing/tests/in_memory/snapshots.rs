//! `guardian snapshot`: data is frozen while VolumeSnapshots are taken, and never longer than the controller is there.

use guardian_testing::{Answer, KILLED, Stage, Wrong, each_call};
use serde_json::Value;

const POLICY: &str = "hooks: {freeze: {command: [lock], hold: true, max: 20s}}\n";

/// The storage system takes each VolumeSnapshot a second after it was requested.
async fn story(stage: &Stage, policy: &str) {
    with_volumes(stage, policy, &["data"]).await;
}

/// Two volumes for each pod, and a storage system that can snapshot both at once.
async fn together(stage: &Stage, policy: &str) {
    stage.offer_group_snapshots();
    with_volumes(stage, policy, &["data", "log"]).await;
}

async fn with_volumes(stage: &Stage, policy: &str, volumes: &[&str]) {
    let script = async {
        stage.enable();
        stage.apply_policy(policy);
        stage.apply_set_with_volumes(2, volumes);
        stage.until_settled().await;
        stage.ask_snapshot(&[0, 1]);
        stage.until("the snapshot is over", |s| guardian_test_json::at(&s.state(), "/snapshot/left").is_none()).await;
        stage.until_settled().await;
    };
    tokio::select! {
        () = script => {}
        () = stage.take_snapshots(1, true) => {}
    }
}

#[tokio::test(start_paused = true)]
async fn each_pod_is_frozen_while_its_volumes_are_snapshotted() {
    let stage = Stage::new();
    stage.play(1, story(&stage, POLICY)).await;
    assert_eq!(stage.hooks(), ["freeze redis-0", "freeze redis-1"]);
    assert_eq!(stage.cuts(), ["data-redis-0-monday frozen", "data-redis-1-monday frozen"]);
}

#[tokio::test(start_paused = true)]
async fn without_a_hook_snapshots_are_taken_all_the_same() {
    let stage = Stage::new();
    stage.play(1, story(&stage, "container: redis\n")).await;
    assert_eq!(stage.hooks(), Vec::<String>::new());
    assert_eq!(stage.cuts(), ["data-redis-0-monday not frozen", "data-redis-1-monday not frozen"]);
}

#[tokio::test(start_paused = true)]
async fn a_freeze_that_fails_leaves_no_snapshot_behind() {
    let stage = Stage::new();
    stage.runner.answer([Answer::exit(1)]);
    stage.play(1, story(&stage, POLICY)).await;
    assert_eq!(stage.cuts(), ["data-redis-1-monday frozen"]);
    assert_eq!(stage.called("POST volumesnapshots"), 1);
}

#[tokio::test(start_paused = true)]
async fn whenever_the_controller_is_killed_another_one_completes_the_snapshot() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        let cuts = stage.cuts();
        assert_eq!(cuts.len(), 2, "{wrong}: {cuts:?} {:#?}", stage.history());
        assert!(cuts.iter().all(|cut| !cut.ends_with("not taken")), "{wrong}: {cuts:?}");
        // Only of the pod that was frozen when the controller ended, nobody knows whether that lasted.
        assert!(cuts.iter().filter(|cut| cut.ends_with(" not frozen")).count() <= 1, "{wrong}: {cuts:?}");
    };
    each_call(&KILLED, async |stage| story(stage, POLICY).await, ends).await;
}

#[tokio::test(start_paused = true)]
async fn the_volumes_of_a_pod_are_taken_at_once_where_the_storage_system_can_do_that() {
    let stage = Stage::new();
    stage.play(1, together(&stage, POLICY)).await;
    let taken = ["data-redis-0", "log-redis-0", "data-redis-1", "log-redis-1"].map(|claim| format!("snapshot-of-{claim} frozen"));
    assert_eq!(stage.cuts(), taken);
    assert_eq!((stage.called("POST volumesnapshots"), stage.called("POST volumegroupsnapshots")), (0, 2));
    assert_eq!(stage.labelled_snapshots("monday"), 4, "`guardian restore` finds them by their labels");

    let stage = Stage::new();
    stage.play(1, together(&stage, "container: redis\n")).await;
    let history = stage.history();
    let fits = |record: &&Value| record["message"].to_string().contains("2 VolumeSnapshots, without a freeze, so only crash-");
    assert_eq!(history.iter().filter(fits).count(), 2, "{history:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_group_whose_snapshots_cannot_be_found_is_not_called_complete() {
    let stage = Stage::new();
    stage.api.forbid("volumesnapshots");
    stage.play(1, together(&stage, POLICY)).await;
    let cuts = stage.cuts();
    assert!(cuts.len() == 4 && cuts.iter().all(|cut| cut.ends_with("not taken")), "{cuts:?}");
    let problem = stage.state()["snapshot"]["cuts"][0]["problem"].to_string();
    assert!(problem.contains("it is missing, although VolumeGroupSnapshot redis-0-monday is taken"), "{problem}");
}

#[tokio::test(start_paused = true)]
async fn whenever_the_controller_is_killed_another_one_completes_a_group() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        let cuts = stage.cuts();
        assert_eq!(cuts.len(), 4, "{wrong}: {cuts:?} {:#?}", stage.history());
        assert!(cuts.iter().all(|cut| cut.starts_with("snapshot-of-") && !cut.ends_with("not taken")), "{wrong}: {cuts:?}");
        assert_eq!(stage.labelled_snapshots("monday"), 4, "{wrong}");
    };
    each_call(&KILLED, async |stage| together(stage, POLICY).await, ends).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_freeze_each_pod_once() {
    let stage = Stage::new();
    stage.play(3, story(&stage, POLICY)).await;
    assert_eq!(stage.hooks(), ["freeze redis-0", "freeze redis-1"]);
    assert_eq!(stage.cuts(), ["data-redis-0-monday frozen", "data-redis-1-monday frozen"]);
}
