//! The record of the runners that the controller has copied into a pod. It is the pod's annotation [`names::COPIED_RUNNERS`].

use std::collections::BTreeMap;

use guardian_objects::Termination;
use guardian_objects::{Pod, names};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// A container that ends within this time after a copy may have been killed for it by a security tool.
const SOON: SignedDuration = SignedDuration::from_secs(30);

/// After so many early ends in a row, the container gets no further copy.
const MOST_EARLY_ENDS: u32 = 2;

/// A copy that has failed is repeated after this time, because a full disk may have room again.
const RETRY_AFTER: SignedDuration = SignedDuration::from_mins(10);

/// The latest copy for each container, by the container's name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedRunners(pub BTreeMap<String, CopiedRunner>);

/// One copy of the runner. It is recorded before it begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CopiedRunner {
    /// The run of the container for which it was made.
    pub container_id: String,
    /// The version of the guardian that has made it.
    pub version: String,
    /// When it began.
    pub at: Timestamp,
    /// How many runs of the container in a row have ended soon after a copy.
    pub early_ends: u32,
    /// What has become of it.
    pub state: CopyState,
    /// Where the runner is, or where an earlier copy has put it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<RunnerPlace>,
}

/// What has become of a copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum CopyState {
    /// It has not ended.
    Begun,
    /// The runner is in its place.
    Done,
    /// The container cannot take the runner, for the reason in this clause.
    Failed(String),
}

/// The private folder of a copied runner. Each new folder has a random name, so a request for a run never reaches a folder that lacks
/// the record of that run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunnerPlace {
    /// The path of the folder.
    pub folder: String,
    /// The shell that checks the folder's owner, and starts the runner.
    pub shell: String,
}

impl CopiedRunners {
    /// Reads the annotation. A text that cannot be read counts as no copies, so they are made again.
    #[must_use]
    pub fn parse(annotation: &str) -> Self {
        serde_json::from_str(annotation).unwrap_or_default()
    }

    /// The copies of a pod. A pod that is not guarded in place has none.
    #[must_use]
    pub fn of(pod: &Pod) -> Self {
        pod.annotation(names::COPIED_RUNNERS).map(Self::parse).unwrap_or_default()
    }

    /// The runner in the present run of a pod's container.
    #[must_use]
    pub fn place_in(pod: &Pod, container: &str) -> Option<RunnerPlace> {
        Self::of(pod).place(container, pod.status_of(container)?.container_id()?).cloned()
    }

    fn for_run(&self, container: &str, container_id: &str) -> Option<&CopiedRunner> {
        self.0.get(container).filter(|copy| copy.container_id == container_id)
    }

    /// The runner in this run of a container.
    #[must_use]
    pub fn place(&self, container: &str, container_id: &str) -> Option<&RunnerPlace> {
        self.for_run(container, container_id).filter(|copy| copy.state == CopyState::Done)?.place.as_ref()
    }

    /// Why this run of a container gets no runner, as a clause.
    #[must_use]
    pub fn failure(&self, container: &str, container_id: &str) -> Option<&str> {
        match &self.for_run(container, container_id)?.state {
            CopyState::Failed(why) => Some(why),
            CopyState::Begun | CopyState::Done => None,
        }
    }

    /// The time from which this run of a container needs a copy of this version of the runner. It is `None` if it needs none.
    #[must_use]
    pub fn due(&self, container: &str, container_id: &str, version: &str) -> Option<Timestamp> {
        let Some(copy) = self.for_run(container, container_id) else { return Some(Timestamp::MIN) };
        match copy.state {
            CopyState::Done if copy.version == version => None,
            CopyState::Failed(_) if copy.early_ends >= MOST_EARLY_ENDS => None,
            CopyState::Failed(_) => copy.at.checked_add(RETRY_AFTER).ok(),
            CopyState::Begun | CopyState::Done => Some(Timestamp::MIN),
        }
    }

    /// The record of a copy that begins now. Its state is [`CopyState::Failed`] if the container must not get another one.
    #[must_use]
    pub fn begin(&self, pod: &Pod, container: &str, version: &str, now: Timestamp) -> Option<CopiedRunner> {
        let status = pod.status_of(container).filter(|status| status.is_running())?;
        let container_id = status.container_id()?;
        let ended = status.last_termination().filter(|ended| was_stopped(ended)).and_then(Termination::finished_at);
        let earlier = self.0.get(container);
        let early_ends = earlier.map_or(0, |earlier| earlier.early_ends_before(container_id, ended));
        let state = if early_ends >= MOST_EARLY_ENDS { CopyState::Failed(stopped(pod)) } else { CopyState::Begun };
        let place = earlier.and_then(|earlier| earlier.place.clone());
        Some(CopiedRunner {
            container_id: container_id.to_owned(),
            version: version.to_owned(),
            at: now,
            early_ends,
            state,
            place,
        })
    }
}

impl CopiedRunner {
    /// The count for the next copy. `ended` is the end of the container's last run, if that was stopped from outside.
    fn early_ends_before(&self, container_id: &str, ended: Option<Timestamp>) -> u32 {
        if self.container_id == container_id || self.early_ends >= MOST_EARLY_ENDS {
            return self.early_ends;
        }
        let has_ended_soon = ended.is_some_and(|ended| ended.duration_since(self.at) < SOON);
        if has_ended_soon { self.early_ends + 1 } else { 0 }
    }
}

/// A security tool stops or kills a container. A server that fails by itself, or for lack of memory, still needs the runner.
fn was_stopped(ended: &Termination) -> bool {
    matches!(ended.exit_code(), Some(0 | 137 | 143)) && ended.reason() != "OOMKilled"
}

fn stopped(pod: &Pod) -> String {
    format!(
        "it was stopped twice soon after the runner was copied into it, and a security tool may kill it for that. If the cause was another \
         one, run `kubectl -n {} annotate pod {} --overwrite {}={{}}`",
        pod.namespace(),
        pod.name(),
        names::COPIED_RUNNERS
    )
}
