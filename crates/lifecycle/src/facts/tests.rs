use std::collections::BTreeMap;

use super::*;
use crate::Departed;
use crate::tests::example::{Example, OK, policy_with};

/// A StatefulSet of this size with volumes, whose policy has these hooks. Its pods do not exist yet.
fn applied(replicas: u32, hooks: &str) -> Example {
    let mut example = Example::at_rest(0);
    example.observed.set.ordinals = 0..replicas;
    example.observed.set.has_volumes = true;
    example.policy = Some(policy_with(hooks));
    example
}

/// Creates a pod that waits in its `init`, on a new volume or on the one that is there.
fn begins(example: &mut Example, ordinal: u32, on_new_volume: bool) {
    if on_new_volume {
        example.new_volume(ordinal);
    }
    example.new_pod(ordinal);
    let container = example.container(ordinal);
    (container.id, container.running_since) = (String::new(), None);
}

/// Lets its `init` succeed and the application start.
fn goes_on(example: &mut Example, ordinal: u32) {
    example.run_again(ordinal);
    example.container(ordinal).restarts = 0;
    example.play(&OK);
}

fn told(example: &Example, ordinal: u32) -> String {
    let known = facts(&example.observed, example.policy.as_ref(), &example.ledger.state, ordinal);
    known.map_or_else(|| "nothing".to_owned(), |(data, cluster)| format!("{} {}", data.as_str(), cluster.as_str()))
}

const INIT: &str = "init: {command: [sh, -c, 'echo $GUARDIAN_CLUSTER']}";

/// Three members, whose last pods are gone.
fn stopped(hooks: &str) -> Example {
    let mut example = applied(3, hooks);
    for ordinal in 0..3 {
        begins(&mut example, ordinal, true);
        goes_on(&mut example, ordinal);
    }
    for (ordinal, pod) in std::mem::take(&mut example.observed.pods) {
        example.observed.departed.insert(ordinal, Departed { uid: pod.uid, ..Departed::default() });
    }
    example.later(3600);
    example
}

#[test]
fn a_cluster_is_new_until_the_first_application_has_started_and_a_volume_too() {
    let mut example = applied(3, INIT);
    (0..3).for_each(|ordinal| begins(&mut example, ordinal, true));
    assert_eq!([0, 1, 2].map(|ordinal| told(&example, ordinal)), ["new new"; 3]);
    goes_on(&mut example, 0);
    assert_eq!([0, 1, 2].map(|ordinal| told(&example, ordinal)), ["member exists", "new exists", "new exists"]);
}

#[test]
fn who_has_lost_its_volume_is_told_that_there_is_a_cluster_though_no_other_pod_is_there() {
    for hooks in [INIT, "join: {command: [join]}"] {
        let mut example = stopped(hooks);
        begins(&mut example, 0, true);
        assert_eq!(told(&example, 0), "new exists", "{hooks}");
        begins(&mut example, 1, false);
        assert_eq!(told(&example, 1), "member exists", "{hooks}");
    }
}

#[test]
fn a_lost_ledger_makes_no_cluster_new_whose_volumes_are_marked() {
    let mut example = stopped(INIT);
    example.mark_volumes();
    example.ledger = guardian_ledger::Ledger::new("set");
    begins(&mut example, 0, true);
    assert_eq!(told(&example, 0), "new exists");
}

#[test]
fn once_all_volumes_are_replaced_nobody_has_data() {
    let mut example = stopped(INIT);
    example.observed.volumes.clear();
    begins(&mut example, 0, true);
    assert_eq!(told(&example, 0), "new new");
}

#[test]
fn volumes_beyond_the_replicas_may_still_have_data() {
    let mut example = stopped(INIT);
    example.observed.set.ordinals = 0..1;
    example.observed.volumes.clear();
    begins(&mut example, 0, true);
    assert_eq!(told(&example, 0), "new unknown");
}

#[test]
fn half_a_copy_is_nobodys_data() {
    let mut example = stopped("join: {command: [join]}");
    begins(&mut example, 0, true);
    example.run_again(0);
    example.pass();
    example.later(60);
    begins(&mut example, 0, false);
    example.pass();
    assert_eq!(told(&example, 0), "new exists");
}

