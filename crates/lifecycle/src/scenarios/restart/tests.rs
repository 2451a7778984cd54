use std::collections::BTreeSet;

use guardian_hook::protocol::RunResult;
use guardian_policy::Update;
use guardian_policy::reason::WaitReason;

use super::*;
use crate::observed::{Container, RunEnd};
use crate::tests::example::{Example, outcome, policy_with};
use crate::{MayStart, entry};

const OK: RunResult = RunResult::Exited { code: 0 };
const HOOKS: &str = "position: {command: [say]}, restart: {command: [seed]}, rejoin: {command: [follow]}";

/// Members with volumes, and what `position` prints in each of them.
struct Cluster {
    example: Example,
    says: Vec<&'static str>,
}

impl Cluster {
    fn of(says: &[&'static str], hooks: &str) -> Self {
        let mut example = Example::at_rest(0);
        example.observed.set.has_volumes = true;
        example.observed.set.ordered = false;
        example.observed.set.ordinals = 0..u32::try_from(says.len()).unwrap();
        example.policy = Some(policy_with(hooks));
        for ordinal in example.observed.set.ordinals.clone() {
            example.new_volume(ordinal);
            example.new_pod(ordinal);
        }
        let mut cluster = Self { example, says: says.to_vec() };
        cluster.play();
        cluster.example.told_runs.clear();
        cluster
    }

    /// All nodes restart: the pods stay, and wait in their init containers.
    fn power_cut(&mut self) {
        let now = self.example.now;
        for pod in self.example.observed.pods.values_mut() {
            pod.ready = false;
            pod.containers.values_mut().for_each(|app| app.running_since = None);
            pod.init = Some(Container { id: format!("init-{}", pod.uid), running_since: Some(now), ..Container::default() });
        }
    }

    /// All pods are gone at once.
    fn fall(says: &[&'static str]) -> Self {
        let mut cluster = Self::of(says, HOOKS);
        cluster.example.later(3600);
        cluster.example.observed.pods.clear();
        cluster
    }

    /// A new pod waits in its init container.
    fn comes(&mut self, ordinal: u32) {
        self.example.new_pod(ordinal);
        let now = self.example.now;
        let pod = self.pod(ordinal);
        let app = pod.containers.get_mut("redis").unwrap();
        let init = Container { id: format!("init-{}", app.id), running_since: Some(now), ..Container::default() };
        (app.id, app.running_since) = (String::new(), None);
        (pod.ready, pod.init) = (false, Some(init));
    }

    fn pod(&mut self, ordinal: u32) -> &mut Pod {
        self.example.observed.pods.get_mut(&ordinal).unwrap()
    }

    fn entry(&self, ordinal: u32) -> MayStart {
        let Example { observed, policy, ledger, .. } = &self.example;
        entry(observed, policy.as_ref(), &ledger.state, ordinal)
    }

    /// Those who may start do so, and are ready after a while.
    fn start(&mut self) -> Vec<u32> {
        let waiting: Vec<u32> =
            self.example.observed.pods.iter().filter(|(_, pod)| pod.init.is_some()).map(|(n, _)| *n).collect();
        let has_peer = self.example.observed.pods.values().any(Pod::is_up);
        let is_free = |ordinal: &u32| match self.entry(*ordinal) {
            MayStart::Now | MayStart::AfterRun(_) => true,
            MayStart::AfterPeerAnswers => has_peer,
            MayStart::No | MayStart::AfterFailover => false,
        };
        let free: Vec<u32> = waiting.into_iter().filter(is_free).collect();
        let now = self.example.now;
        for ordinal in &free {
            let pod = self.pod(*ordinal);
            let id = format!("app-{}", pod.init.take().unwrap().id);
            let app = pod.containers.get_mut("redis").unwrap();
            (app.id, app.running_since, pod.ready) = (id, Some(now), true);
        }
        free
    }

    /// Makes passes while hooks run, until nothing more is decided.
    fn play(&mut self) {
        (0..20).for_each(|_| self.step());
    }

    /// The hooks that run end, and one pass follows.
    fn step(&mut self) {
        for run in self.example.observed.running.clone() {
            let Some(claimed) = self.example.ledger.state.runs.get(&run).cloned() else { continue };
            let ordinal: usize = claimed.pod.rsplit('-').next().unwrap().parse().unwrap();
            let mut end = outcome(OK);
            if let (RunEnd::Outcome(outcome), "position") = (&mut end, claimed.hook.as_str()) {
                outcome.stdout.text = format!("{}\n", self.says[ordinal]);
            }
            self.example.end(&run, end);
        }
        self.example.later(1);
        self.example.pass();
    }

    fn runs(&self, hook: &str) -> Vec<String> {
        self.example.told_runs.iter().filter(|(name, _)| name == hook).map(|(_, pod)| pod.clone()).collect()
    }

    /// The sentence by which it is held.
    fn why(&mut self) -> String {
        self.example.later(30);
        let held = self.example.decide().holds.into_iter().find(|held| held.reason == WaitReason::ClusterRestart);
        held.map(|held| held.why).unwrap_or_default()
    }
}

#[test]
fn the_newest_data_starts_the_cluster_and_the_others_follow_one_by_one() {
    let mut cluster = Cluster::fall(&["a 7", "a 9", "a 8"]);
    (0..3).for_each(|ordinal| cluster.comes(ordinal));
    assert!((0..3).all(|ordinal| cluster.entry(ordinal) == MayStart::No));
    cluster.play();
    assert_eq!((cluster.runs("position").len(), cluster.runs("restart")), (3, vec!["redis-1".to_owned()]));
    let mut order = Vec::new();
    for _ in 0..3 {
        order.push(cluster.start());
        cluster.play();
    }
    assert_eq!(order, [[1], [0], [2]]);
    assert_eq!((cluster.runs("restart").len(), cluster.runs("rejoin").len()), (1, 3));
    assert_eq!(cluster.example.ledger.state.restart, None);
    cluster.example.assert_at_rest();
}

#[test]
fn nobody_is_told_to_leave_out_all_members() {
    let mut cluster = Cluster::fall(&["a 7", "a 7"]);
    cluster.comes(0);
    cluster.example.later(60);
    (0..3).for_each(|_| drop(cluster.example.pass()));
    let why = cluster.why();
    assert!(why.ends_with("Missing: redis-0 (runs position), redis-1 (has no pod)"), "{why}");
}

#[test]
fn nobody_starts_before_every_volume_has_been_heard() {
    let mut cluster = Cluster::fall(&["a 7", "a 9", "a 8"]);
    cluster.comes(0);
    cluster.comes(2);
    cluster.play();
    let why = cluster.why();
    assert!(why.contains("Missing: redis-1 (has no pod)") && why.contains("redis-0 says `a 7`, redis-2 says `a 8`"), "{why}");
    assert!(why.contains("`guardian start -n shop redis --without redis-1`"), "{why}");
    assert_eq!((cluster.runs("restart").len(), cluster.start().len()), (0, 0));
    cluster.comes(1);
    cluster.play();
    assert_eq!((cluster.runs("restart"), cluster.start()), (vec!["redis-1".to_owned()], vec![1]));
}

#[test]
fn who_is_left_out_is_not_waited_for_and_follows_later() {
    let mut cluster = Cluster::fall(&["a 7", "a 9", "a 8"]);
    cluster.comes(0);
    cluster.comes(2);
    cluster.play();
    cluster.example.ledger.state.restart.get_or_insert_default().without.insert(1);
    cluster.play();
    assert_eq!((cluster.runs("restart"), cluster.start()), (vec!["redis-2".to_owned()], vec![2]));
    cluster.comes(1);
    cluster.play();
    assert_eq!(cluster.start(), [0]);
    cluster.play();
    assert_eq!(cluster.start(), [1]);
}

#[test]
fn a_pod_of_a_living_cluster_starts_at_once_after_a_pod_has_answered() {
    let mut cluster = Cluster::of(&["a 1", "a 1", "a 1"], HOOKS);
    cluster.comes(0);
    assert_eq!(cluster.entry(0), MayStart::AfterPeerAnswers);
    cluster.example.pass();
    assert_eq!(cluster.runs("position").len(), 0);
}

/// A database may be ready only with a majority.
#[test]
fn while_a_member_runs_without_being_ready_the_others_start_and_help_it() {
    let mut cluster = Cluster::of(&["a 1", "a 1", "a 1"], HOOKS);
    cluster.pod(2).ready = false;
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    assert_eq!([0, 1].map(|ordinal| cluster.entry(ordinal)), [MayStart::AfterPeerAnswers, MayStart::AfterPeerAnswers]);
}

/// Pods that are older than the guardian run unseen.
#[test]
fn whoever_misses_pods_looks_for_them_before_anybody_is_asked() {
    let mut cluster = Cluster::fall(&["a 1", "a 1"]);
    cluster.comes(0);
    assert_eq!(cluster.entry(0), MayStart::AfterPeerAnswers);
    cluster.example.pass();
    assert_eq!(cluster.runs("position").len(), 0);
}

#[test]
fn a_new_cluster_and_a_policy_without_position_wait_for_nobody() {
    let mut cluster = Cluster::of(&[], HOOKS);
    cluster.example.observed.set.ordinals = 0..2;
    for ordinal in 0..2 {
        cluster.example.new_volume(ordinal);
        cluster.comes(ordinal);
    }
    assert_eq!([0, 1].map(|ordinal| cluster.entry(ordinal)), [MayStart::Now, MayStart::Now]);
    assert_eq!(cluster.why(), "", "however long they take to prepare");
    let mut cluster = Cluster::fall(&["a 1"]);
    cluster.comes(0);
    cluster.example.policy = Some(policy_with("rejoin: {command: [follow]}"));
    assert_eq!(cluster.entry(0), MayStart::Now);
}

#[test]
fn a_lost_volume_is_not_asked_and_never_starts_first() {
    let mut cluster = Cluster::fall(&["a 900", "a 1"]);
    cluster.example.new_volume(0);
    cluster.comes(0);
    cluster.comes(1);
    cluster.play();
    assert_eq!((cluster.runs("position"), cluster.start()), (vec!["redis-1".to_owned()], vec![1]));
}

#[test]
fn a_pod_that_has_lost_its_data_or_is_back_again_lets_the_others_go_first() {
    let mut cluster = Cluster::fall(&["a 7", "a 9", "a 8", "a 8"]);
    cluster.example.new_volume(0);
    (0..4).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    let mut order = vec![cluster.start()];
    cluster.play();
    order.push(cluster.start());
    cluster.comes(2);
    for _ in 0..3 {
        cluster.play();
        order.push(cluster.start());
    }
    assert_eq!(order, [[1], [2], [3], [2], [0]]);
}

#[test]
fn the_others_follow_although_the_clock_was_ahead_when_the_first_one_was_let_in() {
    let mut cluster = Cluster::fall(&["a 9", "a 7"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    assert_eq!(cluster.start(), [0]);
    cluster.pod(0).ready = false;
    let seed = cluster.example.ledger.state.restart.as_mut().and_then(|restart| restart.seed.as_mut());
    seed.unwrap().at += SignedDuration::from_hours(24);
    cluster.play();
    assert_eq!(cluster.entry(1), MayStart::AfterPeerAnswers);
}

#[test]
fn of_equals_one_starts_and_it_stays_the_same_one() {
    let mut cluster = Cluster::fall(&["a 5", "a 5", "none"]);
    (0..3).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    assert_eq!(cluster.start(), [0]);
    // It dies before it is ready, and nothing of it was lost.
    cluster.comes(0);
    cluster.play();
    assert_eq!((cluster.runs("restart"), cluster.start()), (vec!["redis-0".to_owned(); 2], vec![0]));
}

#[test]
fn if_the_first_one_is_lost_before_anybody_has_followed_nobody_takes_its_place() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    assert_eq!(cluster.start(), [1]);
    cluster.pod(1).ready = false;
    cluster.play();
    assert_eq!(cluster.start().len(), 0, "the others wait until it is ready");
    cluster.example.observed.pods.remove(&1);
    cluster.play();
    assert_eq!((cluster.runs("restart").len(), cluster.start().len()), (1, 0));
    assert!(cluster.why().contains("Missing: redis-1 (has no pod)"));
}

/// Its `restart` hook may still succeed, and then it starts a cluster too.
#[test]
fn while_restart_runs_in_a_pod_nobody_else_is_chosen_even_if_it_is_left_out() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    while cluster.runs("restart").is_empty() {
        cluster.step();
    }
    cluster.example.ledger.state.restart.get_or_insert_default().without.insert(1);
    (0..5).for_each(|_| drop(cluster.example.pass()));
    assert_eq!(cluster.runs("restart"), ["redis-1"]);
    let run = cluster.example.observed.running.first().cloned().unwrap();
    cluster.example.end(&run, outcome(RunResult::Exited { code: 1 }));
    cluster.play();
    assert_eq!((cluster.runs("restart"), cluster.start()), (vec!["redis-1".to_owned(), "redis-0".to_owned()], vec![0]));
}

/// A message for a run of the init container reaches the next one in the same pod.
#[test]
fn once_others_have_followed_the_first_one_is_not_let_in_by_an_outdated_view() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    let outdated = cluster.example.observed.clone();
    assert!(matches!(cluster.entry(1), MayStart::AfterRun(run_id) if run_id.starts_with("restart-")));
    assert_eq!(cluster.start(), [1]);
    cluster.play();
    assert_eq!(cluster.entry(0), MayStart::AfterPeerAnswers);
    cluster.example.observed = outdated;
    assert_eq!(cluster.entry(1), MayStart::No);
}

#[test]
fn two_histories_and_words_that_are_no_position_are_held_with_what_was_said() {
    let mut cluster = Cluster::fall(&["a 7", "b 9"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    let why = cluster.why();
    assert!(why.contains("different histories: redis-0 says `a 7`, redis-1 says `b 9`"), "{why}");
    assert_eq!(cluster.runs("restart").len(), 0);

    let mut cluster = Cluster::fall(&["a 7", "seqno: -1 a"]);
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    let why = cluster.why();
    assert!(why.contains("redis-1 (position fails, see `guardian history`)"), "{why}");
    let last = cluster.example.last_record().message;
    assert!(last.contains("has to print `LINEAGE INTEGER` or `none`, not \"seqno: -1 a\""), "{last}");
    cluster.says[1] = "a 8";
    cluster.example.later(120);
    cluster.play();
    assert_eq!(cluster.start(), [1]);
}

/// As with GTIDs, where a member may have transactions of its own.
#[test]
fn who_lacks_anything_that_another_member_has_does_not_start_first() {
    for (says, first) in [
        (["group 100", "group 98\nown 5", "group 97"], None),
        (["group 100", "group 100\nown 5", "group 97"], Some(1)),
        (["own 5\ngroup 98", "group 98\nown 5", "none"], Some(0)),
    ] {
        let mut cluster = Cluster::fall(&says);
        (0..3).for_each(|ordinal| cluster.comes(ordinal));
        cluster.play();
        assert_eq!(cluster.start().first().copied(), first, "{says:?}");
        let asks = cluster.why().contains("different histories: redis-0 says `group 100`, redis-1 says `group 98 own 5`");
        assert_eq!(asks, first.is_none(), "{says:?}");
    }
}

#[test]
fn with_ordered_pods_the_missing_ones_are_named_with_the_reason() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    cluster.example.observed.set.ordered = true;
    cluster.comes(0);
    cluster.play();
    let why = cluster.why();
    assert!(why.contains("redis-1 (has no pod before the first one is ready: podManagementPolicy is OrderedReady)"), "{why}");
}

#[test]
fn without_a_restart_hook_the_newest_starts_all_the_same_and_is_recorded() {
    let mut cluster = Cluster::of(&["a 7", "a 9"], "position: {command: [say]}");
    cluster.example.observed.pods.clear();
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    let Record { hook, pod, message, .. } = cluster.example.last_record();
    assert_eq!((hook.as_str(), pod.as_str()), ("restart", "redis-1"));
    assert!(
        message.ends_with("no other pod has newer data (redis-0 says `a 7`, redis-1 says `a 9`): it starts first"),
        "{message}"
    );
    assert_eq!(cluster.start(), [1]);
    cluster.play();
    assert_eq!(cluster.start(), [0]);
}

/// After a power cut, or after a shutdown that is ended with fewer replicas than before.
#[test]
fn members_that_are_scaled_in_while_nobody_runs_may_have_the_newest_data() {
    for has_answered in [false, true] {
        let mut cluster = Cluster::fall(&["a 7", "a 9", "a 8"]);
        cluster.comes(0);
        if has_answered {
            cluster.comes(1);
            cluster.play();
        }
        let example = &mut cluster.example;
        example.observed.set.ordinals = 0..1;
        example.observed.pods.retain(|ordinal, _| *ordinal == 0);
        example.observed.volumes.retain(|ordinal, _| *ordinal == 0);
        cluster.play();
        assert_eq!((cluster.entry(0), cluster.start()), (MayStart::No, vec![]), "{has_answered}");
        let why = cluster.why();
        assert!(why.contains("redis-1 (was removed by a scale-in while no pod ran"), "{why}");
        assert!(why.contains("--without redis-1 redis-2`"), "{why}");
        cluster.example.ledger.state.restart.as_mut().unwrap().without = [1, 2].into();
        cluster.play();
        assert_eq!(cluster.start(), [0]);
        cluster.play();
        assert_eq!(cluster.example.ledger.state.restart, None);
        cluster.example.assert_at_rest();
    }
}

#[test]
fn members_that_are_scaled_in_while_others_run_are_not_waited_for() {
    for hold in [None, Some("on call".to_owned())] {
        let mut cluster = Cluster::of(&["a 7", "a 7", "a 7"], HOOKS);
        cluster.example.observed.set.hold = hold;
        cluster.example.observed.set.ordinals = 0..1;
        cluster.example.observed.pods.retain(|ordinal, _| *ordinal == 0);
        cluster.play();
        cluster.example.observed.pods.clear();
        cluster.comes(0);
        cluster.play();
        cluster.example.observed.set.hold = None;
        cluster.play();
        assert_eq!(cluster.start(), [0]);
    }
}

/// The template that an update has brought may be what keeps a pod from answering.
#[test]
fn a_pod_that_cannot_answer_gets_the_corrected_template() {
    for runs in [false, true] {
        cannot_answer(runs);
    }
}

fn cannot_answer(runs: bool) {
    let mut cluster = Cluster::fall(&["a 7", "a 9", if runs { "nonsense" } else { "a 8" }]);
    let policy = cluster.example.policy.as_mut().unwrap();
    policy.update = Some(Update::default());
    (0..3).for_each(|ordinal| cluster.comes(ordinal));
    if !runs {
        cluster.pod(2).init.as_mut().unwrap().running_since = None;
    }
    cluster.play();
    assert_eq!(cluster.example.evicted, [""; 0]);
    cluster.example.observed.set.revision = Some("r2".into());
    cluster.play();
    let evicted: BTreeSet<&String> = cluster.example.evicted.iter().collect();
    assert_eq!(evicted, ["redis-2".to_owned()].iter().collect(), "the others have answered");
}

#[test]
fn a_pod_that_has_just_been_let_in_is_not_updated() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    let policy = cluster.example.policy.as_mut().unwrap();
    policy.update = Some(Update::default());
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    cluster.example.observed.set.revision = Some("r2".into());
    cluster.pod(1).init = None;
    cluster.play();
    assert_eq!(cluster.example.evicted, [""; 0]);
}

#[test]
fn on_hold_it_is_said_that_no_pod_starts() {
    let mut cluster = Cluster::fall(&["a 7", "a 9"]);
    cluster.example.observed.set.hold = Some("power works".into());
    (0..2).for_each(|ordinal| cluster.comes(ordinal));
    cluster.play();
    assert_eq!((cluster.start(), cluster.runs("position").len()), (vec![], 0));
    assert!(cluster.why().contains("cannot start while the StatefulSet is on hold"), "{}", cluster.why());
}

#[test]
fn a_hook_that_a_power_cut_has_interrupted_keeps_nobody_from_being_asked() {
    let mut cluster = Cluster::of(&["a 7", "a 9", "a 8"], "position: {command: [say]}, rejoin: {command: [follow], retries: 3}");
    cluster.example.crash(1);
    cluster.example.pass();
    cluster.example.end_all(&RunResult::Exited { code: 1 });
    cluster.example.pass();
    cluster.power_cut();
    cluster.play();
    assert_eq!((cluster.runs("position").len(), cluster.start()), (3, vec![1]));
}

#[test]
fn members_on_restored_volumes_of_an_older_set_wait_until_somebody_says_whose_data_they_have() {
    let mut cluster = Cluster::of(&["a 7", "a 9"], "position: {command: [say]}, join: {command: [join]}");
    cluster.example.made_again("set-2");
    for ordinal in 0..2 {
        cluster.example.new_volume(ordinal);
        cluster.example.observed.volumes.get_mut(&ordinal).unwrap().is_copy = true;
        cluster.comes(ordinal);
    }
    cluster.play();
    assert_eq!((cluster.start(), cluster.example.held_by()), (vec![], vec![WaitReason::UnknownHistory]));
    let uids: Vec<String> = cluster.example.observed.volumes.values().map(|volume| volume.uid.clone()).collect();
    cluster.example.ledger.state.adopt(uids, guardian_ledger::Adopted::Member);
    cluster.play();
    assert_eq!(cluster.start(), [1]);
}

#[test]
fn half_a_copy_starts_no_cluster() {
    let hooks =
        "position: {command: [say]}, rejoin: {command: [follow], onFailure: reinit}, reinit: {command: [copy], retries: 3}";
    let mut cluster = Cluster::of(&["a 7", "a 9", "a 8"], hooks);
    cluster.example.crash(1);
    cluster.example.pass();
    cluster.example.end_all(&RunResult::Exited { code: 1 });
    (0..2).for_each(|_| drop(cluster.example.pass()));
    assert_eq!(cluster.example.runs().last().unwrap(), "reinit redis-1");
    cluster.example.end_all(&RunResult::Exited { code: 1 });
    cluster.example.pass();
    cluster.power_cut();
    cluster.play();
    assert_eq!(cluster.start(), [2]);
}

/// A new StatefulSet is scaled out before its first pod has started, and the second pod is created some seconds after its PVC.
fn scaled_out_early(seconds: i64, revision: &str) -> Cluster {
    let mut cluster = Cluster::of(&[], &format!("{HOOKS}, join: {{command: [copy]}}"));
    cluster.says = vec!["none"; 2];
    cluster.example.new_volume(0);
    cluster.comes(0);
    cluster.example.later(3);
    (cluster.example.observed.set.unchanged, cluster.example.observed.set.ordinals) = (false, 0..2);
    cluster.example.new_volume(1);
    cluster.example.later(seconds);
    cluster.comes(1);
    revision.clone_into(&mut cluster.pod(1).revision);
    cluster.play();
    cluster
}

#[test]
fn a_pod_that_is_created_late_in_a_scale_out_has_a_new_volume() {
    for seconds in [0, 2, 60] {
        let mut cluster = scaled_out_early(seconds, "r1");
        assert_eq!((cluster.runs("position"), cluster.start()), (vec![], vec![0, 1]), "{seconds} s");
    }
}

#[test]
fn an_empty_volume_with_an_unknown_history_starts_no_cluster_until_a_person_has_answered() {
    for (seconds, revision) in [(61, "r1"), (2, "r2")] {
        let mut cluster = scaled_out_early(seconds, revision);
        assert_eq!((cluster.runs("restart"), cluster.start()), (vec![], vec![]), "{seconds} s");
        assert_eq!(cluster.example.held_by(), [WaitReason::UnknownHistory]);
        let volume = cluster.example.observed.volumes[&1].uid.clone();
        cluster.example.ledger.state.adopt(vec![volume], guardian_ledger::Adopted::New);
        cluster.play();
        assert_eq!(cluster.start(), [0, 1]);
    }
}
