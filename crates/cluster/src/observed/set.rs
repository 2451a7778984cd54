//! The fields of a StatefulSet that are used.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use guardian_lifecycle::stop::Owner;
use guardian_objects::gitops::GitOps;
use guardian_objects::names;
use guardian_recognition::{PreStop, SetIdentity};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet as CoreStatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::claim::Claim;
use super::slim::keep;
use crate::marks;

/// A StatefulSet, guarded or not.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreStatefulSet")]
#[serde(try_from = "Value")]
pub struct StatefulSet {
    pub metadata: ObjectMeta,
    spec: SetSpec,
    status: SetStatus,
    identity: Arc<SetIdentity>,
    gitops: Option<GitOps>,
    pre_stop: PreStop,
}

/// What is kept of its fields.
#[derive(Deserialize)]
struct Fields {
    metadata: ObjectMeta,
    #[serde(default)]
    spec: SetSpec,
    #[serde(default)]
    status: SetStatus,
}

/// The footprint needs the whole template, which is too large to keep.
impl TryFrom<Value> for StatefulSet {
    type Error = serde_json::Error;

    fn try_from(set: Value) -> Result<Self, Self::Error> {
        let whole = guardian_objects::StatefulSet::from_json_ref(&set);
        let identity = Arc::new(SetIdentity::of(whole));
        let gitops = whole.gitops();
        let pre_stop = guardian_admission::guard_status::pre_stop(whole);
        let Fields { metadata, spec, status } = serde_json::from_value(set)?;
        Ok(Self { metadata, spec, status, identity, gitops, pre_stop })
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SetStatus {
    observed_generation: i64,
    update_revision: String,
    ready_replicas: usize,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SetSpec {
    replicas: Option<u32>,
    service_name: String,
    pod_management_policy: String,
    ordinals: Ordinals,
    volume_claim_templates: Vec<Template>,
    selector: guardian_objects::LabelSelector,
    template: PodTemplate,
    update_strategy: UpdateStrategy,
    min_ready_seconds: u32,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct UpdateStrategy {
    r#type: String,
    rolling_update: Option<RollingUpdate>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct RollingUpdate {
    partition: u32,
}

/// `spec.template`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct PodTemplate {
    metadata: Labelled,
    spec: TemplateSpec,
}

/// `spec.template.spec`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct TemplateSpec {
    containers: Vec<Mounting>,
    /// The names of the PVCs in its `volumes`, by the name of each volume.
    #[serde(rename = "volumes", deserialize_with = "claims")]
    claims: BTreeMap<String, String>,
}

fn claims<'d, D: Deserializer<'d>>(volumes: D) -> Result<BTreeMap<String, String>, D::Error> {
    let volumes = Option::<Vec<guardian_objects::Volume>>::deserialize(volumes)?.unwrap_or_default();
    Ok(volumes.iter().filter_map(|volume| Some((volume.name().to_owned(), volume.claim_name()?.to_owned()))).collect())
}

/// One of its `containers`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Mounting {
    name: String,
    volume_mounts: Vec<Mount>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Mount {
    name: String,
    mount_path: String,
    read_only: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Labelled {
    labels: BTreeMap<String, String>,
    /// Whether it has the annotation `injected`.
    #[serde(rename = "annotations", deserialize_with = "is_written")]
    is_written: bool,
}

/// Checks for one key and drops the annotations, which may be long.
fn is_written<'d, D: Deserializer<'d>>(annotations: D) -> Result<bool, D::Error> {
    let all = Option::<BTreeMap<String, IgnoredAny>>::deserialize(annotations)?;
    Ok(all.is_some_and(|all| all.contains_key(names::INJECTED)))
}

/// One of `spec.volumeClaimTemplates`. Kubernetes before 1.34 accepted one without a name. A list is read as a whole, so a field that is required here
/// could hide all StatefulSets of the cluster.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Template {
    metadata: Named,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Named {
    name: String,
}

/// `spec.ordinals` (KEP-3335).
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Ordinals {
    start: u32,
}

impl StatefulSet {
    /// Drops fields that are never read. Labels stay, because policies select by them.
    pub fn slim(&mut self) {
        let labels = self.metadata.labels.take();
        keep(
            &mut self.metadata,
            &[],
            &[
                &[names::HOLD, names::POLICY, names::INJECT, names::IN_PLACE, names::UPDATE, names::UPDATE_WHY][..],
                &names::REQUESTS,
            ]
            .concat(),
        );
        self.metadata.labels = labels;
    }

    /// Whose database it is, and on which PVCs.
    pub const fn identity(&self) -> &Arc<SetIdentity> {
        &self.identity
    }

    /// Whether one of its pods is ready.
    pub const fn has_ready_pod(&self) -> bool {
        self.status.ready_replicas > 0
    }

    /// `spec.template.metadata.labels`.
    pub(super) const fn template_labels(&self) -> &BTreeMap<String, String> {
        &self.spec.template.metadata.labels
    }

    /// `spec.serviceName`.
    pub(super) fn service_name(&self) -> &str {
        &self.spec.service_name
    }

    /// Whether the webhook has written something into its template.
    pub fn is_written(&self) -> bool {
        self.spec.template.metadata.is_written
    }

    /// The policy with which it is marked as guarded in place.
    pub fn in_place_policy(&self) -> Option<&str> {
        self.annotations().get(names::IN_PLACE).map(String::as_str)
    }

    /// Whether its template has the guardian's part, or it is guarded in place.
    pub fn is_guarded(&self) -> bool {
        self.is_written() || self.in_place_policy().is_some()
    }

    /// What is needed to find out why one of its pods stops. `shuts_down`: whether a user has asked for zero replicas.
    pub fn owner(&self, shuts_down: bool) -> Owner {
        Owner {
            shuts_down,
            terminating: self.metadata.deletion_timestamp.is_some(),
            ordinals: self.ordinals(),
            update_revision: self.status.update_revision.clone(),
            is_observed: self.is_observed(),
        }
    }

    /// Whether Kubernetes has seen its latest change.
    fn is_observed(&self) -> bool {
        self.metadata.generation.is_none_or(|generation| self.status.observed_generation >= generation)
    }

    /// The ordinals of its pods.
    pub fn ordinals(&self) -> std::ops::Range<u32> {
        let start = self.spec.ordinals.start;
        start..start.saturating_add(self.spec.replicas.unwrap_or(1))
    }

    /// The volumes of its pods by ordinal, if it has volumeClaimTemplates: of each, the first PVC, `<template>-<set>-<ordinal>`. `find` returns the PVC of a
    /// name.
    pub fn volumes<C: Deref<Target = Claim>>(
        &self,
        find: impl Fn(&str) -> Option<C>,
    ) -> BTreeMap<u32, guardian_lifecycle::Volume> {
        let (Some(template), Some(set)) = (self.spec.volume_claim_templates.first(), &self.metadata.name) else {
            return BTreeMap::new();
        };
        let volume = |ordinal| {
            let claim = find(&format!("{}-{set}-{ordinal}", template.metadata.name))?;
            Some((ordinal, marks::judged(&claim.metadata, claim.observed(set)?)))
        };
        self.ordinals().filter_map(volume).collect()
    }

    /// All PVCs of its pods. `find` returns the PVC of a name.
    pub fn disks<C: Deref<Target = Claim>>(&self, find: impl Fn(&str) -> Option<C>) -> Vec<guardian_lifecycle::Disk> {
        let set = self.name_any();
        let volumes = self.spec.volume_claim_templates.iter().map(|template| &template.metadata.name);
        let all = volumes.flat_map(|volume| self.ordinals().map(move |ordinal| (volume, ordinal)));
        all.filter_map(|(volume, ordinal)| find(&format!("{volume}-{set}-{ordinal}"))?.disk(volume, ordinal)).collect()
    }

    /// The name of each PVC of its pods, by the ordinal of the pod and the name of the volume.
    pub fn claim_names(&self) -> BTreeMap<(u32, String), String> {
        let set = self.name_any();
        let mut all = BTreeMap::new();
        for ordinal in self.ordinals() {
            all.extend(self.spec.template.spec.claims.iter().map(|(volume, claim)| ((ordinal, volume.clone()), claim.clone())));
            for volume in self.spec.volume_claim_templates.iter().map(|template| &template.metadata.name) {
                all.insert((ordinal, volume.clone()), format!("{volume}-{set}-{ordinal}"));
            }
        }
        all
    }

    /// A PVC that is only read, such as one with reference data, may well be full.
    fn other_claims(&self) -> guardian_lifecycle::Mounts {
        let TemplateSpec { containers, claims } = &self.spec.template.spec;
        let is_overridden =
            |name: &String| self.spec.volume_claim_templates.iter().any(|template| template.metadata.name == *name);
        let mut mounts = Vec::new();
        for name in claims.keys().filter(|name| !is_overridden(name)) {
            mounts.extend(containers.iter().filter_map(|container| {
                let mount = container.volume_mounts.iter().find(|mount| mount.name == *name && !mount.read_only)?;
                Some(guardian_lifecycle::Mount {
                    container: container.name.clone(),
                    volume: name.clone(),
                    path: mount.mount_path.clone(),
                })
            }));
        }
        guardian_lifecycle::Mounts(mounts)
    }

    fn mounts(&self) -> guardian_lifecycle::Mounts {
        let mounts = self.spec.volume_claim_templates.iter().flat_map(|template| {
            self.spec.template.spec.containers.iter().filter_map(move |container| {
                let mount = container.volume_mounts.iter().find(|mount| mount.name == template.metadata.name)?;
                Some(guardian_lifecycle::Mount {
                    container: container.name.clone(),
                    volume: mount.name.clone(),
                    path: mount.mount_path.clone(),
                })
            })
        });
        guardian_lifecycle::Mounts(mounts.collect())
    }

    /// Whether it has these annotations, and none of those with `None`.
    pub fn says(&self, annotations: &BTreeMap<&'static str, Option<String>>) -> bool {
        annotations.iter().all(|(key, value)| self.annotations().get(*key) == value.as_ref())
    }

    fn requests(&self) -> BTreeMap<String, String> {
        let value = |key: &str| Some((key.to_owned(), self.annotations().get(key)?.trim().chars().take(100).collect()));
        names::REQUESTS.into_iter().filter_map(value).collect()
    }

    /// As the core sees it.
    pub fn observed(&self, hold_of_namespace: Option<&str>) -> guardian_lifecycle::Set {
        let hold = self.annotations().get(names::HOLD).map(String::as_str).or(hold_of_namespace);
        let strategy = &self.spec.update_strategy;
        guardian_lifecycle::Set {
            name: self.metadata.name.clone().unwrap_or_default(),
            uid: self.metadata.uid.clone().unwrap_or_default(),
            created: self.metadata.creation_timestamp.as_ref().map_or(Timestamp::UNIX_EPOCH, |time| time.0),
            unchanged: self.metadata.generation.is_none_or(|generation| generation <= 1),
            ordered: self.spec.pod_management_policy != "Parallel",
            has_volumes: !self.spec.volume_claim_templates.is_empty(),
            claims: self.spec.volume_claim_templates.iter().map(|template| template.metadata.name.clone()).collect(),
            mounts: self.mounts(),
            other_claims: self.other_claims(),
            service: self.spec.service_name.clone(),
            ordinals: self.ordinals(),
            revision: Some(&self.status.update_revision).filter(|latest| self.is_observed() && !latest.is_empty()).cloned(),
            guarded: self.is_guarded(),
            in_place: self.in_place_policy().is_some(),
            pre_stop: self.pre_stop,
            on_delete: strategy.r#type == "OnDelete",
            recreates: strategy.r#type == "Recreate",
            // Without a type, the API server would have set both.
            partition: match &strategy.rolling_update {
                None if strategy.r#type == "RollingUpdate" => None,
                rolling => Some(rolling.as_ref().map_or(0, |rolling| rolling.partition)),
            },
            min_ready: SignedDuration::from_secs(self.spec.min_ready_seconds.into()),
            ready: self.status.ready_replicas,
            selector: self.spec.selector.clone(),
            requests: self.requests(),
            gitops: self.gitops,
            serves: self.spec.template.metadata.labels.contains_key(names::SERVING),
            hold: hold.map(|why| if why.is_empty() { "no reason given".to_owned() } else { why.to_owned() }),
        }
    }
}
