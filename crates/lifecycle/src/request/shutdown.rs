//! `guardian shutdown`: all pods of a StatefulSet stop, after its `shutdown` hook.

use guardian_ledger::{Ledger, State, Verdict};
use guardian_objects::{Claim, StatefulSet, ordinal, retention};
use guardian_policy::reason;

use super::{Progress, Requester};

/// The name of the scenario and of its hook.
const SHUTDOWN: &str = "shutdown";

/// Why a StatefulSet would not have its data after a shutdown, given the PVCs of its namespace.
#[must_use]
pub fn lost_data(set: &StatefulSet, claims: &[Claim]) -> Option<String> {
    if set.replicas() == 0 {
        return None;
    }
    let is_own = |claim: &Claim| {
        let mut prefixes = set.claim_templates().iter().map(|template| format!("{}-{}", template.name(), set.name()));
        prefixes.any(|prefix| ordinal(&prefix, claim.name()).is_some())
    };
    retention::lost_at_zero(set).or_else(|| {
        let deleted = claims.iter().find(|claim| claim.is_deleted() && is_own(claim))?;
        Some(format!("PVC {} was deleted, and goes as soon as its pod does", deleted.name()))
    })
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
#[derive(Debug)]
pub struct Watch {
    /// The generation and the replicas before the shutdown was requested.
    before: (u64, u32),
    /// The fewest replicas that a look has found.
    fewest: u32,
    /// Whether the ledger has shown the shutdown.
    was_known: bool,
}

impl Watch {
    /// Follows the shutdown of a StatefulSet that was like this before it was requested.
    #[must_use]
    pub fn since(set: &StatefulSet) -> Self {
        Self { before: (set.generation(), set.replicas()), fewest: set.replicas(), was_known: false }
    }

    /// How far the shutdown is. There is no state if the user may not read the ledger.
    pub fn progress(&mut self, set: &StatefulSet, state: Option<&State>) -> Progress {
        let is_known = state.is_some_and(|state| state.shutdown.is_some());
        let (generation, replicas) = self.before;
        self.was_known |= is_known;
        self.fewest = self.fewest.min(set.replicas());
        // A GitOps tool can restore the replicas between two looks. Then only the two changes show that they were lowered.
        let was_lowered = !is_known && set.generation() >= generation + 2;
        let is_back = set.replicas() > self.fewest || was_lowered && set.replicas() >= replicas;
        match (set.replicas(), state) {
            (0, _) if set.existing_replicas() == 0 => Progress::Done,
            (0, _) => Progress::Pending(left(set.existing_replicas(), "pod")),
            _ if is_back || self.was_known && !is_known => Progress::Failed(taken_back(set)),
            (replicas, Some(state)) => of_controller(state, &left(replicas, "replica")),
            (replicas, None) => Progress::Pending(left(replicas, "replica")),
        }
    }
}

/// The message about a StatefulSet that has got its replicas back.
#[must_use]
pub fn taken_back(set: &StatefulSet) -> String {
    let taken_back = format!("the shutdown of StatefulSet {} was taken back", set.name());
    match set.gitops() {
        Some(tool) => format!("{taken_back}. {tool} restores the replicas that are in Git, so commit `replicas: 0` instead"),
        None => taken_back,
    }
}

fn left(count: u32, what: &str) -> String {
    if count == 1 { format!("1 {what} is left") } else { format!("{count} {what}s are left") }
}

fn of_controller(state: &State, left: &str) -> Progress {
    if let Some(hold) = state.holds.iter().find(|hold| hold.scenario == SHUTDOWN || hold.scenario.is_empty()) {
        let is_skipped = state.shutdown.as_ref().is_some_and(|shutdown| shutdown.without_hook);
        let has_failed = hold.reason == reason::WaitReason::HookFailed.as_str() && !is_skipped;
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
        let set = StatefulSet::from_json(
            json!({"metadata": {"name": "db"}, "spec": {"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}}),
        );
        let deleted = |name| [Claim::from_json(json!({"metadata": {"name": name, "deletionTimestamp": "2027-01-01T00:00:00Z"}}))];
        assert!(lost_data(&set, &deleted("data-db-0")).is_some_and(|why| why.contains("data-db-0")));
        assert_eq!(lost_data(&set, &deleted("data-db-cache-0")), None);
        assert_eq!(lost_data(&set, &[Claim::from_json(json!({"metadata": {"name": "data-db-0"}}))]), None);
    }

    #[test]
    fn replicas_that_come_back_end_the_wait_also_if_no_look_has_seen_them_go() {
        let at = |generation: u64, replicas| {
            let mut set = set(0..replicas);
            set.generation_mut().set(generation);
            set.existing_replicas_mut().set(3);
            set
        };
        for (looks, is_taken_back) in [
            (vec![at(2, 0), at(3, 3)], true),
            (vec![at(3, 3)], true),
            (vec![at(2, 2), at(3, 1), at(4, 2)], true),
            (vec![at(1, 3), at(2, 2), at(3, 1), at(4, 0)], false),
            (vec![at(2, 3)], false),
        ] {
            let mut watch = Watch::since(&at(1, 3));
            let failed = looks.iter().any(|set| matches!(watch.progress(set, None), Progress::Failed(_)));
            assert_eq!(failed, is_taken_back, "{looks:?}");
        }
    }

    #[test]
    fn the_wait_ends_when_the_hook_has_failed_for_the_last_time() {
        let progress = |reason| Watch::since(&set(0..2)).progress(&set(0..2), Some(&held(SHUTDOWN, reason)));
        assert_eq!(progress(reason::WaitReason::HookFailed), Progress::Failed("why".to_owned()));
        assert_eq!(progress(reason::WaitReason::OnHold), Progress::Pending("why".to_owned()));
    }
}
