//! Runs the [trial pod](guardian_core::request::trial_pod) on the nodes of a database.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_core::policy::Program;
use guardian_core::request::trial_pod::{self, Outcome};
use guardian_objects::{Container, Object, Pod, StatefulSet, names};
use kube::api::PostParams;

use crate::plumbing::exec::Direct;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};

/// How long the runner may take to print its version.
const EXECUTED: Duration = Duration::from_secs(15);
const ENDED: Wait = Wait::within(Duration::from_secs(trial_pod::DEADLINE_SECONDS)).every(Duration::from_millis(500));

/// Whether a quota leaves no room for the pod.
pub(super) async fn lacks_quota(set: &Set) -> bool {
    let Some(pod) = trial_pod::stand_in(&set.object).and_then(Object::into_kind::<Pod>) else { return false };
    let Ok(pod) = serde_json::from_value(pod.as_json().clone()) else { return false };
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    let created = set.cluster.api_for::<Pod>(&set.namespace).create(&dry_run, &pod).await;
    matches!(created, Err(kube::Error::Api(status)) if status.message.contains("exceeded quota"))
}

/// Why a running pod cannot execute the runner. Without a hook among its init containers, its status does not show that.
pub(super) async fn in_running_pod(set: &Set, pod: &Pod) -> Option<String> {
    let has_runner = |container: &&Container| container.mounts().iter().any(|mount| mount.path() == names::MOUNT_PATH);
    let container = pod.spec().containers().iter().filter(has_runner).find(|container| pod.runs(container.name()))?.name();
    let program = &Program::Command(trial_pod::EXECUTION.map(str::to_owned).to_vec());
    let command = Direct { name: "version", program, container, env: &BTreeMap::new(), timeout: EXECUTED };
    let error = command.run(set, pod.name(), None).await.err()?;
    trial_pod::denied(pod.node()?, &error.to_string())
}

/// Returns why a guarded pod would not work on one of the nodes. `guarded` is the StatefulSet as the webhook would store it.
pub(super) async fn on_each_node(
    set: &Set,
    guarded: &StatefulSet,
    report: &mut impl FnMut(&str),
) -> Result<Option<String>, Failure> {
    let pods = set.view().await?.pods;
    for node in BTreeSet::from_iter(pods.values().filter_map(Pod::node)) {
        report(&format!("trying the guardian's image on node {node}"));
        remove(set).await?;
        let outcome = on_node(set, guarded, node).await;
        remove(set).await?;
        match outcome? {
            Outcome::Works => {}
            Outcome::Fails(obstacle) => return Ok(Some(printable(&obstacle))),
            Outcome::Unknown(why) => say!(
                "Warning: it is not checked whether node {node} can run the guardian's image: {}. If a pod cannot, the change is taken back",
                printable(&why)
            ),
        }
    }
    Ok(None)
}

async fn on_node(set: &Set, guarded: &StatefulSet, node: &str) -> Result<Outcome, Failure> {
    let create = async |is_small| {
        let manifest = trial_pod::manifest(guarded, node, is_small).ok_or("the template has no runner")?;
        set.cluster.create(&set.namespace, &manifest).await
    };
    // A quota may have room only for the small pod, and a LimitRange may accept only the other one.
    if let Err(refusal) = create(true).await
        && create(false).await.is_err()
    {
        return Ok(Outcome::Unknown(refusal.to_string()));
    }
    let look = async || {
        let outcome = stored(set).await?.as_ref().and_then(trial_pod::outcome);
        Ok(outcome.map_or(Found::Pending("its pod has not ended in time".to_owned()), Found::Done))
    };
    Ok(match ENDED.poll(|_| (), look).await? {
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
