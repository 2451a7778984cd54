//! Waits until the controller guards the running pods of a StatefulSet in place.

use std::time::Duration;

use guardian_admission::in_place;
use guardian_ledger::copied_runners::CopiedRunners;
use guardian_objects::{Object, Pod, names};
use guardian_restart::first_restart;
use serde_json::json;

use super::member::Member;
use super::progress::is_written;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::outage;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{Found, Wait};

const GUARDED: Wait = Wait::within(Duration::from_secs(90)).every(Duration::from_millis(250));

/// Waits until each running pod has the runner. It fails if one cannot take it.
pub(super) async fn until_guarded(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let view = until_labelled(member, report).await?;
    let failure = view.pods.values().find_map(|pod| {
        let (container, why) = copy_failure(member, pod)?;
        Some(format!("no check, hook or backup runs in container {container} of pod {}, because {}", pod.name(), printable(&why)))
    });
    match failure {
        Some(failure) => Err(format!("{failure}.\nNo pod was restarted. To guard it with a restart, add --restart").into()),
        None => Ok(()),
    }
}

/// Waits until the controller has labelled each pod, and has copied the runner into it or found that it cannot.
pub(super) async fn until_labelled(member: &Member, report: &mut impl FnMut(&str)) -> Result<View, Failure> {
    let set = member.set.reread().await?;
    if set.object.annotation(names::UNGUARDED).is_some() {
        set.merge(&json!({"metadata": {"annotations": first_restart::inclusion(&set.object)}})).await?;
    }
    let look = async || {
        let view = set.view().await?;
        Ok(match missing(member, &view) {
            Some(why) => Found::Pending(why),
            None => Found::Done(view),
        })
    };
    let why = match GUARDED.poll(&mut *report, look).await? {
        Found::Done(view) => return Ok(view),
        Found::Pending(why) => why,
    };
    let cause = outage::present(&set.cluster).await.or(refusal_of_ledger(&set).await);
    let status = format!("`guardian status -n {} {}` says why", set.namespace, set.name());
    Err(format!("gave up {why}, and no pod was restarted: {}", cause.unwrap_or(status)).into())
}

/// Why a quota refuses the ledger, according to a dry run. The controller records nothing without it, not even a role.
async fn refusal_of_ledger(set: &Set) -> Option<String> {
    let name = guardian_ledger::name_for(set.name());
    if set.view().await.ok()?.ledger.is_some() {
        return None;
    }
    let empty = Object::from_json(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}));
    let refusal = set.cluster.admit(&set.namespace, &empty).await.err()?.to_string();
    refusal.contains("exceeded quota").then(|| format!("the controller {refusal}"))
}

/// What the controller still has to do.
fn missing(member: &Member, view: &View) -> Option<String> {
    if !in_place::is_marked(&view.set) && !is_written(&view.set) {
        return Some(format!("waiting for the controller to guard {}", view.set.name()));
    }
    let of_pod = view.pods.range(view.set.ordinals()).map(|(_, pod)| pod).filter(|pod| !pod.is_deleted()).find_map(|pod| {
        let lacks_runner =
            |container: &str| pod.runs(container) && pod.is_ready() && CopiedRunners::place_in(pod, container).is_none();
        let lacks_role = member.has_reported_role(pod.name()) && pod.is_ready() && pod.label(names::ROLE).is_none();
        let what = if pod.label(names::GUARDED).is_none() {
            "the label"
        } else if in_place::has_runner_volume(pod) || copy_failure(member, pod).is_some() {
            return None;
        } else if containers(member, pod).any(lacks_runner) {
            "the runner"
        } else if lacks_role && view.ledger.as_ref().is_none_or(|ledger| ledger.state.holds.is_empty()) {
            "its role"
        } else {
            return None;
        };
        Some(format!("waiting for {} to get {what}", pod.name()))
    });
    let lacks_ledger = view.ledger.is_none() && view.pods.values().any(Pod::is_ready);
    let ledger = guardian_ledger::name_for(view.set.name());
    of_pod.or_else(|| lacks_ledger.then(|| format!("waiting for the controller to create the ConfigMap {ledger}")))
}

fn containers<'a>(member: &'a Member, pod: &'a Pod) -> impl Iterator<Item = &'a str> {
    let first = pod.spec().containers().first().map(guardian_objects::Container::name).unwrap_or_default();
    member.policy.runner_containers(first).into_iter()
}

/// A container of a ready pod that cannot take the runner, and the reason.
fn copy_failure<'a>(member: &'a Member, pod: &'a Pod) -> Option<(&'a str, String)> {
    let copies = CopiedRunners::of(pod);
    let failure =
        |container: &'a str| Some((container, copies.failure(container, pod.status_of(container)?.container_id()?)?.to_owned()));
    containers(member, pod).filter(|_| pod.is_ready()).find_map(failure)
}
