//! What keeps a pod from starting, according to its status.

use guardian_ledger::pending::{Container, obstacle};
use guardian_lifecycle::Pending;
use jiff::Timestamp;

use super::{ContainerStatus, PodStatus};

impl PodStatus {
    /// `None` once all containers have been started. What it waits for now begins when it got its node, or when its init containers had ended.
    pub(super) fn pending(&self, created: Option<Timestamp>) -> Option<Pending> {
        if self.phase != "Pending" {
            return None;
        }
        let find = |kind: &str| self.conditions.iter().find(|condition| condition.kind == kind);
        let unscheduled = find("PodScheduled").filter(|condition| condition.status == "False");
        let unscheduled = unscheduled
            .map(|condition| (condition.reason.as_deref().unwrap_or_default(), condition.message.as_deref().unwrap_or_default()));
        let inits = self.init_container_statuses.iter().map(|status| status.container(true));
        let containers: Vec<Container<'_>> =
            inits.chain(self.container_statuses.iter().map(|status| status.container(false))).collect();
        let steps = ["PodScheduled", "Initialized"].into_iter().filter_map(|kind| find(kind)?.last_transition_time);
        let (obstacle, since) = (obstacle(unscheduled, &containers)?, steps.chain(created).max()?);
        Some(Pending { since, obstacle })
    }
}

impl ContainerStatus {
    fn container(&self, is_init: bool) -> Container<'_> {
        let ended = [&self.state, &self.last_state].into_iter().find_map(|state| state.terminated.as_ref());
        Container {
            name: &self.name,
            is_init,
            waits: self.state.waiting.as_ref().map(|waiting| (waiting.reason.as_str(), waiting.message.as_str())),
            runs: self.state.running.is_some(),
            is_sidecar: is_init && self.ready,
            exit_code: ended.map(|ended| ended.exit_code),
        }
    }
}
