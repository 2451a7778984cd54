//! The `spec` of a pod. Of its volumes, only the paths of their mounts are kept, and whether each outlives the pod.

use guardian_lifecycle::ContainerSpec;
use guardian_objects::{Mount, Volume};
use guardian_recognition::persistence::Volumes;
use serde::Deserialize;

use super::starting::InitSpec;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Received")]
pub(super) struct PodSpec {
    pub(super) node_name: Option<String>,
    pub(super) subdomain: String,
    pub(super) containers: Vec<ContainerSpec>,
    /// Only the one that waits for the controller.
    pub(super) init_containers: Vec<InitSpec>,
    pub(super) volumes: Volumes,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Received {
    node_name: Option<String>,
    subdomain: String,
    containers: Vec<ReceivedContainer>,
    init_containers: Vec<InitSpec>,
    volumes: Option<Vec<Volume>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ReceivedContainer {
    #[serde(flatten)]
    spec: ContainerSpec,
    volume_mounts: Option<Vec<Mount>>,
}

impl From<Received> for PodSpec {
    fn from(received: Received) -> Self {
        let listed = received.volumes.unwrap_or_default();
        let mut volumes = Volumes::default();
        let mut containers = Vec::with_capacity(received.containers.len());
        for ReceivedContainer { spec, volume_mounts } in received.containers {
            volumes.add(&spec.name, volume_mounts.iter().flatten(), &listed);
            containers.push(spec);
        }
        Self {
            node_name: received.node_name,
            subdomain: received.subdomain,
            containers,
            init_containers: received.init_containers,
            volumes,
        }
    }
}
