//! One hook, run in one pod until it succeeds or may not be tried again. All scenarios share this: each attempt is claimed in the ledger, carried
//! out and settled, and none is made twice.

pub(crate) mod overdue;
pub(crate) mod turn;

use guardian_hook::protocol::{EMPTY_COMMAND, Outcome, Refusal, RunResult};
use guardian_ledger::names::DUMP;
use guardian_ledger::{Episode, Record, Run, Verdict};
use guardian_policy::{Hook, probe, reason};
use jiff::{SignedDuration, Timestamp};

use super::scenario::{OpenEpisode, RunsIn};
use super::step::Step;
use super::target;
use super::view::{MAX_BACKOFF, Next, View, later, step};
use crate::observed::{Loss, Pod, RunEnd};

/// How long after the hook's own timeout its runner is asked for the outcome before that counts as unknown: twice the deadline of a watch (45 s),
/// which covers the replacement of an API server.
const REACH: SignedDuration = SignedDuration::from_secs(90);
/// Pause before a runner is asked again. An exec costs the node 32 ms of CPU time, so a lost pod takes less than 2 % of a core.
const ASK_RUNNER_AGAIN: SignedDuration = SignedDuration::from_secs(2);
/// Pause before the next try in a pod where the guardian may not, or cannot, run anything: a person has to act first.
const PERSON: SignedDuration = SignedDuration::from_mins(5);

const GONE: &str = "the container or its pod was replaced in the meantime; the next start is handled separately";
pub(crate) const LOST: &str =
    "the pod is being deleted and should have stopped by now, but its node is not responding: nothing more is started in it";

/// What has become of a hook.
pub(crate) enum HookState {
    /// It is not finished; this comes next.
    Continues(Next),
    /// It has ended, successfully or not. The scenario decides what follows.
    Ended(Box<HookEnd>),
}

/// How a hook ended.
pub(crate) struct HookEnd {
    /// The record for the history.
    pub(crate) record: Record,
    /// Whether it is unknown how far the last attempt got.
    pub(crate) unknown: bool,
}

/// Opens an episode with the first attempt of its hook.
pub(crate) fn first(view: &View<'_>, episode: &Episode, hook: &Hook, pod: &Pod) -> Next {
    claim(view, &episode.new_id(), episode, hook, pod)
}

/// Claims the next attempt of an episode's hook, in the pod where it runs.
pub(crate) fn claim(view: &View<'_>, id: &str, episode: &Episode, hook: &Hook, pod: &Pod) -> Next {
    claim_in(view.container(hook, pod), view, (id, episode), hook, pod)
}

/// The same in this container.
pub(crate) fn claim_in(container: &str, view: &View<'_>, (id, episode): (&str, &Episode), hook: &Hook, pod: &Pod) -> Next {
    if let Some(wait) = turn::wait(view, episode) {
        return wait;
    }
    let mut episode = Box::new(episode.clone());
    episode.attempts += 1;
    episode.next = None;
    let subject = id.strip_prefix(&format!("{}-", episode.scenario)).unwrap_or(id);
    let run_id = format!("{}-{subject}-{}", episode.hook, episode.attempts);
    let run = Run {
        episode: id.to_owned(),
        hook: episode.hook.clone(),
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        container: container.to_owned(),
        runner: pod.copied_runner(container).cloned(),
        attempt: episode.attempts,
        claimed: view.now,
        timeout_ms: u64::try_from(hook.timeout.as_millis()).unwrap_or(u64::MAX),
        ..Run::default()
    };
    step(Step::Run { episode_id: id.to_owned(), episode, run_id, run })
}

