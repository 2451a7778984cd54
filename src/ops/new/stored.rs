//! What `guardian new` asks the cluster.

use guardian_objects::{ConfigMap, Deployment, DisruptionBudget, Job, Object, Service, StatefulSet, Typed};
use kube::api::ListParams;

use crate::plumbing::cluster::{Cluster, Namespaced};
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
    let group = guardian_recognition::group(set, around);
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
