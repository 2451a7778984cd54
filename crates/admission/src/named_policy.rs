//! Denies a new StatefulSet that names its policy while that is not in force. It would start unguarded, and without the data that the
//! policy restores.

use guardian_objects::names;
use guardian_policy::opt_out::is_out;

use super::facts::ClusterFacts;
use super::review::Review;
use super::verdict::{Question, Reason, Verdict};

/// Returns `None` if the policy keeps this StatefulSet from nothing.
pub(super) fn denial(review: &Review<'_>, facts: &ClusterFacts) -> Option<Verdict> {
    let set = review.set().ok()??;
    let name = set.annotation(names::POLICY)?;
    let namespace = review.namespace.as_ref();
    let known = crate::stateful_set::stored_object(set);
    let is_held = names::is_held(&known.annotations) || facts.is_held(namespace);
    // Flux and Helm try all objects in a dry run before they store the policy.
    if review.dry_run || is_held || is_out(&known.annotations) {
        return None;
    }
    if facts.choose(namespace, set.name(), &known.labels, &known.annotations).is_some() {
        return None;
    }
    let message = format!(
        "StatefulSet {} names the policy {name}, which is not in force, so it would start unguarded. Apply that policy first, or \
         remove the annotation {}. If the policy exists, `kubectl -n {namespace} annotate --overwrite configmap {name} {}=\"$(date)\"` \
         approves it",
        set.name(),
        names::POLICY,
        names::APPROVE
    );
    let question = if facts.namespaces.contains_key(namespace) { Question::Policies } else { Question::Namespace };
    Some(Verdict { question: Some(question), ..Verdict::deny(Reason::PolicyNotInForce, 403, message) })
}
