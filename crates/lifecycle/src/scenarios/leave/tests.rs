use guardian_hook::protocol::RunResult;
use guardian_policy::Update;
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use super::*;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_with};
use crate::{Container, RunEnd, Step};

const HOOKS: &str = "leave: {command: [leave], retries: 1, backoff: 5s}, join: {command: [join]}, rejoin: {command: [rejoin]}";

/// Pods whose members all belong to the cluster.
fn example(replicas: u32, hooks: &str) -> Example {
    let mut example = Example::at_rest(replicas);
    example.policy = Some(policy_with(hooks));
    example.pass();
    example
}

#[test]
fn members_leave_one_after_the_other_the_last_one_first_and_then_the_request_is_forgotten() {
    let mut example = example(5, HOOKS);
    example.ask_replicas(3);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-4", "leave redis-3"]);
    for record in example.ledger.records().filter(|record| record.hook == "leave") {
        assert_eq!(record.reason, "ScaleIn");
        assert!(record.message.starts_with("the StatefulSet is scaled in from "), "{}", record.message);
    }
    assert_eq!((example.observed.set.ordinals.clone(), &example.observed.scale_in), (0..3, &None));
    assert!(example.ledger.state.has_left(4, None) && example.ledger.state.has_left(3, None));
    example.assert_at_rest();
}

/// The application could choose a member that has left, but still runs, as the one that takes over.
#[test]
fn the_next_member_leaves_once_the_pod_of_the_one_before_is_gone() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(1);
    let run = example.pass().steps[0].starts().unwrap().to_owned();
    example.end(&run, outcome(OK));
    example.pass();
    example.observed.set.ordinals = 0..2;
    for deleted in [None, Some(example.now + SignedDuration::from_secs(30))] {
        example.observed.pods.get_mut(&2).unwrap().deleted = deleted;
        example.pass();
        assert_eq!((example.runs(), example.held_by()), (vec!["leave redis-2".to_owned()], vec![]), "{deleted:?}");
    }
    example.later(60);
    assert_eq!(example.held_by(), [WaitReason::Quorum], "it should have stopped");
    example.observed.pods.remove(&2);
    example.pass();
    assert_eq!(example.runs(), ["leave redis-2", "leave redis-1"]);
}

#[test]
fn a_member_that_comes_back_joins() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(2);
    example.scale(&OK);
    example.observed.set.ordinals = 0..3;
    example.new_pod(2);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-2", "join redis-2"]);
    assert!(!example.ledger.state.has_left(2, None));
}

#[test]
fn a_scale_in_waits_for_a_member_until_it_has_left() {
    type Acts = fn(&mut Example);
    let acts: [(&str, Acts, usize); 4] = [
        ("nothing", |_| {}, 2),
        ("a new request", |example| example.ask_replicas(2), 2),
        ("another revision of the policy", |example| example.policy.as_mut().unwrap().revision = "other".into(), 2),
        (
            "the hook is run by hand",
            |example| {
                let run = example.by_hand("leave", 2);
                example.observed.ends.insert(run, outcome(OK));
            },
            2,
        ),
    ];
    for (who, acts, replicas) in acts {
        let mut example = example(3, HOOKS);
        example.ask_replicas(2);
        example.scale(&EXIT_1);
        assert_eq!(example.runs(), ["leave redis-2"; 2], "one retry");
        assert_eq!((example.observed.set.ordinals.len(), example.held_by()), (3, vec![WaitReason::HookFailed]));
        acts(&mut example);
        example.scale(&OK);
        assert_eq!(example.observed.set.ordinals.len(), replicas, "{who}");
    }
}

#[test]
fn taking_the_request_back_ends_it_before_the_next_member_leaves() {
    let mut example = example(5, HOOKS);
    example.ask_replicas(2);
    example.pass();
    example.observed.scale_in = None;
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-4"], "it had begun");
    assert_eq!(example.observed.set.ordinals.len(), 5);
    assert!(!example.evicted.is_empty() && example.evicted.iter().all(|pod| pod == "redis-4"), "so that it joins again");
    example.new_pod(4);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-4", "join redis-4"]);
}

