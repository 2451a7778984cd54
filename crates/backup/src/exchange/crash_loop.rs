//! Tells a pod that runs from one that keeps crashing, for which a restore would wait in vain.

use guardian_objects::Pod;
use jiff::{SignedDuration, Timestamp};

use super::migration::{StartFailure, start_failure};

/// A replica that has started before its primary was ready may still crash this long afterwards.
const LATE_CRASH: SignedDuration = SignedDuration::from_secs(30);

/// A server that has run for so long is in no crash loop.
const STEADY: SignedDuration = SignedDuration::from_mins(1);

/// Whether a container runs, and not only between two crashes. Its pod need not be ready, because the probe of a replica may need its primary.
#[must_use]
pub fn runs_steadily(pod: &Pod, container: &str, now: Timestamp) -> bool {
    let Some(status) = pod.status_of(container) else { return false };
    let Some(since) = status.running_since() else { return false };
    // Without a readiness probe, a pod is ready for a moment after each start.
    let is_probed = pod.spec().container(container).readiness_probe().is_some();
    now.duration_since(since) >= STEADY || pod.is_ready() && (is_probed || status.restarts() == 0)
}

/// A clause about the first pod that keeps crashing. `pods` begins with the first pod of the primary's StatefulSet. Another pod counts
/// only if it has crashed while that one was ready, because a replica may need its primary to start.
pub fn crash_loop<'p>(pods: impl IntoIterator<Item = &'p Pod>) -> Option<String> {
    let mut pods = pods.into_iter();
    let first = pods.next()?;
    if let Some(StartFailure::Crashes(why, _)) = start_failure(first) {
        return Some(why);
    }
    let ready_since = first.condition("Ready").filter(|ready| ready.is_true())?.last_transition_time()?;
    pods.find_map(|pod| {
        let StartFailure::Crashes(why, container) = start_failure(pod)? else { return None };
        (last_crash(pod, &container)?.duration_since(ready_since) > LATE_CRASH).then_some(why)
    })
}

/// A clause about a container that has failed twice, the last time soon after its start. Unlike [`crash_loop`], it also holds while that
/// container runs for a moment, so the caller has to know that the pod does not [run steadily](runs_steadily).
#[must_use]
pub fn fails_at_start(pod: &Pod) -> Option<String> {
    let status = pod.init_statuses().iter().chain(pod.statuses()).find(|status| {
        let Some(end) = status.termination().or(status.last_termination()) else { return false };
        let was_short = end.started_at().zip(end.finished_at()).is_none_or(|(from, to)| to.duration_since(from) < STEADY);
        status.restarts() >= 2 && end.exit_code() != Some(0) && was_short
    })?;
    Some(format!("container {} of {} has been restarted {} times", status.name(), pod.name(), status.restarts()))
}

fn last_crash(pod: &Pod, container: &str) -> Option<Timestamp> {
    let status = pod.init_statuses().iter().chain(pod.statuses()).find(|status| status.name() == container)?;
    status.termination().or(status.last_termination())?.finished_at()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn ready_since(time: &str) -> Pod {
        Pod::from_json(json!({"status": {"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": time}]}}))
    }

    fn crashed(name: &str, restarts: u32, time: &str) -> Pod {
        let last = json!({"terminated": {"exitCode": 1, "reason": "Error", "finishedAt": time}});
        let status = json!({"name": "db", "restartCount": restarts, "state": {"waiting": {}}, "lastState": last});
        Pod::from_json(json!({"metadata": {"name": name}, "status": {"containerStatuses": [status]}}))
    }

    #[test]
    fn a_replica_counts_only_if_it_crashes_beside_a_ready_primary() {
        let early = crashed("db-1", 5, "2027-01-04T10:00:10Z");
        let late = crashed("db-1", 5, "2027-01-04T10:02:00Z");
        let primary = ready_since("2027-01-04T10:00:00Z");
        assert_eq!(crash_loop([&primary, &early]), None);
        assert_eq!(crash_loop([&Pod::default(), &late]), None);
        assert_eq!(crash_loop([&primary, &late]).unwrap(), "container db of db-1 has been restarted 5 times (Error)");
    }

    #[test]
    fn a_server_fails_at_its_start_also_while_it_runs_between_two_crashes() {
        for (restarts, started, fails) in [(2, "09:59:58", true), (1, "09:59:58", false), (5, "08:00:00", false)] {
            let mut pod = crashed("db-0", restarts, "2027-01-04T10:00:00Z").into_json();
            let status = &mut pod["status"]["containerStatuses"][0];
            status["state"] = json!({"running": {}});
            status["lastState"]["terminated"]["startedAt"] = json!(format!("2027-01-04T{started}Z"));
            assert_eq!(fails_at_start(&Pod::from_json(pod)).is_some(), fails, "{restarts} {started}");
        }
    }

    #[test]
    fn the_first_pod_counts_from_its_third_restart() {
        assert_eq!(crash_loop([&crashed("db-0", 2, "2027-01-04T10:00:00Z")]), None);
        assert!(crash_loop([&crashed("db-0", 3, "2027-01-04T10:00:00Z")]).is_some());
    }
}
