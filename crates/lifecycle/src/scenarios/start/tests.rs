use guardian_ledger::{Scope, Verdict};
use guardian_policy::reason::WaitReason;
use guardian_policy::{Hook, Target, When};

use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_with};
use crate::{Decision, Departed, Step};

#[test]
fn a_first_start_is_noted_and_nothing_runs() {
    let example = Example::at_rest(2);
    example.assert_at_rest();
    assert!(example.claimed.is_empty());
    let records: Vec<_> = example.ledger.records().map(|r| (r.reason, r.verdict)).collect();
    assert_eq!(records, [("FirstStart".to_owned(), Verdict::Noted), ("FirstStart".to_owned(), Verdict::Noted)]);
}

#[test]
fn with_first_start_rejoin_runs_on_new_and_on_unknown_data_until_it_succeeds() {
    for is_new in [true, false] {
        let mut example = Example::at_rest(0);
        example.policy = Some(policy_with("rejoin: {command: [wait], firstStart: true}"));
        (example.observed.set.ordinals, example.observed.set.unchanged) = (0..1, is_new);
        example.new_pod(0);
        for result in [EXIT_1, OK] {
            example.pass();
            example.end_all(&result);
            example.pass();
            example.later(600);
        }
        assert_eq!(example.told_runs, vec![("rejoin".to_owned(), "redis-0".to_owned()); 2]);
        example.assert_at_rest();
    }
}

#[test]
fn a_restarted_container_gets_one_run_and_then_silence() {
    let mut example = Example::at_rest(2);
    example.crash(1);
    let decision = example.pass();
    let [Step::Run { episode, run_id, run, .. }] = &decision.steps[..] else { panic!("{decision:?}") };
    assert_eq!((episode.reason.as_str(), episode.scope.clone()), ("Crash", Scope::Pod(run.pod_uid.clone())));
    assert_eq!((run.pod.as_str(), run.container.as_str(), run.attempt), ("redis-1", "redis", 1));
    assert_eq!(run_id, &format!("rejoin-{}-1", episode.start.as_ref().unwrap().short()));

    assert_eq!(example.decide(), Decision::default(), "nothing is decided while it runs");
    let run_id = run_id.clone();
    example.end(&run_id, outcome(OK));
    example.pass();
    example.assert_at_rest();
    let record = example.last_record();
    assert_eq!((record.verdict, record.reason.as_str(), record.attempt), (Verdict::Succeeded, "Crash", Some(1)));
    assert_eq!(record.message, "the previous container exited with code 137 (Error): rejoin succeeded after 1.2 s");
}

#[test]
fn a_replaced_pod_gets_one_run_which_knows_the_old_address() {
    let mut example = Example::at_rest(1);
    let old_ip = example.observed.pods[&0].ip.clone();
    example.new_pod(0);
    let decision = example.pass();
    let [Step::Run { episode, .. }] = &decision.steps[..] else { panic!("{decision:?}") };
    assert_eq!((episode.reason.as_str(), &episode.old_ip), ("Deleted", &old_ip));
}

/// In an upgrade of the nodes, the one with the leading controller is often the next.
#[test]
fn the_reason_of_a_drained_pod_outlasts_the_controller_that_has_seen_it_go() {
    let mut example = Example::at_rest(2);
    let leaving = example.observed.pods[&1].uid.clone();
    let departed = Departed { uid: leaving, disruption: Some("EvictionByEvictionAPI".into()), ..Departed::default() };
    example.observed.departed.insert(1, departed);
    example.pass();
    example.assert_at_rest();
    example.new_pod(1);
    example.observed.departed.clear();
    example.pass();
    let reasons: Vec<String> = example.ledger.state.episodes.values().map(|episode| episode.reason.clone()).collect();
    assert_eq!(reasons, ["Drained"]);
}

#[test]
fn the_first_sight_of_a_container_that_was_restarted_gets_a_run() {
    let mut example = Example::at_rest(0);
    example.observed.set.ordinals = 0..1;
    example.new_pod(0);
    example.crash(0);
    assert_eq!(example.pass().steps.len(), 1);
    assert_eq!(example.claimed.len(), 1);
}

