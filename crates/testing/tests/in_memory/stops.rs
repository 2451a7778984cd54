//! Stopping pods are told the reason once, but only if their preStop uses it.

use std::time::Duration;

use guardian_objects::names;
use guardian_testing::{Fault, Stage, seconds};

const ASKS: &str = "hooks: {preStop: {command: [sh, -c, 'echo $GUARDIAN_REASON']}}\n";

/// Lets `happens` act on a StatefulSet of two pods after their first starts.
async fn at_rest(policy: &str, happens: impl AsyncFnOnce(&Stage)) -> Stage {
    let stage = Stage::new();
    let script = async {
        stage.usual(policy);
        stage.change_set(2, "r1");
        stage.until_settled().await;
        happens(&stage).await;
        stage.assert_silence_for(Duration::from_secs(100)).await; // a pod that waits for longer is reported
    };
    stage.play(1, script).await;
    stage
}

async fn stopped(stage: &Stage, disruption: Option<&str>) {
    stage.stop_pod(1, disruption);
    stage.until("somebody is told", |stage| stage.called("TELL") > 0).await;
}

#[tokio::test(start_paused = true)]
async fn the_reason_is_what_kubernetes_recorded_of_the_pod_or_of_its_set() {
    for (disruption, replicas, revision, expected) in [
        (None, 2, "r1", "redis-1 Delete"),
        (Some("EvictionByEvictionAPI"), 2, "r1", "redis-1 Drain"),
        (Some("PreemptionByScheduler"), 2, "r1", "redis-1 Preemption"),
        (None, 1, "r1", "redis-1 ScaleIn"),
        (None, 2, "r2", "redis-1 Update"),
    ] {
        let happens = async |stage: &Stage| {
            stage.change_set(replicas, revision);
            stopped(stage, disruption).await;
        };
        let stage = at_rest(ASKS, happens).await;
        assert_eq!(stage.runner.stops(), [expected]);
    }
}

/// It stops them without deleting them, and their status says nothing before all containers have ended.
#[tokio::test(start_paused = true)]
async fn who_is_stopped_by_its_kubelet_is_told_before_the_status_shows_it() {
    for (begins, expected) in [
        ((|stage| stage.begin_eviction(1)) as fn(&Stage), "redis-1 NodePressure"),
        (|stage| stage.shut_down_node(1), "redis-1 NodeShutdown"),
    ] {
        let happens = async |stage: &Stage| {
            stage.spread(2);
            seconds(1).await;
            begins(stage);
            stage.until("somebody is told", |stage| stage.called("TELL") > 0).await;
            stage.stop_pod(1, None);
        };
        assert_eq!(at_rest(ASKS, happens).await.runner.stops(), [expected]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_pod_is_told_once_and_with_whom_it_is() {
    let happens = async |stage: &Stage| {
        stopped(stage, None).await;
        stage.stop_container(1, "Completed", 0);
        stage.stop_container(1, "Completed", 0);
    };
    let stage = at_rest(ASKS, happens).await;
    let notices = stage.runner.notices();
    let [(_, stop)] = &notices[..] else { panic!("{notices:?}") };
    let env = &stop.env;
    assert_eq!(env.get("GUARDIAN_READY_PEERS").map(String::as_str), Some("redis-0.redis.shop.svc"));
    assert_eq!(env.get("GUARDIAN_REPLICAS").map(String::as_str), Some("2"));
}

#[tokio::test(start_paused = true)]
async fn a_pod_of_a_set_on_hold_is_told_so() {
    for on_hold in [true, false] {
        let happens = async |stage: &Stage| {
            if on_hold {
                stage.annotate_set(names::HOLD, Some("an incident"));
                stage.until_said("OnHold").await;
            }
            stopped(stage, None).await;
        };
        let notices = at_rest(ASKS, happens).await.runner.notices();
        assert_eq!(notices.iter().map(|(_, stop)| stop.on_hold).collect::<Vec<_>>(), [on_hold]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_pods_of_a_set_that_is_deleted_are_told_so_though_it_is_gone_before_them() {
    for applied_again in [false, true] {
        let happens = async |stage: &Stage| {
            stage.delete_set_before_its_pods();
            if applied_again {
                stage.apply_set(0);
            }
            seconds(10).await;
            stopped(stage, None).await;
        };
        let notices = at_rest(ASKS, happens).await.runner.notices();
        let [(_, stop)] = &notices[..] else { panic!("{notices:?}") };
        assert_eq!(stop.reason, "Delete", "{applied_again}");
        assert_eq!(stop.env.get("GUARDIAN_READY_PEERS").map(String::as_str), Some("redis-0.redis.shop.svc"));
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_pod_of_a_set_that_is_scaled_to_nothing_is_told_that_all_are_shut_down() {
    let happens = async |stage: &Stage| {
        stage.vanish(0);
        stage.change_set(0, "r1");
        stopped(stage, None).await;
    };
    let stage = at_rest(ASKS, happens).await;
    assert_eq!(stage.runner.stops(), ["redis-1 Shutdown"]);
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_goes_before_the_others_at_a_shutdown_is_told_that_all_are_shut_down() {
    let happens = async |stage: &Stage| {
        stage.run_parallel();
        stage.ask_scale_in(Some(0));
        stage.until("there is one replica less", |stage| stage.replicas() == 1).await;
        stopped(stage, None).await;
        stage.vanish(1);
        stage.until("nobody has to stay", |stage| stage.replicas() == 0).await;
        stage.vanish(0);
        stage.until("the request is forgotten", |stage| stage.hand_overs() == 0).await;
    };
    let stage = at_rest(ASKS, happens).await;
    assert_eq!(stage.runner.stops(), ["redis-1 Shutdown"]);
}

#[tokio::test(start_paused = true)]
async fn nobody_is_told_who_does_not_ask_or_whose_policy_is_not_in_force() {
    let quiet = ASKS.replace("GUARDIAN_REASON", "HOSTNAME");
    for (policy, revoked) in [(quiet.as_str(), false), (ASKS, true)] {
        let happens = async |stage: &Stage| {
            if revoked {
                stage.revoke_approvals();
                stage.until_said("PolicyNotApproved").await;
            }
            stage.stop_pod(1, None);
        };
        let stage = at_rest(policy, happens).await;
        assert_eq!(stage.called("TELL"), 0, "{policy}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_cannot_be_told_is_left_to_itself() {
    let happens = async |stage: &Stage| {
        stage.api.fail_next("TELL", Fault::Cut);
        stopped(stage, None).await;
    };
    let stage = at_rest(ASKS, happens).await;
    assert!(stage.runner.stops().is_empty());
    assert_eq!(stage.called("TELL"), 1);
}
