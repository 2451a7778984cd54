//! A drain moves the role first: what the controller does, without faults, with faults, and when it is killed at any call.

use std::time::Duration;

use guardian_testing::{ANY_FAULT, Answer, Stage, play, seconds, sweep};
use tokio::time::sleep;

const POLICY: &str = "\
role: {command: [role], every: 5s, timeout: 2s}
hooks:
  switchover: {command: [move], target: \"role:primary\", timeout: 20s}
";

/// A labelled primary and a replica; then the webhook delays an eviction of the primary.
async fn asked(stage: &Stage) {
    stage.runner.prints("redis-0", "primary 1");
    stage.runner.prints("redis-1", "replica");
    stage.usual(POLICY);
    stage.until("the labels are there", |s| s.roles() == ["primary", "replica"]).await;
    stage.until_settled().await;
    stage.hand_over(0);
}

/// Waits until the hook has moved the role.
async fn moved(stage: &Stage) {
    asked(stage).await;
    stage.until("the hook runs", |s| !s.runner.started().is_empty()).await;
    stage.runner.prints("redis-0", "replica");
    stage.runner.prints("redis-1", "primary 2");
    stage.until("it has moved", |s| s.roles() == ["replica", "primary"] && !s.told().is_empty()).await;
    stage.until_settled().await;
}

#[test]
fn the_role_is_moved_once_and_the_lease_goes() {
    let stage = play(async |stage| {
        moved(&stage).await;
        stage.until("the Lease is gone", |s| s.hand_overs() == 0).await;
        stage.assert_silence().await;
    });
    let started = stage.runner.started();
    let [order] = &started[..] else { panic!("{started:?}") };
    let told = |name: &str| order.request.env.get(name).cloned().unwrap_or_default();
    assert_eq!((order.pod.as_str(), order.request.hook.as_str(), order.request.timeout_ms), ("redis-0", "switchover", 20_000));
    assert_eq!((told("GUARDIAN_REASON").as_str(), told("GUARDIAN_ROLE").as_str()), ("Drained", "primary"));
    assert_eq!(told("GUARDIAN_READY_PEERS"), "redis-1.redis.shop.svc");
    assert_eq!(stage.told(), ["Drained Succeeded 1"]);
}

/// The label changes right after the hook, not at the next interval, because a drain tries again every few seconds.
#[test]
fn the_label_follows_the_hook_at_once() {
    play(async |stage| {
        asked(&stage).await;
        stage.until("the hook runs", |s| !s.runner.started().is_empty()).await;
        stage.runner.prints("redis-0", "replica");
        stage.until("it has ended", |s| !s.told().is_empty()).await;
        sleep(Duration::from_millis(500)).await;
        assert_eq!(stage.roles(), ["replica", "replica"]);
        assert_eq!(stage.hand_overs(), 1, "it is not known to have moved");
    });
}

/// A replica may need a minute until it can take over.
#[test]
fn a_hook_that_fails_runs_again_while_the_eviction_waits_whatever_its_retries() {
    let stage = play(async |stage| {
        stage.runner.answer(vec![Answer::exit(1); 5]);
        asked(&stage).await;
        stage.until("it has failed", |s| !s.told().is_empty()).await;
        seconds(1).await;
        assert_eq!(
            stage.setback(),
            "Retrying: switchover exited with code 1 after 2.0 s; it is tried again while the eviction waits"
        );
        stage.until("it succeeds", |s| s.told().len() == 6).await;
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(stage.hand_overs(), 1, "its time counts");
    });
    let failed = (1..=5).map(|n| format!("Drained Retrying {n}"));
    assert_eq!(stage.told(), failed.chain(["Drained Succeeded 6".to_owned()]).collect::<Vec<_>>());
}

#[test]
fn a_hook_that_keeps_failing_is_given_up_when_its_time_is_over_and_the_lease_says_so() {
    let stage = play(async |stage| {
        stage.runner.answer(vec![Answer::exit(1); 50]);
        asked(&stage).await;
        stage.until("it is given up", |s| s.told().last().is_some_and(|told| told.starts_with("Drained Failed"))).await;
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(stage.setback(), "Failed: switchover exited with code 1 after 2.0 s");
    });
    assert_eq!(stage.runner.started().len(), 9, "with pauses of 5 s, and then of 10 s");
}

#[test]
fn a_set_on_hold_hands_nothing_over() {
    let stage = play(async |stage| {
        stage.runner.prints("redis-0", "primary");
        stage.runner.prints("redis-1", "replica");
        stage.usual(POLICY);
        stage.until("the labels are there", |s| s.roles() == ["primary", "replica"]).await;
        stage.until_settled().await;
        stage.annotate_set("stateful-guardian.io/hold", Some("on call"));
        stage.until("it is said", |s| !s.events().is_empty()).await;
        stage.hand_over(0);
        stage.assert_silence().await;
    });
    assert!(stage.runner.started().is_empty());
}

/// A namespace can run eight hooks at a time, but a drain waits for only 100 s.
#[tokio::test(start_paused = true)]
async fn a_role_is_handed_over_at_once_however_many_hooks_and_commands_take_long_in_the_namespace() {
    for by_hand in [true, false] {
        let stage = Stage::new();
        stage.runner.answer(vec![Answer::after(3000); 9]);
        let script = async {
            stage.runner.prints("redis-0", "primary 1");
            stage.enable();
            stage.apply_policy(&format!("{POLICY}  rejoin: {{command: [rejoin], timeout: 1h}}\n"));
            stage.apply_set(10);
            stage.until("there is a primary", |s| s.roles()[0] == "primary").await;
            stage.until_settled().await;
            // Only one that is back can take over.
            for ordinal in 1..9 {
                if by_hand {
                    stage.start_and_leave(&stage.claim_command(ordinal)).await;
                } else {
                    stage.restart_container(ordinal, "Error", 1);
                }
            }
            // By now, the controller is asking for the outcome of the commands.
            seconds(40).await;
            stage.hand_over(0);
            seconds(1).await;
            assert_eq!(stage.hooks().last().map(String::as_str), Some("switchover redis-0"), "{by_hand}");
        };
        stage.play(1, script).await;
    }
}

/// The scenario for faults: it ends after a call whose answer was lost has been repeated, and after each controller has asked for the roles itself.
async fn swept(stage: &Stage) {
    moved(stage).await;
    seconds(10).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_or_fails_at_any_call_start_the_hook_once() {
    sweep(&ANY_FAULT, swept, &["Drained Succeeded 1"]).await;
}
