use std::collections::BTreeMap;

use guardian_hook::protocol::RunResult;
use guardian_ledger::Verdict;
use guardian_policy::Target;
use guardian_policy::reason::WaitReason;

use crate::Step;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_with};

const HOOK: &str =
    "shutdown: {command: [save], retries: 1, backoff: 5s}, rejoin: {command: [rejoin]}, leave: {command: [leave], target: any}";

/// Three pods whose members all belong to the cluster.
fn example(hooks: &str, ordered: bool) -> Example {
    let mut example = Example::at_rest(3);
    example.observed.set.ordered = ordered;
    example.policy = Some(policy_with(hooks));
    example.pass();
    example
}

fn replicas(example: &Example) -> usize {
    example.observed.set.ordinals.len()
}

/// The numbers of replicas that were requested one after the other.
fn scale_once(example: &mut Example) -> Option<usize> {
    let decision = example.pass();
    example.end_all(&OK);
    example.later(1);
    decision.steps.iter().find_map(|step| if let Step::Lower { to, .. } = step { Some(*to) } else { None })
}

#[test]
fn the_hook_runs_first_and_then_all_pods_go_and_keep_their_places() {
    for ordered in [true, false] {
        let mut example = example(HOOK, ordered);
        example.ask_replicas(0);
        example.scale(&OK);
        assert_eq!((example.runs(), replicas(&example)), (vec!["shutdown redis-0".to_owned()], 0), "{ordered}");
        assert_eq!(example.observed.scale_in, None, "the request is forgotten");
        assert_eq!(example.ledger.state.shutdown.as_ref().map(|shutdown| shutdown.replicas), Some(3));
        example.assert_at_rest();

        example.observed.set.ordinals = 0..3;
        (0..3).for_each(|ordinal| example.new_pod(ordinal));
        example.scale(&OK);
        assert_eq!(example.runs()[1..], ["rejoin redis-0", "rejoin redis-1", "rejoin redis-2"]);
        assert!(example.ledger.records().any(|record| record.reason == "ClusterRestart"));
        assert_eq!(example.ledger.state.shutdown, None);
        example.assert_at_rest();
    }
}

#[test]
fn with_parallel_each_pod_waits_until_the_one_after_it_is_gone() {
    let mut example = example(HOOK, false);
    example.ask_replicas(0);
    let mut asked = Vec::new();
    for _ in 0..60 {
        let Some(to) = scale_once(&mut example) else { continue };
        asked.push(to);
        let last = u32::try_from(to).unwrap();
        example.observed.set.ordinals.end = last;
        example.observed.pods.get_mut(&last).unwrap().deleted = Some(example.now);
        // It is still there, and nothing more happens.
        example.pass();
        assert!((0..3).all(|_| scale_once(&mut example).is_none()));
        if to == 1 {
            // This one never stops.
            example.later(60);
        } else {
            example.observed.pods.remove(&last);
        }
    }
    assert_eq!(asked, [2, 1, 0]);
}

/// The same with a hook for this target.
fn aimed(target: Option<Target>) -> Example {
    let mut example = example("shutdown: {command: [save]}", true);
    example.policy.as_mut().unwrap().hooks.shutdown.as_mut().unwrap().target = target;
    example.ask_replicas(0);
    example
}

#[test]
fn the_target_says_where_the_hook_runs() {
    let cases: [(Option<Target>, &[&str]); 5] = [
        (None, &["redis-1"]),
        (Some(Target::Any), &["redis-1"]),
        (Some(Target::All), &["redis-2", "redis-1", "redis-0"]),
        (Some(Target::Ordinal(2)), &["redis-2"]),
        (Some(Target::Role("primary".into())), &["redis-2"]),
    ];
    for (target, expected) in cases {
        let mut example = aimed(target.clone());
        example.observed.pods.get_mut(&0).unwrap().ready = false;
        example.observed.pods.get_mut(&2).unwrap().role = Some("primary".into());
        example.scale(&OK);
        let pods: Vec<&str> = example.told_runs.iter().map(|(_, pod)| pod.as_str()).collect();
        assert_eq!((pods.as_slice(), replicas(&example)), (expected, 0), "{target:?}");
    }
}

#[test]
fn where_the_hook_cannot_run_the_shutdown_waits_and_says_so() {
    let cases = [
        (Target::All, WaitReason::NoPod),
        (Target::Ordinal(2), WaitReason::NoPod),
        (Target::Ordinal(7), WaitReason::NoPod),
        (Target::Role("primary".into()), WaitReason::RoleMissing),
    ];
    for (target, expected) in cases {
        let mut example = aimed(Some(target.clone()));
        example.stop(2, "Error", 1);
        example.scale(&OK);
        assert_eq!((replicas(&example), example.held_by()), (3, vec![expected]), "{target:?}");
    }
}

#[test]
fn a_shutdown_waits_for_its_hook_until_that_has_succeeded() {
    type Acts = fn(&mut Example);
    let acts: [(&str, Acts, usize); 4] = [
        ("nothing", |_| {}, 0),
        ("a new request", |example| example.ask_replicas(0), 0),
        ("another revision of the policy", |example| example.policy.as_mut().unwrap().revision = "other".into(), 0),
        (
            "the hook is run by hand",
            |example| {
                let run = example.by_hand("shutdown", 1);
                example.observed.ends.insert(run, outcome(OK));
            },
            0,
        ),
    ];
    for (who, acts, left) in acts {
        let mut example = example(HOOK, true);
        example.ask_replicas(0);
        example.scale(&EXIT_1);
        assert_eq!(example.runs(), ["shutdown redis-0"; 2], "one retry");
        assert_eq!((replicas(&example), example.held_by()), (3, vec![WaitReason::HookFailed]));
        acts(&mut example);
        example.scale(&OK);
        assert_eq!(replicas(&example), left, "{who}");
    }
}

