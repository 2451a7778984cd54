//! What a refused change means: whether it is tried again and when, and what users are told meanwhile.

use guardian_cluster::{ApiError, errors};
use guardian_ledger::ReportedWait;
use guardian_policy::reason;
use jiff::SignedDuration;

/// Pause after a refusal that lasts until a person or a budget changes something.
pub(super) const DENIED_PAUSE: SignedDuration = SignedDuration::from_mins(1);

/// Pause after any other failure. One request per StatefulSet in this time does not burden an API server that is in trouble.
const FAILED_PAUSE: SignedDuration = SignedDuration::from_secs(5);

/// In the answer to the eviction of a pod that two PodDisruptionBudgets select. Its code is 500, but trying again never helps.
const TWO_BUDGETS: &str = "more than one PodDisruptionBudget";

/// The pause until a refused change is tried again.
pub(super) fn pause(error: &ApiError) -> SignedDuration {
    if error.is_denied() { DENIED_PAUSE } else { FAILED_PAUSE }
}

/// Whether a pod cannot be evicted because two PodDisruptionBudgets select it.
pub(super) fn has_two_budgets(error: &ApiError) -> bool {
    error.status().is_some_and(|status| status.message.contains(TWO_BUDGETS))
}

/// The hold for an error. `None` if it shows that the known state is out of date, which the watch will correct.
pub(super) fn held(scenario: &'static str, error: &ApiError) -> Option<ReportedWait> {
    let reason = match error.code() {
        _ if has_two_budgets(error) => reason::WaitReason::TwoBudgets,
        Some(404 | 409 | 422) => return None,
        Some(403) => reason::WaitReason::Forbidden,
        Some(429) => reason::WaitReason::Budget,
        _ => reason::WaitReason::ApiUnavailable,
    };
    Some(ReportedWait { scenario, reason, why: errors::chain(error) })
}

/// The hold for a PVC whose request could not be raised, for example because of its StorageClass or a quota.
pub(super) fn of_expansion(claim: &str, error: &ApiError) -> Option<ReportedWait> {
    let scenario = "resize";
    let Some(status) = error.status().filter(|status| matches!(status.code, 403 | 422)) else { return held(scenario, error) };
    // These words are from the admission plugin PersistentVolumeClaimResize.
    let why = if status.message.contains("must support resize") {
        "its StorageClass does not allow expansion. Set `allowVolumeExpansion: true` there if the CSI driver supports it. Otherwise, set \
         the size in the policy's `volumes`, and give each member a new volume with `guardian volume replace`. A single pod \
         has no member to copy from: restore its backup into a StatefulSet with a larger volume"
    } else {
        &status.message
    };
    Some(ReportedWait { scenario, reason: reason::WaitReason::VolumeCannotGrow, why: format!("PVC {claim} cannot grow: {why}") })
}

/// The API server's message if trying again would be useless, because it does not know the subresource or does not allow the change. `None`
/// for a temporary failure.
pub(super) fn for_good(error: &ApiError, pod: &str) -> Option<String> {
    let status = error.status()?;
    // A missing pod is not a refusal; the watch will show it.
    let is_gone = status.code == 404 && status.message.contains(pod);
    let passes = is_gone || matches!(status.code, 408 | 409 | 429) || !(400..500).contains(&status.code);
    (!passes).then(|| format!("{} ({})", status.message, status.code))
}

#[cfg(test)]
mod tests {
    use kube::core::Status;

    use super::*;

    #[test]
    fn an_eviction_that_two_budgets_make_impossible_is_no_failure_of_the_api_server() {
        let two = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        for (code, message, reason) in [
            (500, two, reason::WaitReason::TwoBudgets),
            (500, "etcdserver: request timed out", reason::WaitReason::ApiUnavailable),
            (429, "Cannot evict pod as it would violate the pod's disruption budget.", reason::WaitReason::Budget),
        ] {
            let source = kube::Error::Api(Box::new(Status::failure(message, "").with_code(code)));
            let held = held("recreate", &ApiError::Failed { what: "evict the pod".into(), source });
            assert_eq!(held.map(|held| held.reason), Some(reason), "{message}");
        }
    }
}
