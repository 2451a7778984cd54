//! Several controllers with one Lease: one of them leads, and the others do nothing until they get it.

use guardian_testing::{Answer, Fault, POLICY, Stage, play, seconds};
use jiff::{SignedDuration, Timestamp};

/// Time without renewal after which another controller can take the Lease.
const DURATION: SignedDuration = SignedDuration::from_secs(12);
/// Longest time between two checks of a candidate: every 2 s, plus the time for the calls.
const LOOKS_WITHIN: SignedDuration = SignedDuration::from_secs(3);

/// Clocks of two candidates, by how much each is ahead.
fn clocks() -> [[SignedDuration; 2]; 3] {
    [0, 7, -7].map(|seconds| [SignedDuration::ZERO, SignedDuration::from_secs(seconds)])
}

/// Starts a StatefulSet, waits until its first starts have been handled, and returns the leader.
async fn led(stage: &Stage) -> String {
    stage.at_rest(POLICY).await;
    stage.leader()
}

/// Starts a hook that takes a while.
async fn hook_under_way(stage: &Stage) {
    stage.runner.answer([Answer::after(25)]);
    stage.restart_container(1, "Error", 137);
    stage.until("the hook is started", |s| s.runner.started().len() == 1).await;
}

/// Waits until another controller leads, and returns the time.
async fn another_leads(stage: &Stage, before: &str) -> Timestamp {
    stage.until("another leads", |s| !s.leader().is_empty() && s.leader() != before).await;
    stage.time()
}

/// Checks that the calls of the controllers do not overlap, except for those about the Lease.
fn assert_one_acts_at_a_time(stage: &Stage) {
    let calls = stage.api.calls();
    let mut acting: Vec<&str> =
        calls.iter().filter(|call| !call.kind.ends_with(" leases")).map(|call| call.process.as_str()).collect();
    acting.dedup();
    let in_order = acting.clone();
    acting.sort_unstable();
    acting.dedup();
    assert_eq!(acting.len(), in_order.len(), "{in_order:?}");
}

#[tokio::test(start_paused = true)]
async fn of_two_candidates_one_leads_and_the_other_only_looks_at_the_lease() {
    for clocks in clocks() {
        let stage = Stage::new();
        let script = async {
            let leader = led(&stage).await;
            hook_under_way(&stage).await;
            stage.until_settled().await;
            stage.assert_silence_for(std::time::Duration::from_secs(1800)).await;
            assert_eq!(stage.leader(), leader, "{clocks:?}");
            let calls = stage.api.calls();
            let of_other: Vec<_> =
                calls.iter().filter(|call| call.process.starts_with("controller") && call.process != leader).collect();
            assert!(of_other.len() > 100, "it waits for its turn");
            // At first, both may find no Lease, and one of them creates it.
            assert!(of_other.iter().skip(2).all(|call| call.kind == "GET leases"), "{of_other:?}");
        };
        stage.play_candidates(&clocks, script).await;
        assert_eq!((stage.attempts().len(), stage.told().len()), (1, 1));
    }
}

/// As with the ClusterRole of another version. The alert for a missing leader is the only one that can tell.
#[test]
fn whoever_cannot_list_everything_does_not_count_as_the_leader() {
    play(async |stage| {
        stage.api.forbid("services");
        stage.usual(POLICY);
        seconds(60).await;
        assert!(!stage.leader().is_empty());
        assert_eq!(stage.counted("guardian_leader"), [" 0"]);
        stage.api.permit("services");
        stage.until_settled().await;
        assert_eq!(stage.counted("guardian_leader"), [" 1"]);
    });
}

#[tokio::test(start_paused = true)]
async fn when_the_leader_dies_the_other_goes_on_where_it_was_once_the_lease_has_run_out() {
    for clocks in clocks() {
        let stage = Stage::new();
        let script = async {
            let leader = led(&stage).await;
            hook_under_way(&stage).await;
            stage.kill(&leader);
            let died = stage.time();
            let waited = another_leads(&stage, &leader).await.duration_since(died);
            // The last renewal was at most 5 s earlier.
            assert!(
                waited >= DURATION - SignedDuration::from_secs(6) && waited <= DURATION + LOOKS_WITHIN,
                "{waited} {clocks:?}"
            );
            stage.until_settled().await;
            stage.assert_silence().await;
        };
        stage.play_candidates(&clocks, script).await;
        assert_eq!(stage.attempts(), ["redis-1 1"]);
        assert_eq!(stage.told(), ["Crash Succeeded 1"]);
        assert_one_acts_at_a_time(&stage);
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_gets_no_answers_has_ended_before_another_begins() {
    for clocks in clocks() {
        let stage = Stage::new();
        let script = async {
            let leader = led(&stage).await;
            hook_under_way(&stage).await;
            stage.api.cut_off(&leader);
            // It sees this restart, and would act on it.
            stage.restart_container(0, "Error", 137);
            stage.until("it has ended", |s| !s.is_alive(&leader)).await;
            let ended = stage.time();
            assert_eq!(stage.leader(), leader, "by itself");
            let waited = another_leads(&stage, &leader).await.duration_since(ended);
            assert!(waited >= SignedDuration::from_secs(1), "{waited} {clocks:?}");
            stage.until("both are told", |s| s.told().len() == 2).await;
            stage.until_settled().await;
            stage.assert_silence().await;
        };
        stage.play_candidates(&clocks, script).await;
        assert_eq!(stage.attempts(), ["redis-1 1", "redis-0 1"]);
        assert_one_acts_at_a_time(&stage);
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_renewal_was_made_but_not_answered_still_leads() {
    for clocks in clocks() {
        let stage = Stage::new();
        let script = async {
            let leader = led(&stage).await;
            // The next renewal conflicts with this one.
            stage.api.fail_next("PUT leases", Fault::AnswerLost);
            seconds(60).await;
            assert_eq!((stage.leader(), stage.is_alive(&leader)), (leader, true), "{clocks:?}");
        };
        stage.play_candidates(&clocks, script).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_told_to_end_lets_the_other_begin_at_once() {
    for clocks in clocks() {
        let stage = Stage::new();
        let script = async {
            let leader = led(&stage).await;
            hook_under_way(&stage).await;
            stage.shut_down(&leader);
            let told = stage.time();
            stage.until("the Lease is free", |s| s.leader() != leader).await;
            let waited = another_leads(&stage, &leader).await.duration_since(told);
            assert!(waited <= LOOKS_WITHIN, "{waited} {clocks:?}");
            stage.until_settled().await;
            stage.assert_silence().await;
        };
        stage.play_candidates(&clocks, script).await;
        assert_eq!(stage.attempts(), ["redis-1 1"]);
        assert_one_acts_at_a_time(&stage);
    }
}
