//! Pods that start, and whose `init` waits for what only the controller knows.

use guardian_hook::protocol::{FOREVER, GATE, IF_EMPTY};
use guardian_lifecycle::Container;
use guardian_objects::names;
use jiff::Timestamp;
use serde::Deserialize;

use super::Pod;

/// An init container, as far as it says whether it waits.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct InitSpec {
    name: String,
    #[serde(default)]
    command: Vec<String>,
}

impl InitSpec {
    /// Whether it is the guardian's, and its runner was told to wait.
    pub(super) fn waits(&self) -> bool {
        self.name == names::INIT_HOOK && self.command.iter().any(|argument| argument == "--wait" || argument == IF_EMPTY)
    }

    /// Whether it waits for the controller, however long that takes.
    fn waits_forever(&self) -> bool {
        self.waits() && self.command.iter().any(|argument| argument == FOREVER)
    }
}

/// A pod whose `init` waits, or will do so.
#[derive(Clone, Debug)]
pub struct Starting {
    pub pod: String,
    /// `metadata.uid`.
    pub uid: String,
    /// The run of its init container. Each one is told anew, because the cluster may have changed since the last one.
    pub container_id: String,
    /// Whether it runs now.
    pub is_running: bool,
    /// Whether an earlier run has failed.
    pub has_failed: bool,
    /// When the present run began, if it waits only when the volume has no data.
    pub waits_if_empty: Option<Timestamp>,
}

impl Pod {
    /// The init container in which it waits until the controller lets it start. `None` if there is none, or if it has succeeded.
    pub(super) fn held_in(&self) -> Option<Container> {
        self.spec.init_containers.iter().find(|spec| spec.waits_forever())?;
        let Some(status) = self.status.init_container_statuses.iter().find(|status| status.name == names::INIT_HOOK) else {
            return Some(Container::default());
        };
        let has_succeeded = status.state.terminated.as_ref().is_some_and(|ended| ended.exit_code == 0);
        (!has_succeeded).then(|| Container { last: None, ..status.observed() })
    }

    /// Whether its runner waits for the end of a failover.
    pub(super) fn is_gated(&self) -> bool {
        self.spec.init_containers.iter().any(|spec| spec.command.iter().any(|argument| argument == GATE))
    }

    /// What has to be known to tell it, until its `init` has succeeded.
    pub fn starting(&self) -> Option<Starting> {
        let spec = self.spec.init_containers.first()?;
        let status = self.status.init_container_statuses.iter().find(|status| status.name == names::INIT_HOOK)?;
        let ended = status.state.terminated.as_ref();
        if ended.is_some_and(|ended| ended.exit_code == 0) {
            return None;
        }
        Some(Starting {
            pod: self.metadata.name.clone()?,
            uid: self.metadata.uid.clone()?,
            container_id: status.container_id.clone(),
            is_running: status.state.running.is_some(),
            has_failed: status.restart_count > 0 || ended.is_some(),
            waits_if_empty: status.observed().running_since.filter(|_| spec.command.iter().any(|argument| argument == IF_EMPTY)),
        })
    }
}
