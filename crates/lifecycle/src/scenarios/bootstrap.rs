//! Creates the cluster: the `bootstrap` hook runs in one pod when all pods are there, once in the lifetime of the volumes.
//!
//! After a failure it runs [again](crate::driver::attempt::overdue) in the same pod only if the policy says that this
//! does no harm, by `retries` or `idempotent`. Otherwise it waits for another revision of the policy, and after an unknown
//! outcome for a person who checks the data (`guardian adopt`).

use guardian_ledger::{Episode, GivenUp, Scope, Verdict};
use guardian_policy::{Hook, reason};

use crate::driver::attempt::{self, HookEnd, overdue};
use crate::driver::data_origin::{self, DataOrigin};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, RunsIn, Scenario};
use crate::driver::target;
use crate::driver::view::{Next, View};
use crate::observed::Pod;

pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, failure, runs_in: RunsIn::Chosen, waits_for_connection: true, ..Scenario::of(NAME) };

const NAME: &str = "bootstrap";

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    if open.is_empty() {
        all.extend(create(view));
    }
}

/// What is known of earlier attempts with the present revision of the policy.
fn given_up<'v>(view: &View<'v>) -> Option<&'v GivenUp> {
    let given_up = view.ledger.given_up.get(NAME)?;
    (given_up.unknown || given_up.revision == view.revision()).then_some(given_up)
}

fn failure(view: &View<'_>) -> Option<Next> {
    let given_up = given_up(view).filter(|_| !view.ledger.bootstrapped)?;
    Some(view.ask_person(reason::WaitReason::BootstrapFailed, explain(view, given_up)))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let view = current.view;
    // Containers often crash until there is a cluster, so the next attempt runs in the restarted container.
    let pod = current.pod().filter(|_| current.run().is_none());
    let start = pod.and_then(|pod| view.start(current.ordinal, pod)).unwrap_or_else(|| current.start.clone());
    let episode = Episode { start: Some(start.clone()), ..current.episode.clone() };
    let current = OpenEpisode { episode: &episode, start: &start, ..*current };
    current.then(|over| close(&current, over))
}

fn create(view: &View<'_>) -> Option<Next> {
    let hook = hook(view)?;
    if view.ledger.bootstrapped {
        return None;
    }
    let observed = view.observed;
    let hold = |reason, why| Some(view.ask_person(reason, why));
    for (ordinal, pod) in observed.staying() {
        match data_origin::of(view, ordinal, pod) {
            DataOrigin::New => {}
            // There is a cluster. The ledger learns it when the start of this pod is answered.
            DataOrigin::GoesOn | DataOrigin::Joining | DataOrigin::Unseen => return None,
            DataOrigin::Unknown(why) => return hold(reason::WaitReason::UnknownHistory, adopt(view, &why)),
        }
    }
    let given_up = given_up(view);
    if given_up.is_some_and(|given_up| given_up.overdue.is_none() || !overdue::is_tried_again(view, given_up)) {
        return failure(view);
    }
    if let hold @ Some(_) = observed.staying().find_map(|(_, pod)| pod.lacks(view.container(hook, pod))) {
        return hold;
    }
    let all = observed.set.ordinals.clone().map(|ordinal| observed.pods.get(&ordinal).filter(|pod| view.takes(hook, pod)));
    let all: Option<Vec<&Pod>> = all.collect();
    let first = observed.set.ordinals.clone().next().filter(|_| all.is_some())?;
    // A second pod would create a second cluster.
    let before = given_up.and_then(|given_up| given_up.about.as_ref());
    let is_same = |pod: &&Pod| before.is_none_or(|before| pod.name == *before);
    let Some(pod) = target::pods(observed, hook.target.as_ref(), first).find(is_same) else {
        let why =
            "no cluster is created, and no pod joins, because the target of bootstrap names a pod that does not exist".to_owned();
        return Some(Next::hold(reason::WaitReason::NoPod, why));
    };
    let ordinal = observed.ordinal_of(pod)?;
    let start = view.start(ordinal, pod)?;
    let why = format!("all {} pods of the new StatefulSet have started", observed.set.ordinals.len());
    let episode = Episode::about(&pod.name, ordinal, start.clone(), view.now).of(NAME, NAME);
    let episode = episode.because(&reason::Start::FirstStart, why);
    let episode = Episode { scope: Scope::Set, attempts: overdue::attempts(given_up), ..episode };
    // The same start may have several episodes, one per revision of the policy. The time distinguishes them.
    let id = format!("{NAME}-{}-{}", start.short(), view.now.as_second());
    Some(attempt::claim(view, &id, &episode, hook, pod))
}

fn close(current: &OpenEpisode<'_>, over: HookEnd) -> Next {
    let effect = match over.record.verdict {
        Verdict::Succeeded => Effect::Bootstrap,
        verdict => Effect::GivesUp(gives_up(current, &over, verdict == Verdict::Superseded)),
    };
    current.end(over.record, effect)
}

/// What remains after a failure. If the pod was replaced, it may have created half a cluster.
fn gives_up(current: &OpenEpisode<'_>, over: &HookEnd, is_replaced: bool) -> GivenUp {
    let (view, before) = (current.view, given_up(current.view));
    let is_harmless =
        |hook: &&Hook| !is_replaced && if over.unknown { hook.idempotent } else { hook.idempotent || hook.retries > 0 };
    let again = hook(view).filter(is_harmless);
    let given_up = overdue::gives_up(current, before, again, is_replaced || over.unknown, &over.record.message);
    GivenUp { about: again.map(|_| current.episode.pod.clone()), ..given_up }
}

fn explain(view: &View<'_>, given_up: &GivenUp) -> String {
    if given_up.unknown {
        return adopt(view, &format!("it is unknown how far bootstrap got ({})", given_up.why));
    }
    format!("{}{}; fix the policy: bootstrap runs again with its next revision", given_up.why, overdue::in_words(given_up))
}

/// A message that asks a person to check the data.
pub(crate) fn adopt(view: &View<'_>, why: &str) -> String {
    let (namespace, set) = (&view.observed.namespace, &view.observed.set.name);
    format!("{why}: check the data, then run `guardian adopt -n {namespace} {set} --bootstrapped` or `--new`")
}

/// The `bootstrap` hook, if the policy has one. Then no pod joins before it has succeeded.
pub(super) fn hook<'v>(view: &'v View<'_>) -> Option<&'v Hook> {
    view.policy?.hooks.bootstrap.as_ref()
}

#[cfg(test)]
mod tests;
