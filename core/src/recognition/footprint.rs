//! Whose database a StatefulSet is, and on which PVCs it has its data.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use jiff::Timestamp;
use serde_json::Value;

use super::{Arrangement, Database, Recognised, recognise};
use crate::kubernetes::{self, list, name_of, text, texts};
use crate::names;
use crate::policy::Logic;

/// A ledger has no room for more members.
const MOST_MEMBERS: usize = 1000;

/// What a StatefulSet shows of its place among the others of its namespace.
#[derive(Clone, Debug, Default)]
pub struct Footprint {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`; `None` if it is not stored yet.
    pub created: Option<Timestamp>,
    /// Its database; `None` if it runs no known one, or has no data of its own: it has only replicas, arbiters or routers, or is a Redis
    /// without a PVC.
    pub database: Option<Database>,
    /// See [`releases`].
    pub releases: BTreeSet<String>,
    /// `spec.selector.matchLabels`.
    pub selector: BTreeMap<String, String>,
    /// `spec.serviceName`.
    pub service: String,
    /// The ordinals of its pods.
    pub ordinals: Range<u32>,
    /// The predecessors without whose data it may start.
    pub allowed: BTreeSet<String>,
    /// Whether a restore to a moment is filling its volume.
    pub is_restoring: bool,
    volumes: Vec<Volume>,
}

/// A persistent volume of the pods.
#[derive(Clone, Debug)]
struct Volume {
    /// The name in `volumeClaimTemplates`, or that of the PVC.
    name: String,
    is_template: bool,
    has_data: bool,
}

impl Footprint {
    /// The footprint of a StatefulSet.
    #[must_use]
    pub fn of(set: &Value) -> Self {
        let found = recognise(set, &[]).ok();
        let volumes = volumes(set, found.as_ref());
        let has_own_data = |found: &Recognised<'_>| {
            !matches!(found.arrangement, Arrangement::TwoSets | Arrangement::WithoutData(_))
                && (!found.database.has(Logic::Redis) || volumes.iter().any(|volume| volume.has_data))
        };
        let annotation = |key: &'static str| {
            let all = ["/metadata/annotations", "/spec/template/metadata/annotations"];
            all.into_iter().filter_map(move |at| set.pointer(at)?.get(key)?.as_str())
        };
        let number = |at| set.pointer(at).and_then(Value::as_u64).and_then(|number| u32::try_from(number).ok());
        let first = number("/spec/ordinals/start").unwrap_or(0);
        Self {
            name: kubernetes::name(set).to_owned(),
            uid: text(set, "/metadata/uid").to_owned(),
            created: text(set, "/metadata/creationTimestamp").parse().ok(),
            database: found.filter(has_own_data).map(|found| found.database.server()),
            releases: releases(set),
            selector: texts(set, "/spec/selector/matchLabels"),
            service: text(set, "/spec/serviceName").to_owned(),
            ordinals: first..first.saturating_add(number("/spec/replicas").unwrap_or(1)),
            allowed: annotation(names::ALLOW_EMPTY_START)
                .flat_map(|all| all.split(','))
                .map(|name| name.trim().to_owned())
                .collect(),
            is_restoring: annotation(names::RESTORING).next().is_some(),
            volumes,
        }
    }

    /// The footprint of a StatefulSet that the API server has not stored yet.
    #[must_use]
    pub fn unstored(self) -> Self {
        Self { created: None, ..self }
    }

    /// The names of the PVCs with its data, and for each whether Kubernetes creates it from a template.
    pub fn data_claims(&self) -> impl Iterator<Item = (String, bool)> {
        self.volumes.iter().filter(|volume| volume.has_data).flat_map(move |volume| {
            let of_pods = self.ordinals.clone().take(if volume.is_template { MOST_MEMBERS } else { 0 });
            let of_pods = of_pods.map(move |ordinal| (format!("{}-{}-{ordinal}", volume.name, self.name), true));
            of_pods.chain((!volume.is_template).then(|| (volume.name.clone(), false)))
        })
    }

    /// Whether a pod with any ordinal would have this PVC, also if only to copy from it.
    #[must_use]
    pub fn uses(&self, claim: &str) -> bool {
        let template = names::set_and_ordinal(claim).and_then(|(both, _)| both.strip_suffix(&self.name)?.strip_suffix('-'));
        self.volumes.iter().any(|volume| Some(volume.name.as_str()) == if volume.is_template { template } else { Some(claim) })
    }
}

/// The names that Helm, Argo CD and the usual labels give to the release of an object.
#[must_use]
pub fn releases(object: &Value) -> BTreeSet<String> {
    let labels = ["/metadata/labels", "/spec/selector/matchLabels"].into_iter();
    let labels = labels.flat_map(|at| ["app.kubernetes.io/instance", "release"].map(|key| (at, key)));
    let annotations = ["meta.helm.sh/release-name", "argocd.argoproj.io/tracking-id"].map(|key| ("/metadata/annotations", key));
    // Argo CD's ID begins with the name of the Application.
    let release = |(at, key): (&str, &str)| object.pointer(at)?.get(key)?.as_str()?.split(':').next();
    labels.chain(annotations).filter_map(release).filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// The data is on the volume with its folder. If that is unknown, it is on those that the server can write, and templates come first.
fn volumes(set: &Value, found: Option<&Recognised<'_>>) -> Vec<Volume> {
    let templates = list(set, "/spec/volumeClaimTemplates").iter().map(kubernetes::name).map(|name| (name, name, true));
    let listed = list(set, "/spec/template/spec/volumes").iter();
    let listed = listed.filter_map(|one| Some((name_of(one), one.pointer("/persistentVolumeClaim/claimName")?.as_str()?, false)));
    let all: Vec<(&str, &str, bool)> = templates.chain(listed).collect();

    let mounts = found.map(|found| list(found.container, "/volumeMounts")).unwrap_or_default();
    let folder = found.and_then(|found| found.settings.data_folder(found.database)).map(Path::new);
    let of_folder = mounts.iter().filter(|mount| folder.is_some_and(|folder| folder.starts_with(text(mount, "/mountPath"))));
    let of_folder = of_folder.max_by_key(|mount| text(mount, "/mountPath").len()).map(name_of);
    let is_written =
        |name: &str| mounts.iter().any(|mount| name_of(mount) == name && mount.get("readOnly") != Some(&Value::Bool(true)));
    let has_template = all.iter().any(|(mounted, _, is_template)| *is_template && is_written(mounted));
    let volume = |(mounted, name, is_template): (&str, &str, bool)| {
        let has_data = of_folder.map_or_else(|| is_written(mounted) && is_template == has_template, |data| data == mounted);
        Volume { name: name.to_owned(), is_template, has_data }
    };
    all.into_iter().map(volume).collect()
}