/// Such as `redis-cli shutdown`: the command ends with the container.
#[test]
fn a_hook_that_stops_the_application_is_not_repeated_for_ever() {
    let mut example = example(HOOK, true);
    example.ask_replicas(0);
    example.pass();
    example.pass();
    example.crash(0);
    (0..10).for_each(|_| example.scale(&RunResult::Interrupted));
    assert_eq!((example.runs().iter().filter(|run| run.starts_with("shutdown")).count(), replicas(&example)), (1, 3));
    assert!(example.held_by().contains(&WaitReason::HookFailed));
}

#[test]
fn taking_the_request_back_ends_it_before_the_next_step() {
    // While the hook runs, between two attempts, and once the first pod is gone.
    for replicas_then in [3, 2] {
        let mut example = example(HOOK, false);
        example.ask_replicas(0);
        while replicas(&example) > replicas_then || example.told_runs.is_empty() {
            if scale_once(&mut example).is_some() {
                example.observed.set.ordinals.end = 2;
                example.observed.pods.remove(&2);
            }
        }
        example.observed.scale_in = None;
        example.scale(&OK);
        assert_eq!(
            (replicas(&example), example.runs()),
            (replicas_then, vec!["shutdown redis-0".to_owned()]),
            "no member leaves"
        );
        example.observed.set.ordinals = 0..3;
        if replicas_then == 2 {
            example.new_pod(2);
        }
        example.scale(&OK);
        assert_eq!(example.runs().get(1).map(String::as_str), (replicas_then == 2).then_some("rejoin redis-2"));
        assert_eq!(example.ledger.state.shutdown, None);
        example.assert_at_rest();
    }
}

#[test]
fn nothing_is_tried_again_after_the_request_was_taken_back() {
    let mut example = example(HOOK, true);
    example.ask_replicas(0);
    example.pass();
    example.pass();
    example.end_all(&EXIT_1);
    example.pass();
    example.observed.scale_in = None;
    example.scale(&OK);
    assert_eq!(example.runs(), ["shutdown redis-0"]);
    assert_eq!(example.last_record().verdict, Verdict::Superseded);
    example.assert_at_rest();
}

/// While the webhook is down, it does not see that the request is taken back.
#[test]
fn a_set_that_was_scaled_out_since_is_not_shut_down_again() {
    let mut example = example(HOOK, false);
    example.ask_replicas(0);
    while scale_once(&mut example).is_none() {}
    example.observed.set.ordinals = 0..2;
    example.observed.pods.remove(&2);
    scale_once(&mut example);
    example.observed.set.ordinals = 0..3;
    example.new_pod(2);
    example.scale(&OK);
    assert_eq!((replicas(&example), &example.observed.scale_in), (3, &None));
}

#[test]
fn without_a_hook_the_pods_just_go_and_on_hold_nothing_does() {
    let mut example = example("rejoin: {command: [rejoin]}", true);
    example.ask_replicas(0);
    example.observed.set.hold = Some("on call".into());
    example.scale(&OK);
    assert_eq!(replicas(&example), 3);
    example.observed.set.hold = None;
    example.scale(&OK);
    assert_eq!((example.runs().len(), replicas(&example)), (0, 0));
}

#[test]
fn the_owner_may_go_on_without_the_hook() {
    for result in [EXIT_1, OK] {
        let mut example = example("shutdown: {command: [save], retries: 1, backoff: 5m, target: 'ordinal:1'}", true);
        if result == OK {
            example.stop(1, "Error", 1);
        }
        example.ask_replicas(0);
        (0..4).for_each(|_| {
            example.pass();
            example.observed.running.clone().iter().for_each(|run| example.end(run, outcome(result.clone())));
        });
        assert_eq!(replicas(&example), 3);
        example.ledger.state.shutdown.as_mut().unwrap().without_hook = true;
        example.scale(&OK);
        assert_eq!((replicas(&example), example.runs().len()), (0, usize::from(result == EXIT_1)));
    }
}

#[test]
fn a_member_that_is_leaving_goes_first_and_is_not_recreated() {
    let mut example = example(HOOK, true);
    example.ask_replicas(2);
    example.pass();
    assert_eq!(example.runs(), ["leave redis-0"]);
    example.ask_replicas(0);
    example.scale(&OK);
    assert_eq!((example.runs(), replicas(&example)), (vec!["leave redis-0".to_owned(), "shutdown redis-0".to_owned()], 0));
    assert!(example.evicted.is_empty() && example.ledger.state.has_left(2, None));
}

#[test]
fn a_shutdown_whose_pod_does_not_come_back_for_the_next_attempt_says_so() {
    let mut example = example(HOOK, true);
    example.ask_replicas(0);
    while example.told_runs.is_empty() {
        example.pass();
    }
    example.end_all(&EXIT_1);
    example.pass();
    example.new_pod(0);
    let pending = example.observed.pods.get_mut(&0).unwrap();
    (pending.ready, pending.containers) = (false, BTreeMap::new());
    example.scale(&OK);
    assert_eq!((replicas(&example), example.held_by()), (3, vec![WaitReason::NoPod]));
}
