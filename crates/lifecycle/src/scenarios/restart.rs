//! Starts a cluster again after all of its members may have been lost, with the newest data that any of them has.
//!
//! With a `position` hook, each pod waits in its init container, with its volumes mounted, until it is let in. While another pod runs, that is at once.
//! Otherwise every member with data is asked how new it is. Only when all of them have answered, the one with the newest data runs `restart` and starts;
//! the others follow one by one.
//!
//! An answer counts as long as the same run of the init container waits, because nothing can have changed the data since. So a pod that has
//! died has to answer again before one is chosen, and none is chosen while a member with data may be running.

mod members;

use guardian_objects::names::INIT_HOOK;
use jiff::SignedDuration;
pub(super) use members::scaled_in;
use members::{Members, is_left_out, waiting};
pub(crate) use members::{unheard, unseen};

use guardian_ledger::names::{RECREATE, RESTART};
use guardian_ledger::{Answer, Episode, LetIn, Record, Verdict};
use guardian_policy::{Hook, reason};

use super::bootstrap;
use crate::driver::attempt::{self, HookEnd, HookState};
use crate::driver::change::Change;
use crate::driver::data_origin::{self, DataOrigin, may_have_member_data};
use crate::driver::effect::Effect;
use crate::driver::position;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, note, step};
use crate::observed::Pod;

// The pod waits in its init container, and what was in progress before cannot go on until it has started.
pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, shares_pod: |_, open, _| open.scenario != NAME && open.hook != RECREATE, ..Scenario::of(NAME) };

/// Name of the scenario, and of the hook that runs in the member that starts first.
const NAME: &str = RESTART;
const POSITION: &str = "position";

/// How long the others wait for a pod that was let in to be ready. Then the next one follows all the same.
const PATIENCE: SignedDuration = SignedDuration::from_mins(10);
/// How long pods wait before a hold says for which others: usually all are back by then.
const QUIET: SignedDuration = SignedDuration::from_secs(20);
/// How long pods that have data and are not seen may take to appear, or to answer, before the others are asked.
const UNSEEN: SignedDuration = SignedDuration::from_secs(3);
/// Longest pause before a hook that has failed runs again, because nothing works until it succeeds.
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_mins(2);

/// Whether a pod waits for its cluster and has said how new its data is, or can still do so. Another one may need a new template for that.
pub(super) fn is_waiting(view: &View<'_>, ordinal: u32) -> bool {
    let has_failed = || SCENARIO.open(view).any(|current| current.ordinal == ordinal && fails(current.episode));
    waiting(view).any(|(other, _)| other == ordinal) && !has_failed()
}

/// Whether an episode waits for the next attempt of `position`.
pub(super) fn fails(episode: &Episode) -> bool {
    episode.scenario == NAME && episode.hook == POSITION && episode.next.is_some()
}

/// Whether a pod has been let in, and its application has not run yet.
pub(super) fn is_let_in(view: &View<'_>, ordinal: u32) -> bool {
    let restart = view.ledger.restart.as_ref();
    let mut chosen = restart.into_iter().flat_map(|restart| restart.seed.iter().chain(&restart.follower));
    let has_not_run = |pod: &Pod| pod.containers.values().all(|container| container.id.is_empty());
    chosen.any(|chosen| chosen.ordinal == ordinal) && view.observed.pods.get(&ordinal).is_some_and(has_not_run)
}

