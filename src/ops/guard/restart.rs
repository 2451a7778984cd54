//! Carries out the first restart of one StatefulSet, as `guardian_core::request::first_restart` decides it.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_cluster::revision::REVISION;
use guardian_core::guard_status;
use guardian_core::request::{first_restart, leaving, trial_pod};
use guardian_objects::{Pod, StatefulSet, names};
use jiff::SignedDuration;

use super::member::Member;
use super::trial;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::removal::Removal;
use crate::plumbing::restart::{is_updated, take, unavailable};
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{self, Found, Wait};

/// How long the webhook may take to learn of a new policy.
const POLICY_KNOWN: Wait = Wait::within(Duration::from_secs(30));

/// How long the pods may take to be ready again after the change was taken back.
const TAKEN_BACK: Wait = Wait::within(Duration::from_mins(15));

/// Whether the pods of a StatefulSet still have to restart.
pub(crate) fn is_needed(set: &Set) -> bool {
    !is_written(&set.object) || has_begun(set)
}

/// Whether the template has the guardian's part, and no command has begun to remove it.
fn is_written(set: &StatefulSet) -> bool {
    let is_leaving = set.annotation(names::UNGUARDED).is_some() && set.annotation(names::INJECT).is_some();
    guard_status::record(set).is_some() && !is_leaving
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

/// Whether a pod that the user's partition does not keep as it is has no runner.
pub(super) fn lacks_our_part(set: &StatefulSet, ordinal: u32, pod: &Pod) -> bool {
    pod.label(names::GUARDED).is_none() && first_restart::reaches(set, ordinal)
}

/// Restarts the pods of a database. If a node cannot run the guardian's part, no pod stays down, and the members that are not guarded
/// are excluded from their policies. Otherwise, the next change of their templates would stop them.
pub(super) async fn database(members: &[Member], report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let Some(obstacle) = restart_until_obstacle(members, report).await? else { return Ok(()) };
    Err(exclude_after(members, &obstacle).await)
}

/// Excludes the members that are not guarded, and returns the failure that says so.
pub(super) async fn exclude_after(members: &[Member], obstacle: &str) -> Failure {
    let mut excluded = Vec::new();
    for member in members {
        match exclude_unless_written(&member.set).await {
            Ok(is_excluded) => excluded.extend(is_excluded.then(|| member.set.name())),
            Err(error) => return error,
        }
    }
    format!("{obstacle}. No policy applies to {} until you repeat this command", excluded.join(", ")).into()
}

async fn restart_until_obstacle(members: &[Member], report: &mut impl FnMut(&str)) -> Result<Option<String>, Failure> {
    for member in members {
        if let Some(obstacle) = try_out(member, report).await? {
            return Ok(Some(format!("{obstacle}. No pod was restarted")));
        }
    }
    for member in members {
        if let Some(obstacle) = pods(member, report).await? {
            take_back(member, report).await.map_err(|error| format!("{obstacle}. The change is not yet taken back: {error}"))?;
            return Ok(Some(format!("{obstacle}. The change is taken back")));
        }
    }
    Ok(None)
}

async fn exclude_unless_written(set: &Set) -> Result<bool, Failure> {
    let set = set.reread().await?;
    if is_written(&set.object) {
        return Ok(false);
    }
    set.merge(&leaving::exclude(&set.object)).await.map(|_| true)
}

/// Returns why guarded pods could not start on the nodes of this StatefulSet. No pod is restarted yet.
pub(super) async fn try_out(member: &Member, report: &mut impl FnMut(&str)) -> Result<Option<String>, Failure> {
    let set = member.set.reread().await?;
    if is_written(&set.object) {
        return Ok(None);
    }
    let guarded = until_webhook_writes(&set.clone().with_dry_run(true)).await?;
    trial::on_each_node(&set, &guarded, report).await
}

/// Returns why a restarted pod cannot run the guardian's part.
async fn pods(member: &Member, report: &mut impl FnMut(&str)) -> Result<Option<String>, Failure> {
    if !is_needed(&member.set.reread().await?) {
        return Ok(None);
    }
    until_webhook_writes(&member.set).await?;
    let mut tried = BTreeSet::new();
    wait::follow(report, async || step(member, &mut tried).await).await
}

/// Returns the StatefulSet with the guardian's part.
pub(super) async fn until_webhook_writes(set: &Set) -> Result<StatefulSet, Failure> {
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

/// `tried` has the UIDs of the new pods in which the runner was executed.
async fn step(member: &Member, tried: &mut BTreeSet<String>) -> Result<Found<Option<String>>, Failure> {
    let view = member.set.view().await?;
    for pod in view.pods.values().filter(|pod| is_updated(&view, pod)) {
        let mut obstacle = trial_pod::obstacle(pod);
        if obstacle.is_none() && pod.phase() == "Running" && tried.insert(pod.uid().to_owned()) {
            obstacle = trial::in_running_pod(&member.set, pod).await;
        }
        if obstacle.is_some() {
            return Ok(Found::Done(obstacle));
        }
    }
    let pods = view.pods.iter().map(|(ordinal, pod)| (*ordinal, facts(member, &view, *ordinal, pod))).collect();
    Ok(match take(first_restart::next(&view.set, &pods), &member.set, &view).await? {
        Found::Done(()) => Found::Done(None),
        Found::Pending(why) => Found::Pending(why),
    })
}

/// Restores the user's template, replaces the pods that have the guardian's part, and then restores the user's partition.
async fn take_back(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let set = &member.set;
    let primaries = Vec::from_iter(member.primaries().into_iter().map(str::to_owned));
    let mut removal = Removal::new(set, Some(&member.policy), &primaries);
    let advance = async || {
        let view = set.view().await?;
        if !view.is_guarded() {
            return removal.step(&view).await;
        }
        let earlier = view.pods.values().find(|pod| pod.label(names::GUARDED).is_none());
        set.merge(&leaving::take_back(&view.set, earlier)).await?;
        Ok(Found::Pending("taking the change back".to_owned()))
    };
    let go_on = format!("`guardian unguard -n {} {}` goes on with that", set.namespace, set.name());
    TAKEN_BACK.poll(report, advance).await?.or_fail(|why| format!("{why}. {go_on}"))
}

fn facts(member: &Member, view: &View, ordinal: u32, pod: &Pod) -> first_restart::Pod {
    let is_updated = is_updated(view, pod);
    let unsettled = unavailable(pod).or_else(|| is_updated.then(|| view.start_unfinished(ordinal, pod)).flatten());
    first_restart::Pod { is_updated, is_primary: member.primaries().contains(&pod.name()), unsettled }
}

/// How long a pod took from its creation until it was ready, if it has been ready ever since.
pub(super) async fn last_start(set: &Set, pod: &str) -> Option<SignedDuration> {
    let pod: Pod = set.cluster.read(&set.namespace, pod).await.ok()??;
    let ready = pod.condition("Ready").filter(|ready| ready.is_true())?;
    let took = ready.last_transition_time()?.duration_since(pod.created()?);
    (took < SignedDuration::from_mins(15)).then_some(took)
}
