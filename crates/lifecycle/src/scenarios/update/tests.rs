use guardian_hook::protocol::RunResult;
use guardian_ledger::Verdict;
use guardian_policy::reason::WaitReason;
use guardian_policy::{Target, Update, Window};
use jiff::SignedDuration;

use crate::tests::example::{EXIT_1, Example, OK, policy_of, policy_with};
use crate::{Container, Departed, HandOver, Step, Toggles};

const HOOKS: &str = "beforeUpdate: {command: [before]}, afterUpdate: {command: [after]}, rejoin: {command: [rejoin]}";

pub(super) fn settings() -> Update {
    Update::default()
}

/// Three pods, of which the second is the primary.
pub(super) fn example(hooks: &str) -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_with(hooks));
    example.policy.as_mut().unwrap().update = Some(settings());
    example.observed.pods.get_mut(&1).unwrap().role = Some("primary".into());
    example.pass();
    example
}

pub(super) fn change(example: &mut Example, revision: &str) {
    example.observed.set.revision = Some(revision.into());
}

/// The first template is broken: each application ends as soon as it starts, and none of them has been seen running.
pub(super) fn never_worked(example: &mut Example) {
    example.ledger.state.answered.clear();
    example.ledger.state.bootstrapped = false;
    (0..3).for_each(|ordinal| example.stop(ordinal, "Error", 127));
    example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
}

/// Makes passes until nothing more happens. Hooks end like this, and an evicted pod is replaced by one that is ready or not.
pub(super) fn roll(example: &mut Example, result: &RunResult, is_ready: bool) {
    for _ in 0..40 {
        let decision = example.pass();
        example.end_all(result);
        decision.steps.iter().for_each(|step| replace(example, step, is_ready));
        example.later(5);
    }
}

/// Makes passes until the next pod is evicted, whose eviction the API server may refuse: only pods without a role are replaced.
fn roll_once(example: &mut Example) {
    let before = example.evicted.len();
    while example.evicted.len() == before {
        let decision = example.pass();
        example.end_all(&OK);
        let replaces = |step: &&Step| matches!(step, Step::Recreate { pod, .. } if !pod.ends_with("-1"));
        decision.steps.iter().filter(replaces).for_each(|step| replace(example, step, true));
        example.later(5);
    }
}

/// The last pod has a new revision, and `afterUpdate` runs there.
fn in_after_update() -> Example {
    let mut example = example("afterUpdate: {command: [after]}");
    change(&mut example, "r2");
    while example.runs().is_empty() {
        let decision = example.pass();
        decision.steps.iter().for_each(|step| replace(&mut example, step, true));
    }
    example
}

pub(super) fn replace(example: &mut Example, step: &Step, is_ready: bool) {
    let Step::Recreate { pod, .. } = step else { return };
    let ordinal = pod.rsplit('-').next().unwrap().parse().unwrap();
    let revision = example.observed.set.revision.clone().unwrap();
    let role = example.observed.pods[&ordinal].role.clone();
    example.new_pod(ordinal);
    example.observed.departed.get_mut(&ordinal).unwrap().disruption = Some("EvictionByEvictionAPI".into());
    let new = example.observed.pods.get_mut(&ordinal).unwrap();
    (new.revision, new.role, new.ready) = (revision, role, is_ready);
}

/// Nothing is left to do. The policy has no `role`, so the label of the primary would be removed.
fn at_rest(example: &mut Example) {
    example.observed.pods.values_mut().for_each(|pod| pod.role = None);
    example.assert_at_rest();
}

#[test]
fn pods_are_replaced_one_by_one_with_their_hooks_and_the_primary_is_the_last() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    let turn = |pod: &str| ["beforeUpdate", "rejoin", "afterUpdate"].map(|hook| format!("{hook} redis-{pod}"));
    assert_eq!(example.runs(), [turn("2"), turn("0"), turn("1")].concat());
    assert_eq!(example.evicted, ["redis-2", "redis-0", "redis-1"]);
    let rejoins = example.ledger.records().filter(|record| record.hook == "rejoin");
    assert!(rejoins.map(|record| record.reason).eq(["Updated"; 3]), "it is no drain");
    at_rest(&mut example);
}

#[test]
fn pods_that_could_never_start_are_all_replaced_although_each_may_wait_for_another() {
    for hooks in [HOOKS, &format!("init: {{command: [copy], timeout: 10m}}, {HOOKS}")] {
        let mut example = example(hooks);
        for pod in example.observed.pods.values_mut() {
            pod.ready = false;
            pod.containers.values_mut().for_each(|container| *container = Container::default());
        }
        example.ledger.state.answered.clear();
        change(&mut example, "r2");
        roll(&mut example, &OK, false);
        assert_eq!(example.evicted, ["redis-0", "redis-1", "redis-2"], "{hooks}");
    }
}

