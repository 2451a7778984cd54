//! Whether the members of a StatefulSet are back from their latest start.

use guardian_hook::protocol::JOINING;
use guardian_ledger::Episode;
use guardian_objects::names;

use crate::facts::{Members, Pod};

impl Members {
    /// What keeps the member of an ordinal from being back, if that will end by itself.
    pub(super) fn lacks(&self, ordinal: u32) -> Option<&'static str> {
        match self.pods.get(&ordinal) {
            None => self.ledger.answered.contains_key(&ordinal).then_some("which does not exist yet"),
            Some(pod) if pod.terminating => Some("which is stopping"),
            Some(pod) if pod.homeless || self.is_back(ordinal, pod) => None,
            Some(_) => Some("whose `join` or `rejoin` has not ended"),
        }
    }

    /// Whether a pod is back in its cluster: its latest start needs no `join` or `rejoin` any more, and none runs. Nothing is known of a pod
    /// that is older than the guardian. A new pod that the controller has yet to label is not back.
    pub(super) fn is_back(&self, ordinal: u32, pod: &Pod) -> bool {
        let is_done = self.ledger.answered.get(&ordinal).is_some_and(|start| {
            let is_latest = start.pod_uid == pod.uid && pod.containers.get(&start.container) == Some(&start.container_id);
            is_latest && start.unfinished.is_none()
        });
        let joins = |hook: &String| JOINING.contains(&hook.as_str());
        let runs =
            |episode: &Episode| episode.ordinal == Some(ordinal) && (joins(&episode.hook) || episode.then.iter().any(joins));
        let is_older = !pod.labels.contains_key(names::GUARDED) && !self.ledger.answered.contains_key(&ordinal);
        is_older || is_done && !self.ledger.episodes.values().any(runs)
    }
}
