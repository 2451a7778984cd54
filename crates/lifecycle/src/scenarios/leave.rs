//! Lets members leave their cluster before a scale-in removes their pods.
//!
//! The webhook keeps the number of replicas and records the requested one as a [`ScaleIn`]. The `leave` hook runs for the highest ordinal, and once it
//! has succeeded, the number is lowered by one, until it is the requested one. A hook that fails is tried
//! [again](crate::driver::attempt::overdue). If the request is taken back, no other member leaves; the pod of one that
//! has left by then is recreated, so that it joins again.
//!
//! A pod that a scale-in has removed all the same, for example while the webhook was down, leaves afterwards: the hook runs in another pod. So does
//! `afterLeave`, for what can be done only once the pod is gone.

use guardian_ledger::names::{AFTER_LEAVE, LEAVE, RECREATE};
use guardian_ledger::{Episode, GivenUp, Record, Scope, Start, Verdict};
use guardian_policy::{Hook, Quorum, Target, reason};
use jiff::SignedDuration;

use super::recreate;
use super::scale_in::{self, LOWER};
use crate::driver::attempt::{self, HookEnd, HookState, overdue};
use crate::driver::effect::Effect;
use crate::driver::scenario::{ASK_AGAIN, OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, step};
use crate::observed::{Pod, ScaleIn};

pub(crate) const SCENARIO: Scenario = Scenario { advance, begin, failure, outlives_pod: true, ..Scenario::of(NAME) };

/// Name of the scenario and of its hook.
const NAME: &str = LEAVE;

/// What to do about a member whose pod is gone.
const BY_HAND: &str = "remove the member from the cluster with the application's own tools";
/// How long the hook is tried again about a pod that is gone: by then, the member may have been removed by hand.
const GIVEN_UP_AFTER: SignedDuration = SignedDuration::from_hours(24);

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    all.extend(removed(view, open));
    if open.is_empty() {
        all.extend(next_member(view));
    }
}

/// The hold for a member whose hook has failed for the present request.
fn failure(view: &View<'_>) -> Option<Next> {
    let given_up = scale_in::given_up(view, NAME, asked(view)?)?;
    Some(scale_in::hold(view, given_up, explain(view, view.observed.set.ordinals.end.checked_sub(1)?, given_up)))
}

fn hook<'v>(view: &View<'v>) -> Option<&'v Hook> {
    view.policy?.hooks.leave.as_ref()
}

/// The hook that an episode is at: `leave` or `afterLeave`.
fn hook_of<'v>(current: &OpenEpisode<'v>) -> Option<&'v Hook> {
    current.view.policy?.hooks.get(&current.episode.hook)
}

/// The request to scale in, unless it is over, or a shutdown, at which all remain members.
fn asked<'v>(view: &View<'v>) -> Option<&'v ScaleIn> {
    scale_in::asked(view).filter(|asked| !asked.is_shutdown())
}

/// Whether the request removes the pod with this ordinal next.
fn is_next(view: &View<'_>, ordinal: u32) -> bool {
    let ordinals = &view.observed.set.ordinals;
    ordinal.checked_add(1) == Some(ordinals.end) && asked(view).is_some_and(|asked| ordinals.len() > asked.replicas)
}

/// Begins with the next member that has to leave.
fn next_member(view: &View<'_>) -> Option<Next> {
    let (asked, ledger) = (asked(view)?, view.ledger);
    let ordinal = view.observed.set.ordinals.end.checked_sub(1)?;
    if let Some(why) = needs_all(view) {
        return Some(Next::hold(reason::WaitReason::Quorum, why));
    }
    let pod = view.observed.pods.get(&ordinal);
    let volume = view.observed.volumes.get(&ordinal).map(|volume| volume.uid.as_str());
    let (started, answered) = (pod.and_then(|pod| view.start(ordinal, pod)), ledger.answered.get(&ordinal));
    let is_joining =
        started.is_none() && answered.is_none_or(|answered| answered.volume.as_deref() != volume) && adds_members(view);
    let is_member = (started.is_some() || answered.is_some()) && !ledger.has_left(ordinal, volume) && !is_joining;
    let start = started.or_else(|| pod.map(|pod| in_init(pod, volume))).or_else(|| answered.cloned());
    let name = view.observed.pod_name(ordinal);
    let replicas = view.observed.set.ordinals.len();
    let why = format!("the StatefulSet is scaled in from {replicas} to {} replicas", asked.replicas);
    let episode = |hook: &str, start| {
        Episode::about(&name, ordinal, start, view.now).of(NAME, hook).because(&reason::Stop::ScaleIn, why.as_str())
    };
    if hook(view).is_none()
        && let wait @ Some(_) = scale_in::expects_hook(view, asked)
    {
        return wait;
    }
    let (hook, start) = match (hook(view), start) {
        (Some(hook), Some(start)) if is_member => (hook, start),
        // Without a hook, or if the pod is no member, nothing has to happen before it goes.
        (_, start) => {
            let no_start = || Start { pod_uid: name.clone(), ..Start::default() };
            return Some(scale_in::open(view, episode(LOWER, start.unwrap_or_else(no_start))));
        }
    };
    let given_up = scale_in::given_up(view, NAME, asked);
    if given_up.is_some_and(|given_up| !overdue::is_tried_again(view, given_up)) {
        return failure(view);
    }
    let episode = Episode { attempts: overdue::attempts(given_up), ..episode(NAME, start) };
    Some(run(view, &scale_in::id(view, &episode), &episode, hook))
}

