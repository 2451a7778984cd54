//! Tests whether the nodes of a database can pull and execute the guardian's image.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_objects::{Container, Pod, StatefulSet, names};
use guardian_policy::Program;
use guardian_restart::trial_pod::{self, Outcome};

use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::trial;

/// How long the runner may take to print its version.
const EXECUTED: Duration = Duration::from_secs(15);

/// Whether a quota leaves no room for the pod.
pub(super) async fn lacks_quota(set: &Set) -> bool {
    let Some(pod) = trial_pod::stand_in(&set.object) else { return false };
    set.cluster.admit(&set.namespace, &pod).await.is_err_and(|error| error.to_string().contains("exceeded quota"))
}

/// Why a running pod cannot execute the runner. Without a hook among its init containers, its status does not show that.
pub(super) async fn in_running_pod(set: &Set, pod: &Pod) -> Option<String> {
    let has_runner = |container: &&Container| container.mounts().iter().any(|mount| mount.path() == names::MOUNT_PATH);
    let container = pod.spec().containers().iter().filter(has_runner).find(|container| pod.runs(container.name()))?.name();
    let program = &Program::Command(trial_pod::EXECUTION.map(str::to_owned).to_vec());
    let error = set.run(&Script::tool("version", program, Some(container), EXECUTED), pod.name()).await.err()?;
    trial_pod::denied(pod.node()?, &error.to_string())
}

/// The worst outcome on the nodes of a StatefulSet. `guarded` is that StatefulSet as the webhook would store it.
pub(super) async fn on_each_node(set: &Set, guarded: &StatefulSet, report: &mut impl FnMut(&str)) -> Result<Outcome, Failure> {
    let pods = set.view().await?.pods;
    let mut worst = Outcome::Works;
    for node in BTreeSet::from_iter(pods.values().filter_map(Pod::node)) {
        report(&format!("trying the guardian's image on node {node}"));
        match trial::run(set, |size| trial_pod::manifest(guarded, node, size), trial_pod::outcome).await? {
            Outcome::Works => {}
            Outcome::Fails(obstacle) => return Ok(Outcome::Fails(printable(&obstacle))),
            Outcome::Unknown(why) => {
                worst = Outcome::Unknown(format!(
                    "it is unknown whether node {node} can run the guardian's image: {}",
                    printable(&why)
                ));
            }
        }
    }
    Ok(worst)
}