impl OpenEpisode<'_> {
    /// What the hook of the episode needs next; `None` if nothing until the next event.
    pub(crate) fn advance(&self) -> Option<HookState> {
        match self.run() {
            Some((run_id, run)) => self.settle(run_id, run),
            None => self.begin(),
        }
    }

    /// The same, and what follows the end of the hook.
    pub(crate) fn then(&self, follow: impl FnOnce(HookEnd) -> Next) -> Option<Next> {
        Some(match self.advance()? {
            HookState::Continues(next) => next,
            HookState::Ended(over) => follow(*over),
        })
    }

    /// The hook as the policy defines it now. `None` for a command of a person, who started it: the controller never runs it again.
    fn hook(&self) -> Option<&Hook> {
        let policy = self.view.policy.filter(|_| !self.episode.is_by_hand())?;
        policy.run_by_controller(&self.episode.hook)
    }

    /// Determines what has become of a claimed attempt.
    pub(crate) fn settle(&self, run_id: &str, run: &Run) -> Option<HookState> {
        let observed = self.view.observed;
        if let Some(RunEnd::Outcome(outcome)) = observed.ends.get(run_id) {
            return Some(self.answered(run_id, run, outcome));
        }
        if self.is_replaced() {
            return Some(self.over(Some((run_id, run)), Verdict::Superseded, GONE, true));
        }
        if self.is_lost() && run.pod_uid == self.start.pod_uid {
            return Some(self.over(Some((run_id, run)), Verdict::Superseded, LOST, true));
        }
        if observed.running.contains(run_id) {
            return None;
        }
        if self.hook().is_none() && !self.episode.is_by_hand() {
            return Some(self.over(Some((run_id, run)), Verdict::Skipped, &self.view.nothing_to_run(&run.hook), true));
        }
        Some(match observed.ends.get(run_id) {
            Some(RunEnd::Lost { since, at, loss, why }) => self.unanswered(run_id, run, (*since, *at), (*loss, why)),
            _ => HookState::Continues(step(Step::Attach { run_id: run_id.to_owned() })),
        })
    }

    /// Decides whether and when to ask a runner again that has not answered. It was first asked at `since` and last at `at`.
    fn unanswered(&self, run_id: &str, run: &Run, (since, at): (Timestamp, Timestamp), (loss, why): (Loss, &str)) -> HookState {
        // Without a connection, it is unknown whether the hook has started: its time counts from the claim.
        let since = if loss == Loss::NoConnection { run.claimed } else { since };
        let is_late = at >= given_up(since, run);
        let (pause, held) = match loss {
            Loss::Denied => (PERSON, Some((reason::WaitReason::Forbidden, why.to_owned()))),
            Loss::NoConnection if is_late && self.scenario.waits_for_connection && run.pod_uid == self.start.pod_uid => {
                let why = format!("{} is waiting because nothing can be run in pod {}: {why}", run.hook, run.pod);
                ((at.duration_since(since) / 2).min(PERSON), Some((reason::WaitReason::ApiUnavailable, why)))
            }
            _ if is_late => return self.judged(run_id, run, End::Unknown(why.to_owned())),
            _ => (ASK_RUNNER_AGAIN, None),
        };
        let until = later(at, pause);
        HookState::Continues(match held {
            _ if self.view.now >= until => step(Step::Attach { run_id: run_id.to_owned() }),
            Some((reason, why)) => Next::Hold { until: Some(until), reason, why },
            None => Next::Wait { until },
        })
    }

    /// Decides whether an attempt is due, when none is claimed.
    fn begin(&self) -> Option<HookState> {
        if self.is_replaced() {
            return Some(self.over(None, Verdict::Superseded, GONE, false));
        }
        if self.is_lost() {
            return Some(self.over(None, Verdict::Superseded, LOST, false));
        }
        let Some(hook) = self.hook() else {
            return Some(self.over(None, Verdict::Skipped, &self.view.nothing_to_run(&self.episode.hook), false));
        };
        if let Some(until) = self.view.waits_until(self.episode.next) {
            return Some(HookState::Continues(Next::Wait { until }));
        }
        let (view, ordinal) = (self.view, self.ordinal);
        let pod = match self.scenario.runs_in {
            RunsIn::Target => target::pods(view.observed, hook.target.as_ref(), ordinal).find(|pod| view.takes(hook, pod)),
            RunsIn::Chosen => view.observed.pods.get(&ordinal).filter(|pod| view.takes(hook, pod)),
            RunsIn::Peer => view.peer(hook, ordinal),
        }?;
        Some(HookState::Continues(claim(self.view, self.id, self.episode, hook, pod)))
    }

    /// Handles the runner's answer.
    pub(crate) fn answered(&self, run_id: &str, run: &Run, outcome: &Outcome) -> HookState {
        self.judged(run_id, run, judge(&run.hook, outcome))
    }

    fn judged(&self, run_id: &str, run: &Run, end: End) -> HookState {
        let (message, again, unknown) = match end {
            End::Succeeded(message) => return self.over(Some((run_id, run)), Verdict::Succeeded, &message, false),
            End::Failed(message) => (message, true, false),
            End::Unknown(message) => (message, self.hook().is_some_and(|h| h.idempotent), true),
        };
        match self.hook() {
            Some(hook) if again && run.attempt <= hook.retries => {
                let next = later(self.view.now, backoff(hook, run.attempt));
                let message = format!("{message}; attempt {} of {}", run.attempt, hook.retries + 1);
                let record = self.record(Some((run_id, run)), Verdict::Retrying, &message);
                HookState::Continues(step(Step::Retry { run_id: run_id.to_owned(), unknown, next, record }))
            }
            _ => self.over(Some((run_id, run)), Verdict::Failed, &message, unknown),
        }
    }

    /// Whether the last attempt has started its command. Otherwise its failure says nothing about the data.
    pub(crate) fn has_started(&self) -> bool {
        let end = self.run().and_then(|(run_id, _)| self.view.observed.ends.get(run_id));
        !matches!(end, Some(RunEnd::Outcome(outcome)) if !is_started(&outcome.result))
    }

    fn over(&self, run: Option<(&str, &Run)>, verdict: Verdict, message: &str, unknown: bool) -> HookState {
        HookState::Ended(Box::new(HookEnd { record: self.record(run, verdict, message), unknown }))
    }
}

