//! Restarts the pods of a database, so that they get the guardian's part from their template.
//!
//! If they are guarded in place, that is an ordinary guarded update. Otherwise, this command paces it, as
//! `guardian_restart::first_restart` decides.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_admission::in_place;
use guardian_ledger::copied_runners::CopiedRunners;
use guardian_lifecycle::request::Progress;
use guardian_lifecycle::request::update::{self, Decision, Order};
use guardian_objects::{Pod, StatefulSet};
use guardian_policy::Update;
use guardian_restart::trial_pod::{self, Outcome};
use guardian_restart::{first_restart, leaving};
use jiff::SignedDuration;

use super::member::Member;
use super::progress::{has_begun, is_needed, is_written};
use super::{running_pods, trial};
use crate::plumbing::failure::Failure;
use crate::plumbing::removal::{self, Removal};
use crate::plumbing::restart::{StopSignals, is_updated, take, unavailable};
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{self, Found, Wait};
use crate::plumbing::{emptied, now};

/// How long the webhook may take to learn of a new policy.
const POLICY_KNOWN: Wait = Wait::within(Duration::from_secs(30));

/// How long the pods may take to be ready again after the change was taken back.
const TAKEN_BACK: Wait = Wait::within(Duration::from_mins(15));

/// Whether a pod that the user's partition does not keep as it is has no runner.
pub(super) fn lacks_our_part(set: &StatefulSet, ordinal: u32, pod: &Pod) -> bool {
    !in_place::has_runner_volume(pod) && first_restart::reaches(set, ordinal)
}

/// Restarts the pods of a database. If a node cannot run the guardian's part, no pod stays down, and the members that are not guarded
/// are excluded from their policies. Otherwise, the next change of their templates would stop them.
pub(super) async fn database(members: &[Member], accepts_outage: bool, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    require_runnable(members, accepts_outage, report).await?;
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
    set.merge(&leaving::exclude(&set.object)).await?;
    removal::release_pods(&set).await.map(|()| true)
}

/// Fails if pods with the guardian's part could not start on the nodes of the database, because its next rollout would then stop it.
/// With `accepts_unknown`, a trial without a result is only a warning. No pod is restarted yet.
pub(super) async fn require_runnable(
    members: &[Member],
    accepts_unknown: bool,
    report: &mut impl FnMut(&str),
) -> Result<(), Failure> {
    for member in members {
        let set = member.set.reread().await?;
        if is_written(&set.object) {
            continue;
        }
        let guarded = until_webhook_writes(&set.clone().with_dry_run(true), first_restart::begin).await?;
        match trial::on_each_node(&set, &guarded, report).await? {
            Outcome::Works => {}
            Outcome::Fails(obstacle) => return Err(exclude_after(members, &format!("{obstacle}. No pod was restarted")).await),
            Outcome::Unknown(why) if accepts_unknown => say!("Warning: {why}"),
            Outcome::Unknown(why) => {
                return Err(format!("{why}.\nNo pod was restarted. To restart anyway, add --accept-outage. If a pod cannot run it, the change is taken back").into());
            }
        }
    }
    Ok(())
}

/// Returns why a restarted pod cannot run the guardian's part.
async fn pods(member: &Member, report: &mut impl FnMut(&str)) -> Result<Option<String>, Failure> {
    let set = member.set.reread().await?;
    if !is_needed(&set) {
        return Ok(None);
    }
    let mut tried = BTreeSet::new();
    let mut stop_signals = StopSignals::new();
    if has_begun(&set) || !member.is_updated_by_controller() {
        until_webhook_writes(&set, first_restart::begin).await?;
        return wait::follow(report, async || step(member, &mut tried, &mut stop_signals).await).await;
    }
    if !is_written(&set.object) {
        running_pods::until_labelled(member, report).await?;
        until_webhook_writes(&set, first_restart::rollout).await?;
    }
    approve_update(member).await?;
    let mut watch = update::Watch::default();
    wait::follow(report, async || {
        let view = set.view().await?;
        stop_servers(member, &view, &mut stop_signals).await;
        if let Some(obstacle) = obstacle(member, &view, &mut tried).await {
            return Ok(Found::Done(Some(obstacle)));
        }
        match watch.progress(&view.set, view.ledger.as_ref().map(|ledger| &ledger.state)) {
            Progress::Done => Ok(unsettled(&view).map_or(Found::Done(None), Found::Pending)),
            Progress::Pending(why) => Ok(Found::Pending(why)),
            Progress::Failed(why) => Err(why.into()),
        }
    })
    .await
}

