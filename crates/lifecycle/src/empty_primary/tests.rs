use guardian_ledger::{Exchange, Fingerprint, Holder, MemberData, Server};

use super::*;
use crate::GroupMember;
use crate::tests::example::{Example, policy_of};

/// A primary and its replicas with data. The primary has just got a new volume.
fn after_loss(replicas: u32) -> Example {
    let mut example = Example::at_rest(replicas);
    example.policy = Some(policy_of("from: redis-basic"));
    example.observed.set.has_volumes = true;
    for ordinal in 0..replicas {
        example.new_volume(ordinal);
        example.ledger.state.answered.get_mut(&ordinal).unwrap().volume = Some(example.observed.volumes[&ordinal].uid.clone());
    }
    let volume = Some(example.observed.volumes[&0].uid.clone());
    example.ledger.state.holders.insert("primary".into(), Holder { volume, ..Holder::default() });
    example.later(600);
    example.new_volume(0);
    example.new_pod(0);
    example
}

fn held(example: &Example, ordinal: u32) -> Option<EmptyPrimary> {
    EmptyPrimary::of(&example.observed, example.policy.as_ref(), &example.ledger.state, ordinal)
}

#[test]
fn only_the_primary_waits_and_only_while_it_would_harm_another_member() {
    let example = after_loss(2);
    assert!(held(&example, 0).unwrap().held.why.contains("guardian backup create -n shop redis --pod redis-1"));
    assert_eq!((held(&example, 1), held(&after_loss(1), 0)), (None, None));
    let harmless: [fn(&mut Example); 9] = [
        |example| example.observed.pods.get_mut(&1).unwrap().role = Some("primary".into()),
        |example| example.new_volume(1),
        |example| example.ledger.state.data.members = [(1, MemberData::default())].into(),
        |example| example.ledger.state.data.is_volatile = true,
        |example| example.ledger.state.holders.clear(),
        |example| example.ledger.state.exchanges = vec![Exchange::default()],
        |example| example.ledger.state.inspection.server = Some(Server { has_several_primaries: true, ..Server::default() }),
        |example| example.observed.set.hold = Some("repair".into()),
        |example| example.policy = Some(policy_of("from: redis-basic\ncache: true")),
    ];
    for (at, change) in harmless.into_iter().enumerate() {
        let mut changed = example.clone();
        change(&mut changed);
        assert_eq!(held(&changed, 0), None, "change {at}");
    }
}

#[test]
fn a_replica_in_another_stateful_set_counts_until_that_has_the_primary() {
    let mut example = after_loss(1);
    let replicas = GroupMember { name: "read".into(), replica_with_data: Some("read-0".into()), ..GroupMember::default() };
    example.observed.group.others = vec![replicas];
    assert!(held(&example, 0).unwrap().held.why.contains("redis --of shop/read --backup ID"));
    example.observed.group.others[0].rank.1 = true;
    assert_eq!(held(&example, 0), None);
}

#[test]
fn accepting_the_data_lets_this_pod_start_and_no_later_one() {
    let mut example = after_loss(2);
    let present = Fingerprint { time: example.now, ..Fingerprint::default() };
    example.ledger.state.accept_data(present.clone());
    let hold = held(&example, 0).expect("nothing was reported yet, so nothing was accepted").held;
    example.ledger.state.keep_holds(&[hold], example.now);
    assert!(example.ledger.state.accept_data(present).is_some());
    assert_eq!(held(&example, 0), None);
    example.later(600);
    example.new_pod(0);
    assert!(held(&example, 0).is_some());
}

#[test]
fn a_pod_on_its_old_volume_is_reported_only_after_its_check_would_have_ended() {
    let mut example = after_loss(2);
    assert!(held(&example, 0).unwrap().is_certain_from(example.now) <= example.now);
    example.ledger.state.holders.get_mut("primary").unwrap().volume = Some(example.observed.volumes[&0].uid.clone());
    assert!(held(&example, 0).unwrap().is_certain_from(example.now) > example.now);
}

#[test]
fn no_dump_is_advised_from_a_replica_without_a_pod() {
    let mut example = after_loss(2);
    example.observed.pods.remove(&1);
    let why = held(&example, 0).unwrap().held.why;
    assert!(why.contains("copy the files from its PVC") && !why.contains("backup"), "{why}");
}