#[test]
fn nothing_is_tried_again_after_the_request_was_taken_back() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(2);
    let run = example.pass().steps[0].starts().unwrap().to_owned();
    example.end(&run, outcome(EXIT_1));
    example.pass();
    example.observed.scale_in = None;
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-2"]);
    assert_eq!(example.last_record().verdict, Verdict::Superseded);
    example.assert_at_rest();
}

#[test]
fn nobody_leaves_while_too_few_of_the_others_are_ready() {
    // Replicas, the pods that are not ready, and whether the last one may leave.
    let cases: [(u32, &[u32], bool); 7] = [
        (2, &[], true),
        (2, &[0], false),
        (3, &[0], false),
        (3, &[2], true),
        (4, &[1], true),
        (4, &[0, 1], false),
        (5, &[1], true),
    ];
    for (replicas, broken, leaves) in cases {
        let mut example = example(replicas, "leave: {command: [leave], target: any}");
        for ordinal in broken {
            example.observed.pods.get_mut(ordinal).unwrap().ready = false;
        }
        example.ask_replicas(usize::try_from(replicas).unwrap() - 1);
        example.pass();
        assert_eq!(!example.runs().is_empty(), leaves, "{replicas}, without {broken:?}");
        assert_eq!(example.held_by().contains(&WaitReason::Quorum), !leaves);
    }
}

#[test]
fn the_hook_runs_in_the_pod_or_where_the_target_says_and_elsewhere_only_if_it_knows_whom_it_is_about() {
    let about = "leave: {command: [sh, -c, 'leave $GUARDIAN_ABOUT']}";
    let cases = [
        ("leave: {command: [leave]}", true, Some("redis-2")),
        ("leave: {command: [leave], target: any}", true, Some("redis-0")),
        ("leave: {command: [leave], target: 'ordinal:1'}", true, Some("redis-1")),
        (about, true, Some("redis-2")),
        ("leave: {command: [leave]}", false, None),
        (about, false, Some("redis-0")),
        ("leave: {command: [leave], target: any}", false, Some("redis-0")),
    ];
    for (hooks, runs_itself, expected) in cases {
        let mut example = example(3, hooks);
        if !runs_itself {
            example.stop(2, "Error", 1);
            example.observed.pods.get_mut(&2).unwrap().ready = false;
        }
        example.ask_replicas(2);
        example.pass();
        assert_eq!(example.told_runs.first().map(|(_, pod)| pod.as_str()), expected, "{hooks}, {runs_itself}");
    }
}

#[test]
fn a_pod_that_was_removed_at_once_leaves_afterwards_from_another_pod_and_a_shutdown_is_none() {
    let any = "leave: {command: [leave], target: any}";
    let cases: [(&str, u32, &[&str]); 4] = [
        (any, 1, &["leave redis-0", "leave redis-0"]),
        (any, 0, &[]),
        ("leave: {command: [leave]}", 2, &[]),
        (any, 2, &["leave redis-0"]),
    ];
    for (hooks, replicas, expected) in cases {
        let mut example = example(3, hooks);
        example.later(10);
        example.observed.set.ordinals = 0..replicas;
        example.pass();
        assert_eq!(example.runs().len(), 0, "the pods are still there");
        example.observed.pods.retain(|ordinal, _| *ordinal < replicas);
        example.scale(&OK);
        assert_eq!(example.runs(), expected, "{hooks} to {replicas}");
        if replicas == 0 {
            // Not all of them come back at once.
            example.observed.set.ordinals = 0..1;
            example.new_pod(0);
            example.scale(&OK);
            assert_eq!(example.runs().len(), 0);
        }
    }
}

/// The member may be killed by its own removal, and its container restarts.
#[test]
fn a_hook_in_another_pod_goes_on_whatever_becomes_of_the_pod_that_leaves() {
    let mut example = example(3, "leave: {command: [leave], target: any}, rejoin: {command: [rejoin]}");
    example.ask_replicas(2);
    example.pass();
    example.crash(2);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-0"]);
    assert_eq!(example.observed.set.ordinals.len(), 2);
}

