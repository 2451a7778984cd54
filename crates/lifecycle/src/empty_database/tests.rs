use guardian_ledger::Answer;
use guardian_ledger::Position;
use guardian_ledger::Restart;
use guardian_ledger::Start;
use guardian_ledger::{Fingerprint, Ledger};

use super::*;
use crate::GroupMember;
use crate::observed::Container;
use crate::start_gate::MayStart;
use crate::start_gate::entry;
use crate::tests::example::{Example, policy_of};

/// A StatefulSet that was just applied to a rebuilt cluster. Its first pod waits in its init container.
pub(crate) fn rebuilt() -> Example {
    let mut example = Example::at_rest(1);
    example.policy = Some(policy_of("from: redis-basic\nbackup: {repository: backups/restic, restoreIfEmpty: true}"));
    example.ledger = Ledger::new("set");
    example.observed.set.has_volumes = true;
    example.observed.set.created = example.now;
    example.new_volume(0);
    wait_again(&mut example);
    example
}

fn wait_again(example: &mut Example) {
    example.new_pod(0);
    *example.container(0) = Container::default();
    example.observed.pods.get_mut(&0).unwrap().init =
        Some(Container { running_since: Some(example.now), ..Container::default() });
}

pub(crate) fn settle(example: &mut Example) -> Vec<WaitReason> {
    example.later(60);
    for _ in 0..6 {
        example.pass();
    }
    example.held_by()
}

#[test]
fn a_database_on_new_volumes_asks_for_its_restore_and_waits() {
    let mut example = rebuilt();
    assert!(settle(&mut example).contains(&WaitReason::AwaitsBackup));
    assert!(example.ledger.state.needs_automatic_restore());
    example.policy = Some(policy_of("from: redis-basic\nbackup: {repository: backups/restic}"));
    assert!(!settle(&mut example).contains(&WaitReason::AwaitsBackup));
    assert_eq!(example.ledger.state.content.empty, None);
}

#[test]
fn data_that_may_be_newer_than_the_backups_needs_a_person() {
    let mut with_replica = rebuilt();
    with_replica.observed.group.others = vec![GroupMember { replica_with_data: Some("read-0".into()), ..GroupMember::default() }];
    let mut with_old_volume = rebuilt();
    with_old_volume.new_volume(1);
    with_old_volume.observed.volumes.get_mut(&1).unwrap().created = Timestamp::UNIX_EPOCH;
    let mut with_other_primary = rebuilt();
    with_other_primary.observed.group.others = vec![GroupMember { rank: (0, true), ..GroupMember::default() }];
    for mut example in [with_replica, with_old_volume, with_other_primary] {
        assert!(settle(&mut example).contains(&WaitReason::EmptyDatabase));
        assert!(!example.ledger.state.needs_automatic_restore());
    }
}

#[test]
fn a_failed_restore_is_a_problem_and_is_tried_again() {
    let mut example = rebuilt();
    settle(&mut example);
    example.ledger.state.content.empty.as_mut().unwrap().obstacle = Some("the bucket is unreachable".into());
    assert!(settle(&mut example).contains(&WaitReason::EmptyDatabase));
    assert!(example.ledger.state.needs_automatic_restore());
}

#[test]
fn accepting_the_data_lets_this_pod_start_empty_and_no_later_one() {
    let mut example = rebuilt();
    settle(&mut example);
    example.ledger.state.accept_data(Fingerprint { time: example.now, ..Fingerprint::default() });
    settle(&mut example);
    assert_eq!(example.ledger.state.content.empty, None);
    example.new_volume(0);
    wait_again(&mut example);
    settle(&mut example);
    assert!(example.ledger.state.content.empty.is_some());
}

#[test]
fn a_waiting_database_goes_on_waiting_without_its_policy() {
    let mut example = rebuilt();
    settle(&mut example);
    example.policy = None;
    example.later(600);
    settle(&mut example);
    assert_eq!(entry(&example.observed, None, &example.ledger.state, 0), MayStart::No);
}

#[test]
fn an_old_volume_on_which_the_hook_position_finds_no_data_is_empty_too() {
    for (position, is_empty) in [(None, true), (Some(Position { lineage: "a".into(), number: 7 }), false)] {
        let mut example = rebuilt();
        let backup = "backup: {repository: backups/restic, restoreIfEmpty: true}";
        example.policy = Some(policy_of(&format!("from: postgres\nwith: {{primaryService: primary}}\n{backup}")));
        example.observed.volumes.get_mut(&0).unwrap().is_reused = true;
        let answers = [(0, Answer { position, ..Answer::default() })].into();
        example.ledger.state.restart = Some(Restart { answers, ..Restart::default() });
        settle(&mut example);
        assert_eq!(example.ledger.state.needs_automatic_restore(), is_empty);
        assert_eq!(holds(&View::timeless(&example.observed, example.policy.as_ref(), &example.ledger.state), 0), is_empty);
    }
}

#[test]
fn a_stateful_set_that_returns_on_new_volumes_waits_for_a_person_while_its_ledger_remembers_data() {
    let mut example = rebuilt();
    settle(&mut example);
    example.ledger.state.content.empty = None;
    example.ledger.state.answered.insert(0, Start { volume: Some("lost".into()), ..Start::default() });
    example.made_again("second");
    example.new_volume(0);
    wait_again(&mut example);
    assert!(settle(&mut example).contains(&WaitReason::EmptyDatabase));
    assert!(!example.ledger.state.needs_automatic_restore());
}
