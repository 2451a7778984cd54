//! Finds the volumes whose history the guardian does not know, and records what a person says about them.

use guardian_cluster::marks;
use guardian_ledger::Adopted;
use guardian_lifecycle::request::adopt::{self, Volume};
use guardian_objects::{Claim, ordinal};
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

const ADOPT: &str = "adopt";

/// The StatefulSet's PVCs that are not marked as its data yet. Without volumeClaimTemplates, the StatefulSet itself.
pub(crate) async fn volumes(set: &Set) -> Result<Vec<Volume>, Failure> {
    let name = set.name();
    let Some(template) = set.object.claim_templates().first() else {
        return Ok(vec![Volume { name: format!("StatefulSet {name}"), uid: set.uid().to_owned(), ordinal: None }]);
    };
    let prefix = format!("{}-{name}", template.name());
    let claims = set.cluster.api_for::<Claim>(&set.namespace);
    let all = call(format!("list the PVCs in {}", set.namespace), claims.list_metadata(&ListParams::default())).await?;
    let unmarked = all.items.iter().filter(|claim| marks::member_of(&claim.metadata) != Some(name));
    let mut volumes: Vec<Volume> = unmarked
        .filter_map(|claim| {
            let ordinal = ordinal(&prefix, &claim.name_any())?;
            Some(Volume { name: claim.name_any(), uid: claim.uid().unwrap_or_default(), ordinal: Some(ordinal) })
        })
        .collect();
    volumes.sort_by_key(|volume| volume.ordinal);
    if volumes.is_empty() {
        let why =
            "they do not exist yet, or are already known to hold its data. To have the cluster created again, delete the PVCs";
        return Err(format!("StatefulSet {name} has no PVCs to adopt: {why}").into());
    }
    Ok(volumes)
}

/// Runs the policy's task `adopt` in each ready pod, which may not be guarded yet. It writes down what a restart would forget.
pub(crate) async fn prepare(set: &Set) -> Result<(), Failure> {
    let view = set.observe().await?;
    // A user may decide about the volumes before a policy is stored.
    let Ok(policy) = set.policy(&view).await else { return Ok(()) };
    let Some(task) = policy.tasks.get(ADOPT).map(|task| &task.hook) else { return Ok(()) };
    let script = Script::hook(&policy, ADOPT, task);
    for pod in set.view().await?.pods.values().filter(|pod| pod.is_ready()) {
        let failed = |error| format!("nothing was adopted, because the task {ADOPT} has failed in pod {}: {error}", pod.name());
        set.run(&script, pod.name()).await.map_err(failed)?;
    }
    Ok(())
}

/// Records the decision, and returns it as a sentence.
pub(crate) async fn adopt(set: &Set, volumes: &[Volume], adopted: Adopted) -> Result<String, Failure> {
    let by = set.requester().await;
    Ok(set.change_ledger(|ledger| Ok(adopt::decide(ledger, &set.object, volumes, adopted, &by))).await?.1)
}
