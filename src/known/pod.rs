//! A guarded pod as shown to users.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_core::names;
use guardian_core::pending::{Container, Kind, Obstacle, complaint, obstacle, why_init_failed};
use guardian_core::stop::Leaving;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1 as core;
use kube::ResourceExt as _;

use crate::cluster::revision::REVISION;

/// A guarded pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) uid: String,
    pub(crate) ready: bool,
    /// Whether it is being deleted.
    pub(crate) stopping: bool,
    /// Since when that is, and what tells why.
    pub(crate) leaving: Option<(Timestamp, Leaving)>,
    pub(crate) role: Option<String>,
    pub(crate) restarts: i32,
    pub(crate) node: Option<String>,
    /// Revision of its template.
    pub(crate) revision: Option<String>,
    /// Why it does not start, according to Kubernetes.
    pub(crate) stuck: Option<String>,
    /// The run of the guardian's init container in which it waits until it may start.
    pub(crate) waits: Option<Waits>,
    /// The latest end of one of its containers with an error.
    pub(crate) crash: Option<Crash>,
}

/// The end of a container with an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Crash {
    pub(crate) container: String,
    /// Whether the container runs again or waits for that, so that the log of the crash is its previous one.
    pub(crate) is_previous: bool,
    pub(super) at: Timestamp,
    pub(super) is_oom_kill: bool,
}

impl Crash {
    fn of(status: &core::ContainerStatus) -> Option<Self> {
        let ended = last_end(status).filter(|ended| ended.exit_code != 0)?;
        Some(Self {
            container: status.name.clone(),
            is_previous: status.state.as_ref().is_none_or(|state| state.terminated.is_none()),
            at: ended.finished_at.as_ref()?.0,
            is_oom_kill: ended.reason.as_deref() == Some("OOMKilled"),
        })
    }

    /// Whether it can be the reason why the pod is not ready. The kubelet waits up to five minutes before the next start.
    pub(super) fn lasts(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) < SignedDuration::from_mins(10)
    }
}

/// A run of an init container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Waits {
    pub(super) container_id: String,
    pub(super) since: Timestamp,
}

/// Whether a pod does not start, and its status does not say why: its Events may do so.
pub(crate) fn is_vague(pod: &core::Pod) -> bool {
    let found = pod.status.as_ref().filter(|status| status.phase.as_deref() == Some("Pending")).and_then(obstacle_of);
    found.is_some_and(|obstacle| obstacle.kind == Kind::Vague)
}

/// What Events say about pods that do not start, by their UID.
pub(crate) fn complaints(events: &[core::Event]) -> BTreeMap<String, String> {
    let mut by_pod: BTreeMap<&str, Vec<&core::Event>> = BTreeMap::new();
    for event in events {
        by_pod.entry(event.involved_object.uid.as_deref().unwrap_or_default()).or_default().push(event);
    }
    let said = |events: Vec<&core::Event>| complaint(events.into_iter().map(in_words));
    by_pod.into_iter().filter_map(|(uid, events)| Some((uid.to_owned(), said(events)?))).collect()
}

/// The reason, the message and the time of an Event.
pub(crate) fn in_words(event: &core::Event) -> (&str, &str, Option<Timestamp>) {
    let last = event.last_timestamp.as_ref().map(|time| time.0).or(event.event_time.as_ref().map(|time| time.0));
    (event.reason.as_deref().unwrap_or_default(), event.message.as_deref().unwrap_or_default(), last)
}

/// Groups the pods by the UID of their StatefulSet, sorted by ordinal. `complaints` has what Events say about some of them.
pub(crate) fn by_set<'p>(
    pods: impl IntoIterator<Item = &'p core::Pod>,
    complaints: &BTreeMap<String, String>,
) -> BTreeMap<String, Vec<Arc<Pod>>> {
    let mut sets: BTreeMap<String, Vec<Arc<Pod>>> = BTreeMap::new();
    for pod in pods {
        let owner = pod.owner_references().iter().find(|owner| owner.controller == Some(true));
        if let Some(owner) = owner {
            sets.entry(owner.uid.clone()).or_default().push(Arc::new(Pod::of(pod, complaints)));
        }
    }
    sets.values_mut().for_each(|pods| pods.sort_by_key(|pod| pod.ordinal()));
    sets
}

