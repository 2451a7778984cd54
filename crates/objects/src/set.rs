//! A StatefulSet.

use std::fmt::Display;
use std::ops::Range;

use serde_json::{Value, json};

use crate::{Claim, LabelSelector, PodSpec, PodTemplate, Texts};

models! {
    /// A StatefulSet, whether it is rendered or stored.
    StatefulSet like apps::StatefulSet {
        spec, spec_mut: Option<&Value> = "/spec";
        declared_replicas, declared_replicas_mut: Option<u32> = "/spec/replicas";
        first_ordinal, first_ordinal_mut: u32 = "/spec/ordinals/start";
        service_name, service_name_mut: &str = "/spec/serviceName";
        selector, selector_mut: &LabelSelector = "/spec/selector";
        pod_management_policy: &str = "/spec/podManagementPolicy";
        min_ready_seconds: u64 = "/spec/minReadySeconds";
        strategy: Option<&Value> = "/spec/updateStrategy";
        strategy_type, strategy_type_mut: &str = "/spec/updateStrategy/type";
        partition, partition_mut: u32 = "/spec/updateStrategy/rollingUpdate/partition";
        template, template_mut: &PodTemplate = "/spec/template";
        pod_labels, pod_labels_mut: Texts = "/spec/template/metadata/labels";
        pod_annotations, pod_annotations_mut: Texts = "/spec/template/metadata/annotations";
        pod_spec, pod_spec_mut: &PodSpec = "/spec/template/spec";
        claim_templates, claim_templates_mut: &[Claim] = "/spec/volumeClaimTemplates";
        retention_policy, retention_policy_mut: Option<&Value> = "/spec/persistentVolumeClaimRetentionPolicy";
        retention_when_deleted, retention_when_deleted_mut: &str = "/spec/persistentVolumeClaimRetentionPolicy/whenDeleted";
        retention_when_scaled: &str = "/spec/persistentVolumeClaimRetentionPolicy/whenScaled";
        observed_generation, observed_generation_mut: u64 = "/status/observedGeneration";
        existing_replicas, existing_replicas_mut: u32 = "/status/replicas";
        ready_replicas, ready_replicas_mut: u32 = "/status/readyReplicas";
        updated_replicas: u32 = "/status/updatedReplicas";
        current_revision: &str = "/status/currentRevision";
        update_revision, update_revision_mut: &str = "/status/updateRevision";
    }
}

kind!(StatefulSet like apps::StatefulSet);

impl StatefulSet {
    /// The ordinals that its pods should have.
    pub fn ordinals(&self) -> Range<u32> {
        let first = self.first_ordinal();
        first..first.saturating_add(self.declared_replicas().unwrap_or(1))
    }

    /// Like [`Self::ordinals`], but empty for a manifest that the API server would refuse for a wrong type.
    pub fn valid_ordinals(&self) -> Range<u32> {
        if self.check_types_of_state().is_ok() { self.ordinals() } else { 0..0 }
    }

    /// The number of pods that it should have.
    pub fn replicas(&self) -> u32 {
        self.ordinals().end - self.first_ordinal()
    }

    /// Whether each pod is created only when the one before it is ready.
    pub fn is_ordered(&self) -> bool {
        self.pod_management_policy() != "Parallel"
    }

    /// Whether Kubernetes has seen its latest change.
    pub fn is_observed(&self) -> bool {
        self.observed_generation() >= self.generation()
    }

    /// The revision of the present template, once Kubernetes has seen that.
    pub fn present_revision(&self) -> Option<&str> {
        let revision = self.update_revision();
        (self.is_observed() && !revision.is_empty()).then_some(revision)
    }

    /// The PVC behind a volume of the pod with this ordinal.
    pub fn claim_of(&self, volume: &str, ordinal: impl Display) -> Option<String> {
        if self.claim_templates().iter().any(|template| template.name() == volume) {
            return Some(format!("{volume}-{}-{ordinal}", self.name()));
        }
        self.pod_spec().claims().find(|(name, _)| *name == volume).map(|(_, claim)| claim.to_owned())
    }

    /// The PVCs that Kubernetes would create for the pod with this ordinal.
    pub fn new_claims(&self, ordinal: u32) -> Vec<Claim> {
        let claim = |template: &Claim| {
            let mut labels = template.labels();
            labels.extend(self.selector().match_labels());
            let name = self.claim_of(template.name(), ordinal);
            let metadata = json!({"name": name, "labels": labels, "annotations": template.annotations()});
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template.spec()})
        };
        self.claim_templates().iter().map(claim).map(Claim::from_json).collect()
    }

    /// The fields of `spec` in which another version differs, although Kubernetes lets nobody change them.
    pub fn fixed_fields_changed_in(&self, other: &Self) -> Vec<&'static str> {
        let both = self.fixed_fields().into_iter().zip(other.fixed_fields());
        both.filter(|(own, other)| own != other).map(|((field, _), _)| field).collect()
    }

    /// The values leave out what the API server adds by default.
    fn fixed_fields(&self) -> [(&'static str, Value); 4] {
        let claim = |claim: &Claim| {
            let metadata = json!([claim.name(), claim.labels(), claim.annotations()]);
            json!([metadata, claim.class(), claim.requested_bytes(), claim.access_modes(), claim.selector(), claim.data_source()])
        };
        [
            ("selector", json!([self.selector().match_labels(), self.selector().match_expressions()])),
            ("serviceName", json!(self.service_name())),
            ("podManagementPolicy", json!(self.is_ordered())),
            ("volumeClaimTemplates", self.claim_templates().iter().map(claim).collect()),
        ]
    }
}

/// The ordinal of a pod of this StatefulSet; `None` if the name is that of another pod.
#[must_use]
pub fn ordinal(set: &str, pod: &str) -> Option<u32> {
    pod.strip_prefix(set)?.strip_prefix('-')?.parse().ok()
}
