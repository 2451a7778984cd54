//! Handles starts of pods and containers. `join` runs in a pod with new data, `rejoin` in one that has come back. `postMortem` runs first if no
//! `preStop` could run, as after a crash.
//!
//! A start that differs from the last answered one opens an episode, which holds the pod. Each attempt is claimed, carried out and settled. The
//! episode closes with the first success, with the last failure, or when its pod or container is gone. Then the start is answered. After a failure, the
//! hook has an episode again for each [further attempt](crate::driver::attempt::overdue).

use guardian_ledger::names::{JOIN, RECREATE, REINIT, REJOIN, START};
use guardian_ledger::stored_sentences::lifecycle::OUT_OF_TURN;
use guardian_ledger::{Episode, Overdue, Record, Start, Unfinished, Verdict};
use guardian_policy::{Hook, OnFailure, Policy, reason};
use jiff::SignedDuration;

use super::unfinished::{self, Caution};
use super::{bootstrap, hand_over, recreate, reinit, restart};
use crate::cause::{self, Cause, Evidence};
use crate::driver::attempt::{self, HookEnd, HookState};
use crate::driver::change::Change;
use crate::driver::data_origin::{self, DataOrigin};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::target;
use crate::driver::view::{Next, View, later, note, step};
use crate::observed::{Departed, Pod};
use crate::upkeep::roles;

pub(crate) const SCENARIO: Scenario = Scenario {
    advance,
    begin,
    waits_for_connection: true,
    shares_pod: |_, open, new| new.runs_beside(open),
    ..Scenario::of(START)
};

const POST_MORTEM: &str = "postMortem";

/// How long a pod on a new volume may run without a policy before it counts as a member that does not have to join.
const SETTLED_IN: SignedDuration = SignedDuration::from_hours(1);

/// Reasons of a start before which no `preStop` has run.
const WITHOUT_PRE_STOP: &[reason::Start] =
    &[reason::Start::Crash, reason::Start::OOMKilled, reason::Start::NodeLost, reason::Start::NodeRebooted];

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    // A new pod must not come back to the cluster while its member leaves it.
    let leaves = |ordinal| view.ledger.episodes.values().any(|episode| episode.is_leave() && episode.ordinal == Some(ordinal));
    for (ordinal, pod) in view.observed.staying().filter(|(ordinal, _)| !leaves(*ordinal)) {
        all.extend(unfinished::hold(view, ordinal, pod));
        if !open.iter().any(|current| current.ordinal == ordinal) {
            all.extend(answer(view, ordinal, pod));
        }
    }
    all.extend(recreate::holds(view));
    all.extend(scaled_in(view));
    all.extend(disruptions(view));
}

