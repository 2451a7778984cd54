use guardian_hook::protocol::RunResult;
use guardian_ledger::Record;
use guardian_policy::Policy;
use jiff::SignedDuration;

use super::*;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_of};
use crate::{Change, Loss};

fn policy() -> Policy {
    policy_of(
        "role: {command: [role]}\ntasks: {backup: {command: [backup], timeout: 1h}}\n\
         hooks: {switchover: {command: [move], target: 'role:primary', retries: 1, backoff: 5s}, \
         rejoin: {command: [rejoin], onFailure: recreate}}",
    )
}

/// Three pods at rest. The first is the primary, and its eviction has just begun to wait.
fn example() -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy());
    roles(&mut example, ["primary", "replica", "replica"]);
    ask(&mut example);
    example
}

fn roles(example: &mut Example, roles: [&str; 3]) {
    for (pod, role) in example.observed.pods.values_mut().zip(roles) {
        pod.role = (!role.is_empty()).then(|| role.to_owned());
        // The label is what the pod reports.
        let claim = guardian_policy::role::Claim::parse(role).ok().map(|claim| (claim, example.now));
        let ordinal = pod.name.rsplit('-').next().unwrap().parse().unwrap();
        example
            .observed
            .roles
            .insert(ordinal, guardian_policy::role::RoleReport { since: example.now, claim, steady: example.now, silence: None });
    }
    // The ledger says who has the role since the previous pass.
    let holders =
        example.decide().steps.into_iter().filter(|step| matches!(step, Step::Note { change: Change::Holder { .. }, .. }));
    holders.for_each(|step| step.apply(&mut example.ledger));
}

fn ask(example: &mut Example) {
    let pod = &example.observed.pods[&0];
    example.observed.hand_overs = vec![HandOver {
        lease: format!("evict-{}", pod.uid),
        uid: "lease".into(),
        version: "1".into(),
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        began: example.now,
    }];
}

/// The claimed runs of `switchover`.
fn claimed(example: &Example) -> Vec<String> {
    example.claimed.iter().filter(|run| run.starts_with(SWITCHOVER)).cloned().collect()
}

fn told(record: &Record) -> (String, String, Verdict, &str) {
    (record.hook.clone(), record.reason.clone(), record.verdict, record.pod.as_str())
}

#[test]
fn the_role_is_handed_over_once_and_the_lease_goes_when_another_pod_has_it() {
    let mut example = example();
    example.pass();
    let [run] = &claimed(&example)[..] else { panic!("{:?}", example.claimed) };
    let state = &example.ledger.state;
    assert_eq!((state.runs[run].hook.as_str(), state.runs[run].pod.as_str()), ("switchover", "redis-0"));
    let episode = state.episodes.values().next().unwrap();
    assert_eq!((episode.reason.as_str(), episode.why.as_str()), ("Drained", "the pod is to be evicted and has the role primary"));
    example.end(run, outcome(OK));
    example.pass();
    let record = example.last_record();
    assert_eq!(told(&record), ("switchover".into(), "Drained".into(), Verdict::Succeeded, "redis-0"));
    assert!(example.decide().steps.is_empty(), "it is not begun again while the Lease is there");
    assert_eq!(example.decide().upkeep.hand_overs, []);

    // The old primary reports it first. That no pod has the role does not mean that it has moved.
    roles(&mut example, ["replica", "replica", "replica"]);
    assert_eq!(example.decide().upkeep.hand_overs, []);
    roles(&mut example, ["replica", "primary", "replica"]);
    assert_eq!(example.decide().upkeep.hand_overs, example.observed.hand_overs);
    example.observed.hand_overs.clear();
    example.assert_at_rest();
}

#[test]
fn the_same_pod_is_handed_over_again_when_it_is_drained_again() {
    let mut example = example();
    example.pass();
    example.end(&claimed(&example)[0], outcome(OK));
    example.pass();
    example.later(700);
    ask(&mut example);
    example.pass();
    assert_eq!(claimed(&example).len(), 2);
    assert_ne!(claimed(&example)[0], claimed(&example)[1]);
}

