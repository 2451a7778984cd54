//! The risks to the data: its volumes, its durability, and the version that opens it.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::inventory::Kind;
use super::risk::Risk;
use super::risk::Severity::{High, Low, Medium};
use super::subject::{Subject, claim_names, named_claims};
use crate::kubernetes::{image_tag, list, name, name_of, text};
use crate::retention::{self, WHEN_DELETED, WHEN_SCALED};

pub(super) const NOT_ON_A_VOLUME: &str = "data-not-on-volume";
pub(super) const LOSES_WRITES: &str = "crash-loses-writes";

pub(super) fn risks(subject: &Subject<'_>) -> impl Iterator<Item = Risk> {
    let of_data = subject.stores_data().then(|| {
        [
            not_on_a_volume(subject),
            claims_deleted(subject),
            claim_of_release(subject),
            loses_writes(subject),
            cannot_grow(subject),
        ]
    });
    of_data.into_iter().flatten().flatten().chain(floating_tag(subject))
}

fn not_on_a_volume(subject: &Subject<'_>) -> Option<Risk> {
    let consequence = if subject.lasting_mounts().next().is_none() {
        "A pod that is replaced starts without its data, because the server has no persistent volume.".to_owned()
    } else {
        // Only a variable of the server is certain to be in force: a ConfigMap may have the settings of other cases, too.
        let folder = subject.found.settings.data_folder(subject.found.database)?;
        let is_set = subject.found.settings.variables().values().any(|value| value.trim_end_matches('/') == folder);
        let above = subject.mounts().filter(|(path, _)| Path::new(folder).starts_with(path));
        let is_kept = above.max_by_key(|(path, _)| path.len()).is_some_and(|(_, lasts)| lasts)
            || subject.lasting_mounts().any(|path| Path::new(path).starts_with(folder));
        (is_set && !is_kept)
            .then(|| format!("A pod that is replaced starts without its data, because {folder} is on no persistent volume."))?
    };
    Some(Risk::new(NOT_ON_A_VOLUME, High, consequence, "Unless it is a cache, take a backup, and then put the data on a PVC."))
}

fn claims_deleted(subject: &Subject<'_>) -> Option<Risk> {
    let (severity, when, field) = if retention::deletes_claims(subject.set, WHEN_DELETED) {
        (High, "Deleting the StatefulSet, as `helm uninstall` does, deletes its PVCs", WHEN_DELETED)
    } else if retention::deletes_claims(subject.set, WHEN_SCALED) {
        (High, "Scaling the StatefulSet to zero deletes all its PVCs", WHEN_SCALED)
    } else {
        return None;
    };
    let consequence = format!("{when}, because persistentVolumeClaimRetentionPolicy.{field} is Delete.");
    Some(Risk::new("volumes-deleted", severity, consequence, "Set both fields of that policy to Retain."))
}

/// Helm deletes a PVC that is an object of the release. It leaves those alone that Kubernetes has made from a template.
fn claim_of_release(subject: &Subject<'_>) -> Option<Risk> {
    let is_deleted = |claim: &&Value| {
        let annotation = |key: &str| claim.pointer("/metadata/annotations").and_then(|all| all.get(key)?.as_str());
        annotation("meta.helm.sh/release-name").is_some() && annotation("helm.sh/resource-policy") != Some("keep")
    };
    let mut claims = named_claims(subject.set).filter_map(|claim| subject.inventory.find(Kind::CLAIM, subject.namespace, claim));
    let consequence =
        format!("`helm uninstall` deletes the PVC {}, because it is part of a release.", name(claims.find(is_deleted)?));
    Some(Risk::new("volumes-deleted", High, consequence, "Give it the annotation helm.sh/resource-policy: keep in the chart."))
}

fn loses_writes(subject: &Subject<'_>) -> Option<Risk> {
    let (rules, settings) = (subject.found.database.description.durability.as_ref()?, &subject.found.settings);
    let says = |phrases: &[String]| phrases.iter().any(|phrase| settings.says(phrase));
    let image = text(subject.found.container, "/image");
    let has_default = !rules.off_unless.is_empty()
        && !says(&rules.off_unless)
        && !rules.off_unless.iter().any(|word| image.contains(word))
        && sees_configuration(subject);
    let is_off = settings.unseen.is_empty() && says(&rules.off_with) && !says(&rules.on_with);
    (is_off || has_default).then(|| Risk::new(LOSES_WRITES, Medium, &rules.consequence, &rules.remedy))
}

/// Whether the manifests have all that configures the server. A configuration file can also be in a Secret or in the image.
fn sees_configuration(subject: &Subject<'_>) -> bool {
    let settings = &subject.found.settings;
    let volumes = list(subject.set, "/spec/template/spec/volumes");
    let has_map = volumes.iter().any(|volume| volume.get("configMap").is_some());
    let is_configuration = |volume: &Value| volume.get("secret").is_some() && name_of(volume).contains("conf");
    settings.is_complete() && (has_map || !settings.contains(".conf")) && !volumes.iter().any(is_configuration)
}

fn cannot_grow(subject: &Subject<'_>) -> Option<Risk> {
    let inventory = subject.inventory;
    let existing: Vec<&Value> =
        claim_names(subject.set).filter_map(|claim| inventory.find(Kind::CLAIM, subject.namespace, &claim)).collect();
    let claims = if existing.is_empty() { list(subject.set, "/spec/volumeClaimTemplates").iter().collect() } else { existing };
    let classes =
        claims.into_iter().filter_map(|claim| inventory.class(claim.pointer("/spec/storageClassName").and_then(Value::as_str)));
    // These provisioners give a folder of the node, whose size is not that of the PVC.
    let is_limited =
        |class: &&Value| !["local-path", "hostpath", "host-path"].iter().any(|word| text(class, "/provisioner").contains(word));
    let fixed: BTreeSet<&str> =
        classes.filter(|class| class.get("allowVolumeExpansion") != Some(&true.into())).filter(is_limited).map(name).collect();
    let consequence =
        format!("A full disk cannot be enlarged, because the StorageClass {} does not allow volume expansion.", fixed.first()?);
    let remedy = "Set allowVolumeExpansion in that class if its driver supports it, or move the data to another class.";
    Some(Risk::new("disk-cannot-grow", Low, consequence, remedy))
}

fn floating_tag(subject: &Subject<'_>) -> Option<Risk> {
    let (image, tag) = (text(subject.found.container, "/image"), image_tag(subject.found.container));
    let version = tag.trim_start_matches('v').split('-').next().unwrap_or_default();
    let is_moving = ["latest", "stable", "edge", "main", "lts", "alpine", "management", "bookworm", "trixie"].contains(&version);
    let (severity, what) = match version.parse::<u8>() {
        _ if image.contains('@') => return None,
        Ok(_) => (Low, "another release than the other pods, or than before"),
        Err(_) if is_moving => (Medium, "another major version, which may not open the data"),
        Err(_) => return None,
    };
    let consequence = format!("A new pod can get {what}, because the tag `{tag}` of its image moves.");
    Some(Risk::new("floating-tag", severity, consequence, "Name the exact version or a digest."))
}
