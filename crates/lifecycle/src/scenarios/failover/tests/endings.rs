//! What the end of a failover leaves behind for the old primary's pod and for the next failover.

use guardian_ledger::Verdict;

use super::cluster;
use crate::tests::example::{EXIT_1, Example};

/// The primary is cut off, and both replicas have reported their positions. Returns the UID of the primary's pod.
fn with_fenced_replicas(keys: &str) -> (Example, String) {
    let mut example = cluster(3, keys);
    example.is_cut_off(0);
    example.after(30);
    let uid = example.observed.pods[&0].uid.clone();
    assert!(!example.ledger.state.outage.stops(&uid), "a replica may still reach the primary");
    example.answers(&[(1, 9), (2, 9)]);
    (example, uid)
}

/// `failover` succeeds in redis-1, which then claims the role.
fn promote(example: &mut Example) {
    assert_eq!(example.runs().last().unwrap(), "failover redis-1");
    example.answers(&[(1, 0)]);
    example.claims(1, Some(8));
    example.after(1);
}

/// The `preStop` hook of a stopped pod must not hand the role to yet another pod.
#[test]
fn only_the_old_primary_counts_as_stopped_by_the_failover() {
    let (example, _) = with_fenced_replicas("loss: none");
    let is_stopped = [0, 1, 2].map(|ordinal| example.ledger.state.outage.stops(&example.observed.pods[&ordinal].uid));
    assert_eq!(is_stopped, [true, false, false]);
}

/// Only a fenced pod may be deleted by force from a lost node.
#[test]
fn after_a_proof_the_old_primary_counts_as_fenced_until_its_pod_is_gone() {
    let (mut example, uid) = with_fenced_replicas("loss: none");
    example.after(2);
    example.answers(&[(1, 9), (2, 9)]);
    promote(&mut example);
    assert_eq!(Vec::from_iter(&example.ledger.state.outage.fenced), [&uid]);
    example.has_stopped(0);
    assert!(example.ledger.state.outage.fenced.is_empty());
}

#[test]
fn without_a_proof_the_old_primary_is_not_fenced_and_the_history_warns() {
    let (mut example, _) = with_fenced_replicas("loss: unbounded");
    example.after(30);
    promote(&mut example);
    assert!(example.ledger.state.outage.fenced.is_empty());
    assert!(example.ledger.records().any(|record| record.message.ends_with("any writes that it still accepts are lost")));
}

#[test]
fn an_aborted_failover_is_forgotten_once_the_primary_answers() {
    let mut example = cluster(3, "loss: none");
    example.falls_silent(0);
    example.after(30);
    example.end_all(&EXIT_1);
    example.settle();
    assert!(example.ledger.state.outage.last_abort.is_some());
    example.later(1);
    example.claims(0, Some(7));
    example.settle();
    assert!(example.ledger.state.outage.last_abort.is_none());
}

#[test]
fn removing_the_hook_cancels_a_failover_but_a_missing_policy_does_not() {
    let (mut example, _) = with_fenced_replicas("loss: unbounded");
    let mut policy = example.policy.take().unwrap();
    example.settle();
    assert!(example.ledger.state.outage.failover.is_some());
    policy.hooks.failover = None;
    example.policy = Some(policy);
    example.settle();
    assert!(example.ledger.state.outage.failover.is_none());
    let skipped = example.ledger.records().find(|record| record.message.ends_with("has no failover hook")).unwrap();
    assert_eq!(skipped.verdict, Verdict::Skipped);
}
