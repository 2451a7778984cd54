//! Replaces a primary that is gone. No proof, no promotion; and no primary is kept down that cannot be replaced.
//!
//! | stage | what happens | in |
//! |---|---|---|
//! | | the primary has not claimed its role for `after`, and nothing explains that | `silence` |
//! | `Ask` | `fence` runs in every other pod with data. If the primary answers there, all is over. Otherwise that pod lets go of it, and prints how new its data is | `poll` |
//! | `Stop` | the primary loses its label, and its pod is deleted. The proof is the last status from its kubelet | `stop` |
//! | `Prove` | without that, `fence` runs again with the reason `NodeLost`, and its success in the others is the proof. A pod whose first run has printed `fenced` is not asked again | `poll` |
//! | `TakeOver` | `failover` runs in the pod with the newest data. Unless that claims the role then, it is stopped too, and asked again once it is back | here |
//!
//! `promise` says in the history which writes the new primary is known to have. `ordered` has what differs with `podManagementPolicy: OrderedReady`.
//!
//! Meanwhile nothing else starts in the StatefulSet, and the next pod of the primary waits in its init container. Afterwards, with a new primary or without,
//! the pods that were cut off [follow](super::follow).

mod ordered;
mod poll;
mod promise;
mod silence;
mod stop;

use jiff::SignedDuration;
use poll::Poll;
pub use stop::GRACE as STOP_GRACE;

use guardian_ledger::names::{FAILOVER, FENCE, SWITCHOVER};
use guardian_ledger::stored_sentences::lifecycle::result_after;
use guardian_ledger::{Answer, Episode, Failover, Outage, Record, Setback, Stage, Verdict};
use guardian_policy::{Loss, Policy, TakeOver, probe, reason, role};

use crate::driver::attempt::{self, HookEnd, HookState};
use crate::driver::change::Change;
use crate::driver::effect::Effect;
use crate::driver::position;
use crate::driver::scenario::{OpenEpisode, RunsIn, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{MARGIN, Next, View, later, note, signed};
use crate::observed::{Pod, RunEnd};
use crate::upkeep::roles;

// It waits for nothing that runs in a pod, such as a backup.
pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, runs_in: RunsIn::Chosen, shares_pod: |_, _, _| true, ..Scenario::of(FAILOVER) };

/// Whether a step of another scenario has to wait, because it would make a pod follow the lost primary, or take one away that is needed.
pub(crate) fn holds_up(view: &View<'_>, scenario: &Scenario, step: &Step) -> bool {
    let starts = matches!(step, Step::Run { .. } | Step::Open { .. } | Step::Recreate { .. } | Step::Lower { .. });
    starts && scenario.name != FAILOVER && view.ledger.outage.failover.is_some()
}

/// Notes what has become of a hook.
fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let (view, is_fence) = (current.view, current.episode.hook == FENCE);
    let timeout = view.policy.and_then(|policy| policy.hooks.fence.as_ref()).map(|fence| signed(fence.timeout));
    // A pod on a dead node would be asked for minutes.
    let given_up = later(current.episode.opened, timeout.unwrap_or_default() + MARGIN);
    let superseded = |why| HookEnd { record: current.record(current.run(), Verdict::Superseded, why), unknown: true };
    let over = match current.advance() {
        Some(HookState::Ended(over)) => *over,
        _ if is_fence && view.now >= given_up => superseded("the pod did not respond in time"),
        _ if is_fence && view.ledger.outage.failover.is_none() => superseded("the failover has ended without this answer"),
        Some(HookState::Continues(next)) => return Some(next),
        None => return is_fence.then_some(Next::Wait { until: given_up }),
    };
    if is_fence {
        return Some(answered(current, over));
    }
    let mut record = over.record;
    let has_succeeded = record.verdict == Verdict::Succeeded;
    // Only the database can say in its own numbers what is lost.
    if let Some(RunEnd::Outcome(outcome)) = current.run().and_then(|(id, _)| view.observed.ends.get(id)).filter(|_| has_succeeded)
    {
        record.message.push_str(&probe::last_words(&outcome.stdout.text));
    }
    Some(current.end(record, Effect::TookOver { has_succeeded, at: view.now }))
}

