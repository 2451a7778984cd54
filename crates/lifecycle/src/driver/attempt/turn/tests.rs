use guardian_policy::reason::WaitReason;

use crate::tests::example::{EXIT_1, Example, OK, policy_with};

/// A member with two more that have just been added.
fn added(parallel: bool) -> Example {
    let mut example = Example::at_rest(1);
    let mut policy = policy_with("join: {command: [join]}, leave: {command: [leave]}, rejoin: {command: [rejoin]}");
    policy.hooks.join.as_mut().unwrap().parallel = parallel;
    example.policy = Some(policy);
    (example.observed.set.ordinals, example.observed.set.has_volumes) = (0..3, true);
    (0..3).for_each(|ordinal| example.new_volume(ordinal));
    (1..3).for_each(|ordinal| example.new_pod(ordinal));
    example
}

#[test]
fn members_join_one_at_a_time_if_the_policy_says_so() {
    for (parallel, at_once) in [(true, 2), (false, 1)] {
        let mut example = added(parallel);
        (0..3).for_each(|_| drop(example.pass()));
        assert_eq!(example.runs().len(), at_once);
        example.end_all(&OK);
        assert_eq!(example.play(&OK), ["join redis-1", "join redis-2"]);
        example.assert_at_rest_but_for_marks();
    }
}

/// It may fail for days.
#[test]
fn a_member_that_fails_to_join_lets_the_next_one_try() {
    let mut example = added(false);
    example.pass();
    example.end_all(&EXIT_1);
    (0..2).for_each(|_| drop(example.pass()));
    assert_eq!(example.runs(), ["join redis-1", "join redis-2"]);
}

#[test]
fn a_wait_of_minutes_for_a_turn_is_reported() {
    let mut example = added(false);
    (0..2).for_each(|_| drop(example.pass()));
    assert_eq!(example.held_by(), []);
    example.later(120);
    assert_eq!(example.held_by(), [WaitReason::HeldBy]);
    assert!(example.decide().holds[0].why.starts_with("join of pod redis-2 waits for its turn"));
}

#[test]
fn no_member_joins_while_another_one_leaves_and_the_other_way_round() {
    for (parallel, leaves_first) in [(false, true), (false, false), (true, true)] {
        let mut example = added(parallel);
        example.play(&OK);
        let before = example.runs().len();
        if leaves_first {
            example.ask_replicas(2);
            example.pass();
        }
        example.new_volume(1);
        example.new_pod(1);
        example.pass();
        if !leaves_first {
            example.ask_replicas(2);
        }
        (0..2).for_each(|_| drop(example.pass()));
        let first = if leaves_first { "leave redis-2" } else { "join redis-1" };
        assert_eq!(example.runs()[before..], [first], "{leaves_first}");
        example.end_all(&OK);
        example.scale(&OK);
        let mut both = example.runs().split_off(before);
        both.sort();
        assert_eq!(both, ["join redis-1", "leave redis-2"], "{leaves_first}");
    }
}
