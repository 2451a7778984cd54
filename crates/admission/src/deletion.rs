//! Refuses the deletion of a StatefulSet that would take the data along, or leave the clients to an empty successor.
//!
//! These refusals need no key in the policy. They apply once the guardian has seen data, unless the policy says `cache: true`.

use std::collections::BTreeMap;

use guardian_objects::gitops::Advice;
use guardian_objects::retention::{self, WHEN_DELETED, deletes_claims};
use guardian_objects::{StatefulSet, names};
use guardian_policy::Policy;
use jiff::Timestamp;

use super::facts::ClusterFacts;
use super::refusal::Refusal;
use super::verdict::{Question, Reason};
use crate::succession::empty_successor;

/// A refused `helm uninstall` or `helm upgrade` has changed the other objects of the release by then.
const WAY_BACK: &str = "If Helm has deleted other objects of the release, `helm rollback` brings them back";

/// Whether these annotations of a StatefulSet or its namespace allow the loss of the data.
pub(super) fn is_allowed(annotations: &BTreeMap<String, String>) -> bool {
    annotations.get(names::ALLOW_DELETION).is_some_and(|allow| allow == "true")
}

pub(super) fn check(
    set: &StatefulSet,
    namespace: &str,
    policy: &Policy,
    facts: &ClusterFacts,
    now: Timestamp,
) -> Result<(), Refusal> {
    if policy.cache || is_allowed(&set.annotations()) {
        return Ok(());
    }
    let name = set.name();
    let allow = || Advice { gitops: set.gitops(), namespace, set: name }.annotate_for_now(names::ALLOW_DELETION, "true");
    if deletes_claims(set, WHEN_DELETED) && facts.ledger_of(name)?.has_own_data() {
        let message = format!(
            "Kubernetes would delete the PVCs of StatefulSet {name} with its data. First set `{}.{WHEN_DELETED}` to Retain. If the data may \
             go, run {} instead. {WAY_BACK}",
            retention::POLICY.join("."),
            allow()
        );
        return Err(Refusal::Deny(Reason::DeletesData, message));
    }
    let around = facts.surroundings.as_ref().ok_or(Refusal::Ask(Question::Surroundings))?;
    let Some(successor) = empty_successor(name, around, now) else { return Ok(()) };
    let message = format!(
        "StatefulSet {name} has the data, and StatefulSet {successor}, which would take its place, has started empty. Go back to the previous \
         manifests, for example with `helm rollback`. If {successor} is a second database, or you have moved the data, first {}",
        Advice { gitops: set.gitops(), namespace, set: successor }.annotate(names::ALLOW_EMPTY_START, name)
    );
    Err(Refusal::Deny(Reason::EmptySuccessor, message))
}