#[test]
fn nothing_is_begun_for_whom_it_is_of_no_use() {
    type Spoil = fn(&mut Example);
    let table: [(&str, Spoil); 6] = [
        ("it has not the role", |e| roles(e, ["replica", "primary", "replica"])),
        ("it is not ready", |e| e.observed.pods.get_mut(&0).unwrap().ready = false),
        ("it is going", |e| e.observed.pods.get_mut(&0).unwrap().deleted = Some(Timestamp::UNIX_EPOCH)),
        ("its time is over", |e| e.later(100)),
        ("it is another pod", |e| e.observed.hand_overs[0].pod_uid = "older".into()),
        ("the policy moves no role", |e| e.policy.as_mut().unwrap().hooks.switchover = None),
    ];
    for (why, spoil) in table {
        let mut example = example();
        spoil(&mut example);
        let decision = example.decide();
        assert_eq!((decision.steps.len(), decision.holds.len()), (0, 0), "{why}: {decision:?}");
    }
    let mut example = example();
    for ordinal in [1, 2] {
        example.observed.pods.get_mut(&ordinal).unwrap().ready = false;
    }
    let decision = example.decide();
    assert_eq!((decision.steps.len(), decision.holds[0].reason), (0, reason::WaitReason::Quorum));
    assert_eq!(decision.wake, Some(example.now + HAND_OVER));
    example.observed.pods.get_mut(&2).unwrap().ready = true;
    assert_eq!(example.decide().steps.len(), 1);
    example.observed.set.hold = Some("on call".into());
    assert_eq!(example.decide().steps.len(), 0);
}

#[test]
fn a_failure_is_tried_again_only_while_the_pod_has_the_role_and_the_time() {
    for (roles_then, seconds, verdict) in [
        (["primary", "replica", "replica"], 5, None),
        (["replica", "primary", "replica"], 5, Some(Verdict::Superseded)),
        (["primary", "replica", "replica"], 100, Some(Verdict::Failed)),
    ] {
        let mut example = example();
        example.pass();
        example.end(&claimed(&example)[0], outcome(EXIT_1));
        example.pass();
        assert_eq!(example.last_record().verdict, Verdict::Retrying);
        roles(&mut example, roles_then);
        example.later(seconds);
        example.pass();
        match verdict {
            None => assert_eq!(claimed(&example).len(), 2),
            Some(verdict) => {
                assert_eq!((claimed(&example).len(), example.last_record().verdict), (1, verdict));
                assert!(example.decide().steps.is_empty(), "and then it is left");
            }
        }
    }
}

/// As after a hold, which keeps a run from starting while it waits for a slot.
#[test]
fn a_claimed_hand_over_whose_time_has_passed_is_not_begun_any_more() {
    for (seconds, steps) in [(10, 1), (100, 0)] {
        let mut example = example();
        example.pass();
        example.observed.running.clear();
        example.later(seconds);
        let asked = example.pass().steps.iter().filter(|step| step.starts().is_some()).count();
        assert_eq!(asked, steps, "after {seconds} s");
    }
}

/// Otherwise the guardian's own eviction of a primary, which the webhook delays, would block the switchover that it waits for.
#[test]
fn a_role_is_handed_over_while_its_pod_is_recreated_or_runs_a_task_and_not_while_it_rejoins() {
    type Happens = fn(&mut Example);
    let recreated: Happens = |example| {
        rejoins(example);
        example.end_all(&EXIT_1);
        (0..2).for_each(|_| drop(example.pass()));
        assert_eq!(example.evicted, ["redis-0"]);
    };
    let runs_task: Happens = |example| drop(example.by_hand("backup", 0));
    for (why, happens, switchovers) in
        [("it is recreated", recreated, 1), ("it runs a task", runs_task, 1), ("it rejoins", rejoins, 0)]
    {
        let mut example = example();
        example.observed.hand_overs.clear();
        happens(&mut example);
        ask(&mut example);
        let decision = example.pass();
        let held = decision.holds.iter().any(|held| held.reason == reason::WaitReason::HeldBy);
        assert_eq!((claimed(&example).len(), held), (switchovers, switchovers == 0), "{why}: {decision:?}");
    }
}

/// Restarts the container of the primary, so that its hook runs.
fn rejoins(example: &mut Example) {
    example.crash(0);
    example.pass();
    assert_eq!(example.told_runs, [("rejoin".to_owned(), "redis-0".to_owned())]);
}

#[test]
fn an_outcome_that_nobody_knows_is_not_repeated() {
    let mut example = example();
    example.pass();
    example.end(&claimed(&example)[0], outcome(RunResult::Interrupted));
    example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    example.later(20);
    example.pass();
    assert_eq!(claimed(&example).len(), 1);
}

#[test]
fn a_lease_of_a_pod_that_was_replaced_goes_and_one_that_nobody_has_seen_stays() {
    let mut example = example();
    example.observed.hand_overs[0].pod_uid = "older".into();
    assert_eq!(example.decide().upkeep.hand_overs, [], "what is known may be older than the Lease");
    example.later(1);
    example.new_pod(0);
    assert_eq!(example.decide().upkeep.hand_overs, example.observed.hand_overs);
    example.observed.hand_overs[0].pod = "redis-7".into();
    assert_eq!(example.decide().upkeep.hand_overs, []);
}

