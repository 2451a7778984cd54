//! Snapshots of the volumes of a StatefulSet, of one pod after the other.
//!
//! The request is in the ledger. One run for each pod freezes its data, creates a VolumeSnapshot of each of its volumes, and thaws as soon as the
//! storage system has taken them. A freeze ends with the connection to its pod, so another controller that continues this begins with a new one, unless there
//! are VolumeSnapshots already: then it is unknown whether the freeze lasted until they were taken, and the result says so.
//!
//! After the last pod, the snapshot waits until its VolumeSnapshots are ready to use: see [`stored`].

pub mod stored;

use std::collections::BTreeMap;

use guardian_hook::protocol::{Outcome, Program, RunResult};
use guardian_ledger::names::FREEZE;
use guardian_ledger::{Episode, Run, Snapshot, Start, Verdict, VolumeSnapshot};
use jiff::SignedDuration;

use crate::driver::attempt::{self, backoff, in_words, last_words};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, step};
pub use crate::observed::Taken;
use guardian_policy::{DEFAULT_BACKOFF, DEFAULT_TIMEOUT, Hook, OnFailure, Policy, When};

use crate::observed::{Observed, Pod, RunEnd};

pub(crate) const SCENARIO: Scenario = Scenario { advance, begin, ..Scenario::of(NAME) };

/// Name of the scenario, and of what it does in pods whose data is not frozen.
pub const NAME: &str = "snapshot";
/// How many freezes are begun if the connection to the pod ends too early, whatever the policy says about retries.
pub(super) const ATTEMPTS: u32 = 3;

/// How long after the request a pod may take to come back in which nothing can run.
const PATIENCE: SignedDuration = SignedDuration::from_mins(3);

/// The VolumeSnapshots that are due for the pod of an ordinal.
#[must_use]
pub fn cuts(observed: &Observed, snapshot: &Snapshot, ordinal: u32) -> Vec<VolumeSnapshot> {
    let pod = observed.pod_name(ordinal);
    let claims = observed.set.claims.iter().map(|template| format!("{template}-{pod}"));
    claims
        .map(|claim| VolumeSnapshot {
            name: format!("{claim}-{}", snapshot.name),
            claim,
            pod: pod.clone(),
            ..VolumeSnapshot::default()
        })
        .collect()
}

/// What runs in a pod while its volumes are snapshotted: an empty command if nothing freezes its data.
#[must_use]
pub fn hook(policy: &Policy) -> Hook {
    match &policy.hooks.freeze {
        Some(hook) => hook.clone(),
        None => Hook {
            program: Program::Command(Vec::new()),
            target: None,
            container: None,
            when: When::Running,
            timeout: DEFAULT_TIMEOUT,
            retries: 0,
            backoff: DEFAULT_BACKOFF,
            idempotent: true,
            on_failure: OnFailure::Continue,
            parallel: true,
            first_start: false,
            only_checks: false,
            env: BTreeMap::new(),
            wait: None,
            alive: None,
            hold: None,
            terms: None,
        },
    }
}

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    if open.is_empty() {
        all.extend(next_pod(view));
    }
}

/// Continues with the next pod.
fn next_pod(view: &View<'_>) -> Option<Next> {
    let snapshot = view.ledger.snapshot.as_ref()?;
    // A pod that is being updated comes last.
    let is_there = |ordinal: &&u32| {
        let freeze = view.policy.and_then(|policy| policy.hooks.freeze.as_ref());
        let takes = |pod: &Pod| !pod.terminating() && freeze.is_none_or(|freeze| view.takes(freeze, pod));
        view.observed.pods.get(*ordinal).is_some_and(takes)
    };
    let first = snapshot.left.iter().find(is_there);
    let ordinal = *first.or(snapshot.left.first())?;
    if let Some(until) = view.waits_until(Some(later(snapshot.asked, PATIENCE))).filter(|_| first.is_none()) {
        return Some(Next::Wait { until });
    }
    let name = view.observed.pod_name(ordinal);
    let pod_uid = view.observed.pods.get(&ordinal).map_or(&name, |pod| &pod.uid).clone();
    let freezes = view.policy.is_some_and(|policy| policy.hooks.freeze.is_some());
    let episode = Episode::about(&name, ordinal, Start { pod_uid, ..Start::default() }, view.now);
    let episode = episode.of(NAME, if freezes { FREEZE } else { NAME }).because(&snapshot.reason(), snapshot.why.as_str());
    let episode_id = format!("{NAME}-{}-{ordinal}", snapshot.name);
    Some(step(Step::Open { episode_id, episode: Box::new(episode) }))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    let Some(policy) = view.policy else { return Some(fail(current, &view.nothing_to_run(FREEZE))) };
    if let Some((run_id, run)) = current.run() {
        return match view.observed.ends.get(run_id) {
            Some(RunEnd::Snapshots(taken)) => Some(settle(current, &hook(policy), (run_id, run), taken)),
            _ if view.observed.running.contains(run_id) => None,
            _ => Some(step(Step::Attach { run_id: run_id.to_owned() })),
        };
    }
    if let Some(until) = view.waits_until(current.episode.next) {
        return Some(Next::Wait { until });
    }
    let hook = hook(policy);
    let takes = |pod: &&_| current.episode.hook == NAME || view.takes(&hook, pod);
    match current.pod().filter(takes) {
        Some(pod) => Some(attempt::claim(view, current.id, current.episode, &hook, pod)),
        None => Some(fail(current, &format!("nothing can run in pod {} now", current.episode.pod))),
    }
}

