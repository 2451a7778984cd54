use guardian_hook::protocol::RunResult;
use guardian_policy::reason::WaitReason;
use guardian_policy::{OnFailure, Quorum};

use crate::Node;
use crate::driver::repeats;
use crate::tests::example::{EXIT_1, Example, OK, outcome};

/// Three pods whose `rejoin` hook has one attempt, after which the pod is recreated.
fn recreating() -> Example {
    let mut example = Example::at_rest(3);
    let hook = example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap();
    (hook.retries, hook.on_failure) = (0, OnFailure::Recreate);
    example
}

/// Hooks end like this for a minute, in which nothing is evicted.
fn play(example: &mut Example, result: &RunResult) {
    for _ in 0..6 {
        example.pass();
        example.end_all(result);
        example.later(10);
    }
}

#[test]
fn a_pod_whose_rejoin_fails_is_evicted_and_the_new_one_gets_its_own() {
    let mut example = recreating();
    example.crash(1);
    play(&mut example, &EXIT_1);
    assert!(example.evicted.len() > 1, "asked for until it is gone: {:?}", example.evicted);
    assert!(example.evicted.iter().all(|pod| pod == "redis-1"));
    example.new_pod(1);
    assert_eq!(example.play(&OK), ["rejoin redis-1", "rejoin redis-1"]);
    example.assert_at_rest();
    assert!(example.ledger.state.recreated.is_empty(), "a success ends the count");
}

/// A budget may never allow the eviction, while what the hook lacked has come.
#[test]
fn a_pod_that_cannot_be_recreated_has_its_hook_tried_again() {
    let mut example = recreating();
    example.crash(1);
    for _ in 0..120 {
        play(&mut example, &EXIT_1);
    }
    let (runs, evictions) = (example.runs().len(), example.evicted.len());
    assert!((10..30).contains(&runs) && evictions > runs, "{runs} runs, {evictions} evictions in two hours");
    assert!(example.ledger.records().count() < 10, "{:#?}", example.ledger.records().collect::<Vec<_>>());
    example.play(&OK);
    example.assert_at_rest();
}

#[test]
fn a_pod_whose_hook_may_have_done_its_work_is_left_as_it_is() {
    let mut example = recreating();
    example.crash(1);
    example.play(&RunResult::Interrupted);
    assert_eq!(example.evicted, [""; 0]);
    example.assert_at_rest();
}

#[test]
fn a_pod_that_is_made_anew_in_vain_is_left_as_it_is_after_three_times_and_that_is_said() {
    let mut example = recreating();
    example.crash(1);
    for time in 0..3 {
        play(&mut example, &EXIT_1);
        assert!(!example.evicted.is_empty(), "{time}");
        example.evicted.clear();
        example.new_pod(1);
    }
    play(&mut example, &EXIT_1);
    assert!(example.evicted.is_empty());
    let holds = example.decide().holds;
    assert_eq!((holds.len(), holds[0].reason), (1, WaitReason::BreakerOpen), "{holds:?}");
    assert!(example.last_record().message.ends_with("3 times in a row, which did not help: it is left as it is"));
    example.crash(1);
    example.play(&OK);
    example.assert_at_rest();
}

#[test]
fn of_a_pod_that_its_owner_has_scaled_away_or_a_hook_that_makes_none_anew_nothing_is_said_any_more() {
    type Change = fn(&mut Example);
    let table: [(&str, usize, Change); 4] = [
        ("as it was", 1, |_| ()),
        ("its ordinal is gone", 0, |e| e.observed.set.ordinals = 0..1),
        ("its hook goes on", 0, |e| e.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().on_failure = OnFailure::Continue),
        ("no policy guards it", 0, |e| e.policy = None),
    ];
    for (why, expected, change) in table {
        let mut example = recreating();
        example.ledger.state.recreated.insert(1, 3);
        change(&mut example);
        let holds = example.decide().holds;
        assert_eq!(holds.iter().filter(|hold| hold.reason == WaitReason::BreakerOpen).count(), expected, "{why}: {holds:?}");
        example.crash(0);
        example.pass();
        assert_eq!(example.ledger.state.recreated.contains_key(&1), why != "its ordinal is gone", "{why}");
    }
}

#[test]
fn a_ready_pod_is_made_anew_only_while_enough_others_are_ready() {
    for (others_ready, quorum, evicted) in
        [(1, None, false), (2, None, true), (1, Some(Quorum::Number(1)), true), (2, Some(Quorum::Percent(100)), false)]
    {
        let mut example = recreating();
        example.policy.as_mut().unwrap().protect.quorum = quorum;
        example.observed.pods.get_mut(&0).unwrap().ready = others_ready == 2;
        example.crash(1);
        play(&mut example, &EXIT_1);
        assert_eq!(!example.evicted.is_empty(), evicted, "{others_ready} {quorum:?}");
        let held = example.decide().holds.iter().any(|hold| hold.reason == WaitReason::Quorum);
        assert_eq!(held, !evicted);
    }
}

