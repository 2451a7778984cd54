//! Creating, joining and recreating a cluster: the controller does each step once in the lifetime of the volumes, whatever happens to it meanwhile.

use guardian_testing::sim::Resource;
use guardian_testing::{Answer, Fault, KILLED, SILENCE, Stage, Wrong, each_call, play, seconds, sweep};

const POLICY: &str = "\
hooks:
  bootstrap: {command: [bootstrap], timeout: 30s, retries: 1}
  join: {command: [join], timeout: 30s, retries: 2, backoff: 5s}
  rejoin: {command: [rejoin], timeout: 30s, onFailure: recreate}
  postMortem: {command: [post-mortem], target: any}
";

/// A StatefulSet on new volumes, after `bootstrap` and `join`.
async fn made(stage: &Stage) {
    stage.enable();
    stage.apply_policy(POLICY);
    stage.apply_set_with_claims(2);
    stage.until_settled().await;
    stage.until("the volumes are marked", |s| s.marks().len() == 2).await;
    // The same mark may still be on its way from another controller.
    seconds(1).await;
}

async fn made_again_on_old_volumes(stage: &Stage) {
    made(stage).await;
    stage.delete_set();
    stage.apply_set_with_claims(2);
    stage.until("both rejoin", |s| s.hooks().len() == 4).await;
    stage.until_settled().await;
}

/// A rejoin fails, the pod is recreated, and the new one rejoins.
async fn recreated(stage: &Stage) {
    made(stage).await;
    stage.runner.answer([Answer::exit(0), Answer::exit(1)]);
    stage.restart_container(1, "Error", 1);
    stage.let_evicted_pod_go(1).await;
    stage.new_pod(1, "r1");
    stage.until_settled().await;
}

const MADE: [&str; 2] = ["bootstrap redis-0", "join redis-1"];

