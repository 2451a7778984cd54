use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use super::super::tests::{change, example, roll};
use crate::Budget;
use crate::tests::example::{EXIT_1, Example, OK};

const HOOKS: &str = "beforeUpdate: {command: [before]}, afterUpdate: {command: [after]}";

/// `beforeUpdate` has succeeded in the first pod, which has not been evicted yet.
fn prepared() -> Example {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    example.pass();
    example.end_all(&OK);
    example.pass();
    assert_eq!((example.runs(), example.evicted.len()), (vec!["beforeUpdate redis-2".to_owned()], 0));
    example
}

fn full(example: &mut Example) {
    let since = Some(example.now - SignedDuration::from_mins(2));
    let (name, uid, version) = ("strict".into(), "b".into(), "1".into());
    example.observed.budgets.push(Budget {
        name,
        uid,
        version,
        is_ours: false,
        is_orphan: false,
        max_unavailable: Some(0),
        part: vec![],
        full_since: since,
    });
}

#[test]
fn what_is_switched_off_for_an_update_is_switched_on_again_if_the_pod_stays() {
    type Change = fn(&mut Example);
    let ways: [(&str, Change); 4] = [
        ("taken back", |example| change(example, "r1")),
        ("paused", |example| example.ledger.state.update.get_or_insert_default().paused = true),
        ("the policy lost it", |example| example.policy.as_mut().unwrap().update = None),
        ("refused by a budget", full),
    ];
    for (way, stay) in ways {
        let mut example = prepared();
        stay(&mut example);
        roll(&mut example, &OK, true);
        assert_eq!(
            (example.evicted.len(), example.runs()),
            (0, vec!["beforeUpdate redis-2".into(), "afterUpdate redis-2".into()]),
            "{way}"
        );
        assert!(example.ledger.state.episodes.is_empty(), "{way}");
    }
}

#[test]
fn a_hook_that_has_failed_may_have_switched_something_off() {
    let mut example = example(HOOKS);
    change(&mut example, "r2");
    example.pass();
    example.end_all(&EXIT_1);
    roll(&mut example, &OK, true);
    assert_eq!(example.runs(), ["beforeUpdate redis-2", "afterUpdate redis-2"]);
    assert_eq!(example.held_by(), [WaitReason::UpdateStopped]);
}

#[test]
fn what_stays_switched_off_is_said() {
    let mut example = prepared();
    example.observed.pods.get_mut(&2).unwrap().ready = false;
    example.stop(2, "Error", 1);
    change(&mut example, "r1");
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.held_by(), [WaitReason::NoPod]);
    assert!(example.decide().holds[0].why.contains("afterUpdate"));
}

/// Otherwise it would run again and again, and the pod would stay prepared for nothing.
#[test]
fn nothing_is_prepared_while_a_budget_keeps_the_pod() {
    let mut example = example(HOOKS);
    full(&mut example);
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!((example.runs(), example.held_by()), (vec![], vec![WaitReason::Budget]));
}
