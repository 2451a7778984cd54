//! Members leave before a scale-in removes them: what the controller does, without faults, with faults, and when it is killed at any call.

use guardian_testing::{Answer, KILLED, Stage, play, seconds, sweep};

const POLICY: &str = "\
hooks:
  join: {command: [join], timeout: 20s}
  leave: {command: [leave], timeout: 20s, retries: 1, backoff: 5s}
";

/// Four members; then the webhook delays a scale-in to this number.
async fn asked(stage: &Stage, replicas: u32) {
    four_members(stage).await;
    stage.ask_scale_in(Some(replicas));
}

async fn four_members(stage: &Stage) {
    stage.enable();
    stage.apply_policy("");
    stage.apply_set(4);
    stage.until_settled().await;
    stage.apply_policy(POLICY);
}

/// The StatefulSet controller removes the last pod once there is one replica less.
async fn removed(stage: &Stage, ordinal: u32) {
    stage.until("there is one replica less", |s| s.replicas() == u64::from(ordinal)).await;
    stage.vanish(ordinal);
}

#[test]
fn members_leave_one_by_one_and_only_then_their_pods_go() {
    let stage = play(async |stage| {
        asked(&stage, 2).await;
        stage.until("the first one leaves", |s| !s.runner.started().is_empty()).await;
        assert_eq!((stage.replicas(), stage.hooks()), (4, vec!["leave redis-3".to_owned()]));
        removed(&stage, 3).await;
        removed(&stage, 2).await;
        stage.until("the request is forgotten", |s| s.hand_overs() == 0).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.replicas(), stage.hooks()), (2, vec!["leave redis-3".to_owned(), "leave redis-2".to_owned()]));
    let request = &stage.runner.started()[0].request;
    let told = ["GUARDIAN_REASON", "GUARDIAN_ABOUT", "GUARDIAN_REPLICAS"].map(|name| request.env[name].as_str());
    assert_eq!(told, ["ScaleIn", "redis-3", "4"]);
}

#[test]
fn a_member_stays_until_it_has_left_or_may_stay_and_it_is_said_what_to_do() {
    for (is_taken_back, attempts) in [(true, 2), (false, 8)] {
        let stage = play(async |stage| {
            stage.runner.answer(vec![Answer::exit(1); 7]);
            asked(&stage, 3).await;
            stage.until_said("Warning StatefulSet HookFailed: the scale-in has stopped at 4 replicas").await;
            stage.until("it is held", |s| !s.held_by().is_empty()).await;
            assert_eq!((stage.replicas(), stage.hooks().len(), stage.held_by()), (4, 2, vec!["HookFailed".to_owned()]));
            if is_taken_back {
                stage.ask_scale_in(None);
                stage.until("nothing is held", |s| s.held_by().is_empty()).await;
                stage.assert_silence().await;
            } else {
                removed(&stage, 3).await;
            }
        });
        assert_eq!((stage.hooks().len(), stage.said("Warning StatefulSet HookFailed")), (attempts, 1), "{is_taken_back}");
    }
}

/// With `OrderedReady`, a pod stays until all others are ready.
#[test]
fn a_member_that_has_left_joins_again_if_its_pod_is_still_there_when_somebody_scales_out() {
    play(async |stage| {
        asked(&stage, 3).await;
        stage.until("there is one replica less", |s| s.replicas() == 3).await;
        seconds(60).await;
        assert!(!stage.is_evicted(3), "that is left to Kubernetes");
        stage.change_set(4, "r1");
        stage.until("it is recreated", |s| s.is_evicted(3)).await;
    });
}

/// One member leaves.
async fn scaled_in(stage: &Stage) {
    four_members(stage).await;
    // A second controller that still has the policy without the hook would skip the attempt of the first, and the hook would run again.
    seconds(1).await;
    stage.ask_scale_in(Some(3));
    removed(stage, 3).await;
    stage.until_settled().await;
    seconds(30).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_and_one_that_is_killed_at_any_call_let_each_member_leave_once() {
    sweep(&KILLED, scaled_in, &["ScaleIn Succeeded 1"]).await;
}