/// Stands for the start of a pod whose application has not started yet, so that it has no container.
fn in_init(pod: &Pod, volume: Option<&str>) -> Start {
    Start { pod_uid: pod.uid.clone(), created: pod.created, volume: volume.map(str::to_owned), ..Start::default() }
}

/// Runs the hook about a pod that is still there, or says what has to happen first.
fn run(view: &View<'_>, id: &str, episode: &Episode, hook: &Hook) -> Next {
    let ordinal = episode.ordinal.unwrap_or_default();
    if let Some(wait) = earlier_stops(view, ordinal) {
        return wait;
    }
    let why = match (lacks_quorum(view, ordinal), place(view, hook, ordinal)) {
        (None, Some(at)) => return attempt::claim(view, id, episode, hook, at),
        (Some(why), _) => why,
        (None, None) => {
            format!("pod {} cannot leave before it is removed, because no pod can run the leave hook now", episode.pod)
        }
    };
    Next::hold(reason::WaitReason::Quorum, why)
}

/// The wait for the pod that has left before this one. As long as it runs, the application may choose it as the one that takes over, and it stops with all that
/// it has acknowledged.
fn earlier_stops(view: &View<'_>, ordinal: u32) -> Option<Next> {
    let (other, earlier) = view.observed.pods.iter().find(|(other, _)| **other >= view.observed.set.ordinals.end)?;
    let left = || view.ledger.former.get(other).map(|former| former.at);
    if let Some(until) = view.waits_until(earlier.deleted.or_else(left).map(|at| later(at, ASK_AGAIN))) {
        return Some(Next::Wait { until });
    }
    let why = format!(
        "pod {}-{ordinal} does not leave yet: pod {}, which has left before, should have stopped by now, and is still there",
        view.observed.set.name, earlier.name
    );
    Some(Next::hold(reason::WaitReason::Quorum, why))
}

/// Pods that a scale-in has removed before they could leave. This is seen once: with the next write, the ledger knows the new number of replicas.
fn removed(view: &View<'_>, open: &[OpenEpisode<'_>]) -> Vec<Next> {
    let (ordinals, ledger) = (&view.observed.set.ordinals, view.ledger);
    let is_seen = hook(view).is_some() && !ordinals.is_empty() && ledger.shutdown.is_none();
    let Some(seen) = ledger.replicas.filter(|_| is_seen) else { return Vec::new() };
    let missed = (ordinals.end..seen).filter_map(|ordinal| {
        let start = ledger.answered.get(&ordinal)?;
        // What was shut down with all others keeps its place.
        let is_shut_down = ledger.emptied.is_some_and(|emptied| start.created < emptied);
        let has_left = ledger.has_left(ordinal, start.volume.as_deref());
        let is_open = open.iter().any(|current| current.ordinal == ordinal);
        let name = view.observed.pod_name(ordinal);
        let why = format!("the StatefulSet was scaled in to {} replicas before the pod could leave", ordinals.len());
        let episode = Episode::about(&name, ordinal, start.clone(), view.now).of(NAME, NAME);
        let episode = episode.because(&reason::Stop::ScaleIn, why);
        // The pod itself may still be held by what was in progress.
        let episode = Episode { scope: Scope::Pod(name), old_ip: start.ip.clone(), ..episode };
        (!is_shut_down && !has_left && !is_open).then(|| scale_in::open(view, episode))
    });
    missed.collect()
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    // One member after the other, the highest ordinal first.
    if SCENARIO.open(current.view).any(|other| other.ordinal > current.ordinal) {
        return None;
    }
    match current.episode.hook.as_str() {
        LOWER => Some(lower(current)),
        RECREATE => recreate::advance(current, Effect::Nothing, Effect::Nothing),
        _ => match current.run() {
            None => Some(attempt_next(current)),
            Some((run_id, run)) => match current.settle(run_id, run)? {
                HookState::Continues(next) => Some(next),
                HookState::Ended(over) => Some(follow(current, *over)),
            },
        },
    }
}

