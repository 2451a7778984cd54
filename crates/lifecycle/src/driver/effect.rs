//! What the end of an episode settles.

use guardian_ledger::{Answer, Episode, GivenUp, LetIn, Setback, Snapshot, State, TaskRun, Unfinished, Verdict};
use jiff::{SignedDuration, Timestamp};

use super::change::RuleChange;
use super::repeats;

/// How long a pod is remembered that was fenced, or could not be: much longer than anything that follows takes.
pub(crate) const REMEMBERED: SignedDuration = SignedDuration::from_hours(1);

/// What the end of an episode settles.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Nothing.
    Nothing,
    /// The start that it was about.
    Start {
        /// The hook that has not succeeded.
        unfinished: Option<Box<Unfinished>>,
    },
    /// The same, and the pod was recreated.
    Recreated,
    /// A rule has recreated the pod.
    RecreatedByRule {
        /// Its name.
        rule: String,
        /// When.
        at: Timestamp,
    },
    /// The cluster exists, and the pod in which it was created is a member.
    Bootstrap,
    /// This hand-over, whether it succeeded or not.
    HandOver {
        /// `metadata.uid` of the pod.
        pod_uid: String,
        /// When it started.
        began: Timestamp,
    },
    /// It could not be proven that this pod no longer writes.
    Unfenced {
        /// `metadata.uid` of the pod.
        pod_uid: String,
        /// Time of the last attempt.
        at: Timestamp,
    },
    /// The connections of a shed pod, whether its hook succeeded or not.
    Drained {
        /// `metadata.uid` of the pod.
        pod_uid: String,
    },
    /// The next action of this rule, whether it succeeded or not, or the next task in `undo`, which is tried until it succeeds.
    Rule {
        /// Its key in the ledger.
        key: String,
        /// When.
        at: Timestamp,
        /// Whether a task or hook was run.
        ran: bool,
    },
    /// How new the data of the pod is.
    Position(Answer),
    /// The pod has let go of the lost primary and said how new its data is, or has not.
    Asked(Result<Answer, Setback>),
    /// The attempt of the pod to take over.
    TookOver {
        /// Whether its hook has succeeded.
        has_succeeded: bool,
        /// When it ended.
        at: Timestamp,
    },
    /// The pod was chosen to start the whole cluster. Unless its `restart` hook has succeeded, a pod has to be chosen again.
    Seed {
        /// When.
        at: Timestamp,
        /// The run of the hook, if there was one.
        run_id: Option<String>,
    },
    /// A command by hand that was started. If it was to copy all data and has not succeeded, there may be half a copy.
    Command,
    /// It is not tried again until something changes.
    GivesUp(GivenUp),
    /// The volumes of the pod: the snapshot of the StatefulSet is now at this.
    Snapshot {
        /// What is known about it.
        snapshot: Box<Snapshot>,
        /// When.
        at: Timestamp,
    },
    /// This run of a task on a schedule.
    Tick {
        /// Name of the task.
        task: String,
        /// How far it has got.
        tick: TaskRun,
    },
}

impl Effect {
    pub(crate) fn apply(&self, state: &mut State, episode: Episode, verdict: Verdict) {
        match self {
            Self::Nothing => {}
            Self::Command => {
                if verdict != Verdict::Succeeded {
                    state.leave_half_a_copy(&episode);
                }
            }
            Self::GivesUp(why) => drop(state.given_up.insert(episode.scenario, why.clone())),
            Self::HandOver { pod_uid, began } => state.hand_over(pod_uid, *began),
            Self::Unfenced { pod_uid, at } => {
                state.unfenced.retain(|_, other| at.duration_since(*other) < REMEMBERED);
                state.unfenced.insert(pod_uid.clone(), *at);
            }
            Self::Snapshot { snapshot, at } => state.snapshot(snapshot, *at),
            Self::Tick { task, tick } => state.tick(task, Some(tick.clone())),
            Self::Rule { key, at, ran } => match state.rules.get_mut(key) {
                // What it has changed would stay for ever.
                Some(triggered) if triggered.over.is_some() && matches!(verdict, Verdict::Failed | Verdict::Superseded) => {
                    triggered.acted = Some(*at);
                }
                _ => RuleChange::Acted { at: *at, shed: None, ran: *ran }.apply(state, key),
            },
            Self::RecreatedByRule { rule, at } => {
                for name in [repeats::recreated(&episode.pod), repeats::recreated_by(&episode.pod, rule)] {
                    state.spend(&name, repeats::RECREATED_BY_RULES.every, *at);
                }
            }
            Self::Position(answer) => episode.ordinal.into_iter().for_each(|ordinal| state.hear(ordinal, answer.clone())),
            Self::Asked(answer) => episode.ordinal.into_iter().for_each(|ordinal| state.outage.record_fence(ordinal, answer)),
            Self::TookOver { has_succeeded, at } => state.outage.record_promotion_end(*has_succeeded, *at),
            Self::Seed { at, run_id } => {
                let (Some(ordinal), Some(start)) = (episode.ordinal, episode.start) else { return };
                if verdict == Verdict::Succeeded {
                    let container_id = start.container_id;
                    state.let_in(LetIn { ordinal, container_id, at: *at, run_id: run_id.clone(), ..LetIn::default() }, true);
                }
                state.restart.get_or_insert_default().chosen = Some(ordinal);
            }
            Self::Drained { pod_uid } => drop(state.sheds.entry(pod_uid.clone()).and_modify(|shed| shed.drained = true)),
            Self::Bootstrap | Self::Recreated | Self::Start { .. } => {
                let (Some(ordinal), Some(mut start)) = (episode.ordinal, episode.start) else { return };
                match self {
                    Self::Bootstrap => drop(state.given_up.remove(&episode.scenario)),
                    Self::Recreated => *state.recreated.entry(ordinal).or_default() += 1,
                    Self::Start { unfinished } => start.unfinished = unfinished.as_deref().cloned(),
                    _ => {}
                }
                if matches!(self, Self::Start { .. }) && verdict == Verdict::Succeeded {
                    state.recreated.remove(&ordinal);
                }
                state.answer(ordinal, start);
            }
        }
    }
}