#[test]
fn a_pod_that_is_replaced_while_its_member_leaves_does_not_come_back_to_the_cluster() {
    let mut example = example(3, "leave: {command: [leave], target: any}, rejoin: {command: [rejoin]}");
    example.ask_replicas(2);
    example.pass();
    example.new_pod(2);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-0"]);
    assert!(example.ledger.state.has_left(2, None));
}

#[test]
fn after_an_unknown_outcome_the_hook_runs_again_only_if_it_is_idempotent() {
    for (hooks, expected, replicas) in
        [("leave: {command: [a], retries: 1}", 1, 3), ("leave: {command: [a], retries: 1, idempotent: true}", 2, 2)]
    {
        let mut example = example(3, hooks);
        example.ask_replicas(2);
        example.scale(&RunResult::Interrupted);
        assert_eq!(example.runs().len(), expected, "{hooks}");
        example.policy.as_mut().unwrap().revision = "other".into();
        example.scale(&OK);
        assert_eq!(example.observed.set.ordinals.len(), replicas, "or a person has to look, whatever the policy says now");
    }
}

#[test]
fn without_a_hook_or_a_member_the_pod_just_goes() {
    let mut example = example(3, "rejoin: {command: [rejoin]}");
    example.ask_replicas(2);
    example.scale(&OK);
    assert_eq!((example.runs().len(), example.observed.set.ordinals.len()), (0, 2));

    let mut example = self::example(2, HOOKS);
    example.observed.set.ordinals = 0..3;
    example.ask_replicas(2);
    example.scale(&OK);
    assert_eq!((example.runs().len(), example.observed.set.ordinals.len()), (0, 2), "it has never been scheduled");
}

/// An `init` may make a member of its pod, as etcd needs it. That cannot be undone while it may still run.
#[test]
fn a_pod_that_is_removed_during_its_init_leaves_once_it_is_gone() {
    const ANY: &str = "init: {command: [add]}, leave: {command: [leave], target: any}";
    // The hooks, what was there before the pod that is in its `init`, whether there is such a pod, and what happens.
    let cases: [(&str, &str, bool, &[&str]); 8] = [
        (ANY, "nothing", true, &["scaleIn", "leave"]),
        (ANY, "a former member", true, &["scaleIn", "leave"]),
        (ANY, "a member whose volume is lost", true, &["scaleIn", "leave"]),
        (ANY, "a member", true, &["leave", "scaleIn"]),
        (ANY, "nothing", false, &["scaleIn"]),
        (ANY, "a former member", false, &["scaleIn"]),
        ("init: {command: [add]}, leave: {command: [leave]}", "nothing", true, &["scaleIn"]),
        ("leave: {command: [leave], target: any}", "nothing", true, &["scaleIn"]),
    ];
    for (hooks, before, is_there, expected) in cases {
        let mut example = example(if before == "nothing" { 2 } else { 3 }, hooks);
        if before == "a former member" {
            example.ask_replicas(2);
            example.scale(&OK);
        }
        if before == "a member whose volume is lost" {
            example.new_volume(2);
        }
        example.observed.set.ordinals = 0..3;
        if is_there {
            example.new_pod(2);
            *example.container(2) = Container::default();
            example.observed.pods.get_mut(&2).unwrap().ready = false;
        }
        example.pass();
        let earlier = example.ledger.records().count();
        example.ask_replicas(2);
        let there = (example.observed.pods.get(&2).map(|pod| pod.uid.clone()), example.observed.volumes.get(&2).cloned());
        example.scale(&OK);
        let told: Vec<String> = example.ledger.records().skip(earlier).map(|record| record.hook).collect();
        assert_eq!(told, expected, "{hooks}, {before}, {is_there}");
        if expected.contains(&"leave") {
            let former = &example.ledger.state.former[&2];
            let left = (Some(former.pod_uid.clone()), former.volume.clone());
            assert_eq!(left, (there.0, there.1.map(|volume| volume.uid)), "{before}");
        }
        assert_eq!(example.observed.set.ordinals.len(), 2);
        assert!(example.ledger.state.episodes.is_empty());
    }
}

