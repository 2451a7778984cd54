//! Commands that users run by hand: what the controller does while the user is connected, and afterwards.

use guardian_hook::protocol::RunResult;
use guardian_testing::{ANY_FAULT, Answer, Stage, play, seconds, sweep};

const POLICY: &str = "\
hooks:
  rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}
tasks:
  nightly: {command: [backup], timeout: 1m, retries: 3}
";

/// A user has started a task and disconnected; its end is recorded.
async fn left(stage: &Stage) {
    stage.at_rest(POLICY).await;
    let order = stage.claim_command(1);
    stage.start_and_leave(&order).await;
    stage.until("its end is recorded", |s| !s.told().is_empty()).await;
    stage.until_settled().await;
}

#[test]
fn a_command_whose_caller_is_gone_is_started_once_and_closed_with_its_end() {
    let stage = play(async |stage| {
        left(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["tasks.nightly redis-1"]);
    assert_eq!(stage.told(), ["Requested Succeeded 1"]);
    let message = "requested by alice: tasks.nightly succeeded after 2.0 s";
    assert!(stage.history().iter().any(|record| record["message"] == message), "{:#?}", stage.history());
    assert_eq!(
        stage.events(),
        [format!("Normal Pod Requested: {message}"), format!("Normal StatefulSet Requested: redis-1: {message}")]
    );
}

#[test]
fn a_failure_is_closed_as_it_is_and_not_tried_again() {
    let stage = play(async |stage| {
        stage.runner.answer([Answer::after(3600)]);
        left(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.hooks().len(), stage.told()), (1, vec!["Requested Failed 1".to_owned()]));
    assert!(stage.history().iter().any(|record| record.to_string().contains("killed at its timeout, after 60.0 s")));
}

#[test]
fn a_command_that_its_caller_never_started_is_never_started() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        let order = stage.claim_command(1);
        stage.until("it is recorded", |s| !s.told().is_empty()).await;
        stage.until_settled().await;
        // The user comes back and does not know that the task is closed.
        let late = stage.runner.run(&order).await.expect("an outcome");
        assert!(matches!(late.result, RunResult::NotFound { .. }), "{late:?}");
        stage.assert_silence().await;
    });
    assert_eq!((stage.hooks(), stage.told()), (Vec::new(), vec!["Requested Failed 1".to_owned()]));
    assert!(stage.history().iter().any(|record| record.to_string().contains("was never started")), "{:#?}", stage.history());
}

#[test]
fn a_caller_who_is_there_is_left_alone() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        let order = stage.claim_command(0);
        stage.start_and_close(&order).await;
        seconds(60).await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.called("EXEC"), stage.hooks()), (0, vec!["tasks.nightly redis-0".to_owned()]));
}

#[test]
fn while_it_runs_its_pod_is_left_alone_and_the_others_are_not() {
    let stage = play(async |stage| {
        stage.runner.answer([Answer::after(50)]);
        stage.at_rest(POLICY).await;
        let order = stage.claim_command(0);
        stage.start_and_leave(&order).await;
        stage.restart_container(1, "Error", 1);
        stage.until("the other has rejoined", |s| s.told() == ["Crash Succeeded 1"]).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.hooks(), ["tasks.nightly redis-0", "rejoin redis-1"]);
    assert_eq!(stage.told(), ["Crash Succeeded 1", "Requested Succeeded 1"]);
}

#[test]
fn a_pod_that_is_replaced_ends_its_command_and_its_next_start_is_answered() {
    let stage = play(async |stage| {
        stage.runner.answer([Answer::after(50)]);
        stage.at_rest(POLICY).await;
        let order = stage.claim_command(0);
        stage.start_and_leave(&order).await;
        stage.restart_container(0, "OOMKilled", 137);
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["tasks.nightly redis-0", "rejoin redis-0"]);
    assert_eq!(stage.told(), ["Requested Superseded 1", "OOMKilled Succeeded 1"]);
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_or_fails_at_any_call_close_it_once() {
    sweep(&ANY_FAULT, left, &["Requested Succeeded 1"]).await;
}
