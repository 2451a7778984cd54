use guardian_policy::reason::WaitReason;

use super::super::tests::{change, example, roll};
use crate::tests::example::{Example, OK};

/// A pod has run for five minutes, and is not ready.
fn recovering() -> Example {
    let mut example = example("");
    example.crash(0);
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.pass();
    example.later(300);
    example
}

#[test]
fn a_pod_that_may_be_recovering_is_not_stopped_by_an_update_that_nobody_has_asked_to_hurry() {
    let mut example = recovering();
    change(&mut example, "r2");
    example.pass();
    assert_eq!((example.evicted.len(), example.held_by()), (0, vec![WaitReason::UpdateWaits]));
    let why = example.decide().holds[0].why.clone();
    assert!(why.contains("redis-0") && why.contains("kubectl delete pod"), "{why}");
    example.observed.pods.get_mut(&0).unwrap().ready = true;
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-2", "redis-0", "redis-1"]);
}

#[test]
fn a_pod_that_takes_too_long_crashes_or_has_a_template_that_never_worked_is_repaired_first() {
    type Change = fn(&mut Example);
    let ways: [(&str, Change); 3] = [
        ("late", |example| example.later(300)),
        ("crashes", |example| (0..2).for_each(|_| example.crash(0))),
        ("never worked", |example| example.observed.pods.get_mut(&0).unwrap().revision = "r0".into()),
    ];
    for (way, make) in ways {
        let mut example = recovering();
        make(&mut example);
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted.first().map(String::as_str), Some("redis-0"), "{way}");
    }
}
