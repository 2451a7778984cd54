//! Tests of snapshots: what follows from how a freeze has ended.

use guardian_hook::protocol::RunResult;
use guardian_policy::reason;

use super::*;
use crate::tests::example::{Example, outcome, policy_with};

const HOLD: &str = "freeze: {command: [lock], hold: true, max: 20s}";

/// A user wants a snapshot of two pods.
fn asked(hooks: &str) -> Example {
    let mut example = Example::at_rest(2);
    example.policy = Some(policy_with(hooks));
    example.observed.set.claims = vec!["data".into(), "log".into()];
    example.ledger.state.snapshot =
        Some(Snapshot { name: "monday".into(), why: "requested by alice".into(), left: vec![0, 1], ..Snapshot::default() });
    example.pass();
    example.pass();
    example
}

/// Ends the only run: the VolumeSnapshots are taken, if there are any, and the freeze ends like this.
fn end(example: &mut Example, are_taken: bool, freeze: Option<RunResult>) {
    let run = example.observed.running.first().unwrap().clone();
    let ordinal = example.ledger.state.episodes.values().next().unwrap().ordinal.unwrap();
    let snapshot = example.ledger.state.snapshot.clone().unwrap();
    let all = cuts(&example.observed, &snapshot, ordinal).into_iter().map(|cut| VolumeSnapshot { at: Some(example.now), ..cut });
    let freeze = freeze.map(|result| match outcome(result) {
        RunEnd::Outcome(outcome) => Ok(*outcome),
        _ => Err(String::new()),
    });
    let has_stood = matches!(&freeze, Some(Ok(outcome)) if outcome.result == RunResult::Released);
    let cuts = all.filter(|_| are_taken).map(|cut| VolumeSnapshot { frozen: has_stood, ..cut }).collect();
    let taken = Taken { cuts, freeze };
    example.end(&run, RunEnd::Snapshots(Box::new(taken)));
    (0..3).for_each(|_| drop(example.pass()));
}

/// Name of each VolumeSnapshot that was taken of frozen data, or `-` for one that was not.
fn frozen(example: &Example) -> Vec<String> {
    let snapshot = example.ledger.state.snapshot.as_ref().unwrap();
    snapshot.cuts.iter().map(|cut| if cut.frozen { cut.name.clone() } else { "-".into() }).collect()
}

#[test]
fn one_pod_after_the_other_is_frozen_for_at_most_max() {
    let mut example = asked(HOLD);
    assert_eq!(example.runs(), ["freeze redis-0"]);
    assert_eq!(example.ledger.state.runs.values().next().unwrap().timeout_ms, 20_000);
    end(&mut example, true, Some(RunResult::Released));
    end(&mut example, true, Some(RunResult::Released));
    assert_eq!(example.runs(), ["freeze redis-0", "freeze redis-1"]);
    assert_eq!(
        frozen(&example),
        ["data-redis-0-monday", "log-redis-0-monday", "data-redis-1-monday", "log-redis-1-monday"],
        "every volume"
    );
    let last = example.last_record();
    assert_eq!(
        (last.verdict, last.message.as_str()),
        (Verdict::Succeeded, "requested by alice: 2 VolumeSnapshots, freeze held for 1.2 s")
    );
    assert_eq!(example.ledger.state.snapshot.as_ref().unwrap().pending, Some(example.now), "it is not ready to use yet");
    example.assert_at_rest();
}

#[test]
fn only_a_freeze_that_was_let_go_has_stood_until_then() {
    for result in [RunResult::TimedOut, RunResult::Interrupted, RunResult::Exited { code: 0 }] {
        let mut example = asked(HOLD);
        end(&mut example, true, Some(result.clone()));
        assert_eq!(frozen(&example), ["-", "-"], "{result:?}");
        assert_eq!(example.last_record().verdict, Verdict::Failed, "{result:?}");
        assert_eq!(example.runs().len(), 2, "the next pod follows: {result:?}");
    }
}

#[test]
fn without_a_hook_nothing_is_frozen_and_that_is_said() {
    let mut example = asked("");
    assert_eq!(example.runs(), ["snapshot redis-0"]);
    end(&mut example, true, None);
    assert_eq!(frozen(&example), ["-", "-"]);
    let last = example.last_record();
    assert_eq!(last.verdict, Verdict::Succeeded);
    assert!(last.message.contains("may not fit together: the policy has no `freeze` hook"), "{}", last.message);
}

#[test]
fn a_freeze_is_begun_again_if_its_connection_ended_before_anything_was_taken() {
    let mut example = asked(HOLD);
    end(&mut example, false, Some(RunResult::Interrupted));
    assert_eq!(example.runs().len(), 1, "not at once");
    example.later(5);
    example.pass();
    assert_eq!(example.runs(), ["freeze redis-0"; 2]);
    end(&mut example, false, Some(RunResult::Exited { code: 1 }));
    let snapshot = example.ledger.state.snapshot.as_ref().unwrap();
    assert_eq!(
        (snapshot.left.as_slice(), snapshot.failed.len(), snapshot.cuts.len()),
        (&[1][..], 1, 0),
        "that was its last word"
    );
}

#[test]
fn a_pod_in_which_nothing_can_run_does_not_keep_the_others_waiting_and_may_come_back() {
    let mut example = Example::at_rest(2);
    let asked = example.now;
    example.stop(0, "Error", 1);
    example.policy = Some(policy_with(HOLD));
    example.observed.set.claims = vec!["data".into()];
    example.ledger.state.snapshot = Some(Snapshot { name: "monday".into(), left: vec![0, 1], asked, ..Snapshot::default() });
    (0..5).for_each(|_| drop(example.pass()));
    assert_eq!(example.runs(), ["freeze redis-1"]);
    end(&mut example, true, Some(RunResult::Released));
    let mut repaired = example.clone();
    repaired.run_again(0);
    (0..5).for_each(|_| drop(repaired.pass()));
    assert_eq!(repaired.runs(), ["freeze redis-1", "freeze redis-0"]);
    (0..5).for_each(|_| drop(example.pass()));
    assert!(example.ledger.state.snapshot.as_ref().unwrap().failed.is_empty(), "it may be restarting");
    example.later(180);
    (0..5).for_each(|_| drop(example.pass()));
    assert!(example.held_by().is_empty());
    assert_eq!(example.ledger.state.snapshot.as_ref().unwrap().failed["redis-0"], "nothing can run in pod redis-0 now");
    assert_eq!(example.last_record().reason, reason::Start::Requested.as_str());
}
