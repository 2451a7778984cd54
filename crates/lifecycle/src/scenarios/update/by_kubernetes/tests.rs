use guardian_policy::reason::WaitReason;

use super::super::tests::{change, example, never_worked, roll};
use crate::tests::example::{Example, OK};

fn unblocked(hooks: &str) -> Example {
    let mut example = example(hooks);
    let policy = example.policy.as_mut().unwrap();
    (policy.update, policy.unblocks) = (None, true);
    example.observed.set.ordered = true;
    example
}

#[test]
fn without_the_strategy_a_pod_that_keeps_a_template_from_being_rolled_out_is_named() {
    let stopped = || vec![WaitReason::UpdateStopped];
    for (ordered, on_delete, expected) in [(true, false, stopped()), (false, false, stopped()), (true, true, vec![])] {
        let mut example = example("");
        example.policy.as_mut().unwrap().update = None;
        (example.observed.set.ordered, example.observed.set.on_delete) = (ordered, on_delete);
        example.observed.pods.get_mut(&2).unwrap().ready = false;
        change(&mut example, "r2");
        assert_eq!(example.held_by(), [], "it may still become ready");
        example.later(600);
        assert_eq!((example.held_by(), example.evicted.len()), (expected, 0), "{ordered} {on_delete}");
    }
}

#[test]
fn where_the_policy_says_so_a_pod_goes_that_keeps_a_template_from_being_rolled_out() {
    let mut example = unblocked("");
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.later(600);
    roll(&mut example, &OK, true);
    assert!(example.evicted.is_empty(), "a pod that has the template stays");
    change(&mut example, "r2");
    roll(&mut example, &OK, true);
    assert_eq!((&*example.evicted, example.held_by()), (&["redis-0".to_owned()][..], vec![]), "Kubernetes updates the others");
}

/// With `Parallel`, Kubernetes counts the pods that do not work, and replaces none of them.
#[test]
fn pods_of_a_template_that_never_worked_get_the_corrected_one_whatever_the_policy_says() {
    for (ordered, unblocks) in [(true, false), (false, false), (false, true)] {
        let mut example = unblocked("");
        example.policy.as_mut().unwrap().unblocks = unblocks;
        example.observed.set.ordered = ordered;
        never_worked(&mut example);
        change(&mut example, "r2");
        roll(&mut example, &OK, true);
        assert_eq!(example.evicted.len(), 3, "{ordered} {unblocks}: {:?}", example.decide().holds);
    }
}

#[test]
fn a_pod_that_copies_its_data_does_not_go_for_the_others() {
    let mut example = unblocked("rejoin: {command: [rejoin], timeout: 2h}");
    example.run_again(0);
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    change(&mut example, "r2");
    for _ in 0..60 {
        example.pass();
        example.later(60);
    }
    assert_eq!((example.runs(), example.evicted.len()), (vec!["rejoin redis-0".to_owned()], 0));
    roll(&mut example, &OK, true);
    assert_eq!(example.evicted, ["redis-0"], "it has its data, and still does not work");
}
