//! What the definition of a repository adds to the pods of its Jobs.

use guardian_objects::Texts;
use k8s_openapi::api::core::v1::{
    Affinity, EnvVar, EnvVarSource, ObjectFieldSelector, PodAffinity, PodAffinityTerm, PodSecurityContext, PodSpec, Toleration,
    Volume, WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};

use super::{NODE_VARIABLE, REPOSITORY_FOLDER, USER, mount, variable};

/// The identity of a pod, its nodes, and the volume with its repository.
#[derive(Clone, Debug)]
pub struct Placement {
    /// The ServiceAccount, which the administrator has created.
    pub account: String,
    pub(crate) labels: Texts,
    pub(crate) annotations: Texts,
    pub(crate) node_selector: Texts,
    pub(crate) tolerations: Vec<Toleration>,
    pub(crate) volume: Option<Volume>,
    pub(crate) variables: Vec<(&'static str, String)>,
}

impl Placement {
    pub(super) fn label(&self, metadata: &mut ObjectMeta) {
        metadata.labels.get_or_insert_default().extend(self.labels.clone());
        if !self.annotations.is_empty() {
            metadata.annotations.get_or_insert_default().extend(self.annotations.clone());
        }
    }

    /// `siblings` are the labels of all pods that use the repository.
    pub(super) fn place(&self, pod: &mut PodSpec, siblings: &Texts) {
        pod.service_account_name = Some(self.account.clone());
        pod.node_selector.get_or_insert_default().extend(self.node_selector.clone());
        pod.tolerations = Some(self.tolerations.clone()).filter(|tolerations| !tolerations.is_empty());
        for container in &mut pod.containers {
            container.env.get_or_insert_default().extend(self.variables.iter().cloned().map(variable));
            // The scheduler reports the end of a Job that could not write to the ledger.
            container.termination_message_policy = Some("FallbackToLogsOnError".to_owned());
            if let Some(volume) = &self.volume {
                container.volume_mounts.get_or_insert_default().push(mount(volume, REPOSITORY_FOLDER));
                container.env.get_or_insert_default().push(own_node());
            }
        }
        if let Some(volume) = &self.volume {
            pod.volumes.get_or_insert_default().push(volume.clone());
            pod.security_context = Some(PodSecurityContext {
                fs_group: Some(USER),
                fs_group_change_policy: Some("OnRootMismatch".to_owned()),
                ..PodSecurityContext::default()
            });
            pod.affinity = volume.persistent_volume_claim.is_some().then(|| beside(siblings));
        }
    }
}

fn own_node() -> EnvVar {
    let field = ObjectFieldSelector { field_path: "spec.nodeName".to_owned(), api_version: None };
    let source = EnvVarSource { field_ref: Some(field), ..EnvVarSource::default() };
    EnvVar { name: NODE_VARIABLE.to_owned(), value: None, value_from: Some(source) }
}

/// Most disks can be attached to only one node, so a pod on another node would wait for the running ones.
fn beside(labels: &Texts) -> Affinity {
    let term = PodAffinityTerm {
        label_selector: Some(LabelSelector { match_labels: Some(labels.clone()), match_expressions: None }),
        topology_key: "kubernetes.io/hostname".to_owned(),
        ..PodAffinityTerm::default()
    };
    let preferred = vec![WeightedPodAffinityTerm { weight: 100, pod_affinity_term: term }];
    let affinity =
        PodAffinity { preferred_during_scheduling_ignored_during_execution: Some(preferred), ..PodAffinity::default() };
    Affinity { pod_affinity: Some(affinity), ..Affinity::default() }
}
