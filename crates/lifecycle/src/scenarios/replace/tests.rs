use guardian_ledger::Holder;

use super::*;
use crate::tests::example::{EXIT_1, Example, policy_of};
use crate::{MayStart, entry};

const POLICY: &str = "role: {command: [role]}\nhooks: {rejoin: {command: [rejoin]}}\n";

/// Pod 0 is the primary.
fn example(replicas: u32) -> Example {
    let mut example = Example::at_rest(replicas);
    example.policy = Some(policy_of(POLICY));
    for (ordinal, pod) in &mut example.observed.pods {
        pod.role = Some(if *ordinal == 0 { "primary" } else { "replica" }.into());
    }
    example.ledger.state.holders.insert("primary".into(), Holder::default());
    example
}

fn pod(example: &mut Example, ordinal: u32) -> &mut Pod {
    example.observed.pods.get_mut(&ordinal).unwrap()
}

fn checked(example: &Example, ordinal: u32) -> Result<usize, String> {
    check(&example.observed, example.policy.as_ref().unwrap(), &example.ledger.state, ordinal, &[]).map(|in_sync| in_sync.len())
}

/// A user has asked to replace the two volumes of pod 2.
fn request(example: &mut Example) {
    let disk = |name: &str| Disk { claim: name.into(), uid: name.into(), ordinal: 2, ..Disk::default() };
    example.observed.disks = vec![disk("data"), disk("wal")];
    let claims = example.observed.disks.iter().map(|disk| (disk.claim.clone(), disk.uid.clone())).collect();
    example.ledger.state.replacement = Some(Replacement { ordinal: 2, claims, requested: example.now, ..Replacement::default() });
}

#[test]
fn a_replica_can_be_replaced_whether_it_runs_or_not() {
    assert_eq!(checked(&example(2), 1), Ok(1));
    let mut three = example(3);
    assert_eq!(checked(&three, 1), Ok(2));
    three.observed.pods.remove(&1);
    assert_eq!(checked(&three, 1), Ok(2));
}

#[test]
fn data_that_may_be_needed_is_not_deleted() {
    /// The replicas, the ordinal to replace, what has happened, and the refusal.
    type Case = (u32, u32, fn(&mut Example), &'static str);
    let cases: [Case; 13] = [
        (1, 0, |_| {}, "the only copy"),
        (3, 0, |_| {}, "it is the primary"),
        (3, 0, |e| drop(e.observed.pods.remove(&0)), "it is the primary"),
        (3, 1, |e| pod(e, 1).role = None, "may be the primary"),
        (5, 1, |e| pod(e, 0).ready = false, "no primary is ready"),
        (3, 1, |e| pod(e, 2).ready = false, "1 of the 2 required"),
        (3, 1, |e| e.crash(2), "1 of the 2 required"),
        (3, 1, fail_to_rejoin, "1 of the 2 required"),
        (3, 1, |e| e.observed.disks.push(Disk { ordinal: 2, terminating: true, ..Disk::default() }), "1 of the 2 required"),
        (2, 1, |e| e.policy = Some(policy_of(&format!("{POLICY}protect: {{quorum: majority}}"))), "1 of the 2 required"),
        (3, 1, |e| e.policy = Some(policy_of("members: true")), "no `join` or `rejoin`"),
        (3, 1, |e| e.observed.set.hold = Some("maintenance".into()), "on hold"),
        (5, 1, request, "redis-2 has to finish first"),
    ];
    for (number, (replicas, ordinal, happens, refusal)) in cases.into_iter().enumerate() {
        let mut example = example(replicas);
        happens(&mut example);
        let result = checked(&example, ordinal);
        assert!(result.as_ref().is_err_and(|why| why.contains(refusal)), "case {number}: {result:?}");
    }
}

fn fail_to_rejoin(example: &mut Example) {
    example.crash(2);
    example.play(&EXIT_1);
}

#[test]
fn an_interrupted_request_expires_only_if_nothing_was_deleted() {
    for has_deleted in [false, true] {
        let mut example = Example::at_rest(3);
        request(&mut example);
        example.pass();
        assert!(example.decide().holds[0].why.ends_with("`guardian volume replace -n shop redis --pod redis-2`"));
        example.observed.disks[0].terminating = has_deleted;
        example.later(300);
        example.pass();
        assert_eq!(example.ledger.state.replacement.is_some(), has_deleted);
    }
}

#[test]
fn a_pod_is_not_let_in_on_one_old_and_one_new_volume() {
    let mut example = Example::at_rest(3);
    request(&mut example);
    for (replaced, expected) in [(0, MayStart::No), (1, MayStart::Now)] {
        example.observed.disks[replaced].uid = "new".into();
        assert_eq!(entry(&example.observed, example.policy.as_ref(), &example.ledger.state, 2), expected);
    }
}

#[test]
fn a_pod_that_is_down_may_be_the_only_copy_of_a_shard() {
    let mut shards = example(4);
    shards.ledger.state.holders.clear();
    pod(&mut shards, 1).role = Some("primary".into());
    assert_eq!(checked(&shards, 3), Ok(3), "a running replica says what it is");
    (pod(&mut shards, 3).role, pod(&mut shards, 3).ready) = (None, false);
    assert!(checked(&shards, 3).unwrap_err().contains("only copy of a shard"));
    shards.observed.pods.remove(&3);
    assert!(checked(&shards, 3).unwrap_err().contains("only copy of a shard"));
}

#[test]
fn the_other_stateful_sets_of_the_database_count() {
    let other = |is_primary| [OtherMember { set: "other".into(), pod: "other-0".into(), is_primary }];
    let beside = |example: &Example, others: &[OtherMember]| {
        check(&example.observed, example.policy.as_ref().unwrap(), &example.ledger.state, 0, others).map(drop)
    };
    assert!(beside(&example(1), &other(false)).unwrap_err().contains("other --pod other-0"));
    for replicas in [1, 2] {
        let mut only_replicas = example(replicas);
        pod(&mut only_replicas, 0).role = Some("replica".into());
        only_replicas.ledger.state.holders.clear();
        only_replicas.ledger.state.data.has_only_replicas = true;
        assert_eq!(beside(&only_replicas, &other(true)), Ok(()));
        assert_eq!(beside(&only_replicas, &other(false)), Err(WITHOUT_PRIMARY.to_owned()));
    }
}
