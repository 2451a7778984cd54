//! What the StatefulSet itself says about its update, for tools that see nothing else, such as the health checks of Argo CD and Flux.

use std::collections::BTreeMap;

use guardian_ledger::names::UPDATE;
use guardian_ledger::{Episode, State};
use guardian_objects::names;
use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;
use jiff::Timestamp;

use super::order::due;
use crate::driver::view::{Decision, View};
use crate::observed::Observed;

impl Decision {
    /// The annotations that the StatefulSet should have: how its update stands, and for what it waits or why it has stopped. Those with `None` are removed.
    /// Once they are gone, Kubernetes looks at the StatefulSet again, and updates pods that the guardian has kept from it: by itself, it would do so only up
    /// to 17 minutes after the last denial.
    #[must_use]
    pub fn update_annotations(
        &self,
        observed: &Observed,
        policy: Option<&Policy>,
        ledger: &State,
        now: Timestamp,
    ) -> BTreeMap<&'static str, Option<String>> {
        // Nothing is written on hold, or before Kubernetes has seen the latest change.
        if observed.set.hold.is_some() || observed.set.revision.is_none() {
            return BTreeMap::new();
        }
        let view = View { observed, policy, ledger, now };
        let is_open = ledger.episodes.values().any(Episode::is_update);
        let is_updating = view.updates().is_some() && (is_open || due(&view).next().is_some());
        let held = self.holds.iter().find(|held| held.scenario == UPDATE);
        let word = match held {
            Some(held) if held.reason == WaitReason::UpdateStopped => Some(WaitReason::UpdateStopped.as_str()),
            Some(_) => Some(WaitReason::UpdateWaits.as_str()),
            None => is_updating.then_some("Updating"),
        };
        BTreeMap::from([(names::UPDATE, word.map(str::to_owned)), (names::UPDATE_WHY, held.map(|held| held.why.clone()))])
    }
}

#[cfg(test)]
mod tests;
