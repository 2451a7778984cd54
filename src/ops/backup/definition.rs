//! Reads the definition of a repository from the cluster.

use guardian_backup::definition::Definition;
use guardian_ledger::Fingerprint;
use guardian_objects::names;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::{Api, ResourceExt as _};

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;

/// The definition beside the Secret with this name, if there is one and the caller may read it.
pub(crate) async fn find(cluster: &Cluster, namespace: &str, name: &str) -> Result<Option<Definition>, Failure> {
    let map = match cluster.find::<ConfigMap>(namespace, name).await {
        Err(error) if error.code() == Some(403) => None,
        found => found?,
    };
    let labelled = map.filter(|map| map.labels().get(names::REPOSITORY).is_some_and(|value| value == "true"));
    Ok(labelled.map(|map| Definition::read(namespace, name, &map.data.unwrap_or_default())).transpose()?)
}

/// What tells this cluster from a rebuilt one, which has the same manifests.
pub(crate) async fn cluster_id(cluster: &Cluster) -> Result<String, Failure> {
    let namespaces = Api::<Namespace>::all(cluster.client.clone());
    let system = call("read the namespace kube-system", namespaces.get_metadata("kube-system")).await?;
    Ok(Fingerprint::short(&system.uid().unwrap_or_default()))
}
