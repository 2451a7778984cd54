//! A StatefulSet is scaled to zero and back: what the controller does, without faults, with faults, and when it is killed at any call.

use guardian_testing::{Answer, KILLED, Stage, play, seconds, sweep};

const POLICY: &str = "\
hooks:
  rejoin: {command: [rejoin], timeout: 20s}
  leave: {command: [leave], target: any, timeout: 20s}
  shutdown: {command: [save], timeout: 20s, retries: 1, backoff: 5s}
";

/// Three members; then the webhook delays a shutdown.
async fn asked(stage: &Stage) {
    stage.enable();
    stage.apply_policy("");
    stage.apply_set(3);
    stage.run_parallel();
    stage.until_settled().await;
    stage.apply_policy(POLICY);
    stage.ask_scale_in(Some(0));
}

/// The StatefulSet controller removes each pod that has to go.
async fn shut_down(stage: &Stage) {
    asked(stage).await;
    for ordinal in [2, 1, 0] {
        stage.until("there is one replica less", |s| s.replicas() == u64::from(ordinal)).await;
        stage.vanish(ordinal);
    }
    stage.until("the request is forgotten", |s| s.hand_overs() == 0).await;
}

#[test]
fn the_hook_runs_before_the_pods_go_one_by_one_and_members_come_back_to_their_places() {
    let stage = play(async |stage| {
        shut_down(&stage).await;
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(stage.hooks(), ["shutdown redis-0"]);
        stage.change_set(3, "r1");
        (0..3).for_each(|ordinal| stage.new_pod(ordinal, "r1"));
        stage.until("all are back", |s| s.hooks().len() == 4).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert!(stage.hooks()[1..].iter().all(|hook| hook.starts_with("rejoin ")), "{:?}", stage.hooks());
    let reasons: Vec<String> = stage.runner.started().iter().map(|run| run.request.env["GUARDIAN_REASON"].clone()).collect();
    assert_eq!(reasons, ["Shutdown", "ClusterRestart", "ClusterRestart", "ClusterRestart"]);
}

#[test]
fn a_hook_that_fails_keeps_the_pods_and_it_is_said_what_to_do() {
    let stage = play(async |stage| {
        stage.runner.answer(vec![Answer::exit(1); 2]);
        asked(&stage).await;
        stage.until_said("Warning StatefulSet HookFailed: the shutdown has stopped").await;
        stage.until("it is held", |s| !s.held_by().is_empty()).await;
        assert_eq!((stage.replicas(), stage.hooks().len(), stage.held_by()), (3, 2, vec!["HookFailed".to_owned()]));
        stage.ask_scale_in(None);
        stage.until("nothing is held", |s| s.held_by().is_empty()).await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.replicas(), stage.hooks().len()), (3, 2));
}

/// All pods go.
async fn story(stage: &Stage) {
    shut_down(stage).await;
    stage.until_settled().await;
    seconds(30).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_at_any_call_run_the_hook_once() {
    sweep(&KILLED, story, &["Shutdown Succeeded 1"]).await;
}
