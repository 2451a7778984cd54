//! How long an eviction waits.
//!
//! The state of each wait is one Lease, named after the pod's UID. The first request creates it, and all replicas of the webhook count from its time.

use guardian_policy::Policy;
use jiff::{SignedDuration, Timestamp};

use crate::facts::{ClusterFacts, Pod, StoredObject};
use crate::review::Review;
use crate::verdict::{Question, Reason, Verdict, Wait};

/// The eviction of a ready pod.
pub(super) struct Eviction<'a> {
    pub(super) review: &'a Review<'a>,
    pub(super) pod: &'a Pod,
    pub(super) set_name: &'a str,
    pub(super) set: &'a StoredObject,
    pub(super) policy: &'a Policy,
    pub(super) now: Timestamp,
}

/// A wait that is not over.
pub(super) struct Waiting {
    /// Its end, at the next whole second, so that a message is the same at each attempt.
    pub(super) until: String,
    /// What to record, if it begins now.
    pub(super) begins: Option<Wait>,
}

impl Eviction<'_> {
    /// Whether the StatefulSet has no other pod. The API server defaults `replicas` to 1.
    pub(super) fn is_alone(&self) -> bool {
        self.set.replicas.unwrap_or(1) < 2
    }

    /// The wait with this Lease, which lasts for `most`; `None` if it is over. `change` is its name in the audit trail.
    ///
    /// # Errors
    /// The question whether it has begun.
    pub(super) fn wait(
        &self,
        lease: String,
        facts: &ClusterFacts,
        most: SignedDuration,
        change: &'static str,
    ) -> Result<Option<Waiting>, Question> {
        let Some(began) = facts.waits.get(&lease) else { return Err(Question::Wait(lease)) };
        // Clocks of replicas may differ. A Lease from the near future counts as created now; one from further ahead than the wait may take is ignored. So if
        // the clocks differ by its length, the longest wait is twice that.
        let passed = began.map_or(SignedDuration::ZERO, |began| self.now.duration_since(began));
        let left = most.saturating_sub(passed);
        if passed < -most || !left.is_positive() {
            return Ok(None);
        }
        let left = left.min(most) + SignedDuration::from_nanos(999_999_999);
        let until = self.now.saturating_add(left).unwrap_or(Timestamp::MAX).strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
        let holder = format!("{}/{}", self.review.namespace, self.review.name);
        Ok(Some(Waiting { until, begins: began.is_none().then_some(Wait { lease, holder, most, change }) }))
    }
}

/// Allows the eviction, with a question whose answer may change the verdict.
pub(super) fn unanswered(reason: Reason, question: Question, what: &str) -> Verdict {
    Verdict { question: Some(question), ..Verdict::untouched(reason).warn(unread(what)) }
}

/// The warning of an eviction that does not wait.
pub(super) fn unread(what: &str) -> String {
    format!("not waiting for a switchover: {what} could not be read")
}

/// The name of the Lease of an eviction that waits for other members.
#[must_use]
pub fn sync_lease(pod_uid: &str) -> String {
    format!("sync-{pod_uid}")
}
