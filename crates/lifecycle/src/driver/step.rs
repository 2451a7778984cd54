//! Steps: what a pass writes to the ledger, and thereby starts or ends.

use guardian_hook::protocol::JOINING;
use guardian_ledger::names::{FAILOVER, LEAVE, REINIT};
use guardian_ledger::{Episode, Ledger, Record, Released, Resize, Run, State, Unfinished, Verdict};
use jiff::Timestamp;

use super::change::{Change, RuleChange};
use super::effect::{Effect, REMEMBERED};
use super::repeats;

/// One change of the ledger, and what to do once it is written.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// Claims one attempt, and opens its episode if it is not open. Then the run is carried out.
    Run {
        /// Id of the episode.
        episode_id: String,
        /// The episode after this step.
        episode: Box<Episode>,
        /// Id of the run.
        run_id: String,
        /// The attempt.
        run: Run,
    },
    /// Opens an episode that starts with an action instead of a hook.
    Open {
        /// Id of the episode.
        episode_id: String,
        /// The episode.
        episode: Box<Episode>,
    },
    /// Asks for the outcome of a claimed run, by its id. Does not change the ledger.
    Attach {
        /// Id of the run.
        run_id: String,
    },
    /// Ends an attempt. The next one is made at `next` or later.
    Retry {
        /// Id of the run.
        run_id: String,
        /// Whether it is unknown how far it got: then its container may have ended with it.
        unknown: bool,
        /// Earliest time of the next attempt.
        next: Timestamp,
        /// The record for the history.
        record: Record,
    },
    /// Ends the current hook of an episode, which continues with another one.
    Proceed {
        /// Id of the episode.
        episode_id: String,
        /// The hook or action that follows.
        hook: String,
        /// The hook that has not succeeded, if the pod is recreated for it.
        unfinished: Option<Box<Unfinished>>,
        /// The record of the one that ended.
        record: Record,
    },
    /// Evicts a pod, for its episode. Requested again at `again` if the pod still exists.
    Recreate {
        /// Id of the episode.
        episode_id: String,
        /// Name of the pod.
        pod: String,
        /// `metadata.uid` of the pod, so that a new pod with the same name is not evicted.
        pod_uid: String,
        /// `metadata.resourceVersion` of the pod. If the pod has changed in the meantime, it may have recovered by itself, and is not evicted either.
        pod_version: String,
        /// Earliest time of the next request.
        again: Timestamp,
        /// Whether it goes because it does not work, so that no budget keeps it.
        repairs: bool,
    },
    /// Deletes a pod that provably cannot write any more, without waiting for its kubelet. Requested again at `again` if the pod still exists.
    Release {
        /// Id of the episode.
        episode_id: String,
        /// Name of the pod.
        pod: String,
        /// `metadata.uid` of the pod, so that a new pod with the same name is not deleted.
        pod_uid: String,
        /// Name of its node.
        node: String,
        /// When this was decided.
        at: Timestamp,
        /// Earliest time of the next request.
        again: Timestamp,
    },
    /// Deletes a pod that may run as a primary, and leaves it no time. Requested again if the pod has changed in the meantime.
    Stop {
        /// Name of the pod.
        pod: String,
        /// `metadata.uid` of the pod.
        pod_uid: String,
        /// `metadata.resourceVersion` of the pod: a container that has just come back is looked at again.
        pod_version: String,
        /// When this was decided.
        at: Timestamp,
    },
    /// Lowers the replicas of the StatefulSet, for an episode whose hook has succeeded. Requested again at `again` if nothing has changed.
    Lower {
        /// Id of the episode.
        episode_id: String,
        /// The present number of replicas. If it has changed, nothing is lowered.
        from: usize,
        /// The next number of replicas.
        to: usize,
        /// Earliest time of the next request.
        again: Timestamp,
    },
    /// Requests other limits for a container, for its episode. Requested again at `again` if nothing has changed.
    Resize {
        /// Id of the episode.
        episode_id: String,
        /// Name of the pod.
        pod: String,
        /// `metadata.uid` of the pod, so that a new pod with the same name is not resized.
        pod_uid: String,
        /// The requested size.
        resize: Box<Resize>,
        /// Earliest time of the next request.
        again: Timestamp,
    },
    /// Ends an episode and its attempt.
    Close {
        /// Id of the episode.
        episode_id: String,
        /// The record for the history.
        record: Record,
        /// What this settles.
        effect: Effect,
    },
    /// Changes nothing but the ledger.
    Note {
        /// What it changes.
        change: Change,
        /// The record for the history, if any.
        record: Option<Record>,
    },
}

impl Step {
    /// Whether it only records what has happened. Such steps are taken even when nothing may be started.
    #[must_use]
    pub fn is_bookkeeping(&self) -> bool {
        match self {
            Self::Retry { .. }
            | Self::Proceed { .. }
            | Self::Close { .. }
            | Self::Note { change: Change::Disrupted { .. } | Change::ScaledIn { .. }, .. } => true,
            // A member that is removed on hold leaves when it is over.
            Self::Open { episode, .. } => episode.is_leave() && episode.hook == LEAVE,
            _ => false,
        }
    }