#[test]
fn a_pod_that_only_misses_its_probe_for_a_moment_is_not_taken_for_one_that_does_not_work() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    while !example.ledger.state.episodes.values().any(|episode| episode.hook == "recreate") {
        example.pass();
        example.end_all(&OK);
    }
    let now = example.now;
    let pod = example.observed.pods.get_mut(&2).unwrap();
    (pod.ready, pod.toggles) = (false, Some(Toggles { began: now, last: now, changes: 1, whole: true }));
    example.pass();
    assert_eq!(example.evicted, [""; 0]);
}

#[test]
fn the_policy_names_who_is_last_and_the_set_names_who_keeps_his_revision() {
    let cases: [(Option<Target>, u32, &[&str]); 4] = [
        (Some(Target::Ordinal(2)), 0, &["redis-1", "redis-0", "redis-2"]),
        (Some(Target::Role("other".into())), 0, &["redis-2", "redis-1", "redis-0"]),
        (None, 1, &["redis-2", "redis-1"]),
        (None, 3, &[]),
    ];
    for (last, partition, expected) in cases {
        let mut example = example("");
        example.policy.as_mut().unwrap().update = Some(Update { last: last.clone(), ..settings() });
        example.observed.set.partition = Some(partition);
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted, expected, "{last:?} {partition}");
    }
}

/// With its role, because the others look at the setting of the pod that has it.
#[test]
fn a_primary_that_has_to_be_the_first_keeps_its_role_and_no_second_one_follows_at_once() {
    let mut example = example("");
    example.policy.as_mut().unwrap().update = Some(Update { first: Some(Target::Role("primary".into())), ..settings() });
    change(&mut example, "r2");
    let mut with_role = Vec::new();
    for _ in 0..40 {
        for step in &example.pass().steps {
            if let Step::Recreate { pod, repairs: true, .. } = step {
                with_role.push(pod.clone());
            }
            replace(&mut example, step, true);
        }
        // Another pod takes over while it is away.
        if example.evicted.len() == 1 {
            example.observed.pods.iter_mut().for_each(|(n, pod)| pod.role = (*n == 2).then(|| "primary".into()));
        }
        example.later(5);
    }
    assert_eq!(example.evicted, ["redis-1", "redis-0", "redis-2"]);
    assert_eq!(with_role, ["redis-1"]);
}

/// Kubernetes would create the pods below it from the old template again, for whatever reason they are deleted.
#[test]
fn a_partition_counts_from_the_first_ordinal() {
    let mut example = example("");
    example.observed.set.ordinals = 1..3;
    example.observed.pods.remove(&0);
    example.observed.set.partition = Some(1);
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2"]);
}

#[test]
fn without_the_strategy_or_before_kubernetes_has_seen_the_change_nothing_is_replaced() {
    let mut example = example("");
    change(&mut example, "r2");
    example.policy.as_mut().unwrap().update = None;
    roll(&mut example, &OK, true);
    example.policy.as_mut().unwrap().update = Some(settings());
    example.observed.set.revision = None;
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, Vec::<String>::new());
}

#[test]
fn an_update_stops_at_the_pod_that_does_not_come_back_and_repairs_it_with_the_next_template() {
    let mut example = example("");
    change(&mut example, "r2");
    roll(&mut example, &OK, false);
    assert_eq!((example.evicted.as_slice(), example.held_by()), (["redis-2".to_owned()].as_slice(), vec![]));
    example.later(600);
    assert_eq!(example.held_by(), [WaitReason::UpdateStopped]);

    // An undo: only the pod that was changed is replaced.
    change(&mut example, "r1");
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-2"]);
    at_rest(&mut example);
}

#[test]
fn a_pod_that_took_long_to_stop_has_its_own_time_to_come_back() {
    let mut example = example("");
    change(&mut example, "r2");
    while example.evicted.is_empty() {
        example.pass();
    }
    example.observed.pods.get_mut(&2).unwrap().deleted = Some(example.now);
    example.later(900);
    example.observed.pods.remove(&2);
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.held_by(), [], "Kubernetes is about to create it");
    example.later(600);
    assert_eq!(example.held_by(), [WaitReason::UpdateStopped]);
}