/// Starts the next attempt, unless the request was taken back.
fn attempt_next(current: &OpenEpisode<'_>) -> Next {
    let (view, ordinal) = (current.view, current.ordinal);
    let Some(hook) = hook_of(current) else {
        return current.close(Verdict::Skipped, &view.nothing_to_run(&current.episode.hook));
    };
    if ordinal >= view.observed.set.ordinals.end {
        return afterwards(current, hook);
    }
    if current.episode.hook == AFTER_LEAVE {
        return current.close(Verdict::Superseded, "the StatefulSet was scaled out again, so the member comes back");
    }
    if !is_next(view, ordinal) {
        return current.close(Verdict::Superseded, "the scale-in was cancelled before the member left");
    }
    // Its fence waits for the end of what is in progress there.
    if current.is_lost() && place(view, hook, ordinal).is_none() {
        return current.close(Verdict::Superseded, attempt::LOST);
    }
    match view.waits_until(current.episode.next) {
        Some(until) => Next::Wait { until },
        None => run(view, current.id, current.episode, hook),
    }
}

/// Runs the hook about a pod that was removed, once it is gone.
fn afterwards(current: &OpenEpisode<'_>, hook: &Hook) -> Next {
    let (view, Episode { hook: name, pod, .. }) = (current.view, current.episode);
    if let Some(until) = view.waits_until(current.episode.next).or_else(|| current.pod().map(|_| later(view.now, ASK_AGAIN))) {
        let why = format!("pod {pod} was removed, and {name} is retried for its member until it succeeds: {BY_HAND}");
        let has_failed = current.episode.attempts > hook.retries;
        return if has_failed {
            Next::Hold { until: Some(until), reason: reason::WaitReason::HookFailed, why }
        } else {
            Next::Wait { until }
        };
    }
    if name == NAME && !speaks_of_others(hook) {
        return current.close(Verdict::Failed, &format!("the hook runs only in the pod itself, which is gone: {BY_HAND}"));
    }
    match view.peer(hook, current.ordinal) {
        Some(at) => attempt::claim(view, current.id, current.episode, hook, at),
        None => {
            let why = format!("pod {pod} has been removed, and no other pod is ready to run the {name} hook for it");
            Next::hold(reason::WaitReason::Quorum, why)
        }
    }
}

/// The pod in which the hook runs: the one that leaves, or where `target` says. A command that says whom it is about can also run in another pod if the
/// one that leaves does not run.
fn place<'v>(view: &'v View<'_>, hook: &Hook, ordinal: u32) -> Option<&'v Pod> {
    let own = || view.observed.pods.get(&ordinal).filter(|pod| view.takes(hook, pod));
    match hook.target {
        None | Some(Target::Itself) => own().or_else(|| view.peer(hook, ordinal).filter(|_| speaks_of_others(hook))),
        Some(_) => view.peer(hook, ordinal).or_else(own),
    }
}

/// Whether the hook can remove another member than the one in whose pod it runs.
fn speaks_of_others(hook: &Hook) -> bool {
    !matches!(hook.target, None | Some(Target::Itself)) || hook.mentions(&["GUARDIAN_ABOUT"])
}

/// Why no other member may leave: the policy has been changed since the request, and requires all that are there.
fn needs_all(view: &View<'_>) -> Option<String> {
    let (policy, replicas) = (view.policy?, view.observed.set.ordinals.len());
    let min = usize::try_from(policy.protect.min_replicas?).ok().filter(|min| replicas <= *min)?;
    let set = &view.observed.set.name;
    Some(format!("StatefulSet {set} stays at {replicas} replicas, because policy {} requires at least {min}", policy.name))
}

/// Why a member must not leave now: of those that stay, too few are ready.
fn lacks_quorum(view: &View<'_>, ordinal: u32) -> Option<String> {
    let policy = view.policy?;
    let stays = |(other, pod): &(u32, &Pod)| *other != ordinal && pod.serves() && !view.flaps(pod);
    let ready = view.observed.staying().filter(stays).count() + view.unguarded().len();
    let others = view.observed.set.ordinals.len().saturating_sub(1);
    let asked = policy.protect.quorum.unwrap_or(Quorum::Majority).of(u64::try_from(others).unwrap_or(u64::MAX));
    let needed = usize::try_from(asked).unwrap_or(usize::MAX).min(others);
    (ready < needed).then(|| {
        let set = &view.observed.set.name;
        format!(
            "pod {set}-{ordinal} does not leave yet: of the {others} pods that stay, {ready} are ready, and {needed} have to be"
        )
    })
}

