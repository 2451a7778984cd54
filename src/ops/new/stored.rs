//! What `guardian new` asks the cluster.

use std::collections::BTreeMap;

use guardian_core::kubernetes::entries;
use guardian_core::names;
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{ConfigMap, Service};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::api::{ListParams, ObjectMeta, PostParams};
use serde::Serialize;
use serde_json::Value;

use crate::ops::cluster::{self, Cluster, Namespaced};
use crate::ops::failure::Failure;

/// The objects of a namespace that tell what its StatefulSets do. Secrets are not read.
pub(in crate::ops) async fn objects(cluster: &Cluster, namespace: &str) -> Result<Vec<Value>, Failure> {
    let (sets, services, maps, deployments, jobs, budgets) = tokio::try_join!(
        readable::<StatefulSet>(cluster, "StatefulSets", namespace),
        readable::<Service>(cluster, "Services", namespace),
        readable::<ConfigMap>(cluster, "ConfigMaps", namespace),
        readable::<Deployment>(cluster, "Deployments", namespace),
        readable::<Job>(cluster, "Jobs", namespace),
        readable::<PodDisruptionBudget>(cluster, "PodDisruptionBudgets", namespace),
    )?;
    Ok([sets, services, maps, deployments, jobs, budgets].concat())
}

/// The objects of one kind. A user who may not list them gets a policy all the same, which is chosen with more caution.
async fn readable<K: Namespaced + Serialize>(cluster: &Cluster, what: &str, namespace: &str) -> Result<Vec<Value>, Failure> {
    match cluster.list::<K>(what, namespace, &ListParams::default()).await {
        Ok(objects) => Ok(objects.iter().map(serde_json::to_value).collect::<Result<_, _>>()?),
        Err(error) if error.code() == Some(403) => {
            say!("Warning: you may not list the {what} in {namespace}, so they are not taken into account");
            Ok(Vec::new())
        }
        Err(error) => Err(error),
    }
}

/// Whether the webhook rejects the version or the keys of a policy, in a dry run.
pub(super) async fn is_too_old(cluster: &Cluster, namespace: &str, text: &str) -> bool {
    let labels = BTreeMap::from([(names::POLICY.to_owned(), "true".to_owned())]);
    let metadata = ObjectMeta { generate_name: Some("guardian-new-".to_owned()), labels: Some(labels), ..ObjectMeta::default() };
    let map = ConfigMap { metadata, data: Some(entries([(names::POLICY_KEY, text)])), ..ConfigMap::default() };
    let (api, post) = (cluster.api::<ConfigMap>(namespace), PostParams { dry_run: true, ..PostParams::default() });
    let answer = cluster::call("submit the policy as a dry run", api.create(&post, &map)).await;
    answer.is_err_and(|error| [" from: ", "statefulSets"].iter().any(|key| error.to_string().contains(key)))
}
