use guardian_hook::protocol::RunResult;
use guardian_ledger::{Adopted, Ledger, Scope, Verdict};
use guardian_policy::reason::WaitReason;
use guardian_policy::{Target, When};
use jiff::SignedDuration;

use crate::tests::example::{EXIT_1, Example, OK};
use crate::{Loss, RunEnd, Volume};

/// Three replicas on new volumes, and a policy with `bootstrap` and `join`. The pods do not exist yet.
fn applied() -> Example {
    let mut example = Example::at_rest(0);
    example.observed.set.ordinals = 0..3;
    example.observed.set.has_volumes = true;
    let hooks = &mut example.policy.as_mut().unwrap().hooks;
    let hook = hooks.rejoin.clone();
    hooks.bootstrap = hook.clone().map(|hook| guardian_policy::Hook { when: When::Ready, idempotent: false, ..hook });
    hooks.join = hook;
    example
}

/// Starts three pods on these volumes, which are as old as the pods.
fn start_all(example: &mut Example) {
    for ordinal in 0..3 {
        example.new_volume(ordinal);
        example.new_pod(ordinal);
    }
}

fn holds(example: &Example) -> Vec<WaitReason> {
    example.decide().holds.iter().map(|held| held.reason).collect()
}

#[test]
fn a_new_set_is_made_once_in_its_first_pod_and_the_others_join() {
    let mut example = applied();
    start_all(&mut example);
    let begun = example.pass();
    assert_eq!((begun.steps.len(), begun.holds.len()), (1, 0), "nothing joins before: {begun:?}");
    let episode = example.ledger.state.episodes.values().next().unwrap();
    assert_eq!((&episode.scope, episode.why.as_str()), (&Scope::Set, "all 3 pods of the new StatefulSet have started"));
    assert_eq!(example.play(&OK), ["bootstrap redis-0", "join redis-1", "join redis-2"]);
    example.assert_at_rest_but_for_marks();
    assert!(example.ledger.state.bootstrapped);
    let marks: Vec<_> = example.decide().upkeep.marks.iter().map(|volume| volume.claim.clone()).collect();
    assert_eq!(marks, ["data-redis-0", "data-redis-1", "data-redis-2"]);
}

#[test]
fn it_waits_for_all_pods_to_be_ready_or_to_run_as_the_hook_says() {
    for (when, ready, runs) in [(When::Ready, false, 0), (When::Ready, true, 1), (When::Running, false, 1)] {
        let mut example = applied();
        example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().when = when;
        for ordinal in 0..2 {
            example.new_volume(ordinal);
            example.new_pod(ordinal);
        }
        assert_eq!(example.pass().steps.len(), 0, "a pod is missing");
        example.new_volume(2);
        example.new_pod(2);
        example.observed.pods.get_mut(&2).unwrap().ready = ready;
        assert_eq!(example.pass().steps.len(), runs, "{when:?} {ready}");
    }
}

#[test]
fn a_pod_of_a_later_ordinal_joins_as_a_scale_out() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&OK);
    example.observed.set.ordinals = 0..4;
    example.new_volume(3);
    example.new_pod(3);
    assert_eq!(example.play(&OK).last().unwrap(), "join redis-3");
    assert_eq!(example.last_record().reason, "ScaleOut");
}

#[test]
fn a_bootstrap_that_has_used_up_its_retries_runs_at_once_with_another_revision_of_the_policy() {
    let mut example = applied();
    start_all(&mut example);
    assert_eq!(example.play(&EXIT_1), ["bootstrap redis-0"; 3], "one and two more");
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    assert_eq!(holds(&example), [WaitReason::BootstrapFailed]);
    assert!(example.decide().holds[0].why.contains("fix the policy"), "{:?}", example.decide().holds);
    example.policy.as_mut().unwrap().revision = "another".into();
    assert_eq!(example.play(&OK)[3..], ["bootstrap redis-0", "join redis-1", "join redis-2"]);
    assert!(example.ledger.state.given_up.is_empty());
}

