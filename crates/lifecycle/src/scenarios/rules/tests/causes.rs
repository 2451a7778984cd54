//! Rules by cause: how failures are counted, and what follows.

use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use super::super::rule_key as key;
use super::example;
use crate::observed::gauge::Gauge;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_of};

const CRASHES: &str = "\
hooks: {rejoin: {command: [rejoin]}}
rules:
- name: crash-loop
  when: {cause: [Crash, OOMKilled], times: 3, within: 10m}
  do: [{run: repair}, recreate]
  undo: [{run: praise}]
tasks:
  repair: {command: [repair]}
  praise: {command: [praise]}
";

impl Example {
    /// This many seconds pass. Whatever is started in the meantime succeeds.
    fn live(&mut self, seconds: i64) {
        for _ in 0..seconds / 5 {
            self.pass();
            self.end_all(&OK);
            self.pass();
            self.later(5);
        }
    }

    fn crashes(&mut self, ordinal: u32, reason: &str, code: i32) {
        self.stop(ordinal, reason, code);
        self.run_again(ordinal);
        self.live(40);
    }

    /// The tasks that have run.
    fn tasks(&self) -> Vec<String> {
        self.hooks().into_iter().filter(|run| run.starts_with("tasks.")).collect()
    }
}

#[test]
fn a_rule_by_cause_sets_in_at_its_count_and_goes_on_only_after_another_failure() {
    let mut example = example(CRASHES);
    example.live(10);
    example.crashes(1, "Error", 137);
    example.crashes(1, "OOMKilled", 137);
    example.crashes(1, "Completed", 0);
    assert_eq!(example.tasks(), Vec::<String>::new(), "an end without an error is not meant");
    example.crashes(0, "Error", 1);
    assert_eq!(example.tasks(), Vec::<String>::new(), "another pod counts for itself");
    example.crashes(1, "Error", 137);
    assert_eq!(example.tasks(), ["tasks.repair redis-1"]);
    example.live(120);
    assert_eq!(example.evicted, Vec::<String>::new(), "it has helped");
    example.crashes(1, "Error", 137);
    example.evicted.dedup();
    assert_eq!(example.evicted, ["redis-1"]);
    let done = example.done();
    for (line, words) in done.iter().zip([
        "redis-1 Noted rule crash-loop triggered: failures within 600 s: 3 (Crash, OOMKilled) since",
        "redis-1 Succeeded rule crash-loop: tasks.repair succeeded",
    ]) {
        assert!(line.starts_with(words), "{words}: {done:#?}");
    }
}

/// Otherwise a recreated pod would be recreated again at once, for the failures of its predecessor.
#[test]
fn failures_that_a_rule_has_acted_on_count_for_it_no_more() {
    let mut example = example(&CRASHES.replace("{run: repair}, ", ""));
    example.live(10);
    for _ in 0..3 {
        example.crashes(1, "Error", 137);
    }
    assert_eq!(example.evicted.pop().unwrap(), "redis-1");
    example.evicted.clear();
    example.new_pod(1);
    example.live(60);
    for _ in 0..2 {
        example.crashes(1, "Error", 137);
    }
    assert_eq!(example.evicted, Vec::<String>::new());
    example.crashes(1, "Error", 137);
    assert_eq!(example.evicted[0], "redis-1", "the new pod has failed three times itself");
}

#[test]
fn a_rule_by_cause_is_over_and_undone_when_its_time_has_passed_without_a_failure() {
    let mut example = example(CRASHES);
    example.live(10);
    for _ in 0..3 {
        example.crashes(1, "Error", 137);
    }
    example.live(500);
    assert_eq!(example.tasks(), ["tasks.repair redis-1"]);
    example.live(120);
    assert_eq!(example.tasks(), ["tasks.repair redis-1", "tasks.praise redis-1"]);
    assert!(example.ledger.state.rules.is_empty());
    example.live(600);
    assert_eq!(example.tasks().len(), 2, "it does not set in again by itself");
}

#[test]
fn failures_that_are_old_or_were_answered_before_anybody_counted_count_for_nothing() {
    let mut late = example(CRASHES);
    late.policy = Some(policy_of("hooks: {rejoin: {command: [rejoin]}}"));
    for _ in 0..3 {
        late.crashes(1, "Error", 137);
    }
    late.policy = Some(policy_of(CRASHES));
    late.live(60);
    assert_eq!(late.tasks(), Vec::<String>::new(), "they were not counted");

    let mut slow = example(CRASHES);
    slow.live(10);
    for _ in 0..4 {
        slow.crashes(1, "Error", 137);
        slow.live(300);
    }
    assert_eq!(slow.tasks(), Vec::<String>::new(), "never three of them within ten minutes");
}

/// Several restarts between two passes count as that many failures.
#[test]
fn a_failure_from_before_the_rule_counts_only_if_it_is_not_answered_yet() {
    for (answered, counted) in [(false, 1), (true, 0)] {
        let mut example = example("hooks: {rejoin: {command: [rejoin]}}");
        example.crash(1);
        if answered {
            example.live(10);
        }
        example.policy = Some(policy_of(CRASHES));
        example.pass();
        assert_eq!(example.ledger.state.failures[&1].recent.len(), counted, "{answered}");
    }
}

#[test]
fn restarts_that_nobody_saw_are_counted_too() {
    let mut example = example(CRASHES);
    example.live(10);
    for _ in 0..3 {
        example.stop(1, "Error", 137);
        example.run_again(1);
    }
    example.live(40);
    assert_eq!(example.tasks(), ["tasks.repair redis-1"]);
}