/// While the webhook is down, it does not see that the request is taken back.
#[test]
fn a_set_that_was_scaled_out_since_is_not_scaled_in_again() {
    let mut example = example(5, HOOKS);
    example.ask_replicas(3);
    while example.observed.set.ordinals.len() == 5 {
        play_once(&mut example);
    }
    example.observed.set.ordinals = 0..5;
    example.scale(&OK);
    assert_eq!((example.runs(), example.observed.set.ordinals.len()), (vec!["leave redis-4".to_owned()], 5));
    assert_eq!(example.observed.scale_in, None);
}

/// The same if no member has left by then, because too few pods were ready or the namespace was disabled.
#[test]
fn a_request_from_before_a_scale_out_is_over() {
    let mut example = example(5, HOOKS);
    for ordinal in [0, 1] {
        example.observed.pods.get_mut(&ordinal).unwrap().ready = false;
    }
    example.ask_replicas(3);
    example.pass();
    assert_eq!(example.held_by(), [WaitReason::Quorum]);
    example.observed.set.ordinals = 0..6;
    example.new_pod(5);
    for ordinal in [0, 1] {
        example.observed.pods.get_mut(&ordinal).unwrap().ready = true;
    }
    example.scale(&OK);
    assert_eq!((example.observed.set.ordinals.len(), &example.observed.scale_in), (6, &None));
    assert!(!example.runs().contains(&"leave redis-4".to_owned()), "{:?}", example.runs());
}

/// The members that stay have to be ready for that, which may be what the update is for.
#[test]
fn an_update_repairs_the_pods_that_a_scale_in_waits_for() {
    let mut example = example(3, HOOKS);
    example.policy.as_mut().unwrap().update = Some(Update::default());
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.ask_replicas(2);
    example.observed.set.revision = Some("r2".into());
    example.play(&OK);
    assert!(example.evicted.contains(&"redis-0".to_owned()), "{:?}", example.decide());
    assert!(!example.evicted.contains(&"redis-1".to_owned()));
}

#[test]
fn members_that_are_removed_on_hold_leave_when_it_is_over() {
    let mut example = example(5, &HOOKS.replace("[leave]", "[leave], target: any"));
    example.observed.set.hold = Some("on call".into());
    example.observed.set.ordinals = 0..3;
    example.observed.pods.retain(|ordinal, _| *ordinal < 3);
    // Something else is written meanwhile.
    example.crash(0);
    example.scale(&OK);
    assert_eq!(example.runs(), [""; 0]);
    example.observed.set.hold = None;
    example.scale(&OK);
    let left: Vec<String> = example.ledger.state.former.keys().map(u32::to_string).collect();
    assert_eq!(left, ["3", "4"]);
    example.assert_at_rest();
}

/// One pass, after which everything that was asked for has happened.
fn play_once(example: &mut Example) {
    let decision = example.pass();
    example.end_all(&OK);
    if decision.steps.iter().any(|step| matches!(step, Step::Lower { .. })) {
        example.observed.set.ordinals.end -= 1;
        example.observed.pods.remove(&4);
        example.pass();
    }
    example.later(5);
}

#[test]
fn on_hold_nothing_leaves() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(2);
    example.observed.set.hold = Some("on call".into());
    example.scale(&OK);
    assert_eq!((example.runs().len(), example.observed.set.ordinals.len()), (0, 3));
}

#[test]
fn a_lost_answer_is_asked_for_before_anything_else_happens() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(2);
    let run = example.pass().steps[0].starts().unwrap().to_owned();
    let (at, loss, why) = (example.now, crate::Loss::NoAnswer, "reset".to_owned());
    example.end(&run, RunEnd::Lost { since: at, at, loss, why });
    example.later(5);
    assert!(matches!(&example.pass().steps[..], [Step::Attach { run_id }] if *run_id == run));
}

/// It would wait until then for a hook that the policy does not have.
#[test]
fn a_request_that_is_recorded_with_a_time_far_ahead_is_carried_out_now() {
    let mut example = example(3, "rejoin: {command: [rejoin]}");
    example.ask_replicas(2);
    example.observed.scale_in.as_mut().unwrap().began += SignedDuration::from_hours(24);
    example.scale(&OK);
    assert_eq!((example.observed.set.ordinals.len(), &example.observed.scale_in), (2, &None));
}