#[test]
fn a_pod_that_keeps_restarting_stops_the_update_at_once() {
    let mut example = example("");
    change(&mut example, "r2");
    roll(&mut example, &OK, false);
    (0..3).for_each(|_| example.crash(2));
    assert!(example.held_by().contains(&WaitReason::UpdateStopped), "{:?}", example.decide().holds);
}

#[test]
fn a_hook_that_fails_stops_the_update_until_somebody_resumes_it_or_changes_something() {
    type Change = fn(&mut Example);
    let ways: [(&str, Change); 3] = [
        ("resumed", |example| example.ledger.state.resume_update()),
        ("another policy", |example| example.policy.as_mut().unwrap().revision = "another".into()),
        ("another template", |example| change(example, "r3")),
    ];
    for (hook, evicted) in [("beforeUpdate", 0), ("afterUpdate", 1)] {
        for (way, go_on) in &ways {
            let mut example = example(&format!("{hook}: {{command: [hook]}}"));
            change(&mut example, "r2");
            roll(&mut example, &EXIT_1, true);
            assert_eq!((example.evicted.len(), example.held_by()), (evicted, vec![WaitReason::UpdateStopped]), "{hook}");
            assert_eq!(example.last_record().verdict, Verdict::Failed);
            go_on(&mut example);
            roll(&mut example, &OK, true);
            assert!(example.evicted.len() >= 3, "{hook}, {way}: {:?}", example.evicted);
            at_rest(&mut example);
        }
    }
}

#[test]
fn an_update_waits_for_its_window_and_for_whoever_has_to_allow_it() {
    // The example starts on a Friday at 08:00.
    let window = Window { days: vec![5], start: 60, end: 120, time_zone: "UTC".into() };
    for (window, approval) in [(Some(window.clone()), false), (None, true), (Some(window), true)] {
        let mut example = example("");
        example.policy.as_mut().unwrap().update = Some(Update { window, approval, ..settings() });
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!((example.evicted.len(), example.held_by()), (0, vec![WaitReason::UpdateWaits]), "{approval}");
        example.ledger.state.update.get_or_insert_default().approved = Some("r2".into());
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted.len(), 3, "{approval}");
        change(&mut example, "r3");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted.len(), 3, "another template has to be allowed again");
    }
}

#[test]
fn an_update_by_hand_waits_for_a_word_and_what_is_not_guarded_is_left_to_kubernetes() {
    let mut example = example("");
    example.observed.set.on_delete = true;
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (0, vec![WaitReason::UpdateWaits]));
    example.ledger.state.update.get_or_insert_default().approved = Some("r2".into());
    example.observed.set.guarded = false;
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (0, vec![]));
    example.observed.set.guarded = true;
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted.len(), 3);
}

#[test]
fn a_pause_holds_before_the_next_pod_and_not_in_the_middle_of_one() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    while example.evicted.is_empty() {
        example.pass();
        example.end_all(&OK);
    }
    example.ledger.state.update.get_or_insert_default().paused = true;
    example.new_pod(2);
    example.observed.pods.get_mut(&2).unwrap().revision = "r2".into();
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (1, vec![WaitReason::UpdateWaits]));
    assert!(example.runs().contains(&"afterUpdate redis-2".to_owned()));
    example.ledger.state.resume_update();
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted.len(), 3);
}

#[test]
fn no_pod_is_replaced_while_another_one_is_away() {
    let mut example = example("");
    let away = example.observed.pods.remove(&0).unwrap();
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (0, vec![WaitReason::Quorum]));
    example.observed.pods.insert(0, away);
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted.len(), 3);
}

/// Kubernetes would create such a pod from the old template again.
#[test]
fn without_a_partition_nothing_is_replaced_and_the_hold_says_how_to_add_it() {
    let mut example = example("");
    example.observed.set.partition = None;
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (0, vec![WaitReason::UpdateStopped]));
    assert!(example.decide().holds[0].why.contains(r#"'{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}'"#));
}

/// Its `rejoin` waits for a server that ends each time.
#[test]
fn a_pod_that_keeps_crashing_is_repaired_although_its_hook_has_not_ended() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    while example.evicted.is_empty() {
        example.pass();
        example.end_all(&OK);
    }
    example.new_pod(2);
    example.observed.pods.get_mut(&2).unwrap().revision = "r2".into();
    example.pass();
    assert!(example.runs().contains(&"rejoin redis-2".to_owned()), "{:?}", example.runs());
    example.observed.pods.get_mut(&2).unwrap().ready = false;
    example.container(2).running_since = None;
    change(&mut example, "r1");
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-2"]);
}