#[test]
fn a_pod_is_made_anew_by_a_rule_only_while_the_quorum_holds_without_it() {
    let mut example = example(&CRASHES.replace("{run: repair}, ", ""));
    example.live(10);
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    for _ in 0..3 {
        example.crashes(1, "Error", 137);
    }
    assert_eq!(example.evicted, Vec::<String>::new());
    assert!(example.decide().holds.iter().any(|held| held.reason == WaitReason::Quorum), "{:?}", example.decide().holds);
    // A restart while it waits changes nothing.
    example.crashes(1, "Error", 137);
    example.observed.pods.get_mut(&0).unwrap().ready = true;
    example.live(20);
    assert_eq!(example.evicted[0], "redis-1");
}

/// If the value is as bad in the new pod from the start, another one does not help either, as with a full volume or a broken command of the metric.
#[test]
fn a_pod_that_rules_recreate_in_vain_is_left_as_it_is_after_the_first_time_or_after_three_if_it_helps_for_a_while() {
    for (minutes_of_help, expected) in [(0, 1), (30, 3)] {
        let mut example = example(
            "hooks: {rejoin: {command: [rejoin]}}\n\
             metrics: [{name: clients, type: gauge, help: Clients, command: [clients]}]\n\
             rules: [{name: mute, when: {metric: clients, absent: true, for: 2m}, do: [recreate]}]",
        );
        let (mut recreated, mut since) = (0, example.now);
        for _minute in 0..3 * 24 * 60 {
            let key = key("mute", &example.observed.pods[&1].uid);
            let is_absent = (since <= example.now).then_some(since);
            example.observed.gauges.insert(key, Gauge::absent(is_absent, example.now));
            example.live(5);
            example.later(55);
            if !example.evicted.is_empty() {
                example.evicted.clear();
                example.new_pod(1);
                (recreated, since) = (recreated + 1, example.now + SignedDuration::from_mins(minutes_of_help));
            }
        }
        assert_eq!(recreated, expected, "{minutes_of_help}");
        let holds = example.decide().holds;
        assert_eq!(holds.iter().map(|held| held.reason).collect::<Vec<_>>(), [WaitReason::BreakerOpen], "{holds:?}");
    }
}

/// The kubelet checks its containers once a second, and never reports one that exits at once as running.
#[test]
fn a_container_that_never_runs_long_enough_to_be_seen_is_counted_too() {
    let mut example = example(CRASHES);
    example.live(10);
    for _ in 0..3 {
        example.stop(1, "Error", 1);
        example.run_again(1);
        example.stop(1, "Error", 1);
        example.live(40);
    }
    assert!(example.done()[0].starts_with("redis-1 Noted rule crash-loop triggered"), "{:#?}", example.done());
}

/// The first start of a new pod is about the pod before it, the others are about its own failures.
#[test]
fn a_new_pod_whose_container_exits_at_once_is_counted_as_crashing() {
    let mut example = example(CRASHES);
    example.live(10);
    example.new_pod(1);
    example.observed.pods.get_mut(&1).unwrap().revision = "r2".into();
    example.stop(1, "Error", 1);
    for _ in 0..3 {
        assert_eq!(example.done(), [""; 0]);
        example.live(40);
        example.run_again(1);
        example.stop(1, "Error", 1);
    }
    example.live(40);
    assert!(example.done()[0].starts_with("redis-1 Noted rule crash-loop triggered"), "{:#?}", example.done());
}

#[test]
fn another_attempt_of_a_switchover_does_not_take_the_role_from_the_pod_that_has_it_now() {
    let mut example = example(
        "role: {command: [role]}\n\
         hooks: {switchover: {command: [switchover], target: 'role:primary', retries: 2}}\n\
         rules: [{name: pressure, when: {usage: memory, above: 85%}, do: [switchover]}]",
    );
    let moves_to = |example: &mut Example, primary: u32| {
        for (ordinal, pod) in &mut example.observed.pods {
            pod.role = Some(if *ordinal == primary { "primary" } else { "replica" }.into());
        }
    };
    moves_to(&mut example, 0);
    example.uses(0, 90.0, 5);
    let run = example.claimed.last().expect("the first attempt").clone();
    example.end(&run, outcome(EXIT_1));
    example.pass();
    moves_to(&mut example, 1);
    example.live(300);
    assert_eq!(example.hooks(), ["switchover redis-0"]);
}

#[test]
fn pods_that_others_replace_do_not_use_up_the_recreations_of_rules() {
    let mut example = example(
        "hooks: {rejoin: {command: [rejoin]}}\n\
         metrics: [{name: clients, type: gauge, help: Clients, command: [clients]}]\n\
         rules: [{name: mute, when: {metric: clients, absent: true, for: 2m}, do: [recreate]}]",
    );
    for rollout in 0..5 {
        let others_ready = rollout == 4;
        for ordinal in [0, 2] {
            example.observed.pods.get_mut(&ordinal).unwrap().ready = others_ready;
        }
        let (key, since) = (key("mute", &example.observed.pods[&1].uid), example.now);
        example.later(300);
        example.observed.gauges.insert(key, Gauge::absent(Some(since), example.now));
        example.live(20);
        assert_eq!(!example.evicted.is_empty(), others_ready, "{rollout}: {:?}", example.decide().holds);
        example.new_pod(1);
        example.live(20);
    }
}

#[test]
fn failures_that_were_counted_while_the_clock_was_ahead_do_not_count_afterwards() {
    let mut example = example(CRASHES);
    example.live(10);
    (0..2).for_each(|_| example.crashes(1, "Error", 137));
    let failures = example.ledger.state.failures.get_mut(&1).unwrap();
    failures.recent.iter_mut().for_each(|failure| failure.at += SignedDuration::from_hours(24));
    example.crashes(1, "Error", 137);
    assert_eq!(example.tasks(), Vec::<String>::new());
}
