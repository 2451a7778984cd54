//! How a new policy selects its StatefulSet, and names the others of the same database.

use guardian_objects::{DisruptionBudget, names};
use guardian_policy::Selector;
use serde::Serialize;
use serde_json::{Value, json};
use serde_saphyr::{FlowMap, FlowSeq};

use super::Objects;

/// The keys of a policy that say for which StatefulSet it is.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Selection<'v> {
    #[serde(skip_serializing_if = "Option::is_none")]
    stateful_sets: Option<FlowSeq<[&'v str; 1]>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    selector: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<FlowMap<Value>>,
}

impl<'v> Selection<'v> {
    /// Labels would also select what a chart adds later. Only the policy for an example has them, because it is meant to be adapted.
    pub(super) fn of(objects: &Objects<'v>) -> Self {
        Self {
            stateful_sets: (!objects.is_example).then(|| FlowSeq([objects.set.name()])),
            selector: objects.is_example.then(|| json!({"matchLabels": objects.set.labels()})),
            group: objects.group().first().map(|name| FlowMap(json!({"name": name.replace('.', "-")}))),
        }
    }
}

impl<'v> Objects<'v> {
    /// The StatefulSets that are one database with this one, including itself.
    pub(super) fn group(&self) -> Vec<&'v str> {
        guardian_recognition::group(self.set, &self.all)
    }

    /// Sentences about the objects around the StatefulSet.
    pub(super) fn remarks(&self) -> Vec<String> {
        let others: Vec<&str> = self.group().into_iter().filter(|other| *other != self.set.name()).collect();
        let group = (!others.is_empty()).then(|| {
            format!(
                "It is one database with {}. Updates and drains take one pod at a time of all whose policy has this `group`.",
                others.join(", ")
            )
        });
        let pods = self.set.pod_labels();
        let is_own_budget = |budget: &&DisruptionBudget| {
            let selector = budget.selector().and_then(Selector::read);
            budget.label(names::BUDGET).is_none() && selector.is_some_and(|selector| selector.matches(&pods))
        };
        let mut budgets = self.all.iter().filter_map(|object| object.as_kind());
        let budget = budgets.find(is_own_budget).map(|budget| {
            format!(
                "Your PodDisruptionBudget {} stays, and the guardian adds none. It should let one pod go at a time.",
                budget.name()
            )
        });
        group.into_iter().chain(budget).collect()
    }
}
