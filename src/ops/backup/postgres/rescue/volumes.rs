//! Starts a pod on the volumes of each member in turn. Without a running server, nothing says which one has the most log.

use std::time::Duration;

use guardian_backup::copy::{FirstPod, Purpose, REPLAY, Replay, Request};
use guardian_backup::jobs::Limits;
use guardian_backup::postgres::rescue::{as_reader, pod_name};
use guardian_objects::{Pod, names};
use jiff::Timestamp;

use crate::ops::backup::damage;
use crate::ops::backup::postgres::pod::ReplayPod;
use crate::ops::backup::postgres::repository::Repository;
use crate::ops::backup::step::unless_stopped;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// How long the pod may take to start. On a node that is down, it never does.
const START: Duration = Duration::from_mins(2);

/// Fails if a volume could not be read, after it has tried all of them.
pub(in crate::ops::backup::postgres) async fn from_volumes(set: &Set, repository: &impl Repository) -> Result<(), Failure> {
    let mut claims = set.cluster.claims(&set.namespace).await?;
    claims.retain(|claim| claim.phase() == "Bound");
    let pods = set.view().await?.pods;
    let ordinals = set.object.ordinals();
    let mut seen = Vec::new();
    let mut failures = Vec::new();
    let mut is_damaged = false;
    // A StatefulSet that was scaled to 0 still has its volumes.
    for ordinal in ordinals.start.. {
        let mut member = set.clone();
        member.object.first_ordinal_mut().set(ordinal);
        match FirstPod::of(&member.object)?.largest(&claims).filter(|claim| !seen.contains(claim)) {
            Some(claim) => seen.push(claim),
            None if ordinals.contains(&ordinal) => continue,
            None => break,
        }
        let name = names::pod(set.name(), ordinal);
        let node = pods.get(&ordinal).and_then(Pod::node);
        match Box::pin(from_first_pod(&member, node, repository)).await {
            Ok(Some(time)) => say!("The log on the volume of {name} is saved, up to its last commit at {time}."),
            Ok(None) => say!("The volume of {name} has no further commit that continues the archive."),
            Err(error) => {
                is_damaged |= damage::has_caused(&error);
                failures.push(format!("the log on the volume of {name} is not saved completely: {error}"));
            }
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(damage::failure(is_damaged, failures.join("; "))) }
}

async fn from_first_pod(set: &Set, node: Option<&str>, repository: &impl Repository) -> Result<Option<Timestamp>, Failure> {
    let name = pod_name(set.name());
    let request =
        Request::for_replay(Purpose::Recovery, Replay { namespace: &set.namespace, name: &name, user: "", least_size: 0 }, None);
    let pod = ReplayPod::of_request(set, &set.namespace, &request).await?;
    let rescue = async {
        remove(&pod).await?;
        let [empty, small] = [Limits::NOTHING, Limits::SMALL].map(|limits| as_reader(&pod.manifest, node, limits));
        if let Err(error) = pod.helper().create(&[&empty, &small]).await {
            let save = format!("guardian backup transactions -n {} {}", set.namespace, set.name());
            let advice =
                format!("If the quota is full, scale the StatefulSet to 0, run `{save}`, which saves the log, and scale it up");
            return Err(format!("{error}. {advice}").into());
        }
        unless_stopped(repository.stop(), pod.helper().until_it_runs(START, |line| say!("{line}"))).await?;
        super::from_volume(repository, set.uid(), &pod).await
    };
    let rescued = rescue.await;
    remove(&pod).await.and(rescued)
}

/// The pod writes nothing, so its deletion need not wait for a node that may be down.
async fn remove(pod: &ReplayPod<'_>) -> Result<(), Failure> {
    pod.helper().delete((names::RESTORE, REPLAY), Some(0)).await?;
    pod.remove().await
}
