//! The definition of a repository: who may use it, and how its Jobs run. An administrator writes it into a ConfigMap beside the Secret
//! of the same name. A policy can set none of this.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{is_dns_label, quantity};
use guardian_policy::{Keep, Resource};
use k8s_openapi::api::core::v1::{Toleration, Volume};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::jobs::{Limits, Placement, RESTIC_IMAGE, Restic, STORAGE, Worker};
use crate::stored::{CLUSTER_VARIABLE, SOURCE_VARIABLE};

/// The key of the definition in its ConfigMap.
pub const KEY: &str = "repository.yaml";
/// The longest name that leaves room for those of the repository's own objects.
const LONGEST_NAME: usize = 40;
/// The most bytes of a definition.
const LONGEST_TEXT: usize = 64 << 10;

/// A repository that an administrator has set up.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The namespace of its ConfigMap, its Secret, its ServiceAccount and its Jobs.
    pub namespace: String,
    /// The name of the first three.
    pub name: String,
    /// What the ConfigMap says.
    pub settings: Settings,
    /// The limits of the Jobs.
    pub limits: Limits,
    /// The bytes that a Job requests for restic's cache.
    storage: u64,
    volume: Option<Volume>,
}

/// The definition as it is written.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Settings {
    /// The name under which this cluster stores its backups. It sees none of another source.
    pub source: String,
    /// The namespaces whose policies may name the repository.
    pub namespaces: BTreeSet<String>,
    /// What retention keeps, whatever a policy says.
    #[serde(default)]
    pub keep_at_least: Keep,
    /// How backups are proven.
    #[serde(default)]
    pub proofs: Proofs,
    /// If the Jobs need a NetworkPolicy: the further ports that it allows.
    pub egress_ports: Option<Vec<u16>>,
    restic_image: Option<String>,
    cpu: Option<String>,
    memory: Option<String>,
    ephemeral_storage: Option<String>,
    volume: Option<Map<String, Value>>,
    #[serde(default)]
    pod_labels: BTreeMap<String, String>,
    #[serde(default)]
    pod_annotations: BTreeMap<String, String>,
    #[serde(default)]
    node_selector: BTreeMap<String, String>,
    #[serde(default)]
    tolerations: Vec<Toleration>,
}

/// How backups are proven.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Proofs {
    /// Whether a copy starts although it can reach its original.
    pub skip_isolation_test: bool,
    /// The StorageClass of the copies' volumes.
    pub storage_class: Option<String>,
}

/// The namespace in which the backups of a namespace are proven.
#[must_use]
pub fn proofs_of(namespace: &str) -> String {
    format!("{namespace}-proofs")
}

/// Removes from the data of a ConfigMap what no definition has, so that a watch need not keep it.
pub fn keep_known(data: &mut BTreeMap<String, String>) {
    data.retain(|key, text| key == KEY && text.len() <= LONGEST_TEXT);
}

impl Definition {
    /// Reads the data of the ConfigMap with this name.
    ///
    /// # Errors
    /// With a sentence that names the ConfigMap and what is wrong in it.
    pub fn read(namespace: &str, name: &str, data: &BTreeMap<String, String>) -> Result<Self, String> {
        Self::of_text(namespace, name, data.get(KEY))
            .map_err(|why| format!("the definition of the repository {namespace}/{name} is invalid: {why}"))
    }

    fn of_text(namespace: &str, name: &str, text: Option<&String>) -> Result<Self, String> {
        let text = text.filter(|text| text.len() <= LONGEST_TEXT);
        let text = text.ok_or_else(|| format!("its ConfigMap has no key {KEY} of at most {} KiB", LONGEST_TEXT >> 10))?;
        if !is_dns_label(name) || name.len() > LONGEST_NAME {
            return Err(format!("its name must have at most {LONGEST_NAME} of a-z, 0-9 and -"));
        }
        // The error reaches the teams, so it quotes no line of the administrator's text.
        let options = serde_saphyr::options! { with_snippet: false };
        let settings: Settings = serde_saphyr::from_str_with_options(text, options).map_err(|error| error.to_string())?;
        if !is_dns_label(&settings.source) {
            return Err("`source` must be a name of a-z, 0-9 and -, such as production".to_owned());
        }
        let limits = Limits {
            cpu: amount("cpu", settings.cpu.as_deref(), Resource::Cpu, 1)?.unwrap_or(Limits::USUAL.cpu),
            memory: amount("memory", settings.memory.as_deref(), Resource::Memory, 128 << 20)?.unwrap_or(Limits::USUAL.memory),
        };
        let storage = amount("ephemeralStorage", settings.ephemeral_storage.as_deref(), Resource::Memory, 0)?.unwrap_or(STORAGE);
        let volume = settings.volume.clone().map(volume).transpose()?;
        Ok(Self { namespace: namespace.to_owned(), name: name.to_owned(), settings, limits, storage, volume })
    }

    /// `NAMESPACE/NAME`, as a policy names it.
    #[must_use]
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    /// The pod of a Job that uses the repository.
    pub(crate) fn worker(&self, cluster: &str, image: &str, name: &str, arguments: Vec<String>) -> Worker {
        Worker {
            namespace: self.namespace.clone(),
            name: name.to_owned(),
            image: image.to_owned(),
            restic: Some(self.restic(cluster)),
            limits: self.limits,
            arguments,
            switches: &[],
            egress_ports: self.settings.egress_ports.clone(),
        }
    }

    /// How a Job reaches the repository. `cluster` tells this cluster from a rebuilt or a second one, and is empty if it is unknown.
    #[must_use]
    pub fn restic(&self, cluster: &str) -> Restic {
        let settings = &self.settings;
        let placement = Placement {
            account: self.name.clone(),
            labels: settings.pod_labels.clone(),
            annotations: settings.pod_annotations.clone(),
            node_selector: settings.node_selector.clone(),
            tolerations: settings.tolerations.clone(),
            volume: self.volume.clone(),
            variables: vec![(SOURCE_VARIABLE, settings.source.clone()), (CLUSTER_VARIABLE, cluster.to_owned())],
        };
        Restic {
            image: settings.restic_image.clone().unwrap_or_else(|| RESTIC_IMAGE.to_owned()),
            secret: self.name.clone(),
            storage: self.storage,
            placement: Some(placement),
        }
    }
}

fn amount(key: &str, text: Option<&str>, resource: Resource, least: u64) -> Result<Option<u64>, String> {
    let read = |text| quantity::parse(text, resource).filter(|amount| *amount >= least);
    let wrong = || format!("`{key}` must be a quantity of at least {}", quantity::text(least, resource));
    text.map(|text| read(text).ok_or_else(wrong)).transpose()
}

/// Kubernetes takes a volume without a known source for an emptyDir, which would lose each backup with its pod.
fn volume(mut source: Map<String, Value>) -> Result<Volume, String> {
    let lasts = ["persistentVolumeClaim", "nfs", "csi"].iter().any(|kind| source.contains_key(*kind));
    if !lasts || source.len() > 1 {
        return Err("`volume` must have one of the keys persistentVolumeClaim, nfs and csi".to_owned());
    }
    source.insert("name".to_owned(), "repository".into());
    serde_json::from_value(Value::Object(source)).map_err(|error| format!("`volume`: {error}"))
}
