//! Finds a change of the pod template that the data cannot follow, such as a new major version of PostgreSQL or another data folder.
//!
//! A guarded update could not hold such a change back, because a drain would give a pod the new template.

mod templates;

use crate::stateful_set;
use crate::stateful_set::template_of;
use guardian_ledger::backup_steps::BACKUP;
use guardian_ledger::{SideName, State};
use guardian_objects::gitops::Advice;
use guardian_objects::{PodTemplate, names};
use guardian_policy::Policy;
use guardian_policy::tasks::LOAD;
use jiff::Timestamp;
use templates::{Concern, Evidence, Templates};

use super::allowance::Allowance;
use super::facts::ClusterFacts;
use super::review::{Review, Verb};
use crate::layout::{admits, side_of};
use guardian_objects::StatefulSet;

/// What a request does to the data.
pub(super) enum DataChange {
    /// The data cannot follow. The message has none of the words for which a GitOps tool would delete the StatefulSet and create it again.
    Harms(String),
    /// The data may not fit, or has no way back. The user gets these warnings, and has the last word.
    Risky(Vec<String>),
    /// The ledger may have the database's own answer. This is the result without it.
    NeedsLedger(Option<Box<Self>>),
}

/// `None` if nothing speaks against the request.
pub(super) fn of(review: &Review<'_>, facts: &ClusterFacts, policy: &Policy, now: Timestamp) -> Option<DataChange> {
    if review.verb != Verb::Update || review.subresource.is_some() {
        return None;
    }
    let old = review.old_set().ok()??;
    let new = review.set().ok()??;
    if old.pod_spec().containers() == new.pod_spec().containers() && old.pod_spec().volumes() == new.pod_spec().volumes() {
        return None;
    }
    let old_template = template(old)?;
    let new_template = template(new)?;
    let templates = Templates::of(&old_template, &new_template, policy);
    let allowance = Allowance::of_change(old, new);
    let is_allowed = templates.containers().any(|(_, after)| allowance.allows(after.image_tag()));
    let change = if is_allowed { None } else { judge(review, facts, policy, (old, new), &templates) };
    let change = of_exchange(review, facts, now, &templates, change);
    // Most changes, such as those of the resources, cost no further request.
    let is_affected = change.is_some() || templates.containers().any(|(before, after)| !before.starts_like(after));
    if facts.ledger.is_none() && (policy.inspect.is_some() || policy.tasks.contains_key(LOAD)) && is_affected {
        return Some(DataChange::NeedsLedger(change.map(Box::new)));
    }
    change
}

/// Admits the release for which a migration waits, and refuses the one whose files it has set aside.
fn of_exchange(
    review: &Review<'_>,
    facts: &ClusterFacts,
    now: Timestamp,
    templates: &Templates<'_>,
    change: Option<DataChange>,
) -> Option<DataChange> {
    let exchange = facts.ledger.as_deref().and_then(State::exchange).filter(|exchange| exchange.kind().changes_release());
    let Some(exchange) = exchange else { return change };
    let Ok(Some(set)) = review.set() else { return change };
    if admits(exchange, set, now) {
        return None;
    }
    let namespace = &review.namespace;
    let name = set.name();
    let is_set_aside = exchange.opened.is_some() && side_of(exchange, set) == Some(exchange.side_on_volumes().other());
    if is_set_aside && exchange.target == SideName::New && templates.conflict() {
        return Some(DataChange::Harms(format!(
            "a migration has set the files of this release of StatefulSet {name} aside, so its pods stay as they are. To return to those \
             files, first run {}",
            exchange.command("undo", namespace)
        )));
    }
    match (change, exchange.side(exchange.target).layout_of(name)) {
        (Some(DataChange::Harms(_)), Some(awaited)) if exchange.is_open() => Some(DataChange::Harms(format!(
            "{}, and admits only a StatefulSet {name} with {}. This one has {}: {}",
            exchange.progress(),
            awaited.layout,
            crate::layout::layout_text(set, &awaited.container),
            exchange.advice(namespace)
        ))),
        (change, _) => change,
    }
}

fn judge(
    review: &Review<'_>,
    facts: &ClusterFacts,
    policy: &Policy,
    (old, new): (&StatefulSet, &StatefulSet),
    templates: &Templates<'_>,
) -> Option<DataChange> {
    // The ledger may be that of an earlier StatefulSet with this name.
    let ledger = facts.ledger.as_deref().filter(|ledger| ledger.set_uid == old.uid());
    if ledger.is_some_and(|ledger| ledger.data.is_volatile) {
        return None;
    }
    let current = Some(old.current_revision()).filter(|current| !current.is_empty() && stateful_set::is_rolling_out(old));
    let evidence = Evidence {
        policy,
        answer: ledger.and_then(|ledger| ledger.inspection.server.as_ref()),
        has_only_replicas: ledger.is_some_and(|ledger| ledger.data.has_only_replicas),
        revisions: facts.revisions.as_deref().unwrap_or_default(),
        before_rollout: current,
    };
    let one_way = || {
        let one_way = templates.one_way(evidence.answer).filter(|_| !policy.cache && !evidence.has_only_replicas)?;
        Some(format!("{one_way}. {}", last_backup(ledger)))
    };
    let (objection, container) = match templates.concern(&evidence) {
        None => return one_way().map(|warning| DataChange::Risky(vec![warning])),
        Some(Concern::Doubt(doubt)) => {
            return Some(DataChange::Risky([format!("not checked: {doubt}")].into_iter().chain(one_way()).collect()));
        }
        Some(Concern::Objection(objection, container)) => (objection, container),
    };
    // The stored template may itself be the mistake, for example in a new StatefulSet on old volumes.
    if old.replicas() > 0 && old.ready_replicas() == 0 && !stateful_set::is_rolling_out(old) {
        let objection = objection.to_string();
        return Some(DataChange::Risky(vec![format!("allowed, because no pod is ready, but {}", objection.split(". ").next()?)]));
    }
    let set = new.name();
    let gitops = new.gitops();
    let value = Allowance::of_change(old, new).next_value(container.image_tag());
    let allow = Advice { gitops, namespace: &review.namespace, set }.annotate(names::ALLOW_DATA_CHANGE, &value);
    let revert = if gitops.is_some() { " Revert the change in Git." } else { "" };
    Some(DataChange::Harms(format!(
        "the data of StatefulSet {set} cannot follow this change, so its pods stay as they are: {objection}.{revert} If you have prepared \
         the data, for example with an init container, first {allow}"
    )))
}

fn last_backup(ledger: Option<&State>) -> String {
    let stored = ledger.and_then(|ledger| ledger.content.last_good.as_ref());
    // The CronJobs of an earlier release record no ID.
    let succeeded = ledger.and_then(|ledger| ledger.backups.get(BACKUP)?.succeeded);
    match (stored, succeeded) {
        (Some(backup), _) => format!("The last backup is {} of {:.0}", backup.id, backup.time),
        (None, Some(time)) => format!("The last backup is of {time:.0}"),
        (None, None) => "The guardian knows no backup".to_owned(),
    }
}

fn template(set: &StatefulSet) -> Option<PodTemplate> {
    template_of(set).cloned().map(PodTemplate::from_json)
}
