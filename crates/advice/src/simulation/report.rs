//! The result of a simulation.

use guardian_lifecycle::{Pod, quorum};
use serde::Serialize;

use super::assumed;
use super::line::{Line, millis};
use super::options::Options;
use super::participants::Participants;
use super::world::World;

/// What was simulated, what happened, and what is left.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Name of the StatefulSet.
    pub set: String,
    /// Name of the policy.
    pub policy: String,
    /// Its revision.
    pub revision: String,
    /// The scenario, as in the request.
    pub scenario: String,
    /// Replicas at the end.
    pub replicas: usize,
    /// What is assumed.
    pub assumptions: Vec<String>,
    /// What happened, in order.
    pub lines: Vec<Line>,
    /// How it ended.
    pub ended: Ended,
    /// When something last happened, in milliseconds since the start.
    pub after_ms: u64,
    /// What is still in progress.
    pub open: Vec<LeftOpen>,
    /// What is due but not done.
    pub holds: Vec<LeftHeld>,
    /// The last failure of each hook in each pod, unless it has succeeded there since.
    pub failed: Vec<Failed>,
    /// Pods that are not ready.
    pub not_ready: Vec<String>,
    /// How many ready pods the disruptive actions of the guardian leave, of the replicas at the start or at the end, whichever are fewer.
    pub quorum: usize,
    /// The smallest number of ready pods; 0 for a first start.
    pub least_ready: usize,
    /// When it was reached first, in milliseconds since the start.
    pub least_ready_at_ms: u64,
    /// Whether there were never fewer ready pods than the quorum.
    pub quorum_kept: bool,
    /// Since when all pods have been ready, in milliseconds since the start; `None` if not all of them are at the end.
    pub all_ready_at_ms: Option<u64>,
}

/// How a simulation ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Ended {
    /// Nothing more was due.
    Quiet,
    /// An hour of simulated time had passed.
    Time,
    /// The limit of 10,000 passes was reached.
    Passes,
}

/// Something that is still in progress.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LeftOpen {
    /// The pod.
    pub pod: String,
    /// The hook or action.
    pub hook: String,
    /// The reason, as one word.
    pub reason: String,
    /// Attempts so far.
    pub attempts: u32,
}

/// Something that is due but not done.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LeftHeld {
    /// The reason, as one word.
    pub reason: String,
    /// The reason, as a sentence.
    pub message: String,
}

/// A hook that failed.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Failed {
    /// The pod.
    pub pod: String,
    /// The hook.
    pub hook: String,
    /// How it failed.
    pub message: String,
}

impl Report {
    /// Whether it ended by itself and left nothing for a person to look at.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        let nothing_left = self.open.is_empty() && self.holds.is_empty() && self.failed.is_empty() && self.not_ready.is_empty();
        self.ended == Ended::Quiet && nothing_left
    }
}

/// `before` is the initial number of replicas. Those that a scale-out adds are not ready yet, and are not missed.
pub(super) fn report(
    world: World<'_>,
    options: &Options,
    participants: &Participants,
    (ended, before): (Ended, usize),
) -> Report {
    let assumptions = assumed::assumed(&world, options, participants);
    let (transcript, observed, policy) = (world.transcript, world.observed, world.policy);
    let open = world.ledger.state.episodes.into_values().map(|episode| LeftOpen {
        pod: episode.pod,
        hook: episode.hook,
        reason: episode.reason,
        attempts: episode.attempts,
    });
    let holds = transcript.held.into_iter().map(|(reason, message)| LeftHeld { reason: reason.to_string(), message });
    let refused = transcript.refused.into_iter().map(|(pod, (reason, why))| {
        let message = format!("pod {pod} is not evicted: {why}");
        LeftHeld { reason, message }
    });
    let failed = transcript.failed.into_iter().map(|((pod, hook), message)| Failed { pod, hook, message });
    let is_ready = |ordinal: &u32| observed.pods.get(ordinal).is_some_and(Pod::serves);
    let not_ready = observed.set.ordinals.clone().filter(|ordinal| !is_ready(ordinal));
    let (least_ready, least_ready_at) = transcript.least.unwrap_or((0, transcript.began));
    let replicas = observed.set.ordinals.len();
    let mut fewest = observed.clone();
    fewest.set.ordinals = 0..u32::try_from(before.min(replicas)).unwrap_or(u32::MAX);
    let quorum = quorum(Some(policy), &fewest);
    Report {
        set: observed.set.name.clone(),
        policy: policy.name.clone(),
        revision: policy.revision.clone(),
        scenario: options.scenario.to_string(),
        replicas,
        assumptions,
        after_ms: transcript.lines.last().map_or(0, |line| line.at_ms),
        lines: transcript.lines,
        ended,
        open: open.collect(),
        holds: holds.chain(refused).collect(),
        failed: failed.collect(),
        not_ready: not_ready.map(|ordinal| format!("{}-{ordinal}", observed.set.name)).collect(),
        quorum,
        least_ready,
        least_ready_at_ms: millis(transcript.began, least_ready_at),
        quorum_kept: least_ready >= quorum,
        all_ready_at_ms: transcript.whole.map(|at| millis(transcript.began, at)),
    }
}
