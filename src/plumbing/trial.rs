//! Runs a [trial pod](guardian_restart::trial_pod), and tests the images of a database before a command restarts it.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_objects::{Object, Pod};
use guardian_restart::trial_pod::{self, ImageTrial, Outcome};

use super::failure::Failure;
use super::messages::printable;
use super::set::Set;
use super::wait::{Found, Wait};

const ENDED: Wait = Wait::within(Duration::from_secs(trial_pod::DEADLINE_SECONDS)).every(Duration::from_millis(250));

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
        let why = match run(set, |is_small| Some(trial.manifest(is_small)), |stored| trial.outcome(stored)).await? {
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

/// Creates the pod, waits for its outcome, and deletes it. `manifest` is asked for a small pod first.
pub(crate) async fn run(
    set: &Set,
    manifest: impl Fn(bool) -> Option<Object>,
    outcome: impl Fn(&Pod) -> Option<Outcome>,
) -> Result<Outcome, Failure> {
    remove(set).await?;
    let create =
        async |is_small| set.cluster.create(&set.namespace, &manifest(is_small).ok_or("the template has no runner")?).await;
    // A quota may have room only for the small pod, and a LimitRange may accept only the other one.
    if let Err(refusal) = create(true).await
        && create(false).await.is_err()
    {
        return Ok(Outcome::Unknown(refusal.to_string()));
    }
    let look = async || {
        let ended = stored(set).await?.as_ref().and_then(&outcome);
        Ok(ended.map_or(Found::Pending("its pod has not ended in time".to_owned()), Found::Done))
    };
    let found = ENDED.poll(|_| (), look).await;
    remove(set).await?;
    Ok(match found? {
        Found::Done(outcome) => outcome,
        Found::Pending(why) => Outcome::Unknown(why),
    })
}

/// Also removes the pod of a command that was interrupted, and waits until its quota is free.
async fn remove(set: &Set) -> Result<(), Failure> {
    let is_gone = async || match stored(set).await? {
        Some(pod) if pod.is_deleted() => Ok(false),
        Some(pod) => set.delete_pod(&pod).await.map(|()| false),
        None => Ok(true),
    };
    ENDED.is_met(is_gone).await.map(drop)
}

async fn stored(set: &Set) -> Result<Option<Pod>, Failure> {
    let pod: Option<Pod> = set.cluster.read(&set.namespace, &trial_pod::name(&set.object)).await?;
    Ok(pod.filter(|pod| pod.label(trial_pod::LABEL).is_some()))
}