#[test]
fn an_episode_whose_container_or_pod_was_replaced_ends_and_the_new_start_gets_its_own() {
    let changes: [fn(&mut Example); 2] = [|e| e.crash(0), |e| e.new_pod(0)];
    for between_attempts in [false, true] {
        for change in changes {
            let mut example = Example::at_rest(1);
            example.crash(0);
            example.pass();
            if between_attempts {
                example.end_all(&EXIT_1);
                example.pass();
            }
            change(&mut example);
            example.pass();
            assert_eq!(example.last_record().verdict, Verdict::Superseded);
            example.pass();
            // If the hook was running, it may have ended the container, so it waits for its back-off.
            example.later(5);
            example.pass();
            assert_eq!(example.claimed.len(), 2);
            let run = example.claimed[1].clone();
            assert!(run.ends_with("-1"), "attempts count anew: {run}");
            example.end(&run, outcome(OK));
            example.pass();
            example.assert_at_rest();
        }
    }
}

#[test]
fn nothing_runs_in_a_container_that_does_not() {
    let mut example = Example::at_rest(1);
    example.stop(0, "Error", 1);
    assert_eq!(example.decide(), Decision::default(), "it waits for its back-off");
    example.run_again(0);
    example.observed.pods.get_mut(&0).unwrap().deleted = Some(jiff::Timestamp::UNIX_EPOCH);
    assert_eq!(Decision { wake: None, ..example.decide() }, Decision::default(), "it is being deleted");
    example.new_pod(0);
    *example.container(0) = Default::default();
    assert_eq!(example.decide(), Decision::default(), "its image cannot be pulled");
    example.observed.pods.get_mut(&0).unwrap().containers.clear();
    assert_eq!(example.decide(), Decision::default(), "it is not scheduled");
}

#[test]
fn a_start_without_a_hook_is_answered_with_the_reason() {
    let mut example = Example::at_rest(1);
    example.policy.as_mut().unwrap().hooks.rejoin = None;
    example.crash(0);
    example.pass();
    example.assert_at_rest();
    let record = example.last_record();
    assert_eq!((record.verdict, record.reason.as_str()), (Verdict::Skipped, "Crash"));
    assert!(record.message.contains("NoHook: policy redis has no rejoin hook"), "{}", record.message);
    assert!(example.claimed.is_empty());
}

#[test]
fn a_hook_taken_out_of_the_policy_lets_its_run_end_and_makes_no_other() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    example.policy.as_mut().unwrap().hooks.rejoin = None;
    assert_eq!(example.decide(), Decision::default(), "it runs already");
    example.end_all(&EXIT_1);
    example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    example.assert_at_rest();
}

#[test]
fn another_container_in_the_policy_is_no_restart() {
    let mut example = Example::at_rest(1);
    let sidecar = crate::Container { id: "s".into(), running_since: Some(example.now), restarts: 4, ..Default::default() };
    example.observed.pods.get_mut(&0).unwrap().containers.insert("exporter".into(), sidecar);
    example.policy.as_mut().unwrap().container = Some("exporter".into());
    example.pass();
    assert!(example.claimed.is_empty());
    assert_eq!(example.decide(), Decision::default());

    example.policy.as_mut().unwrap().container = Some("rediss".into());
    let decision = example.decide();
    assert!(decision.steps.is_empty());
    assert_eq!(decision.holds[0].why, "pod redis-0 has no container rediss, which the policy names");
}

#[test]
fn on_hold_nothing_begins_and_what_ends_is_written_down() {
    let mut example = Example::at_rest(2);
    example.crash(0);
    example.pass();
    example.observed.set.hold = Some("on call".into());
    example.crash(1);
    let decision = example.pass();
    assert_eq!(
        (decision.steps.len(), decision.holds[0].reason, decision.holds[0].why.as_str()),
        (0, WaitReason::OnHold, "on call")
    );
    example.end_all(&OK);
    assert_eq!(example.pass().steps.len(), 1);
    example.observed.set.hold = None;
    example.pass();
    assert_eq!(example.claimed.len(), 2, "what came meanwhile is answered afterwards");
}

#[test]
fn an_episode_of_another_scenario_keeps_its_scope_and_is_left_alone() {
    for (whole_set, held) in [(true, 2), (false, 1)] {
        let mut example = Example::at_rest(2);
        example.crash(1);
        example.pass();
        let mut foreign = example.ledger.state.episodes.values().next().unwrap().clone();
        let mut example = Example::at_rest(2);
        foreign.scenario = "another".into();
        foreign.scope = if whole_set { Scope::Set } else { Scope::Pod(example.observed.pods[&1].uid.clone()) };
        example.ledger.state.episodes.insert("another-1".into(), foreign.clone());
        example.crash(0);
        example.crash(1);
        let decision = example.pass();
        assert_eq!((decision.steps.len(), decision.holds.len()), (2 - held, held));
        assert_eq!(
            (decision.holds[0].reason, decision.holds[0].why.as_str()),
            (WaitReason::HeldBy, format!("it waits until {} has finished", foreign.hook).as_str())
        );
        assert_eq!(example.ledger.state.episodes["another-1"], foreign);
    }
}

