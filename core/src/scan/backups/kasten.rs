//! Whether a Policy of Kasten stores the volumes of a database.

use serde_json::Value;

use crate::kubernetes::{list, text, texts};
use crate::policy::Selector;
use crate::scan::inventory::is_on;
use crate::scan::storage::{Claim, Storage};
use crate::scan::subject::fits_pattern;
use crate::scan::workload::Workload;

/// In a selector, this key stands for the name of a namespace.
const NAMESPACE: &str = "k10.kasten.io/appNamespace";

pub(super) fn takes(policy: &Value, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let is_scheduled = match text(policy, "/spec/frequency") {
        "" => policy.pointer("/spec/presetRef").is_some(),
        frequency => frequency != "@onDemand",
    };
    let runs = is_scheduled && !is_on(policy, "/spec/paused") && text(policy, "/status/validation") != "Failed";
    let mut backups = list(policy, "/spec/actions").iter().filter(|action| text(action, "/action") == "backup");
    runs && policy.pointer("/spec/selector").is_some_and(|selector| selects(selector, member))
        && backups
            .any(|action| storage.each_has(|claim| passes_filters(action, claim) && !claim.is_folder_of_node(member.inventory)))
}

/// A selector names namespaces, or the labels of workloads.
fn selects(selector: &Value, member: &Workload<'_>) -> bool {
    let expressions = list(selector, "/matchExpressions").iter().filter(|expression| text(expression, "/key") == NAMESPACE);
    let of_expression = |expression: &Value| {
        let is_listed =
            list(expression, "/values").iter().filter_map(Value::as_str).any(|name| fits_pattern(name, member.namespace));
        is_listed == (text(expression, "/operator") == "In")
    };
    let of_label = texts(selector, "/matchLabels").remove(NAMESPACE).map(|name| fits_pattern(&name, member.namespace));
    let is_empty = list(selector, "/matchExpressions").is_empty() && texts(selector, "/matchLabels").is_empty();
    let rest = Selector::read(selector).map(|rest| rest.without(&[NAMESPACE]));
    !is_empty
        && expressions.map(of_expression).chain(of_label).all(|holds| holds)
        && rest.is_some_and(|rest| rest.matches(&texts(member.set, "/metadata/labels")))
}

fn passes_filters(action: &Value, claim: &Claim<'_>) -> bool {
    let means_claim = |filter: &Value| {
        let says = |field: &str, value: &str| ["", value].contains(&text(filter, field));
        let labels = serde_json::json!({
            "matchLabels": texts(filter, "/matchLabels"),
            "matchExpressions": list(filter, "/matchExpressions"),
        });
        says("/group", "")
            && says("/resource", "persistentvolumeclaims")
            && says("/name", &claim.name)
            && Selector::read(&labels).is_some_and(|selector| selector.matches(&claim.labels))
    };
    let included = list(action, "/backupParameters/filters/includeResources");
    (included.is_empty() || included.iter().any(means_claim))
        && !list(action, "/backupParameters/filters/excludeResources").iter().any(means_claim)
}
