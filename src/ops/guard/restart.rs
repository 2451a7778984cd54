//! Carries out the first restart of one StatefulSet, as `guardian_core::request::first_restart` decides it.

use std::time::Duration;

use guardian_cluster::managers;
use guardian_cluster::revision::REVISION;
use guardian_core::guard_status;
use guardian_core::names;
use guardian_core::request::first_restart::{self, Step};
use guardian_core::request::{leaving, trial_pod};
use guardian_objects::{Pod, StatefulSet};
use jiff::SignedDuration;

use super::member::Member;
use super::trial;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{self, Found, Wait};

/// How long the webhook may take to learn of a new policy.
const POLICY_KNOWN: Wait = Wait::within(Duration::from_secs(30));

/// How long the pods may take to be ready again after the change was taken back.
const TAKEN_BACK: Duration = Duration::from_mins(15);

/// Whether the pods of a StatefulSet still have to restart.
pub(crate) fn is_needed(set: &Set) -> bool {
    !is_written(&set.object) || has_begun(set)
}

/// Whether the template has the guardian's part, and no command has begun to remove it.
fn is_written(set: &StatefulSet) -> bool {
    guard_status::record(set).is_some() && set.annotation(names::UNGUARDED).is_none()
}

/// Whether an earlier command has begun the restart, and has not ended it.
pub(crate) fn has_begun(set: &Set) -> bool {
    first_restart::unfinished(&set.object).is_some()
}

/// Whether this pod still has to restart.
pub(super) fn is_left(set: &Set, ordinal: u32, pod: &Pod) -> bool {
    let is_done =
        is_written(&set.object) && set.object.present_revision().is_some_and(|latest| pod.label(REVISION) == Some(latest));
    is_needed(set) && !is_done && first_restart::reaches(&set.object, ordinal)
}

/// Proves that guarded pods can start on the nodes of this StatefulSet. No pod is restarted yet.
pub(super) async fn try_out(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let set = member.set.reread().await?;
    if is_written(&set.object) {
        return Ok(());
    }
    let guarded = until_webhook_writes(&set.clone().with_dry_run(true)).await?;
    match trial::on_each_node(&set, &guarded, report).await? {
        Some(obstacle) => {
            // Otherwise, the next change of the template would stop the database.
            set.merge(&leaving::exclude(&set.object)).await?;
            Err(format!("{obstacle}. No pod was restarted, and {}", until_repeated(&set)).into())
        }
        None => Ok(()),
    }
}

pub(super) async fn pods(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    if !is_needed(&member.set.reread().await?) {
        return Ok(());
    }
    until_webhook_writes(&member.set).await?;
    wait::follow(report, async || step(member).await).await
}

/// Returns the StatefulSet with the guardian's part.
async fn until_webhook_writes(set: &Set) -> Result<StatefulSet, Failure> {
    POLICY_KNOWN.poll(|_| {}, async || begin(set).await).await?.or_fail(|_| {
        let name = set.name();
        let explain = format!("guardian explain -n {} {name}", set.namespace);
        format!("the webhook does not guard StatefulSet {name}, so no pod was restarted: `{explain}` says why")
    })
}

/// Changes the template, but only after a dry run has shown that the webhook writes into it.
async fn begin(set: &Set) -> Result<Found<StatefulSet>, Failure> {
    let set = set.reread().await?;
    if is_written(&set.object) {
        return Ok(Found::Done(set.object));
    }
    let change = first_restart::begin(&set.object, &now().to_string());
    let mut changed = set.clone().with_dry_run(true).merge(&change).await?.filter(is_written);
    if changed.is_some() && !set.is_dry_run {
        changed = set.merge(&change).await?.filter(is_written);
    }
    Ok(changed.map_or(Found::Pending(String::new()), Found::Done))
}

async fn step(member: &Member) -> Result<Found<()>, Failure> {
    let set = &member.set;
    let view = member.set.view().await?;
    if let Some(obstacle) = view.pods.values().filter(|pod| is_updated(&view, pod)).find_map(trial_pod::obstacle) {
        take_back(set).await?;
        return Err(format!("{obstacle}. The change is taken back, and {}", until_repeated(set)).into());
    }
    let pods = view.pods.iter().map(|(ordinal, pod)| (*ordinal, facts(member, &view, *ordinal, pod))).collect();
    take(first_restart::next(&view.set, &pods), set, &view).await
}

