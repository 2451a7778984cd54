//! Creates, changes or deletes the PodDisruptionBudget of a StatefulSet.

use guardian_cluster::{ApiError, call, if_unchanged};
use guardian_lifecycle::{Budget, BudgetChange, Limit, Observed, budget_name};
use guardian_objects::{LabelSelector, names};
use guardian_policy::Requirement;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client};
use serde_json::{Value, json};

/// UID and version are preconditions: a budget that was changed or recreated in the meantime is evaluated again first.
pub(super) async fn keep(client: &Client, observed: &Observed, change: &BudgetChange) -> Result<(), ApiError> {
    let budgets: Api<PodDisruptionBudget> = Api::namespaced(client.clone(), &observed.namespace);
    match change {
        BudgetChange::Make(limit) => make(&budgets, observed, limit).await,
        BudgetChange::Set(Budget { name, uid, version, .. }, limit) => {
            let patch = json!({
                "metadata": {"uid": uid, "resourceVersion": version, "ownerReferences": owners(observed)},
                "spec": {"maxUnavailable": limit.max_unavailable, "minAvailable": null, "selector": selector(observed, limit)},
            });
            call("change the PodDisruptionBudget", budgets.patch(name, &PatchParams::default(), &Patch::Merge(patch)))
                .await
                .map(drop)
        }
        BudgetChange::Remove(Budget { name, uid, version, .. }) => {
            let unchanged = if_unchanged(Some(uid.clone()), Some(version.clone()));
            call("delete the PodDisruptionBudget", budgets.delete(name, &unchanged)).await.map(drop)
        }
    }
}

fn owners(observed: &Observed) -> Value {
    json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": observed.set.name, "uid": observed.set.uid}])
}

/// The selector of the StatefulSet, without the pods of other budgets. Lists are replaced as a whole in a merge patch, so it is always complete.
fn selector(observed: &Observed, limit: &Limit) -> LabelSelector {
    let mut selector = observed.set.selector.clone();
    let own = selector.match_expressions().iter().map(|requirement| requirement.as_json().clone());
    let all: Vec<Value> = own.chain(limit.part.iter().map(Requirement::written)).collect();
    selector.match_expressions_mut().set(all);
    selector
}

/// Creates a budget that is deleted together with its StatefulSet. `AlwaysAllow`, because a pod that is not ready does not count for the
/// quorum, so the budget must not block its eviction.
async fn make(budgets: &Api<PodDisruptionBudget>, observed: &Observed, limit: &Limit) -> Result<(), ApiError> {
    let set = &observed.set;
    let object = json!({
        "metadata": {
            "name": budget_name(&set.name),
            "labels": {(names::BUDGET): "true", "app.kubernetes.io/managed-by": "stateful-guardian"},
            "ownerReferences": owners(observed),
        },
        "spec": {
            "selector": selector(observed, limit),
            "maxUnavailable": limit.max_unavailable,
            "unhealthyPodEvictionPolicy": "AlwaysAllow",
        },
    });
    let made = async {
        let object = serde_json::from_value(object).map_err(kube::Error::SerdeError)?;
        budgets.create(&PostParams::default(), &object).await
    };
    call("create the PodDisruptionBudget", made).await.map(drop)
}
