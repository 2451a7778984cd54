//! All members are lost at once: who starts the cluster again, without faults, with faults, and when the controller is killed at any call.

use guardian_testing::{KILLED, Stage, play, seconds, sweep};
use serde_json::json;

const POLICY: &str = "\
hooks:
  position: {command: [say], timeout: 20s}
  restart: {command: [seed], timeout: 20s}
  rejoin: {command: [follow], timeout: 20s}
";
const WAITS: &[&str] = &["--wait", "forever"];

/// Three members, of which the second has the newest data.
async fn members(stage: &Stage) {
    for (pod, position) in [("redis-0", "a 7"), ("redis-1", "a 9"), ("redis-2", "a 8")] {
        stage.runner.says_position(pod, position);
    }
    stage.enable();
    stage.apply_policy(POLICY);
    stage.apply_set_with_claims(3);
    stage.until_settled().await;
}

/// The first pod that has been told to start and has not.
fn next(stage: &Stage, started: &[u32]) -> Option<u32> {
    let ordinal = |told: String| told.split(' ').next()?.strip_prefix("redis-")?.parse().ok();
    stage.runner.begun().into_iter().filter_map(ordinal).find(|ordinal| !started.contains(ordinal))
}

/// Starts the pods in the order in which they may, and returns it.
async fn start(stage: &Stage, pods: usize) -> Vec<u32> {
    let mut started = Vec::new();
    while started.len() < pods {
        stage.until("the next pod may start", |s| next(s, &started).is_some()).await;
        let Some(ordinal) = next(stage, &started) else { continue };
        stage.end_init(ordinal, 0, "");
        stage.start_container(ordinal);
        started.push(ordinal);
    }
    started
}

async fn restarted(stage: &Stage) {
    members(stage).await;
    (0..3).for_each(|ordinal| stage.vanish(ordinal));
    (0..3).for_each(|ordinal| stage.new_pod_in_init(ordinal, WAITS));
    assert_eq!(start(stage, 3).await, [1, 0, 2]);
    stage.until_settled().await;
    stage.until("it is over", |s| s.state().get("restart").is_none()).await;
}

#[tokio::test(start_paused = true)]
async fn the_newest_data_starts_first_and_the_history_says_why() {
    let stage = Stage::new();
    stage.play(1, restarted(&stage)).await;
    assert_eq!(stage.hooks().iter().filter(|hook| hook.starts_with("restart ")).collect::<Vec<_>>(), ["restart redis-1"]);
    let told = stage.history().iter().any(|record| record["message"].as_str().is_some_and(|text| text.contains("says `a 9`")));
    assert!(told, "{:#?}", stage.history());
}

/// As by `kubectl replace --force`. Without a policy, pods would start as they come.
#[test]
fn members_that_wait_go_on_waiting_while_their_policy_is_replaced() {
    play(async |stage| {
        members(&stage).await;
        (0..3).for_each(|ordinal| stage.vanish(ordinal));
        (0..2).for_each(|ordinal| stage.new_pod_in_init(ordinal, WAITS));
        stage.delete_policy();
        seconds(20).await;
        assert_eq!(next(&stage, &[]), None);
        stage.apply_policy(POLICY);
        stage.new_pod_in_init(2, WAITS);
        assert_eq!(start(&stage, 3).await, [1, 0, 2]);
    });
}

/// The pod that was left out may have newer data of the same history. The others must not take it for theirs when it is back.
#[test]
fn whoever_starts_the_cluster_is_told_who_was_left_out() {
    let stage = play(async |stage| {
        members(&stage).await;
        (0..3).for_each(|ordinal| stage.vanish(ordinal));
        let mut state = stage.state();
        state["restart"] = json!({"without": [1]});
        stage.set_state(&state.to_string());
        [0, 2].into_iter().for_each(|ordinal| stage.new_pod_in_init(ordinal, WAITS));
        assert_eq!(start(&stage, 2).await, [2, 0]);
    });
    let started = stage.runner.started();
    let restart = started.iter().find(|order| order.request.hook == "restart").expect("it has run");
    assert_eq!((restart.pod.as_str(), restart.request.env["GUARDIAN_WITHOUT"].as_str()), ("redis-2", "redis-1"));
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_at_any_call_start_one_cluster() {
    let asked = "ClusterRestart Succeeded 1";
    let rejoined = "Deleted|Unknown Succeeded 1";
    sweep(&KILLED, restarted, &[asked, asked, asked, asked, rejoined, rejoined, rejoined]).await;
}

#[test]
fn a_single_pod_starts_at_once_if_another_one_answers() {
    let stage = play(async |stage| {
        members(&stage).await;
        stage.vanish(0);
        stage.new_pod_in_init(0, WAITS);
        assert_eq!(start(&stage, 1).await, [0]);
        stage.until_settled().await;
    });
    assert_eq!(stage.hooks(), ["rejoin redis-0"]);
}

/// Such pods are not watched. They run until the StatefulSet is rolled out.
#[test]
fn the_first_guarded_pod_starts_beside_others_that_are_older_than_the_guardian() {
    let stage = play(async |stage| {
        members(&stage).await;
        (1..3).for_each(|ordinal| stage.unguard_pod(ordinal));
        stage.vanish(0);
        stage.new_pod_in_init(0, WAITS);
        assert_eq!(start(&stage, 1).await, [0]);
    });
    assert!(stage.hooks().is_empty() && stage.held_by().is_empty(), "nobody was asked");
}

/// After a power cut, the API server calls pods running until it misses their nodes.
#[test]
fn pods_that_only_seem_to_run_let_nobody_in() {
    play(async |stage| {
        members(&stage).await;
        stage.vanish(0);
        ["redis-1", "redis-2"].into_iter().for_each(|pod| stage.runner.lose(pod));
        stage.new_pod_in_init(0, WAITS);
        seconds(60).await;
        assert!(stage.runner.begun().is_empty() && stage.runner.rounds().is_empty(), "nobody has answered");
        (1..3).for_each(|ordinal| stage.stop_container(ordinal, "Error", 137));
        stage.until_said("Missing: redis-1 (does not run), redis-2 (does not run)").await;
        assert_eq!((stage.runner.begun().len(), stage.held_by()), (0, vec!["ClusterRestart".to_owned()]));
    });
}