/// Whether no pod starts because the StatefulSet is on hold.
pub(crate) fn is_held_up(view: &View<'_>) -> bool {
    let has_position = view.policy.is_some_and(|policy| policy.hooks.position.is_some());
    has_position && !view.has_peer() && waiting(view).next().is_some()
}

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    if view.has_peer() {
        return all.extend(follow(view));
    }
    let Some(position) = view.policy.and_then(|policy| policy.hooks.position.as_ref()) else { return };
    let Some(since) = waiting(view).filter_map(|(_, run)| run.running_since).min() else { return };
    if unseen(view).next().is_some()
        && let Some(until) = view.waits_until(Some(later(since, UNSEEN)))
    {
        return all.push(Next::Wait { until });
    }
    // Nothing can be written before this is known, and no other scenario asks before their first start.
    if let Some(why) = data_origin::unclear(view) {
        return all.push(view.ask_person(reason::WaitReason::UnknownHistory, bootstrap::adopt(view, &why)));
    }
    let members = Members::of(view, open);
    let unasked = waiting(view).filter(|(ordinal, _)| members.unasked.contains(ordinal));
    all.extend(unasked.filter_map(|(ordinal, _)| run(view, ordinal, (POSITION, position), "all members may have been lost")));
    match members.choose(view) {
        Ok(None) => {}
        Ok(Some((ordinal, answer, why))) => all.extend(choose(view, ordinal, answer, &why)),
        Err(why) => all.push(match view.waits_until(Some(later(since, QUIET))) {
            Some(until) => Next::Wait { until },
            None => Next::hold(reason::WaitReason::ClusterRestart, why),
        }),
    }
}

/// Lets the others in, one by one, once the first one is ready: those with data first. Once no pod waits, the restart is over.
fn follow(view: &View<'_>) -> Option<Next> {
    let restart = view.ledger.restart.as_ref()?;
    let Some(last) = restart.follower.as_ref().or(restart.seed.as_ref()) else { return Some(note(Change::Restarted, None)) };
    let is_back = waiting(view).any(|(ordinal, run)| ordinal == last.ordinal && run.id != last.container_id);
    let is_starting = view.observed.pods.get(&last.ordinal).is_some_and(|pod| !pod.serves() && !pod.terminating());
    if is_starting
        && !is_back
        && let Some(until) = view.waits_until(Some(later(last.at, PATIENCE)))
    {
        return Some(Next::Wait { until });
    }
    let others = waiting(view).filter(|(_, run)| run.id != last.container_id);
    // A pod that has lost its data copies all of it, and one that is back again may die again: neither holds up the others.
    match others.min_by_key(|(ordinal, _)| (*ordinal == last.ordinal, !may_have_member_data(view, *ordinal))) {
        Some((ordinal, run)) => {
            let who = LetIn { ordinal, container_id: run.id.clone(), at: view.now, run_id: None, ..LetIn::default() };
            Some(note(Change::LetIn { who, is_seed: false }, None))
        }
        None => waiting(view).next().is_none().then(|| note(Change::Restarted, None)),
    }
}

/// Runs a hook in the init container of a pod for the first time.
fn run(view: &View<'_>, ordinal: u32, (name, hook): (&str, &Hook), why: &str) -> Option<Next> {
    let pod = view.observed.pods.get(&ordinal)?;
    let start = pod.start(INIT_HOOK)?;
    let episode = Episode::about(&pod.name, ordinal, start, view.now).of(NAME, name);
    let episode = episode.because(&reason::Start::ClusterRestart, why);
    Some(attempt::claim_in(INIT_HOOK, view, (&episode.new_id(), &episode), hook, pod))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let (view, ordinal) = (current.view, current.ordinal);
    let is_there = waiting(view).any(|(other, run)| other == ordinal && run.id == current.start.container_id);
    if !is_there {
        return Some(close(current, "the pod no longer waits in this run of its init container"));
    }
    if current.episode.hook == POSITION && view.has_peer() {
        return Some(close(current, "another pod runs, so the cluster is up"));
    }
    if let Some((run_id, run)) = current.run() {
        return Some(match current.settle(run_id, run)? {
            HookState::Continues(next) => next,
            HookState::Ended(over) => end(current, run_id, *over),
        });
    }
    // While it was being prepared, no other pod was chosen.
    if current.episode.hook == NAME && (is_left_out(view, ordinal) || !may_have_member_data(view, ordinal)) {
        return Some(close(current, "the pod is left out, or has lost its data"));
    }
    if let Some(until) = view.waits_until(current.episode.next) {
        return Some(Next::Wait { until });
    }
    let hook = view.policy.and_then(|policy| policy.run_by_controller(&current.episode.hook));
    let (Some(hook), Some(pod)) = (hook, view.observed.pods.get(&ordinal)) else {
        return Some(close(current, &view.nothing_to_run(&current.episode.hook)));
    };
    Some(attempt::claim_in(INIT_HOOK, view, (current.id, current.episode), hook, pod))
}