/// Decides what follows the end of the hook.
fn follow(current: &OpenEpisode<'_>, over: HookEnd) -> Next {
    let (view, HookEnd { mut record, unknown }) = (current.view, over);
    let is_removed = current.ordinal >= view.observed.set.ordinals.end;
    let effect = match record.verdict {
        _ if current.episode.hook == AFTER_LEAVE && !(is_removed && record.verdict == Verdict::Failed) => Effect::Nothing,
        Verdict::Succeeded if !is_removed => return current.proceed(LOWER, record),
        Verdict::Succeeded => return has_left(current, record),
        Verdict::Failed if is_removed => {
            let lasted = view.now.duration_since(current.episode.opened);
            if let (Some(hook), Some((run_id, _))) = (hook_of(current).filter(|hook| !unknown || hook.idempotent), current.run())
                && lasted < GIVEN_UP_AFTER
            {
                let next = later(view.now, overdue::pause(hook, lasted, current.ordinal));
                return step(Step::Retry { run_id: run_id.to_owned(), unknown, next, record });
            }
            record.message.push_str("; ");
            record.message.push_str(BY_HAND);
            Effect::Nothing
        }
        Verdict::Failed => {
            record.message.push_str("; the scale-in waits for it");
            scale_in::gives_up(current, unknown, &record.message)
        }
        _ => Effect::Nothing,
    };
    current.end(record, effect)
}

/// The member has left, and its pod goes or is gone.
fn has_left(current: &OpenEpisode<'_>, record: Record) -> Next {
    match current.view.policy.and_then(|policy| policy.hooks.after_leave.as_ref()) {
        Some(_) => current.proceed(AFTER_LEAVE, record),
        None => current.end(record, Effect::Nothing),
    }
}

fn explain(view: &View<'_>, ordinal: u32, given_up: &GivenUp) -> String {
    let (namespace, set, replicas) = (&view.observed.namespace, &view.observed.set.name, view.observed.set.ordinals.len());
    format!(
        "the scale-in has stopped at {replicas} replicas, because pod {set}-{ordinal} has not left{}: run `guardian run -n \
         {namespace} {set} leave --pod {set}-{ordinal}` to continue, or {} to cancel the scale-in ({})",
        overdue::in_words(given_up),
        view.observed.advice().cancel(replicas, &format!("`kubectl scale -n {namespace} sts {set} --replicas {replicas}`")),
        given_up.why
    )
}

/// Lowers the number of replicas, now that the member has left.
fn lower(current: &OpenEpisode<'_>) -> Next {
    let (view, ordinal) = (current.view, current.ordinal);
    let replicas = view.observed.set.ordinals.len();
    if ordinal >= view.observed.set.ordinals.end {
        // Kubernetes may remove the pod only once all others are ready. If the StatefulSet is scaled out before that, it is recreated, see below.
        let shuts_down = scale_in::asked(view).is_some_and(ScaleIn::is_shutdown);
        if !shuts_down && current.pod().is_some_and(|pod| !pod.terminating()) {
            let next = view.observed.set.ordinals.end.checked_sub(1).filter(|_| asked(view).is_some());
            let wait = next.and_then(|next| earlier_stops(view, next));
            return wait.unwrap_or_else(|| Next::Wait { until: later(view.now, ASK_AGAIN) });
        }
        let message = format!("scaled in to {replicas}");
        if !shuts_down && is_former(current) {
            return has_left(current, current.record(None, Verdict::Noted, &message));
        }
        if shuts_down || !may_have_joined(current) {
            return current.close(Verdict::Noted, &message);
        }
        let record = current.record(None, Verdict::Noted, &format!("{message}; its init may have added the pod to the cluster"));
        return current.proceed(NAME, record);
    }
    if is_next(view, ordinal) {
        return scale_in::lower(current, replicas.saturating_sub(1));
    }
    if scale_in::asked(view).is_some_and(ScaleIn::is_shutdown) {
        return current.close(Verdict::Superseded, "the StatefulSet is shut down, so the pod stops together with the others");
    }
    if !is_former(current) {
        return current.close(Verdict::Superseded, "the scale-in was cancelled");
    }
    let record = current.record(
        None,
        Verdict::Superseded,
        "the scale-in was cancelled after the member had left: its pod is recreated, so that it joins again",
    );
    current.proceed(RECREATE, record)
}

/// Whether `init` may make members of its pods, and the hook can undo that from another pod, once nothing runs in that one any more.
fn adds_members(view: &View<'_>) -> bool {
    view.policy.is_some_and(|policy| policy.hooks.init.is_some()) && hook(view).is_some_and(speaks_of_others)
}

/// Whether `leave` has succeeded about the pod of the episode.
fn is_former(current: &OpenEpisode<'_>) -> bool {
    current.view.ledger.former.get(&current.ordinal).is_some_and(|former| former.pod_uid == current.start.pod_uid)
}

/// Whether the pod was removed before its application started, and has not left.
fn may_have_joined(current: &OpenEpisode<'_>) -> bool {
    let start = current.start;
    start.container_id.is_empty() && start.pod_uid != current.episode.pod && !is_former(current) && adds_members(current.view)
}

#[cfg(test)]
mod tests;
