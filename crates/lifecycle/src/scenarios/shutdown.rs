//! Shuts down a whole StatefulSet that is scaled to zero: first its `shutdown` hook runs, then its pods go, the last one first.
//!
//! The webhook keeps the number of replicas and records the request, as for a [scale-in](super::leave). No member leaves the cluster: all keep their
//! places, and the ledger remembers how many there were. If the request is taken back, this ends before the next step.

use guardian_ledger::names::SHUTDOWN;
use guardian_ledger::{Episode, GivenUp, Scope, Shutdown, Start, Verdict};
use guardian_policy::{Hook, Target, reason};

use super::scale_in::{self, LOWER};
use crate::driver::attempt::{self, HookEnd, overdue};
use crate::driver::change::Change;
use crate::driver::effect::Effect;
use crate::driver::scenario::{ASK_AGAIN, OpenEpisode, RunsIn, Scenario};
use crate::driver::target;
use crate::driver::view::{MARGIN, Next, View, later, note};
use crate::observed::{Pod, ScaleIn};

pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, failure, runs_in: RunsIn::Chosen, outlives_pod: true, ..Scenario::of(NAME) };

/// Name of the scenario and of its hook.
const NAME: &str = SHUTDOWN;

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    if open.is_empty() {
        all.extend(next_step(view));
    }
}

/// The request to shut down, unless it is over.
fn asked<'v>(view: &View<'v>) -> Option<&'v ScaleIn> {
    scale_in::asked(view).filter(|asked| asked.is_shutdown())
}

/// Begins with the next step: another pod for the hook, or the next pod that goes.
fn next_step(view: &View<'_>) -> Option<Next> {
    let Some(asked) = asked(view) else { return is_back(view).then(|| note(Change::ShutDown(None), None)) };
    // What has begun to leave ends first.
    if view.ledger.episodes.values().any(Episode::is_leave) {
        return None;
    }
    let Some(shutdown) = scale_in::shutdown(view, asked) else {
        return Some(note(Change::ShutDown(Some(Box::new(remember(view, asked)))), None));
    };
    let hook = view.policy.and_then(|policy| policy.hooks.shutdown.as_ref());
    let before = match hook {
        _ if shutdown.without_hook => None,
        Some(hook) => prepare(view, asked, shutdown, hook),
        None => scale_in::expects_hook(view, asked),
    };
    before.or_else(|| last_one_goes(view)).or_else(|| lowers(view))
}

/// Whether the StatefulSet has been started again, or has all of its pods because the request was taken back. As long as the request is there, what is known
/// about it says that it is over.
fn is_back(view: &View<'_>) -> bool {
    let replicas = view.observed.set.ordinals.len();
    let is_there = |shutdown: &Shutdown| view.observed.scale_in.as_ref().is_some_and(|asked| asked.began == shutdown.asked);
    view.ledger
        .shutdown
        .as_ref()
        .is_some_and(|shutdown| !is_there(shutdown) && replicas > 0 && (shutdown.left == 0 || replicas >= shutdown.replicas))
}

fn remember(view: &View<'_>, asked: &ScaleIn) -> Shutdown {
    let left = view.observed.set.ordinals.len();
    // Not all may be back from an earlier one.
    let before = view.ledger.shutdown.as_ref().map_or(0, |shutdown| shutdown.replicas);
    Shutdown { asked: asked.began, replicas: before.max(left), left, done: [].into(), without_hook: false, ..Shutdown::default() }
}

/// Runs the hook where it has to run and has not succeeded yet. `None` if that is nowhere.
fn prepare(view: &View<'_>, asked: &ScaleIn, shutdown: &Shutdown, hook: &Hook) -> Option<Next> {
    let pods = places(view, hook, shutdown)?;
    let given_up = scale_in::given_up(view, NAME, asked);
    if given_up.is_some_and(|given_up| !overdue::is_tried_again(view, given_up)) {
        return failure(view);
    }
    let able = pods.iter().find_map(|pod| Some((*pod, pod.start(view.container(hook, pod)).filter(|_| view.takes(hook, pod))?)));
    let Some((pod, start)) = able else { return Some(lacks_pod(view, hook, &pods)) };
    let episode = Episode::about(&pod.name, view.observed.ordinal_of(pod)?, start, view.now).of(NAME, NAME);
    let episode = episode.because(&reason::Stop::Shutdown, "the StatefulSet is scaled to zero");
    let episode = Episode { attempts: overdue::attempts(given_up), ..episode };
    Some(attempt::claim(view, &scale_in::id(view, &episode), &episode, hook, pod))
}

/// The pods in which the hook has to run, the most suitable first: all of them, or one. `None` if it has succeeded there.
fn places<'v>(view: &'v View<'_>, hook: &Hook, shutdown: &Shutdown) -> Option<Vec<&'v Pod>> {
    let (observed, is_done) = (view.observed, |pod: &Pod| shutdown.done.contains(&pod.uid));
    let Some(target @ (Target::All | Target::Ordinal(_) | Target::Role(_))) = &hook.target else {
        let mut pods: Vec<&Pod> = observed.staying().map(|(_, pod)| pod).collect();
        pods.sort_by_key(|pod| !pod.serves());
        return shutdown.done.is_empty().then_some(pods);
    };
    if *target != Target::All {
        return shutdown.done.is_empty().then(|| target::pods(observed, Some(target), 0).collect());
    }
    // Where nothing has ever run, there is nothing to do.
    let has_run = |pod: &Pod| pod.start(view.container(hook, pod)).is_some();
    let pods: Vec<&Pod> = observed.staying().map(|(_, pod)| pod).filter(|pod| has_run(pod) && !is_done(pod)).collect();
    (!pods.is_empty()).then(|| pods.into_iter().rev().collect())
}