#[test]
fn a_new_set_is_made_in_its_first_pod_and_the_other_joins_and_then_there_is_silence() {
    let stage = play(async |stage| {
        made(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), MADE);
    assert_eq!(stage.told(), ["FirstStart Succeeded 1", "FirstStart Succeeded 1"]);
    assert_eq!(stage.marks(), ["data-redis-0 redis", "data-redis-1 redis"]);
}

#[test]
fn the_ledger_of_a_set_goes_an_hour_after_the_set_and_the_last_of_its_volumes_and_not_before() {
    for (set_goes, claims_go, pruned) in [(true, true, true), (true, false, false), (false, true, false)] {
        play(async |stage| {
            made(&stage).await;
            if set_goes {
                stage.delete_set();
            }
            if claims_go {
                stage.delete_claims();
            }
            seconds(3500).await;
            assert!(!stage.state().is_null(), "within the hour");
            seconds(2 * 3600).await;
            assert_eq!(stage.state().is_null(), pruned, "{set_goes} {claims_go}");
        });
    }
}

#[test]
fn a_ledger_that_is_written_meanwhile_or_of_whose_set_nothing_is_heard_is_left_for_the_next_round() {
    for fault in ["DELETE configmaps", "GET statefulsets"] {
        play(async |stage| {
            made(&stage).await;
            stage.delete_set();
            stage.delete_claims();
            stage.api.fail_next(fault, Fault::Status(409));
            seconds(3600 + 1800).await;
            let tried = stage.called(fault);
            assert!(tried > 0 && !stage.state().is_null(), "{fault}");
            seconds(3600).await;
            assert!(stage.state().is_null(), "and goes with the next round");
        });
    }
}

#[test]
fn a_set_made_again_on_its_old_volumes_rejoins_even_if_its_ledger_is_lost() {
    for ledger_is_lost in [false, true] {
        let stage = play(async |stage| {
            made(&stage).await;
            stage.delete_set();
            if ledger_is_lost {
                stage.delete_ledger();
            }
            stage.apply_set_with_claims(2);
            stage.until("both rejoin", |s| s.hooks().len() == 4).await;
            stage.until_settled().await;
            stage.assert_silence().await;
        });
        assert_eq!(stage.hooks()[2..], ["rejoin redis-0", "rejoin redis-1"]);
    }
}

/// As by `kubectl delete configmap --all`.
#[test]
fn a_ledger_that_is_deleted_is_written_back_and_no_pod_counts_as_new() {
    for fault in [None, Some(Fault::Status(500)), Some(Fault::AnswerLost)] {
        let stage = play(async |stage| {
            made(&stage).await;
            let before = stage.state();
            fault.into_iter().for_each(|fault| stage.api.fail_next("POST configmaps", fault));
            stage.delete_ledger();
            stage.until("it is written back", |s| !s.state().is_null()).await;
            assert_eq!(stage.state(), before, "{fault:?}");
            stage.restart_container(1, "Error", 1);
            stage.until_settled().await;
            stage.assert_silence().await;
        });
        assert_eq!(stage.hooks()[2..], ["postMortem redis-0", "rejoin redis-1"], "{fault:?}");
    }
}

/// Who may label ConfigMaps and delete them does not decide which hooks run.
#[test]
fn a_ledger_that_is_labelled_and_deleted_before_it_was_read_again_is_written_back() {
    let stage = play(async |stage| {
        made(&stage).await;
        let before = stage.state();
        for _ in 0..3 {
            let ledger = Resource::new("v1", "configmaps").named("shop", "guardian-ledger-redis");
            stage.api.world(|world| world.edit(&ledger, |map| map["metadata"]["labels"]["team"] = "data".into()));
            stage.delete_ledger();
            stage.until("it is written back", |s| !s.state().is_null()).await;
            assert_eq!(stage.state(), before);
        }
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks().len(), 2, "none has run again: {:?}", stage.hooks());
}

#[test]
fn a_ledger_that_is_deleted_while_its_namespace_is_disabled_stays_away() {
    let stage = play(async |stage| {
        made(&stage).await;
        stage.enable_crowd("shop", false);
        seconds(10).await;
        stage.delete_ledger();
        seconds(10).await;
        assert!(stage.state().is_null());
        stage.enable_crowd("shop", true);
        stage.until("every pod is new", |s| s.hooks().len() == 4).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks()[2..], ["rejoin redis-0", "rejoin redis-1"]);
    assert_eq!(stage.told(), ["FirstStart Succeeded 1", "FirstStart Succeeded 1"], "of a new history");
}

#[test]
fn a_set_made_again_on_new_volumes_is_another_cluster() {
    let stage = play(async |stage| {
        made(&stage).await;
        stage.delete_set();
        stage.delete_claims();
        stage.apply_set_with_claims(2);
        stage.until("it is made", |s| s.hooks().len() == 4).await;
        stage.until_settled().await;
        stage.until("the volumes are marked", |s| s.marks().len() == 2).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks()[2..], MADE);
}

#[test]
fn a_lost_bootstrap_is_never_made_again_and_that_is_said_once() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(POLICY);
        stage.runner.answer([Answer::after(20)]);
        stage.apply_set_with_claims(2);
        stage.until("it runs", |s| s.hooks().len() == 1).await;
        stage.vanish(0);
        stage.new_pod(0, "r1");
        stage.until_said("BootstrapFailed").await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["bootstrap redis-0"]);
    let said: Vec<_> = stage.events().into_iter().filter(|event| event.contains("BootstrapFailed")).collect();
    assert_eq!(said.len(), 1, "{said:#?}");
    assert!(said[0].contains("`guardian adopt -n shop redis --bootstrapped`"), "{said:#?}");
}

#[test]
fn a_pod_whose_rejoin_fails_is_made_anew_once_after_the_post_mortem_on_its_peer() {
    let stage = play(async |stage| {
        recreated(&stage).await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks()[2..], ["postMortem redis-0", "rejoin redis-1", "rejoin redis-1"]);
    let told = ["Crash Succeeded 1", "Crash Failed 1", "Crash Succeeded null", "Drained Succeeded 1"];
    assert_eq!(stage.told()[2..], told);
}

#[test]
fn why_a_pod_cannot_be_evicted_is_said_until_it_can() {
    play(async |stage| {
        made(&stage).await;
        stage.runner.answer([Answer::exit(0), Answer::exit(1)]);
        stage.api.fail_next("POST pods", Fault::Status(429));
        stage.restart_container(1, "Error", 1);
        stage.until("it is said", |s| s.held_by() == ["Budget"]).await;
        seconds(5).await;
        assert_eq!(stage.held_by(), ["Budget"]);
        stage.let_evicted_pod_go(1).await;
        stage.until("it is over", |s| s.held_by().is_empty()).await;
    });
}

#[test]
fn a_pod_that_comes_back_by_itself_while_its_eviction_is_on_the_way_stays() {
    let stage = play(async |stage| {
        made(&stage).await;
        stage.runner.answer([Answer::exit(0), Answer::exit(1)]);
        stage.restart_container(1, "Error", 1);
        let is_written = |s: &Stage| {
            let state = s.state();
            let mut episodes = state["episodes"].as_object().into_iter().flat_map(|all| all.values());
            episodes.any(|episode| episode["hook"] == "recreate" && episode["next"].is_string())
        };
        stage.until("its eviction is written", is_written).await;
        stage.restart_container(1, "Error", 1);
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.called("POST pods"), 1, "it was asked for, and refused");
    assert_eq!(stage.hooks()[2..], ["postMortem redis-0", "rejoin redis-1", "postMortem redis-0", "rejoin redis-1"]);
    let told = ["Crash Succeeded 1", "Crash Failed 1", "Crash Superseded null", "Crash Succeeded 1", "Crash Succeeded 1"];
    assert_eq!(stage.told()[2..], told);
}

#[tokio::test(start_paused = true)]
async fn two_controllers_at_once_make_the_cluster_once() {
    for leaders in [2, 3] {
        let stage = Stage::new();
        let script = async {
            made_again_on_old_volumes(&stage).await;
            stage.assert_silence().await;
        };
        stage.play(leaders, script).await;
        assert_eq!(stage.hooks(), [&MADE[..], &["rejoin redis-0", "rejoin redis-1"]].concat());
    }
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_makes_the_cluster_once() {
    let told = ["FirstStart Succeeded 1", "FirstStart Succeeded 1"];
    sweep(&KILLED, made, &told).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_makes_a_pod_anew_once() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.assert_silence_for(SILENCE).await;
        let expected = ["postMortem redis-0", "rejoin redis-1", "rejoin redis-1"];
        assert_eq!(stage.hooks()[2..], expected, "{wrong}: {:#?}", stage.history());
    };
    each_call(&KILLED, recreated, ends).await;
}