/// Half a cluster may be worse than none.
#[test]
fn a_bootstrap_is_tried_until_it_succeeds_only_if_the_policy_says_that_this_does_no_harm() {
    for (retries, idempotent, result, repeated) in [
        (0, false, EXIT_1, false),
        (2, false, EXIT_1, true),
        (0, true, EXIT_1, true),
        (2, false, RunResult::Interrupted, false),
        (0, true, RunResult::Interrupted, true),
    ] {
        let mut example = applied();
        let hook = example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap();
        (hook.retries, hook.idempotent) = (retries, idempotent);
        start_all(&mut example);
        example.play(&result);
        assert_eq!(holds(&example), [WaitReason::BootstrapFailed]);
        example.play(&OK);
        assert_eq!(example.ledger.state.bootstrapped, repeated, "{retries} {idempotent} {result:?}");
    }
}

/// Containers often crash until there is a cluster.
#[test]
fn a_container_that_restarts_between_two_attempts_gets_only_those_that_are_left() {
    let mut example = applied();
    example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().target = Some(Target::Any);
    start_all(&mut example);
    for _ in 0..3 {
        example.pass();
        example.end_all(&EXIT_1);
        example.pass();
        example.crash(1);
        example.later(60);
    }
    assert_eq!(example.runs(), ["bootstrap redis-1"; 3]);
    // That pod may have half a cluster.
    assert_eq!(example.play(&OK)[3..], ["bootstrap redis-1", "join redis-0", "join redis-2"]);
}

#[test]
fn a_container_that_restarted_before_its_bootstrap_succeeded_does_not_rejoin() {
    let mut example = applied();
    start_all(&mut example);
    example.pass();
    example.end_all(&EXIT_1);
    example.pass();
    example.crash(0);
    assert_eq!(example.play(&OK), ["bootstrap redis-0", "bootstrap redis-0", "join redis-1", "join redis-2"]);
}

/// It may have made half a cluster on its volume.
#[test]
fn a_pod_that_is_replaced_between_two_attempts_waits_for_a_person() {
    let mut example = applied();
    start_all(&mut example);
    example.pass();
    example.end_all(&EXIT_1);
    example.pass();
    example.new_pod(0);
    example.policy.as_mut().unwrap().revision = "another".into();
    assert_eq!(example.play(&OK), ["bootstrap redis-0"]);
    assert!(example.decide().holds[0].why.contains("guardian adopt"), "{:?}", example.decide().holds);
}

#[test]
fn a_bootstrap_of_which_nobody_knows_how_far_it_came_waits_for_a_person() {
    for lost in [true, false] {
        let mut example = applied();
        start_all(&mut example);
        example.pass();
        let run = example.claimed[0].clone();
        if lost {
            let since = example.now;
            example.later(3600);
            example.end(&run, RunEnd::Lost { since, at: example.now, loss: Loss::NoAnswer, why: "cut".into() });
        } else {
            example.new_pod(0);
        }
        example.pass();
        example.policy.as_mut().unwrap().revision = "another".into();
        assert_eq!(example.play(&OK).len(), 1, "it is not guessed");
        assert_eq!(holds(&example), [WaitReason::BootstrapFailed]);
        assert!(example.decide().holds[0].why.ends_with("`guardian adopt -n shop redis --bootstrapped` or `--new`"));
    }
}

#[test]
fn a_set_made_again_on_its_old_volumes_rejoins_and_is_not_made_again() {
    // The ledger still exists, or only the marks do.
    for keeps_ledger in [true, false] {
        let mut example = applied();
        start_all(&mut example);
        example.play(&OK);
        example.mark_volumes();
        example.made_again("set-2");
        if !keeps_ledger {
            example.ledger = Ledger::new("set-2");
        }
        let before = example.claimed.len();
        for ordinal in 0..3 {
            example.new_pod(ordinal);
        }
        assert_eq!(example.play(&OK)[before..], ["rejoin redis-0", "rejoin redis-1", "rejoin redis-2"]);
        example.assert_at_rest();
    }
}

