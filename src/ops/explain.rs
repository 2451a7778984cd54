//! Finds out what the webhook writes into a StatefulSet, and what its policy says once `from` is written out.

use std::path::PathBuf;

use guardian_admission::guard_status::{self, GuardStatus};
use guardian_cluster::limits;
use guardian_objects::{ConfigMap, StatefulSet};
use guardian_policy::Policy;
use k8s_openapi::api::core::v1;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;
use serde_json::json;

use super::inject::{Manifests, applied, set_in};
use crate::plumbing::cluster::{self, Cluster};
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, Found, stored};

/// A StatefulSet and its state.
pub(crate) struct Explained {
    pub(crate) namespace: String,
    pub(crate) before: StatefulSet,
    pub(crate) guard: GuardStatus,
    /// What could not be read.
    pub(crate) problems: Vec<String>,
    /// Whether it is from the cluster.
    pub(crate) stored: bool,
}

/// What the webhook would write when the StatefulSets in these files are created.
pub(crate) fn of_files(files: &[PathBuf], policy: &[PathBuf], image: Option<&str>) -> Result<Vec<Explained>, Failure> {
    let manifests = Manifests::read(files, policy)?;
    let settings = guardian_status::settings(image, StatefulSet::absent());
    let mut explained = Vec::new();
    for document in &manifests.documents {
        let Some(set) = set_in(document) else { continue };
        let mut set = applied(stored(set));
        let mut guard = guard_status::of_new(&set, manifests.namespace(document), &manifests.facts, &settings)
            .map_err(|error| format!("StatefulSet {}: {error}", set.name()))?;
        drop_status([&mut set, &mut guard.after]);
        explained.push(Explained { namespace: String::new(), before: set, guard, problems: Vec::new(), stored: false });
    }
    if explained.is_empty() { Err("there is no StatefulSet (apps/v1) among the manifests".into()) } else { Ok(explained) }
}

/// What the webhook will write at the next change of a stored StatefulSet.
pub(crate) async fn of_cluster(
    cluster: &Cluster,
    namespace: String,
    set: &str,
    image: Option<&str>,
) -> Result<Explained, Failure> {
    let mut before = cluster.set(&namespace, set).await?;
    let found = cluster.namespace(&namespace).await;
    let (approvals, unknown) = cluster.approvals().await?;
    let mut policies = cluster.policies(&namespace, approvals.as_ref()).await?;
    // Without the permission to read them, the sidecar's resources are those of a namespace without limits.
    let limits = cluster::call("read the limits of the namespace", limits::read(&cluster.client, &namespace)).await;
    policies.facts.limits.extend(limits.ok().map(|limits| (namespace.clone(), limits)));
    let image = match image {
        Some(image) => Some(image.to_owned()),
        None => cluster.image().await,
    };
    let settings = guardian_status::settings(image.as_deref(), &before);
    let guard = guard_status::of_stored(&before, &namespace, &policies.facts, &settings);
    let mut guard = guard.map_err(|error| format!("StatefulSet {set}: {error}"))?;
    let mut problems = policies.problems;
    problems.extend(unknown);
    if found.is_ok_and(|found| !found.enabled) {
        problems.push(format!(
            "namespace {namespace} is not enabled: nothing is written there until you run `guardian enable {namespace}`"
        ));
    }
    drop_status([&mut before, &mut guard.after]);
    Ok(Explained { namespace, before, guard, problems, stored: true })
}

/// Removes the managed fields and the status: they are not of interest in a diff.
fn drop_status(sets: [&mut StatefulSet; 2]) {
    for set in sets {
        set.status_mut().remove();
        set.managed_fields_mut().remove();
    }
}

/// The policies in these files, written out.
pub(crate) fn policies_in(files: &[PathBuf]) -> Result<Vec<v1::ConfigMap>, Failure> {
    let documents = manifests::read(files)?;
    let policies = documents.iter().filter(|document| matches!(document.policy(), Some(Found::Policy(_))));
    let maps = policies.filter_map(|document| document.value.as_kind::<ConfigMap>());
    maps.map(|map| written_out(&stored(map))).collect()
}

/// The stored policy that selects a StatefulSet, approved or not, written out.
pub(crate) async fn policy_of(cluster: &Cluster, namespace: &str, set: &str) -> Result<Option<v1::ConfigMap>, Failure> {
    let set = cluster.set(namespace, set).await?;
    let maps = cluster.policy_maps(namespace).await?;
    let policies: Vec<Policy> =
        maps.iter().filter_map(|map| guardian_policy::parse(&map.name_any(), map.data.as_ref()?).ok()).collect();
    let chosen = Policy::choose_for(&policies, &set);
    let map = chosen.and_then(|(policy, _)| maps.iter().find(|map| map.name_any() == policy.name));
    map.map(|map| written_out(&ConfigMap::from_json(json!(map)))).transpose()
}

fn written_out(map: &ConfigMap) -> Result<v1::ConfigMap, Failure> {
    let name = map.name();
    let data = map.data();
    let data = guardian_policy::parse(name, &data).and_then(|_| guardian_policy::written_out(&data));
    let data = data.map_err(|invalid| format!("policy {name}: {invalid}"))?;
    let metadata = ObjectMeta {
        name: Some(name.to_owned()),
        namespace: map.namespace_as_written().map(str::to_owned),
        labels: Some(map.labels()),
        ..ObjectMeta::default()
    };
    Ok(v1::ConfigMap { metadata, data: Some(data), ..v1::ConfigMap::default() })
}
