//! Tasks and hooks that the owner of a StatefulSet runs by hand (`guardian run`), in one pod after the other.
//!
//! The requester claims the run in the ledger, as the controller does with its own runs, starts it with their own permissions, waits for its end
//! and closes the episode. The controller never starts a command. If the requester disappears before the end, the controller asks the runner for
//! the outcome and closes the episode.

mod dump;

use guardian_hook::protocol::Outcome;
use guardian_ledger::names::{self, COMMAND, RECREATE};
use guardian_ledger::{Episode, Start, State, Verdict};
use guardian_policy::{Hook, HookKind, OnFailure, Policy, Target, When, reason};
use jiff::{SignedDuration, Timestamp};

use super::recreate;
use crate::driver::attempt::{self, HookEnd, HookState};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, RunsIn, Scenario};
use crate::driver::scope_locks::ScopeLocks;
use crate::driver::step::Step;
use crate::driver::target;
use crate::driver::view::{Next, View, later, step};
use crate::observed::{Observed, Pod};
pub use dump::DumpSource;
pub use dump::shedding_rule;
pub use dump::{dump_sources, has_alternatives};

pub(crate) const SCENARIO: Scenario =
    Scenario { advance, runs_in: RunsIn::Chosen, waits_for_connection: true, ..Scenario::of(NAME) };

/// Name of the scenario.
pub const NAME: &str = COMMAND;

/// The task that writes a dump. Without a `target`, it runs in a replica if it can: see [`dump_sources`].
pub const DUMP: &str = names::DUMP;

/// The exit code with which a dump leaves the work to another pod (`EX_TEMPFAIL`).
pub const DECLINED: u8 = 75;

/// How long the controller leaves a command to its requester before it asks the runner too. The requester connects within 10 s of the claim or
/// not at all, and the runner waits for the request for another 10 s. The rest allows for clocks that differ.
const HEAD_START: SignedDuration = SignedDuration::from_secs(30);

/// Maximum number of characters of a user's name that are kept.
const MAX_WHO: usize = 200;

/// A task or a hook of a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// `tasks.NAME`, or the name of the hook.
    pub name: String,
    /// What to run, and how.
    pub hook: Hook,
}

/// Why a command is not started.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// No task or hook has this name.
    #[error("policy {policy} has no task or hook {name}; it has {}", list(known))]
    Unknown {
        /// The policy.
        policy: String,
        /// The requested name.
        name: String,
        /// What can be run by hand.
        known: Vec<String>,
    },
    /// A task and a hook have this name.
    #[error("policy {policy} has both a task and a hook {name}: use `tasks.{name}` or `hooks.{name}`")]
    Ambiguous {
        /// The policy.
        policy: String,
        /// The requested name.
        name: String,
    },
    /// It runs only at its own event.
    #[error("{name} cannot be run by hand: {why}")]
    NotByHand {
        /// The hook.
        name: String,
        /// The reason.
        why: &'static str,
    },
    /// It runs in one pod, and none was selected.
    #[error("{name} runs in one pod, and the StatefulSet has {replicas}: select one with --pod")]
    WhichPod {
        /// The command.
        name: String,
        /// Replicas of the StatefulSet.
        replicas: usize,
    },
    /// The StatefulSet has no pod with this name.
    #[error("the StatefulSet has no pod {0}")]
    NotOfSet(String),
    /// The pod does not exist, or has no runner.
    #[error("pod {0} does not exist, or has no runner of the guardian: `guardian status` says why")]
    NotThere(String),
    /// No pod has the role.
    #[error("no pod is labelled with the role {0}: see `guardian history`, or select a pod with --pod")]
    NoRole(String),
    /// The command cannot run in the pod now.
    #[error("pod {pod} {why}")]
    NotNow {
        /// The pod.
        pod: String,
        /// What prevents it, as the rest of the sentence.
        why: String,
    },
    /// The StatefulSet or its namespace is on hold.
    #[error("the StatefulSet is on hold: {0}")]
    OnHold(String),
    /// A command could make a second primary, or follow the wrong one.
    #[error("a failover is replacing the primary {0}. Wait until it has ended: `guardian history --follow` shows it")]
    Failover(String),
    /// Something else is running in the pod.
    #[error(
        "pod {pod} is busy with {hook} since {since} ({why}; operation {episode}). Wait until it has ended: `guardian history \
         --follow` shows it"
    )]
    HeldBy {
        /// The pod.
        pod: String,
        /// Id of the episode that holds it.
        episode: String,
        /// What it runs.
        hook: String,
        /// Since when.
        since: Timestamp,
        /// Why it runs.
        why: String,
    },
}

