//! The pause between the deletion of a StatefulSet and the report that its successor lacks the data.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use tokio::time::Instant;

/// Whoever deletes a StatefulSet on purpose deletes its PVCs a moment later, so a loss is reported only if they stay for this long.
const CLAIMS_FOLLOW: Duration = Duration::from_secs(20);

/// The StatefulSets whose predecessor has just gone, and since when that is known.
#[derive(Default)]
pub(super) struct Suspects(Mutex<BTreeMap<SetKey, Instant>>);

impl Suspects {
    pub(super) fn forget(&self, set: &SetKey) {
        self.0.lock().remove(set);
    }

    /// How much longer the report has to wait.
    pub(super) fn wait(&self, set: &SetKey) -> Option<Duration> {
        let since = *self.0.lock().entry(set.clone()).or_insert_with(Instant::now);
        CLAIMS_FOLLOW.checked_sub(since.elapsed()).filter(|rest| !rest.is_zero())
    }
}
