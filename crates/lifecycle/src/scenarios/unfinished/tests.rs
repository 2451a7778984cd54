use guardian_hook::protocol::RunResult;
use guardian_ledger::{Adopted, Verdict};
use guardian_policy::OnFailure;
use guardian_policy::reason::WaitReason;

use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_with};

const HOOKS: &str = "join: {command: [join], retries: 0}, rejoin: {command: [rejoin], retries: 0}";

/// Two pods that have just started on new volumes.
fn new(has_volumes: bool) -> Example {
    let mut example = Example::at_rest(0);
    example.policy = Some(policy_with(HOOKS));
    example.observed.set.ordinals = 0..2;
    example.observed.set.has_volumes = has_volumes;
    for ordinal in 0..2 {
        if has_volumes {
            example.new_volume(ordinal);
        }
        example.new_pod(ordinal);
    }
    example
}

/// The same, with the `join` of the first pod in progress and the other one done.
fn joining(has_volumes: bool) -> Example {
    let mut example = new(has_volumes);
    example.pass();
    end(&mut example, "redis-1", &OK);
    example.pass();
    assert_eq!(example.told_runs.len(), 2);
    example
}

/// Ends the run that is in progress in this pod.
fn end(example: &mut Example, pod: &str, result: &RunResult) {
    let is_there = |id: &&String| example.ledger.state.runs.get(*id).is_some_and(|run| run.pod == pod);
    let run = example.observed.running.iter().find(is_there).unwrap().clone();
    example.end(&run, outcome(result.clone()));
}

fn marks(example: &Example) -> Vec<String> {
    example.decide().upkeep.marks.iter().map(|volume| volume.claim.clone()).collect()
}

fn holds(example: &Example) -> Vec<WaitReason> {
    example.decide().holds.iter().map(|held| held.reason).collect()
}

#[test]
fn whatever_keeps_a_join_from_succeeding_it_runs_again_and_only_then_the_volume_is_a_members() {
    type Happens = fn(&mut Example);
    let cases: [(&str, Happens); 6] = [
        ("its container restarts", |e| e.crash(0)),
        ("its pod is replaced", |e| e.new_pod(0)),
        ("its pod is replaced much later", |e| {
            e.later(3600);
            e.new_pod(0);
        }),
        ("it fails for the last time, and the pod is replaced", |e| {
            end(e, "redis-0", &EXIT_1);
            e.pass();
            e.later(3600);
            e.new_pod(0);
        }),
        ("it is unknown how far it got, and the container restarts", |e| {
            end(e, "redis-0", &RunResult::Interrupted);
            e.pass();
            e.crash(0);
        }),
        ("its set is deleted and made again on the same volumes", |e| {
            let volumes = e.observed.volumes.clone();
            e.made_again("set-2");
            e.pass();
            e.observed.volumes = volumes;
            (0..2).for_each(|ordinal| e.new_pod(ordinal));
        }),
    ];
    for has_volumes in [true, false] {
        for (what, happens) in cases.iter().take(if has_volumes { 6 } else { 5 }) {
            let mut example = joining(has_volumes);
            example.mark_volumes();
            happens(&mut example);
            assert_eq!(marks(&example), [""; 0], "{what}");
            let runs = example.play(&OK);
            assert!(runs[2..].contains(&"join redis-0".to_owned()), "{what}: {runs:?}");
            assert!(!runs.contains(&"rejoin redis-0".to_owned()), "{what}: {runs:?}");
            assert_eq!(marks(&example).len(), usize::from(has_volumes), "{what}");
            example.crash(0);
            assert_eq!(example.play(&OK).last().unwrap(), "rejoin redis-0", "{what}: now it is a member");
        }
    }
}

#[test]
fn a_pod_that_is_recreated_because_its_join_failed_joins_again() {
    let mut example = joining(true);
    example.policy.as_mut().unwrap().hooks.join.as_mut().unwrap().on_failure = OnFailure::Recreate;
    end(&mut example, "redis-0", &EXIT_1);
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, ["redis-0"]);
    assert!(!marks(&example).contains(&"data-redis-0".to_owned()));
    example.new_pod(0);
    assert_eq!(example.play(&OK)[2..], ["join redis-0"]);
}

