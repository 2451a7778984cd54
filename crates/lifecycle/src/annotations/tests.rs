use guardian_hook::protocol::RunResult;

use super::*;
use crate::empty_database::tests::{rebuilt, settle};
use crate::tests::example::{Example, policy_of};

/// Sets the annotation, and returns the controller's answer.
fn ask(example: &mut Example, annotation: &str, value: &str) -> String {
    example.later(1);
    example.observed.set.requests.insert(annotation.to_owned(), value.to_owned());
    example.pass();
    example.ledger.records().filter(|record| record.hook == "request").last().unwrap().message
}

#[test]
fn a_value_that_names_nothing_present_does_nothing_and_is_answered_once() {
    for annotation in names::REQUESTS {
        let mut example = Example::at_rest(2);
        example.observed.set.revision = Some("redis-7".into());
        assert!(ask(&mut example, annotation, "of-last-year").contains("nothing is done"), "{annotation}");
        assert_eq!(example.ledger.state.requests[annotation].granted, None);
        assert_eq!((example.decide().steps.len(), example.runs().len()), (0, 0), "{annotation}");
    }
}

#[test]
fn only_the_id_of_the_present_doubt_accepts_the_data() {
    let mut example = rebuilt();
    settle(&mut example);
    let id = example.ledger.state.doubt_id().unwrap();
    assert!(ask(&mut example, names::ACCEPT_DATA, "other").contains(&id));
    assert!(example.ledger.state.content.empty.is_some());
    assert!(ask(&mut example, names::ACCEPT_DATA, &id).contains("is accepted"));
    settle(&mut example);
    assert_eq!(example.ledger.state.content.empty, None);
}

#[test]
fn a_switchover_runs_once_for_each_value() {
    let mut example = Example::at_rest(2);
    example.policy = Some(policy_of("role: {command: [role]}\nhooks: {switchover: {command: [move], target: 'role:primary'}}"));
    for (ordinal, role) in [(0, "primary"), (1, "replica")] {
        example.observed.pods.get_mut(&ordinal).unwrap().role = Some(role.into());
    }
    let primary = example.observed.pods[&0].uid.clone();
    assert!(ask(&mut example, names::SWITCHOVER_FROM, &primary).contains("a switchover moves the role"));
    let runs = |example: &mut Example| {
        example.play(&RunResult::Exited { code: 0 }).iter().filter(|run| run.contains("switchover")).count()
    };
    assert_eq!(runs(&mut example), 1);
    example.later(3600);
    assert_eq!(runs(&mut example), 1, "the annotation is still there");
}
