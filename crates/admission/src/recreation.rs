//! Finds an update that the StatefulSet's own strategy `Recreate` would carry out on all pods at once, against its policy.
//!
//! The guardian cannot hold such an update back, because Kubernetes then creates no pod while one with the old template exists.

use guardian_policy::Policy;

use super::review::{Review, Verb};
use crate::stateful_set::is_rolling_out;

/// Why the request is denied, if it begins such an update, or changes the strategy in the middle of one.
pub(super) fn denial(review: &Review<'_>, policy: &Policy) -> Option<String> {
    let is_update = review.verb == Verb::Update && review.subresource.is_none();
    let (old, new) = (review.old_set().ok().filter(|_| is_update)??, review.set().ok()??);
    policy
        .update
        .as_ref()
        .filter(|update| !update.recreate && new.strategy_type() == "Recreate" && old.replicas().min(new.replicas()) > 1)?;
    let is_changed = old.template() != new.template();
    // While no pod is ready, the update may be the repair, and it interrupts nothing.
    let stops_pods = old.ready_replicas() > 0 && (is_changed || old.strategy_type() != "Recreate" && is_rolling_out(old));
    stops_pods.then(|| {
        format!(
            "with `updateStrategy.type: Recreate`, this change would stop all pods of StatefulSet {} at once, but policy {} updates them one \
             at a time. Set the type to RollingUpdate. If all pods should stop together, write `update: {{strategy: recreate}}` in the policy",
            new.name(),
            policy.name
        )
    })
}
