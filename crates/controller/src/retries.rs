//! How long a StatefulSet waits after a pass that has failed.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;

use super::ledger::StoreError;
use super::metrics::{Metrics, Trouble};

/// Pause after the first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// Longest pause, so that the controller continues within a minute after an outage of the API server.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// Pause after a failure that only a person can fix.
const DENIED_PAUSE: Duration = Duration::from_secs(5 * 60);

/// Number of consecutive failures by StatefulSet.
#[derive(Default)]
pub(super) struct Retries(Mutex<BTreeMap<SetKey, u32>>);

impl Retries {
    /// Reports a failed pass, and returns the pause until the next one.
    pub(super) fn pause(&self, key: &SetKey, error: &StoreError, metrics: &Metrics) -> Duration {
        let count = self.add(key);
        let doubled = FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(count.saturating_sub(1))).min(LONGEST_PAUSE);
        let (trouble, pause) = match error {
            StoreError::Ledger(_) => (Trouble::Ledger, DENIED_PAUSE),
            StoreError::Api(error) if error.is_denied() => (Trouble::Denied, DENIED_PAUSE),
            StoreError::Api(error) if error.is_conflict() => (Trouble::Conflict, doubled),
            StoreError::Api(error) => (Trouble::Unavailable, doubled.max(error.retry_after().unwrap_or_default())),
        };
        metrics.failed(trouble);
        tracing::warn!(
            namespace = key.namespace,
            set = key.name,
            error = errors::chain(error),
            pause_ms = pause.as_millis(),
            "a reconciliation failed"
        );
        spread(pause, key, count)
    }

    /// Begins with the shortest pause again.
    pub(super) fn forget(&self, set: &SetKey) {
        self.0.lock().remove(set);
    }

    /// Counts another failure, and returns the number.
    fn add(&self, set: &SetKey) -> u32 {
        let mut counts = self.0.lock();
        let count = counts.entry(set.clone()).or_default();
        *count = count.saturating_add(1);
        *count
    }
}

/// Adds up to a quarter, so that StatefulSets that failed together are not retried together. Always the same for the same StatefulSet and count.
fn spread(pause: Duration, set: &SetKey, count: u32) -> Duration {
    let mut hasher = DefaultHasher::new();
    (set, count).hash(&mut hasher);
    let part = u32::try_from(hasher.finish() % 256).unwrap_or_default();
    pause + pause / 1024 * part
}
