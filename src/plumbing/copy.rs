//! Reads from the cluster what `guardian_backup::copy` needs to plan a copy.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use guardian_backup::copy::{self, ClusterInfo, Destination, Plan, Purpose, Request, Running, Snapshot, Source, Volume};
use guardian_cluster::snapshot::{SnapshotFields, volume_snapshots};
use guardian_objects::{
    Claim, ConfigMap, Deployment, NetworkPolicy, Object, Pod, Secret, Service, StatefulSet, StorageClass, Typed, gitops, named,
    names, of_kind, sends_to,
};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{DynamicObject, ListParams};
use kube::{Api, Resource as _, ResourceExt};
use serde_json::json;

use super::cluster::{Cluster, Namespaced, call};
use super::failure::Failure;
use super::isolation;
use super::messages::printable;
use super::set::Set;

/// Plans a copy of a running StatefulSet.
pub(crate) async fn plan(set: &Set, request: &Request<'_>) -> Result<Plan, Failure> {
    let is_beside = matches!(request.destination, Destination::Beside { .. });
    let mut info = cluster_info(&set.cluster).await;
    if is_beside {
        info.neighbours = neighbours(&set.cluster, &set.namespace).await;
    }
    planned(&Source::of_running(&set.namespace, running(set, is_beside, &[]).await?), request, &info)
}

/// The plan, or its refusals as lines that a terminal can show.
pub(crate) fn planned(source: &Source, request: &Request<'_>, info: &ClusterInfo) -> Result<Plan, Failure> {
    Ok(copy::plan(source, request, info).map_err(|why| Vec::from_iter(why.lines().map(printable)).join("\n"))?)
}

/// Prints the notes and warnings of a plan.
pub(crate) fn tell(plan: &Plan) {
    plan.notes.iter().for_each(|note| say!("Note: {}", printable(note)));
    plan.warnings.iter().for_each(|warning| say!("Warning: {}", printable(warning)));
}

/// The manifests of `restore snapshot`. It refuses names that are taken, because applying it would change those objects.
pub(crate) async fn of_snapshot(
    set: &Set,
    from: &str,
    to: &str,
    without_volumes: &[String],
    storage_class: Option<&str>,
    tests_isolation: bool,
) -> Result<Vec<Object>, Failure> {
    let snapshot = snapshot(set, from).await?;
    let request = Request {
        purpose: Purpose::Restore,
        destination: Destination::Beside { name: to, snapshot: &snapshot },
        network_policy: to,
        installation: &set.cluster.installation,
        without_volumes,
        storage_class,
        class_remedy: copy::OTHER_CLASS,
        seed: "",
        isolation_test: None,
    };
    let mut plan = plan(set, &request).await?;
    plan.objects.iter_mut().for_each(gitops::keep_data);
    for object in [&plan.network_policy].into_iter().chain(&plan.objects) {
        require_free(set, object).await?;
    }
    if tests_isolation {
        isolation::require_isolated_by(set, &plan.network_policy).await?;
        plan.warnings.retain(|warning| warning != copy::UNTESTED);
    }
    tell(&plan);
    Ok([vec![plan.network_policy], plan.objects].concat())
}

async fn require_free(set: &Set, object: &Object) -> Result<(), Failure> {
    let kind = object.kind();
    let name = object.name();
    match call(format!("read the {kind} {name}"), set.cluster.api_of(&set.namespace, object).get_metadata_opt(name)).await {
        Ok(Some(_)) => Err(format!("{kind} {name} exists already: delete it, or name the copy otherwise with --to").into()),
        // A user who may not read it may not overwrite it either.
        Err(error) if error.code() != Some(403) => Err(error),
        _ => Ok(()),
    }
}

/// What the caller may read of the namespaces, StorageClasses and API servers.
pub(crate) async fn cluster_info(cluster: &Cluster) -> ClusterInfo {
    let all = ListParams::default();
    let namespaces = call("list the namespaces", Api::<Namespace>::all(cluster.client.clone()).list_metadata(&all)).await;
    let slice = cluster.find::<EndpointSlice>("default", "kubernetes").await.ok().flatten().unwrap_or_default();
    let ports: Vec<u16> = slice.ports.iter().flatten().filter_map(|port| port.port?.try_into().ok()).collect();
    let addresses = slice.endpoints.iter().flat_map(|endpoint| &endpoint.addresses).filter_map(|address| address.parse().ok());
    ClusterInfo {
        namespaces: namespaces.iter().flatten().map(ResourceExt::name_any).collect(),
        api_servers: addresses.flat_map(|ip| ports.iter().map(move |port| SocketAddr::new(ip, *port))).collect(),
        ..storage_classes(cluster).await
    }
}

/// Only the StorageClasses, if the caller may list them.
pub(crate) async fn storage_classes(cluster: &Cluster) -> ClusterInfo {
    let api = Api::<<StorageClass as Typed>::Schema>::all(cluster.client.clone());
    let classes = call("list the StorageClasses", api.list(&ListParams::default())).await;
    ClusterInfo {
        storage_classes: classes.iter().flatten().map(|class| StorageClass::from_json(json!(class))).collect(),
        are_classes_unreadable: classes.is_err(),
        ..ClusterInfo::default()
    }
}