/// Notes what `fence` has said.
fn answered(current: &OpenEpisode<'_>, HookEnd { mut record, .. }: HookEnd) -> Next {
    let view = current.view;
    let run_id = current.run().map(|(run_id, _)| run_id).unwrap_or_default();
    let is_refusal = matches!(view.observed.ends.get(run_id), Some(RunEnd::Outcome(outcome)) if attempt::says_no(outcome));
    let said = match record.verdict {
        Verdict::Succeeded => position::said_with_proof(view, run_id),
        _ => Err(String::new()),
    };
    let answer = match said {
        Ok((position, has_proof)) => {
            record.message.push_str(&format!(", and reports the position `{}`", position::in_words(position.as_ref())));
            let is_proof = has_proof && view.ledger.outage.failover.as_ref().is_some_and(|it| !may_hand_over(view, it));
            if is_proof {
                record.message.push_str(". It has proved that the primary cannot write without its replicas");
            }
            Ok(Answer { container_id: current.start.container_id.clone(), position, is_proof, ..Answer::default() })
        }
        Err(why) => {
            record.message.push_str(&why);
            record.verdict = if record.verdict == Verdict::Succeeded { Verdict::Failed } else { record.verdict };
            let why = result_after(&current.episode.why, &record.message).to_owned();
            Err(Setback { at: view.now, why, is_refusal, ..Setback::default() })
        }
    };
    current.end(record, Effect::Asked(answer))
}

/// Whether a script in the lost primary may be moving its role. If the network came back, that script could point a replica at the
/// primary again, which has its label until the stage `Stop`.
fn may_hand_over(view: &View<'_>, failover: &Failover) -> bool {
    let is_deleted = view.observed.pods.get(&failover.lost).is_none_or(Pod::terminating);
    is_deleted || view.ledger.runs.values().any(|run| run.hook == SWITCHOVER)
}

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    // What follows replaces the whole outage in the ledger, so it waits for the pass after the end of a hook.
    if all.iter().any(|next| matches!(next, Next::Step(step) if step.is_written())) {
        return;
    }
    let outage = &view.ledger.outage;
    match (view.policy.and_then(Policy::take_over), &outage.failover) {
        (Some(rules), Some(failover)) => all.extend(ActiveFailover { view, rules, failover, open }.next()),
        (Some(rules), None) => all.extend(silence::next(view, rules)),
        (None, Some(failover)) if view.policy.is_some() && open.is_empty() => {
            let record = record(view, failover, failover.lost, Verdict::Skipped, &view.nothing_to_run(FAILOVER));
            all.push(write(outage.cancelled(), Some(record)));
        }
        (None, None) if view.policy.is_some() && outage.since.is_some() => {
            all.push(write(outage.resolved(), None));
        }
        (None, _) => {}
    }
}

fn write(outage: Outage, record: Option<Record>) -> Next {
    note(Change::Outage(Box::new(outage)), record)
}

/// A record about the failover as a whole.
fn record(view: &View<'_>, failover: &Failover, about: u32, verdict: Verdict, message: &str) -> Record {
    let uid = view.observed.pods.get(&about).map(|pod| pod.uid.as_str()).unwrap_or_default();
    let record = Record::new(FAILOVER, &reason::Start::Failover, verdict, message.to_owned(), view.now);
    let id = format!("{FAILOVER}-{}-{}", failover.opened.as_millisecond(), view.now.as_millisecond());
    record.about(&view.observed.pod_name(about), uid).of(id)
}

/// A failover in progress.
#[derive(Clone, Copy)]
struct ActiveFailover<'a> {
    view: &'a View<'a>,
    rules: TakeOver<'a>,
    failover: &'a Failover,
    open: &'a [OpenEpisode<'a>],
}