impl Refused {
    /// Whether the request is wrong regardless of the state of the cluster.
    #[must_use]
    pub const fn is_usage(&self) -> bool {
        matches!(
            self,
            Self::Unknown { .. } | Self::Ambiguous { .. } | Self::NotByHand { .. } | Self::WhichPod { .. } | Self::NotOfSet(_)
        )
    }
}

/// Finds a task or a hook by its name, or by its path in the policy: `tasks.NAME`, `hooks.NAME`.
///
/// # Errors
/// If none exists that can be run by hand, or if the name is ambiguous.
pub fn find(policy: &Policy, asked: &str) -> Result<Command, Refused> {
    let hooks = policy.hooks.all();
    let (is_task, is_hook, name) = match asked.split_once('.') {
        Some(("tasks", name)) => (true, false, name),
        Some(("hooks", name)) => (false, true, name),
        _ => (true, true, asked),
    };
    let task = policy.tasks.get(name).filter(|_| is_task);
    if task.is_some_and(|task| task.snapshot) {
        return Err(Refused::NotByHand { name: format!("task {name}"), why: "it has no command: use `guardian snapshot`" });
    }
    let task = task.map(|task| &task.hook);
    let hook = hooks.get(name).copied().filter(|_| is_hook);
    let (name, found) = match (task, hook) {
        (Some(_), Some(_)) => return Err(Refused::Ambiguous { policy: policy.name.clone(), name: name.to_owned() }),
        (Some(task), None) => (format!("tasks.{name}"), task.clone()),
        (None, Some(hook)) => match not_by_hand(name) {
            Some(why) => return Err(Refused::NotByHand { name: format!("hook {name}"), why }),
            None => (name.to_owned(), hook.clone()),
        },
        (None, None) => {
            let by_hand = hooks.keys().filter(|hook| not_by_hand(hook).is_none());
            let known = policy.tasks.keys().cloned().chain(by_hand.map(|hook| (*hook).to_owned())).collect();
            return Err(Refused::Unknown { policy: policy.name.clone(), name: asked.to_owned(), known });
        }
    };
    Ok(Command { name, hook: found })
}

fn not_by_hand(hook: &str) -> Option<&'static str> {
    HookKind::find(hook)?.not_by_hand
}

/// The ordinals of the pods in which a command runs, in this order: one pod, or all of them if its target is `all`. `pod` overrides the target.
///
/// # Errors
/// If the command cannot run in all of these pods now.
pub fn pods(observed: &Observed, policy: &Policy, command: &Command, pod: Option<&str>) -> Result<Vec<u32>, Refused> {
    let view = View { observed, policy: Some(policy), ledger: &State::new(&observed.set.uid), now: Timestamp::UNIX_EPOCH };
    view.on_hold()?;
    let ordinals = observed.set.ordinals.clone();
    let one = |ordinal| view.ready_for(&command.hook, ordinal).map(|_| vec![ordinal]);
    if let Some(name) = pod {
        let ordinal = ordinals.clone().find(|ordinal| observed.pod_name(*ordinal) == name);
        return one(ordinal.ok_or_else(|| Refused::NotOfSet(name.to_owned()))?);
    }
    match &command.hook.target {
        None | Some(Target::Itself) if ordinals.len() == 1 => one(ordinals.start),
        None | Some(Target::Itself) => Err(Refused::WhichPod { name: command.name.clone(), replicas: ordinals.len() }),
        Some(Target::Ordinal(ordinal)) if ordinals.contains(ordinal) => one(*ordinal),
        Some(Target::Ordinal(ordinal)) => Err(Refused::NotOfSet(observed.pod_name(*ordinal))),
        Some(Target::All) => ordinals.map(|ordinal| view.ready_for(&command.hook, ordinal).map(|_| ordinal)).collect(),
        Some(Target::Any) => {
            let ready = observed.pods.values().filter(|pod| pod.serves());
            view.first(&command.hook, &ready.chain(observed.pods.values()).collect::<Vec<_>>())
                .ok_or_else(|| Refused::NotThere(observed.pod_name(ordinals.start)))
                .and_then(one)
        }
        Some(target @ Target::Role(role)) => {
            let holders = target::pods(observed, Some(target), ordinals.start).collect::<Vec<_>>();
            view.first(&command.hook, &holders).ok_or_else(|| Refused::NoRole(role.clone())).and_then(one)
        }
    }
}

