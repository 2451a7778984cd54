//! Records in the ledger whether the policy protects the namespace, so that the webhook still knows it when the policy has been deleted.

use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};

/// Only a policy without `protect.namespace` ends the protection. A missing policy does not.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let wanted = view.policy.map(|policy| policy.protect.namespace);
    let changed = wanted.filter(|wanted| *wanted != view.ledger.protects_namespace);
    decision.steps.extend(changed.map(|protects| Step::Note { change: Change::Protection(protects), record: None }));
}

#[cfg(test)]
mod tests {
    use crate::tests::example::{Example, policy_of};

    #[test]
    fn the_protection_outlives_its_policy_and_ends_with_one_that_lacks_the_key() {
        let mut example = Example::at_rest(1);
        for (policy, expected) in [(Some("protect: {namespace: true}"), true), (None, true), (Some(""), false), (None, false)] {
            example.policy = policy.map(policy_of);
            example.pass();
            assert_eq!(example.ledger.state.protects_namespace, expected, "{policy:?}");
        }
    }
}
