//! The problems that the next restart of the pods would cause, or would end.

use guardian_admission::guard_status::State;
use guardian_policy::finding::{DATA_NOT_ON_VOLUME, NAMED_BY_ADDRESS, NOT_PERSISTENT};

use crate::problem::{Kind, Problem};
use crate::set::SetSummary;

const OUTLOOK: &str = "this database will not survive its next restart";

/// Says before a finding of `inspect` what it means for the next restart, if that would lose the data or the member.
pub(super) fn with_outlook(rule: &str, finding: String) -> String {
    if [DATA_NOT_ON_VOLUME, NOT_PERSISTENT, NAMED_BY_ADDRESS].contains(&rule) { format!("{OUTLOOK}. {finding}") } else { finding }
}

impl SetSummary {
    /// What the manifests say about the data. A server that has named its folder knows better, and `inspect` reports that.
    pub(super) fn emptied_by_restart(&self) -> Option<Problem> {
        let why = self.forgets.as_ref()?;
        let inspection = self.ledger().map(|ledger| &ledger.state.inspection);
        let has_answered = inspection.is_some_and(|inspection| {
            let is_about_data = |rule: &str| [DATA_NOT_ON_VOLUME, NOT_PERSISTENT].contains(&rule);
            inspection.server.is_some() || inspection.problems().any(|finding| is_about_data(&finding.rule))
        });
        if has_answered {
            return None;
        }
        let remedy = "Back the data up, and move it to a PersistentVolume. For a cache, write `cache: true` into the policy";
        let details = format!("{OUTLOOK}. {why} {remedy}");
        Some(Problem::quoting(Kind::RestartEmpties, details).with_facts(why.trim_end_matches('.')).with_remedy(remedy))
    }

    /// Only the hook `init` can keep an empty primary from starting, and pods that are guarded in place lack it.
    pub(super) fn unchecked_start(&self) -> Option<Problem> {
        let has_primary = self.pods.iter().any(|pod| pod.is_primary());
        let has_other_member = self.object.replicas() > 1 || self.is_in_group;
        let is_sharded = self
            .ledger()
            .and_then(|ledger| ledger.state.inspection.server.as_ref())
            .is_some_and(|server| server.has_several_primaries);
        if self.guard.state != State::InPlace || !self.holds_empty_primary || !has_primary || !has_other_member || is_sharded {
            return None;
        }
        let facts = "Its pods lack the check that keeps a primary without data from starting";
        let remedy = format!("Restart them safely with `guardian guard -n {} {} --restart`", self.namespace.name, self.name());
        Some(Problem::quoting(Kind::StartUnchecked, format!("{facts}. {remedy}")).with_facts(facts).with_remedy(&remedy))
    }
}