/// A request to run a command.
#[derive(Clone, Debug)]
pub struct Asked<'a> {
    /// The command.
    pub command: &'a Command,
    /// The user's name.
    pub who: &'a str,
    /// The current time.
    pub now: Timestamp,
}

/// Claims a command in the pod of an ordinal. Returns the episode with its one run, to be written to the ledger before the run starts.
///
/// # Errors
/// If the command cannot run there now, or if another episode holds the pod.
pub fn claim(observed: &Observed, policy: &Policy, ledger: &State, ordinal: u32, asked: &Asked<'_>) -> Result<Step, Refused> {
    let view = View { observed, policy: Some(policy), ledger, now: asked.now };
    view.on_hold()?;
    if let Some(failover) = &ledger.outage.failover {
        return Err(Refused::Failover(observed.pod_name(failover.lost)));
    }
    let hook = asked.command.hook.clone();
    let pod = view.ready_for(&hook, ordinal)?;
    let start = pod.start(view.container(&hook, pod)).ok_or_else(|| Refused::NotThere(pod.name.clone()))?;
    let volume = observed.volumes.get(&ordinal).map(|volume| volume.uid.clone());
    let start = Start { volume, ..start };
    // The same pod may have many commands, so the id contains the time. Hexadecimal digits keep the run's id at 6 + 63 + 1 + 8 + 1 + 11 + 2 = 92
    // characters; 100 are allowed.
    let short: String = pod.uid.chars().filter(char::is_ascii_alphanumeric).take(8).collect();
    let id = format!("{NAME}-{short}-{:x}", asked.now.as_millisecond());
    let who: String = asked.who.chars().filter(|c| !c.is_control()).take(MAX_WHO).collect();
    let episode = Episode::about(&pod.name, ordinal, start, asked.now).of(NAME, &asked.command.name);
    let episode = episode.because(&reason::Start::Requested, format!("requested by {who}"));
    // Without an id, because two requests in the same millisecond have the same one and must still exclude each other.
    if let Some(holder) = ScopeLocks::new(ledger, observed).holder(&SCENARIO, "", &episode) {
        return Err(held_by(pod, holder, ledger));
    }
    match attempt::claim(&view, &id, &episode, &hook, pod) {
        Next::Step(step) => Ok(*step),
        // An attempt is always a step.
        Next::Wait { .. } | Next::Hold { .. } => Err(Refused::NotThere(pod.name.clone())),
    }
}

/// The step that closes a command after its run has ended with `outcome`, or goes on with what the policy says about its failure; `None` if the controller
/// has taken it.
#[must_use]
pub fn close(
    observed: &Observed,
    policy: &Policy,
    ledger: &State,
    run_id: &str,
    outcome: &Outcome,
    now: Timestamp,
) -> Option<Step> {
    let view = View { observed, policy: Some(policy), ledger, now };
    SCENARIO.open(&view).find_map(|current| {
        let (id, run) = current.run().filter(|(id, _)| *id == run_id)?;
        match current.answered(id, run, outcome) {
            HookState::Ended(over) => Some(closed(&current, *over, attempt::is_started(&outcome.result))),
            HookState::Continues(_) => None,
        }
    })
}

