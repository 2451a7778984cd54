//! How the controller reacts to events in a cluster: without faults, with faults, and when it is killed at any call.

use std::time::Duration;

use guardian_testing::{Answer, Fault, KILLED, POLICY, Stage, play, seconds, sweep};

/// Creates the StatefulSet, waits for the first starts, lets `happens` act on it, and waits until that has been handled.
async fn after_first_starts(stage: &Stage, policy: &str, happens: impl AsyncFnOnce(&Stage)) {
    stage.at_rest(policy).await;
    assert!(stage.runner.started().is_empty(), "nothing runs at a first start");
    happens(stage).await;
    stage.until("it is seen", |s| !s.told().is_empty()).await;
    stage.until_settled().await;
}

async fn restarted(stage: &Stage) {
    after_first_starts(stage, POLICY, async |s| s.restart_container(1, "Error", 137)).await;
}

async fn replaced(stage: &Stage) {
    after_first_starts(stage, POLICY, async |s| {
        s.delete_pod(1).await;
        s.new_pod(1, "r1");
    })
    .await;
}

async fn failing_twice(stage: &Stage) {
    stage.runner.answer([Answer::exit(1), Answer::exit(1)]);
    after_first_starts(stage, POLICY, async |s| s.restart_container(0, "OOMKilled", 137)).await;
}

