//! The risks to the data: its volumes and its durability.

use std::collections::BTreeSet;

use guardian_objects::retention::{self, WHEN_DELETED, WHEN_SCALED};
use guardian_policy::Logic;
use guardian_recognition::Persistence;
use guardian_recognition::rules::rule;

use super::risk::risk_of;
use super::risk::{MEDIUM, Risk, risk};
use super::storage::{DataClaim, Storage};
use super::subject::Subject;

/// Follows the advice to turn on the append-only file of Redis.
pub(super) const IN_THAT_ORDER: &str = "Do not skip CONFIG SET: a Redis that starts with appendonly yes and without that file starts empty, \
                             which destroys the data.";

/// The ways in which data is lost.
pub(super) fn losses(subject: &Subject<'_>, storage: &Storage<'_>) -> Vec<Risk> {
    match &storage.lost {
        _ if !subject.stores_data() => Vec::new(),
        Some(why) => {
            let consequence = format!("A pod that is replaced starts without its data, because {why}.");
            let remedy = "Unless it is a cache, take a dump before anything restarts the pod. Then put the data on a PVC, and load the dump.";
            vec![risk(rule::DATA_NOT_ON_VOLUME, consequence, remedy)]
        }
        None => {
            [claims_deleted(subject), claim_of_release(subject, storage), loses_writes(subject)].into_iter().flatten().collect()
        }
    }
}

/// Whether its settings say that it is a cache: it saves nothing, or drops any key when its memory is full.
pub(super) fn is_set_up_as_cache(subject: &Subject<'_>) -> bool {
    saves_nothing(subject) || subject.found.settings.says("maxmemory-policy allkeys")
}

fn claims_deleted(subject: &Subject<'_>) -> Option<Risk> {
    let (when, field) = if retention::deletes_claims(subject.set, WHEN_DELETED) {
        ("Deleting the StatefulSet, as `helm uninstall` does, deletes its PVCs", WHEN_DELETED)
    } else if retention::deletes_claims(subject.set, WHEN_SCALED) {
        ("Scaling the StatefulSet to zero deletes all its PVCs", WHEN_SCALED)
    } else {
        return None;
    };
    let consequence = format!("{when}, because persistentVolumeClaimRetentionPolicy.{field} is Delete.");
    Some(risk(rule::VOLUMES_DELETED, consequence, "Set both fields of that policy to Retain."))
}

/// Helm deletes a PVC that is an object of the release. It leaves those alone that Kubernetes has made from a template.
fn claim_of_release(subject: &Subject<'_>, storage: &Storage<'_>) -> Option<Risk> {
    let volumes = subject.set.pod_spec().volumes();
    let is_named = |claim: &&DataClaim<'_>| volumes.iter().any(|volume| volume.claim_name().unwrap_or_default() == claim.name);
    let is_deleted = |claim: &&DataClaim<'_>| {
        // Helm adds its annotations when it installs, so a rendered chart has only its labels.
        let is_rendered = !subject.inventory.is_cluster
            && ["app.kubernetes.io/managed-by", "heritage"]
                .iter()
                .any(|key| claim.labels.get(*key).is_some_and(|by| by == "Helm"));
        (is_rendered || claim.annotation("meta.helm.sh/release-name").is_some())
            && claim.annotation("helm.sh/resource-policy") != Some("keep")
    };
    let claim = storage.claims().filter(is_named).find(is_deleted)?;
    let consequence = format!("`helm uninstall` deletes the PVC {}, because it is part of a release.", claim.name);
    Some(risk(rule::VOLUMES_DELETED, consequence, "Give it the annotation helm.sh/resource-policy: keep in the chart."))
}

fn loses_writes(subject: &Subject<'_>) -> Option<Risk> {
    let rules = subject.found.database.description.durability.as_ref().filter(|_| lacks_durability(subject))?;
    let remedy =
        if subject.found.database.has(Logic::Redis) { format!("{} {IN_THAT_ORDER}", rules.remedy) } else { rules.remedy.clone() };
    Some(if saves_nothing(subject) {
        let consequence = "Each restart empties it, because the configuration has neither snapshots nor an append-only file.";
        risk(rule::NOT_PERSISTENT, consequence, remedy)
    } else {
        risk_of(MEDIUM, rule::CRASH_LOSES_WRITES, &rules.consequence, remedy)
    })
}

fn lacks_durability(subject: &Subject<'_>) -> bool {
    subject.found.lacks_durability(subject.set, &subject.around)
}

/// Whether a Redis has `save ""`, and no append-only file.
fn saves_nothing(subject: &Subject<'_>) -> bool {
    if let Some(persistence) = subject.launch().and_then(|launch| launch.persistence()) {
        return persistence == Persistence::Nothing;
    }
    let settings = &subject.found.settings;
    let container = subject.found.container;
    let arguments = || container.command_as_written().iter().chain(container.args_as_written());
    let is_off = arguments().zip(arguments().skip(1)).any(|(option, value)| option == "--save" && value == "")
        || settings.contains(r#"save """#)
        || settings.contains("save ''");
    let has_points = settings.after("save ").iter().any(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
    subject.found.database.has(Logic::Redis) && is_off && !has_points && lacks_durability(subject)
}

pub(super) fn cannot_grow(subject: &Subject<'_>, storage: &Storage<'_>) -> Option<Risk> {
    let limited = storage.claims().filter(|claim| subject.stores_data() && !claim.is_folder_of_node(subject.inventory));
    // The volumes of such a class are made by hand, so nothing could expand them.
    let classes = limited
        .filter_map(|claim| claim.class(subject.inventory))
        .filter(|class| class.provisioner() != "kubernetes.io/no-provisioner");
    let fixed: BTreeSet<&str> = classes.filter(|class| !class.allows_expansion()).map(|class| class.name()).collect();
    let consequence =
        format!("A full disk cannot be enlarged, because the StorageClass {} does not allow volume expansion.", fixed.first()?);
    let remedy = "Set allowVolumeExpansion in that class if its driver supports it, or move the data to another class.";
    Some(risk(rule::DISK_CANNOT_GROW, consequence, remedy))
}
