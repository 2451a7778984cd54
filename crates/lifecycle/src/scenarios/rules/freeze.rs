//! The action `freeze` of a rule: the pod's data stands still until the rule has ended, or for as long as the hook allows.

use guardian_hook::protocol::RunResult;
use guardian_ledger::names::FREEZE;
use guardian_ledger::{State, TriggeredRule, Verdict};

use super::super::snapshot::ATTEMPTS;
use super::key::{NAME, rule_of};
use crate::driver::attempt::{HookState, in_words};
use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Next, step};
use crate::observed::RunEnd;

/// Whether this run is the freeze of a rule that has ended, or of a pod whose role is to be handed over meanwhile, for which it has to write.
#[must_use]
pub fn thaws(state: &State, run_id: &str) -> bool {
    let Some((id, episode)) = state.runs.get(run_id).and_then(|run| state.episodes.get_key_value(&run.episode)) else {
        return false;
    };
    let is_needed = || state.episodes.iter().any(|(other, open)| other != id && open.scope == episode.scope);
    let is_over = || rule_of(state, id).is_none_or(|(_, triggered)| triggered.over.is_some());
    episode.scenario == NAME && episode.hook == FREEZE && (is_over() || is_needed())
}

pub(super) fn advance(current: &OpenEpisode<'_>, rule: Option<&TriggeredRule>, acted: Effect) -> Option<Next> {
    let (run, is_over) = (current.run(), rule.is_none_or(|triggered| triggered.over.is_some()));
    let end = run.and_then(|(run_id, _)| current.view.observed.ends.get(run_id));
    let record = match (run, end) {
        (None, _) if is_over => current.record(None, Verdict::Superseded, "the rule has ended before anything was frozen"),
        (Some((run_id, claimed)), Some(RunEnd::Outcome(outcome))) if ends_by_itself(&outcome.result) => {
            let words = in_words(FREEZE, outcome);
            match outcome.result {
                RunResult::Released => current.record(run, Verdict::Succeeded, &words),
                RunResult::Interrupted if !is_over && claimed.attempt < ATTEMPTS => {
                    let record = current.record(run, Verdict::Retrying, &words);
                    return Some(step(Step::Retry { run_id: run_id.to_owned(), unknown: true, next: current.view.now, record }));
                }
                _ => current.record(run, Verdict::Failed, &words),
            }
        }
        _ => match current.advance()? {
            HookState::Continues(next) => return Some(next),
            HookState::Ended(over) => over.record,
        },
    };
    // Only a rule that goes on has taken an action.
    let effect = if is_over { Effect::Nothing } else { acted };
    Some(current.end(record, effect))
}

/// Whether a freeze has not failed, but is let go, cut off, or as long as its hook allows. Retries of the policy would make it longer.
fn ends_by_itself(result: &RunResult) -> bool {
    matches!(result, RunResult::Released | RunResult::Interrupted | RunResult::TimedOut)
}