/// Decides whether the latest start of a pod without an episode needs an answer.
fn answer(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Next> {
    let container = view.start_container(pod);
    if let hold @ Some(_) = pod.lacks(container) {
        return hold;
    }
    if !pod.runs(container) || !pod.has_runner(container) && pod.copy_failure(container).is_none() {
        return None;
    }
    let start = view.start(ordinal, pod)?;
    let answered = view.ledger.answered.get(&ordinal);
    let mut again = None;
    match answered {
        Some(answered) if answered.is(&start) => {
            let unfinished = unfinished::left(view, ordinal, pod)?;
            // No pod can join a primary that is silent, and a failover cannot ask a pod in which the hook runs.
            if view.ledger.outage.since.is_some()
                && roles::is_primary_away(view, ordinal)
                && !unfinished::is_edited(view, unfinished)
            {
                return None;
            }
            match unfinished::is_tried_again(view, unfinished) {
                Ok(true) => again = Some(unfinished),
                Ok(false) => return None,
                Err(wait) => return Some(wait),
            }
        }
        Some(answered) if start.is_older_than(answered) => return None,
        // The policy now names another container. The pod itself has not changed. Without a policy, it is unknown which container counts.
        Some(answered) if answered.pod_uid == start.pod_uid && answered.container != start.container => {
            view.policy?;
            let start = Start { unfinished: answered.unfinished.clone(), ..start };
            return Some(note(Change::Answer { ordinal, start: Box::new(start) }, None));
        }
        _ => {}
    }
    let origin = data_origin::of(view, ordinal, pod);
    match &origin {
        DataOrigin::Unseen => return None,
        // What is due waits for a policy.
        _ if view.policy.is_none() && !is_settled_in(view, &origin, &start) => {
            let until = start.started.map(|started| later(started, SETTLED_IN)).filter(|_| origin == DataOrigin::New);
            return until.map(|until| Next::Wait { until });
        }
        DataOrigin::Unknown(why) if data_origin::matters(view) => {
            return Some(view.ask_person(reason::WaitReason::UnknownHistory, bootstrap::adopt(view, why)));
        }
        DataOrigin::New if bootstrap::hook(view).is_some() && !view.ledger.bootstrapped => return None,
        _ => {}
    }
    let found = match again {
        Some(unfinished) => unfinished::cause(view, unfinished),
        None => cause(view, ordinal, pod, Some(&origin))?,
    };
    NewStart { view, ordinal, pod, start, origin, found, again }.next(answered)
}

/// Whether a pod on a new volume has run so long without a policy that it has found its place by other means. A later `join` would overwrite its data.
fn is_settled_in(view: &View<'_>, origin: &DataOrigin, start: &Start) -> bool {
    *origin == DataOrigin::New && start.started.is_some_and(|started| view.now >= later(started, SETTLED_IN))
}

/// Records a scale-in at once, because pods that come back after it are told apart from others.
fn scaled_in(view: &View<'_>) -> Option<Next> {
    let (set, ledger) = (&view.observed.set, view.ledger);
    let (is_due, emptied) = if set.ordinals.is_empty() {
        let latest = ledger.answered.values().map(|start| start.created).max();
        // The clock of the API server may be ahead of this one.
        let after = latest.map(|latest| later(latest, SignedDuration::from_secs(1)).max(view.now));
        (latest.is_some_and(|latest| ledger.emptied.is_none_or(|emptied| latest >= emptied)), after)
    } else {
        (ledger.shutdown.is_none() && ledger.replicas.is_some_and(|seen| seen > set.ordinals.end), None)
    };
    is_due.then(|| note(Change::ScaledIn { emptied, unheard: restart::scaled_in(view) }, None))
}

/// Records at once why pods go, because another controller may see their replacements.
fn disruptions(view: &View<'_>) -> impl Iterator<Item = Next> {
    view.observed.departed.iter().filter_map(|(ordinal, departed)| {
        let disruption = departed.disruption.clone().filter(|_| !view.ledger.updates(&departed.uid))?;
        let answered = view.ledger.answered.get(ordinal).filter(|answered| answered.pod_uid == departed.uid)?;
        (answered.disruption.as_ref() != Some(&disruption))
            .then(|| note(Change::Disrupted { ordinal: *ordinal, disruption }, hand_over::skipped(view, *ordinal, departed)))
    })
}

/// What is recorded of a pod that had to go.
fn disrupted(answered: &Start) -> Option<Departed> {
    let disruption = answered.disruption.clone();
    disruption.is_some().then(|| Departed { uid: answered.pod_uid.clone(), disruption, ..Departed::default() })
}

/// Why the latest start of a pod happened. Without `origin`, only the end of its previous container counts.
pub(crate) fn cause(view: &View<'_>, ordinal: u32, pod: &Pod, origin: Option<&DataOrigin>) -> Option<Cause> {
    let volume = view.observed.volumes.get(&ordinal).map(|volume| &volume.uid);
    let is_other = |answered: &Start| answered.volume.as_ref().zip(volume).is_some_and(|(before, now)| before != now);
    let answered = view.ledger.answered.get(&ordinal);
    let volume_lost = answered.is_some_and(is_other);
    let scaled_out = view.ledger.is_scaled_out(ordinal);
    // What is known of an older pod says nothing about one that begins anew.
    let goes_on =
        !scaled_out && origin.is_some_and(|origin| matches!(origin, DataOrigin::GoesOn | DataOrigin::Joining) || volume_lost);
    let before = answered.and_then(disrupted);
    let departed = view.observed.departed.get(&ordinal).or(before.as_ref()).filter(|_| goes_on);
    let is_update = departed.is_some_and(|departed| view.ledger.updates(&departed.uid));
    let evidence = Evidence {
        pod,
        container: pod.containers.get(view.start_container(pod))?,
        answered: answered.filter(|_| goes_on),
        departed: departed.filter(|_| !is_update),
        updated: is_update || departed.is_some_and(|departed| !departed.revision.is_empty() && departed.revision != pod.revision),
        scaled_out,
        volume_lost,
        emptied: view.ledger.emptied,
    };
    let mut cause = cause::classify(&evidence);
    let has_turns = view.updates().is_some() && view.ledger.open_exchange().is_none();
    if cause.reason == reason::Start::Updated && departed.is_some() && !is_update && has_turns {
        cause.why.push_str(OUT_OF_TURN);
    }
    Some(cause)
}

/// What an open episode needs next, for its hook or for the action after it.
fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    if current.episode.hook == RECREATE {
        let unfinished = current.start.unfinished.clone().map(Box::new);
        return recreate::advance(current, Effect::Recreated, Effect::Start { unfinished });
    }
    // Neither a new pod nor a new copy of the data would change the password, so `onFailure` does not apply.
    if let Some(over) = unfinished::locked_out(current).filter(|_| current.view.policy.is_some()) {
        let unfinished = unfinished::of(current, &over);
        return Some(current.end(over.record, Effect::Start { unfinished }));
    }
    match current.advance()? {
        HookState::Continues(next) => Some(next),
        // What is due waits for a policy.
        HookState::Ended(over)
            if current.view.policy.is_none() && !matches!(over.record.verdict, Verdict::Succeeded | Verdict::Superseded) =>
        {
            None
        }
        HookState::Ended(over) => Some(follow(current, *over)),
    }
}