#[test]
fn a_set_recreated_on_new_volumes_is_bootstrapped_again() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&OK);
    example.made_again("set-2");
    start_all(&mut example);
    assert_eq!(example.play(&OK)[3..], ["bootstrap redis-0", "join redis-1", "join redis-2"]);
}

/// What was in progress in the older StatefulSet ends with it, and must not count as a sign that a cluster exists.
#[test]
fn a_set_recreated_on_new_volumes_during_a_rejoin_is_bootstrapped_again() {
    for pods_come_later in [false, true] {
        let mut example = applied();
        start_all(&mut example);
        example.play(&OK);
        example.crash(1);
        example.pass();
        example.made_again("set-2");
        if pods_come_later {
            example.pass();
        }
        start_all(&mut example);
        let runs = example.play(&OK);
        assert_eq!(runs[3..], ["rejoin redis-1", "bootstrap redis-0", "join redis-1", "join redis-2"], "{pods_come_later}");
        example.assert_at_rest_but_for_marks();
    }
}

#[test]
fn a_set_recreated_on_volumes_of_unknown_history_is_bootstrapped_once_a_person_says_that_they_are_new() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&OK);
    example.crash(1);
    example.pass();
    example.made_again("set-2");
    start_all(&mut example);
    let older = example.observed.set.created - SignedDuration::from_hours(1);
    example.observed.volumes.values_mut().for_each(|volume| volume.created = older);
    assert_eq!(example.play(&OK).len(), 4, "it is not guessed");
    let uids: Vec<String> = example.observed.volumes.values().map(|volume| volume.uid.clone()).collect();
    example.ledger.state.adopt(uids, Adopted::New);
    assert_eq!(example.play(&OK)[4..], ["bootstrap redis-0", "join redis-1", "join redis-2"]);
}

/// The set is deleted with `--cascade=orphan` and applied again.
#[test]
fn members_without_volumes_that_outlive_their_set_are_not_bootstrapped_again() {
    let mut example = applied();
    example.observed.set.has_volumes = false;
    (0..3).for_each(|ordinal| example.new_pod(ordinal));
    assert_eq!(example.play(&OK).len(), 3);
    let pods = example.observed.pods.clone();
    example.made_again("set-2");
    example.pass();
    example.observed.pods = pods;
    assert_eq!(example.play(&OK).len(), 3);
    example.assert_at_rest();
}

#[test]
fn a_first_bootstrap_that_failed_is_made_again_with_the_set_and_its_volumes() {
    for result in [EXIT_1, RunResult::Interrupted] {
        let mut example = applied();
        start_all(&mut example);
        let before = example.play(&result).len();
        assert_eq!(holds(&example), [WaitReason::BootstrapFailed]);
        example.made_again("set-2");
        start_all(&mut example);
        assert_eq!(example.play(&OK)[before..], ["bootstrap redis-0", "join redis-1", "join redis-2"], "{result:?}");
    }
}

#[test]
fn a_member_on_a_new_volume_joins_again() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&OK);
    example.new_volume(1);
    example.new_pod(1);
    assert_eq!(example.play(&OK)[3..], ["join redis-1"]);
}

#[test]
fn a_volume_of_unknown_history_holds_until_a_person_has_said_what_it_is() {
    for (adopted, runs) in [
        (Adopted::New, vec!["bootstrap redis-0", "join redis-1", "join redis-2"]),
        (Adopted::Member, vec!["rejoin redis-0", "rejoin redis-1", "rejoin redis-2"]),
    ] {
        let mut example = applied();
        start_all(&mut example);
        for volume in example.observed.volumes.values_mut() {
            volume.created = example.observed.set.created - SignedDuration::from_hours(1);
        }
        assert!(example.play(&OK).is_empty());
        assert!(holds(&example).iter().all(|hold| *hold == WaitReason::UnknownHistory));
        let why = &example.decide().holds[0].why;
        assert_eq!(
            *why,
            "PVC data-redis-0 is older than the StatefulSet: check the data, then run `guardian adopt -n shop redis --bootstrapped` or `--new`"
        );
        let uids: Vec<_> = example.observed.volumes.values().map(|volume| volume.uid.clone()).collect();
        example.ledger.state.volumes.extend(uids.into_iter().map(|uid| (uid, adopted)));
        assert_eq!(example.play(&OK), runs);
    }
}

