//! The objects of a copy in the original's namespace: whatever has to be its own, so that it cannot join the original.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};

use super::detach::edit_policy;
use super::names::Names;
use super::running::{internal_spec, without_data};
use super::source::{Object, Source, is_policy, plain};
use crate::kubernetes::{self, StatefulSet, entries, list, text, texts};
use crate::pod_template::{items, rename_references};
use crate::policy::Selector;
use crate::{guard_status, names, quantity};

/// Label of the pods of a copy, and of what was made for it. The webhook removes labels with the guardian's own prefix from templates.
pub const INSTANCE: &str = "app.kubernetes.io/instance";

/// The fields of a pod's `spec` that lead to commands and addresses.
const ADDRESS_FIELDS: [&str; 15] = [
    "containers",
    "initContainers",
    "command",
    "args",
    "env",
    "value",
    "livenessProbe",
    "readinessProbe",
    "startupProbe",
    "lifecycle",
    "preStop",
    "postStart",
    "exec",
    "httpGet",
    "host",
];

/// The VolumeSnapshots that were taken of a StatefulSet together.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// Its name.
    pub name: String,
    /// Its VolumeSnapshots.
    pub volumes: Vec<Volume>,
}

/// A VolumeSnapshot.
#[derive(Clone, Debug)]
pub struct Volume {
    /// Its name.
    pub name: String,
    /// The PVC of which it was taken.
    pub claim: String,
    /// What the storage system says that a volume needs for it, and what the original has.
    pub sizes: Vec<String>,
    /// Whether the storage system has taken it.
    pub is_taken: bool,
}

pub(super) struct Beside<'a> {
    source: &'a Source,
    /// The original StatefulSet.
    set: &'a Value,
    snapshot: &'a Snapshot,
    names: Names<'a>,
    /// The only labels of its pods, so that nothing selects them that selects the original.
    labels: BTreeMap<String, String>,
}

impl<'a> Beside<'a> {
    pub(super) fn new(source: &'a Source, to: &'a str, snapshot: &'a Snapshot) -> Self {
        let set = source.stateful_set();
        let governing = text(set, "/spec/serviceName");
        let services = source.of_kind("Service").map(Object::name).filter(|name| *name != governing).map(str::to_owned).collect();
        Self {
            source,
            set,
            snapshot,
            names: Names { set: &source.set, governing, services, to },
            labels: entries([(INSTANCE, to)]),
        }
    }

    pub(super) fn objects(&self) -> Result<Vec<Object>, String> {
        let (ordinals, config, mut all) = (self.ordinals(), self.config()?, self.services());
        all.extend(config.values().cloned());
        // The first ordinal is the same, so that texts which name pods are still right.
        for (number, from) in (StatefulSet::of(self.set).ordinals.start..).zip(&ordinals) {
            for template in list(self.set, "/spec/volumeClaimTemplates") {
                all.push(self.claim(template, number, *from)?);
            }
        }
        all.push(self.stateful_set(&config, ordinals.len())?);
        Ok(all.iter().map(|value| Object { value: plain(value), location: self.source.namespace.clone() }).collect())
    }

    /// The pods that were snapshotted. Those of the copy have no gaps between them.
    fn ordinals(&self) -> BTreeSet<u32> {
        let ordinal = |volume: &Volume| volume.claim.rsplit_once(&format!("-{}-", self.names.set))?.1.parse::<u32>().ok();
        self.snapshot.volumes.iter().filter_map(ordinal).collect()
    }

    /// What the snapshot lacks, as sentences.
    pub(super) fn gaps(&self) -> Vec<String> {
        let (from, set) = (&self.snapshot.name, &self.names.set);
        let not_taken = self.snapshot.volumes.iter().filter(|volume| !volume.is_taken);
        let not_taken =
            not_taken.map(|volume| format!("the storage system has not taken {}, so a pod waits for its volume", volume.name));
        let ordinals = self.ordinals();
        let all = StatefulSet::of(self.set).ordinals;
        let missing: Vec<String> = all.filter(|n| !ordinals.contains(n)).map(|n| format!("{set}-{n}")).collect();
        let missing = (!missing.is_empty()).then(|| {
            format!("snapshot {from} has no data of {}, so the copy has fewer pods ({})", missing.join(", "), ordinals.len())
        });
        missing.into_iter().chain(not_taken).collect()
    }

