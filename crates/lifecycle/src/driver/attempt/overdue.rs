//! Hooks that have failed for the last time that `retries` allows, and are still due. They run again until they succeed or nothing needs them any more, with
//! pauses that grow to a few minutes: a key service, a name in DNS or another member may only be late.

use guardian_ledger::{GivenUp, Overdue};
use guardian_policy::Hook;
use jiff::SignedDuration;

use crate::driver::scenario::OpenEpisode;
use crate::driver::view::{MAX_BACKOFF, View, later};

/// The shortest pause, unless the `backoff` of the hook is longer.
const SHORTEST: SignedDuration = SignedDuration::from_secs(5);
/// The longest pause, unless the `backoff` of the hook is longer.
const LONGEST: SignedDuration = SignedDuration::from_mins(5);

/// What is known of a hook after its last attempt in this episode has failed, and `before` that episode. Without `hook`, it is not tried again.
pub(crate) fn after(current: &OpenEpisode<'_>, before: Option<&Overdue>, hook: Option<&Hook>) -> Overdue {
    let (now, episode) = (current.view.now, current.episode);
    let since = before.map_or(episode.opened, |before| before.since);
    let next = hook.map(|hook| later(now, pause(hook, now.duration_since(since), current.ordinal)));
    Overdue { since, attempts: episode.attempts, next, ..Overdue::default() }
}

/// The same for a scenario whose hook may have failed before this episode. `why` says how, and `unknown` whether it is unknown how far it got.
pub(crate) fn gives_up(
    current: &OpenEpisode<'_>,
    before: Option<&GivenUp>,
    hook: Option<&Hook>,
    unknown: bool,
    why: &str,
) -> GivenUp {
    let overdue = after(current, before.and_then(|before| before.overdue.as_ref()), hook);
    // Each change of the text is reported, so it stays that of the first failure.
    let why = before.map_or(why, |before| &before.why).to_owned();
    let revision = current.view.revision();
    GivenUp { revision, unknown: unknown && hook.is_none(), why, overdue: Some(overdue), ..GivenUp::default() }
}

/// The pause before the next attempt, for a hook that has been due for so long: a quarter of that time.
pub(crate) fn pause(hook: &Hook, lasted: SignedDuration, ordinal: u32) -> SignedDuration {
    let shortest = SignedDuration::try_from(hook.backoff).unwrap_or(LONGEST).max(SHORTEST);
    let pause = (lasted / 4).clamp(shortest, LONGEST.max(shortest));
    // Pods that fail together may have got in each other's way, so they do not try again together.
    let spread = pause / 8 * i32::try_from(ordinal % 4).unwrap_or_default();
    (pause + spread).min(SignedDuration::try_from(MAX_BACKOFF).unwrap_or(LONGEST))
}

/// Whether it is time for the next attempt. Without [`Overdue`], an older guardian had given the hook up.
pub(crate) fn is_due(view: &View<'_>, overdue: Option<&Overdue>) -> bool {
    overdue.is_none_or(|overdue| overdue.next.is_some() && view.waits_until(overdue.next).is_none())
}

/// The same for what a scenario has given up.
pub(crate) fn is_tried_again(view: &View<'_>, given_up: &GivenUp) -> bool {
    !given_up.unknown && is_due(view, given_up.overdue.as_ref())
}

/// The attempts that were made before.
pub(crate) fn attempts(given_up: Option<&GivenUp>) -> u32 {
    given_up.and_then(|given_up| given_up.overdue.as_ref()).map_or(0, |overdue| overdue.attempts)
}

/// Adds to a sentence that the hook is tried again, if it is.
pub(crate) fn in_words(given_up: &GivenUp) -> &'static str {
    let is_repeated = given_up.overdue.as_ref().is_some_and(|overdue| overdue.next.is_some());
    if is_repeated { ", which is tried again until it succeeds" } else { "" }
}

#[cfg(test)]
mod tests;
