//! Removes the old pod, unless that has become unnecessary. Then `afterUpdate` switches on again what `beforeUpdate` has switched off there.

use guardian_ledger::{Episode, Record, Unfinished, Verdict};
use guardian_policy::HAND_OVER;

use super::health::{lapse, recovers, works};
use super::order::{self, first};
use super::prepare::{AFTER, LEFT};
use super::waits::{for_budget, stops, withheld};
use super::{at_once, by_kubernetes, group};
use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later, step};
use crate::observed::Pod;
use crate::scenarios::{hand_over, recreate};

pub(super) fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let (view, ordinal) = (current.view, current.ordinal);
    if view.policy.is_some() && view.updates().is_none() && !is_prepared(current) {
        return by_kubernetes::advance(current);
    }
    let Some(pod) = current.pod() else {
        return Some(current.proceed(AFTER, current.record(None, Verdict::Noted, "the old pod is gone")));
    };
    if view.policy.is_none() || !recreate::is_idle(current) {
        return recreate::advance(current, Effect::Nothing, Effect::Nothing);
    }
    if let Some(why) = needless(current, pod) {
        return Some(stays(current, &why));
    }
    if at_once::is(view, ordinal, pod) {
        return Some(recreate::evict(current, pod, true));
    }
    if let Some(until) = lapse(view, pod) {
        return Some(Next::Wait { until });
    }
    if recovers(view, pod).is_some() {
        return Some(stays(current, "the pod runs again, and may recover"));
    }
    // No PodDisruptionBudget covers a whole group, and a drain may have taken one of its pods since this replacement began.
    if let Some(missing) = group::missing(view).filter(|_| works(view, ordinal, pod)) {
        return Some(stays(current, &format!("the update waits for {missing}")));
    }
    match for_budget(view, (ordinal, pod)).filter(|_| pod.ready) {
        Some(Next::Hold { why, .. }) => return Some(stays(current, &why)),
        Some(waits) => return Some(waits),
        None => {}
    }
    // With its role, so that a lower setting reaches the others through the primary.
    if view.updates().is_some_and(|settings| order::is_first(view, settings, ordinal, pod)) {
        return Some(recreate::evict(current, pod, true));
    }
    hands_over(current, pod).or_else(|| recreate::advance(current, Effect::Nothing, Effect::Nothing))
}

/// Whether `beforeUpdate` has run in the pod, and `afterUpdate` has to follow.
fn is_prepared(current: &OpenEpisode<'_>) -> bool {
    current.start.unfinished.is_some()
}

/// Goes on with this hook or action. As long as the pod stays, `afterUpdate` is due in it; `stops` says why the update does not go on after that.
pub(super) fn prepared(current: &OpenEpisode<'_>, hook: &str, record: Record, stops: String) -> Next {
    let has_hook = current.view.policy.is_some_and(|policy| policy.hooks.after_update.is_some());
    let due = Unfinished { hook: AFTER.to_owned(), reason: stops, ..Unfinished::default() };
    let unfinished = has_hook.then(|| Box::new(due));
    step(Step::Proceed { episode_id: current.id.to_owned(), hook: hook.to_owned(), unfinished, record })
}

/// Leaves the pod as it is.
pub(super) fn stays(current: &OpenEpisode<'_>, why: &str) -> Next {
    let record = current.record(None, Verdict::Superseded, why);
    let is_prepared = is_prepared(current) || current.episode.attempts > 0;
    if is_prepared { prepared(current, AFTER, record, String::new()) } else { current.end(record, Effect::Nothing) }
}

/// Why the pod is not replaced after all, or not now.
pub(super) fn needless(current: &OpenEpisode<'_>, pod: &Pod) -> Option<String> {
    let (view, ordinal) = (current.view, current.ordinal);
    let Some(settings) = view.updates() else { return Some(LEFT.to_owned()) };
    if !view.is_due(ordinal, pod) {
        return Some("the template has changed, and the pod already matches it".to_owned());
    }
    if at_once::is(view, ordinal, pod) {
        return None;
    }
    let broken = |(ordinal, other): &(u32, &Pod)| other.uid != pod.uid && !works(view, *ordinal, other);
    if let Some((_, other)) = first(view, settings).filter(|first| works(view, ordinal, pod) && broken(first)) {
        return Some(format!("pod {} does not work, so it comes first", other.name));
    }
    // What `beforeUpdate` has prepared goes on when the window closes, or it might never get further.
    let is_held = if is_prepared(current) || current.episode.attempts > 0 {
        view.ledger.update.as_ref().is_some_and(|said| said.paused)
    } else {
        withheld(view, settings, !works(view, ordinal, pod)).is_some()
    };
    is_held.then(|| "the update has been held up before the pod was evicted".to_owned())
}

/// Has the pod hand over its role, and waits for that. The eviction comes only afterwards, because the API server goes on without a webhook
/// that answers late. A drain continues without a hand-over in the end, but an update has time, so it stops.
fn hands_over(current: &OpenEpisode<'_>, pod: &Pod) -> Option<Next> {
    let view: &View<'_> = current.view;
    if let Some(until) = hand_over::runs_until(view, pod) {
        return Some(Next::Wait { until });
    }
    if !pod.serves() || !hand_over::has_role(view, pod) || view.observed.set.ordinals.len() < 2 {
        return None;
    }
    let Some(began) = current.episode.hand_over.filter(|began| !view.is_far_ahead(*began)) else {
        let episode = Box::new(Episode { hand_over: Some(view.now), ..current.episode.clone() });
        return Some(step(Step::Open { episode_id: current.id.to_owned(), episode }));
    };
    if let Some(until) = view.waits_until(Some(later(began, HAND_OVER))) {
        return Some(Next::Wait { until });
    }
    let why = format!("pod {} could not complete its switchover", pod.name);
    let record = current.record(None, Verdict::Failed, &format!("{why}; the update stops here"));
    if is_prepared(current) {
        return Some(prepared(current, AFTER, record, why));
    }
    Some(current.end(record, stops(view, why, false, true)))
}

#[cfg(test)]
mod tests;
