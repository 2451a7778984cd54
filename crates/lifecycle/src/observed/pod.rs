//! What is known about one pod, its node and its containers.

use std::collections::BTreeMap;

use guardian_ledger::Start;
use guardian_ledger::copied_runners::{CopiedRunners, RunnerPlace};
use guardian_ledger::pending::Obstacle;
use guardian_objects::names;
use guardian_recognition::persistence::Volumes;
use jiff::Timestamp;

use super::around::ShedRequest;
use super::resources::{Resizing, Resources};
use super::toggles::Toggles;
use crate::capacity::LastWords;

/// A pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Pod {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.resourceVersion`, which differs after each change.
    pub version: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// Label `controller-revision-hash`; empty if it has none.
    pub revision: String,
    /// `spec.subdomain`: the Service under which it has its DNS name, whichever its StatefulSet names by now. Empty if it has none.
    pub subdomain: String,
    /// `status.podIP`.
    pub ip: Option<String>,
    /// The condition `Ready`.
    pub ready: bool,
    /// How often that has changed recently; `None` if it has not changed while it was watched.
    pub toggles: Option<Toggles>,
    /// What keeps it from starting, while its containers have not all been started once.
    pub pending: Option<Pending>,
    /// `metadata.deletionTimestamp`, if it is being deleted: the time by which it should have stopped (the API server adds the grace period).
    pub deleted: Option<Timestamp>,
    /// When its deletion was requested.
    pub stopping_since: Option<Timestamp>,
    /// `metadata.finalizers`.
    pub finalizers: Vec<String>,
    /// Its node; `None` if it has none yet, or if the node is unknown.
    pub node: Option<Node>,
    /// Label `stateful-guardian.io/role`.
    pub role: Option<String>,
    /// Label `stateful-guardian.io/serving`: whether its value is `true`.
    pub serving: Option<bool>,
    /// Whether it has the label `stateful-guardian.io/awaits-update`.
    pub awaits_update: bool,
    /// Annotation `stateful-guardian.io/shed`, if it is valid.
    pub shed: Option<ShedRequest>,
    /// `spec.containers[0].name`.
    pub first_container: String,
    /// What its containers mount.
    pub volumes: Volumes,
    /// `status.containerStatuses` by name.
    pub containers: BTreeMap<String, Container>,
    /// Whether its sidecar `guardian-agent` is running; `None` if it has none.
    pub agent: Option<bool>,
    /// What its kubelet reports about an unfinished resize.
    pub resize: Option<Resizing>,
    /// The init container in which it waits until the controller lets it start, however long that takes; `None` if it does not, or has gone on.
    pub init: Option<Container>,
    /// Whether it waits in that container for the end of a failover, if it is told of one.
    pub is_gated: bool,
    /// Whether it has an ephemeral container that has not ended, as `kubectl debug` adds.
    pub is_debugged: bool,
    /// What the log of the policy's container says, while that is in a crash loop and the policy has `reserve`.
    pub last_words: LastWords,
    /// The runners that the controller has copied into it, if it is guarded in place.
    pub in_place: Option<CopiedRunners>,
}

/// What keeps a pod from starting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pending {
    /// Since when.
    pub since: Timestamp,
    /// What it is.
    pub obstacle: Obstacle,
}

/// The node of a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Node {
    /// `metadata.name`.
    pub name: String,
    /// `status.nodeInfo.bootID`, which differs after each boot of the machine. Empty if unknown.
    pub boot: String,
    /// Since when it has not responded: `lastTransitionTime` of its condition `Ready` while that is `Unknown`. The node controller sets this when
    /// the kubelet stops reporting.
    pub silent_since: Option<Timestamp>,
    /// `spec.unschedulable`: whether it gets no new pods, as before a drain.
    pub cordoned: bool,
    /// `status.capacity.ephemeral-storage`: the bytes of the file system that the kubelet uses. It is 0 if that is unknown.
    pub disk_bytes: u64,
}

/// One of `status.containerStatuses`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Container {
    /// `containerID`; empty until it has run. While the container waits for its next run, it is that of the last one.
    pub id: String,
    /// `state.running.startedAt`; `None` if it is not running.
    pub running_since: Option<Timestamp>,
    /// `restartCount`.
    pub restarts: u32,
    /// `lastState.terminated`: how the previous run ended.
    pub last: Option<Terminated>,
    /// Its limits and requests.
    pub resources: Resources,
    /// Whether it has a liveness or startup probe, so that the kubelet may kill it when that fails.
    pub is_probed: bool,
}

