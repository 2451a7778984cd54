//! A pod and its status.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{Condition, PodSpec};

models! {
    /// A pod.
    Pod like core::Pod {
        spec, spec_mut: &PodSpec = "/spec";
        phase: &str = "/status/phase";
        status_reason: &str = "/status/reason";
        status_message: Option<&str> = "/status/message";
        ip: Option<&str> = "/status/podIP";
        conditions: &[Condition] = "/status/conditions";
        statuses: &[ContainerStatus] = "/status/containerStatuses";
        init_statuses: &[ContainerStatus] = "/status/initContainerStatuses";
    }

    /// The status of a container.
    ContainerStatus like core::ContainerStatus {
        name, name_mut: &str = "/name";
        image, image_mut: &str = "/image";
        image_id: &str = "/imageID";
        container_id: Option<&str> = "/containerID";
        is_ready: bool = "/ready";
        restarts: u64 = "/restartCount";
        running: Option<&Value> = "/state/running";
        running_since: Option<Timestamp> = "/state/running/startedAt";
        waiting: Option<&Value> = "/state/waiting";
        waiting_reason: &str = "/state/waiting/reason";
        waiting_message: &str = "/state/waiting/message";
        termination: Option<&Termination> = "/state/terminated";
        last_termination: Option<&Termination> = "/lastState/terminated";
    }

    /// How a container has ended.
    Termination like core::ContainerStateTerminated {
        exit_code: Option<i64> = "/exitCode";
        reason: &str = "/reason";
        message: &str = "/message";
        started_at: Option<Timestamp> = "/startedAt";
        finished_at: Option<Timestamp> = "/finishedAt";
    }
}

kind!(Pod like core::Pod);

impl Pod {
    /// The condition of this type.
    pub fn condition(&self, name: &str) -> Option<&Condition> {
        self.conditions().iter().find(|condition| condition.name() == name)
    }

    /// Whether its condition `Ready` is true. That can also be so while it is being deleted.
    pub fn is_ready(&self) -> bool {
        self.condition("Ready").is_some_and(Condition::is_true)
    }

    /// Whether the kubelet has confirmed the end of all its containers.
    pub fn has_ended(&self) -> bool {
        ["Succeeded", "Failed"].contains(&self.phase())
    }

    /// Whether each container has an exit code, including the sidecars. The phase shows that a second or two later.
    pub fn has_only_ended_containers(&self) -> bool {
        let mut all = self.init_statuses().iter().chain(self.statuses());
        !self.statuses().is_empty() && all.all(|status| status.exit_code().is_some())
    }

    /// Whether the kubelet has evicted or rejected it.
    pub fn is_evicted(&self) -> bool {
        !self.status_reason().is_empty()
    }

    /// Its node, once it is scheduled.
    pub fn node(&self) -> Option<&str> {
        Some(self.spec().node_name()).filter(|node| !node.is_empty())
    }

    /// The scheduler's message, if it has found no node.
    pub fn why_unschedulable(&self) -> Option<&str> {
        let condition = self.conditions().iter().find(|condition| condition.reason() == "Unschedulable")?;
        Some(condition.message().unwrap_or_default())
    }

    /// Whether it has this PVC, and has not ended.
    pub fn uses_claim(&self, claim: &str) -> bool {
        !self.has_ended() && self.spec().claims().any(|(_, own)| own == claim)
    }

    /// The status of the container with this name. Init containers do not count.
    pub fn status_of(&self, container: &str) -> Option<&ContainerStatus> {
        self.statuses().iter().find(|status| status.name() == container)
    }

    /// Whether the container with this name runs.
    pub fn runs(&self, container: &str) -> bool {
        self.status_of(container).is_some_and(ContainerStatus::is_running)
    }

    /// Removes its ServiceAccount, which a stored template also has in a deprecated field.
    pub fn use_default_account(&mut self) {
        self.merge(&json!({"spec": {"serviceAccountName": null, "serviceAccount": null}}));
    }
}

impl Condition {
    /// Whether the condition holds.
    pub fn is_true(&self) -> bool {
        self.status() == "True"
    }
}

impl ContainerStatus {
    /// Whether the container runs.
    pub fn is_running(&self) -> bool {
        self.running().is_some()
    }

    /// Its exit code, once it has ended.
    pub fn exit_code(&self) -> Option<i64> {
        self.termination()?.exit_code()
    }

    /// Why it has ended last, such as `OOMKilled`.
    pub fn end_reason(&self) -> &str {
        let end = if self.exit_code().is_some() { self.termination() } else { self.last_termination() };
        end.map_or("", Termination::reason)
    }
}
