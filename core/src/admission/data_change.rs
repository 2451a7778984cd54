//! Finds a change of the pod template that the data cannot follow, such as a new major version of PostgreSQL or another data folder.
//!
//! A guarded update could not hold such a change back, because a drain would give a pod the new template.

use jiff::Timestamp;
use serde_json::Value;

use super::facts::{ClusterFacts, Revision};
use super::json::Json;
use super::review::{Review, Verb};
use super::stateful_set::StatefulSet;
use crate::backup::LOAD;
use crate::gitops::Advice;
use crate::kubernetes::{self, image_tag};
use crate::ledger::{SideName, State};
use crate::policy::{Labels, Policy};
use crate::recognition::{Objection, StoredData, Transition};
use crate::{exchange, names};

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
    let (before, after) = (StoredData::of(&old_template)?, StoredData::of(&new_template)?);
    if is_allowed(new, after.container) {
        return None;
    }
    let change = judge(review, facts, policy, (old, new), (&before, &after));
    let change = of_exchange(review, facts, now, (&before, &after), change);
    // Most changes, such as those of the resources, cost no further request.
    let may_matter = ["image", "command", "args", "env", "envFrom", "workingDir", "volumeMounts"];
    let is_affected = may_matter.into_iter().any(|field| before.container.get(field) != after.container.get(field));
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
    (before, after): (&StoredData<'_>, &StoredData<'_>),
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
    if is_set_aside && exchange.target == SideName::New && Transition::of(before, after, None).objection().is_some() {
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
    (before, after): (&StoredData<'_>, &StoredData<'_>),
) -> Option<DataChange> {
    // The ledger may be that of an earlier StatefulSet with this name.
    let ledger = facts.ledger.as_deref().filter(|ledger| ledger.set_uid == old.uid());
    let transition = Transition::of(before, after, ledger.and_then(|ledger| ledger.inspection.server.as_ref()));
    if ledger.is_some_and(|ledger| ledger.data.is_volatile) {
        return None;
    }
    let has_only_replicas = ledger.is_some_and(|ledger| ledger.data.has_only_replicas);
    // A cache may start empty, and a replica copies the data again.
    let is_harmless = |objection: &Objection| match objection {
        Objection::Moves { .. } => policy.cache,
        Objection::Switch { .. } | Objection::File { .. } => policy.cache || has_only_replicas,
        _ => false,
    };
    let Some(objection) = transition.objection().filter(|objection| !is_harmless(objection)) else {
        return transition.doubt().map(|doubt| DataChange::Doubtful(format!("not checked: {doubt}")));
    };
    if facts.revisions.as_deref().is_some_and(|all| is_return(all, old, before, after)) && !objection.is_answer() {
        return None;
    }
    // The stored template may itself be the mistake, for example in a new StatefulSet on old volumes.
    if old.replicas() > 0 && old.ready_replicas() == 0 && !old.is_rolling_out() {
        let objection = objection.to_string();
        return Some(DataChange::Doubtful(format!("allowed, because no pod is ready, but {}", objection.split(". ").next()?)));
    }
    let (set, gitops) = (&new.name(), new.gitops());
    let allow =
        Advice { gitops, namespace: &review.namespace, set }.annotate(names::ALLOW_DATA_CHANGE, image_tag(after.container));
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

/// Whether the new template fits what last ran on its data: the revision before an unfinished rollout, or the last one in a folder that was left since.
fn is_return(revisions: &[Revision], old: StatefulSet<'_>, before: &StoredData<'_>, after: &StoredData<'_>) -> bool {
    let all = || revisions.iter().filter_map(|revision| Some((revision.name.as_str(), StoredData::of(&revision.template)?)));
    let fits = |last: &StoredData<'_>| Transition::of(last, after, None).objection().is_none();
    let current = old.current_revision().filter(|_| old.is_rolling_out());
    if let Some((_, last)) = all().find(|(name, _)| Some(*name) == current.as_deref())
        && fits(&last)
    {
        return true;
    }
    // Only a folder that was used before the present one counts, so that going back does not allow going forth again.
    let earlier = all().map(|(_, data)| data).take_while(|data| data.is_moved_by(before));
    earlier.filter(|data| !data.is_moved_by(after)).last().is_some_and(|last| fits(&last))
}
