//! Tasks that run on a schedule, in one pod after the other.
//!
//! The latest time of the schedule that has passed is what a task is due for: when the controller was away, or the last run outlasted the next
//! time, the task runs once and not once for each time. It is never running twice.

use guardian_ledger::names::COMMAND;
use guardian_ledger::{Episode, Record, Snapshot, TaskRun, Verdict};
use guardian_policy::{Hook, Schedule, Target, Task, reason};
use jiff::{SignedDuration, Timestamp};
use sha2::{Digest as _, Sha256};

use super::command;
use crate::driver::attempt::{self, HookEnd};
use crate::driver::change::Change;
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::target;
use crate::driver::view::{Next, View, later, note};
use crate::observed::{Pod, RunEnd};

pub(crate) const SCENARIO: Scenario = Scenario { begin, ..Scenario::of("schedule") };

/// Stands for the ordinal that an event is about, which a schedule does not have.
const NO_POD: u32 = u32::MAX;

/// What a schedule says at a time.
#[derive(Debug, PartialEq, Eq)]
enum Due {
    /// The task is due since this time.
    Since(Timestamp),
    /// The task is not due before this time.
    At(Timestamp),
}

fn begin(view: &View<'_>, _: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    all.extend(running(view).filter_map(|(task, current)| advance(task, &current)));
    let Some(policy) = view.policy else { return };
    let tasks = policy.tasks.iter().filter_map(|(name, task)| Some((name, task, task.schedule.as_ref()?)));
    for (name, task, schedule) in tasks {
        if !running(view).any(|(running, _)| running == name) {
            all.extend(due(view, name, task, schedule));
        }
    }
    let is_scheduled = |name: &String| policy.tasks.get(name).is_some_and(|task| task.schedule.is_some());
    let gone = view.ledger.ticks.keys().filter(|name| !is_scheduled(name));
    all.extend(gone.map(|name| note(Change::Tick { task: name.clone(), tick: None, snapshot: None }, None)));
}

/// The scheduled tasks that are running. Their episodes are those of commands, so that the released controllers, which know no schedules, settle them.
fn running<'a>(view: &'a View<'a>) -> impl Iterator<Item = (&'a str, OpenEpisode<'a>)> {
    let scheduled = command::SCENARIO.open(view).filter(|current| current.episode.tick.is_some());
    scheduled.filter_map(|current| Some((current.episode.hook.strip_prefix("tasks.")?, current)))
}

fn advance(task: &str, current: &OpenEpisode<'_>) -> Option<Next> {
    let last_words = current.run().and_then(|(id, _)| match current.view.observed.ends.get(id) {
        Some(RunEnd::Outcome(outcome)) => Some(attempt::last_words(outcome)),
        _ => None,
    });
    let tick = current.episode.tick.clone()?;
    current.then(|HookEnd { mut record, unknown }| {
        if record.verdict == Verdict::Superseded || unknown && current.is_replaced() {
            return interrupted(task, current, tick);
        }
        let succeeded = record.verdict == Verdict::Succeeded;
        if succeeded {
            // What a backup says at its end is worth keeping.
            record.message.push_str(&last_words.unwrap_or_default());
        }
        current.end(record, Effect::Tick { task: task.to_owned(), tick: tick.ran(succeeded, current.view.now) })
    })
}

/// Counts a run whose pod or container has gone as a failed attempt, so that `retries` apply.
fn interrupted(task: &str, current: &OpenEpisode<'_>, mut tick: TaskRun) -> Next {
    let (view, attempts) = (current.view, current.episode.attempts);
    let hook = view.policy.and_then(|policy| policy.tasks.get(task)).map(|task| &task.hook);
    // On a lost node, the command may still run.
    let is_retried = hook.is_some_and(|hook| attempts <= hook.retries && (hook.idempotent || !current.is_lost()));
    let why = "the task was interrupted, because its pod was removed or its container has ended";
    let record = if is_retried {
        tick.left.insert(0, current.ordinal);
        tick.interrupted = attempts;
        current.record(current.run(), Verdict::Retrying, &format!("{why}; it is tried again"))
    } else {
        tick = tick.ran(false, view.now);
        current.record(current.run(), Verdict::Failed, why)
    };
    current.end(record, Effect::Tick { task: task.to_owned(), tick })
}