#[test]
fn a_pod_that_breaks_while_another_one_is_about_to_go_comes_first() {
    let mut example = example("");
    change(&mut example, "r2");
    while example.evicted.is_empty() {
        example.pass();
    }
    // The eviction of redis-2 is refused, and the template corrected.
    let broken = example.observed.pods.get_mut(&0).unwrap();
    (broken.ready, broken.revision) = (false, "r2".into());
    example.later(20);
    change(&mut example, "r3");
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted[..3], ["redis-2", "redis-0", "redis-2"]);
}

/// The replicas are updated, and the primary is next. No webhook takes part.
fn before_the_primary() -> Example {
    let mut example = example("");
    let hooks = policy_of("role: {command: [role]}\nhooks: {switchover: {command: [move], target: 'role:primary'}}").hooks;
    example.policy.as_mut().unwrap().hooks = hooks;
    change(&mut example, "r2");
    (0..2).for_each(|_| roll_once(&mut example));
    (0..8).for_each(|_| drop(example.pass()));
    assert_eq!((example.evicted.len(), example.runs()), (2, vec!["switchover redis-1".to_owned()]));
    example
}

#[test]
fn the_primary_is_evicted_only_when_its_role_has_moved_and_its_switchover_has_ended() {
    let mut example = before_the_primary();
    example.observed.pods.get_mut(&1).unwrap().role = None;
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted.len(), 2);
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-0", "redis-1"]);
}

#[test]
fn an_update_stops_before_a_pod_that_cannot_hand_over_its_role() {
    let mut example = before_the_primary();
    roll(&mut example, &EXIT_1, true);
    assert_eq!((example.evicted.len(), example.held_by()), (2, vec![WaitReason::UpdateStopped]));
    // A person has found out why, and the hook gets another chance.
    let attempts = example.runs().len();
    example.ledger.state.resume_update();
    (0..4).for_each(|_| drop(example.pass()));
    assert_eq!((example.evicted.len(), example.runs().len()), (2, attempts + 1));
}

#[test]
fn the_history_says_when_a_pod_was_deleted_outside_the_update() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    example.new_pod(0);
    example.observed.pods.get_mut(&0).unwrap().revision = "r2".into();
    roll(&mut example, &OK, true);
    let outside = example.ledger.records().filter(|record| record.message.contains("deleted outside the guarded update"));
    assert_eq!(outside.map(|record| record.pod).collect::<Vec<_>>(), ["redis-0"]);
}

#[test]
fn the_history_says_when_the_primary_was_evicted_without_a_hand_over() {
    for (has_waited, records) in [(false, 1), (true, 0)] {
        let mut example = example("");
        let hooks = policy_of("role: {command: [role]}\nhooks: {switchover: {command: [move], target: 'role:primary'}}").hooks;
        example.policy.as_mut().unwrap().hooks = hooks;
        let (pod, pod_uid) = ("redis-1".to_owned(), example.observed.pods[&1].uid.clone());
        let departed = Departed { uid: pod_uid.clone(), disruption: Some("EvictionByEvictionAPI".into()), ..Departed::default() };
        let asked = HandOver { lease: "l".into(), uid: "l".into(), version: "1".into(), pod, pod_uid, began: example.now };
        example.observed.hand_overs.extend(has_waited.then_some(asked));
        example.observed.departed.insert(1, departed);
        example.observed.pods.get_mut(&1).unwrap().deleted = Some(example.now);
        (0..3).for_each(|_| drop(example.pass()));
        assert_eq!(example.ledger.records().filter(|record| record.message.contains("without a switchover")).count(), records);
    }
}

#[test]
fn with_the_update_strategy_recreate_of_kubernetes_all_pods_go_at_once() {
    let mut example = example("");
    example.observed.set.recreates = true;
    change(&mut example, "r2");
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted.len(), 3);
}

#[test]
fn a_failed_probe_does_not_make_the_primary_the_first_to_go() {
    let mut example = example("");
    change(&mut example, "r2");
    let primary = example.observed.pods.get_mut(&1).unwrap();
    (primary.ready, primary.toggles) = (false, Some(Toggles { began: example.now, last: example.now, changes: 1, whole: true }));
    assert_eq!(example.pass().steps, []);
    example.observed.pods.get_mut(&1).unwrap().ready = true;
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-0", "redis-1"]);
}

#[test]
fn several_pods_that_do_not_work_are_repaired_in_the_order_in_which_kubernetes_creates_them() {
    for (ordered, expected) in [(true, ["redis-0", "redis-1", "redis-2"]), (false, ["redis-2", "redis-0", "redis-1"])] {
        let mut example = example("");
        example.observed.set.ordered = ordered;
        example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted, expected, "{ordered}");
    }
}

