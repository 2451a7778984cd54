use guardian_hook::protocol::RunResult;
use guardian_ledger::{MAX_RECORDS, Verdict};
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use crate::tests::example::{EXIT_1, Example, OK, policy_with};

/// Lets this time pass, in which every hook ends like this at once. Returns the seconds between two runs.
fn pass_time(example: &mut Example, seconds: i64, result: &RunResult) -> Vec<i64> {
    let (end, mut times) = (example.now + SignedDuration::from_secs(seconds), Vec::new());
    while example.now < end {
        let before = example.claimed.len();
        (0..3).for_each(|_| drop(example.pass()));
        if example.claimed.len() > before {
            times.push(example.now);
        }
        example.end_all(result);
        (0..3).for_each(|_| drop(example.pass()));
        example.now = example
            .decide()
            .wake
            .unwrap_or(end)
            .clamp(example.now + SignedDuration::from_millis(1), end.max(example.now + SignedDuration::from_millis(1)));
    }
    times.windows(2).map(|pair| pair[1].duration_since(pair[0]).as_secs()).collect()
}

/// A database that is sealed, while the service that has its key is away.
#[test]
fn a_hook_that_has_used_up_its_retries_is_tried_every_few_minutes_until_it_succeeds() {
    for hook in ["join", "rejoin"] {
        let mut example = Example::at_rest(0);
        example.policy = Some(policy_with(
            "join: {command: [open], retries: 2, backoff: 2s}, rejoin: {command: [open], retries: 2, backoff: 2s}",
        ));
        example.observed.set.ordinals = 0..1;
        example.new_pod(0);
        if hook == "rejoin" {
            example.play(&OK);
            example.crash(0);
        }
        let pauses = pass_time(&mut example, 3600, &EXIT_1);
        assert_eq!(pauses[..5], [2, 4, 5, 5, 5], "{hook}");
        assert_eq!(pauses.iter().max(), Some(&300), "{hook}");
        assert!(pauses.is_sorted() && pauses.len() < 40, "{hook}: {pauses:?}");
        assert_eq!(example.held_by(), [WaitReason::HookFailed], "{hook}");
        let before = example.runs().len();
        pass_time(&mut example, 301, &OK);
        assert_eq!(example.runs()[before..], [format!("{hook} redis-0")]);
        example.assert_at_rest();
    }
}

#[test]
fn a_hold_stays_the_same_while_the_hook_is_tried_again_and_names_the_command_that_does_so_at_once() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.play(&EXIT_1);
    let holds = example.decide().holds;
    assert!(
        holds[0].why.ends_with(
            "it is tried again until it succeeds. To retry now, run `guardian run -n shop redis rejoin --pod redis-0`"
        )
    );
    example.later(600);
    example.pass();
    assert_eq!(example.observed.running.len(), 1);
    assert_eq!(example.decide().holds, holds);
}

/// The history is for people, and also has what else has happened.
#[test]
fn of_failures_that_repeat_each_other_the_history_has_the_first_and_the_latest() {
    let mut example = Example::at_rest(1);
    example.policy = Some(policy_with("rejoin: {command: [rejoin]}"));
    example.crash(0);
    pass_time(&mut example, 24 * 3600, &EXIT_1);
    let all: Vec<_> = example.ledger.records().map(|record| (record.verdict, record.attempt)).collect();
    assert!(example.claimed.len() > MAX_RECORDS);
    assert_eq!(all[..2], [(Verdict::Noted, None), (Verdict::Failed, Some(1))]);
    assert_eq!(all[2..], [(Verdict::Failed, u32::try_from(example.claimed.len()).ok())]);
    // Another start is another story.
    example.crash(0);
    example.pass();
    example.end_all(&EXIT_1);
    example.pass();
    assert_eq!(example.ledger.records().count(), 4);
}

#[test]
fn what_must_not_be_repeated_waits_for_a_person() {
    for (idempotent, runs) in [(false, 1), (true, 2)] {
        let mut example = Example::at_rest(1);
        example.policy = Some(policy_with(&format!("rejoin: {{command: [rejoin], idempotent: {idempotent}}}")));
        example.crash(0);
        example.pass();
        example.end_all(&RunResult::Interrupted);
        pass_time(&mut example, 600, &OK);
        assert_eq!(example.runs().len(), runs, "{idempotent}");
        let why = if idempotent { vec![] } else { vec![WaitReason::HookFailed] };
        assert_eq!(example.held_by(), why, "{idempotent}");
    }
}

/// Otherwise, each of them may find that another one is joining, and give way.
#[test]
fn pods_that_fail_together_do_not_try_again_together() {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_with("rejoin: {command: [rejoin], backoff: 30s}"));
    (0..3).for_each(|ordinal| example.crash(ordinal));
    example.play(&EXIT_1);
    let next = |ordinal: u32| example.ledger.state.answered[&ordinal].unfinished.as_ref().unwrap().overdue.as_ref().unwrap().next;
    assert!(next(0) < next(1) && next(1) < next(2));
}

#[test]
fn a_ledger_of_a_guardian_that_had_given_the_hook_up_gives_it_another_chance() {
    let mut example = Example::at_rest(1);
    example.crash(0);
    example.play(&EXIT_1);
    example.ledger.state.answered.get_mut(&0).unwrap().unfinished.as_mut().unwrap().overdue = None;
    example.pass();
    example.end_all(&OK);
    example.pass();
    example.assert_at_rest();
    assert_eq!(example.held_by(), []);
}
