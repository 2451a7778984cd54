mod endings;
mod losses;
mod ordered;
mod waits;

use guardian_ledger::Verdict;
use guardian_policy::reason::WaitReason;
use guardian_policy::role::{Claim, Fault, RoleReport, Silence};
use jiff::SignedDuration;

use super::super::command;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_of};
use crate::{Departed, MayStart, RunEnd, Step, entry};

/// Pods on volumes, of which the first one is the primary.
fn cluster(replicas: u32, keys: &str) -> Example {
    let mut example = Example::at_rest(0);
    example.policy = Some(policy_of(&format!(
        "role: {{command: [role], every: 2s}}\ntasks: {{backup: {{command: [dump]}}}}\nhooks: {{rejoin: {{command: [follow]}}, \
         fence: {{command: [let-go], target: all}}, failover: {{command: [take-over], {keys}}}}}"
    )));
    let set = &mut example.observed.set;
    (set.ordinals, set.ordered, set.has_volumes) = (0..replicas, false, true);
    for ordinal in 0..replicas {
        example.new_volume(ordinal);
        example.gated_pod(ordinal);
        example.claims(ordinal, (ordinal == 0).then_some(7));
    }
    example.settle();
    example.later(100);
    example.claims(0, Some(7));
    example
}

impl Example {
    fn gated_pod(&mut self, ordinal: u32) {
        self.new_pod(ordinal);
        self.observed.pods.get_mut(&ordinal).unwrap().is_gated = true;
    }

    /// With a version, it claims to be the primary.
    fn claims(&mut self, ordinal: u32, version: Option<u64>) {
        let claim = Claim { role: version.map_or("replica", |_| "primary").to_owned(), version };
        self.observed
            .roles
            .insert(ordinal, RoleReport { since: self.now, claim: Some((claim, self.now)), steady: self.now, silence: None });
    }

    /// Its role command fails.
    fn falls_silent(&mut self, ordinal: u32) {
        self.observed.roles.get_mut(&ordinal).unwrap().silence =
            Some(Silence { since: self.now, why: None, fault: Fault::Command });
        self.settle();
    }

    /// No exec reaches it.
    fn is_cut_off(&mut self, ordinal: u32) {
        self.observed.roles.get_mut(&ordinal).unwrap().silence =
            Some(Silence { since: self.now, why: None, fault: Fault::Connection });
        self.settle();
    }

    /// Passes until nothing more is decided. Labels change, and pods are marked for deletion, as requested.
    fn settle(&mut self) {
        for _ in 0..10 {
            let (decision, now) = (self.label(), self.now);
            for pod in self.observed.pods.values_mut() {
                let is_stopped =
                    decision.steps.iter().any(|step| matches!(step, Step::Stop { pod_uid, .. } if *pod_uid == pod.uid));
                pod.deleted = pod.deleted.into_iter().chain(is_stopped.then(|| now + SignedDuration::from_secs(1))).min();
            }
        }
    }

    /// The hook that runs in each of these pods succeeds, and prints this number.
    fn answers(&mut self, said: &[(u32, u32)]) {
        self.prints(said.iter().map(|(ordinal, number)| (*ordinal, format!("one {number}"))));
    }

    fn prints(&mut self, said: impl IntoIterator<Item = (u32, String)>) {
        for (ordinal, text) in said {
            let runs = self.ledger.state.runs.iter();
            let run = runs.filter(|(_, run)| run.pod == format!("redis-{ordinal}")).map(|(id, _)| id.clone()).next_back();
            let mut end = outcome(OK);
            if let RunEnd::Outcome(outcome) = &mut end {
                outcome.stdout.text = text;
            }
            self.end(&run.unwrap(), end);
        }
        self.settle();
    }

    fn has_stopped(&mut self, ordinal: u32) {
        let uid = self.observed.pods.remove(&ordinal).unwrap().uid;
        self.observed.roles.remove(&ordinal);
        self.observed.departed.insert(ordinal, Departed { uid, has_stopped: true, ..Departed::default() });
        self.settle();
    }

    fn after(&mut self, seconds: i64) -> Vec<String> {
        self.later(seconds);
        self.settle();
        self.runs()
    }

