//! Runs a [trial pod](guardian_restart::trial_pod), and tests the images of a database before a command restarts it.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_objects::{Object, Pod};
use guardian_restart::trial_pod::{self, ImageTrial, Outcome, Size};

use super::failure::Failure;
use super::helper_pod::HelperPod;
use super::messages::printable;
use super::set::Set;

const DEADLINE: Duration = Duration::from_secs(trial_pod::DEADLINE_SECONDS);

/// Fails unless each ready one of these pods would get its images again, and for the server the one that it runs now.
pub(crate) async fn require_images(set: &Set, restarted: &[String], report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    if restarted.is_empty() {
        return Ok(());
    }
    let view = set.view().await?;
    let pods = Vec::from_iter(view.pods.values());
    let mut tried_nodes = BTreeSet::new();
    for pod in pods.iter().filter(|pod| pod.is_ready() && restarted.iter().any(|name| name == pod.name())) {
        let Some(node) = pod.node().filter(|node| tried_nodes.insert(*node)) else { continue };
        report(&format!("trying the images of {} on node {node}", set.name()));
        let trial = ImageTrial::new(&view.set, pod, &pods);
        let why = match run(set, |size| Some(trial.manifest(size)), |stored| trial.outcome(stored)).await? {
            Outcome::Works => continue,
            Outcome::Fails(why) => format!("{} may not come back from a restart, because {why}", pod.name()),
            Outcome::Unknown(why) => {
                format!("it is unknown whether {} would get its image again after a restart: {why}", pod.name())
            }
        };
        return Err(format!("{}.\nNo pod was restarted. To restart anyway, add --accept-outage", printable(&why)).into());
    }
    Ok(())
}

/// Creates the pod in the first size that the namespace accepts, waits for its outcome, and deletes it.
pub(crate) async fn run(
    set: &Set,
    manifest: impl Fn(Size) -> Option<Object>,
    outcome: impl Fn(&Pod) -> Option<Outcome>,
) -> Result<Outcome, Failure> {
    let name = trial_pod::name(&set.object);
    let pod = HelperPod { cluster: &set.cluster, namespace: &set.namespace, name: &name };
    let label = (trial_pod::LABEL, set.name());
    let manifests: Vec<Object> =
        Size::ALL.into_iter().map(manifest).collect::<Option<_>>().ok_or("the template has no runner")?;
    pod.remove(label, DEADLINE).await?;
    if let Err(refusal) = pod.create(&Vec::from_iter(&manifests)).await {
        return Ok(Outcome::Unknown(refusal.to_string()));
    }
    let found = pod.result(DEADLINE, outcome).await;
    // The result stands, although the pod may take long to end.
    pod.remove(label, DEADLINE).await.unwrap_or_else(|error| say!("Warning: {error}"));
    Ok(found?.unwrap_or_else(|| Outcome::Unknown("its pod has not ended in time".to_owned())))
}
