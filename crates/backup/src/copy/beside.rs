//! The objects of a copy in the original's namespace: whatever has to be its own, so that it cannot join the original.

use std::collections::{BTreeMap, BTreeSet};

use guardian_admission::guard_status;
use guardian_objects::pod_template::rename_references;
use guardian_objects::quantity::parse_bytes;
use guardian_objects::{
    Claim, ConfigMap, LabelSelector, Object, PodSpec, Service, StatefulSet, Texts, entries, metadata, named, names, without_nulls,
};
use guardian_policy::Selector;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};

use super::detach::edit_policy;
use super::names::Names;
use super::running::empty_claim;
use super::source::{Manifest, Source, is_policy};

/// Label of the pods of a copy, and of what was made for it. The webhook removes labels with the guardian's own prefix from templates.
pub const INSTANCE: &str = "app.kubernetes.io/instance";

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
    set: &'a StatefulSet,
    snapshot: &'a Snapshot,
    names: Names<'a>,
    /// The only labels of its pods, so that nothing selects them that selects the original.
    labels: BTreeMap<String, String>,
}

impl<'a> Beside<'a> {
    pub(super) fn new(source: &'a Source, to: &'a str, snapshot: &'a Snapshot) -> Self {
        let set = source.stateful_set();
        let governing = set.service_name();
        let others = source.of_kind::<Service>().filter(|service| service.name() != governing);
        let services = others.map(|service| service.name().to_owned()).collect();
        Self {
            source,
            set,
            snapshot,
            names: Names { set: &source.set, governing, services, to },
            labels: entries([(INSTANCE, to)]),
        }
    }

    pub(super) fn manifests(&self) -> Result<Vec<Manifest>, String> {
        let ordinals = self.ordinals();
        let config = self.config()?;
        let mut all: Vec<Object> = vec![self.governing_service().into()];
        for service in self.source.of_kind::<Service>().filter(|service| service.name() != self.names.governing) {
            all.push(self.other_service(service).into());
        }
        all.extend(config.values().cloned().map(Object::from));
        // The first ordinal is the same, so that texts which name pods are still right.
        for (number, from) in (self.set.first_ordinal()..).zip(&ordinals) {
            for template in self.set.claim_templates() {
                all.push(self.claim(template, number, *from)?.into());
            }
        }
        all.push(self.stateful_set(&config, ordinals.len())?.into());
        Ok(all.iter().map(|object| Manifest { object: without_nulls(object), location: self.source.namespace.clone() }).collect())
    }

    /// The pods that were snapshotted. Those of the copy have no gaps between them.
    fn ordinals(&self) -> BTreeSet<u32> {
        let ordinal = |volume: &Volume| volume.claim.rsplit_once(&format!("-{}-", self.names.set))?.1.parse::<u32>().ok();
        self.snapshot.volumes.iter().filter_map(ordinal).collect()
    }

    /// What the snapshot lacks, as sentences.
    pub(super) fn gaps(&self) -> Vec<String> {
        let from = &self.snapshot.name;
        let set = self.names.set;
        let not_taken = self.snapshot.volumes.iter().filter(|volume| !volume.is_taken);
        let not_taken =
            not_taken.map(|volume| format!("the storage system has not taken {}, so a pod waits for its volume", volume.name));
        let ordinals = self.ordinals();
        let all = self.set.ordinals();
        let missing: Vec<String> = all.filter(|n| !ordinals.contains(n)).map(|n| format!("{set}-{n}")).collect();
        let missing = (!missing.is_empty()).then(|| {
            format!("snapshot {from} has no data of {}, so the copy has fewer pods ({})", missing.join(", "), ordinals.len())
        });
        missing.into_iter().chain(not_taken).collect()
    }

    fn metadata(&self, name: &str) -> ObjectMeta {
        ObjectMeta { labels: Some(self.labels.clone()), ..metadata(Some(&self.source.namespace), name) }
    }

    /// The copy has a governing Service even if that of the original is missing.
    fn governing_service(&self) -> Service {
        let original = named(self.source.of_kind::<Service>(), self.names.governing);
        let mut own = original.unwrap_or(Service::absent()).internal_version();
        own.metadata_mut().set(self.metadata(self.names.to));
        own.cluster_ip_mut().set("None");
        own.publishes_not_ready_addresses_mut().set(true);
        own.selector_mut().set(&self.labels);
        own
    }

    fn other_service(&self, original: &Service) -> Service {
        let mut own = original.internal_version();
        // The selector keeps the role, for example.
        let mut selector = own.selector();
        selector.retain(|key, _| names::PER_POD.contains(&key.as_str()));
        selector.entry(names::POD_NAME.to_owned()).and_modify(|pod| *pod = self.names.renamed(pod));
        selector.extend(self.labels.clone());
        own.selector_mut().set(selector);
        own.metadata_mut().set(self.metadata(&self.names.service(original.name())));
        own
    }