#[test]
fn a_hook_that_has_used_up_its_retries_runs_at_once_by_hand_or_when_the_policy_changes() {
    for (by_hand, hook) in [(false, "join"), (true, "join"), (false, "rejoin"), (true, "rejoin")] {
        let mut example = joining(true);
        if hook == "rejoin" {
            end(&mut example, "redis-0", &OK);
            example.pass();
            example.crash(0);
            example.pass();
        }
        end(&mut example, "redis-0", &EXIT_1);
        example.pass();
        let before = example.runs().len();
        assert_eq!(holds(&example), [WaitReason::HookFailed]);
        let why = &example.decide().holds[0].why;
        let told = format!("{hook} has not succeeded in pod redis-0: it is tried again ");
        assert!(why.starts_with(&told) && why.ends_with(&format!("`guardian run -n shop redis {hook} --pod redis-0`")), "{why}");
        if by_hand {
            let run = example.by_hand(hook, 0);
            example.observed.ends.insert(run, outcome(OK));
            example.pass();
        } else {
            example.policy.as_mut().unwrap().revision = "another".into();
            assert_eq!(example.play(&OK)[before..], [format!("{hook} redis-0")]);
        }
        assert_eq!(holds(&example), [], "{hook} {by_hand}");
        example.assert_at_rest_but_for_marks();
        assert_eq!(marks(&example), ["data-redis-0", "data-redis-1"]);
    }
}

#[test]
fn without_the_join_hook_a_half_copy_waits_for_the_hook_or_for_a_person_who_knows_the_data() {
    for comes_back in [true, false] {
        let mut example = joining(true);
        example.new_pod(0);
        let join = example.policy.as_mut().unwrap().hooks.join.take();
        assert_eq!(example.play(&OK).len(), 2, "no rejoin on half a copy");
        assert_eq!(holds(&example), [WaitReason::HookFailed]);
        assert!(example.decide().holds[0].why.contains("`guardian adopt -n shop redis --bootstrapped`"));
        if comes_back {
            let policy = example.policy.as_mut().unwrap();
            (policy.hooks.join, policy.revision) = (join, "another".into());
            assert_eq!(example.play(&OK)[2..], ["join redis-0"]);
        } else {
            let volume = example.observed.volumes[&0].uid.clone();
            example.ledger.state.adopt([volume], Adopted::Member);
            assert_eq!(holds(&example), []);
            example.crash(0);
            assert_eq!(example.play(&OK)[2..], ["rejoin redis-0"]);
        }
    }
}

#[test]
fn a_join_that_must_not_be_repeated_asks_a_person_when_nobody_knows_how_far_it_got() {
    for (adopted, next) in [(Adopted::New, "join redis-0"), (Adopted::Member, "rejoin redis-0")] {
        let mut example = joining(true);
        example.policy.as_mut().unwrap().hooks.join.as_mut().unwrap().idempotent = false;
        example.new_pod(0);
        assert_eq!(example.play(&OK).len(), 2);
        assert_eq!(holds(&example), [WaitReason::UnknownHistory]);
        let volume = example.observed.volumes[&0].uid.clone();
        example.ledger.state.adopt([volume], adopted);
        assert_eq!(example.play(&OK)[2..], [next]);
    }
}

/// The container ends whenever the hook has run for two seconds, for example because both share its memory.
fn ends_its_container(example: &mut Example, ordinal: u32, seconds: i64) {
    for _ in 0..seconds / 2 {
        example.pass();
        let is_running = !example.observed.running.is_empty();
        example.later(2);
        if is_running {
            example.stop(ordinal, "OOMKilled", 137);
            example.run_again(ordinal);
        }
    }
}

#[test]
fn a_hook_that_ends_its_own_container_is_given_up_after_a_few_attempts() {
    for post_mortem in [false, true] {
        let mut example = Example::at_rest(2);
        let hooks = &mut example.policy.as_mut().unwrap().hooks;
        hooks.post_mortem = hooks.rejoin.clone().filter(|_| post_mortem);
        example.crash(0);
        ends_its_container(&mut example, 0, 24 * 3600);
        assert_eq!((example.container(0).restarts, example.told_runs.len()), (5, 4), "once by itself");
        assert_eq!(holds(&example), [WaitReason::HookFailed]);
        let given_up = example.last_record();
        assert_eq!(given_up.verdict, Verdict::Failed);
        assert!(
            given_up.message.ends_with("rejoin is given up: 4 attempts in a row were interrupted because the container stopped")
        );
        // When the application ends by itself, the hook is not the only cause, so it gets another chance.
        example.crash(0);
        let before = example.told_runs.len();
        assert_eq!(example.play(&OK)[before..].last().unwrap(), "rejoin redis-0");
        example.assert_at_rest();
    }
}