#[test]
fn a_pod_that_a_scale_in_takes_is_not_rejoined() {
    let mut example = Example::at_rest(3);
    example.observed.set.ordinals = 0..2;
    example.crash(2);
    example.crash(1);
    assert_eq!(example.play(&OK), ["rejoin redis-1"]);
}

#[test]
fn a_view_that_lags_behind_the_ledger_is_no_new_start() {
    let mut example = Example::at_rest(1);
    let stale = example.observed.pods.clone();
    example.later(10);
    example.crash(0);
    example.pass();
    let fresh = std::mem::replace(&mut example.observed.pods, stale.clone());
    assert_eq!(example.decide(), Decision::default(), "while the episode is open");
    example.observed.pods = fresh;
    example.end_all(&OK);
    example.pass();
    example.observed.pods = stale;
    assert_eq!(example.decide(), Decision::default(), "and once it is answered");
}

fn with_post_mortem(target: Option<Target>) -> Example {
    let mut example = Example::at_rest(3);
    let hooks = &mut example.policy.as_mut().unwrap().hooks;
    hooks.post_mortem = hooks.rejoin.clone().map(|hook| Hook { target, retries: 0, ..hook });
    example
}

#[test]
fn after_a_crash_the_post_mortem_runs_before_the_rejoin_on_a_ready_peer_or_in_the_pod() {
    for (target, ready, expected) in [
        (None, true, "postMortem redis-1"),
        (Some(Target::Any), true, "postMortem redis-2"),
        (Some(Target::Any), false, "postMortem redis-1"),
    ] {
        for result in [OK, EXIT_1] {
            let mut example = with_post_mortem(target.clone());
            example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().retries = 0;
            example.observed.pods.get_mut(&0).unwrap().ready = false;
            example.observed.pods.get_mut(&2).unwrap().ready = ready;
            example.crash(1);
            assert_eq!(example.play(&result), [expected, "rejoin redis-1"]);
            example.assert_at_rest();
        }
    }
}

#[test]
fn a_planned_stop_and_an_end_of_its_own_get_no_post_mortem() {
    let mut example = with_post_mortem(None);
    example.new_pod(1);
    assert_eq!(example.play(&OK), ["rejoin redis-1"]);
    example.stop(1, "Completed", 0);
    example.run_again(1);
    assert_eq!(example.play(&OK)[1..], ["rejoin redis-1"]);
}

#[test]
fn a_hook_for_ready_pods_waits_until_its_pod_is_ready() {
    let mut example = Example::at_rest(2);
    example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().when = When::Ready;
    example.crash(1);
    example.observed.pods.get_mut(&1).unwrap().ready = false;
    assert!(example.pass().steps.is_empty());
    example.observed.pods.get_mut(&1).unwrap().ready = true;
    assert_eq!(example.play(&OK), ["rejoin redis-1"]);
}

#[test]
fn a_post_mortem_in_a_container_that_does_not_exist_is_left_out() {
    let mut example = with_post_mortem(None);
    example.policy.as_mut().unwrap().hooks.post_mortem.as_mut().unwrap().container = Some("debgu".into());
    example.crash(1);
    assert_eq!(example.play(&OK), ["rejoin redis-1"]);
}

/// Otherwise the ledger would be written in each pass.
#[test]
fn a_set_without_replicas_is_recorded_once_even_if_its_pods_are_younger_by_the_clock_of_the_api_server() {
    let mut example = Example::at_rest(2);
    example.later(-60);
    example.observed.set.ordinals = 0..0;
    example.observed.pods.clear();
    assert_eq!(example.pass().steps.len(), 1);
    assert_eq!(example.decide().steps, []);
}

#[test]
fn every_pod_of_a_scale_out_is_told_so_whichever_is_answered_first() {
    let mut example = Example::at_rest(1);
    example.observed.set.ordinals = 0..3;
    for ordinal in [2, 1] {
        example.new_pod(ordinal);
        example.pass();
    }
    let reasons: Vec<String> = example.ledger.records().map(|record| record.reason).collect();
    assert_eq!(reasons, ["FirstStart", "ScaleOut", "ScaleOut"]);
    assert!(example.ledger.state.scaled_out.is_empty());
}