    fn is_stopped(&self, ordinal: u32) -> bool {
        self.observed.pods[&ordinal].terminating()
    }
}

#[test]
fn the_replica_with_the_newest_data_takes_over_once_the_primary_has_stopped_and_the_other_one_follows() {
    let mut example = cluster(3, "after: 30s");
    example.falls_silent(0);
    assert_eq!(example.after(29), [""; 0]);
    assert_eq!(example.after(1), ["fence redis-1", "fence redis-2"]);
    example.answers(&[(1, 8)]);
    assert!(!example.is_stopped(0), "the other one may hear it");
    example.answers(&[(2, 9)]);
    assert_eq!((example.is_stopped(0), &example.observed.pods[&0].role, example.runs().len()), (true, &None, 2));
    example.has_stopped(0);
    example.gated_pod(0);
    example.container(0).id.clear();
    assert_eq!(entry(&example.observed, example.policy.as_ref(), &example.ledger.state, 0), MayStart::AfterFailover);
    assert_eq!(example.ledger.state.outage.failover.as_ref().unwrap().version, 8);
    example.answers(&[(2, 0)]);
    example.claims(2, Some(8));
    example.container(0).running_since = None;
    assert_eq!(example.after(1)[2..], ["failover redis-2", "rejoin redis-1"]);
    assert_eq!(entry(&example.observed, example.policy.as_ref(), &example.ledger.state, 0), MayStart::Now);
    let own_words = example.ledger.records().find(|record| record.message.contains("failover succeeded")).unwrap();
    assert!(own_words.message.ends_with(", last output: one 0"), "{own_words:?}");
    let said = "redis-2 was promoted in place of redis-0, at least 31 s after the old primary last responded, with every write that was \
     replicated synchronously";
    assert_eq!((example.last_record().verdict, example.last_record().message.as_str()), (Verdict::Succeeded, said));
}

#[test]
fn a_successor_that_falls_silent_before_the_failover_is_closed_is_followed_all_the_same() {
    let mut example = cluster(3, "after: 30s");
    example.falls_silent(0);
    example.after(30);
    example.answers(&[(1, 9), (2, 8)]);
    example.has_stopped(0);
    example.answers(&[(1, 0)]);
    example.claims(1, Some(8));
    example.pass();
    example.falls_silent(1);
    assert_eq!(example.after(20).last().map(String::as_str), Some("rejoin redis-2"));
    assert!(!example.is_stopped(1) && example.ledger.state.outage.failover.is_none());
}

#[test]
fn the_former_primary_loses_its_label_before_the_next_one_gets_it() {
    let mut example = cluster(3, "after: 30s");
    example.claims(2, Some(8));
    example.settle();
    example.claims(0, Some(9));
    let changes: Vec<String> = example.decide().upkeep.roles.into_iter().map(|change| change.pod).collect();
    assert_eq!(changes, ["redis-2", "redis-0"]);
}

#[test]
fn what_explains_the_silence_does_so_for_a_limited_time() {
    type Explains = fn(&mut Example);
    let rows: [(&str, Explains, i64); 4] = [
        ("a server that recovers", |example| example.crash(0), 300),
        ("one that has ended again", |example| (example.crash(0), example.stop(0, "Error", 1)).0, 30),
        (
            "a pod that stops",
            |example| example.observed.pods.get_mut(&0).unwrap().deleted = Some(example.now + SignedDuration::from_secs(90)),
            90,
        ),
        ("a lost volume", |example| (example.new_volume(0), example.observed.roles.get_mut(&0).unwrap().claim = None).0, 0),
    ];
    for (what, explains, seconds) in rows {
        let mut example = cluster(3, "after: 30s");
        explains(&mut example);
        example.falls_silent(0);
        let is_asked = |runs: Vec<String>| runs.iter().any(|run| run.starts_with("fence"));
        assert!(seconds == 0 || !is_asked(example.after(seconds - 1)), "{what}");
        assert!(is_asked(example.after(1)), "{what}");
    }
}