/// An application that cannot start without its peers, for example, and a hook that waits for it.
#[test]
fn an_application_that_ends_by_itself_while_its_hook_waits_rejoins_once_it_stays() {
    let mut example = Example::at_rest(2);
    for _ in 0..20 {
        example.crash(0);
        example.pass();
        example.later(7);
        example.pass();
    }
    example.later(3600);
    assert_eq!(example.play(&OK).last().unwrap(), "rejoin redis-0");
    example.assert_at_rest();
}

#[test]
fn what_fell_due_without_a_policy_runs_when_there_is_one_again() {
    type Happens = fn(&mut Example);
    let cases: [(&str, Happens); 4] = [
        ("rejoin redis-0", |e| e.new_pod(0)),
        ("rejoin redis-0", |e| e.crash(0)),
        ("join redis-0", |e| {
            e.new_volume(0);
            e.new_pod(0);
        }),
        // In progress when the policy goes.
        ("rejoin redis-0", |e| {
            e.policy = Some(policy_with(HOOKS));
            e.crash(0);
            e.pass();
            e.policy = None;
            end(e, "redis-0", &EXIT_1);
        }),
    ];
    for (expected, happens) in cases {
        let mut example = new(true);
        example.play(&OK);
        example.policy = None;
        happens(&mut example);
        let before = example.told_runs.len();
        for _ in 0..10 {
            example.pass();
            example.later(60);
        }
        assert_eq!(example.told_runs.len(), before);
        example.policy = Some(policy_with(&HOOKS.replace("retries: 0", "retries: 1")));
        assert_eq!(example.play(&OK)[before..], [expected]);
    }
}

#[test]
fn a_pod_that_has_run_on_its_new_volume_for_an_hour_without_a_policy_is_not_joined_afterwards() {
    let mut example = new(true);
    example.play(&OK);
    let policy = example.policy.take();
    example.new_volume(0);
    example.new_pod(0);
    for _ in 0..61 {
        example.pass();
        example.later(60);
    }
    example.policy = policy;
    assert_eq!(example.play(&OK).len(), 2);
}

#[test]
fn a_pod_that_comes_back_is_told_what_took_it_away() {
    type Happens = fn(&mut Example);
    let cases: [(&str, &str, Happens); 5] = [
        ("Deleted", "rejoin", |e| e.new_pod(1)),
        ("VolumeLost", "join", |e| {
            e.new_volume(1);
            e.new_pod(1);
        }),
        ("ScaleOut", "rejoin", |e| {
            e.observed.set.ordinals = 0..1;
            e.pass();
            e.observed.set.ordinals = 0..2;
            e.new_pod(1);
        }),
        // The volume of a pod that a scale-in takes may be deleted with it.
        ("ScaleOut", "join", |e| {
            e.observed.set.ordinals = 0..1;
            e.pass();
            e.observed.set.ordinals = 0..2;
            e.new_volume(1);
            e.new_pod(1);
        }),
        ("ClusterRestart", "rejoin", |e| {
            e.observed.set.ordinals = 0..0;
            e.pass();
            e.later(10);
            e.observed.set.ordinals = 0..2;
            e.new_pod(0);
            e.pass();
            end(e, "redis-0", &OK);
            e.pass();
            e.new_pod(1);
        }),
    ];
    for (reason, hook, happens) in cases {
        let mut example = new(true);
        example.play(&OK);
        example.later(3600);
        happens(&mut example);
        example.play(&OK);
        let told = example.last_record();
        assert_eq!((told.reason.as_str(), told.hook.as_str(), told.pod.as_str()), (reason, hook, "redis-1"));
        example.assert_at_rest_but_for_marks();
    }
}

#[test]
fn a_pod_that_comes_back_on_the_data_of_a_member_that_left_joins_until_that_has_succeeded_once() {
    for has_volumes in [false, true] {
        let mut example = new(has_volumes);
        example.play(&OK);
        example.mark_volumes();
        let volume = example.observed.volumes.get(&1).map(|volume| volume.uid.clone());
        let start = example.ledger.state.answered[&1].clone();
        example.ledger.state.leave(1, &start, example.now);
        example.new_pod(1);
        example.pass();
        end(&mut example, "redis-1", &EXIT_1);
        example.pass();
        assert!(example.ledger.state.has_left(1, volume.as_deref()), "it has not joined yet");
        example.new_pod(1);
        let runs = example.play(&OK);
        assert!(!example.ledger.state.has_left(1, volume.as_deref()));
        example.new_pod(1);
        assert_eq!(example.play(&OK)[runs.len() - 2..], ["join redis-1", "join redis-1", "rejoin redis-1"]);
    }
}
