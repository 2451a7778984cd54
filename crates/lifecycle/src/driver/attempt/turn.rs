//! Hooks that run in one pod of a StatefulSet at a time, because its database takes only one change of its members at a time (`parallel: false`). While a
//! member leaves, no other one joins in any case.

use guardian_ledger::Episode;
use guardian_ledger::names::{JOIN, LEAVE, REINIT, REJOIN};
use guardian_policy::reason;
use jiff::SignedDuration;

use crate::driver::step::Step;
use crate::driver::view::{Next, View, later};

/// How long a pod may wait for its turn before that is reported.
const PATIENCE: SignedDuration = SignedDuration::from_mins(2);

/// Whether the hook waits for its turn. With such a hook, `leave` does so too.
fn takes_turns(view: &View<'_>, name: &str) -> bool {
    let is_alone = |name: &str| view.policy.and_then(|policy| policy.hooks.get(name)).is_some_and(|hook| !hook.parallel);
    if name == LEAVE { [JOIN, REJOIN, REINIT].into_iter().any(is_alone) } else { is_alone(name) }
}

/// The wait for the hook of this episode, as long as another member joins or leaves.
pub(super) fn wait(view: &View<'_>, episode: &Episode) -> Option<Next> {
    let hook = &episode.hook;
    let turns = takes_turns(view, hook);
    let excludes = |other: &str| turns && takes_turns(view, other) || hook == JOIN && other == LEAVE;
    if !view.ledger.runs.values().any(|run| excludes(&run.hook)) {
        return None;
    }
    let since = episode.start.as_ref().and_then(|start| start.started).unwrap_or(episode.opened);
    let until = later(since, PATIENCE);
    if view.now < until {
        return Some(Next::Wait { until });
    }
    // Without the other pod, because each change of the text is reported.
    let why = format!("{hook} of pod {} waits for its turn: another member is joining or leaving", episode.pod);
    Some(Next::hold(reason::WaitReason::HeldBy, why))
}

/// Whether a step of this pass begins with such a hook. Of several, only the first one does: the next pass follows immediately, and decides about the others.
pub(crate) fn is_taken(view: &View<'_>, step: &Step) -> bool {
    matches!(step, Step::Run { run, .. } if takes_turns(view, &run.hook))
}

#[cfg(test)]
mod tests;