#[test]
fn without_time_to_recover_a_primary_that_has_crashed_is_replaced_at_once_and_a_silent_one_is_not() {
    type Happens = fn(&mut Example);
    let rows: [(Happens, bool); 3] =
        [(|example| example.stop(0, "Error", 1), true), (|example| example.crash(0), true), (|_| {}, false)];
    for (n, (happens, is_asked)) in rows.into_iter().enumerate() {
        let mut example = cluster(3, "after: 30s, recovery: 0s");
        happens(&mut example);
        example.falls_silent(0);
        assert_eq!(example.after(0).iter().any(|run| run.starts_with("fence")), is_asked, "{n}");
    }
}

#[test]
fn a_deletion_that_failed_is_requested_again_soon_at_first_and_then_once_a_second() {
    let mut example = cluster(3, "after: 30s");
    example.falls_silent(0);
    example.after(30);
    example.answers(&[(1, 9), (2, 9)]);
    example.observed.pods.get_mut(&0).unwrap().deleted = None;
    let is_requested = |_: &i32| {
        example.now += SignedDuration::from_millis(100);
        example.label().steps.iter().any(|step| matches!(step, Step::Stop { .. }))
    };
    let tenths: Vec<i32> = (1..=50).filter(is_requested).collect();
    assert_eq!(tenths, [1, 2, 3, 5, 8, 12, 18, 27, 37, 47]);
}

#[test]
fn replicas_that_have_reached_a_silent_primary_for_long_are_still_asked_again_soon() {
    let mut example = cluster(3, "after: 10s");
    example.falls_silent(0);
    for round in 0..30 {
        assert!(example.after(15).iter().any(|run| run.starts_with("fence")), "round {round}");
        example.end_all(&EXIT_1);
        example.after(0);
    }
}

#[test]
fn a_killed_runner_shows_a_crash_before_the_kubelet_does_and_proves_nothing() {
    for (rules, fault, is_asked) in [
        ("recovery: 0s", Fault::Container, true),
        ("recovery: 0s", Fault::Connection, false),
        ("recovery: 5m", Fault::Container, false),
    ] {
        let mut example = cluster(3, rules);
        example.observed.roles.get_mut(&0).unwrap().silence = Some(Silence { since: example.now, why: None, fault });
        assert_eq!(example.after(0).iter().any(|run| run.starts_with("fence")), is_asked, "{rules}, {fault:?}");
        if is_asked {
            example.answers(&[(1, 9), (2, 9)]);
            example.after(0);
            example.end_all(&EXIT_1);
            assert!(!example.after(10).iter().any(|run| run.starts_with("failover")), "{:?}", example.runs());
        }
    }
}

#[test]
fn a_kubelet_that_cannot_be_reached_is_waited_for_only_if_the_other_pods_prove_nothing() {
    for proof in [OK, EXIT_1] {
        let mut example = cluster(3, "loss: lag");
        example.is_cut_off(0);
        example.after(30);
        example.answers(&[(1, 9), (2, 9)]);
        assert_eq!(example.after(0).len(), 4, "they are asked for their proof at once");
        if proof == OK {
            example.answers(&[(1, 9), (2, 9)]);
        } else {
            example.end_all(&proof);
            example.after(4);
            example.has_stopped(0);
            example.answers(&[(1, 9), (2, 9)]);
        }
        assert!(example.after(0).contains(&"failover redis-1".to_owned()), "{proof:?}: {:?}", example.runs());
    }
}

#[test]
fn after_a_crash_only_a_proof_of_synchronous_replicas_ends_the_wait_for_the_kubelet() {
    for (loss, proof, is_promoted) in [("none", OK, true), ("none", EXIT_1, false), ("unreplicated", OK, false)] {
        let mut example = cluster(3, &format!("recovery: 0s, loss: {loss}"));
        example.stop(0, "Error", 1);
        example.falls_silent(0);
        example.answers(&[(1, 9), (2, 9)]);
        assert_eq!(example.after(0).len(), if loss == "none" { 4 } else { 2 }, "{loss}");
        if is_promoted {
            example.answers(&[(1, 9), (2, 9)]);
        } else {
            example.end_all(&proof);
        }
        assert_eq!(example.after(0).contains(&"failover redis-1".to_owned()), is_promoted, "{loss}, {proof:?}");
        assert!(example.is_stopped(0), "{loss}");
    }
}