/// Says which new pod the controller has not finished with. Kubernetes counts a pod as soon as it is ready.
fn unsettled(view: &View) -> Option<String> {
    view.pods.iter().find_map(|(ordinal, pod)| Some(format!("{} {}", pod.name(), view.start_unfinished(*ordinal, pod)?)))
}

/// The user has asked for the restart now, so it waits neither for an approval nor for a window.
async fn approve_update(Member { set, policy, .. }: &Member) -> Result<(), Failure> {
    let waits = |update: &Update| update.needs_approval(first_restart::is_on_delete(&set.object), now());
    if !policy.update.as_ref().is_some_and(waits) {
        return Ok(());
    }
    let with_revision = async || {
        let set = set.reread().await?;
        Ok(if set.object.present_revision().is_some() { Found::Done(set) } else { Found::Pending(String::new()) })
    };
    let set = wait::follow(|_| (), with_revision).await?;
    crate::ops::update::decide(&set, Decision::Approve(Order::Usual)).await.map(drop)
}

/// The merge patch for a StatefulSet and the present time.
type TemplateChange = fn(&StatefulSet, &str) -> serde_json::Value;

/// Returns the StatefulSet with the guardian's part.
pub(super) async fn until_webhook_writes(set: &Set, change: TemplateChange) -> Result<StatefulSet, Failure> {
    POLICY_KNOWN.poll(|_| {}, async || begin(set, change).await).await?.or_fail(|_| {
        let name = set.name();
        let explain = format!("guardian explain -n {} {name}", set.namespace);
        format!("the webhook does not guard StatefulSet {name}, so no pod was restarted: `{explain}` says why")
    })
}

/// Changes the template, but only after a dry run has shown that the webhook writes into it.
async fn begin(set: &Set, change: TemplateChange) -> Result<Found<StatefulSet>, Failure> {
    let set = set.reread().await?;
    if is_written(&set.object) {
        return Ok(Found::Done(set.object));
    }
    let change = change(&set.object, &now().to_string());
    let mut changed = set.clone().with_dry_run(true).merge(&change).await?.filter(is_written);
    if changed.is_some() && !set.is_dry_run {
        changed = set.merge_as_owner(&set.object, &change).await?.filter(is_written);
    }
    Ok(changed.map_or(Found::Pending(String::new()), Found::Done))
}

/// Why a new pod cannot run the guardian's part. `tried` has the UIDs of the new pods in which the runner was executed.
async fn obstacle(member: &Member, view: &View, tried: &mut BTreeSet<String>) -> Option<String> {
    for pod in view.pods.values().filter(|pod| is_updated(view, pod)) {
        let mut obstacle = trial_pod::obstacle(pod);
        if obstacle.is_none() && pod.phase() == "Running" && tried.insert(pod.uid().to_owned()) {
            obstacle = trial::in_running_pod(&member.set, pod).await;
        }
        if obstacle.is_some() {
            return obstacle;
        }
    }
    None
}

/// The controller can stop a server only through the runner, so this command does that in the other pods.
async fn stop_servers(Member { set, policy, .. }: &Member, view: &View, stop_signals: &mut StopSignals) {
    for pod in view.pods.values().filter(|pod| !in_place::has_runner_volume(pod)) {
        if CopiedRunners::place_in(pod, emptied::container(set, policy, None)).is_none() {
            stop_signals.send_if_due(set, policy, pod).await;
        }
    }
}

async fn step(
    member: &Member,
    tried: &mut BTreeSet<String>,
    stop_signals: &mut StopSignals,
) -> Result<Found<Option<String>>, Failure> {
    let view = member.set.view().await?;
    stop_servers(member, &view, stop_signals).await;
    if let Some(obstacle) = obstacle(member, &view, tried).await {
        return Ok(Found::Done(Some(obstacle)));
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
        let earlier = view.pods.values().find(|pod| !in_place::has_runner_volume(pod));
        if set.merge_as_owner(&view.set, &leaving::take_back(&view.set, earlier)).await?.is_some() {
            removal::release_pods(set).await?;
        }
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