    fn metadata(&self, name: &str) -> ObjectMeta {
        ObjectMeta { labels: Some(self.labels.clone()), ..kubernetes::metadata(Some(&self.source.namespace), name) }
    }

    /// The governing Service, and one for each other Service of the original.
    fn services(&self) -> Vec<Value> {
        let service = |name: &str, spec| json!(Service { metadata: self.metadata(name), spec: Some(spec), status: None });
        let (governing, others): (Vec<_>, Vec<_>) =
            self.source.of_kind("Service").partition(|service| service.name() == self.names.governing);
        let headless = ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            selector: Some(self.labels.clone()),
            ports: governing.first().and_then(|governing| internal_spec(&governing.value).ports),
            ..ServiceSpec::default()
        };
        let own = |other: &Object| {
            let mut spec = internal_spec(&other.value);
            // The selector keeps the role, for example.
            let selector = spec.selector.get_or_insert_default();
            selector.retain(|key, _| names::PER_POD.contains(&key.as_str()));
            selector.entry(names::POD_NAME.to_owned()).and_modify(|pod| *pod = self.names.renamed(pod));
            selector.extend(self.labels.clone());
            service(&self.names.service(other.name()), spec)
        };
        [service(self.names.to, headless)].into_iter().chain(others.into_iter().map(own)).collect()
    }

    /// Its own policy, and versions of those ConfigMaps that name pods or Services of the original, by the names of these ConfigMaps.
    fn config(&self) -> Result<BTreeMap<String, Value>, String> {
        let mut all = BTreeMap::new();
        for map in self.source.of_kind("ConfigMap") {
            let (before, is_policy) = (texts(&map.value, "/data"), is_policy(&map.value));
            // A policy names its scripts, which are its other keys.
            let key = |key: &String| if is_policy { self.names.renamed(key) } else { key.clone() };
            let data: BTreeMap<String, String> =
                before.iter().map(|(name, value)| (key(name), self.names.renamed(value))).collect();
            if data == before && !is_policy {
                continue;
            }
            let mut metadata = self.metadata(&self.names.own(map.name()));
            if is_policy {
                metadata.labels.get_or_insert_default().extend(entries([(names::POLICY, "true")]));
            }
            let binary_data = kubernetes::read(&map.value, "/binaryData").unwrap_or_default();
            let mut own = json!(ConfigMap { metadata, data: Some(data), binary_data, immutable: None });
            edit_policy(&mut own, |policy| self.select_the_copy(policy))?;
            all.insert(map.name().to_owned(), own);
        }
        Ok(all)
    }

    /// Makes a policy one for the copy alone.
    fn select_the_copy(&self, policy: &mut Value) {
        json_patch::merge(policy, &json!({"selector": null, "statefulSets": null, "group": null}));
        json_patch::merge(policy, &json!({"selector": {"matchLabels": self.labels}}));
        // Here, also a single word is the name of a Service.
        for value in policy.get_mut("with").and_then(Value::as_object_mut).into_iter().flat_map(|with| with.values_mut()) {
            if let Some(service) = value.as_str().filter(|name| self.names.services.contains(*name)) {
                *value = self.names.service(service).into();
            }
        }
    }

    fn claim(&self, template: &Value, number: u32, from: u32) -> Result<Value, String> {
        let name = kubernetes::name(template);
        let claim = format!("{name}-{}-{from}", self.names.set);
        let volume = self.snapshot.volumes.iter().find(|volume| volume.claim == claim);
        let volume = volume.ok_or_else(|| {
            format!("snapshot {} has no volume {claim}, which the pod needs: choose another snapshot", self.snapshot.name)
        })?;
        let mut empty = template.clone();
        without_data(&mut empty);
        let mut spec = empty.get_mut("spec").map(Value::take).unwrap_or_default();
        let source = json!({"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": volume.name});
        json_patch::merge(&mut spec, &json!({"dataSource": source}));
        // Some drivers report the size of the data, not that of the volume, which may have grown since it was created.
        let bytes = |size: &str| quantity::parse_bytes(size);
        let own = bytes(text(&spec, "/resources/requests/storage"));
        if let Some(size) = volume.sizes.iter().max_by_key(|size| bytes(size)).filter(|size| bytes(size) > own) {
            json_patch::merge(&mut spec, &json!({"resources": {"requests": {"storage": size}}}));
        }
        let name = format!("{name}-{}-{number}", self.names.to);
        Ok(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": self.metadata(&name), "spec": spec}))
    }

    /// The original without the guardian's part, which the webhook writes anew.
    fn stateful_set(&self, config: &BTreeMap<String, Value>, replicas: usize) -> Result<Value, String> {
        let set = self.set;
        let mut own = guard_status::ejected(set)
            .map_err(|error| format!("StatefulSet {} cannot be written without the guardian's part: {error}", self.names.set))?;
        let mut spec = own.get_mut("spec").map(Value::take).unwrap_or_default();
        let labels = texts(&spec, "/template/metadata/labels");
        if let Some(template) = spec.pointer_mut("/template/spec") {
            self.rename(template);
            self.select_own(template, &labels);
            rename_references(template, &mut |kind, name| {
                if kind == "ConfigMap" && config.contains_key(name) {
                    *name = self.names.own(name);
                }
            });
        }
        for template in items(&mut spec, "/volumeClaimTemplates") {
            without_data(template);
            json_patch::merge(template, &json!({"status": null, "apiVersion": null, "kind": null}));
        }
        let pods = json!({"metadata": {"labels": null, "creationTimestamp": null}});
        json_patch::merge(&mut spec, &json!({"selector": null, "template": pods}));
        let pods = json!({"metadata": {"labels": self.labels}});
        let own = json!({"replicas": replicas, "serviceName": self.names.to, "selector": {"matchLabels": self.labels}, "template": pods});
        json_patch::merge(&mut spec, &own);
        let mut metadata = self.metadata(self.names.to);
        if let Some(record) = guard_status::record(set) {
            let policy =
                if config.contains_key(&*record.policy) { self.names.own(&record.policy) } else { record.policy.into_owned() };
            metadata.annotations = Some(entries([(names::POLICY, &policy)]));
        }
        Ok(json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}))
    }

    /// Points the affinity selectors that match the original's labels at the copy's pods.
    fn select_own(&self, value: &mut Value, labels: &BTreeMap<String, String>) {
        match value {
            Value::Array(values) => values.iter_mut().for_each(|value| self.select_own(value, labels)),
            Value::Object(fields) => {
                for (key, value) in fields {
                    if key == "labelSelector" && Selector::read(value).is_some_and(|selector| selector.matches(labels)) {
                        *value = json!({"matchLabels": self.labels});
                    }
                    self.select_own(value, labels);
                }
            }
            _ => {}
        }
    }

    /// Replaces the names of the original's pods and Services in commands, arguments and variables.
    fn rename(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.names.renamed(text),
            Value::Array(values) => values.iter_mut().for_each(|value| self.rename(value)),
            Value::Object(fields) => {
                for (key, value) in fields.iter_mut().filter(|(key, _)| ADDRESS_FIELDS.contains(&key.as_str())) {
                    // The first word of a command is a program.
                    match value.as_array_mut().filter(|_| key == "command") {
                        Some(words) => words.iter_mut().skip(1).for_each(|word| self.rename(word)),
                        None => self.rename(value),
                    }
                }
            }
            _ => {}
        }
    }
}

/// The names of the ConfigMaps that the pods of a StatefulSet read, and that of its policy.
#[must_use]
pub fn config_maps(set: &Value) -> BTreeSet<String> {
    let mut wanted: BTreeSet<String> = guard_status::record(set).map(|record| record.policy.into_owned()).into_iter().collect();
    rename_references(&mut set.pointer("/spec/template/spec").cloned().unwrap_or_default(), &mut |kind, name| {
        wanted.extend((kind == "ConfigMap").then(|| name.clone()));
    });
    wanted
}