/// The parts of `ContainerStateTerminated` that serve as evidence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Terminated {
    /// What the kubelet or the container runtime says: `OOMKilled`, `Error`, `Completed`, `StartError`, `ContainerStatusUnknown`.
    pub reason: String,
    /// Exit code; 128 + signal after a signal.
    pub exit_code: i32,
    /// The signal, if the container runtime reports it.
    pub signal: Option<i32>,
    /// `startedAt`.
    pub began: Option<Timestamp>,
    /// Whether the kubelet killed it because a probe failed, according to an Event.
    pub by_probe: bool,
    /// Whether that is unknown, because Events are missing.
    pub is_unclear: bool,
}

/// The last observation of a pod that is being deleted or is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Departed {
    /// `metadata.uid`.
    pub uid: String,
    /// Reason of its condition `DisruptionTarget`, if that is true (KEP-3329).
    pub disruption: Option<String>,
    /// `status.reason`: `Evicted` if the kubelet evicted it.
    pub reason: Option<String>,
    /// Whether its node did not respond when the pod was deleted.
    pub node_lost: bool,
    /// `metadata.creationTimestamp`, if known.
    pub created: Option<Timestamp>,
    /// `controller-revision-hash`, if known.
    pub revision: String,
    /// Whether all its containers had ended for good before it was deleted: `status.phase` was `Succeeded` or `Failed`.
    pub ended: bool,
    /// Whether its kubelet has reported that none of its containers runs or will run again, or its node has the taint `out-of-service`.
    pub has_stopped: bool,
}

impl Pod {
    /// Whether one of its containers has ever run.
    #[must_use]
    pub fn has_run(&self) -> bool {
        self.containers.values().any(|container| !container.id.is_empty() || container.last.is_some())
    }

    /// The latest start of a container; `None` if it has never run.
    #[must_use]
    pub fn start(&self, container: &str) -> Option<Start> {
        let status = self.status(container)?;
        (!status.id.is_empty()).then(|| Start {
            pod_uid: self.uid.clone(),
            container_id: status.id.clone(),
            container: container.to_owned(),
            restarts: status.restarts,
            created: self.created,
            started: status.running_since,
            revision: self.revision.clone(),
            ip: self.ip.clone(),
            boot: self.node.as_ref().map(|node| node.boot.clone()).unwrap_or_default(),
            ..Start::default()
        })
    }

    /// Whether it is being deleted.
    #[must_use]
    pub const fn terminating(&self) -> bool {
        self.deleted.is_some()
    }

    /// Whether it is ready and not being deleted.
    #[must_use]
    pub const fn serves(&self) -> bool {
        self.ready && !self.terminating()
    }

    /// Whether the node of the pod responds. A pod whose node is unknown counts as responding.
    pub(crate) fn is_heard_of(&self) -> bool {
        self.node.as_ref().is_none_or(|node| node.silent_since.is_none())
    }

    /// Whether the application runs, and its node responds.
    #[must_use]
    pub fn is_up(&self) -> bool {
        self.is_heard_of() && self.init.is_none() && self.runs(&self.first_container)
    }

    /// Whether this container runs, and the pod is not being deleted.
    #[must_use]
    pub fn runs(&self, container: &str) -> bool {
        !self.terminating() && self.status(container).is_some_and(|c| c.running_since.is_some())
    }

    /// Whether a hook can run in this container now.
    #[must_use]
    pub fn takes_hooks(&self, container: &str) -> bool {
        self.runs(container) && self.has_runner(container)
    }

    /// Whether the runner is in this container, from the template or as a copy.
    #[must_use]
    pub fn has_runner(&self, container: &str) -> bool {
        self.in_place.is_none() || self.copied_runner(container).is_some()
    }

    /// The runner that the controller has copied into the present run of a container.
    #[must_use]
    pub fn copied_runner(&self, container: &str) -> Option<&RunnerPlace> {
        self.in_place.as_ref()?.place(container, &self.status(container)?.id)
    }

    /// Why the runner cannot be copied into the present run of a container, as a clause.
    #[must_use]
    pub fn copy_failure(&self, container: &str) -> Option<&str> {
        self.in_place.as_ref()?.failure(container, &self.status(container)?.id)
    }

    fn status(&self, container: &str) -> Option<&Container> {
        if container == names::INIT_HOOK { self.init.as_ref() } else { self.containers.get(container) }
    }
}
