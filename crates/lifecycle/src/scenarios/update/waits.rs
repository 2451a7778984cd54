//! Why no pod may be updated now.

use guardian_ledger::GivenUp;
use guardian_ledger::names::UPDATE;
use guardian_policy::window::Waits;
use guardian_policy::{Update, reason};

use super::health::{self, effect, recovers};
use super::order::due;
use super::prepare::LAPSE;
use crate::driver::effect::Effect;
use crate::driver::view::{Next, View, later};
use crate::observed::Pod;

/// Why no pod may be updated now, although nothing is wrong with the others. A repair needs no window and no approval.
pub(super) fn withheld(view: &View<'_>, settings: &Update, repairs: bool) -> Option<Next> {
    let (namespace, set, latest) = (&view.observed.namespace, &view.observed.set.name, view.observed.set.revision.as_ref());
    let hold = |until, why: String| Some(Next::Hold { until, reason: reason::WaitReason::UpdateWaits, why });
    if let Some(given_up) = given_up(view) {
        return Some(stopped(view, given_up));
    }
    let said = view.ledger.update.as_ref();
    if said.is_some_and(|said| said.paused) {
        return hold(None, format!("the update is paused: `guardian update resume -n {namespace} {set}` continues it"));
    }
    if said.and_then(|said| said.approved.as_ref()).is_some_and(|approved| Some(approved) == latest) {
        return None;
    }
    let (on_delete, at_once) = (view.observed.set.on_delete, Waits::command(namespace, set));
    match settings.waits(on_delete, view.now).filter(|_| !repairs || on_delete)? {
        Waits::Approval => hold(None, format!("the update waits for approval: {at_once}")),
        Waits::Window(opens) => {
            hold(Some(opens), format!("the update waits for its window, which opens at {opens}; to begin at once: {at_once}"))
        }
    }
}

/// Why a pod that works has to stay for the moment: others are not back, or a PodDisruptionBudget protects it.
pub(super) fn for_others(view: &View<'_>, (ordinal, pod): (u32, &Pod)) -> Option<Next> {
    let lapse = |pod: &Pod| health::lapse(view, pod).or_else(|| effect(view, pod));
    if let Some(until) = view.observed.staying().filter_map(|(_, pod)| lapse(pod)).max() {
        return Some(Next::Wait { until });
    }
    let namespace = &view.observed.namespace;
    if let Some((other, until)) = due(view).find_map(|(_, other)| Some((&other.name, recovers(view, other)?))) {
        let why = format!(
            "the update waits for pod {other}, which runs but is not ready: it may be recovering, and is replaced at {until} \
             if it is still not ready. To replace it now: `kubectl delete pod -n {namespace} {other}`"
        );
        return Some(Next::Hold { until: Some(until), reason: reason::WaitReason::UpdateWaits, why });
    }
    if let Some(other) = health::missing(view) {
        let why = format!("the update of pod {} waits for {other}", pod.name);
        return Some(Next::hold(reason::WaitReason::Quorum, why));
    }
    for_budget(view, (ordinal, pod))
}

/// Why the API server would refuse to evict the pod. So `beforeUpdate` does not run in vain.
pub(super) fn for_budget(view: &View<'_>, (ordinal, pod): (u32, &Pod)) -> Option<Next> {
    let mut budgets = view.observed.budgets.iter().filter(|budget| budget.selects(ordinal, pod));
    let budget = budgets.find(|budget| budget.full_since.is_some())?;
    let since = budget.full_since?;
    // It takes a moment to notice that the pod before is back.
    let until = later(since, LAPSE);
    if view.now < until {
        return Some(Next::Wait { until });
    }
    let why = format!(
        "the update of pod {} waits for PodDisruptionBudget {}, which has permitted no eviction since {since}",
        pod.name, budget.name
    );
    Some(Next::hold(reason::WaitReason::Budget, why))
}

/// The webhook adds the partition with the next change of any field.
pub(super) fn without_partition(view: &View<'_>) -> Next {
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    let remedy = match view.observed.set.gitops {
        Some(_) => "commit `rollingUpdate: {partition: 0}` to Git".to_owned(),
        None => format!(
            "`kubectl patch -n {namespace} sts {set} --type merge -p \
             '{{\"spec\":{{\"updateStrategy\":{{\"rollingUpdate\":{{\"partition\":0}}}}}}}}'` fixes that"
        ),
    };
    let why = format!(
        "StatefulSet {set} has no `updateStrategy.rollingUpdate`, so Kubernetes would recreate pods from the old template: {remedy}"
    );
    Next::hold(reason::WaitReason::UpdateStopped, why)
}

/// Stops the update to the present revision.
pub(super) fn stops(view: &View<'_>, why: String, unknown: bool, before_replacement: bool) -> Effect {
    match view.gives_up(unknown, why, view.observed.set.revision.clone()) {
        Effect::GivesUp(given_up) => Effect::GivesUp(GivenUp { before_replacement, ..given_up }),
        other => other,
    }
}

pub(super) fn stopped(view: &View<'_>, given_up: &GivenUp) -> Next {
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    let why = format!(
        "the update has stopped ({}): `guardian update resume -n {namespace} {set}` continues it. Otherwise, {}",
        given_up.why,
        view.observed.advice().roll_back()
    );
    Next::hold(reason::WaitReason::UpdateStopped, why)
}

/// The hook that has stopped the update to this revision. Another revision of the template or of the policy is a new chance.
pub(super) fn given_up<'v>(view: &View<'v>) -> Option<&'v GivenUp> {
    let is_same = |given_up: &GivenUp| view.policy.is_some_and(|policy| policy.revision == given_up.revision);
    view.ledger.given_up.get(UPDATE).filter(|given_up| given_up.about == view.observed.set.revision && is_same(given_up))
}
