//! Carries out the first restart of one StatefulSet, as `guardian_core::request::first_restart` decides it.

use std::time::Duration;

use guardian_cluster::managers;
use guardian_cluster::revision::REVISION;
use guardian_core::guard_status;
use guardian_core::names;
use guardian_core::request::first_restart::{self, Step};
use guardian_objects::{Pod, StatefulSet};
use jiff::SignedDuration;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::{Value, json};

use super::member::Member;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{self, Found, Wait};

/// How long the webhook may take to learn of a new policy.
const POLICY_KNOWN: Wait = Wait::within(Duration::from_secs(30));

/// Whether the pods of a StatefulSet still have to restart.
pub(crate) fn is_needed(set: &Set) -> bool {
    guard_status::record(&set.object).is_none() || has_begun(set)
}

/// Whether an earlier command has begun the restart, and has not ended it.
pub(crate) fn has_begun(set: &Set) -> bool {
    first_restart::unfinished(&set.object).is_some()
}

/// Whether this pod still has to restart.
pub(super) fn is_left(set: &Set, ordinal: u32, pod: &Pod) -> bool {
    let is_written = guard_status::record(&set.object).is_some();
    let is_done = is_written && set.object.present_revision().is_some_and(|latest| pod.label(REVISION) == Some(latest));
    is_needed(set) && !is_done && first_restart::reaches(&set.object, ordinal)
}

pub(super) async fn pods(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    if !is_needed(&member.set.reread().await?) {
        return Ok(());
    }
    let is_guarded = POLICY_KNOWN.poll(|_| {}, async || begin(&member.set).await).await?;
    is_guarded.or_fail(|_| {
        let set = format!("-n {} {}", member.set.namespace, member.set.name());
        format!(
            "the webhook does not guard StatefulSet {}, so no pod was restarted: `guardian explain {set}` says why",
            member.set.name()
        )
    })?;
    wait::follow(report, async || step(member).await).await
}

/// Changes the template, but only after a dry run has shown that the webhook writes into it.
async fn begin(set: &Set) -> Result<Found<()>, Failure> {
    let set = set.reread().await?;
    if guard_status::record(&set.object).is_some() {
        return Ok(Found::Done(()));
    }
    let change = first_restart::begin(&set.object, &now().to_string());
    for is_dry_run in [true, false] {
        let changed = patch(&set, &change, is_dry_run).await?;
        if changed.is_none_or(|changed| guard_status::record(&changed).is_none()) {
            return Ok(Found::when(false));
        }
    }
    Ok(Found::Done(()))
}

async fn step(member: &Member) -> Result<Found<()>, Failure> {
    let set = &member.set;
    let view = member.set.view().await?;
    let name = |ordinal| names::pod(set.name(), ordinal);
    let pods = view.pods.iter().map(|(ordinal, pod)| (*ordinal, facts(member, &view, *ordinal, pod))).collect();
    match first_restart::next(&view.set, &pods) {
        Step::Wait(why) => Ok(Found::Pending(why)),
        Step::Lower { partition, .. } => {
            patch(set, &first_restart::with_partition(&view.set, partition), false).await.map(|_| Found::when(false))
        }
        Step::Delete(ordinal) => {
            let uid = view.pods.get(&ordinal).map(|pod| pod.uid().to_owned());
            let preconditions = Preconditions { uid, resource_version: None };
            let api = set.cluster.api_for::<Pod>(&set.namespace);
            let params = DeleteParams::default().preconditions(preconditions);
            call(format!("delete the pod {}", name(ordinal)), api.delete(&name(ordinal), &params))
                .await
                .map(|_| Found::when(false))
        }
        Step::End => end(set, &view.set).await,
    }
}

/// Restores the user's partition, unless the StatefulSet has changed since it was `stored` like this.
pub(in crate::ops) async fn end(set: &Set, stored: &StatefulSet) -> Result<Found<()>, Failure> {
    let Some(changed) = patch(set, &first_restart::end(stored), false).await? else { return Ok(Found::when(false)) };
    // Otherwise a server-side apply that changes the partition would be refused.
    let api = set.cluster.api_for::<StatefulSet>(&set.namespace);
    let metadata = changed.object_meta();
    let restored = managers::restore(&api, &metadata, managers::others(&metadata));
    call(format!("give the fields of StatefulSet {} back", set.name()), restored).await.map(Found::Done)
}

fn facts(member: &Member, view: &View, ordinal: u32, pod: &Pod) -> first_restart::Pod {
    let is_updated = pod.label(REVISION) == Some(view.set.update_revision());
    let unsettled = if pod.is_deleted() {
        Some("is stopping".to_owned())
    } else if pod.is_ready() {
        is_updated.then(|| view.start_unfinished(ordinal, pod)).flatten()
    } else {
        Some("is not ready".to_owned())
    };
    first_restart::Pod { is_updated, is_primary: member.primaries().contains(&pod.name()), unsettled }
}

/// Returns `None` if the StatefulSet has changed since it was read.
async fn patch(set: &Set, change: &Value, dry_run: bool) -> Result<Option<StatefulSet>, Failure> {
    let api = set.cluster.api_for::<StatefulSet>(&set.namespace);
    let params = PatchParams { dry_run, ..PatchParams::default() };
    match call(format!("change StatefulSet {}", set.name()), api.patch(set.name(), &params, &Patch::Merge(change))).await {
        Err(error) if error.code() == Some(409) => Ok(None),
        changed => changed.map(|changed| Some(StatefulSet::from_json(json!(changed)))),
    }
}

/// How long a pod took from its creation until it was ready, if it has been ready ever since.
pub(super) async fn last_start(set: &Set, pod: &str) -> Option<SignedDuration> {
    let pod: Pod = set.cluster.read(&set.namespace, pod).await.ok()??;
    let ready = pod.condition("Ready").filter(|ready| ready.is_true())?;
    let took = ready.last_transition_time()?.duration_since(pod.created()?);
    (took < SignedDuration::from_mins(15)).then_some(took)
}
