//! Refuses a policy that the CronJobs of a database's backups could not read. They keep their image when the guardian is upgraded.

use std::sync::Arc;

use guardian_policy::{Policy, is_readable_by_0_4};

use super::facts::ClusterFacts;
use super::review::ConfigMap;
use super::verdict::{Question, Reason, Verdict};

/// The denial of a valid policy that is created, or replaces the policy `old`.
pub(super) fn denial(
    policy: &Policy,
    namespace: &str,
    map: &ConfigMap,
    old: Option<&ConfigMap>,
    facts: &ClusterFacts,
) -> Option<Verdict> {
    // If the CronJobs cannot read the stored policy either, a refusal would mend nothing.
    if is_readable_by_0_4(&map.data) || old.is_some_and(|old| !is_readable_by_0_4(&old.data)) {
        return None;
    }
    let name = &policy.name;
    let Some(sets) = &facts.sets_with_old_cron_jobs else {
        let message = format!("whether the backups can read policy {name} could not be checked in time: try again");
        return Some(Verdict { question: Some(Question::OldCronJobs), ..Verdict::deny(Reason::NotAnswered, 503, message) });
    };
    let others = facts.policies.get(namespace).into_iter().flatten().filter(|(other, _)| *other != name);
    let policies: Vec<&Policy> = others.map(|(_, other)| Arc::as_ref(other)).chain([policy]).collect();
    let (set, _) = sets.iter().find(|(set, stored)| {
        let chosen = Policy::choose(policies.iter().copied(), set, &stored.labels, &stored.annotations);
        chosen.is_some_and(|(chosen, _)| chosen.name == *name)
    })?;
    let message = format!(
        "the backups of StatefulSet {set} would fail, because an older guardian runs in their CronJobs, and cannot read policy {name} \
         in this form. First repeat `guardian backup schedule -n {namespace} {set}` with the flags that you gave it, and apply its output"
    );
    Some(Verdict::deny(Reason::BackupsCannotRead, 403, message))
}
