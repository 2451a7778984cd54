//! A guarded pod as shown to users.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::pending::{Container, Kind, Obstacle, obstacle, why_init_failed};
use guardian_lifecycle::stop::Leaving;
use guardian_objects::names::{self, REVISION};
use guardian_objects::{Condition, ContainerStatus, Pod, Termination};
use guardian_policy::USUAL_PRIMARY_ROLES;
use jiff::{SignedDuration, Timestamp};

/// What `guardian status` and the dashboard show of a guarded pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodSummary {
    /// The UID of its StatefulSet.
    pub set_uid: String,
    /// Its name.
    pub name: String,
    /// Its UID.
    pub uid: String,
    /// Whether it is ready.
    pub ready: bool,
    /// Whether it is being deleted.
    pub stopping: bool,
    /// Since when that is, and what tells why.
    pub leaving: Option<(Timestamp, Leaving)>,
    /// Its role, such as `primary`.
    pub role: Option<String>,
    /// How often its containers have restarted.
    pub restarts: u64,
    /// Its node.
    pub node: Option<String>,
    /// Revision of its template.
    pub revision: Option<String>,
    /// Why it does not start, according to Kubernetes.
    pub stuck: Option<String>,
    /// Whether it does not start, and only its Events can say why.
    pub is_vague: bool,
    /// The run of the guardian's init container in which it waits until it may start.
    pub waits: Option<Waits>,
    /// The latest end of one of its containers with an error.
    pub crash: Option<Crash>,
}

/// The end of a container with an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Crash {
    /// The name of the container.
    pub container: String,
    /// Whether the container runs again or waits for that, so that the log of the crash is its previous one.
    pub is_previous: bool,
    pub(super) at: Timestamp,
    pub(super) is_oom_kill: bool,
    /// How often the container had restarted before.
    pub(super) earlier_restarts: u64,
}

impl Crash {
    fn of(status: &ContainerStatus) -> Option<Self> {
        let ended = last_failure(status)?;
        Some(Self {
            container: status.name().to_owned(),
            is_previous: status.termination().is_none(),
            at: ended.finished_at()?,
            is_oom_kill: ended.reason() == "OOMKilled",
            earlier_restarts: status.restarts().saturating_sub(status.is_running().into()),
        })
    }

    /// Whether it can be the reason why the pod is not ready. The kubelet waits up to five minutes before the next start.
    pub(super) fn lasts(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) < SignedDuration::from_mins(10)
    }
}

/// A run of an init container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waits {
    pub(super) container_id: String,
    pub(super) since: Timestamp,
}

/// Groups pods by the UID of their StatefulSet, sorted by ordinal. `complaints` has what Events say about pods, by their UID.
pub fn by_set(
    pods: impl IntoIterator<Item = Arc<PodSummary>>,
    complaints: &BTreeMap<String, String>,
) -> BTreeMap<String, Vec<Arc<PodSummary>>> {
    let mut sets: BTreeMap<String, Vec<Arc<PodSummary>>> = BTreeMap::new();
    for mut pod in pods {
        if let Some(complaint) = complaints.get(&pod.uid).filter(|_| pod.is_vague) {
            Arc::make_mut(&mut pod).stuck = Some(complaint.clone());
        }
        sets.entry(pod.set_uid.clone()).or_default().push(pod);
    }
    sets.values_mut().for_each(|pods| pods.sort_by_key(|pod| pod.ordinal()));
    sets
}

impl PodSummary {
    /// Summarises a pod, unless nothing controls it.
    #[must_use]
    pub fn of(pod: &Pod) -> Option<Self> {
        Some(Self {
            set_uid: pod.owners().iter().find(|owner| owner.is_controller())?.uid().to_owned(),
            name: pod.name().to_owned(),
            uid: pod.uid().to_owned(),
            ready: pod.is_ready(),
            stopping: pod.is_deleted(),
            leaving: leaving(pod),
            role: pod.label(names::ROLE).map(str::to_owned),
            crash: pod.statuses().iter().filter_map(Crash::of).max_by_key(|crash| crash.at),
            restarts: pod.statuses().iter().map(ContainerStatus::restarts).sum(),
            node: pod.node().map(str::to_owned),
            revision: pod.label(REVISION).map(str::to_owned),
            stuck: stuck(pod),
            is_vague: pod.phase() == "Pending" && obstacle_of(pod).is_some_and(|obstacle| obstacle.kind == Kind::Vague),
            waits: waits(pod),
        })
    }