/// Decides what follows a finished hook.
fn follow(current: &OpenEpisode<'_>, over: HookEnd) -> Next {
    let unfinished = unfinished::of(current, &over);
    let HookEnd { record, unknown } = over;
    if let Some(hook) = current.episode.then.clone().filter(|_| record.verdict != Verdict::Superseded) {
        return current.proceed(&hook, record);
    }
    let hook = current.view.policy.and_then(|policy| policy.run_by_controller(&current.episode.hook));
    // No pod can join a primary that is away, and a failover may need this one. The hook is tried again later.
    let recreates =
        hook.is_some_and(|hook| hook.on_failure == OnFailure::Recreate) && !roles::is_primary_away(current.view, current.ordinal);
    let wipes = hook.is_some_and(|hook| hook.on_failure == OnFailure::Reinit) && current.has_started();
    if wipes && record.verdict == Verdict::Failed && !unknown {
        return reinit::begin(current, record, unfinished);
    }
    // If the hook may have succeeded, that is no reason to recreate the pod.
    if recreates && record.verdict == Verdict::Failed && !unknown {
        return recreate::begin(current, record, unfinished);
    }
    current.end(record, Effect::Start { unfinished })
}

/// A start that needs an answer.
struct NewStart<'a> {
    view: &'a View<'a>,
    ordinal: u32,
    pod: &'a Pod,
    start: Start,
    origin: DataOrigin,
    found: Cause,
    /// What was tried before.
    again: Option<&'a Unfinished>,
}

