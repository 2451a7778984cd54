//! Finds a change of the pod template that the data cannot follow, such as a new major version of PostgreSQL or another data folder.
//!
//! A guarded update could not hold such a change back, because a drain would give a pod the new template.

mod templates;

use jiff::Timestamp;
use serde_json::Value;

use super::facts::ClusterFacts;
use super::json::Json;
use super::review::{Review, Verb};
use super::stateful_set::StatefulSet;
use crate::backup::LOAD;
use crate::gitops::Advice;
use crate::kubernetes::{self, image_tag};
use crate::ledger::{SideName, State};
use crate::policy::{Labels, Policy};
use crate::{exchange, names};
use templates::{Concern, Evidence, Templates};

/// What a request does to the data.
pub(super) enum DataChange {
    /// The data cannot follow. The message has none of the words for which a GitOps tool would delete the StatefulSet and create it again.
    Harms(String),
    /// The data may not fit, but the user has the last word.
    Doubtful(String),
    /// The ledger may have the database's own answer. This is the result without it.
    NeedsLedger(Option<Box<Self>>),
}

/// `None` if nothing speaks against the request.
pub(super) fn of(review: &Review<'_>, facts: &ClusterFacts, policy: &Policy, now: Timestamp) -> Option<DataChange> {
    let is_update = review.verb == Verb::Update && review.subresource.is_none();
    let (old, new) = (review.old_set().ok().filter(|_| is_update)??, review.set().ok()??);
    let part = |set: StatefulSet<'_>, field| set.at(&["spec", "template", "spec", field]).map(|json| json.text().to_owned());
    if ["containers", "volumes"].into_iter().all(|field| part(old, field) == part(new, field)) {
        return None;
    }
    let (old_template, new_template) = (template(old)?, template(new)?);
    let templates = Templates::of(&old_template, &new_template, policy);
    if templates.containers().any(|(_, after)| is_allowed(new, after)) {
        return None;
    }
    let change = judge(review, facts, policy, (old, new), &templates);
    let change = of_exchange(review, facts, now, &templates, change);
    // Most changes, such as those of the resources, cost no further request.
    let may_matter = ["image", "command", "args", "env", "envFrom", "workingDir", "volumeMounts"];
    let differ = |(before, after): (&Value, &Value)| may_matter.into_iter().any(|field| before.get(field) != after.get(field));
    let is_affected = change.is_some() || templates.containers().any(differ);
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
    let Some((exchange, Ok(Some(set)))) = exchange.map(|exchange| (exchange, review.parsed::<Value>("object"))) else {
        return change;
    };
    if exchange.admits(&set, now) {
        return None;
    }
    let (namespace, name) = (&review.namespace, kubernetes::name(&set));
    let is_set_aside = exchange.opened.is_some() && exchange.side_of(&set) == Some(exchange.side_on_volumes().other());
    if is_set_aside && exchange.target == SideName::New && templates.conflict() {
        return Some(DataChange::Harms(format!(
            "a migration has set the files of this release of StatefulSet {name} aside, so its pods stay as they are. To return to those \
             files, first run {}",
            exchange.command("undo", namespace)
        )));
    }
    match (change, exchange.side(exchange.target).layout_of(name).filter(|_| exchange.is_open())) {
        (Some(DataChange::Harms(_)), Some(awaited)) => Some(DataChange::Harms(format!(
            "{}, and admits only a StatefulSet {name} with {}. This one has {}: {}",
            exchange.progress(),
            awaited.layout,
            exchange::layout_text(&set, &awaited.container),
            exchange.advice(namespace)
        ))),
        (change, _) => change,
    }
}

fn judge(
    review: &Review<'_>,
    facts: &ClusterFacts,
    policy: &Policy,
    (old, new): (StatefulSet<'_>, StatefulSet<'_>),
    templates: &Templates<'_>,
) -> Option<DataChange> {
    // The ledger may be that of an earlier StatefulSet with this name.
    let ledger = facts.ledger.as_deref().filter(|ledger| ledger.set_uid == old.uid());
    if ledger.is_some_and(|ledger| ledger.data.is_volatile) {
        return None;
    }
    let current = old.current_revision().filter(|_| old.is_rolling_out());
    let evidence = Evidence {
        policy,
        answer: ledger.and_then(|ledger| ledger.inspection.server.as_ref()),
        has_only_replicas: ledger.is_some_and(|ledger| ledger.data.has_only_replicas),
        revisions: facts.revisions.as_deref().unwrap_or_default(),
        before_rollout: current.as_deref(),
    };
    let (objection, container) = match templates.concern(&evidence)? {
        Concern::Doubt(doubt) => return Some(DataChange::Doubtful(format!("not checked: {doubt}"))),
        Concern::Objection(objection, container) => (objection, container),
    };
    // The stored template may itself be the mistake, for example in a new StatefulSet on old volumes.
    if old.replicas() > 0 && old.ready_replicas() == 0 && !old.is_rolling_out() {
        let objection = objection.to_string();
        return Some(DataChange::Doubtful(format!("allowed, because no pod is ready, but {}", objection.split(". ").next()?)));
    }
    let (set, gitops) = (&new.name(), new.gitops());
    let allow = Advice { gitops, namespace: &review.namespace, set }.annotate(names::ALLOW_DATA_CHANGE, image_tag(container));
    let revert = if gitops.is_some() { " Revert the change in Git." } else { "" };
    Some(DataChange::Harms(format!(
        "the data of StatefulSet {set} cannot follow this change, so its pods stay as they are: {objection}.{revert} If you have prepared \
         the data, for example with an init container, first {allow}"
    )))
}

/// Whether the StatefulSet or its pod template has the annotation for the image of this container.
pub(super) fn is_allowed(set: StatefulSet<'_>, container: &Value) -> bool {
    let allows = |all: Option<Json<'_>>| all.value_of(names::ALLOW_DATA_CHANGE).is_some_and(|tag| tag == image_tag(container));
    allows(set.annotations()) || allows(set.pod_annotations())
}

fn template(set: StatefulSet<'_>) -> Option<Value> {
    serde_json::from_str(set.template()?.text()).ok()
}
