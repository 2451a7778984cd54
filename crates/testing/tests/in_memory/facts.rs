//! What an `init` is told before the application starts: whose data its pod has, and whether there is a cluster.

use std::time::Duration;

use guardian_testing::sim::Resource;
use guardian_testing::{Fault, Stage, play, seconds};

const ASKS: &str = "\
hooks:
  init: {command: [sh, -c, 'echo $GUARDIAN_DATA $GUARDIAN_CLUSTER']}
  join: {command: [join]}
  rejoin: {command: [rejoin]}
";
const WAITS: &[&str] = &["--wait", "30s"];

/// Two members with volumes, of which the first pod is gone.
async fn one_left(stage: &Stage) {
    stage.enable();
    stage.apply_policy(ASKS);
    stage.apply_set_with_claims(2);
    stage.until_settled().await;
    stage.until("the volumes are marked", |s| s.marks().len() == 2).await;
    stage.vanish(0);
}

fn lose_volume(stage: &Stage) {
    let claim = Resource::new("v1", "persistentvolumeclaims").named("shop", "data-redis-0");
    assert!(stage.api.world(|world| world.delete(&claim)).is_ok(), "there is a claim");
    let new = serde_json::json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim"});
    stage.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", &new);
}

async fn told(stage: &Stage, times: usize) {
    stage.until("init is told", |s| s.runner.begun().len() == times).await;
}

#[test]
fn whoever_has_lost_its_volume_learns_that_there_is_a_cluster_at_each_run_of_its_init() {
    let stage = play(async |stage| {
        one_left(&stage).await;
        lose_volume(&stage);
        stage.new_pod_in_init(0, WAITS);
        told(&stage, 1).await;
        stage.assert_silence_for(Duration::from_secs(100)).await; // a pod that waits for longer is reported
        stage.run_init(0, 1);
        told(&stage, 2).await;
        stage.end_init(0, 0, "");
        stage.start_container(0);
        stage.until("it joins", |s| s.hooks().last().is_some_and(|last| last == "join redis-0")).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.runner.begun(), ["redis-0 VolumeLost new exists"; 2]);
}

#[test]
fn a_new_cluster_is_new_for_its_first_pods() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(ASKS);
        stage.apply_set_with_claims(0);
        stage.change_set(2, "r1");
        for ordinal in 0..2 {
            let claim = serde_json::json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim"});
            stage.new_pod_in_init(ordinal, WAITS);
            // The PVC may be seen later than its pod.
            seconds(1).await;
            assert_eq!(stage.runner.begun().len(), ordinal as usize);
            stage.api.put("v1", "persistentvolumeclaims", "shop", &format!("data-redis-{ordinal}"), &claim);
            told(&stage, ordinal as usize + 1).await;
        }
    });
    assert_eq!(stage.runner.begun(), ["redis-0 FirstStart new new", "redis-1 FirstStart new new"]);
}

#[test]
fn who_cannot_be_told_is_told_again_and_who_does_not_wait_is_not() {
    let stage = play(async |stage| {
        one_left(&stage).await;
        stage.api.fail_next("TELL", Fault::Cut);
        stage.new_pod_in_init(0, &["--wait", "forever"]);
        told(&stage, 1).await;
        assert_eq!(stage.called("TELL"), 2);
        stage.vanish(0);
        stage.new_pod_in_init(0, &[]);
        stage.assert_silence_for(Duration::from_secs(100)).await; // a pod that waits for longer is reported
    });
    assert_eq!(stage.runner.begun(), ["redis-0 Deleted member exists"]);
}

/// Scaled to zero, a cluster is shut down. Its members keep their places.
#[test]
fn after_zero_replicas_members_are_members_and_nobody_joins() {
    let stage = play(async |stage| {
        one_left(&stage).await;
        stage.change_set(0, "r1");
        // A pod takes a moment to stop.
        seconds(1).await;
        stage.vanish(1);
        seconds(3600).await;
        stage.change_set(2, "r1");
        for ordinal in 0..2 {
            stage.new_pod_in_init(ordinal, WAITS);
            told(&stage, ordinal as usize + 1).await;
            stage.end_init(ordinal, 0, "");
            stage.start_container(ordinal);
        }
        stage.until("both are back", |s| s.hooks().len() == 4).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.runner.begun(), ["redis-0 ClusterRestart member exists", "redis-1 ClusterRestart member exists"]);
    assert_eq!(stage.hooks(), ["join redis-0", "join redis-1", "rejoin redis-0", "rejoin redis-1"]);
}

/// For example after a first policy whose `init` never succeeded.
#[test]
fn if_init_fails_because_nobody_knows_whose_data_it_has_a_person_is_asked() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(ASKS);
        stage.apply_set_with_claims(0);
        stage.change_set(1, "r1");
        let claim = serde_json::json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim"});
        stage.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", &claim);
        seconds(3600).await;
        stage.new_pod_in_init(0, WAITS);
        told(&stage, 1).await;
        stage.run_init(0, 1);
        stage.until("a person is asked", |s| s.held_by() == ["UnknownHistory"]).await;
        told(&stage, 2).await;
    });
    assert_eq!(stage.runner.begun(), ["redis-0 FirstStart unknown unknown"; 2]);
}
