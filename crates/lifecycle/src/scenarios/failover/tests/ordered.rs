use guardian_policy::reason::WaitReason;

use super::cluster;
use crate::tests::example::{EXIT_1, Example};
use crate::{MayStart, entry};

const NOT_CREATED: &str =
    "Kubernetes creates redis-1 only when redis-0 is ready. If redis-0 cannot start, run `kubectl delete statefulset";

/// A failover of an ordered StatefulSet, in which the replicas have answered and the next pod of the primary waits.
fn behind_the_gate() -> Example {
    let mut example = cluster(3, "after: 30s");
    example.observed.set.ordered = true;
    example.falls_silent(0);
    example.after(30);
    example.answers(&[(1, 9), (2, 8)]);
    example.has_stopped(0);
    example.gated_pod(0);
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.container(0).id.clear();
    example.container(0).running_since = None;
    example
}

fn why_not(example: &Example) -> String {
    example.decide().holds.into_iter().find(|held| held.reason == WaitReason::NoFailover).unwrap().why
}

fn gate(example: &Example) -> MayStart {
    entry(&example.observed, example.policy.as_ref(), &example.ledger.state, 0)
}

#[test]
fn a_replica_takes_over_although_the_pods_are_ordered() {
    let mut example = behind_the_gate();
    assert_eq!((example.runs().last().unwrap().as_str(), gate(&example)), ("failover redis-1", MayStart::AfterFailover));
    example.answers(&[(1, 0)]);
    example.claims(1, Some(8));
    example.after(1);
    assert_eq!((example.observed.pods[&1].role.as_deref(), gate(&example)), (Some("primary"), MayStart::Now));
}

#[test]
fn a_stopped_candidate_that_is_not_created_keeps_the_former_primary_out_and_the_hold_says_what_helps() {
    let mut example = behind_the_gate();
    example.end_all(&EXIT_1);
    example.after(0);
    example.after(5);
    assert!(example.is_stopped(1));
    example.has_stopped(1);
    example.answers(&[(2, 8)]);
    assert!(why_not(&example).contains(NOT_CREATED), "{}", why_not(&example));
    assert_eq!(gate(&example), MayStart::AfterFailover);
}

#[test]
fn no_failover_begins_without_a_replica_that_is_not_created() {
    let mut example = cluster(3, "after: 30s");
    example.observed.set.ordered = true;
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.has_stopped(1);
    example.falls_silent(0);
    assert_eq!((example.after(30).len(), gate(&example)), (0, MayStart::Now));
    assert!(why_not(&example).contains(NOT_CREATED), "{}", why_not(&example));
}

#[test]
fn after_a_restart_of_all_pods_the_primary_has_its_time_from_its_own_turn_on() {
    for ordered in [true, false] {
        let mut example = cluster(3, "after: 30s");
        example.observed.set.ordered = ordered;
        example.claims(0, None);
        example.claims(2, Some(8));
        example.after(1);
        example.falls_silent(2);
        example.after(20);
        let now = example.now;
        example.observed.pods.get_mut(&1).unwrap().created = now;
        let is_asked = |runs: Vec<String>| runs.iter().any(|run| run.starts_with("fence"));
        assert_eq!(is_asked(example.after(29)), !ordered);
        assert!(is_asked(example.after(1)));
    }
}
