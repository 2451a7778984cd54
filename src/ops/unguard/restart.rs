//! Removes the guardian's part from a template, and restarts the pods one at a time. `guardian_core::request::leaving` decides.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_core::policy::Program;
use guardian_core::request::{first_restart, leaving};
use guardian_core::{admission, names};
use guardian_hook::protocol::{Facts, PROTOCOL};
use guardian_objects::{Pod, Service};
use serde_json::json;

use super::member::Member;
use crate::ops::disable::eject;
use crate::ops::guard::restart::{is_updated, take};
use crate::plumbing::emptied::container;
use crate::plumbing::exec::{self, Direct};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// How long the runner may take to store a request.
const STORED: Duration = Duration::from_secs(30);

pub(super) async fn pods(member: &Member, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let set = &member.set;
    wait::follow(|_| (), async || begin(set).await).await?;
    let mut caught_up = BTreeSet::new();
    wait::follow(report, async || step(member, &mut caught_up).await).await
}

/// Has the runners skip `preStop`, which would hand the primary's role to a pod that its Service does not select.
pub(super) async fn keep_roles(set: &Set, services: &[Service]) -> Result<(), Failure> {
    if leaving::pinned_pods(&set.object, services).is_empty() {
        return Ok(());
    }
    let facts = Facts { reason: "Unguarded".to_owned(), on_hold: true, ..Facts::default() };
    for pod in set.view().await?.pods.values() {
        let has_our_handler = |container: &&_| leaving::stops_through_runner(container) && pod.runs(container.name());
        let Some(container) = pod.spec().containers().iter().find(has_our_handler) else { continue };
        let request = json!({"version": PROTOCOL, "podUid": pod.uid(), "probes": [], "stop": facts});
        let script = format!(r#"printf '%s\n' "$1" | {} collect"#, names::RUNNER);
        let program = &Program::Command(vec!["sh".to_owned(), "-c".to_owned(), script, "sh".to_owned(), request.to_string()]);
        let command = Direct { name: "collect", program, container: container.name(), env: &BTreeMap::new(), timeout: STORED };
        let stored = command.run(set, pod.name(), exec::tools(pod)).await;
        stored.map_err(|error| format!("{} could hand its role over when it stops: {error}", pod.name()))?;
    }
    Ok(())
}

/// The webhook removes the guardian's part when the template changes. If it is down, this does so.
async fn begin(set: &Set) -> Result<Found<()>, Failure> {
    let set = set.reread().await?;
    let has_guarded_pod = set.view().await?.pods.values().any(|pod| pod.label(names::GUARDED).is_some());
    if admission::eject(&set.object).is_empty() {
        let is_settled = first_restart::unfinished(&set.object).is_some() || !has_guarded_pod;
        return Ok(Found::when(is_settled || set.merge(&leaving::resume(&set.object)).await?.is_some()));
    }
    let Some(changed) = set.merge(&leaving::begin(&set.object, &now().to_string())).await? else { return Ok(Found::when(false)) };
    eject::restore_template(&set.cluster, &set.namespace, changed).await.map(Found::Done)
}

/// `caught_up` has the UIDs of the new pods in which `rejoin` has succeeded.
async fn step(member: &Member, caught_up: &mut BTreeSet<String>) -> Result<Found<()>, Failure> {
    let view = member.set.view().await?;
    if first_restart::unfinished(&view.set).is_none() {
        return Ok(Found::Done(()));
    }
    if view.is_guarded() {
        return Err(format!(
            "StatefulSet {} is guarded again: if a GitOps tool has done that, commit the annotation {}: \"false\"",
            member.set.name(),
            names::INJECT
        )
        .into());
    }
    let mut pods = BTreeMap::new();
    for (ordinal, pod) in &view.pods {
        let is_updated = is_updated(&view, pod);
        let unsettled = if pod.is_deleted() {
            Some("is stopping".to_owned())
        } else if !pod.is_ready() {
            Some("is not ready".to_owned())
        } else if is_updated && !caught_up.contains(pod.uid()) {
            let behind = catch_up(member, pod, &view.pods).await.err();
            caught_up.extend(behind.is_none().then(|| pod.uid().to_owned()));
            behind
        } else {
            None
        };
        let is_primary = member.primaries.iter().any(|primary| primary == pod.name());
        pods.insert(*ordinal, first_restart::Pod { is_updated, is_primary, unsettled });
    }
    let down: Vec<u32> = view.pods.iter().filter(|(_, pod)| leaving::is_down(pod)).map(|(ordinal, _)| *ordinal).collect();
    take(leaving::next(&view.set, &pods, &down), &member.set, &view).await
}

/// Runs `rejoin`, as the controller would. That of a full policy would change the cluster, and needs the runner.
async fn catch_up(member: &Member, pod: &Pod, all: &BTreeMap<u32, Pod>) -> Result<(), String> {
    let Member { set, policy, .. } = member;
    let Some(policy) = policy.as_ref().filter(|policy| !policy.prepares_data() && policy.has_hook_for_first_start()) else {
        return Ok(());
    };
    let Some(rejoin) = policy.hooks.rejoin.as_ref().filter(|_| all.len() > 1) else { return Ok(()) };
    let ready_peers = all.values().filter(|peer| peer.is_ready() && peer.uid() != pod.uid());
    let addresses = ready_peers.map(|peer| format!("{}.{}.{}.svc", peer.name(), set.object.service_name(), set.namespace));
    let mut env = rejoin.env.clone();
    env.insert("GUARDIAN_READY_PEERS".to_owned(), Vec::from_iter(addresses).join(" "));
    env.insert("GUARDIAN_REASON".to_owned(), "Requested".to_owned());
    let container = container(set, policy, rejoin.container.as_ref());
    let command = Direct { name: "rejoin", program: &rejoin.program, container, env: &env, timeout: rejoin.timeout };
    let ran = command.run(set, pod.name(), None).await;
    ran.map(drop).map_err(|error| format!("has not caught up: {}", printable(&error.to_string())))
}