/// Starts a task that is due.
fn due(view: &View<'_>, name: &str, task: &Task, schedule: &Schedule) -> Option<Next> {
    let text = format!("{} {}", schedule.cron, schedule.time_zone);
    let set = |tick, record| Some(note(Change::Tick { task: name.to_owned(), tick: Some(tick), snapshot: None }, record));
    let is_known = |tick: &&TaskRun| tick.schedule == text && !view.is_far_ahead(tick.at);
    let Some(known) = view.ledger.ticks.get(name).filter(is_known) else {
        let succeeded = view.ledger.ticks.get(name).and_then(|tick| tick.succeeded);
        return set(
            TaskRun { schedule: text, at: view.now, left: Vec::new(), succeeded, since: Some(view.now), ..TaskRun::default() },
            None,
        );
    };
    let mut tick = TaskRun { since: known.since.or(known.succeeded).or(Some(known.at)), ..known.clone() };
    if tick.left.is_empty() {
        tick.at = match due_by(schedule, tick.at, view.now)? {
            Due::Since(at) => at,
            Due::At(until) => return Some(Next::Wait { until }),
        };
        tick.failed = false;
        let is_late = |deadline| view.now > later(tick.at, SignedDuration::try_from(deadline).unwrap_or(SignedDuration::MAX));
        if schedule.starting_deadline.is_some_and(is_late) {
            let record = skipped(view, name, &tick, None, "it could not start before its startingDeadline");
            return set(tick, Some(record));
        }
        tick.left = pods(view, &task.hook);
        if tick.left.is_empty() {
            return waits(view, name, &task.hook, tick.at);
        }
    }
    if task.snapshot {
        return snapshot(view, name, tick);
    }
    let (mut ordinal, attempts) = (tick.left.remove(0), std::mem::take(&mut tick.interrupted));
    if attempts > 0 && task.hook.target != Some(Target::All) {
        ordinal = pods(view, &task.hook).first().copied().unwrap_or(NO_POD);
    }
    let pod = view.observed.pods.get(&ordinal).filter(|pod| view.takes(&task.hook, pod));
    // The next attempt waits for a pod, until the task is due anyway.
    if attempts > 0
        && pod.is_none()
        && let Some(Due::At(until)) = due_by(schedule, tick.at, view.now)
    {
        let why = format!("task {name} was interrupted, and is tried again once there is a pod in which it can run");
        return Some(Next::Hold { until: Some(until), reason: reason::WaitReason::NoPod, why });
    }
    let Some((pod, start)) = pod.and_then(|pod| Some((pod, pod.start(view.container(&task.hook, pod))?))) else {
        let record =
            skipped(view, name, &tick, Some(ordinal).filter(|ordinal| *ordinal != NO_POD), "nothing can run in the pod now");
        return set(tick.ran(false, view.now), Some(record));
    };
    let id = format!("{COMMAND}-{}", digits(&format!("{name} {} {}", pod.uid, tick.at)));
    let episode = Episode::about(&pod.name, ordinal, start, view.now).of(COMMAND, &format!("tasks.{name}"));
    let episode = episode.because(&reason::Start::Scheduled, format!("scheduled for {}", tick.at));
    Some(attempt::claim(view, &id, &Episode { tick: Some(tick), attempts, ..episode }, &task.hook, pod))
}

