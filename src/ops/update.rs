//! Records a person's decision about a guarded update, rolls one back, and waits for one.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_cluster::managers;
use guardian_cluster::revision::{REVISION, template};
use guardian_lifecycle::request::update::{self, Decision, Revision};
use guardian_objects::{PodTemplate, StatefulSet};
use k8s_openapi::api::apps::v1::ControllerRevision;
use kube::ResourceExt as _;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::json;

use super::status;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// Records the decision, and returns what becomes of the update, such as `is paused`.
pub(crate) async fn decide(set: &Set, decision: Decision<'_>) -> Result<String, Failure> {
    if matches!(decision, Decision::Pause) {
        require_guarded_update(set).await?;
    }
    let by = set.requester().await;
    Ok(set.change_ledger(|ledger| Ok(update::decide(ledger, &set.object, decision, &by)?)).await?.1)
}

/// Waits until all pods are updated, for at most `within`.
pub(crate) async fn until_updated(set: &Set, within: Option<Duration>, mut report: impl FnMut(&str)) -> Result<(), Failure> {
    let (mut watch, mut last) = (update::Watch::default(), "the API server has not answered".to_owned());
    let remember = |progress: &str| {
        progress.clone_into(&mut last);
        report(progress);
    };
    let (within, updated) = (within.unwrap_or(Duration::MAX), set.follow(remember, |facts, state| watch.progress(facts, state)));
    match tokio::time::timeout(within, updated).await {
        Ok(ended) => ended.map(drop),
        Err(_) => {
            Err(format!("the update of StatefulSet {} has not ended within {} s: {last}", set.name(), within.as_secs()).into())
        }
    }
}

/// Restores the template that the pods had before the update, and returns what becomes of the update.
pub(crate) async fn roll_back(set: &Set) -> Result<String, Failure> {
    require_guarded_update(set).await?;
    let (revision, template) = earlier_template(set).await?;
    if let Some(tool) = set.advice().gitops {
        say!(
            "Note: {tool} manages StatefulSet {}, and may undo this. For a rollback that lasts, {}",
            set.name(),
            set.advice().roll_back()
        );
    }
    let by = set.requester().await;
    let (_, result) = set.change_ledger(|ledger| Ok(update::roll_back(ledger, &revision, &by))).await?;
    replace_template(set, &template).await?;
    let before = &set.object;
    set.note(|ledger| {
        ledger.state.resume_update();
        ledger.state.update.get_or_insert_default().rolled_back_at = Some(before.generation() + 1);
    })
    .await?;
    set.require_lasting(|now| update::undone(before, now)).await?;
    Ok(result)
}

/// If the user may not read all that this needs, the update is assumed to be guarded.
async fn require_guarded_update(set: &Set) -> Result<(), Failure> {
    let (namespace, name) = (&set.namespace, set.name());
    if status::of_set(&set.cluster, namespace, name).await.is_none_or(|known| known.is_updated_by_guardian()) {
        return Ok(());
    }
    let instead = match set.advice().gitops {
        Some(_) => format!("to go back, {}", set.advice().roll_back()),
        None => format!("`kubectl rollout undo -n {namespace} sts {name}` goes back"),
    };
    Err(format!("Kubernetes updates StatefulSet {name}, not the guardian: {instead}").into())
}

async fn replace_template(set: &Set, template: &PodTemplate) -> Result<(), Failure> {
    let namespace = &set.namespace;
    let name = set.name();
    let sets = set.cluster.api_for::<StatefulSet>(namespace);
    let operations = json!([
        {"op": "test", "path": "/metadata/generation", "value": set.object.generation()},
        {"op": "replace", "path": "/spec/template", "value": template},
    ]);
    let patch = Patch::<()>::Json(serde_json::from_value(operations)?);
    let params = PatchParams { dry_run: set.is_dry_run, ..PatchParams::default() };
    let changed =
        call(format!("change the template of StatefulSet {name} in {namespace}"), sets.patch(name, &params, &patch)).await?;
    // Otherwise the author's next server-side apply, with a correction, would be refused.
    let before = set.object.object_meta().managed_fields.unwrap_or_default();
    let restored = managers::restore(&sets, &changed.metadata, before);
    if !set.is_dry_run
        && let Err(error) = call(format!("give the fields of StatefulSet {name} back"), restored).await
    {
        say!("guardian: {error}");
    }
    Ok(())
}

/// The revision to which the update is taken back, with its template.
async fn earlier_template(set: &Set) -> Result<(String, PodTemplate), Failure> {
    let pods = set.cluster.pods(&set.namespace).await?;
    let own_pods = pods.iter().filter(|pod| pod.owners().iter().any(|owner| owner.uid() == set.uid()));
    let of_pods: BTreeSet<&str> = own_pods.filter_map(|pod| pod.label(REVISION)).collect();
    // With `OnDelete`, Kubernetes may never advance this field.
    let complete = (set.object.strategy_type() != "OnDelete").then(|| set.object.current_revision());
    let stored = stored_revisions(set, &of_pods).await?;
    let revisions = stored.iter().map(|revision| {
        let name = revision.metadata.name.as_deref().unwrap_or_default();
        Revision {
            name,
            number: revision.revision,
            created: revision.creation_timestamp().map(|time| time.0),
            has_pods: of_pods.contains(name),
            was_complete: complete == Some(name),
        }
    });
    let name = update::way_back(&set.object, &set.ledger().await?, &revisions.collect::<Vec<_>>())?.to_owned();
    let found = stored.into_iter().find(|revision| revision.name_any() == name).and_then(|revision| template(revision.data?.0));
    let found = found.ok_or_else(|| format!("ControllerRevision {name} has no pod template"))?;
    Ok((name, found))
}

/// The earlier revisions that pods still have, or else all revisions of the StatefulSet.
async fn stored_revisions(set: &Set, of_pods: &BTreeSet<&str>) -> Result<Vec<ControllerRevision>, Failure> {
    let mut stored: Vec<ControllerRevision> = Vec::new();
    for name in of_pods.iter().filter(|name| **name != set.object.update_revision()) {
        stored.extend(set.cluster.find(&set.namespace, name).await?);
    }
    if stored.is_empty() {
        stored = set.cluster.list("ControllerRevisions", &set.namespace, &ListParams::default()).await?;
        stored.retain(|revision| revision.owner_references().iter().any(|owner| owner.uid == set.uid()));
    }
    Ok(stored)
}
