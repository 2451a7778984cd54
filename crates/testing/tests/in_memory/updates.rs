//! A guarded update: one pod after the other, whatever happens to the controllers.
#![expect(clippy::expect_used, clippy::indexing_slicing, reason = "a test ends where it fails")]

use guardian_objects::names;
use guardian_testing::sim::Resource;
use guardian_testing::{Fault, KILLED, Stage, play, seconds, sweep};

const POLICY: &str = "\
update: {strategy: guarded}
hooks:
  rejoin: {command: [rejoin], timeout: 20s}
  beforeUpdate: {command: [before], timeout: 20s}
  afterUpdate: {command: [after], timeout: 20s}
";

/// Kubernetes replaces each pod that is evicted.
async fn story(stage: &Stage) {
    stage.at_rest(POLICY).await;
    stage.change_set(2, "r2");
    for ordinal in [1, 0] {
        stage.let_evicted_pod_go(ordinal).await;
        stage.new_pod(ordinal, "r2");
    }
    stage.until_settled().await;
    seconds(30).await;
}

#[test]
fn each_pod_runs_its_hooks_before_the_next_one_goes() {
    let stage = play(async |stage| {
        story(&stage).await;
        stage.assert_silence().await;
    });
    let turn = |pod| ["beforeUpdate", "rejoin", "afterUpdate"].map(|hook| format!("{hook} {pod}"));
    assert_eq!(stage.hooks(), [turn("redis-1"), turn("redis-0")].concat());
    let started = stage.runner.started();
    let after = started.iter().filter(|order| order.request.hook == "afterUpdate");
    let left: Vec<&str> = after.map(|order| order.request.env["GUARDIAN_OUTDATED"].as_str()).collect();
    assert_eq!(left, ["1", "0"], "the last one knows that it is the last");
}

#[test]
fn no_budget_keeps_a_pod_that_an_update_repairs() {
    play(async |stage| {
        stage.at_rest("update: {strategy: guarded}\nhooks: {rejoin: {command: [rejoin]}}\n").await;
        stage.stop_container(1, "Error", 1);
        stage.set_ready(1, false);
        seconds(90).await;
        stage.api.fail_next("POST pods", Fault::Status(429));
        stage.change_set(2, "r2");
        stage.until("it is deleted", |stage| stage.called("DELETE pods") == 1).await;
        stage.new_pod(1, "r2");
        stage.let_evicted_pod_go(0).await;
        assert_eq!(stage.called("DELETE pods"), 1, "one that works is evicted, and nothing else");
    });
}

/// What the StatefulSet says about its update.
fn says(stage: &Stage) -> Option<String> {
    let key = Resource::new("apps/v1", "statefulsets").named("shop", "redis");
    let set = stage.api.world(|world| world.get(&key).cloned()).expect("the StatefulSet");
    set["metadata"]["annotations"][names::UPDATE].as_str().map(str::to_owned)
}

/// Any change of the StatefulSet has Kubernetes try again at once what the webhook has denied.
#[test]
fn a_set_whose_update_waits_says_so_until_the_policy_leaves_it_to_kubernetes() {
    play(async |stage| {
        stage.at_rest("update: {strategy: guarded, approval: true}\n").await;
        stage.change_set(2, "r2");
        stage.until("it says so", |stage| says(stage).as_deref() == Some("UpdateWaits")).await;
        seconds(600).await;
        assert_eq!(stage.called("PATCH statefulsets"), 1, "once");
        stage.apply_policy("protect: {minReplicas: 1}\n");
        stage.until("it says nothing", |stage| says(stage).is_none()).await;
        seconds(30).await;
        stage.assert_silence().await;
    });
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_at_any_call_update_each_pod_once() {
    let turn = ["Update Succeeded 1", "Updated Succeeded 1", "Update Succeeded 1"];
    sweep(&KILLED, story, &[turn, turn].concat()).await;
}

#[test]
fn no_pod_is_updated_while_a_dump_or_a_load_runs_in_any_of_them() {
    for (strategy, ordinal, task, word) in [
        ("guarded", 0, "dump", "dump"),
        ("guarded", 1, "dump", "dump"),
        ("recreate", 0, "dump", "dump"),
        ("guarded", 0, "load", "restore"),
    ] {
        play(async |stage| {
            stage.at_rest(&format!("update: {{strategy: {strategy}}}\n")).await;
            let dump = stage.claim_task(&format!("tasks.{task}"), ordinal);
            stage.change_set(2, "r2");
            seconds(20).await;
            assert!(!stage.is_evicted(0) && !stage.is_evicted(1));
            assert!(
                stage.state()["holds"].to_string().contains(&format!("the update waits for the {word}")),
                "{}",
                stage.state()
            );
            stage.start_and_close(&dump).await;
            stage.let_evicted_pod_go(1).await;
        });
    }
}