#[test]
fn a_running_set_that_gets_a_policy_is_never_bootstrapped() {
    let mut example = applied();
    start_all(&mut example);
    example.later(600);
    for ordinal in 0..3 {
        example.new_pod(ordinal);
    }
    assert!(example.play(&OK).is_empty(), "its pods are younger than their volumes");
    assert!(holds(&example).contains(&WaitReason::UnknownHistory));

    let mut example = applied();
    start_all(&mut example);
    example.later(3);
    example.observed.set.unchanged = false;
    for ordinal in 0..3 {
        example.new_pod(ordinal);
    }
    assert!(example.play(&OK).is_empty(), "it was changed, and its pods made again at once");

    let mut example = applied();
    example.observed.set.has_volumes = false;
    example.observed.set.unchanged = false;
    start_all(&mut example);
    assert!(example.play(&OK).is_empty());
    assert!(holds(&example).contains(&WaitReason::UnknownHistory));
}

#[test]
fn members_that_were_answered_before_there_was_a_bootstrap_hook_are_a_cluster() {
    let mut example = applied();
    let hooks = example.policy.as_mut().unwrap().hooks.bootstrap.take();
    let join = example.policy.as_mut().unwrap().hooks.join.take();
    start_all(&mut example);
    assert!(example.play(&OK).is_empty());
    let policy = example.policy.as_mut().unwrap();
    (policy.hooks.bootstrap, policy.hooks.join) = (hooks, join);
    assert!(example.play(&OK).is_empty());
    assert!(example.decide().holds.is_empty());
}

#[test]
fn a_pod_that_a_scale_in_takes_is_not_waited_for() {
    let mut example = applied();
    start_all(&mut example);
    // PVCs beyond the replicas do not matter.
    example.new_pod(3);
    assert_eq!(example.play(&OK), ["bootstrap redis-0", "join redis-1", "join redis-2"]);
}

#[test]
fn a_claim_that_was_not_seen_yet_is_waited_for() {
    let mut example = applied();
    start_all(&mut example);
    let unseen: Volume = example.observed.volumes.remove(&1).unwrap();
    assert!(example.play(&OK).is_empty());
    assert!(example.decide().holds.is_empty());
    example.observed.volumes.insert(1, unseen);
    assert_eq!(example.play(&OK)[0], "bootstrap redis-0");
}

#[test]
fn all_attempts_of_a_bootstrap_run_in_the_same_pod() {
    let mut example = applied();
    example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().target = Some(Target::Any);
    start_all(&mut example);
    example.pass();
    example.end_all(&EXIT_1);
    assert_eq!(example.play(&OK), ["bootstrap redis-1", "bootstrap redis-1", "join redis-0", "join redis-2"]);
}

#[test]
fn a_volume_that_was_restored_is_not_new() {
    let mut example = applied();
    start_all(&mut example);
    example.observed.volumes.values_mut().for_each(|volume| volume.is_copy = true);
    assert!(example.play(&OK).is_empty());
    assert!(holds(&example).iter().all(|hold| *hold == WaitReason::UnknownHistory) && !holds(&example).is_empty());
}