    /// Whether it changes the ledger.
    #[must_use]
    pub fn is_written(&self) -> bool {
        !matches!(self, Self::Attach { .. })
    }

    /// Whether it takes a pod out of its Services, or has its data wiped.
    pub(crate) fn takes_out(&self) -> bool {
        match self {
            Self::Note {
                change: Change::Shed { .. } | Change::Rule { change: RuleChange::Acted { shed: Some(_), .. }, .. },
                ..
            } => true,
            Self::Proceed { hook, .. } => hook == REINIT,
            _ => false,
        }
    }

    /// Its record for the history.
    #[must_use]
    pub fn record(&self) -> Option<&Record> {
        match self {
            Self::Retry { record, .. } | Self::Proceed { record, .. } | Self::Close { record, .. } => Some(record),
            Self::Note { record, .. } => record.as_ref(),
            Self::Run { .. } | Self::Open { .. } | Self::Attach { .. } | Self::Stop { .. } => None,
            Self::Recreate { .. } | Self::Release { .. } | Self::Lower { .. } | Self::Resize { .. } => None,
        }
    }

    /// The run to carry out once the step is written.
    #[must_use]
    pub fn starts(&self) -> Option<&str> {
        match self {
            Self::Run { run_id, .. } | Self::Attach { run_id } => Some(run_id),
            _ => None,
        }
    }

    /// Applies the step to the ledger.
    pub fn apply(&self, ledger: &mut Ledger) {
        let state = &mut ledger.state;
        match self {
            Self::Run { episode_id, episode, run_id, run } => {
                if let Some(ordinal) = episode.ordinal.filter(|_| run.attempt == 1 && repeats::follows(episode)) {
                    let others = state.holders.values_mut().filter(|holder| holder.ordinal != ordinal);
                    others.for_each(|holder| holder.told.extend([(ordinal, run.claimed)]));
                }
                note_for_failover(state, episode, run);
                state.episodes.insert(episode_id.clone(), (**episode).clone());
                state.runs.insert(run_id.clone(), run.clone());
            }
            Self::Stop { at, .. } => state.outage.record_stop_request(*at),
            Self::Open { episode_id, episode } => drop(state.episodes.insert(episode_id.clone(), (**episode).clone())),
            Self::Attach { .. } => {}
            Self::Note { change, .. } => change.apply(state),
            Self::Retry { run_id, next, unknown, .. } => {
                if let Some(run) = state.runs.remove(run_id)
                    && let Some(episode) = state.episodes.get_mut(&run.episode)
                {
                    episode.next = Some(*next);
                    episode.cut_short = if *unknown { episode.cut_short + 1 } else { 0 };
                }
            }
            Self::Proceed { episode_id, hook, unfinished, record } => {
                state.runs.retain(|_, run| run.episode != *episode_id);
                if let Some(episode) = state.episodes.get(episode_id).filter(|_| record.verdict == Verdict::Succeeded).cloned() {
                    state.finish(&episode, record.at);
                }
                if let Some(episode) = state.episodes.get_mut(episode_id) {
                    hook.clone_into(&mut episode.hook);
                    if let Some(start) = &mut episode.start {
                        start.unfinished = unfinished.as_deref().cloned();
                    }
                    (episode.then, episode.attempts, episode.next) = (None, 0, None);
                }
            }
            Self::Release { episode_id, node, at, again, .. } => {
                if let Some(episode) = state.episodes.get_mut(episode_id) {
                    episode.next = Some(*again);
                    let released = Released { node: node.clone(), at: *at, ..Released::default() };
                    state.released.retain(|_, other| at.duration_since(other.at) < REMEMBERED);
                    state.released.extend(episode.ordinal.map(|ordinal| (ordinal, released)));
                }
            }
            Self::Recreate { episode_id, again, .. }
            | Self::Resize { episode_id, again, .. }
            | Self::Lower { episode_id, again, .. } => {
                if let Some(episode) = state.episodes.get_mut(episode_id) {
                    episode.next = Some(*again);
                }
            }
            Self::Close { episode_id, record, effect } => {
                state.runs.retain(|_, run| run.episode != *episode_id);
                if let Some(episode) = state.episodes.remove(episode_id) {
                    if record.verdict == Verdict::Succeeded {
                        state.finish(&episode, record.at);
                    }
                    effect.apply(state, episode, record.verdict);
                }
            }
        }
        if let Some(record) = self.record() {
            ledger.record(record);
        }
    }
}

/// Records the start of a hook that joins or promotes a pod. A promotion delays the next one of that pod.
fn note_for_failover(state: &mut State, episode: &Episode, run: &Run) {
    let Some(ordinal) = episode.ordinal else { return };
    if JOINING.contains(&run.hook.as_str()) {
        state.outage.record_join(ordinal);
    }
    if run.hook == FAILOVER && state.outage.record_promotion_start(ordinal, &run.pod_uid) {
        state.spend(&repeats::took_over(&run.pod), repeats::PROMOTIONS_COUNT, run.claimed);
    }
}
