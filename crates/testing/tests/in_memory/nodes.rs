//! Nodes that stop responding and nodes that come back: what the controller does, without faults, with faults, and when it is killed at any call.

use std::time::Duration;

use guardian_testing::{Answer, Fault, SILENCE, Stage, Wrong, each_call, play, seconds};
use tokio::time::Instant;

const FENCED: &str = "\
hooks:
  rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}
  fence: {command: [fence], timeout: 20s}
";

/// Three pods on three nodes, after their first starts; then the node of the first one is lost.
async fn lost(stage: &Stage, policy: &str) {
    stage.enable();
    stage.apply_policy(policy);
    stage.apply_set(3);
    stage.spread(3);
    stage.until_settled().await;
    stage.lose_node(0);
}

/// The lost pod is fenced and deleted, and its replacement rejoins.
async fn replaced(stage: &Stage) {
    lost(stage, FENCED).await;
    stage.until("the lost pod is gone", |s| !s.has_pod(0)).await;
    stage.new_pod(0, "r1");
    stage.until_settled().await;
    seconds(30).await;
}

#[test]
fn a_pod_of_a_lost_node_goes_once_it_is_fenced_and_the_next_one_is_told_why() {
    let stage = play(async |stage| {
        replaced(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["fence redis-1", "rejoin redis-0"]);
    let started = stage.runner.started();
    let told = |n: usize, name: &str| started[n].request.env.get(name).cloned().unwrap_or_default();
    assert_eq!((told(0, "GUARDIAN_ABOUT"), told(0, "GUARDIAN_NODE")), ("redis-0".to_owned(), "node-0".to_owned()));
    assert_eq!((told(0, "GUARDIAN_REASON"), told(1, "GUARDIAN_REASON")), ("NodeLost".to_owned(), "NodeLost".to_owned()));
    assert_eq!(stage.told(), ["NodeLost Succeeded 1", "NodeLost Succeeded null", "NodeLost Succeeded 1"]);
    assert_eq!(stage.holds(), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn without_proof_the_pod_stays_however_long_it_takes_and_its_hold_says_why() {
    let policies = [FENCED.replace("  fence: {command: [fence], timeout: 20s}\n", ""), FENCED.to_owned()];
    for policy in policies {
        let stage = Stage::new();
        stage.runner.answer(vec![Answer::exit(1); 40]);
        let script = async {
            lost(&stage, &policy).await;
            seconds(2 * 3600).await;
            assert!(stage.has_pod(0), "nobody has proven anything");
            let holds = stage.holds();
            assert!(
                matches!(&holds[..], [hold] if hold.starts_with("NotFenced: pod redis-0 should have stopped by ")),
                "{holds:?}"
            );
        };
        stage.play(1, script).await;
        assert_eq!(stage.said("NotFenced"), 1, "it is said once: {:#?}", stage.events());
    }
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_at_any_call_fences_once_and_deletes_no_other_pod() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.assert_silence_for(SILENCE).await;
        assert_eq!(stage.hooks(), ["fence redis-1", "rejoin redis-0"], "{wrong}: {:#?}", stage.history());
    };
    let faults = [Fault::CrashBefore, Fault::CrashAfter, Fault::Status(409), Fault::Cut, Fault::AnswerLost];
    each_call(&faults, replaced, ends).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_fence_once() {
    for leaders in [2, 3] {
        let stage = Stage::new();
        stage.play(leaders, replaced(&stage)).await;
        assert_eq!(stage.hooks(), ["fence redis-1", "rejoin redis-0"], "{leaders}");
    }
}

#[test]
fn a_pod_that_came_back_with_its_node_is_told_so() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(FENCED);
        stage.apply_set(2);
        stage.spread(2);
        stage.until_settled().await;
        // This start is recorded with the boot ID of its node.
        stage.restart_container(0, "Error", 1);
        stage.until_settled().await;
        stage.reboot_node(0);
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.told(), ["Crash Succeeded 1", "NodeRebooted Succeeded 1"]);
}

#[test]
fn a_container_that_its_probe_has_ended_is_told_from_one_that_crashed() {
    let stage = play(async |stage| {
        stage.at_rest(FENCED).await;
        for n in 1..=3 {
            seconds(60).await;
            if n == 2 {
                stage.restart_container(0, "Error", 137);
            } else {
                stage.fail_liveness(0);
            }
            stage.until_settled().await;
        }
        stage.assert_silence().await;
    });
    assert_eq!(stage.told(), ["LivenessFailed Succeeded 1", "Crash Succeeded 1", "LivenessFailed Succeeded 1"]);
}

/// This saves one of two round trips before a hook.
#[test]
fn the_ledger_is_read_while_the_events_of_a_restart_are() {
    play(async |stage| {
        let read = || (stage.called("LIST events"), stage.called("GET configmaps"));
        stage.at_rest(FENCED).await;
        let (events, ledgers) = read();
        stage.api.fail_next("LIST events", Fault::Silence);
        stage.restart_container(0, "Error", 137);
        stage.until("both are asked for", |_| read() == (events + 1, ledgers + 1)).await;
        assert_eq!(stage.hooks(), [""; 0], "nothing is judged before the Events are there, or for a second");
        let asked = Instant::now();
        stage.until("it has rejoined", |s| s.hooks().len() == 1).await;
        assert!(asked.elapsed() < Duration::from_secs(2), "no hook waits longer for Events: {:?}", asked.elapsed());
        stage.until_settled().await;
        assert_eq!(stage.called("GET configmaps"), ledgers + 2, "and once more for the end of the hook");
    });
}

#[test]
fn the_events_of_many_restarts_are_read_at_once() {
    play(async |stage| {
        stage.enable();
        stage.apply_policy(FENCED);
        stage.apply_set(6);
        stage.until_settled().await;
        for _ in 0..6 {
            stage.api.fail_next("LIST events", Fault::Silence);
        }
        let since = Instant::now();
        (0..6).for_each(|ordinal| stage.restart_container(ordinal, "Error", 137));
        stage.until("all rejoin", |s| s.hooks().len() == 6).await;
        assert!(since.elapsed() < Duration::from_secs(3), "a second for all of them: {:?}", since.elapsed());
    });
}

#[tokio::test(start_paused = true)]
async fn a_controller_that_begins_reads_no_events_of_restarts_that_were_dealt_with() {
    let stage = Stage::new();
    let script = async {
        stage.at_rest(FENCED).await;
        stage.restart_container(0, "Error", 137);
        stage.until_settled().await;
    };
    stage.play(1, script).await;
    assert_eq!(stage.called("LIST events"), 1);
    stage.play(1, seconds(300)).await;
    assert_eq!(stage.called("LIST events"), 1);
}

/// They would have to be selected from all Events of the namespace, and the more fails, the more there are.
#[test]
fn of_a_container_without_a_probe_no_events_are_read() {
    let stage = play(async |stage| {
        stage.usual(FENCED);
        stage.take_probe(0);
        stage.until_settled().await;
        stage.restart_container(0, "Error", 137);
        stage.until_settled().await;
        assert_eq!(stage.called("LIST events"), 0);
    });
    assert_eq!(stage.told(), ["Crash Succeeded 1"]);
}

/// Events are only an additional source: if they cannot be read, everything else continues.
#[test]
fn where_events_cannot_be_read_the_reason_is_unknown() {
    let stage = play(async |stage| {
        stage.at_rest(FENCED).await;
        stage.api.forbid("events");
        stage.fail_liveness(0);
        stage.until_settled().await;
    });
    assert_eq!(stage.told(), ["Unknown Succeeded 1"]);
}