fn lacks_pod(view: &View<'_>, hook: &Hook, pods: &[&Pod]) -> Next {
    let names: Vec<&str> = pods.iter().map(|pod| pod.name.as_str()).collect();
    let (reason, whom) = match &hook.target {
        Some(Target::Role(role)) if pods.is_empty() => (reason::WaitReason::RoleMissing, format!("no pod has the role {role}")),
        _ if pods.is_empty() => (reason::WaitReason::NoPod, "its pod does not exist".to_owned()),
        _ => (reason::WaitReason::NoPod, format!("nothing can run in {} now", names.join(", "))),
    };
    let why = format!("the shutdown waits for its hook, because {whom}: run {}", ways_on(view));
    Next::hold(reason, why)
}

/// The hold for a hook that has failed for this request.
fn failure(view: &View<'_>) -> Option<Next> {
    let asked = asked(view)?;
    let shutdown = scale_in::shutdown(view, asked).filter(|shutdown| !shutdown.without_hook)?;
    let hook = view.policy?.hooks.shutdown.as_ref()?;
    let (given_up, pods) = (scale_in::given_up(view, NAME, asked)?, places(view, hook, shutdown)?);
    Some(scale_in::hold(view, given_up, explain(view, hook, &pods, given_up)))
}

fn explain(view: &View<'_>, hook: &Hook, pods: &[&Pod], given_up: &GivenUp) -> String {
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    // Without a target, `guardian run` asks for the pod.
    let is_open = matches!(hook.target, None | Some(Target::Itself));
    let pod = pods.first().filter(|_| is_open).map_or(String::new(), |pod| format!(" --pod {}", pod.name));
    format!(
        "the shutdown has stopped, because its hook has not succeeded{}: run `guardian run -n {namespace} {set} \
         shutdown{pod}` to continue, {} ({})",
        overdue::in_words(given_up),
        ways_on(view),
        given_up.why
    )
}

/// What the owner can do while the hook does not succeed.
fn ways_on(view: &View<'_>) -> String {
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    let replicas = view.ledger.shutdown.as_ref().map_or(view.observed.set.ordinals.len(), |shutdown| shutdown.replicas);
    let cancel = view.observed.advice().cancel(replicas, &format!("`guardian start -n {namespace} {set}`"));
    format!("`guardian shutdown -n {namespace} {set} --without-hook` to skip the hook, or {cancel} to cancel the shutdown")
}

/// Waits for the pod that goes, unless it should have stopped by now.
fn last_one_goes(view: &View<'_>) -> Option<Next> {
    // With `OrderedReady`, Kubernetes removes it only once all others are ready, for which the shutdown does not wait.
    let (ordered, end) = (view.observed.set.ordered, view.observed.set.ordinals.end);
    let beyond = view.observed.pods.range(end..).filter(|(_, pod)| pod.terminating() || !ordered);
    let until = |pod: &Pod| pod.deleted.map_or_else(|| later(view.now, ASK_AGAIN), |deleted| later(deleted, MARGIN));
    let until = beyond.map(|(_, pod)| until(pod)).filter(|until| view.now < *until).max()?;
    Some(Next::Wait { until })
}

/// Lets the pod with the highest ordinal go. Whatever is in progress there ends with it.
fn lowers(view: &View<'_>) -> Option<Next> {
    let ordinal = view.observed.set.ordinals.end.checked_sub(1)?;
    let name = view.observed.pod_name(ordinal);
    let pod_uid = view.observed.pods.get(&ordinal).map_or(&name, |pod| &pod.uid).clone();
    let episode = Episode::about(&name, ordinal, Start { pod_uid, ..Start::default() }, view.now).of(NAME, LOWER);
    let episode = episode.because(&reason::Stop::Shutdown, "the StatefulSet is shut down");
    Some(scale_in::open(view, Episode { scope: Scope::Pod(name), ..episode }))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let (view, is_asked) = (current.view, asked(current.view).is_some());
    let ordinals = &view.observed.set.ordinals;
    if current.episode.hook == LOWER && current.ordinal >= ordinals.end {
        return Some(current.close(Verdict::Noted, &format!("scaled to {}", ordinals.len())));
    }
    if !is_asked && current.run().is_none() {
        return Some(current.close(Verdict::Superseded, "the shutdown was cancelled"));
    }
    let skips_hook = view.ledger.shutdown.as_ref().is_some_and(|shutdown| shutdown.without_hook);
    if skips_hook && current.episode.hook != LOWER && current.run().is_none() {
        return Some(current.close(Verdict::Skipped, "the shutdown continues without its hook"));
    }
    if current.episode.hook == LOWER {
        // With OrderedReady, Kubernetes itself lets one pod go after the other, and would wait for one that is not ready if others had to stay.
        let to = if view.observed.set.ordered { 0 } else { ordinals.len().saturating_sub(1) };
        return Some(scale_in::lower(current, to));
    }
    current.then(|over| follow(current, over)).or_else(|| {
        let hook = view.policy?.hooks.shutdown.as_ref().filter(|_| current.run().is_none())?;
        let pods: Vec<&Pod> = view.observed.pods.get(&current.ordinal).into_iter().collect();
        Some(lacks_pod(view, hook, &pods))
    })
}

/// Decides what follows the end of the hook. Whether it has succeeded is recorded with the end of its episode.
fn follow(current: &OpenEpisode<'_>, over: HookEnd) -> Next {
    let HookEnd { mut record, unknown } = over;
    let effect = if record.verdict == Verdict::Failed {
        record.message.push_str("; the shutdown waits for it");
        scale_in::gives_up(current, unknown, &record.message)
    } else {
        Effect::Nothing
    };
    current.end(record, effect)
}

#[cfg(test)]
mod tests;