/// What follows the end of a hook. One that has failed is repeated until it succeeds: no other pod has the same data.
fn end(current: &OpenEpisode<'_>, run_id: &str, HookEnd { mut record, unknown }: HookEnd) -> Next {
    let view = current.view;
    let answer = match (current.episode.hook.as_str(), record.verdict) {
        (POSITION, Verdict::Succeeded) => position::said(view, run_id).map(Some),
        (_, Verdict::Failed) => Err(String::new()),
        _ => Ok(None),
    };
    let (effect, said) = match answer {
        Ok(Some(position)) => {
            let said = format!(", and reports the position `{}`", position::in_words(position.as_ref()));
            let container_id = current.start.container_id.clone();
            (Effect::Position(Answer { container_id, run_id: Some(run_id.to_owned()), position, ..Answer::default() }), said)
        }
        Ok(None) => (settled(current), String::new()),
        Err(why) => {
            let hook = view.policy.and_then(|policy| policy.run_by_controller(&current.episode.hook));
            let pause = hook.map_or(LONGEST_PAUSE, |hook| attempt::backoff(hook, current.episode.attempts).min(LONGEST_PAUSE));
            record.message.push_str(&why);
            record.verdict = Verdict::Retrying;
            return step(Step::Retry { run_id: run_id.to_owned(), unknown, next: later(view.now, pause), record });
        }
    };
    record.message.push_str(&said);
    current.end(record, effect)
}

fn close(current: &OpenEpisode<'_>, why: &str) -> Next {
    let record = current.record(current.run(), Verdict::Superseded, why);
    current.end(record, settled(current))
}

fn settled(current: &OpenEpisode<'_>) -> Effect {
    let is_first = current.episode.hook == NAME && !is_left_out(current.view, current.ordinal);
    let run_id = current.run().map(|(run_id, _)| run_id.to_owned());
    if is_first { Effect::Seed { at: current.view.now, run_id } } else { Effect::Nothing }
}

/// Has a pod start the cluster: once its `restart` hook has run, if there is one.
fn choose(view: &View<'_>, ordinal: u32, answer: &Answer, why: &str) -> Option<Next> {
    // No member has reported any data. If this volume has never belonged to a member either, there is no cluster to restart.
    if answer.position.is_none()
        && data_origin::matters(view)
        && let DataOrigin::Unknown(why) = data_origin::of(view, ordinal, view.observed.pods.get(&ordinal)?)
    {
        return Some(view.ask_person(reason::WaitReason::UnknownHistory, bootstrap::adopt(view, &why)));
    }
    match view.policy.and_then(|policy| policy.hooks.restart.as_ref()) {
        Some(hook) => run(view, ordinal, (NAME, hook), why),
        None => {
            let (container_id, run_id) = (answer.container_id.clone(), answer.run_id.clone());
            let who = LetIn { ordinal, container_id, at: view.now, run_id, ..LetIn::default() };
            Some(note(Change::LetIn { who, is_seed: true }, chosen(view, ordinal, why)))
        }
    }
}

/// The record of who starts first, where no `restart` hook has one.
fn chosen(view: &View<'_>, ordinal: u32, why: &str) -> Option<Record> {
    let pod = view.observed.pods.get(&ordinal)?;
    let message = format!("{why}: it starts first");
    let record = Record::new(NAME, &reason::Start::ClusterRestart, Verdict::Succeeded, message, view.now);
    Some(record.about(&pod.name, &pod.uid).of(format!("{NAME}-{}", pod.start(INIT_HOOK)?.short())))
}

#[cfg(test)]
mod tests;