/// Whether a run with this result has started its command.
pub(crate) const fn is_started(result: &RunResult) -> bool {
    !matches!(
        result,
        RunResult::NotFound { .. } | RunResult::NotExecutable { .. } | RunResult::NotStarted { .. } | RunResult::Refused { .. }
    )
}

/// Whether the command itself has ended with an error.
pub(crate) const fn says_no(outcome: &Outcome) -> bool {
    matches!(outcome.result, RunResult::Exited { code } if code != 0)
}

/// What the end of a run means for its episode.
enum End {
    Succeeded(String),
    Failed(String),
    /// It is unknown how far it got.
    Unknown(String),
}

fn judge(hook: &str, outcome: &Outcome) -> End {
    let words = in_words(hook, outcome);
    match &outcome.result {
        RunResult::Exited { code: 0 } => End::Succeeded(words),
        RunResult::Interrupted | RunResult::Unknown => End::Unknown(words),
        // Another user's, for example by `sudo`. Whatever it does goes on.
        _ if outcome.survivors > 0 => {
            End::Unknown(format!("{words}, but the runner could not end all of its processes ({} are left)", outcome.survivors))
        }
        // The standard output of a dump is the user's data, which must reach neither the history nor an Event.
        _ if hook == DUMP => End::Failed(format!("{words}{}", probe::last_words(&outcome.stderr.text))),
        _ => End::Failed(format!("{words}{}", last_words(outcome))),
    }
}

/// Describes how a run of a hook ended.
#[must_use]
pub fn in_words(hook: &str, outcome: &Outcome) -> String {
    let seconds = format!("{}.{} s", outcome.duration_ms / 1000, outcome.duration_ms % 1000 / 100);
    match &outcome.result {
        RunResult::Exited { code: 0 } => format!("{hook} succeeded after {seconds}"),
        RunResult::Exited { code } => format!("{hook} exited with code {code} after {seconds}"),
        RunResult::Signaled { signal } => format!("{hook} was killed by signal {signal} after {seconds}"),
        RunResult::Released => format!("{hook} held for {seconds}"),
        RunResult::TimedOut => format!("{hook} was killed at its timeout, after {seconds}"),
        RunResult::NotFound { what } if what == EMPTY_COMMAND => {
            format!("{hook} was never started: the process that requested it ended too early, and it will not be started now")
        }
        RunResult::NotFound { what } => format!("{hook} was not started: {}", probe::not_found(what)),
        RunResult::NotExecutable { what } => format!("{hook} was not started: cannot execute {what}"),
        RunResult::NotStarted { message } => format!("{hook} was not started: {message}"),
        RunResult::Interrupted => format!("{hook} was interrupted, and it is unknown how far it got"),
        RunResult::Refused { why } => format!("the runner refused {hook}: {}", refusal(why)),
        RunResult::Unknown => "the runner in this pod is newer than this guardian, which cannot read its response".to_owned(),
    }
}

/// Describes why the runner refused a request.
#[must_use]
pub fn refusal(why: &Refusal) -> String {
    match why {
        Refusal::OtherPod { uid } => format!("this is another pod with the same name ({uid})"),
        Refusal::Restarted => "the container has been restarted meanwhile".to_owned(),
        Refusal::BadRequest { message } => message.clone(),
        Refusal::UnsupportedVersion { asked, supported } => {
            format!("it supports requests up to version {supported}, not {asked}")
        }
        Refusal::NotInstalled { message } => format!("{message}; the pod's init container has not run"),
        Refusal::Unwritable { message } => format!("it cannot record the start: {message}"),
        Refusal::StillRunning => "it is still running".to_owned(),
        Refusal::Unknown => "its reason is unknown to this version of the guardian".to_owned(),
    }
}

/// The last line on standard error, else on standard output.
pub(crate) fn last_words(outcome: &Outcome) -> String {
    let words = probe::last_words(&outcome.stderr.text);
    if words.is_empty() { probe::last_words(&outcome.stdout.text) } else { words }
}

/// The pause after this attempt.
pub(crate) fn backoff(hook: &Hook, attempt: u32) -> SignedDuration {
    let doubled = hook.backoff.saturating_mul(2_u32.saturating_pow(attempt.saturating_sub(1)));
    SignedDuration::try_from(doubled.min(MAX_BACKOFF)).unwrap_or(SignedDuration::ZERO)
}

fn given_up(since: Timestamp, run: &Run) -> Timestamp {
    let timeout = SignedDuration::from_millis(i64::try_from(run.timeout_ms).unwrap_or(i64::MAX));
    later(later(since, timeout), REACH)
}

#[cfg(test)]
mod tests;