impl NewStart<'_> {
    fn next(self, answered: Option<&Start>) -> Option<Next> {
        let hooks = self.view.policy.map(|policy| &policy.hooks);
        let is_joining = self.origin == DataOrigin::Joining;
        let joins = is_joining || self.origin != DataOrigin::GoesOn && hooks.is_some_and(|h| h.join.is_some());
        let has_hook = is_joining || self.view.policy.is_some_and(Policy::has_hook_for_first_start);
        if self.origin != DataOrigin::GoesOn && !has_hook && self.start.restarts == 0 {
            let record = self.record(JOIN, Verdict::Noted, self.found.why.clone());
            return Some(self.answer(None, record));
        }
        let unfinished = answered.and_then(|answered| answered.unfinished.as_ref());
        let name = match unfinished {
            Some(unfinished) if is_joining && unfinished.has_wiped() && hooks.is_some_and(|h| h.reinit.is_some()) => REINIT,
            _ if joins => JOIN,
            _ => REJOIN,
        };
        if name == REINIT
            && let Some(why) = reinit::obstacle(self.view, self.ordinal)
        {
            let why =
                format!("pod {} has an incomplete copy of the data, and reinit cannot run yet, because {why}", self.pod.name);
            return Some(Next::hold(reason::WaitReason::HookFailed, why));
        }
        let Some(hook) = hooks.and_then(|hooks| hooks.started_by_controller(name)) else {
            let message = format!("{}; {}", self.found.why, self.view.nothing_to_run(name));
            let record = self.record(name, Verdict::Skipped, message);
            return Some(self.answer(unfinished.filter(|_| is_joining).cloned(), record));
        };
        // Only its readiness can show that this pod is back, as without the guardian.
        if self.pod.copy_failure(self.view.container(hook, self.pod)).is_some() {
            let message = format!("{}; {name} cannot run, because the pod has no runner", self.found.why);
            return Some(self.answer(None, self.record(name, Verdict::Skipped, message)));
        }
        if is_joining && !hook.idempotent && unfinished.is_some_and(|unfinished| unfinished.unknown) {
            let why = format!("it is unknown how far join got in pod {}", self.pod.name);
            return Some(self.view.ask_person(reason::WaitReason::UnknownHistory, bootstrap::adopt(self.view, &why)));
        }
        let cut_short = unfinished::cut_short(answered, self.pod);
        let next = match unfinished::caution(self.view, hook, cut_short) {
            Caution::None => None,
            Caution::Waits(until) => Some(until),
            Caution::GivenUp => {
                let message = format!(
                    "{}; {name} is given up: {cut_short} attempts in a row were interrupted because the container stopped",
                    self.found.why
                );
                let record = self.record(name, Verdict::Failed, message);
                // It would end the application again and again.
                let overdue = Overdue { since: self.view.now, attempts: cut_short, ..Overdue::default() };
                let given_up =
                    unfinished.map(|unfinished| Unfinished { cut_short: 0, overdue: Some(overdue), ..unfinished.clone() });
                return Some(self.answer(given_up, record));
            }
        };
        let lacks = |hook: &Hook| self.pod.lacks(self.view.container(hook, self.pod));
        let post_mortem = hooks.and_then(|h| h.post_mortem.as_ref()).filter(|_| cut_short == 0 && self.again.is_none());
        let post_mortem = post_mortem.filter(|hook| WITHOUT_PRE_STOP.contains(&self.found.reason) && lacks(hook).is_none());
        let then = post_mortem.map(|_| name.to_owned());
        let (name, hook) = post_mortem.map_or((name, hook), |hook| (POST_MORTEM, hook));
        let episode = Episode::about(&self.pod.name, self.ordinal, self.start.clone(), self.view.now).of(START, name);
        let old_ip = answered.and_then(|a| a.ip.clone()).filter(|ip| Some(ip) != self.start.ip.as_ref());
        let episode = episode.because(&self.found.reason, self.found.why.as_str());
        let episode = Episode { then, old_ip, next, cut_short, attempts: self.attempts(), ..episode };
        // A runner never starts anything twice with the same id.
        let again = if self.again.is_some() { format!("-{}", self.view.now.as_second()) } else { String::new() };
        let id = format!("{START}-{}{again}", self.start.short());
        if next.is_some() {
            return Some(step(Step::Open { episode_id: id, episode: Box::new(episode) }));
        }
        let mut about = target::pods(self.view.observed, hook.target.as_ref(), self.ordinal);
        // With `when: ready`, the readiness of the pod triggers another pass.
        let Some(at) = about.find(|pod| self.view.takes(hook, pod)) else { return lacks(hook) };
        Some(attempt::claim(self.view, &id, &episode, hook, at))
    }

    /// The attempts so far. Another revision of the policy has all of its `retries`.
    fn attempts(&self) -> u32 {
        let again = self.again.filter(|unfinished| !unfinished::is_edited(self.view, unfinished));
        again.and_then(|unfinished| unfinished.overdue.as_ref()).map_or(0, |overdue| overdue.attempts)
    }

    fn answer(&self, unfinished: Option<Unfinished>, record: Record) -> Next {
        let start = Start { unfinished, ..self.start.clone() };
        note(Change::Answer { ordinal: self.ordinal, start: Box::new(start) }, Some(record))
    }

    fn record(&self, hook: &str, verdict: Verdict, message: String) -> Record {
        Record::new(hook, &self.found.reason, verdict, message, self.view.now).about(&self.pod.name, &self.pod.uid)
    }
}

#[cfg(test)]
mod tests;