#[test]
fn pods_that_a_scale_in_takes_do_not_count_for_the_quorum() {
    for replicas in [4, 3] {
        let mut example = Example::at_rest(4);
        example.policy.clone_from(&recreating().policy);
        example.observed.set.ordinals = 0..replicas;
        example.observed.pods.get_mut(&0).unwrap().ready = false;
        example.policy.as_mut().unwrap().protect.quorum = Some(Quorum::Number(2));
        example.crash(1);
        play(&mut example, &EXIT_1);
        assert_eq!(example.evicted.is_empty(), replicas == 3, "{replicas}");
    }
}

#[test]
fn a_container_that_restarts_by_itself_keeps_its_pod() {
    let mut example = recreating();
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.crash(1);
    play(&mut example, &EXIT_1);
    assert!(example.evicted.is_empty(), "the quorum holds it");
    example.crash(1);
    example.play(&OK);
    assert!(example.evicted.is_empty());
    example.assert_at_rest();
}

#[test]
fn pods_whose_rejoin_fails_together_are_made_anew_no_more_at_a_time_than_the_quorum_allows() {
    let mut example = recreating();
    (0..3).for_each(|n| example.crash(n));
    play(&mut example, &EXIT_1);
    assert!(example.evicted.iter().all(|pod| pod == "redis-0"), "{:?}", example.evicted);
    assert_eq!(example.decide().holds.iter().filter(|hold| hold.reason == WaitReason::Quorum).count(), 2);
    for (n, next) in [(0, Some("redis-1")), (1, Some("redis-2")), (2, None)] {
        example.evicted.clear();
        example.new_pod(n);
        play(&mut example, &OK);
        assert_eq!(example.evicted.first().map(String::as_str), next);
        assert!(example.evicted.iter().all(|pod| Some(pod.as_str()) == next), "{:?}", example.evicted);
    }
    example.assert_at_rest();
}

/// Each new pod has to rejoin before the next one goes: together they could take the last copy of the data with them.
#[test]
fn pods_that_are_not_ready_are_recreated_one_at_a_time() {
    let mut example = recreating();
    let is_down = |example: &mut Example| example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
    is_down(&mut example);
    (0..3).for_each(|n| example.crash(n));
    example.pass();
    let last = example.claimed[2].clone();
    example.end(&last, outcome(EXIT_1));
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, [""; 0], "the others are still rejoining");
    play(&mut example, &EXIT_1);
    for n in 0..3 {
        example.evicted.dedup();
        assert_eq!(example.evicted, [format!("redis-{n}")]);
        example.evicted.clear();
        example.observed.pods.remove(&n);
        (0..3).for_each(|_| drop(example.pass()));
        example.new_pod(n);
        is_down(&mut example);
        (0..3).for_each(|_| drop(example.pass()));
        assert_eq!(example.evicted, [""; 0], "redis-{n} has not rejoined yet");
        play(&mut example, &OK);
    }
    example.assert_at_rest();
}

#[test]
fn a_pod_that_keeps_crashing_does_not_hold_up_the_others() {
    let mut example = recreating();
    example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
    (0..2).for_each(|n| example.crash(n));
    example.pass();
    example.stop(0, "Error", 1);
    let run = example.claimed[1].clone();
    example.end(&run, outcome(EXIT_1));
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, ["redis-1"]);
}

/// With `Parallel`, the StatefulSet creates the replacement whatever the state of the others is.
#[test]
fn a_replacement_is_awaited_before_it_exists_if_it_does_not_wait_for_others_itself() {
    for ordered in [true, false] {
        let mut example = recreating();
        example.observed.set.ordered = ordered;
        example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
        example.observed.pods.remove(&2);
        example.crash(0);
        play(&mut example, &EXIT_1);
        assert_eq!(example.evicted.is_empty(), !ordered, "{ordered}");
    }
}

/// Its volume may be on a lost node, for example.
#[test]
fn a_new_pod_that_never_starts_is_awaited_for_ten_minutes() {
    let mut example = recreating();
    example.new_pod(2);
    example.observed.pods.get_mut(&2).unwrap().containers.clear();
    example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
    example.crash(0);
    example.pass();
    example.end_all(&EXIT_1);
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, [""; 0]);
    assert!(example.decide().holds[0].why.ends_with("pod redis-2 comes first"), "{:?}", example.decide().holds);
    example.later(600);
    play(&mut example, &EXIT_1);
    assert_eq!(example.evicted[0], "redis-0");
}

/// A pod that is recreated often must not keep another one from it.
#[test]
fn every_pod_has_a_budget_of_its_own_which_no_rule_can_use() {
    assert_ne!(repeats::recreated("redis-0"), repeats::recreated("redis-1"));
    assert!(repeats::recreated("redis-0").contains('/'));
}

#[test]
fn a_pod_that_is_going_is_awaited_unless_its_node_is_lost() {
    for lost in [false, true] {
        let mut example = recreating();
        example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
        let began = example.now;
        let going = example.observed.pods.get_mut(&2).unwrap();
        going.deleted = Some(began);
        going.node = Some(Node {
            name: "node-2".into(),
            boot: "b".into(),
            silent_since: lost.then_some(began),
            cordoned: false,
            disk_bytes: 0,
        });
        example.later(60);
        example.crash(0);
        example.pass();
        example.end_all(&EXIT_1);
        (0..3).for_each(|_| drop(example.pass()));
        assert_eq!(example.evicted.is_empty(), !lost, "{lost}");
    }
}
