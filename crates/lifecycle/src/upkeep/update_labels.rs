//! Decides which pods have the label with which the API server itself keeps Kubernetes from updating them.
//!
//! Like the webhook's denial, the label depends neither on the ledger nor on a hold. It does not follow the pod's readiness, which the
//! admission policy reads itself: Kubernetes would be quicker than the label when a pod becomes ready again.

use guardian_policy::Policy;

use crate::observed::{Observed, Pod};

/// The pods that must get or lose the label, in the order in which Kubernetes would delete them.
#[must_use]
pub fn wrong_update_labels<'o>(observed: &'o Observed, policy: Option<&Policy>) -> Vec<&'o Pod> {
    let set = &observed.set;
    let is_guarded = set.guarded && !set.on_delete && policy.is_some_and(|policy| policy.update.is_some());
    let first = set.ordinals.start.saturating_add(set.partition.unwrap_or_default());
    // Kubernetes names the new revision only after its first attempt to delete a pod. So each change that is no scaling counts as an update
    // until then. If the label arrives while that attempt waits for a slow webhook, the API server checks the deletion again.
    let may_be_update = !set.unchanged && observed.pods.keys().copied().eq(set.ordinals.clone());
    let needs_label = |ordinal: u32, pod: &Pod| {
        let is_outdated = set.revision.as_ref().map_or(may_be_update || pod.awaits_update, |latest| *latest != pod.revision);
        is_guarded && (first..set.ordinals.end).contains(&ordinal) && is_outdated
    };
    let running = observed.pods.iter().rev().filter(|(_, pod)| !pod.terminating());
    running.filter(|(ordinal, pod)| needs_label(**ordinal, pod) != pod.awaits_update).map(|(_, pod)| pod).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::example::{Example, policy_of};

    #[test]
    fn only_outdated_pods_that_remain_have_the_label() {
        type Change = fn(&mut Example);
        let rows: [(Change, &[u32]); 10] = [
            (|_| (), &[0, 1, 2]),
            (|it| it.observed.set.hold = Some("paused".to_owned()), &[0, 1, 2]),
            (|it| it.observed.set.revision = None, &[0, 1, 2]),
            (|it| it.observed.pods.get_mut(&1).unwrap().revision = "next".to_owned(), &[0, 2]),
            (|it| it.observed.set.ordinals = 0..2, &[0, 1]),
            (|it| it.observed.set.partition = Some(2), &[2]),
            (|it| it.observed.set.on_delete = true, &[]),
            (|it| it.observed.set.guarded = false, &[]),
            (|it| it.policy = Some(policy_of("members: true")), &[]),
            (|it| it.policy = None, &[]),
        ];
        for (row, (change, expected)) in rows.into_iter().enumerate() {
            for had_label in [false, true] {
                let mut example = Example::at_rest(3);
                example.policy = Some(policy_of("update: {strategy: guarded}"));
                example.observed.set.revision = Some("next".to_owned());
                example.observed.set.unchanged = false;
                example.observed.pods.values_mut().for_each(|pod| pod.awaits_update = had_label);
                change(&mut example);
                let wrong = wrong_update_labels(&example.observed, example.policy.as_ref());
                let labelled = example.observed.pods.iter().filter(|(_, pod)| wrong.contains(pod) != had_label);
                assert_eq!(labelled.map(|(ordinal, _)| *ordinal).collect::<Vec<_>>(), expected, "{row}, {had_label}");
            }
        }
    }
}