/// Goes on without a snapshot of this pod.
fn fail(current: &OpenEpisode<'_>, why: &str) -> Next {
    close(current, Verdict::Failed, why, |snapshot| drop(snapshot.failed.insert(current.episode.pod.clone(), why.to_owned())))
}

fn close(current: &OpenEpisode<'_>, verdict: Verdict, message: &str, change: impl FnOnce(&mut Snapshot)) -> Next {
    let mut snapshot = current.view.ledger.snapshot.clone().unwrap_or_default();
    snapshot.left.retain(|ordinal| *ordinal != current.ordinal);
    change(&mut snapshot);
    if snapshot.is_complete() {
        snapshot.pending = Some(current.view.now);
    }
    let record = current.record(current.run(), verdict, message);
    current.end(record, Effect::Snapshot { snapshot: Box::new(snapshot), at: current.view.now })
}

fn settle(current: &OpenEpisode<'_>, hook: &Hook, (run_id, run): (&str, &Run), taken: &Taken) -> Next {
    let end = match &taken.freeze {
        None if taken.cuts.len() > 1 && taken.cuts.iter().any(|cut| cut.group.is_none()) => {
            "without a freeze, so its volumes were taken at different moments, and may not fit together: the policy has no \
                                         `freeze` hook"
                .to_owned()
        }
        None => "without a freeze, so only crash-consistent: the policy has no `freeze` hook".to_owned(),
        Some(Ok(outcome)) if outcome.result == RunResult::Released => in_words(FREEZE, outcome),
        Some(Ok(outcome)) => in_words(FREEZE, outcome) + &last_words(outcome),
        Some(Err(why)) => why.clone(),
    };
    if taken.cuts.is_empty() {
        let is_own_end = |outcome: &Outcome| !matches!(outcome.result, RunResult::Interrupted | RunResult::Released);
        let is_cut_off = !matches!(&taken.freeze, Some(Ok(outcome)) if is_own_end(outcome));
        let attempts = if is_cut_off { ATTEMPTS.max(hook.retries + 1) } else { hook.retries + 1 };
        if run.attempt >= attempts {
            return fail(current, &end);
        }
        let record =
            current.record(Some((run_id, run)), Verdict::Retrying, &format!("{end}; attempt {} of {attempts}", run.attempt));
        let next = later(current.view.now, backoff(hook, run.attempt));
        return step(Step::Retry { run_id: run_id.to_owned(), unknown: is_cut_off, next, record });
    }
    let many = match taken.cuts.len() {
        1 => "1 VolumeSnapshot".to_owned(),
        many => format!("{many} VolumeSnapshots"),
    };
    let has_thawed = |cut: &VolumeSnapshot| taken.freeze.is_some() && cut.at.is_some() && !cut.frozen;
    let mut cuts = taken.cuts.clone();
    for cut in &mut cuts {
        if has_thawed(cut) {
            cut.problem = Some(format!("the freeze did not last, or thaw has failed: {end}"));
        } else if cut.at.is_none() {
            cut.problem.get_or_insert_with(|| "the storage system has not taken it in time".to_owned());
        }
    }
    let (verdict, message) = match cuts.iter().find(|cut| cut.at.is_none()) {
        Some(VolumeSnapshot { name, problem, .. }) => {
            (Verdict::Failed, format!("VolumeSnapshot {name}: {}", problem.as_deref().unwrap_or_default()))
        }
        None if !cuts.iter().any(has_thawed) => (Verdict::Succeeded, format!("{many}, {end}")),
        None => (
            Verdict::Failed,
            format!("{many}, but only crash-consistent, because the freeze did not last, or thaw has failed: {end}"),
        ),
    };
    close(current, verdict, &message, |snapshot| snapshot.cuts.extend(cuts))
}

#[cfg(test)]
mod tests;
