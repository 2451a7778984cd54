use guardian_policy::reason::WaitReason;
use guardian_policy::{Update, Window};

use super::super::tests::{change, example, never_worked, roll, settings};
use crate::tests::example::{Example, OK};

const HOOKS: &str = "beforeUpdate: {command: [before]}, afterUpdate: {command: [after]}";

/// Makes a few passes in which nothing comes back. Returns the pods that are replaced.
fn replaced(example: &mut Example) -> Vec<String> {
    for _ in 0..4 {
        example.pass();
        example.end_all(&OK);
    }
    let mut evicted = example.evicted.clone();
    evicted.sort();
    evicted
}

#[test]
fn a_first_template_that_never_worked_is_corrected_in_all_pods_whatever_an_update_waits_for() {
    let window = Window { days: vec![5], start: 60, end: 120, time_zone: "UTC".into() };
    for (window, approval, ordered) in [(None, false, false), (Some(window), false, false), (None, true, true)] {
        let mut example = example(HOOKS);
        example.policy.as_mut().unwrap().update = Some(Update { window, approval, ..settings() });
        example.observed.set.ordered = ordered;
        never_worked(&mut example);
        change(&mut example, "r2");
        assert_eq!(replaced(&mut example), ["redis-0", "redis-1", "redis-2"], "{approval}");
        assert_eq!(example.runs(), Vec::<String>::new(), "nothing runs in pods that do not work");
    }
}

#[test]
fn pods_that_have_worked_are_not_taken_for_such() {
    let mut example = example("");
    (0..3).for_each(|ordinal| example.stop(ordinal, "Error", 1));
    example.observed.pods.values_mut().for_each(|pod| pod.ready = false);
    example.policy.as_mut().unwrap().update = Some(Update { approval: true, ..settings() });
    change(&mut example, "r2");
    assert_eq!((replaced(&mut example), example.held_by()), (vec![], vec![WaitReason::UpdateWaits]));
}

#[test]
fn with_recreate_all_pods_are_prepared_and_replaced_together_once_that_is_allowed() {
    let mut example = example(HOOKS);
    example.policy.as_mut().unwrap().update = Some(Update { recreate: true, approval: true, ..settings() });
    change(&mut example, "r2");
    assert_eq!((replaced(&mut example), example.held_by()), (vec![], vec![WaitReason::UpdateWaits]));
    example.ledger.state.update.get_or_insert_default().approved = Some("r2".into());
    assert_eq!(replaced(&mut example), ["redis-0", "redis-1", "redis-2"]);
    assert_eq!(example.runs(), ["beforeUpdate redis-0", "beforeUpdate redis-1", "beforeUpdate redis-2"]);
}

/// Members may refuse to work with others that have another setting, or with a primary that has.
#[test]
fn an_update_that_has_stopped_goes_on_with_the_pods_that_somebody_names() {
    for (ordinal, expected) in [(Some(1), &["redis-1", "redis-2"][..]), (None, &["redis-0", "redis-1", "redis-2"])] {
        let mut example = example("");
        change(&mut example, "r2");
        roll(&mut example, &OK, false);
        example.later(600);
        assert_eq!(example.held_by(), [WaitReason::UpdateStopped]);
        let why = example.decide().holds[0].why.clone();
        assert!(why.contains("--recreate") && why.contains("--first"), "{why}");
        let said = example.ledger.state.update.get_or_insert_default();
        (said.at_once, said.first) = (Some("r2".into()), ordinal);
        assert_eq!(replaced(&mut example), expected);
        // That is over with the next change.
        let before = example.evicted.len();
        change(&mut example, "r3");
        example.observed.pods.values_mut().for_each(|pod| pod.ready = true);
        example.pass();
        assert!(example.evicted.len() <= before + 1, "{:?}", example.evicted);
    }
}
