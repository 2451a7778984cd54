//! What a failover promises about lost writes, what it advises, and how writes come back afterwards.

use guardian_policy::OnFailure;
use guardian_policy::reason::WaitReason;

use super::cluster;
use crate::tests::example::{EXIT_1, Example, policy_with};
use crate::{Node, Step, WriteResult};

impl Example {
    fn no_failover(&self) -> String {
        self.decide()
            .holds
            .into_iter()
            .find(|held| held.reason == WaitReason::NoFailover)
            .map(|held| held.why)
            .unwrap_or_default()
    }

    /// The primary has stopped, and redis-1 is promoted. Returns what the history says.
    fn ends_with_promotion(&mut self) -> String {
        self.has_stopped(0);
        self.answers(&[(1, 0)]);
        self.claims(1, Some(8));
        self.after(1);
        self.ledger.records().find(|record| record.message.contains("was promoted in place of")).unwrap().message
    }

    fn loses_node_of(&mut self, ordinal: u32) {
        self.observed.pods.get_mut(&ordinal).unwrap().node = Some(Node { silent_since: Some(self.now), ..Node::default() });
    }

    /// A scale-in removes redis-2 without waiting for anything.
    fn is_scaled_in(&mut self) {
        self.observed.scale(2);
        self.observed.pods.remove(&2);
        self.observed.roles.remove(&2);
        self.settle();
    }
}

/// The primary is silent. redis-1 reports its position, and redis-2 cannot.
fn with_uncertain_replica(loss: &str) -> Example {
    let mut example = cluster(3, &format!("loss: {loss}"));
    example.falls_silent(0);
    example.after(30);
    example.prints([(1, "one 8".to_owned()), (2, "none".to_owned())]);
    example
}

#[test]
fn a_member_without_a_position_counts_as_missing_where_every_replica_is_needed() {
    for loss in ["none", "unreplicated"] {
        let example = with_uncertain_replica(loss);
        assert!(!example.is_stopped(0), "{loss}");
        assert!(example.no_failover().contains("redis-2 cannot report its replication position"), "{}", example.no_failover());
    }
}

/// The replica may have been the only one that confirmed a write. Then only the primary's volume still has that write.
#[test]
fn a_replica_that_has_lost_its_volume_prevents_a_failover_only_with_loss_none() {
    for (loss, is_prevented) in [("none", true), ("unreplicated", false), ("lag", false)] {
        let mut example = cluster(3, &format!("loss: {loss}"));
        example.observed.volumes.remove(&2);
        example.has_stopped(2);
        example.falls_silent(0);
        assert_eq!(example.after(30).is_empty(), is_prevented, "{loss}");
        assert_eq!(example.no_failover().contains("redis-2 has lost its volume"), is_prevented, "{loss}");
    }
}

#[test]
fn with_loss_lag_the_history_names_the_member_that_may_have_had_more() {
    let said = with_uncertain_replica("lag").ends_with_promotion();
    assert!(
        said.ends_with("Another replica may have had newer data: redis-2 has not reported its replication position"),
        "{said}"
    );
}

/// A position can be coarse, such as the heartbeat of a restarted Redis, so equal positions do not prove equal data.
#[test]
fn with_loss_unreplicated_the_history_claims_only_what_the_replicas_reported() {
    for other in [7, 8] {
        let mut example = cluster(3, "loss: unreplicated");
        example.falls_silent(0);
        example.after(30);
        example.answers(&[(1, 8), (2, other)]);
        let said = example.ends_with_promotion();
        assert!(said.ends_with("without the writes that had not reached it. No replica reported newer data"), "{said}");
    }
}

#[test]
fn after_a_scale_in_without_leave_the_history_promises_nothing() {
    let mut example = cluster(3, "loss: none");
    example.is_scaled_in();
    example.falls_silent(0);
    example.after(30);
    example.answers(&[(1, 8)]);
    let said = example.ends_with_promotion();
    assert!(!said.contains("every") && said.ends_with("redis-2 was scaled in without a `leave` hook"), "{said}");
}

#[test]
fn no_pod_takes_over_while_the_leave_of_a_removed_member_is_open() {
    let mut example = cluster(3, "loss: none");
    example.policy.as_mut().unwrap().hooks.leave = policy_with("leave: {command: [leave], target: any}").hooks.leave;
    example.is_scaled_in();
    example.falls_silent(0);
    assert!(example.after(30).iter().all(|run| run.starts_with("leave")));
    assert!(example.no_failover().ends_with("run `kubectl scale -n shop sts redis --replicas 3`"), "{}", example.no_failover());
}

#[test]
fn a_promotion_by_hand_is_advised_only_if_no_pod_can_come_back() {
    let mut example = cluster(3, "loss: none");
    example.stop(2, "Error", 1);
    example.falls_silent(0);
    example.after(30);
    assert!(example.no_failover().ends_with("run `kubectl delete pod -n shop redis-2`"), "{}", example.no_failover());
    example.loses_node_of(2);
    assert!(example.no_failover().contains("`kubectl delete pod -n shop redis-0` restarts it"), "{}", example.no_failover());
    example.loses_node_of(0);
    assert!(
        example.no_failover().contains("promote a replica with the database's own command: redis-1."),
        "{}",
        example.no_failover()
    );
}

fn with_recreating_rejoin() -> Example {
    let mut example = cluster(3, "loss: none");
    example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().on_failure = OnFailure::Recreate;
    example
}

#[test]
fn a_replica_whose_rejoin_fails_without_a_primary_stays_and_is_asked() {
    let mut example = with_recreating_rejoin();
    example.falls_silent(0);
    example.later(28);
    example.crash(2);
    example.settle();
    example.end_all(&EXIT_1);
    assert_eq!(example.after(2), ["rejoin redis-2", "fence redis-1", "fence redis-2"]);
    assert_eq!(example.evicted, [""; 0]);
}

#[test]
fn a_failed_rejoin_is_not_repeated_while_the_primary_is_silent() {
    let mut example = cluster(3, "loss: none");
    example.stop(1, "Error", 1);
    example.falls_silent(0);
    example.crash(2);
    example.settle();
    example.end_all(&EXIT_1);
    example.after(1);
    assert_eq!(example.after(3600), ["rejoin redis-2"]);
    example.claims(0, Some(7));
    assert_eq!(example.after(1), ["rejoin redis-2", "rejoin redis-2"]);
}

#[test]
fn the_quorum_does_not_keep_a_replica_from_being_repaired_while_writes_fail() {
    let mut example = with_recreating_rejoin();
    example.loses_node_of(1);
    example.observed.pods.get_mut(&1).unwrap().ready = false;
    example.crash(2);
    example.settle();
    example.end_all(&EXIT_1);
    example.checked(0, WriteResult::Accepted);
    example.settle();
    assert!(example.evicted.is_empty() && example.held_by().contains(&WaitReason::Quorum));
    example.checked(0, WriteResult::Refused("no standby".to_owned()));
    let is_repair = |step: &Step| matches!(step, Step::Recreate { pod, repairs: true, .. } if pod == "redis-2");
    assert!(example.decide().steps.iter().any(is_repair));
}