#[test]
fn a_member_that_leaves_does_not_count_when_another_pod_is_recreated() {
    let mut example = example(5, &HOOKS.replace("[rejoin]", "[rejoin], onFailure: recreate"));
    example.observed.pods.get_mut(&1).unwrap().ready = false;
    example.crash(0);
    example.pass();
    let rejoin = example.claimed.last().unwrap().clone();
    example.ask_replicas(4);
    example.pass();
    assert_eq!(example.runs(), ["rejoin redis-0", "leave redis-4"]);
    example.end(&rejoin, outcome(EXIT_1));
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, [""; 0]);
}

/// The mutating webhook records it before the API server validates the new template.
#[test]
fn nobody_leaves_for_an_update_that_was_refused() {
    let mut example = example(3, HOOKS);
    example.ask_replicas(2);
    example.observed.scale_in.as_mut().unwrap().refused = true;
    example.scale(&OK);
    assert_eq!((example.runs().len(), example.observed.set.ordinals.len(), &example.observed.scale_in), (0, 3, &None));
}

#[test]
fn nobody_leaves_any_more_once_the_policy_requires_all_that_are_there() {
    let mut example = example(5, HOOKS);
    example.ask_replicas(3);
    while example.observed.set.ordinals.len() == 5 {
        play_once(&mut example);
    }
    example.policy.as_mut().unwrap().protect.min_replicas = Some(4);
    example.scale(&OK);
    assert_eq!((example.runs().len(), example.observed.set.ordinals.len()), (1, 4));
    assert_eq!(example.held_by(), [WaitReason::Quorum]);
}

/// Each would wait for the other.
#[test]
fn an_update_does_not_wait_for_a_scale_in_whose_hook_has_no_container_before_it() {
    let mut example = example(3, &HOOKS.replace("[leave]", "[leave], container: tools"));
    example.policy.as_mut().unwrap().update = Some(Update::default());
    example.ask_replicas(2);
    example.observed.set.revision = Some("r2".into());
    example.pass();
    example.pass();
    assert_eq!(example.evicted, ["redis-2"]);
}

/// Kafka refuses to unregister a broker that runs, and registers it again.
#[test]
fn after_leave_runs_in_another_pod_once_that_of_the_member_is_gone() {
    let mut example = example(3, &format!("{HOOKS}, afterLeave: {{command: [unregister]}}"));
    example.ask_replicas(1);
    example.pass();
    example.end_all(&OK);
    example.pass();
    example.observed.set.ordinals = 0..2;
    example.observed.pods.get_mut(&2).unwrap().deleted = Some(example.now + SignedDuration::from_secs(30));
    example.pass();
    example.pass();
    assert_eq!(example.runs(), ["leave redis-2"], "its pod still stops");
    example.observed.pods.remove(&2);
    example.scale(&OK);
    assert_eq!(example.runs(), ["leave redis-2", "afterLeave redis-0", "leave redis-1", "afterLeave redis-0"]);
    example.assert_at_rest();
}

#[test]
fn after_leave_is_tried_until_it_succeeds_but_not_about_a_member_that_comes_back() {
    let mut example = example(3, "leave: {command: [leave], target: any}, afterLeave: {command: [unregister]}");
    example.observed.set.ordinals = 0..2;
    example.observed.pods.remove(&2);
    example.pass();
    for result in [OK, EXIT_1, EXIT_1] {
        example.later(600);
        example.pass();
        example.end_all(&result);
        example.pass();
    }
    assert_eq!(example.runs(), ["leave redis-0", "afterLeave redis-0", "afterLeave redis-0"]);
    assert_eq!(example.held_by(), [WaitReason::HookFailed]);
    example.observed.set.ordinals = 0..3;
    example.later(600);
    example.pass();
    assert_eq!((example.runs().len(), example.last_record().verdict), (3, Verdict::Superseded));
}