impl ActiveFailover<'_> {
    fn next(&self) -> Vec<Next> {
        let Self { view, failover, open, .. } = *self;
        if open.iter().any(|current| current.episode.hook == FAILOVER) {
            return Vec::new();
        }
        let is_next = |(ordinal, version): (u32, u64)| ordinal != failover.lost && version >= failover.version;
        let is_claimed = roles::claimants(view, &failover.role).any(is_next);
        // A successor that has fallen silent since is a lost primary of its own.
        let holder = view.ledger.holders.get(&failover.role).and_then(|holder| Some((holder.ordinal, holder.version?)));
        if is_claimed || holder.is_some_and(is_next) {
            return self.has_moved(is_claimed).into_iter().collect();
        }
        if view.policy.is_some_and(|policy| policy.hooks.position.is_some()) && !view.has_peer() {
            return vec![self.abort("all pods are down, so the pod with the newest data will restart the cluster", false)];
        }
        let is_there = view.observed.pods.get(&failover.lost).is_some_and(|pod| !pod.terminating());
        if is_there && failover.candidates.is_empty() && silence::is_heard(view, &failover.role, failover.lost) {
            let record = record(view, failover, failover.lost, Verdict::Superseded, "the primary is responding again");
            return vec![write(view.ledger.outage.resolved(), Some(record))];
        }
        if let Some(next) = self.stop() {
            return vec![next];
        }
        if failover.stage == Stage::TakeOver {
            return vec![self.disprove()];
        }
        let poll = Poll::of(view, self.rules, failover, open);
        if !poll.unasked.is_empty() || !open.is_empty() {
            return poll.unasked.iter().filter_map(|ordinal| self.ask(*ordinal)).collect();
        }
        vec![self.conclude(&poll)]
    }

    /// Runs `fence` in a pod.
    fn ask(&self, ordinal: u32) -> Option<Next> {
        let is_proof = self.failover.stage == Stage::Prove;
        self.run(ordinal, FENCE, if is_proof { reason::Start::NodeLost } else { reason::Start::Failover })
    }

    fn run(&self, ordinal: u32, name: &str, reason: reason::Start) -> Option<Next> {
        let Self { view, failover, .. } = *self;
        let (pod, hook) = (view.observed.pods.get(&ordinal)?, view.policy?.hooks.get(name)?);
        let episode = Episode::about(&pod.name, ordinal, view.start(ordinal, pod)?, view.now).of(FAILOVER, name);
        let why = format!("the primary {} is lost", view.observed.pod_name(failover.lost));
        // A pod whose object is gone may still run at its address.
        let before = view.ledger.answered.get(&failover.lost).filter(|start| failover.running.contains_key(&start.pod_uid));
        let now = view.observed.pods.get(&failover.lost).and_then(|pod| pod.ip.as_ref());
        let old_ip = before.and_then(|start| start.ip.clone()).filter(|ip| Some(ip) != now);
        let episode = Episode { old_ip, ..episode.because(&reason, why) };
        // The same pod may be asked twice within a millisecond of a simulation.
        let id = format!("{}-{}", episode.new_id(), failover.stage as u8);
        Some(attempt::claim(view, &id, &episode, hook, pod))
    }

    /// What follows once every pod has answered that can.
    fn conclude(&self, poll: &Poll<'_>) -> Next {
        let Self { view, rules, failover, .. } = *self;
        let is_stopped = failover.running.is_empty();
        let refusal = failover.failures.iter().find(|(_, failure)| failure.is_refusal);
        if failover.stage == Stage::Prove && is_stopped && refusal.is_some() {
            return self.write(failover.ask_again(view.now));
        }
        let lacks_proof = failover.stage == Stage::Prove && !is_stopped && (refusal.is_some() || !poll.has_quorum());
        if let Some(next) = failover.stop_asked.filter(|_| lacks_proof).and_then(|asked| self.waits_for_kubelet(asked)) {
            return next;
        }
        if let Some(next) = poll.waits_for_candidate() {
            return next;
        }
        if let Some((ordinal, failure)) = refusal.filter(|_| !is_stopped || failover.candidates.is_empty()) {
            let [lost, other] = [failover.lost, *ordinal].map(|ordinal| view.observed.pod_name(ordinal));
            let why = match failover.stage {
                Stage::Prove => format!("{lost} cannot be stopped, and {other} does not prove that it cannot write"),
                _ => format!("the guardian cannot reach {lost}, but {other} still can"),
            };
            return self.abort(&format!("{why} ({})", failure.why), failover.stage != Stage::Prove);
        }
        let winner = match poll.winner() {
            Ok(winner) => winner,
            Err(why) => return self.abort(&why, false),
        };
        match failover.stage {
            Stage::Ask => self.write(failover.stop_primary(view.now)),
            Stage::Prove if !is_stopped && !poll.has_quorum() => {
                let lost = view.observed.pod_name(failover.lost);
                self.abort(&format!("{lost} cannot be stopped, and may still write, because {}", poll.missing()), false)
            }
            Stage::Stop if !is_stopped && rules.loss != Loss::Unbounded => self.write(failover.ask_for_proof(view.now)),
            _ => self.run(winner, FAILOVER, reason::Start::Failover).unwrap_or_else(|| self.write(failover.ask_again(view.now))),
        }
    }

    /// The candidate does not claim the role, but may still become the primary: a script that was killed may have asked for that. So it is stopped.
    fn disprove(&self) -> Next {
        let Self { view, failover, rules, .. } = *self;
        let candidate = failover.candidates.last();
        let patience = if candidate.is_some_and(|candidate| candidate.has_succeeded) {
            role::silence(rules.role.every)
        } else {
            // The next answer of the pod may show that it has taken over after all.
            signed(rules.role.every) + SignedDuration::from_secs(1)
        };
        // A controller that has just begun to ask gives it as long.
        let report = candidate.and_then(|candidate| view.observed.roles.get(&candidate.ordinal));
        let asked = report.filter(|report| report.claim.is_none()).map_or(failover.since, |report| report.since);
        if let Some(until) = view.waits_until(Some(later(failover.since.max(asked), patience))) {
            return Next::Wait { until };
        }
        self.write(failover.stop_candidate(view.now))
    }

    /// Another pod has claimed the role. If it still does, it gets its label first, so that the others can follow it.
    fn has_moved(&self, is_claimed: bool) -> Option<Next> {
        let Self { view, failover, rules, .. } = *self;
        let winner = view.ledger.holders.get(&failover.role).map(|holder| holder.ordinal).filter(|n| *n != failover.lost)?;
        if is_claimed {
            view.observed.pods.get(&winner).filter(|pod| pod.role.as_ref() == Some(&failover.role))?;
        }
        let outage = view.ledger.outage.resolved_by(winner);
        let [lost, new] = [failover.lost, winner].map(|ordinal| view.observed.pod_name(ordinal));
        if failover.candidate(winner).is_none() {
            let message =
                format!("{new} was promoted in place of {lost} without the guardian, either manually or by the database");
            return Some(write(outage, Some(record(view, failover, winner, Verdict::Superseded, &message))));
        }
        let lasted = view.now.duration_since(view.ledger.outage.since.unwrap_or(failover.opened)).as_secs();
        let kept = promise::kept(view, rules, failover);
        let message =
            format!("{new} was promoted in place of {lost}, at least {lasted} s after the old primary last responded, {kept}");
        Some(write(outage, Some(record(view, failover, winner, Verdict::Succeeded, &message))))
    }

    /// Ends the failover without a new primary, so that the old one can come back.
    fn abort(&self, why: &str, is_refusal: bool) -> Next {
        let Self { view, failover, .. } = *self;
        let setback = Setback { at: view.now, why: why.to_owned(), is_refusal, ..Setback::default() };
        let outage = &view.ledger.outage;
        // The same refusal every few minutes would push everything else out of the history.
        let is_news = !is_refusal || outage.last_abort.as_ref().is_none_or(|before| !before.is_refusal);
        let record =
            is_news.then(|| record(view, failover, failover.lost, Verdict::Skipped, &format!("no replica is promoted: {why}")));
        write(outage.aborted(setback), record)
    }

    fn write(&self, failover: Failover) -> Next {
        write(self.view.ledger.outage.with_failover(failover), None)
    }
}

#[cfg(test)]
mod tests;