/// Requests a snapshot of these pods, once the one in progress is over.
fn snapshot(view: &View<'_>, name: &str, mut tick: TaskRun) -> Option<Next> {
    if let Some(open) = view.ledger.snapshot.as_ref().filter(|snapshot| snapshot.is_open()) {
        let why = format!("task {name} is due since {}, but snapshot {} is still in progress", tick.at, open.name);
        return Some(Next::hold(reason::WaitReason::HeldBy, why));
    }
    if view.ledger.snapshot.as_ref().is_some_and(|latest| latest.name == Snapshot::name_at(view.now)) {
        return Some(Next::Wait { until: later(view.now, SignedDuration::from_secs(1)) });
    }
    let snapshot = Snapshot {
        name: Snapshot::name_at(view.now),
        asked: view.now,
        why: format!("scheduled for {}", tick.at),
        task: Some(name.to_owned()),
        left: std::mem::take(&mut tick.left),
        ..Snapshot::default()
    };
    Some(note(Change::Tick { task: name.to_owned(), tick: Some(tick), snapshot: Some(Box::new(snapshot)) }, None))
}

/// The ordinals of the pods in which a task runs now.
fn pods(view: &View<'_>, hook: &Hook) -> Vec<u32> {
    let observed = view.observed;
    if hook.target == Some(Target::All) {
        return observed.set.ordinals.clone().collect();
    }
    let mut able = target::pods(observed, hook.target.as_ref(), NO_POD).filter(|pod| view.takes(hook, pod));
    able.next().and_then(|pod| observed.ordinal_of(pod)).into_iter().collect()
}

/// A task without a pod starts as soon as there is one. Without replicas, it is not expected to run.
fn waits(view: &View<'_>, name: &str, hook: &Hook, since: Timestamp) -> Option<Next> {
    let (reason, whom) = match &hook.target {
        Some(Target::Role(role)) => (reason::WaitReason::RoleMissing, format!("no pod with the role {role}")),
        _ => (reason::WaitReason::NoPod, "no pod".to_owned()),
    };
    let why = format!("task {name} is due since {since}, but there is {whom} in which it can run");
    (!view.observed.set.ordinals.is_empty()).then_some(Next::hold(reason, why))
}

fn skipped(view: &View<'_>, name: &str, tick: &TaskRun, ordinal: Option<u32>, why: &str) -> Record {
    let pod: Option<&Pod> = ordinal.and_then(|ordinal| view.observed.pods.get(&ordinal));
    let pod_name = ordinal.map(|ordinal| view.observed.pod_name(ordinal)).unwrap_or_default();
    let (hook, message) = (format!("tasks.{name}"), format!("scheduled for {}: {why}", tick.at));
    let record = Record::new(&hook, &reason::Start::Scheduled, Verdict::Skipped, message, view.now);
    let run = format!("{COMMAND}-{}", digits(&format!("{name} {ordinal:?} {}", tick.at)));
    record.about(&pod_name, pod.map_or("", |pod| &pod.uid)).of(run)
}

/// Keeps the id of a run, which starts with the name of its task, below the 100 characters that a runner allows.
fn digits(text: &str) -> String {
    Sha256::digest(text).iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

/// When its task is due next. `None` if there is no such time.
#[must_use]
pub fn next_run(run: &TaskRun, now: Timestamp) -> Option<Timestamp> {
    let schedule = run.parsed()?;
    let latest = match due_by(&schedule, run.at.min(now), now)? {
        Due::Since(at) => at,
        Due::At(next) => return Some(next),
    };
    match due_by(&schedule, latest, now)? {
        Due::Since(at) | Due::At(at) => Some(at),
    }
}

/// Whether a task is due that has seen to everything up to `after`. `None` if there is no such time.
fn due_by(schedule: &Schedule, after: Timestamp, now: Timestamp) -> Option<Due> {
    let (first, latest) = schedule.times(after, now)?;
    Some(if now < first { Due::At(first) } else { Due::Since(latest) })
}

#[cfg(test)]
mod tests;
