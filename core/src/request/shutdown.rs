//! `guardian shutdown`: all pods of a StatefulSet stop, after its `shutdown` hook.

use serde_json::Value;

use super::{Progress, Requester};
use crate::kubernetes::{self, StatefulSet, list, ordinal};
use crate::ledger::{Ledger, State, Verdict};
use crate::{reason, retention};

/// The name of the scenario and of its hook.
const SHUTDOWN: &str = "shutdown";

/// Why a StatefulSet would not have its data after a shutdown, given the PVCs of its namespace.
#[must_use]
pub fn lost_data(set: &Value, claims: &[Value]) -> Option<String> {
    if StatefulSet::of(set).replicas() == 0 {
        return None;
    }
    let is_own = |claim: &&str| {
        let mut templates = list(set, "/spec/volumeClaimTemplates").iter();
        templates.any(|template| ordinal(&format!("{}-{}", kubernetes::name(template), kubernetes::name(set)), claim).is_some())
    };
    let deleted = claims.iter().filter(|claim| claim.pointer("/metadata/deletionTimestamp").is_some());
    let deleted = deleted.map(kubernetes::name).find(is_own);
    retention::lost_at_zero(set)
        .or_else(|| deleted.map(|claim| format!("PVC {claim} was deleted, and goes as soon as its pod does")))
}

/// Records that the shutdown goes on without its hook. Returns false if the controller has not begun with it yet.
pub fn skip_hook(ledger: &mut Ledger, by: &Requester) -> bool {
    let Some(shutdown) = &mut ledger.state.shutdown else { return false };
    if !std::mem::replace(&mut shutdown.without_hook, true) {
        by.record(ledger, SHUTDOWN, &reason::Stop::Shutdown, Verdict::Skipped, "the StatefulSet is shut down without its hook");
    }
    true
}

/// Follows a shutdown from one look to the next.
#[derive(Debug, Default)]
pub struct Watch {
    has_begun: bool,
}

impl Watch {
    /// How far the shutdown is. There is no state if the user may not read the ledger.
    pub fn progress(&mut self, set: &StatefulSet, state: Option<&State>) -> Progress {
        let is_known = state.is_some_and(|state| state.shutdown.is_some());
        self.has_begun |= is_known;
        match (set.replicas(), state) {
            (0, _) if set.created == 0 => Progress::Done,
            (0, _) => Progress::Pending(left(set.created, "pod")),
            _ if self.has_begun && !is_known => {
                Progress::Failed(format!("the shutdown of StatefulSet {} was taken back", set.name))
            }
            (replicas, Some(state)) => of_controller(state, &left(replicas, "replica")),
            (replicas, None) => Progress::Pending(left(replicas, "replica")),
        }
    }
}

fn left(count: u32, what: &str) -> String {
    if count == 1 { format!("1 {what} is left") } else { format!("{count} {what}s are left") }
}

fn of_controller(state: &State, left: &str) -> Progress {
    if let Some(hold) = state.holds.iter().find(|hold| hold.scenario == SHUTDOWN || hold.scenario.is_empty()) {
        let is_skipped = state.shutdown.as_ref().is_some_and(|shutdown| shutdown.without_hook);
        let has_failed = hold.reason == reason::Hold::HookFailed.as_str() && !is_skipped;
        return if has_failed { Progress::Failed(hold.why.clone()) } else { Progress::Pending(hold.why.clone()) };
    }
    if state.shutdown.is_none() {
        return Progress::Pending(format!(
            "{left}; the guardian's controller has not begun yet: `guardian check` says whether it runs"
        ));
    }
    let hook = state.episodes.values().find(|episode| episode.scenario == SHUTDOWN && episode.hook == SHUTDOWN);
    Progress::Pending(hook.map_or_else(|| left.to_owned(), |episode| format!("its shutdown hook runs in {}", episode.pod)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::{held, set};
    use super::*;

    #[test]
    fn only_a_deleted_pvc_of_this_stateful_set_is_lost() {
        let set = json!({"metadata": {"name": "db"}, "spec": {"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}});
        let deleted = |name| [json!({"metadata": {"name": name, "deletionTimestamp": "2027-01-01T00:00:00Z"}})];
        assert!(lost_data(&set, &deleted("data-db-0")).is_some_and(|why| why.contains("data-db-0")));
        assert_eq!(lost_data(&set, &deleted("data-db-cache-0")), None);
        assert_eq!(lost_data(&set, &[json!({"metadata": {"name": "data-db-0"}})]), None);
    }

    #[test]
    fn the_wait_ends_when_the_hook_has_failed_for_the_last_time() {
        let progress = |reason| Watch::default().progress(&set(0..2), Some(&held(SHUTDOWN, reason)));
        assert_eq!(progress(reason::Hold::HookFailed), Progress::Failed("why".to_owned()));
        assert_eq!(progress(reason::Hold::OnHold), Progress::Pending("why".to_owned()));
    }
}