    /// Whether its role is one of the usual names of a primary.
    pub(super) fn is_primary(&self) -> bool {
        self.role.as_deref().is_some_and(|role| USUAL_PRIMARY_ROLES.contains(&role))
    }

    /// Its ordinal in the StatefulSet.
    pub fn ordinal(&self) -> u32 {
        ordinal(&self.name)
    }
}

/// `deletionTimestamp` is the time by which it should have stopped.
fn leaving(pod: &Pod) -> Option<(Timestamp, Leaving)> {
    let deadline: Timestamp = pod.deletion_timestamp().parse().ok()?;
    let since = deadline.checked_sub(SignedDuration::from_secs(pod.deletion_grace_seconds())).ok()?;
    let disruption = pod.condition("DisruptionTarget").filter(|condition| condition.is_true());
    let unless_empty = |reason: &str| (!reason.is_empty()).then(|| reason.to_owned());
    let leaving = Leaving {
        ordinal: ordinal(pod.name()),
        revision: pod.label(REVISION).unwrap_or_default().to_owned(),
        disruption: disruption.map(Condition::reason).and_then(unless_empty),
        reason: unless_empty(pod.status_reason()),
    };
    Some((since, leaving))
}

fn ordinal(pod: &str) -> u32 {
    pod.rsplit('-').next().and_then(|ordinal| ordinal.parse().ok()).unwrap_or(u32::MAX)
}

fn init_hook_status(pod: &Pod) -> Option<&ContainerStatus> {
    pod.init_statuses().iter().find(|status| status.name() == names::INIT_HOOK)
}

fn waits(pod: &Pod) -> Option<Waits> {
    let init = init_hook_status(pod)?;
    Some(Waits { container_id: init.container_id()?.to_owned(), since: init.running_since()? })
}

/// What keeps it from starting, according to Kubernetes.
fn stuck(pod: &Pod) -> Option<String> {
    let obstacle = obstacle_of(pod)?;
    match (obstacle.kind, init_failure(pod)) {
        (Kind::Explained, Some(why)) => Some(format!("{}: {why}", obstacle.what)),
        (Kind::Explained, None) => Some(obstacle.what),
        (Kind::Vague | Kind::Progress, _) => None,
    }
}

/// Why the hook `init` keeps the pod from starting, in its own words.
fn init_failure(pod: &Pod) -> Option<String> {
    let failure = last_failure(init_hook_status(pod)?)?;
    why_init_failed(failure.message())
}

fn last_end(status: &ContainerStatus) -> Option<&Termination> {
    status.termination().or_else(|| status.last_termination())
}

/// The last end of a container, if that was an error.
fn last_failure(status: &ContainerStatus) -> Option<&Termination> {
    last_end(status).filter(|ended| ended.exit_code().is_some_and(|code| code != 0))
}

fn obstacle_of(pod: &Pod) -> Option<Obstacle> {
    let unscheduled = pod.condition("PodScheduled").filter(|condition| condition.status() == "False");
    let why_unscheduled = unscheduled.map(|condition| (condition.reason(), condition.message().unwrap_or_default()));
    let mut containers = Vec::new();
    // Later, an init container that has failed once is of no interest.
    if pod.phase() == "Pending" {
        containers.extend(pod.init_statuses().iter().map(|status| container(status, true)));
    }
    containers.extend(pod.statuses().iter().map(|status| container(status, false)));
    obstacle(why_unscheduled, &containers)
}

fn container(status: &ContainerStatus, is_init: bool) -> Container<'_> {
    Container {
        name: status.name(),
        is_init,
        waits: status.waiting().is_some().then(|| (status.waiting_reason(), status.waiting_message())),
        runs: status.is_running(),
        is_sidecar: is_init && status.is_ready(),
        exit_code: last_end(status).and_then(|ended| ended.exit_code().unwrap_or_default().try_into().ok()),
    }
}