#[test]
fn a_repair_needs_neither_window_nor_approval() {
    let window = Window { days: vec![5], start: 60, end: 120, time_zone: "UTC".into() };
    for (window, approval) in [(Some(window), false), (None, true)] {
        let mut example = example("");
        example.policy.as_mut().unwrap().update = Some(Update { window, approval, ..settings() });
        let broken = example.observed.pods.get_mut(&2).unwrap();
        (broken.ready, broken.revision) = (false, "r2".into());
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted, ["redis-2"], "{approval}");
    }
}

#[test]
fn the_next_pod_waits_for_the_min_ready_seconds_of_the_one_before() {
    let mut example = example("");
    example.observed.set.min_ready = SignedDuration::from_secs(300);
    change(&mut example, "r2");
    roll_once(&mut example);
    let new = example.observed.pods.get_mut(&2).unwrap();
    new.toggles = Some(Toggles { began: example.now, last: example.now, changes: 1, whole: true });
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2"]);
    example.later(300);
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted.len(), 3);
}

#[test]
fn an_update_stops_where_after_update_has_ended_with_its_container() {
    let mut example = in_after_update();
    example.crash(2);
    roll(&mut example, &OK, true);
    assert_eq!((example.evicted.len(), example.held_by()), (1, vec![WaitReason::UpdateStopped]));
}

#[test]
fn no_budget_keeps_a_new_template_from_a_pod_whose_hook_has_failed_for_good() {
    let mut example = example("rejoin: {command: [rejoin], onFailure: recreate}");
    example.observed.pods.get_mut(&2).unwrap().ready = false;
    example.crash(2);
    example.pass();
    example.end_all(&EXIT_1);
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.evicted, ["redis-2"], "which is refused");
    change(&mut example, "r2");
    let repairs = (0..5).any(|_| {
        example.later(10);
        example.pass().steps.iter().any(|step| matches!(step, Step::Recreate { repairs: true, .. }))
    });
    assert!(repairs, "{:?}", example.decide().holds);
}

#[test]
fn pods_that_lack_the_container_of_a_hook_get_the_template_that_adds_it() {
    let mut example = example("rejoin: {command: [rejoin], container: tools}");
    (0..3).for_each(|ordinal| example.new_pod(ordinal));
    change(&mut example, "r2");
    for _ in 0..40 {
        let decision = example.pass();
        example.end_all(&OK);
        for step in &decision.steps {
            replace(&mut example, step, true);
            let Step::Recreate { pod, .. } = step else { continue };
            let ordinal: u32 = pod.rsplit('-').next().unwrap().parse().unwrap();
            let new = example.observed.pods.get_mut(&ordinal).unwrap();
            let tools = Container { id: format!("tools-{}", new.uid), running_since: Some(new.created), ..Container::default() };
            new.containers.insert("tools".into(), tools);
        }
        example.later(5);
    }
    assert_eq!(example.evicted.len(), 3, "{:?}", example.decide().holds);
}

#[test]
fn a_crash_during_after_update_does_not_stop_the_way_back() {
    let mut example = in_after_update();
    change(&mut example, "r1");
    example.crash(2);
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-2"]);
}

/// No pod is left to be replaced then.
#[test]
fn an_update_whose_last_hook_has_failed_has_stopped() {
    let mut example = in_after_update();
    example.end_all(&OK);
    while example.runs().len() < 3 {
        example.end_all(&OK);
        roll_all(&mut example);
    }
    example.end_all(&EXIT_1);
    (0..3).for_each(|_| drop(example.pass()));
    assert!(example.observed.pods.values().all(|pod| pod.revision == "r2"));
    assert_eq!(example.held_by(), [WaitReason::UpdateStopped]);
}

/// One pass, in which evicted pods are replaced.
fn roll_all(example: &mut Example) {
    let decision = example.pass();
    decision.steps.iter().for_each(|step| replace(example, step, true));
    example.later(5);
}

/// Kubernetes replaces the others, but first the one that the webhook keeps from it.
#[test]
fn pods_that_are_older_than_the_guardian_count_as_what_they_are() {
    for (ready, evicted) in [(3, 1), (2, 0)] {
        let mut example = example(HOOKS);
        for ordinal in [0, 1] {
            example.observed.pods.remove(&ordinal);
            example.ledger.state.answered.remove(&ordinal);
        }
        example.observed.set.ready = ready;
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted.len(), evicted, "{ready} are ready: {:?}", example.decide().holds);
    }
}
