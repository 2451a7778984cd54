//! Stops the pods that may run as a primary. Only their kubelet or the taint `out-of-service` can say that they have: neither the passage of time nor a deleted object does.

use guardian_ledger::Stage;
use guardian_policy::Loss;
use jiff::{SignedDuration, Timestamp};

use super::ActiveFailover;
use super::silence::{has_ended_since, is_out_of_reach};
use crate::driver::step::Step;
use crate::driver::view::{Next, later, step};
use crate::observed::Pod;

/// The grace period of a pod that is stopped, so that open sessions commit nothing more. With 0, the API server would not wait for the kubelet.
pub const GRACE: SignedDuration = SignedDuration::from_secs(1);
/// How long the kubelet is waited for. It gives each container at least 2 s.
const CONFIRMED_WITHIN: SignedDuration = SignedDuration::from_secs(5);
/// The first pause before a deletion is requested again. It fails if the kubelet has just reported a crash. The kubelet reports once a second,
/// so after a pause of one second, the next request would meet the next report.
const AGAIN: SignedDuration = SignedDuration::from_millis(100);
/// How long the API server may refuse to take the label from a pod, or to delete it.
const REFUSED_FOR: SignedDuration = SignedDuration::from_secs(30);

impl ActiveFailover<'_> {
    /// Keeps track of what may run, and stops it if the failover is at that. `None` if it can go on.
    pub(super) fn stop(&self) -> Option<Next> {
        let Self { view, failover, .. } = *self;
        let mut running = failover.running.clone();
        // A pod starts by itself if no controller reaches it.
        let started = view.observed.pods.get(&failover.lost).filter(|pod| pod.has_run());
        running.extend(started.map(|pod| (pod.uid.clone(), failover.lost)));
        running
            .retain(|uid, ordinal| !view.observed.departed.get(ordinal).is_some_and(|gone| gone.uid == *uid && gone.has_stopped));
        if running != failover.running {
            return Some(self.write(failover.with_running(running)));
        }
        if failover.stage != Stage::Stop || running.is_empty() {
            return None;
        }
        let pods: Vec<&Pod> = view.observed.pods.values().filter(|pod| running.contains_key(&pod.uid)).collect();
        let goes_at_once = |pod: &Pod| pod.deleted.is_some_and(|deadline| deadline <= later(view.now, GRACE * 2));
        let Some(pod) = pods.iter().find(|pod| !goes_at_once(pod) || pod.role.as_ref() == Some(&failover.role)) else {
            let asked = failover.stop_asked.map_or(failover.since, |asked| asked.max(failover.since));
            return self.waits_for_kubelet(asked).filter(|_| !self.is_proved_meanwhile());
        };
        let given_up = later(failover.since, REFUSED_FOR);
        if view.now >= given_up && failover.candidates.is_empty() {
            return Some(self.abort(&format!("the API server does not stop pod {}", pod.name), false));
        }
        let again = failover.stop_asked.map(|asked| later(asked, (asked.duration_since(failover.since) / 2).clamp(AGAIN, GRACE)));
        // As long as it has its label, a replica that starts could find it.
        let due = if pod.role.as_ref() == Some(&failover.role) { Some(later(view.now, GRACE)) } else { again };
        Some(match view.waits_until(due) {
            Some(until) => Next::Wait { until },
            None => step(Step::Stop {
                pod: pod.name.clone(),
                pod_uid: pod.uid.clone(),
                pod_version: pod.version.clone(),
                at: view.now,
            }),
        })
    }

    /// The time that a kubelet has to confirm a stop which was requested then.
    pub(super) fn waits_for_kubelet(&self, asked: Timestamp) -> Option<Next> {
        self.view.waits_until(Some(later(asked, CONFIRMED_WITHIN))).map(|until| Next::Wait { until })
    }

    /// Whether the replicas are asked for their proof without waiting for the kubelet. A kubelet will hardly answer if no exec reaches
    /// a container that is said to run. After a crash, it needs seconds to remove the pod, while synchronous replicas answer at once.
    fn is_proved_meanwhile(&self) -> bool {
        let Self { view, failover, rules, .. } = *self;
        let pod = view.observed.pods.get(&failover.lost);
        let container = pod.and_then(|pod| pod.containers.get(view.start_container(pod)));
        let has_crashed = container.zip(view.ledger.outage.since).is_some_and(|(it, since)| has_ended_since(it, since));
        let is_faster = is_out_of_reach(view, failover.lost) || has_crashed && rules.loss == Loss::None;
        is_faster && failover.candidates.is_empty() && rules.loss != Loss::Unbounded
    }
}
