//! Databases in Deployments: which Deployments run one, and whether a second server can start on its volume.

use guardian_objects::{Deployment, EnvVar, StatefulSet, share};
use guardian_policy::Logic;
use guardian_recognition::rules::rule;
use guardian_recognition::{Recognised, support};

use super::risk::risk_of;
use super::risk::{HIGH, MEDIUM, Risk, risk};
use super::storage::{Folder, Storage};
use super::subject::{Subject, command_words, starts_as_its_image_does};

/// Whether the recognised container is the server. Most Deployments with the name of a database in their image are its clients.
pub(super) fn runs_server(found: &Recognised<'_>) -> bool {
    let container = found.container;
    let signs = &support::server_of(found.database).description.signs;
    let image = container.image_name();
    let words = command_words(container);
    let program = words.first().and_then(|word| word.rsplit('/').next()).unwrap_or_default();
    let variables = || container.env().iter().map(EnvVar::name);
    let is_named = image.split(['-', '_', '.']).any(|word| signs.images.iter().any(|known| known == word));
    let has_variable = variables().any(|name| signs.variables.iter().any(|start| name.starts_with(start)));
    let has_port = container.port_numbers().any(|port| port == signs.port);
    let line = format!(" {} ", words.join(" ").replace('/', " "));
    // The name of PostgreSQL's server is also that of a user and of a host.
    let starts = |server: &String| {
        server == program || line.contains(&format!(" exec {server} ")) || line.contains(&format!("entrypoint.sh {server} "))
    };

    signs.servers.iter().any(starts)
        || variables().any(|name| signs.decisive.iter().any(|decisive| decisive == name))
        || has_port && (is_named || has_variable)
        || starts_as_its_image_does(container) && signs.images.iter().any(|known| known == image)
}

/// All pods of a Deployment mount the same PVC, and a rolling update does not wait until the old pod has stopped.
pub(super) fn second_server(subject: &Subject<'_>, storage: &Storage<'_>) -> Option<Risk> {
    let shared = storage.volumes.iter().filter(|volume| volume.lasts).collect::<Vec<_>>();
    if shared.is_empty() || subject.replicas() == 0 {
        return None;
    }
    let Some(deployment) = subject.set.as_kind::<Deployment>() else { return shared_claim(subject, storage) };
    let remedy = "Set replicas: 1 and strategy.type: Recreate, or move the database to a StatefulSet.";
    let is_exclusive = shared.iter().flat_map(|volume| &volume.claims).any(|claim| claim.has_mode("ReadWriteOncePod"));
    // Pods on different nodes do not share a hostPath.
    if subject.replicas() > 1 && !is_exclusive && !shared.iter().all(|volume| volume.is_host_path) {
        let consequence =
            format!("Its {} servers share one volume, so they fail to start or damage the data.", subject.replicas());
        return Some(risk(rule::SECOND_SERVER_ON_VOLUME, consequence, remedy));
    }
    if deployment.strategy_type() == "Recreate" {
        return None;
    }
    if is_exclusive {
        // A percentage of one pod is rounded down.
        let unavailable = deployment.max_unavailable();
        let stops_first = unavailable.is_some_and(|amount| share(amount, 100) >= Some(if amount.is_string() { 100 } else { 1 }));
        let consequence = "An update never ends, because the new pod waits for the volume that the old one keeps.";
        return (!stops_first).then(|| risk_of(MEDIUM, rule::SECOND_SERVER_ON_VOLUME, consequence, remedy));
    }
    // The lock file of PostgreSQL names a process, which another container cannot see.
    let (severity, harm) = if subject.found.database.has(Logic::Postgres) {
        (HIGH, "On the same node, both write to the files and damage them.")
    } else {
        (MEDIUM, "It may fail to start, or overwrite the files of the first.")
    };
    let consequence =
        format!("An update can start a second server on the same volume, because the strategy is RollingUpdate. {harm}");
    Some(risk_of(severity, rule::SECOND_SERVER_ON_VOLUME, consequence, remedy))
}

/// The pods of a StatefulSet share a PVC that the template names, unless each has a folder of its own there.
fn shared_claim(subject: &Subject<'_>, storage: &Storage<'_>) -> Option<Risk> {
    let has_own_folder = subject.found.container.mounts().iter().any(|mount| mount.sub_path_expression_as_written().is_some());
    let is_shared = storage.folder == Folder::Certain && !has_own_folder && storage.each(|volume| volume.claims.len() == 1);
    let consequence = format!("Its {} servers share one PVC, so they fail to start or damage the data.", subject.replicas());
    let remedy = "Set replicas: 1, or give each pod a PVC from volumeClaimTemplates.";
    (subject.replicas() > 1 && is_shared).then(|| risk(rule::SECOND_SERVER_ON_VOLUME, consequence, remedy))
}

/// Whether a workload mounts a PVC.
pub(super) fn has_claim(workload: &StatefulSet) -> bool {
    workload.pod_spec().volumes().iter().any(|volume| volume.persistent_volume_claim().is_some())
}