/// The seed for the names of a new copy's PVCs.
pub(crate) fn new_seed() -> String {
    fastrand::u64(..).to_string()
}

/// The objects of a namespace that have or select labels of pods, as far as the caller may list them.
async fn neighbours(cluster: &Cluster, namespace: &str) -> Vec<Object> {
    async fn all<K: Typed<Schema: Namespaced>>(cluster: &Cluster, namespace: &str) -> Vec<Object> {
        let objects = cluster.read_all::<K>(&K::Schema::plural(&()), namespace, &ListParams::default()).await;
        objects.unwrap_or_default().into_iter().map(K::into).collect()
    }
    [
        all::<Pod>(cluster, namespace).await,
        all::<StatefulSet>(cluster, namespace).await,
        all::<Deployment>(cluster, namespace).await,
        all::<Service>(cluster, namespace).await,
        all::<NetworkPolicy>(cluster, namespace).await,
    ]
    .concat()
}

/// A StatefulSet with the objects that it needs. Those of a new `release` take the place of those in the cluster. A copy beside the
/// original uses its Secrets, so only another one needs them and the PVCs.
pub(crate) async fn running(set: &Set, is_beside: bool, release: &[Object]) -> Result<Running, Failure> {
    let Set { cluster, namespace, object, .. } = set;
    let services: Vec<Service> = cluster.read_all("Services", namespace, &ListParams::default()).await?;
    let pod_labels = object.pod_labels();
    let mut services = upgraded(services, release);
    services.retain(|service| service.name() == object.service_name() || sends_to(&service.selector(), &pod_labels));
    let mut running = Running { set: object.clone(), services, ..Running::default() };
    for name in copy::config_maps(object) {
        running.config_maps.extend(find::<ConfigMap>(set, release, &name).await?);
    }
    if !is_beside {
        for name in copy::secrets(object) {
            running.secrets.extend(find::<Secret>(set, release, name).await?);
        }
        running.claims = upgraded(cluster.claims(namespace).await?, release);
    }
    Ok(running)
}

/// The objects of one kind that a namespace has after a new release is applied. Those of the release come first.
fn upgraded<K: Typed>(mut live: Vec<K>, release: &[Object]) -> Vec<K> {
    let newer: Vec<K> = of_kind(release).cloned().collect();
    live.retain(|object| named(&newer, object.name()).is_none());
    [newer, live].concat()
}

/// An object of the release, or else of the StatefulSet's namespace.
pub(crate) async fn find<K: Typed<Schema: Namespaced>>(set: &Set, release: &[Object], name: &str) -> Result<Option<K>, Failure> {
    match named(of_kind::<K>(release), name) {
        Some(object) => Ok(Some(object.clone())),
        None => set.cluster.read(&set.namespace, name).await,
    }
}

/// The VolumeSnapshots of a StatefulSet.
pub(crate) async fn volume_snapshots_of(set: &Set) -> Result<Vec<DynamicObject>, Failure> {
    let api: Api<DynamicObject> = Api::namespaced_with(set.cluster.client.clone(), &set.namespace, &volume_snapshots());
    let of_set = ListParams::default().labels(&format!("{}={}", names::SNAPSHOT_OF, set.name()));
    Ok(call(format!("list the VolumeSnapshots in {}", set.namespace), api.list(&of_set)).await?.items)
}

/// The snapshot with this name.
pub(crate) async fn snapshot(set: &Set, name: &str) -> Result<Snapshot, Failure> {
    let all = volume_snapshots_of(set).await?;
    let mut volumes = Vec::new();
    let snapshot_of = |object: &DynamicObject| object.labels().get(names::SNAPSHOT).cloned().unwrap_or_default();
    for object in all.iter().filter(|object| snapshot_of(object) == name) {
        volumes.push(volume(set, object).await);
    }
    if volumes.is_empty() {
        let there: BTreeSet<String> = all.iter().map(snapshot_of).collect();
        let there = if there.is_empty() { "none".to_owned() } else { Vec::from_iter(there).join(", ") };
        return Err(Failure::usage(format!("StatefulSet {} has no snapshot {name}; it has {there}", set.name())));
    }
    Ok(Snapshot { name: name.to_owned(), volumes })
}

async fn volume(set: &Set, snapshot: &DynamicObject) -> Volume {
    let fields = SnapshotFields::read(snapshot);
    let claim = fields.claim.unwrap_or_default();
    // The PVC may be gone, and not every user may read it.
    let original: Claim = set.cluster.read(&set.namespace, claim).await.ok().flatten().unwrap_or_default();
    let capacity = Some(original.capacity()).filter(|size| !size.is_empty());
    let needed = fields.restore_size.filter(|size| !["", "0"].contains(size));
    Volume {
        name: snapshot.name_any(),
        claim: claim.to_owned(),
        sizes: needed.into_iter().chain(capacity).map(str::to_owned).collect(),
        is_taken: fields.taken_at.is_some(),
    }
}
