//! The action `freeze`: how long data stands still, and what follows.

use guardian_hook::protocol::RunResult;
use guardian_ledger::Verdict;

use super::super::thaws;
use super::example;
use crate::observed::HandOver;
use crate::tests::example::{Example, outcome};

const FULL: &str = "\
hooks:
  freeze: {command: [lock], hold: true, max: 10m}
  switchover: {command: [switch], target: \"role:primary\"}
role: {command: [role]}
rules:
- name: full
  when: {usage: disk, above: 90%, for: 10s}
  until: {below: 80%}
  do: [freeze, {run: page}]
  undo: [{run: tell}]
tasks:
  page: {command: [page]}
  tell: {command: [tell]}
";

/// Pod 1 is frozen because its disk is full.
fn frozen() -> (Example, String) {
    let mut example = example(FULL);
    example.is_full(25);
    assert_eq!(example.hooks(), ["freeze redis-1"]);
    let run = example.claimed.last().unwrap().clone();
    (example, run)
}

impl Example {
    /// The disk of pod 1 is full for this long.
    fn is_full(&mut self, seconds: i64) {
        for _ in 0..seconds / 5 {
            self.measure(1, 95.0);
            self.pass();
            self.later(5);
        }
    }

    fn freeze_ends(&mut self, run: &str, result: RunResult) {
        self.end(run, outcome(result));
        self.pass();
        self.pass();
    }
}

#[test]
fn data_stands_still_until_the_rule_has_ended() {
    let (mut example, run) = frozen();
    example.is_full(300);
    assert!(!thaws(&example.ledger.state, &run), "it is still full");
    assert_eq!(example.hooks().len(), 1, "nothing else happens meanwhile");
    example.measure(1, 70.0);
    example.pass();
    assert!(thaws(&example.ledger.state, &run));
    example.freeze_ends(&run, RunResult::Released);
    assert_eq!(example.hooks().len(), 1, "a freeze leaves nothing that a task would undo");
    assert!(example.ledger.state.rules.is_empty() && example.ledger.state.episodes.is_empty());
    assert!(
        example.done().iter().any(|line| line.starts_with("redis-1 Succeeded rule full: freeze held for")),
        "{:?}",
        example.done()
    );
}

#[test]
fn the_next_action_follows_a_freeze_that_was_as_long_as_allowed() {
    let (mut example, run) = frozen();
    example.is_full(575);
    example.freeze_ends(&run, RunResult::TimedOut);
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    example.is_full(60);
    assert_eq!(example.hooks(), ["freeze redis-1", "tasks.page redis-1"]);
}

#[test]
fn a_freeze_that_is_cut_off_begins_again_but_not_for_ever() {
    let (mut example, _) = frozen();
    for _ in 0..5 {
        for run in example.observed.running.clone() {
            example.freeze_ends(&run, RunResult::Interrupted);
        }
    }
    assert_eq!(example.hooks(), ["freeze redis-1"; 3]);
}

#[test]
fn a_pod_that_goes_or_hands_its_role_over_can_write_again() {
    let (mut example, run) = frozen();
    example.observed.pods.get_mut(&1).unwrap().deleted = Some(example.now);
    example.pass();
    assert!(thaws(&example.ledger.state, &run));

    let (mut example, run) = frozen();
    for (ordinal, pod) in &mut example.observed.pods {
        pod.role = Some(if *ordinal == 1 { "primary" } else { "replica" }.into());
    }
    let (pod, began) = (&example.observed.pods[&1], example.now);
    let (lease, pod, pod_uid) = (format!("evict-{}", pod.uid), pod.name.clone(), pod.uid.clone());
    example.observed.hand_overs.push(HandOver { lease, uid: "lease".into(), version: "1".into(), pod, pod_uid, began });
    example.pass();
    assert_eq!(example.hooks(), ["freeze redis-1", "switchover redis-1"]);
    assert!(thaws(&example.ledger.state, &run));
}
