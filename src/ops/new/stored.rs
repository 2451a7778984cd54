//! What `guardian new` asks the cluster.

use std::collections::BTreeMap;

use guardian_core::stored_sentences::names_newer_key;
use guardian_core::{names, recognition};
use guardian_objects::{ConfigMap, Deployment, DisruptionBudget, Job, Object, Service, StatefulSet, Typed, entries};
use k8s_openapi::api::core::v1;
use kube::api::{ListParams, ObjectMeta, PostParams};

use crate::plumbing::cluster::{self, Cluster, Namespaced};
use crate::plumbing::failure::Failure;

/// The objects of a namespace that tell what its StatefulSets do. Secrets are not read.
pub(in crate::ops) async fn objects(cluster: &Cluster, namespace: &str) -> Result<Vec<Object>, Failure> {
    let (sets, services, maps, deployments, jobs, budgets) = tokio::try_join!(
        readable::<StatefulSet>(cluster, "StatefulSets", namespace),
        readable::<Service>(cluster, "Services", namespace),
        readable::<ConfigMap>(cluster, "ConfigMaps", namespace),
        readable::<Deployment>(cluster, "Deployments", namespace),
        readable::<Job>(cluster, "Jobs", namespace),
        readable::<DisruptionBudget>(cluster, "PodDisruptionBudgets", namespace),
    )?;
    Ok([sets, services, maps, deployments, jobs, budgets].concat())
}

/// The names of the StatefulSets that form one database with this one, including its own.
pub(in crate::ops) fn database_of<'o>(set: &'o StatefulSet, around: &[&'o Object]) -> Vec<&'o str> {
    let group = recognition::group(set, around);
    if group.is_empty() { vec![set.name()] } else { group }
}

/// The objects of one kind. A user who may not list them gets a policy all the same, which is chosen with more caution.
async fn readable<K: Typed<Schema: Namespaced>>(cluster: &Cluster, what: &str, namespace: &str) -> Result<Vec<Object>, Failure> {
    match cluster.read_all::<K>(what, namespace, &ListParams::default()).await {
        Ok(objects) => Ok(objects.into_iter().map(Into::into).collect()),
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
    let map = v1::ConfigMap { metadata, data: Some(entries([(names::POLICY_KEY, text)])), ..v1::ConfigMap::default() };
    let api = cluster.api_for::<ConfigMap>(namespace);
    let post = PostParams { dry_run: true, ..PostParams::default() };
    let answer = cluster::call("submit the policy as a dry run", api.create(&post, &map)).await;
    answer.is_err_and(|error| names_newer_key(&error.to_string()))
}