/// Carries out one step of a restart.
pub(in crate::ops) async fn take(step: Step, set: &Set, view: &View) -> Result<Found<()>, Failure> {
    match step {
        Step::Wait(why) => return Ok(Found::Pending(why)),
        Step::Lower { partition, .. } => drop(set.merge(&first_restart::with_partition(&view.set, partition)).await?),
        Step::Delete(ordinal) => {
            if let Some(pod) = view.pods.get(&ordinal) {
                set.delete_pod(pod).await?;
            }
        }
        Step::End => return end(set, &view.set).await,
    }
    Ok(Found::when(false))
}

/// Restores the user's template and partition, and waits until the pods that were stuck in the guardian's part are ready without it.
async fn take_back(set: &Set) -> Result<(), Failure> {
    let advance = async || {
        let view = set.view().await?;
        if view.is_guarded() {
            let earlier = view.pods.values().find(|pod| pod.label(names::GUARDED).is_none());
            set.merge(&leaving::take_back(&view.set, earlier)).await?;
            return Ok(Found::Pending("the template still has the guardian's part".to_owned()));
        }
        if first_restart::unfinished(&view.set).is_some() {
            end(set, &view.set).await?;
            return Ok(Found::Pending("the partition is not restored".to_owned()));
        }
        let is_stuck = |pod: &&Pod| pod.label(names::GUARDED).is_some() && leaving::is_down(pod);
        for pod in view.pods.values().filter(is_stuck).filter(|_| view.set.present_revision().is_some()) {
            set.delete_pod(pod).await?;
        }
        let is_up = |ordinal: &u32| view.pods.get(ordinal).is_some_and(|pod| pod.is_ready() && !pod.is_deleted());
        let down = view.set.ordinals().find(|ordinal| !is_up(ordinal));
        Ok(down.map_or(Found::Done(()), |ordinal| Found::Pending(format!("{} is not ready", names::pod(set.name(), ordinal)))))
    };
    let name = set.name();
    let taken_back = wait::until("the database without the guardian", TAKEN_BACK, advance).await;
    taken_back.map_err(|error| format!("{error}. `guardian unguard -n {} {name}` goes on with that", set.namespace).into())
}

fn until_repeated(set: &Set) -> String {
    format!("StatefulSet {} is excluded from its policy until you repeat this command", set.name())
}

/// Whether a pod has the present template of its StatefulSet.
pub(in crate::ops) fn is_updated(view: &View, pod: &Pod) -> bool {
    pod.label(REVISION) == Some(view.set.update_revision())
}

/// Restores the user's partition, unless the StatefulSet has changed since it was `stored` like this.
pub(in crate::ops) async fn end(set: &Set, stored: &StatefulSet) -> Result<Found<()>, Failure> {
    let Some(changed) = set.merge(&first_restart::end(stored)).await? else { return Ok(Found::when(false)) };
    // Otherwise a server-side apply that changes the partition would be refused.
    let api = set.cluster.api_for::<StatefulSet>(&set.namespace);
    let metadata = changed.object_meta();
    let restored = managers::restore(&api, &metadata, managers::others(&metadata));
    call(format!("give the fields of StatefulSet {} back", set.name()), restored).await.map(Found::Done)
}

fn facts(member: &Member, view: &View, ordinal: u32, pod: &Pod) -> first_restart::Pod {
    let is_updated = is_updated(view, pod);
    let unsettled = if pod.is_deleted() {
        Some("is stopping".to_owned())
    } else if pod.is_ready() {
        is_updated.then(|| view.start_unfinished(ordinal, pod)).flatten()
    } else {
        Some("is not ready".to_owned())
    };
    first_restart::Pod { is_updated, is_primary: member.primaries().contains(&pod.name()), unsettled }
}

/// How long a pod took from its creation until it was ready, if it has been ready ever since.
pub(super) async fn last_start(set: &Set, pod: &str) -> Option<SignedDuration> {
    let pod: Pod = set.cluster.read(&set.namespace, pod).await.ok()??;
    let ready = pod.condition("Ready").filter(|ready| ready.is_true())?;
    let took = ready.last_transition_time()?.duration_since(pod.created()?);
    (took < SignedDuration::from_mins(15)).then_some(took)
}