#[test]
fn a_container_that_does_not_exist_is_reported_and_not_waited_for_in_silence() {
    let container = Some("rediss".to_owned());
    let mut example = applied();
    start_all(&mut example);
    example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().container.clone_from(&container);
    assert!(example.play(&OK).is_empty());
    assert_eq!(holds(&example), [WaitReason::NoSuchContainer]);
    let hooks = &mut example.policy.as_mut().unwrap().hooks;
    (hooks.bootstrap.as_mut().unwrap().container, hooks.join.as_mut().unwrap().container) = (None, container);
    assert_eq!(example.play(&OK), ["bootstrap redis-0"]);
    assert_eq!(holds(&example), [WaitReason::NoSuchContainer; 2]);
}

#[test]
fn a_target_that_does_not_exist_is_reported_and_not_waited_for_in_silence() {
    let mut example = applied();
    start_all(&mut example);
    example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().target = Some(Target::Ordinal(3));
    assert!(example.play(&OK).is_empty());
    assert_eq!(holds(&example), [WaitReason::NoPod]);
}

/// Older ledgers do not say on which volume a start was answered.
#[test]
fn a_start_that_was_answered_on_an_unknown_volume_is_a_members_in_the_same_set_only() {
    for (is_made_again, expected) in [(false, vec!["rejoin redis-0", "rejoin redis-1", "rejoin redis-2"]), (true, vec![])] {
        let mut example = applied();
        start_all(&mut example);
        let before = example.play(&OK).len();
        example.ledger.state.answered.values_mut().for_each(|start| start.volume = None);
        if is_made_again {
            example.made_again("set-2");
        }
        (0..3).for_each(|ordinal| example.new_pod(ordinal));
        assert_eq!(example.play(&OK)[before..], expected);
    }
}

#[test]
fn a_set_without_volumes_that_is_scaled_out_after_a_change_has_a_new_member() {
    let mut example = applied();
    example.observed.set.has_volumes = false;
    (0..3).for_each(|ordinal| example.new_pod(ordinal));
    example.play(&OK);
    (example.observed.set.unchanged, example.observed.set.ordinals) = (false, 0..4);
    example.new_pod(3);
    assert_eq!(example.play(&OK)[3..], ["join redis-3"]);
}

#[test]
fn a_person_is_asked_about_data_and_not_about_a_mistake_in_the_policy() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&EXIT_1);
    assert!(example.decide().asks_person());

    let mut example = applied();
    start_all(&mut example);
    example.policy.as_mut().unwrap().hooks.bootstrap.as_mut().unwrap().container = Some("rediss".to_owned());
    assert_eq!((holds(&example), example.decide().asks_person()), (vec![WaitReason::NoSuchContainer], false));
}

/// `bootstrap` and `join` must not run on the data of a member, and `rejoin` not on none: only for them a person is asked.
#[test]
fn nobody_is_asked_what_a_volume_holds_if_no_hook_depends_on_it() {
    for (bootstrap, join, asked) in [(true, false, true), (false, true, true), (false, false, false)] {
        let mut example = applied();
        let hooks = &mut example.policy.as_mut().unwrap().hooks;
        hooks.bootstrap = hooks.bootstrap.take().filter(|_| bootstrap);
        hooks.join = hooks.join.take().filter(|_| join);
        start_all(&mut example);
        for volume in example.observed.volumes.values_mut() {
            volume.created = example.observed.set.created - SignedDuration::from_hours(1);
        }
        example.play(&OK);
        assert_eq!(holds(&example).contains(&WaitReason::UnknownHistory), asked, "{bootstrap} {join}");
    }
}

#[test]
fn a_cluster_that_has_lost_all_its_volumes_is_made_again_once_a_person_says_so() {
    let mut example = applied();
    start_all(&mut example);
    example.play(&OK);
    start_all(&mut example);
    let runs = example.play(&EXIT_1).len();
    assert!(!example.runs()[4..].contains(&"bootstrap redis-0".to_owned()), "{:?}", example.runs());
    let volumes: Vec<String> = example.observed.volumes.values().map(|volume| volume.uid.clone()).collect();
    example.ledger.state.adopt(volumes, Adopted::New);
    assert_eq!(example.play(&OK)[runs..], ["bootstrap redis-0", "join redis-1", "join redis-2"]);
}
