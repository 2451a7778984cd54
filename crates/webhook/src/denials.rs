//! The evictions that this replica has just told to wait. A drain asks every 5 s for minutes, and one slow answer of the API server must not let
//! a pod go out of turn.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_admission::{Reason, Review, Verdict};
use guardian_cluster::mutex::Mutex;
use guardian_objects::names;
use tokio::time::Instant;

/// How long a pod waits without the facts. After that, it goes: an API server that stays slow blocks no drain.
const REPEATED_FOR: Duration = Duration::from_secs(30);
/// How long a denial with a reason is remembered. The pod has probably gone by then, and its successor gets a wait of its own.
const REASONED_REMEMBERED_FOR: Duration = Duration::from_mins(1);
/// How long a denial without the facts is remembered, so that a client that rarely asks does not begin a new wait each time.
const UNANSWERED_REMEMBERED_FOR: Duration = Duration::from_mins(5);

/// By namespace and pod.
#[derive(Default)]
pub(super) struct Denials(Mutex<BTreeMap<(String, String), (Instant, Verdict)>>);

impl Denials {
    /// Returns `verdict`, unless that allows an eviction for lack of an answer. Then the last denial of the same eviction is repeated.
    /// Without one, the client is told to try again if the review has run past its `deadline`.
    pub(super) fn or_last(&self, review: &Review<'_>, verdict: Verdict, deadline: Instant) -> Verdict {
        if review.subresource.as_deref() != Some("eviction") {
            return verdict;
        }
        let mut all = self.0.lock();
        let now = Instant::now();
        all.retain(|_, (at, denial)| now < *at + remembered_for(denial));
        let pod = (review.namespace.to_string(), review.name.to_string());
        if matches!(verdict.reason, Reason::HandingOver | Reason::MembersRejoin) {
            all.insert(pod, (now, verdict.clone()));
            return verdict;
        }
        if verdict.question.is_none() && verdict.reason != Reason::HandOverUnknown {
            all.remove(&pod);
            return verdict;
        }
        if now >= deadline && may_have_to_wait(review) {
            all.entry(pod.clone()).or_insert_with(|| (now, try_again(&review.name)));
        }
        if let Some((at, denial)) = all.get(&pod)
            && now < *at + REPEATED_FOR
        {
            return denial.clone();
        }
        all.remove(&pod);
        verdict
    }
}

fn remembered_for(denial: &Verdict) -> Duration {
    if denial.reason == Reason::NotAnswered { UNANSWERED_REMEMBERED_FOR } else { REASONED_REMEMBERED_FOR }
}

/// Only the pods of a StatefulSet wait, and the guardian's controller has put its own evictions in order.
fn may_have_to_wait(review: &Review<'_>) -> bool {
    names::set_and_ordinal(&review.name).is_some() && !names::is_controller(&review.user)
}

fn try_again(pod: &str) -> Verdict {
    let message = format!("the guardian could not read in time whether pod {pod} can be evicted safely: try again");
    Verdict::deny(Reason::NotAnswered, 429, message)
}
