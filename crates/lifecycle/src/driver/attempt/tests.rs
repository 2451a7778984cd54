use guardian_hook::protocol::{Refusal, RunResult};
use guardian_ledger::Verdict;
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_with};
use crate::{Loss, RunEnd, Step};

fn lost(example: &Example, loss: Loss) -> RunEnd {
    RunEnd::Lost { since: example.now, at: example.now, loss, why: "the connection was cut".into() }
}

#[test]
fn a_failed_attempt_is_made_again_after_a_pause_that_doubles_and_never_more_often_than_allowed() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    for (attempt, pause) in [(1, 5), (2, 10)] {
        example.end_all(&EXIT_1);
        example.pass();
        let record = example.last_record();
        assert_eq!((record.verdict, record.attempt), (Verdict::Retrying, Some(attempt)));
        assert_eq!(example.decide().wake, Some(example.now + SignedDuration::from_secs(pause)));
        example.later(pause - 1);
        assert!(example.decide().steps.is_empty(), "not before its time");
        example.later(1);
        example.pass();
        assert_eq!(example.claimed.len(), attempt as usize + 1);
    }
    example.end_all(&RunResult::TimedOut);
    example.pass();
    example.assert_at_rest();
    assert_eq!(example.claimed.len(), 3, "one and two more");
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    assert!(example.last_record().message.ends_with("killed at its timeout, after 1.2 s, last output: no route to  [31mpeer"));
}

#[test]
fn the_pause_before_the_next_attempt_grows_to_a_quarter_of_an_hour_and_no_further() {
    let mut example = Example::at_rest(1);
    example.policy = Some(policy_with("rejoin: {command: [rejoin], retries: 4, backoff: 5m}"));
    example.crash(0);
    example.pass();
    for minutes in [5, 10, 15, 15] {
        example.end_all(&EXIT_1);
        example.pass();
        assert_eq!(example.decide().wake, Some(example.now + SignedDuration::from_mins(minutes)));
        example.later(minutes * 60);
        example.pass();
    }
}

/// The time was written by a controller whose clock was ahead.
#[test]
fn an_attempt_that_is_to_wait_for_longer_than_any_pause_is_due() {
    for (minutes, steps) in [(15, 0), (16, 1)] {
        let mut example = Example::at_rest(1);
        example.crash(0);
        example.pass();
        example.end_all(&EXIT_1);
        example.pass();
        let next = example.now + SignedDuration::from_mins(minutes);
        example.ledger.state.episodes.values_mut().for_each(|episode| episode.next = Some(next));
        assert_eq!(example.pass().steps.len(), steps, "{minutes}");
    }
}

#[test]
fn a_refusal_is_told_in_words() {
    let refusals = [
        (Refusal::OtherPod { uid: "b".into() }, "this is another pod with the same name (b)"),
        (Refusal::BadRequest { message: "no command".into() }, "no command"),
        (Refusal::UnsupportedVersion { asked: 2, supported: 1 }, "it supports requests up to version 1, not 2"),
        (Refusal::NotInstalled { message: "no pod.json".into() }, "no pod.json; the pod's init container has not run"),
        (Refusal::Unwritable { message: "disk full".into() }, "it cannot record the start: disk full"),
        (Refusal::StillRunning, "it is still running"),
        (Refusal::Unknown, "its reason is unknown to this version of the guardian"),
    ];
    for (refusal, words) in refusals {
        assert_eq!(crate::refusal(&refusal), words);
    }
}

#[test]
fn every_way_to_fail_is_told_and_counts_as_one_attempt() {
    let missing = || "/bin/redis-cli".to_owned();
    for (result, told) in [
        (EXIT_1, "exited with code 1"),
        (RunResult::Signaled { signal: 9 }, "was killed by signal 9"),
        (RunResult::TimedOut, "killed at its timeout"),
        (RunResult::NotFound { what: missing() }, "cannot find /bin/redis-cli"),
        (RunResult::NotExecutable { what: missing() }, "cannot execute /bin/redis-cli"),
        (RunResult::NotStarted { message: "no memory".into() }, "not started: no memory"),
        (RunResult::Interrupted, "was interrupted"),
        (RunResult::Unknown, "cannot read its response"),
    ] {
        let mut example = Example::at_rest(1);
        example.crash(0);
        example.pass();
        example.end_all(&result);
        example.pass();
        assert_eq!(example.last_record().verdict, Verdict::Retrying);
        assert!(example.last_record().message.contains(told), "{}", example.last_record().message);
    }
}

#[test]
fn an_attempt_of_unknown_outcome_is_made_again_only_where_the_hook_allows_it() {
    for (idempotent, verdict) in [(true, Verdict::Retrying), (false, Verdict::Failed)] {
        let mut example = Example::at_rest(1);
        example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().idempotent = idempotent;
        example.crash(0);
        example.pass();
        example.end_all(&RunResult::Interrupted);
        example.pass();
        assert_eq!(example.last_record().verdict, verdict);
    }
}

