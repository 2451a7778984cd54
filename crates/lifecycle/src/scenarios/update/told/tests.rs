use guardian_objects::names;
use guardian_policy::Update;

use super::super::tests::{change, example};
use crate::tests::example::Example;

/// What the StatefulSet says after this pass: the word, and why. `None` if the annotations stay as they are.
fn says(example: &mut Example) -> Option<(Option<String>, Option<String>)> {
    let decision = example.pass();
    let (observed, policy, ledger) = (&example.observed, example.policy.as_ref(), &example.ledger.state);
    let mut all = decision.update_annotations(observed, policy, ledger, example.now);
    Some((all.remove(names::UPDATE)?, all.remove(names::UPDATE_WHY)?))
}

fn word(example: &mut Example) -> Option<String> {
    says(example).unwrap().0
}

#[test]
fn the_set_says_how_its_update_stands_and_nothing_without_one() {
    let mut example = example("");
    example.observed.pods.values_mut().for_each(|pod| pod.role = None);
    assert_eq!(says(&mut example), Some((None, None)));
    example.policy.as_mut().unwrap().update = Some(Update { approval: true, ..Update::default() });
    change(&mut example, "r2");
    let (word_now, why) = says(&mut example).unwrap();
    assert_eq!(word_now.as_deref(), Some("UpdateWaits"));
    assert!(why.unwrap().contains("guardian update approve -n shop redis"));
    example.ledger.state.update.get_or_insert_default().approved = Some("r2".into());
    assert_eq!(word(&mut example).as_deref(), Some("Updating"));
    example.observed.set.partition = None;
    example.ledger.state.episodes.clear();
    assert_eq!(word(&mut example).as_deref(), Some("UpdateStopped"));
    // The change of the annotation has Kubernetes look again, which updates the pods from now on.
    example.policy.as_mut().unwrap().update = None;
    assert_eq!(says(&mut example), Some((None, None)));
}

#[test]
fn nothing_changes_on_hold_or_before_kubernetes_has_seen_the_latest_template() {
    let mut example = example("");
    change(&mut example, "r2");
    example.observed.set.hold = Some("maintenance".into());
    assert_eq!(says(&mut example), None);
    (example.observed.set.hold, example.observed.set.revision) = (None, None);
    assert_eq!(says(&mut example), None);
}