/// As after a changed password, or with a dead kubelet.
#[test]
fn a_primary_that_a_replica_hears_keeps_its_pod_and_its_label_and_no_replica_is_disturbed() {
    let mut example = cluster(3, "after: 30s");
    example.falls_silent(0);
    for _ in 0..3 {
        example.after(120);
        example.end_all(&EXIT_1);
        example.settle();
        let [held] = example.decide().holds.try_into().unwrap();
        assert!(held.why.contains("the guardian cannot reach redis-0, but redis-1 still can"), "{held:?}");
    }
    assert_eq!((example.is_stopped(0), example.observed.pods[&0].role.as_deref()), (false, Some("primary")));
    assert!(example.runs().iter().all(|run| run.starts_with("fence")), "{:?}", example.runs());
    assert_eq!(example.ledger.records().filter(|record| record.hook == "failover").count(), 2, "it is told once");
}

#[test]
fn how_many_replicas_may_be_away_depends_on_what_may_be_lost() {
    for (replicas, keys, works) in [(3, "loss: none", false), (3, "loss: lag", true), (5, "acks: 2", true), (5, "acks: 1", false)]
    {
        let mut example = cluster(replicas, keys);
        example.falls_silent(1);
        example.after(20);
        example.claims(0, Some(7));
        assert_eq!(example.held_by().contains(&WaitReason::FailoverUnready), !works, "{keys}: it is said before it is needed");
        example.falls_silent(0);
        assert_eq!(!example.after(30).is_empty(), works, "{keys}");
        assert_eq!(example.held_by().contains(&WaitReason::NoFailover), !works, "{keys}");
    }
}

#[test]
fn a_primary_that_cannot_be_stopped_is_replaced_only_with_a_proof_unless_the_policy_does_without() {
    for (keys, proof, takes_over) in [("loss: none", OK, true), ("loss: lag", EXIT_1, false), ("loss: unbounded", EXIT_1, true)] {
        let mut example = cluster(3, keys);
        example.falls_silent(0);
        example.after(30);
        example.answers(&[(1, 9), (2, 9)]);
        assert_eq!(example.after(4).len(), 2, "{keys}: its kubelet has time");
        example.after(1);
        match proof {
            OK => example.answers(&[(1, 9), (2, 9)]),
            refusal => example.end_all(&refusal),
        }
        assert_eq!(example.after(0).contains(&"failover redis-1".to_owned()), takes_over, "{keys}");
    }
}

#[test]
fn a_failover_waits_for_no_task_and_no_command_starts_meanwhile() {
    let mut example = cluster(3, "after: 30s");
    example.falls_silent(0);
    example.later(29);
    example.by_hand("backup", 1);
    assert_eq!(example.after(1), ["fence redis-1", "fence redis-2"]);
    let policy = example.policy.clone().unwrap();
    let command = command::find(&policy, "rejoin").unwrap();
    let asked = command::Asked { command: &command, who: "ann", now: example.now };
    let refused = command::claim(&example.observed, &policy, &example.ledger.state, 0, &asked);
    assert_eq!(refused, Err(command::Refused::Failover("redis-0".to_owned())));
}

#[test]
fn what_keeps_every_failover_from_working_is_said_while_the_primary_answers() {
    type Obstacle = fn(&mut Example);
    let rows: [(Obstacle, &str); 3] = [
        (
            |example| example.observed.pods.get_mut(&2).unwrap().is_gated = false,
            "pod redis-2 was created before the policy had a failover hook",
        ),
        (|example| example.observed.set.ordinals = 0..1, "no other pod has data"),
        (|example| example.ledger.state.holders.values_mut().for_each(|holder| holder.version = None), "prints no version"),
    ];
    for (obstacle, said) in rows {
        let mut example = cluster(3, "after: 30s");
        example.later(20);
        assert_eq!(example.held_by(), []);
        obstacle(&mut example);
        let holds = example.decide().holds;
        assert!(
            holds.iter().any(|held| held.reason == WaitReason::FailoverUnready && held.why.contains(said)),
            "{said}: {holds:?}"
        );
    }
}
