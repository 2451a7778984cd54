//! The manifests of a copy of a StatefulSet on the volumes of a snapshot.

mod copy;
mod names;

use std::collections::BTreeSet;

pub(crate) use copy::INSTANCE;
use copy::{Copy, Original, each_config_map};
use guardian_core::kubernetes::{self, sends_to, text, texts};
use guardian_core::{guard_status, names as labels};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{DynamicObject, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::controller::volume_snapshots;
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;

/// The copy `to` of the StatefulSet `set`, on the volumes of the snapshot `from`.
pub(crate) struct FromSnapshot {
    pub(crate) set: String,
    pub(crate) from: String,
    pub(crate) to: String,
}

/// Refuses a name that is taken. A PVC could not be changed, so the copy would start on other data, and other objects would be overwritten.
async fn is_free(cluster: &Cluster, namespace: &str, object: &Value) -> Result<(), Failure> {
    let (kind, name) = (text(object, "/kind"), kubernetes::name(object));
    match cluster.api_of(namespace, object).get_metadata_opt(name).await {
        Ok(Some(_)) => Err(format!("{kind} {name} exists already: delete it, or name the copy otherwise with --to").into()),
        Ok(None) => Ok(()),
        // A user who may not read it may not overwrite it either.
        Err(kube::Error::Api(status)) if status.code == 403 => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// The governing Service, and all others that send traffic to the pods.
pub(crate) async fn services(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Vec<Service>, Failure> {
    let all: Vec<Service> = cluster.list("Services", namespace, &ListParams::default()).await?;
    let (governing, pods) = (text(set, "/spec/serviceName"), texts(set, "/spec/template/metadata/labels"));
    let sends = |service: &Service| {
        let selector = service.spec.as_ref().and_then(|spec| spec.selector.as_ref());
        selector.is_some_and(|selector| sends_to(selector, &pods))
    };
    Ok(all.into_iter().filter(|service| service.name_any() == governing || sends(service)).collect())
}

/// The ConfigMaps that the pods read, and the policy.
pub(crate) async fn config(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Vec<ConfigMap>, Failure> {
    let mut wanted: BTreeSet<String> = guard_status::record(set).map(|record| record.policy.into_owned()).into_iter().collect();
    each_config_map(&mut set.pointer("/spec/template/spec").cloned().unwrap_or_default(), &mut |name| {
        wanted.insert(name.clone());
    });
    let mut all = Vec::new();
    for name in wanted {
        all.extend(cluster.find(namespace, &name).await?);
    }
    Ok(all)
}

/// A VolumeSnapshot: its name, its PVC, and whether the storage system has taken it.
struct Volume {
    name: String,
    claim: String,
    /// What the storage system says that a volume needs for it, and what the original has.
    sizes: Vec<String>,
    taken: bool,
}

impl FromSnapshot {
    /// The objects of the copy.
    pub(crate) async fn manifests(&self, cluster: &Cluster, namespace: &str) -> Result<Vec<Value>, Failure> {
        Copy::new(self, namespace, &self.original(cluster, namespace).await?).manifests()
    }

    /// The objects of a copy whose names are free, and warnings about what it lacks or may reach.
    pub(crate) async fn checked_manifests(
        &self,
        cluster: &Cluster,
        namespace: &str,
    ) -> Result<(Vec<Value>, Vec<String>), Failure> {
        let original = self.original(cluster, namespace).await?;
        let copy = Copy::new(self, namespace, &original);
        let objects = copy.manifests()?;
        for object in &objects {
            is_free(cluster, namespace, object).await?;
        }
        // Without the permission to list them, there is no warning.
        let all = cluster.list::<NetworkPolicy>("NetworkPolicies", namespace, &ListParams::default()).await.unwrap_or_default();
        let letting_out = all.iter().filter(|policy| copy.is_let_out(&json!(policy))).map(|policy| {
            let name = policy.name_any();
            format!("NetworkPolicy {name} allows the copy more than its own one does, so it may reach the original: leave its pods out there")
        });
        Ok((objects, copy.gaps().into_iter().chain(letting_out).collect()))
    }

    async fn original(&self, cluster: &Cluster, namespace: &str) -> Result<Original, Failure> {
        let set = cluster.set(namespace, &self.set).await?;
        Ok(Original {
            volumes: self.volumes(cluster, namespace).await?,
            services: services(cluster, namespace, &set).await?,
            config: config(cluster, namespace, &set).await?,
            set,
        })
    }

    async fn volumes(&self, cluster: &Cluster, namespace: &str) -> Result<Vec<Volume>, Failure> {
        let api: Api<DynamicObject> = Api::namespaced_with(cluster.client.clone(), namespace, &volume_snapshots());
        let of_set = ListParams::default().labels(&format!("{}={}", labels::SNAPSHOT_OF, self.set));
        let all = call(format!("list the VolumeSnapshots in {namespace}"), api.list(&of_set)).await?.items;
        let snapshot = |object: &DynamicObject| object.labels().get(labels::SNAPSHOT).cloned().unwrap_or_default();
        let mut volumes: Vec<Volume> = all.iter().filter(|object| snapshot(object) == self.from).map(Volume::of).collect();
        if volumes.is_empty() {
            let there: BTreeSet<String> = all.iter().map(snapshot).collect();
            let there = if there.is_empty() { "none".to_owned() } else { Vec::from_iter(there).join(", ") };
            return Err(Failure::usage(format!("StatefulSet {} has no snapshot {}; it has {there}", self.set, self.from)));
        }
        let claims: Api<PersistentVolumeClaim> = cluster.api(namespace);
        for volume in &mut volumes {
            // It may be gone, and not every user may read it.
            let claim = claims.get_opt(&volume.claim).await.ok().flatten();
            let capacity = claim.and_then(|claim| claim.status?.capacity?.remove("storage"));
            volume.sizes.extend(capacity.map(|capacity| capacity.0));
        }
        Ok(volumes)
    }
}

impl Volume {
    fn of(object: &DynamicObject) -> Self {
        let size = text(&object.data, "/status/restoreSize");
        Self {
            name: object.name_any(),
            claim: text(&object.data, "/spec/source/persistentVolumeClaimName").to_owned(),
            sizes: Some(size.to_owned()).into_iter().filter(|size| !size.is_empty() && size != "0").collect(),
            taken: !text(&object.data, "/status/creationTime").is_empty(),
        }
    }
}