    /// Its own policy, and versions of those ConfigMaps that name pods or Services of the original, by the names of these ConfigMaps.
    fn config(&self) -> Result<BTreeMap<String, ConfigMap>, String> {
        let mut all = BTreeMap::new();
        for map in self.source.of_kind::<ConfigMap>() {
            let before = map.data();
            let is_policy = is_policy(map);
            // A policy names its scripts, which are its other keys.
            let key = |key: &String| if is_policy { self.names.renamed(key) } else { key.clone() };
            let data: Texts = before.iter().map(|(name, value)| (key(name), self.names.renamed(value))).collect();
            if data == before && !is_policy {
                continue;
            }
            let metadata = self.metadata(&self.names.own(map.name()));
            let mut own =
                ConfigMap::from_json(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}));
            if is_policy {
                own.labels_mut().insert(names::POLICY, "true");
            }
            let binary_data = map.binary_data();
            if !binary_data.is_empty() {
                own.binary_data_mut().set(binary_data);
            }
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

    fn claim(&self, template: &Claim, number: u32, from: u32) -> Result<Claim, String> {
        let name = template.name();
        let claim = format!("{name}-{}-{from}", self.names.set);
        let volume = self.snapshot.volumes.iter().find(|volume| volume.claim == claim);
        let volume = volume.ok_or_else(|| {
            format!("snapshot {} has no volume {claim}, which the pod needs: choose another snapshot", self.snapshot.name)
        })?;
        let mut own = empty_claim(template);
        own.metadata_mut().set(self.metadata(&format!("{name}-{}-{number}", self.names.to)));
        own.data_source_mut().set(json!({"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": volume.name}));
        // Some drivers report the size of the data, not that of the volume, which may have grown since it was created.
        if let Some(largest) = volume.sizes.iter().max_by_key(|size| parse_bytes(size))
            && parse_bytes(largest) > parse_bytes(template.requested_size())
        {
            own.requested_size_mut().set(largest);
        }
        Ok(own)
    }

    /// The original without the guardian's part, which the webhook writes anew.
    fn stateful_set(&self, config: &BTreeMap<String, ConfigMap>, replicas: usize) -> Result<StatefulSet, String> {
        let ejected = guard_status::ejected(self.set)
            .map_err(|error| format!("StatefulSet {} cannot be written without the guardian's part: {error}", self.names.set))?;
        let mut own = StatefulSet::from_json(json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "spec": ejected.spec()}));
        own.metadata_mut().set(self.metadata(self.names.to));
        if let Some(pod) = own.pod_spec_mut().get() {
            pod.rewrite_addresses(|text| self.names.renamed(text));
            self.select_own(pod, &ejected.pod_labels());
            rename_references(pod, &mut |kind, name| {
                if kind == "ConfigMap" && config.contains_key(name) {
                    *name = self.names.own(name);
                }
            });
        }
        for template in own.claim_templates_mut().items() {
            template.unlink_existing_data();
            template.merge(&json!({"status": null, "apiVersion": null, "kind": null}));
        }
        own.declared_replicas_mut().set(replicas);
        own.service_name_mut().set(self.names.to);
        own.selector_mut().set(self.selector());
        own.pod_labels_mut().set(&self.labels);
        own.template_mut().or_create().created_mut().remove();
        if let Some(policy) = guard_status::guarding_policy(self.set) {
            let policy = if config.contains_key(&*policy) { self.names.own(&policy) } else { policy };
            own.annotations_mut().insert(names::POLICY, &policy);
        }
        Ok(own)
    }

    /// Points the affinity selectors that match the original's labels at the copy's pods.
    fn select_own(&self, pod: &mut PodSpec, original_labels: &Texts) {
        pod.edit_label_selectors(|selector| {
            if Selector::read(selector).is_some_and(|selector| selector.matches(original_labels)) {
                *selector = self.selector();
            }
        });
    }

    /// The selector of the copy's pods.
    fn selector(&self) -> LabelSelector {
        LabelSelector::from_json(json!({"matchLabels": self.labels}))
    }
}

/// The names of the ConfigMaps that the pods of a StatefulSet read, and that of its policy.
#[must_use]
pub fn config_maps(set: &StatefulSet) -> BTreeSet<String> {
    let mut wanted: BTreeSet<String> = guard_status::guarding_policy(set).into_iter().collect();
    rename_references(&mut set.pod_spec().clone(), &mut |kind, name| {
        wanted.extend((kind == "ConfigMap").then(|| name.clone()));
    });
    wanted
}
