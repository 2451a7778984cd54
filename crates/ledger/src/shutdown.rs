//! A shutdown of the whole StatefulSet. Its members keep their places until they are back.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::SHUTDOWN;
use super::{Episode, Rest, State};

/// A shutdown, until the StatefulSet is started again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Shutdown {
    /// When it was requested.
    pub asked: Timestamp,
    /// The number of replicas before.
    pub replicas: usize,
    /// The smallest number since.
    pub left: usize,
    /// The pods in which the `shutdown` hook has succeeded, by `metadata.uid`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub done: BTreeSet<String>,
    /// Whether a person has said that it goes on without the hook.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_hook: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Records that the `shutdown` hook has succeeded in a pod, also if it was run by hand.
    pub(super) fn prepare(&mut self, episode: &Episode) {
        if episode.hook == SHUTDOWN
            && let (Some(shutdown), Some(start)) = (&mut self.shutdown, &episode.start)
        {
            shutdown.done.insert(start.pod_uid.clone());
            self.given_up.remove(SHUTDOWN);
        }
    }
}