#[test]
fn a_runner_out_of_reach_is_asked_again_under_the_same_id_until_it_cannot_be_running_any_more() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    let run = example.claimed[0].clone();
    let since = example.now;
    let mut asked = 0;
    while example.ledger.state.runs.contains_key(&run) {
        let at = example.now;
        example.end(&run, RunEnd::Lost { since, at, loss: Loss::NoAnswer, why: "the connection was cut".into() });
        assert_eq!(example.decide().steps.len(), usize::from(asked == 60), "asked again after a pause only");
        example.later(2);
        example.pass();
        asked += 1;
    }
    assert_eq!(example.claimed, [run], "one id only");
    assert_eq!(asked, 61, "every 2 s, to 90 s beyond its time out of 30 s");
    let record = example.last_record();
    assert_eq!(record.verdict, Verdict::Retrying);
    assert!(record.message.contains("the connection was cut"), "{}", record.message);
}

/// The runner is not asked while the StatefulSet is on hold, nor by a controller that is delayed.
#[test]
fn a_runner_that_was_not_asked_for_long_is_asked_once_more_before_its_outcome_counts_as_unknown() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    let run = example.claimed[0].clone();
    let end = lost(&example, Loss::NoAnswer);
    example.end(&run, end);
    example.later(3600);
    assert_eq!(example.pass().steps, [Step::Attach { run_id: run.clone() }]);
    example.end(&run, outcome(OK));
    example.pass();
    example.assert_at_rest();
    assert_eq!(example.last_record().verdict, Verdict::Succeeded);
}

#[test]
fn where_the_guardian_has_no_right_to_exec_it_says_so_and_asks_seldom() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    let run = example.claimed[0].clone();
    let end = lost(&example, Loss::Denied);
    example.end(&run, end);
    let decision = example.pass();
    assert_eq!((decision.steps.len(), decision.holds[0].reason), (0, WaitReason::Forbidden));
    assert_eq!(decision.wake, Some(example.now + SignedDuration::from_mins(5)));
    example.later(300);
    assert_eq!(example.pass().steps, [Step::Attach { run_id: run.clone() }]);
    example.end(&run, outcome(OK));
    example.pass();
    example.assert_at_rest();
}

/// Exec to its node fails for hours: it is unknown how the hook ends, so it has not failed.
#[test]
fn a_hook_that_nobody_could_be_asked_for_waits_for_as_long_as_its_pod_runs_and_uses_up_no_attempt() {
    let mut example = Example::at_rest(1);
    example.policy = Some(policy_with("rejoin: {command: [rejoin], timeout: 30s, onFailure: recreate}"));
    example.crash(0);
    let (claimed, mut asked) = (example.now, Vec::new());
    while example.now < claimed + SignedDuration::from_hours(2) {
        if example.pass().steps.iter().any(|step| step.starts().is_some()) {
            let (run, end) = (example.claimed[0].clone(), lost(&example, Loss::NoConnection));
            example.end(&run, end);
            asked.push(example.now.duration_since(claimed).as_secs());
        }
        let held = example.decide().holds.iter().any(|held| held.reason == WaitReason::ApiUnavailable);
        assert_eq!(held, asked.last() >= Some(&120), "{asked:?}");
        example.later(1);
    }
    assert_eq!(asked[60..65], [120, 180, 270, 405, 608], "ever more seldom, and at least every five minutes: {asked:?}");
    assert_eq!(example.claimed.len(), 1);
    example.later(300);
    example.pass();
    example.end_all(&OK);
    example.pass();
    assert_eq!((example.last_record().verdict, example.evicted.len()), (Verdict::Succeeded, 0));
    example.assert_at_rest();
}

#[test]
fn a_restarted_controller_hands_the_claimed_run_over_again_under_its_id() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.pass();
    let run = example.claimed[0].clone();
    example.observed.running.clear();
    assert_eq!(example.pass().steps, [Step::Attach { run_id: run.clone() }]);
    assert_eq!(example.claimed.len(), 1);
    example.end(&run, outcome(OK));
    example.pass();
    example.assert_at_rest();
}

/// A pod that was created before is what a late watch shows, and no replacement.
#[test]
fn a_hook_is_over_when_its_pod_has_a_successor_even_before_that_one_has_started() {
    for (seconds, is_over) in [(1, true), (-1, false)] {
        let mut example = Example::at_rest(1);
        example.crash(0);
        example.pass();
        let created = example.observed.pods[&0].created + SignedDuration::from_secs(seconds);
        example.new_pod(0);
        let other = example.observed.pods.get_mut(&0).unwrap();
        (other.created, other.containers) = (created, std::collections::BTreeMap::new());
        example.pass();
        assert_eq!(example.ledger.state.runs.is_empty(), is_over, "{seconds}");
    }
}

#[test]
fn a_command_that_outlives_its_timeout_has_no_outcome_yet() {
    let now = Example::at_rest(0).now;
    let ended = |result| match outcome(result) {
        RunEnd::Outcome(outcome) => RunEnd::answer(*outcome, now, now),
        RunEnd::Snapshots(_) | RunEnd::Lost { .. } => panic!("the example answers"),
    };
    assert!(matches!(ended(RunResult::Refused { why: Refusal::StillRunning }), RunEnd::Lost { loss: Loss::NoAnswer, .. }));
    assert!(matches!(ended(RunResult::TimedOut), RunEnd::Outcome(_)));
}

#[test]
fn only_asking_for_a_run_again_leaves_the_ledger_as_it_is() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    let claims = example.pass();
    example.observed.running.clear();
    let asks = example.decide();
    assert_eq!((claims.steps[0].is_written(), asks.steps[0].is_written()), (true, false));
}