impl Pod {
    fn of(pod: &core::Pod, complaints: &BTreeMap<String, String>) -> Self {
        let containers = pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
        let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
        Self {
            name: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            ready: conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True"),
            stopping: pod.metadata.deletion_timestamp.is_some(),
            leaving: leaving(pod),
            role: pod.labels().get(names::ROLE).cloned(),
            crash: containers.clone().filter_map(Crash::of).max_by_key(|crash| crash.at),
            restarts: containers.map(|container| container.restart_count).sum(),
            node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            revision: pod.labels().get(REVISION).cloned(),
            stuck: pod
                .status
                .as_ref()
                .and_then(|status| stuck(status, pod.metadata.uid.as_ref().and_then(|uid| complaints.get(uid)))),
            waits: pod.status.as_ref().and_then(waits),
        }
    }

    /// Its ordinal in the StatefulSet.
    pub(crate) fn ordinal(&self) -> u32 {
        ordinal(&self.name)
    }
}

/// `deletionTimestamp` is the time by which it should have stopped.
fn leaving(pod: &core::Pod) -> Option<(Timestamp, Leaving)> {
    let metadata = &pod.metadata;
    let grace = SignedDuration::from_secs(metadata.deletion_grace_period_seconds.unwrap_or_default());
    let since = metadata.deletion_timestamp.as_ref()?.0.checked_sub(grace).ok()?;
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let disruption = conditions.find(|condition| condition.type_ == "DisruptionTarget" && condition.status == "True");
    let leaving = Leaving {
        ordinal: ordinal(&pod.name_any()),
        revision: pod.labels().get(REVISION).cloned().unwrap_or_default(),
        disruption: disruption.and_then(|condition| condition.reason.clone()),
        reason: pod.status.as_ref().and_then(|status| status.reason.clone()),
    };
    Some((since, leaving))
}

fn ordinal(pod: &str) -> u32 {
    pod.rsplit('-').next().and_then(|ordinal| ordinal.parse().ok()).unwrap_or(u32::MAX)
}

fn waits(status: &core::PodStatus) -> Option<Waits> {
    let init = status.init_container_statuses.iter().flatten().find(|container| container.name == names::INIT_HOOK)?;
    let since = init.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0;
    Some(Waits { container_id: init.container_id.clone()?, since })
}

/// What keeps it from starting, according to Kubernetes: its status, or an Event if that gives no reason.
fn stuck(status: &core::PodStatus, complaint: Option<&String>) -> Option<String> {
    let obstacle = obstacle_of(status)?;
    match obstacle.kind {
        Kind::Explained => Some(init_failure(status).into_iter().fold(obstacle.what, |what, why| format!("{what}: {why}"))),
        Kind::Vague => complaint.cloned(),
        Kind::Progress => None,
    }
}

/// Why the hook `init` keeps the pod from starting, in its own words.
fn init_failure(status: &core::PodStatus) -> Option<String> {
    let init = status.init_container_statuses.iter().flatten().find(|container| container.name == names::INIT_HOOK)?;
    why_init_failed(last_end(init).filter(|ended| ended.exit_code != 0)?.message.as_deref()?)
}

fn last_end(status: &core::ContainerStatus) -> Option<&core::ContainerStateTerminated> {
    [&status.state, &status.last_state].into_iter().flatten().find_map(|state| state.terminated.as_ref())
}

fn obstacle_of(status: &core::PodStatus) -> Option<Obstacle> {
    let unscheduled =
        status.conditions.iter().flatten().find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
    let unscheduled = unscheduled
        .map(|condition| (condition.reason.as_deref().unwrap_or_default(), condition.message.as_deref().unwrap_or_default()));
    // Later, an init container that has failed once is of no interest.
    let inits = status.init_container_statuses.iter().flatten().filter(|_| status.phase.as_deref() == Some("Pending"));
    let others = status.container_statuses.iter().flatten();
    let containers: Vec<Container<'_>> = inits.map(|c| container(c, true)).chain(others.map(|c| container(c, false))).collect();
    obstacle(unscheduled, &containers)
}

fn container(status: &core::ContainerStatus, is_init: bool) -> Container<'_> {
    let state = status.state.as_ref();
    let waiting = state.and_then(|state| state.waiting.as_ref());
    Container {
        name: &status.name,
        is_init,
        waits: waiting.map(|w| (w.reason.as_deref().unwrap_or_default(), w.message.as_deref().unwrap_or_default())),
        runs: state.is_some_and(|state| state.running.is_some()),
        is_sidecar: is_init && status.ready,
        exit_code: last_end(status).map(|ended| ended.exit_code),
    }
}
