//! The PodDisruptionBudget of a StatefulSet (`protect.disruptionBudget`), derived from the quorum in its policy.
//!
//! It always permits one disruption, or no node could ever be drained. The API server refuses every eviction of a pod that two budgets select, so
//! this one selects only the pods that no other budget does. If that cannot be said in a selector, the guardian has no budget of its own.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::names;
use guardian_policy::{Policy, Quorum, Requirement, reason};
use jiff::SignedDuration;

use crate::driver::view::{Decision, View, later};
use crate::observed::around::{Budget, BudgetChange, Limit};
use crate::observed::{Observed, Pod};

const NAME: &str = "disruptionBudget";

/// How long a budget may permit nothing before it counts as an obstacle for a drain: that long, the previous pod may need to come back.
const PATIENCE: SignedDuration = SignedDuration::from_secs(60);
/// How often a budget that permits nothing is compared with the nodes: no event reports that a node has been cordoned.
const LOOK: SignedDuration = SignedDuration::from_secs(15);

/// How many pods must stay ready. Below three replicas it is at most one less than there are, or nothing could ever be done.
pub fn quorum(policy: Option<&Policy>, observed: &Observed) -> usize {
    let replicas = observed.set.ordinals.len();
    let asked = policy.and_then(|policy| policy.protect.quorum).unwrap_or(Quorum::Majority);
    let asked = usize::try_from(asked.of(u64::try_from(replicas).unwrap_or(u64::MAX))).unwrap_or(usize::MAX);
    if replicas < 3 { asked.min(replicas.saturating_sub(1)) } else { asked }
}

/// Name of the budget of a set.
#[must_use]
pub fn budget_name(set: &str) -> String {
    format!("guardian-{set}")
}

/// Determines what has to change so that the StatefulSet has the budget that its policy wants, and which budgets block evictions.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let observed = view.observed;
    let is_wanted = view.policy.is_some_and(|policy| policy.protect.disruption_budget);
    let ours = observed.budgets.iter().find(|budget| budget.is_ours);
    let others: Vec<&Budget> = observed.budgets.iter().filter(|budget| !budget.is_ours).collect();
    let limit = limit(observed, view.policy, &others).filter(|_| is_wanted);
    decision.upkeep.budget = match (limit, ours) {
        (None, ours) => ours.cloned().map(BudgetChange::Remove),
        (Some(limit), None) => Some(BudgetChange::Make(limit)),
        (Some(limit), Some(ours))
            if !ours.is_orphan && ours.max_unavailable == Some(limit.max_unavailable) && ours.part == limit.part =>
        {
            None
        }
        (Some(limit), Some(ours)) => Some(BudgetChange::Set(ours.clone(), limit)),
    };
    if let Some(other) = others.iter().find(|other| is_wanted && negated(&other.part).is_none()) {
        let why = format!(
            "PodDisruptionBudget {} also selects pods of the StatefulSet. Pods with two budgets cannot be evicted, so the guardian has \
             none here: whatever {} does not select or limit is not protected",
            other.name, other.name
        );
        decision.hold(NAME, reason::WaitReason::OtherBudget, why);
    }
    if view.policy.is_some() {
        report_obstacles(view, &others, decision);
    }
}

/// The guardian's budget beside these others. `None` if no selector leaves out exactly what they select.
fn limit(observed: &Observed, policy: Option<&Policy>, others: &[&Budget]) -> Option<Limit> {
    let part = others.iter().map(|other| negated(&other.part)).collect::<Option<BTreeSet<_>>>()?.into_iter().collect();
    // As long as they are ready, the pods of other budgets count for the quorum.
    let elsewhere =
        observed.pods.iter().filter(|(ordinal, pod)| pod.ready && others.iter().any(|other| other.selects(**ordinal, pod)));
    let replicas = observed.set.ordinals.len();
    let most = replicas.saturating_sub(quorum(policy, observed)).max(1) + elsewhere.count();
    Some(Limit { max_unavailable: u64::try_from(most).unwrap_or(u64::MAX), part })
}

/// The condition that selects all other pods, if one does.
fn negated(part: &[Requirement]) -> Option<Requirement> {
    match part {
        [requirement] => Some(requirement.clone().negated()),
        _ => None,
    }
}

/// Reports pods that cannot be evicted: those with two budgets, and those on a cordoned node whose budget permits nothing.
fn report_obstacles(view: &View<'_>, others: &[&Budget], decision: &mut Decision) {
    for (ordinal, pod) in view.observed.staying().filter(|(_, pod)| !pod.terminating()) {
        let mut selecting = others.iter().filter(|other| other.selects(ordinal, pod));
        if let (Some(one), Some(two)) = (selecting.next(), selecting.next()) {
            let why = format!(
                "the PodDisruptionBudgets {} and {} both select pod {}, so the API server refuses to evict it, whatever they permit: \
                 delete one of them, or change its selector",
                one.name, two.name, pod.name
            );
            return decision.hold(NAME, reason::WaitReason::TwoBudgets, why);
        }
    }
    for budget in &view.observed.budgets {
        let Some(since) = budget.full_since else { continue };
        let late = later(since, PATIENCE);
        decision.look_again(if view.now < late { late } else { later(view.now, LOOK) });
        let waits = |(ordinal, pod): &(u32, &Pod)| {
            let is_cordoned = pod.node.as_ref().is_some_and(|node| node.cordoned);
            is_cordoned && pod.serves() && budget.selects(*ordinal, pod)
        };
        let Some((_, pod)) = view.observed.staying().find(waits).filter(|_| view.now >= late) else { continue };
        let node = pod.node.as_ref().map(|node| node.name.as_str()).unwrap_or_default();
        let why = format!(
            "pod {} cannot be evicted from node {node}, which is cordoned: PodDisruptionBudget {} has permitted no eviction since {since}",
            pod.name, budget.name
        );
        decision.hold(NAME, reason::WaitReason::Budget, why);
    }
}

impl Budget {
    /// Whether it selects this pod of the StatefulSet.
    pub fn selects(&self, ordinal: u32, pod: &Pod) -> bool {
        let labels = [
            ("statefulset.kubernetes.io/pod-name", Some(pod.name.clone())),
            ("apps.kubernetes.io/pod-index", Some(ordinal.to_string())),
            ("controller-revision-hash", Some(pod.revision.clone())),
            (names::ROLE, pod.role.clone()),
            (names::SERVING, pod.serving.map(|serving| serving.to_string())),
        ];
        let labels: BTreeMap<String, String> =
            labels.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
        self.part.iter().all(|requirement| requirement.holds(&labels))
    }
}

#[cfg(test)]
mod tests;