/// What the controller does about a command. Those on a schedule have [their own scenario](super::scheduled).
fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    if !current.episode.is_by_hand() {
        return None;
    }
    if current.episode.hook == RECREATE {
        return recreate::advance(current, Effect::Nothing, Effect::Nothing);
    }
    let over = match current.run() {
        // Episode and run are always written together.
        None => HookEnd { record: current.record(None, Verdict::Failed, "there is no record of its run"), unknown: true },
        Some((run_id, run)) => {
            let known = view.observed.running.contains(run_id) || view.observed.ends.contains_key(run_id);
            let is_fresh = view.now.duration_since(run.claimed).abs() < HEAD_START;
            if is_fresh && !known && !current.is_replaced() {
                return Some(Next::Wait { until: later(run.claimed.min(view.now), HEAD_START) });
            }
            match current.settle(run_id, run)? {
                HookState::Continues(next) => return Some(next),
                HookState::Ended(over) => *over,
            }
        }
    };
    Some(step(closed(current, over, current.has_started())))
}

/// A failure has the pod recreated if the policy says so: some hooks only find out that this has to be done.
fn closed(current: &OpenEpisode<'_>, HookEnd { mut record, unknown }: HookEnd, has_started: bool) -> Step {
    let hook = current.view.policy.and_then(|policy| policy.run_by_controller(&current.episode.hook));
    let recreates = hook.is_some_and(|hook| hook.on_failure == OnFailure::Recreate);
    if recreates && has_started && !unknown && record.verdict == Verdict::Failed {
        record.message.push_str("; the pod is being recreated");
        return Step::Proceed { episode_id: current.id.to_owned(), hook: RECREATE.to_owned(), unfinished: None, record };
    }
    let effect = if has_started { Effect::Command } else { Effect::Nothing };
    Step::Close { episode_id: current.id.to_owned(), record, effect }
}

fn held_by(pod: &Pod, id: &str, ledger: &State) -> Refused {
    let holder = ledger.episodes.get(id);
    let text = |part: fn(&Episode) -> &String| holder.map(part).cloned().unwrap_or_default();
    Refused::HeldBy {
        pod: pod.name.clone(),
        episode: id.to_owned(),
        hook: text(|episode| &episode.hook),
        since: holder.map_or(Timestamp::UNIX_EPOCH, |episode| episode.opened),
        why: text(|episode| &episode.why),
    }
}

impl View<'_> {
    fn on_hold(&self) -> Result<(), Refused> {
        self.observed.set.hold.as_ref().map_or(Ok(()), |why| Err(Refused::OnHold(why.clone())))
    }

    /// Ordinal of the first of these pods that can run the hook now; else of the first one, so that the error says what prevents it.
    fn first(&self, hook: &Hook, pods: &[&Pod]) -> Option<u32> {
        let first = pods.iter().find(|pod| self.takes(hook, pod)).or_else(|| pods.first());
        first.and_then(|pod| self.observed.ordinal_of(pod))
    }

    /// The pod of an ordinal, if a hook can run in it now.
    fn ready_for(&self, hook: &Hook, ordinal: u32) -> Result<&Pod, Refused> {
        let pod = self.observed.pods.get(&ordinal).ok_or_else(|| Refused::NotThere(self.observed.pod_name(ordinal)))?;
        let container = self.container(hook, pod);
        let why = match pod.containers.get(container) {
            _ if pod.terminating() => "is being deleted".to_owned(),
            None => format!("has no container {container}, or the container has never started"),
            Some(status) if status.running_since.is_none() => format!("is running, but its container {container} is not"),
            Some(_) if hook.when == When::Ready && !pod.ready => "is not ready, which `when: ready` requires".to_owned(),
            Some(_) => return Ok(pod),
        };
        Err(Refused::NotNow { pod: pod.name.clone(), why })
    }
}

fn list(known: &[String]) -> String {
    if known.is_empty() { "none that can be run by hand".to_owned() } else { known.join(", ") }
}

#[cfg(test)]
mod tests;