#[test]
fn the_ledger_forgets_hand_overs_that_are_long_over() {
    let mut example = example();
    let old = example.now - SignedDuration::from_hours(2);
    example.ledger.state.handed_over.insert("old".into(), old);
    example.pass();
    example.end(&claimed(&example)[0], outcome(OK));
    example.pass();
    let kept: Vec<&String> = example.ledger.state.handed_over.keys().collect();
    assert_eq!(kept, [&example.observed.pods[&0].uid]);
}

#[test]
fn a_role_is_not_handed_over_to_pods_that_flap_and_the_eviction_goes_on_when_its_time_is_over() {
    let mut example = example();
    let now = example.now;
    for pod in example.observed.pods.values_mut().skip(1) {
        pod.toggles = Some(crate::Toggles { began: now, last: now, changes: 6, whole: true });
    }
    example.pass();
    assert_eq!(claimed(&example), [""; 0]);
    let holds: Vec<reason::WaitReason> = example.decide().holds.iter().map(|held| held.reason).collect();
    assert_eq!(holds, [reason::WaitReason::Flapping, reason::WaitReason::Flapping, reason::WaitReason::Quorum]);
    example.observed.pods.get_mut(&2).unwrap().toggles = None;
    example.pass();
    assert_eq!(claimed(&example).len(), 1, "one that is steady is enough");
}

/// Both others have restarted, and are ready while their hook still copies what they have missed.
#[test]
fn a_pod_that_still_copies_does_not_take_over() {
    let mut example = example();
    (1..3).for_each(|ordinal| example.crash(ordinal));
    example.pass();
    assert_eq!((claimed(&example).len(), example.held_by()), (0, vec![reason::WaitReason::Quorum]));
    let rejoin = example.claimed.iter().find(|run| run.starts_with("rejoin")).unwrap().clone();
    example.end(&rejoin, outcome(OK));
    (0..2).for_each(|_| drop(example.pass()));
    assert_eq!(claimed(&example).len(), 1, "one that is back is enough");
}

#[test]
fn a_new_controller_hands_a_role_over_to_pods_that_have_just_become_ready() {
    let mut example = example();
    let since = example.now - SignedDuration::from_secs(10);
    for pod in example.observed.pods.values_mut().skip(1) {
        pod.toggles = Some(crate::Toggles::unwatched(since));
    }
    example.pass();
    assert_eq!(claimed(&example).len(), 1);
}

#[test]
fn a_switchover_that_still_runs_or_has_just_ended_is_waited_for_beyond_its_time() {
    let mut example = example();
    example.pass();
    let run = claimed(&example)[0].clone();
    example.later(100);
    assert!(example.decide().steps.is_empty(), "it runs");
    example.end(&run, outcome(OK));
    example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Succeeded);
}

/// Its hook has moved the role, but a restarted controller knows nothing of the run yet.
#[test]
fn a_restarted_controller_asks_for_the_end_of_a_switchover_even_if_the_role_has_moved() {
    let mut example = example();
    example.pass();
    let run_id = claimed(&example)[0].clone();
    example.observed.running.clear();
    roles(&mut example, ["replica", "primary", "replica"]);
    assert_eq!(example.decide().steps, [Step::Attach { run_id }]);
}

#[test]
fn a_pod_out_of_reach_is_not_waited_for_with_its_role() {
    let mut example = example();
    example.policy.as_mut().unwrap().hooks.switchover.as_mut().unwrap().timeout = std::time::Duration::from_secs(5);
    example.pass();
    let (run, since) = (claimed(&example)[0].clone(), example.now);
    example.later(97);
    let why = "connection refused".to_owned();
    example.end(&run, RunEnd::Lost { since, at: example.now, loss: Loss::NoConnection, why });
    let decision = example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Failed, "{decision:?}");
}

#[test]
fn a_switchover_that_was_removed_from_the_policy_is_not_tried_again_and_the_record_says_why() {
    let mut example = example();
    example.pass();
    example.end(&claimed(&example)[0], outcome(EXIT_1));
    example.pass();
    example.policy.as_mut().unwrap().hooks.switchover = None;
    example.pass();
    let record = example.last_record();
    assert_eq!(told(&record), ("switchover".into(), "Drained".into(), Verdict::Skipped, "redis-0"));
    assert!(record.message.contains("NoHook"), "{}", record.message);
}
