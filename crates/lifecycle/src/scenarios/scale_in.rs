//! The request to scale in that the webhook delays, until nothing is left to do about it. [`leave`](super::leave) carries it out if some replicas stay, and
//! [`shutdown`](super::shutdown) if none does.

use guardian_ledger::{Episode, GivenUp, Shutdown, Start};
use guardian_policy::{Hook, reason};
use jiff::SignedDuration;

use crate::driver::attempt::overdue;
use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Decision, Next, View, later, step};
use crate::observed::ScaleIn;

/// Name of the action that lowers the number of replicas, where other episodes name a hook.
pub(super) const LOWER: &str = "scaleIn";

/// How long other watches may be behind that of the requests. Until then, a request is kept although nothing seems to be left to do, and a hook is
/// expected that the policy does not seem to have.
const KEPT: SignedDuration = SignedDuration::from_secs(10);

/// The request, unless it is over.
pub(super) fn asked<'v>(view: &View<'v>) -> Option<&'v ScaleIn> {
    view.observed.scale_in.as_ref().filter(|asked| !is_over(view, asked))
}

/// Whether the request was refused, the StatefulSet has the requested number of replicas, or it has been scaled out since, which the webhook has missed.
fn is_over(view: &View<'_>, asked: &ScaleIn) -> bool {
    let replicas = view.observed.set.ordinals.len();
    asked.refused || replicas <= asked.replicas || asked.from.is_some_and(|from| replicas > from) || is_undone(view, asked)
}

/// Whether the StatefulSet has been scaled out after a part of the request was carried out.
fn is_undone(view: &View<'_>, asked: &ScaleIn) -> bool {
    if asked.is_shutdown() {
        return shutdown(view, asked).is_some_and(|shutdown| view.observed.set.ordinals.len() > shutdown.left);
    }
    // Then there is a new pod in the place of one that has left because of this request.
    let is_back = view.observed.set.ordinals.clone().any(|ordinal| {
        let is_there = |uid: &String| view.observed.pods.get(&ordinal).is_some_and(|pod| pod.uid == *uid);
        view.ledger.former.get(&ordinal).is_some_and(|former| former.at >= asked.began && !is_there(&former.pod_uid))
    });
    is_back && !view.ledger.episodes.values().any(Episode::is_leave)
}

/// What is known about the shutdown of this request.
pub(super) fn shutdown<'v>(view: &View<'v>, asked: &ScaleIn) -> Option<&'v Shutdown> {
    view.ledger.shutdown.as_ref().filter(|shutdown| shutdown.asked == asked.began)
}

/// Lets the Lease of a request be deleted once nothing is left to do.
pub(crate) fn finish(view: &View<'_>, decision: &mut Decision) {
    let Some(asked) = view.observed.scale_in.as_ref().filter(|asked| is_over(view, asked)) else { return };
    match view.waits_until(Some(later(asked.began, KEPT))) {
        Some(until) => decision.look_again(until),
        None => decision.upkeep.scale_in = Some(asked.clone()),
    }
}

/// Until when to wait for the hook of a request, because the webhook has seen one and the watch of policies may be behind.
pub(super) fn expects_hook(view: &View<'_>, asked: &ScaleIn) -> Option<Next> {
    view.waits_until(Some(later(asked.began, KEPT))).map(|until| Next::Wait { until })
}

/// A new id for each try, because a runner never starts anything twice with the same id.
pub(super) fn id(view: &View<'_>, episode: &Episode) -> String {
    let short = episode.start.as_ref().map(Start::short).unwrap_or_default();
    format!("{}-{short}-{}-{}", episode.scenario, episode.ordinal.unwrap_or_default(), view.now.as_millisecond())
}

/// Opens an episode that does not start with a run.
pub(super) fn open(view: &View<'_>, episode: Episode) -> Next {
    step(Step::Open { episode_id: id(view, &episode), episode: Box::new(episode) })
}

/// Requests the next number of replicas, for an episode that is at this.
pub(super) fn lower(current: &OpenEpisode<'_>, to: usize) -> Next {
    let from = current.view.observed.set.ordinals.len();
    current.request(|episode_id, again| Step::Lower { episode_id, from, to, again })
}

/// The hook of the request has failed for the last time that its `retries` allow.
pub(super) fn gives_up(current: &OpenEpisode<'_>, unknown: bool, why: &str) -> Effect {
    let (view, scenario) = (current.view, &current.episode.scenario);
    let before = asked(view).and_then(|asked| given_up(view, scenario, asked));
    // A hook that ends the application would do so again and again.
    let now = view.observed.pods.get(&current.ordinal).and_then(|pod| pod.start(&current.start.container));
    let is_harmless = |hook: &&Hook| !unknown || hook.idempotent && now.is_some_and(|now| now.is(current.start));
    let hook = view.policy.and_then(|policy| policy.hooks.get(scenario)).filter(is_harmless);
    Effect::GivesUp(GivenUp { about: asked(view).map(ScaleIn::id), ..overdue::gives_up(current, before, hook, unknown, why) })
}

/// What is known of the scenario's hook if it has failed for this request. A new request, or another revision of the policy, is a new chance; but not the
/// latter if it is unknown how far the hook got.
pub(super) fn given_up<'v>(view: &View<'v>, scenario: &str, asked: &ScaleIn) -> Option<&'v GivenUp> {
    let is_same = |given_up: &GivenUp| view.policy.is_some_and(|policy| policy.revision == given_up.revision);
    let given_up = view.ledger.given_up.get(scenario)?;
    (given_up.about == Some(asked.id()) && (given_up.unknown || is_same(given_up))).then_some(given_up)
}

/// The hold for a hook that has failed, which is tried again when that is due.
pub(super) fn hold(view: &View<'_>, given_up: &GivenUp, why: String) -> Next {
    let until = view.waits_until(given_up.overdue.as_ref().and_then(|overdue| overdue.next));
    Next::Hold { until, reason: reason::WaitReason::HookFailed, why }
}
