//! The evictions that this replica has just told to wait. A drain asks every 5 s for minutes, and one slow answer of the API server must not end its wait.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_admission::{Reason, Review, Verdict};
use guardian_cluster::mutex::Mutex;
use tokio::time::Instant;

/// How long a denial is repeated without the facts for it. After that, the pod goes: an API server that stays slow blocks no drain.
const REPEATED_FOR: Duration = Duration::from_secs(30);

/// By namespace and pod.
#[derive(Default)]
pub(super) struct Denials(Mutex<BTreeMap<(String, String), (Instant, Verdict)>>);

impl Denials {
    /// `verdict`, or the last denial of the same eviction if `verdict` lacks an answer.
    pub(super) fn or_last(&self, review: &Review<'_>, verdict: Verdict) -> Verdict {
        if review.subresource.as_deref() != Some("eviction") {
            return verdict;
        }
        let (mut all, now) = (self.0.lock(), Instant::now());
        all.retain(|_, (at, _)| now < *at + REPEATED_FOR);
        let pod = (review.namespace.to_string(), review.name.to_string());
        if matches!(verdict.reason, Reason::HandingOver | Reason::MembersRejoin) {
            all.insert(pod, (now, verdict.clone()));
        } else if verdict.question.is_none() {
            all.remove(&pod);
        } else if let Some((_, denial)) = all.get(&pod) {
            return denial.clone();
        }
        verdict
    }
}