#[test]
fn nobody_knows_what_is_on_volumes_that_are_older_than_the_guardian() {
    let mut example = applied(3, INIT);
    (0..3).for_each(|ordinal| example.new_volume(ordinal));
    example.later(3600);
    begins(&mut example, 2, false);
    assert_eq!(told(&example, 2), "unknown unknown");
    let asked = question(&example.observed, example.policy.as_ref(), &example.ledger.state, 2).unwrap();
    assert!(asked.contains("older than pod redis-2") && asked.contains("guardian adopt -n shop redis"), "{asked}");
    // On a new volume, the others still decide.
    begins(&mut example, 2, true);
    assert_eq!(told(&example, 2), "new unknown");
}

#[test]
fn a_pod_whose_volume_has_not_been_seen_is_told_nothing_yet() {
    let mut example = applied(1, INIT);
    begins(&mut example, 0, false);
    assert_eq!(told(&example, 0), "nothing");
}

#[test]
fn without_volumes_data_lives_as_long_as_the_pods_that_have_it() {
    let mut example = applied(2, INIT);
    example.observed.set.has_volumes = false;
    begins(&mut example, 0, false);
    assert_eq!(told(&example, 0), "new new");
    goes_on(&mut example, 0);
    begins(&mut example, 1, false);
    assert_eq!(told(&example, 1), "new exists");
    goes_on(&mut example, 1);
    begins(&mut example, 1, false);
    assert_eq!(told(&example, 1), "unknown exists");
    example.observed.pods = BTreeMap::new();
    begins(&mut example, 1, false);
    assert_eq!(told(&example, 1), "unknown unknown");
}

/// On hold, starts are not answered. After a reboot of the node, the `init` of a pod runs again.
#[test]
fn an_application_that_has_run_on_a_volume_has_data_there_though_its_start_is_not_recorded() {
    let mut example = applied(1, INIT);
    example.new_volume(0);
    example.new_pod(0);
    assert_eq!(told(&example, 0), "member exists");
    example.stop(0, "Error", 137);
    assert_eq!(told(&example, 0), "member exists");
}

#[test]
fn the_reason_of_a_start_is_known_before_the_application_runs() {
    let mut example = stopped(INIT);
    let reason = |example: &Example, ordinal| {
        start_reason(&example.observed, example.policy.as_ref(), &example.ledger.state, ordinal).unwrap().reason.to_string()
    };
    begins(&mut example, 0, true);
    assert_eq!(reason(&example, 0), "VolumeLost");
    begins(&mut example, 1, false);
    assert_eq!(reason(&example, 1), "Deleted");
    example.observed.set.ordinals = 0..4;
    begins(&mut example, 3, true);
    assert_eq!(reason(&example, 3), "ScaleOut");
}

#[test]
fn a_pod_on_the_volume_of_a_member_that_left_is_told_so_and_those_beyond_the_replicas_do_not_count() {
    let mut example = stopped("init: {command: [a]}, join: {command: [join]}");
    let start = example.ledger.state.answered[&2].clone();
    example.ledger.state.leave(2, &start, example.now);
    begins(&mut example, 2, false);
    assert_eq!(told(&example, 2), "left exists");
    (0..2).for_each(|ordinal| begins(&mut example, ordinal, true));
    assert_eq!(told(&example, 2), "left new", "the others have lost theirs");

    example.observed.set.ordinals = 0..2;
    example.observed.volumes.clear();
    example.ledger.state.answered.retain(|ordinal, _| *ordinal == 2);
    begins(&mut example, 0, true);
    assert_eq!(told(&example, 0), "new new");
}

#[test]
fn only_a_pod_that_is_there_on_a_new_volume_has_lost_its_data() {
    let lost = |example: &Example| {
        let is_new = |ordinal: &u32| is_new(&example.observed, example.policy.as_ref(), &example.ledger.state, *ordinal);
        (0..3).filter(is_new).collect::<Vec<_>>()
    };
    let mut example = stopped(INIT);
    assert_eq!(lost(&example), [0; 0], "they are away");
    begins(&mut example, 0, false);
    begins(&mut example, 1, true);
    assert_eq!(lost(&example), [1]);
    goes_on(&mut example, 1);
    assert_eq!(lost(&example), [0; 0], "it is a member again");
}
