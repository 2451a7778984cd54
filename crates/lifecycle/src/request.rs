//! What a person asks of a StatefulSet with a command: whether that is allowed, what it writes into the ledger, and how far it has got.
//!
//! The controller carries the request out, by a scenario in [`lifecycle`](crate).

pub mod adopt;
pub mod outage;
pub mod password;
pub mod replace;
pub mod restart_order;
pub mod shutdown;
pub mod snapshot;
pub mod start;
pub mod update;

use guardian_ledger::{Ledger, Record, State, StoredWait, Verdict};
use guardian_objects::StatefulSet;
use guardian_policy::reason;
use jiff::Timestamp;

/// How far a request has got.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// There is nothing more to wait for.
    Done,
    /// What it waits for.
    Pending(String),
    /// Why it is of no use to wait any longer.
    Failed(String),
}

/// Who asks, and when, for the history.
#[derive(Clone, Debug)]
pub struct Requester {
    /// The user's name.
    pub name: String,
    /// The time of the request.
    pub now: Timestamp,
}

impl Requester {
    fn record(&self, ledger: &mut Ledger, command: &str, reason: &impl ToString, verdict: Verdict, decision: &str) {
        ledger.record(&Record::new(command, reason, verdict, format!("{}: {decision}", self.name), self.now));
    }
}

/// How many replicas a StatefulSet should have, if that is known. After a shutdown, it is the number that it had before.
#[must_use]
pub fn wanted_replicas(set: &StatefulSet, state: &State) -> Option<u32> {
    let before = state.shutdown.as_ref().and_then(|shutdown| u32::try_from(shutdown.replicas).ok());
    if set.replicas() > 0 {
        return Some(set.replicas().max(before.unwrap_or_default()));
    }
    before.or_else(|| state.replicas?.checked_sub(set.first_ordinal())).filter(|before| *before > 0)
}

/// The holds with this reason. There is no state if the user may not read the ledger.
fn holds(state: Option<&State>, reason: reason::WaitReason) -> impl Iterator<Item = &StoredWait> {
    state.into_iter().flat_map(|state| &state.holds).filter(move |hold| hold.reason == reason.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn set(ordinals: std::ops::Range<u32>) -> StatefulSet {
        let spec = serde_json::json!({"replicas": ordinals.len(), "ordinals": {"start": ordinals.start}});
        StatefulSet::from_json(serde_json::json!({"metadata": {"name": "db"}, "spec": spec, "status": {"updateRevision": "new"}}))
    }

    /// A state with one hold, whose explanation is `why`.
    pub(super) fn held(scenario: &str, reason: reason::WaitReason) -> State {
        let hold =
            serde_json::json!({"scenario": scenario, "reason": reason.as_str(), "why": "why", "since": Timestamp::UNIX_EPOCH});
        State { holds: vec![serde_json::from_value(hold).unwrap()], ..State::new("uid") }
    }

    pub(super) fn jane() -> Requester {
        Requester { name: "jane".to_owned(), now: Timestamp::UNIX_EPOCH }
    }
}
