//! How many pods may be unavailable: PodDisruptionBudgets, quorum, replicas, update strategy.

use guardian_objects::quantity::counted;
use guardian_objects::{DisruptionBudget, Texts, names, share};
use guardian_policy::{Policy, Quorum, Selector};
use serde_json::Value;

use super::objects::{Breach, Guarded, Subject};
use super::rule::{
    BELOW_MIN_REPLICAS, BUDGET_ALLOWS_NOTHING, LEAVE_BELOW_QUORUM, OWN_BUDGET_STAYS, QUORUM_IMPOSSIBLE, QUORUM_WITHOUT_ROOM,
    TWO_BUDGETS, UPDATE_STRATEGY_SHADOWED,
};

/// Finds the budgets and quorums that leave no pod free to go.
pub fn check(set: &Guarded<'_>) -> Vec<Breach> {
    let mut findings = budgets(set);
    let Some(policy) = set.policy else { return findings };
    findings.extend(quorum(set, policy));
    findings.extend(min_replicas(set, policy));
    findings.extend(leave(set, policy));
    findings.extend(update(set, policy));
    findings
}

fn budgets(set: &Guarded<'_>) -> Vec<Breach> {
    let labels = set.pod_labels();
    // The guardian removes its own beside another one.
    let is_ours = |budget: &DisruptionBudget| budget.label_as_written(names::BUDGET).is_some();
    let selecting: Vec<_> = set.budgets().filter(|(_, budget)| !is_ours(budget) && selects(budget, &labels)).collect();
    let mut findings = Vec::new();
    for (at, budget) in &selecting {
        if allows_nothing(budget, set.replicas()).is_none() {
            continue;
        }
        // It may select the pods of several StatefulSets.
        let selected = set.neighbours().filter(|set| selects(budget, &set.pod_labels()));
        let replicas = selected.map(|set| set.replicas()).sum();
        if let Some((field, value)) = allows_nothing(budget, replicas) {
            let message = format!(
                "PodDisruptionBudget {} allows no disruption of StatefulSet {}: {field} is {value}, with {}",
                budget.name(),
                set.name,
                counted(replicas, "replica"),
            );
            findings.push(BUDGET_ALLOWS_NOTHING.finding(Subject::Budget(*at), &["spec", field], message));
        }
    }
    if let [(_, own)] = selecting[..]
        && set.policy.is_some_and(|policy| policy.protect.disruption_budget && policy.unadapted_origin().is_none())
    {
        let message = format!("PodDisruptionBudget {} already selects the pods of StatefulSet {}", own.name(), set.name);
        findings.push(set.find(OWN_BUDGET_STAYS, &["spec", "template", "metadata", "labels"], message));
    }
    if selecting.len() > 1 {
        let names: Vec<&str> = selecting.iter().map(|(_, budget)| budget.name()).collect();
        let message =
            format!("the pods of StatefulSet {} are selected by the PodDisruptionBudgets {}", set.name, names.join(", "));
        findings.push(set.find(TWO_BUDGETS, &["spec", "template", "metadata", "labels"], message));
    }
    findings
}

/// Whether a PodDisruptionBudget selects pods with these labels. An empty selector selects all, a missing one none (`policy/v1`).
pub fn selects(budget: &DisruptionBudget, labels: &Texts) -> bool {
    budget.selector().and_then(Selector::read).is_some_and(|selector| selector.matches(labels))
}

/// The field that allows no disruption, and its value.
pub fn allows_nothing(budget: &DisruptionBudget, replicas: u64) -> Option<(&'static str, String)> {
    // Without pods, there is nothing to disrupt.
    if replicas == 0 {
        return None;
    }
    let shown = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    if let Some(most) = budget.max_unavailable() {
        return (share(most, replicas)? == 0).then(|| ("maxUnavailable", shown(most)));
    }
    let least = budget.min_available()?;
    (share(least, replicas)? >= replicas).then(|| ("minAvailable", shown(least)))
}

fn quorum(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let replicas = set.replicas();
    let quorum = policy.protect.quorum?.of(replicas);
    let rule = match quorum {
        // Then one pod may always go.
        _ if replicas < 3 => return None,
        more if more > replicas => QUORUM_IMPOSSIBLE,
        all if all == replicas => QUORUM_WITHOUT_ROOM,
        _ => return None,
    };
    let message = format!(
        "policy {} requires a quorum of {quorum} ready pods of StatefulSet {}, which has {replicas} replicas",
        policy.name, set.name
    );
    Some(set.find(rule, &["spec", "replicas"], message))
}

fn min_replicas(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let (min, replicas) = (u64::from(policy.protect.min_replicas?), set.replicas());
    (replicas < min).then(|| {
        let message = format!(
            "StatefulSet {} has {}, but policy {} requires at least {min}",
            set.name,
            counted(replicas, "replica"),
            policy.name
        );
        set.find(BELOW_MIN_REPLICAS, &["spec", "replicas"], message)
    })
}

fn leave(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    policy.hooks.leave.as_ref()?;
    let Some(Quorum::Number(quorum)) = policy.protect.quorum else { return None };
    let min = policy.protect.min_replicas.unwrap_or(1);
    // Then other rules say what is wrong.
    let is_possible = u64::from(quorum) < set.replicas();
    (is_possible && min < quorum).then(|| {
        let message = format!(
            "policy {} requires a quorum of {quorum} ready pods, but lets StatefulSet {} be scaled in to {min}, after its members have left",
            policy.name, set.name
        );
        set.find(LEAVE_BELOW_QUORUM, &["spec", "replicas"], message)
    })
}

fn update(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    policy.update.as_ref()?;
    let partition = set.set.partition_as_written()?.as_u64().filter(|partition| *partition > 0)?;
    let message = format!(
        "StatefulSet {} has the partition {partition}, so policy {} does not update its first pods",
        set.name, policy.name
    );
    Some(set.find(UPDATE_STRATEGY_SHADOWED, &["spec", "updateStrategy"], message))
}
