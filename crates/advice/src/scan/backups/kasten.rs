//! Whether a Policy of Kasten stores the volumes of a database.

use guardian_objects::{LabelSelector, Object, Requirement};
use guardian_policy::Selector;
use serde_json::Value;

use super::foreign::{field, has, is_on, list, text};
use crate::scan::storage::{DataClaim, Storage};
use crate::scan::subject::fits_pattern;
use crate::scan::workload::Workload;

/// In a selector, this key stands for the name of a namespace.
const NAMESPACE: &str = "k10.kasten.io/appNamespace";

pub(super) fn takes(policy: &Object, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let is_scheduled = match text(policy, "/spec/frequency") {
        "" => has(policy, "/spec/presetRef"),
        frequency => frequency != "@onDemand",
    };
    let runs = is_scheduled && !is_on(policy, "/spec/paused") && text(policy, "/status/validation") != "Failed";
    let mut backups = list(policy, "/spec/actions").iter().filter(|action| text(*action, "/action") == "backup");
    runs && selects(field(policy, "/spec/selector"), member)
        && backups
            .any(|action| storage.each_has(|claim| passes_filters(action, claim) && !claim.is_folder_of_node(member.inventory)))
}

/// A selector names namespaces, or the labels of workloads.
fn selects(selector: &LabelSelector, member: &Workload<'_>) -> bool {
    let expressions = selector.match_expressions().iter().filter(|expression| expression.key() == NAMESPACE);
    let of_expression = |expression: &Requirement| {
        let is_listed = expression.values().into_iter().any(|name| fits_pattern(name, member.namespace));
        is_listed == (expression.operator() == "In")
    };
    let of_label = selector.match_labels().remove(NAMESPACE).map(|name| fits_pattern(&name, member.namespace));
    let is_empty = selector.match_expressions().is_empty() && selector.match_labels().is_empty();
    let rest = Selector::read(selector).map(|rest| rest.without(&[NAMESPACE]));
    !is_empty
        && expressions.map(of_expression).chain(of_label).all(|holds| holds)
        && rest.is_some_and(|rest| rest.matches(&member.set.labels()))
}

fn passes_filters(action: &Value, claim: &DataClaim<'_>) -> bool {
    let means_claim = |filter: &Value| {
        let says = |field: &str, value: &str| ["", value].contains(&text(filter, field));
        // A filter has the fields of a selector beside its own.
        let selector = Selector::read(LabelSelector::from_json_ref(filter)).unwrap_or_default();
        says("/group", "")
            && says("/resource", "persistentvolumeclaims")
            && says("/name", &claim.name)
            && selector.matches(&claim.labels)
    };
    let included = list(action, "/backupParameters/filters/includeResources");
    (included.is_empty() || included.iter().any(means_claim))
        && !list(action, "/backupParameters/filters/excludeResources").iter().any(means_claim)
}
