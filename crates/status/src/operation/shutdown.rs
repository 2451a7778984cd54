//! A shutdown, until the StatefulSet is started again.

use std::collections::BTreeMap;

use guardian_objects::quantity::counted;
use guardian_policy::reason;

use super::{Operation, Phase};
use crate::set::SetSummary;

const SHUTDOWN: &str = "shutdown";

impl SetSummary {
    pub(super) fn shutdown(&self) -> Option<Operation> {
        let state = &self.ledger()?.state;
        let shutdown = state.shutdown.as_ref();
        // It may have been scaled to zero while no hook could run before that.
        let before = shutdown.and_then(|shutdown| u32::try_from(shutdown.replicas).ok());
        let before = before.or_else(|| state.replicas?.checked_sub(self.object.first_ordinal())).filter(|before| *before > 0)?;
        let start = match self.gitops {
            Some(_) => format!("a commit with `replicas: {before}`"),
            None => self.command("start", ""),
        };
        let back = format!("{} cancels the shutdown", self.advice().cancel(before, &self.command("start", "")));
        let (phase, says, then) = match (self.object.replicas(), self.object.existing_replicas(), self.episode_of(SHUTDOWN)) {
            (0, 0, _) => (
                Phase::Done,
                format!("it is shut down, and had {}", counted(before, "replica")),
                format!("{start} brings it back"),
            ),
            (0, left, _) => (Phase::Going, format!("shutting down: {} left", counted(left, "pod")), back),
            _ if shutdown.is_none_or(|shutdown| shutdown.left == 0) => return None,
            (_, _, Some(episode)) if episode.hook == SHUTDOWN => {
                (Phase::Going, format!("shutting down: first, its shutdown hook runs in {}", episode.pod), back)
            }
            (left, ..) => (Phase::Going, format!("shutting down: {left} of {} left", counted(before, "replica")), back),
        };
        let operation = Operation {
            name: SHUTDOWN,
            reason: reason::Stop::Shutdown.as_str(),
            phase,
            since: shutdown.map(|shutdown| shutdown.asked).or(state.emptied),
            says,
            then,
            pods: BTreeMap::new(),
        };
        Some(operation.held(self.hold_of(SHUTDOWN)))
    }
}