#[test]
fn a_restarted_container_is_rejoined_once_recorded_and_then_left_alone() {
    let stage = play(async |stage| {
        restarted(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.attempts(), ["redis-1 1"]);
    assert_eq!(stage.told(), ["Crash Succeeded 1"]);
    let why = "the previous container exited with code 137 (Error): rejoin succeeded after 2.0 s";
    assert_eq!(stage.events(), [format!("Normal Pod Crash: {why}"), format!("Normal StatefulSet Crash: redis-1: {why}")]);
}

#[tokio::test(start_paused = true)]
async fn the_hook_is_told_where_it_is_and_why() {
    let stage = Stage::new();
    stage.play(1, restarted(&stage)).await;
    let started = stage.runner.started();
    let request = &started[0].request;
    let id = &request.run_id;
    for (name, value) in [
        ("GUARDIAN_HOOK", "rejoin"),
        ("GUARDIAN_NAMESPACE", "shop"),
        ("GUARDIAN_SET", "redis"),
        ("GUARDIAN_POD", "redis-1"),
        ("GUARDIAN_ORDINAL", "1"),
        ("GUARDIAN_SERVICE", "redis"),
        ("GUARDIAN_REASON", "Crash"),
        ("GUARDIAN_RUN_ID", id.as_str()),
        ("GUARDIAN_ATTEMPT", "1"),
        ("GUARDIAN_REPLICAS", "2"),
        ("GUARDIAN_PEERS", "redis-0.redis.shop.svc"),
        ("GUARDIAN_READY_PEERS", "redis-0.redis.shop.svc"),
        ("GUARDIAN_NEW_PEERS", ""),
        ("GUARDIAN_OLD_IP", ""),
        ("GUARDIAN_NEW_IP", "10.0.0.11"),
    ] {
        assert_eq!(request.env.get(name).map(String::as_str), Some(value), "{name}");
    }
    assert_eq!(request.timeout_ms, 30_000);
}

#[test]
fn a_replaced_pod_is_rejoined_once_with_the_reason_that_was_seen() {
    let stage = play(async |stage| {
        replaced(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.attempts(), ["redis-1 1"]);
    assert_eq!(stage.told(), ["Deleted Succeeded 1"]);
}

#[test]
fn a_hook_that_fails_twice_is_tried_until_it_succeeds() {
    let stage = play(async |stage| {
        failing_twice(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.attempts(), ["redis-0 1", "redis-0 2", "redis-0 3"]);
    assert_eq!(stage.told(), ["OOMKilled Retrying 1", "OOMKilled Retrying 2", "OOMKilled Succeeded 3"]);
    assert_eq!(stage.said("Warning Pod RejoinFailed"), 2, "{:#?}", stage.events());
}

#[test]
fn a_hook_that_has_used_up_its_retries_is_said_to_fail_once_and_tried_until_it_succeeds() {
    let stage = play(async |stage| {
        let hang = Answer::after(3600);
        stage.runner.answer([Answer::exit(1), hang].into_iter().chain(vec![Answer::exit(1); 12]));
        restarted(&stage).await;
        stage.until_said("Warning StatefulSet HookFailed").await;
        stage.until("it succeeds", |s| s.held_by().is_empty()).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.attempts().len(), 15);
    let told = ["Crash Retrying 1", "Crash Retrying 2", "Crash Failed 3", "Crash Failed 14", "Crash Succeeded 15"];
    assert_eq!(stage.told(), told, "the first failure and the latest");
    assert_eq!(
        (stage.said("Warning StatefulSet HookFailed"), stage.said("Warning Pod RejoinFailed")),
        (1, 3),
        "{:#?}",
        stage.events()
    );
    assert!(stage.events().iter().any(|e| e.starts_with("Warning StatefulSet RejoinFailed: redis-1: ")), "{:#?}", stage.events());
    let timed_out = stage.history().iter().any(|r| r.to_string().contains("killed at its timeout, after 30.0 s"));
    assert!(timed_out, "{:#?}", stage.history());
}

#[test]
fn pods_that_never_ran_or_wait_get_no_exec() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        stage.vanish(1);
        stage.new_pod(1, "r1");
        stage.stop_container(1, "Error", 1);
        stage.assert_silence().await;
        stage.start_container(1);
        stage.until("the start is seen", |s| !s.told().is_empty()).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.attempts(), ["redis-1 1"]);
}

#[test]
fn a_namespace_that_is_not_enabled_is_left_alone() {
    let stage = play(async |stage| {
        stage.apply_policy(POLICY);
        stage.apply_set(2);
        seconds(5).await;
        stage.restart_container(0, "Error", 1);
        stage.assert_silence().await;
    });
    assert!(stage.state().is_null() && stage.events().is_empty());
}

#[test]
fn a_policy_without_rejoin_answers_every_start_with_the_reason() {
    let stage = play(async |stage| {
        after_first_starts(&stage, "", async |s| s.restart_container(0, "Error", 1)).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.told(), ["Crash Skipped null"]);
    assert!(
        stage.history().iter().any(|r| r.to_string().contains("policy redis-policy has no rejoin hook")),
        "{:?}",
        stage.history()
    );
}

#[test]
fn a_set_on_hold_is_left_alone_until_it_is_not_and_that_is_said_once() {
    let stage = play(async |stage| {
        let hold = "stateful-guardian.io/hold";
        stage.at_rest(POLICY).await;
        stage.annotate_set(hold, Some("on call: ann"));
        stage.restart_container(0, "Error", 1);
        stage.until("it is said", |s| !s.events().is_empty()).await;
        stage.assert_silence().await;
        stage.restart_container(0, "Error", 1);
        stage.assert_silence().await;
        assert_eq!(stage.events(), ["Warning StatefulSet OnHold: on call: ann"]);
        stage.annotate_set(hold, None);
        stage.until("the hold is over", |s| !s.told().is_empty()).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.attempts(), ["redis-0 1"], "the start that runs now, once");
}

/// [`POLICY`] with another command.
fn edited() -> String {
    POLICY.replace("command: [rejoin]", "command: [other]")
}

fn commands(stage: &Stage) -> Vec<String> {
    stage.runner.started().iter().map(|order| format!("{:?}", order.request.program)).collect()
}

#[test]
fn a_policy_that_nobody_approved_runs_nothing_which_is_said_once_and_is_in_force_when_somebody_does() {
    let stage = play(async |stage| {
        stage.enable();
        stage.sneak_policy(POLICY);
        stage.apply_set(2);
        stage.until("it is said", |s| !s.events().is_empty()).await;
        stage.restart_container(0, "Error", 1);
        stage.assert_silence().await;
        let told = "Warning StatefulSet PolicyNotApproved: policy redis-policy is not approved: run `guardian policy approve -n shop redis-policy`";
        assert_eq!(stage.events(), [told]);
        assert!(stage.runner.started().is_empty() && stage.state().is_null());
        stage.approve_policy(POLICY);
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.told(), ["Crash Succeeded 1"], "what was due meanwhile is done");
}

#[test]
fn an_edit_that_nobody_approved_leaves_what_was_approved_in_force_and_is_said_once() {
    play(async |stage| {
        stage.at_rest(POLICY).await;
        stage.sneak_policy(&edited());
        stage.until_said("PolicyNotApproved").await;
        stage.restart_container(0, "Error", 1);
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(commands(&stage), [r#"Command(["rejoin"])"#]);
        assert_eq!(stage.said("Warning StatefulSet PolicyNotApproved"), 1);
        stage.approve_policy(&edited());
        // If the watch is just being restarted, it reports the approval only after its backoff, which is at most 30 s.
        seconds(120).await;
        stage.restart_container(0, "Error", 1);
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(commands(&stage), [r#"Command(["rejoin"])"#, r#"Command(["other"])"#]);
    });
}

/// The policy watch may report an edit before the approval watch reports its approval.
#[tokio::test(start_paused = true)]
async fn an_edit_by_somebody_who_may_is_never_said_to_be_unapproved() {
    let stage = Stage::new();
    let script = async {
        stage.at_rest(POLICY).await;
        for round in 0..20 {
            stage.apply_policy(&format!("{POLICY}# {round}\n"));
            tokio::time::sleep(Duration::from_millis(round)).await;
            stage.restart_container(0, "Error", 1);
            stage.until("it is rejoined", |s| s.told().len() as u64 == round + 1).await;
        }
        stage.until_settled().await;
        stage.assert_silence().await;
    };
    stage.play(2, script).await;
    assert_eq!(stage.said("Warning StatefulSet PolicyNotApproved"), 0, "{:#?}", stage.events());
}

#[test]
fn a_policy_whose_approval_is_taken_back_runs_nothing_more() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        stage.revoke_approvals();
        stage.until_said("PolicyNotApproved").await;
        stage.restart_container(0, "Error", 1);
        stage.assert_silence().await;
    });
    assert!(stage.runner.started().is_empty());
}

#[test]
fn a_namespace_that_gives_no_rights_is_told_once_and_served_once_it_does() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        for _ in 0..3 {
            stage.api.fail_next("EXEC", Fault::Status(403));
        }
        stage.restart_container(0, "Error", 1);
        stage.until_settled().await;
    });
    assert_eq!(stage.attempts(), ["redis-0 1"]);
    assert_eq!(stage.told(), ["Crash Succeeded 1"]);
    assert_eq!(stage.said("StatefulSet Forbidden"), 1, "{:#?}", stage.events());
}

/// As if the API server could not reach the kubelets, while the applications are fine.
#[test]
fn a_hook_that_is_due_while_nobody_can_exec_runs_once_when_somebody_can() {
    let stage = play(async |stage| {
        stage.at_rest(&POLICY.replace("retries: 2", "retries: 0, onFailure: recreate")).await;
        // One attempt every two seconds for two minutes, then fewer and fewer: enough for half an hour.
        for _ in 0..70 {
            stage.api.fail_next("EXEC", Fault::Status(500));
        }
        stage.restart_container(0, "Error", 1);
        stage.until("it is held", |s| s.held_by() == ["ApiUnavailable"]).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.attempts(), stage.told()), (vec!["redis-0 1".to_owned()], vec!["Crash Succeeded 1".to_owned()]));
    assert!(!stage.is_evicted(0));
}

#[test]
fn a_restart_that_no_watch_has_seen_is_found_by_the_next_list_and_answered_once() {
    let stage = play(async |stage| {
        let gap = async |s: &Stage| {
            s.restart_container(0, "Error", 1);
            s.vanish(1);
            s.new_pod(1, "r1");
            s.api.world(guardian_testing::sim::World::compact);
        };
        after_first_starts(&stage, POLICY, gap).await;
        stage.assert_silence().await;
        stage.api.world(guardian_testing::sim::World::compact);
        stage.assert_silence().await;
    });
    assert_eq!(stage.attempts().len(), 2);
    assert_eq!(stage.told(), ["Crash Succeeded 1", "Unknown Succeeded 1"]);
    assert!(stage.called("LIST pods") > 1, "the watch was told that it is too old");
}

#[test]
fn a_ledger_of_a_newer_guardian_is_not_touched_and_nothing_is_done() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        stage.set_state(r#"{"format":2,"setUid":"x"}"#);
        stage.restart_container(0, "Error", 1);
        // The next pass still decides from the state in memory, and finds the newer ledger before it acts.
        stage.until("it is said", |s| !s.events().is_empty()).await;
        stage.assert_silence().await;
    });
    assert!(stage.runner.started().is_empty());
    let told = "Warning StatefulSet LedgerTooNew: the ledger has format 2, but this guardian supports 1: run the newer version that wrote it";
    assert_eq!(stage.events(), [told]);
}

#[tokio::test(start_paused = true)]
async fn several_controllers_do_not_undo_what_each_other_wrote() {
    let stage = Stage::new();
    let script = async {
        stage.at_rest(POLICY).await;
        for round in 0..20_u64 {
            stage.restart_container(0, "Error", 1);
            // In each round, the second hook ends a little later relative to the passes that close the first one.
            tokio::time::sleep(Duration::from_millis(round)).await;
            stage.restart_container(1, "OOMKilled", 137);
            stage.until_settled().await;
        }
        stage.assert_silence().await;
    };
    stage.play(3, script).await;
    assert_eq!(stage.runner.started().len(), 40, "one for each start");
    assert_eq!(stage.told().len(), 40, "{:#?}", stage.told());
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_refusal_is_survived_on_every_call() {
    let faults = [Fault::Status(409), Fault::Status(429), Fault::Status(500), Fault::Status(503), Fault::Cut, Fault::AnswerLost];
    // If its Events cannot be read, the reason is unknown.
    sweep(&faults, restarted, &["Crash|Unknown Succeeded 1"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_of_a_restart_loses_nothing_and_repeats_nothing() {
    sweep(&KILLED, restarted, &["Crash Succeeded 1"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_of_three_attempts_loses_nothing_and_repeats_nothing() {
    let told = ["OOMKilled Retrying 1", "OOMKilled Retrying 2", "OOMKilled Succeeded 3"];
    sweep(&KILLED, failing_twice, &told).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_of_a_replacement_runs_the_hook_once() {
    // A controller that was not running when the pod was deleted cannot know why it is gone.
    let told = ["Deleted|Unknown Succeeded 1"];
    sweep(&KILLED, replaced, &told).await;
}
