use guardian_hook::protocol::RunResult;
use guardian_policy::Policy;

use super::*;
use crate::scenarios::scheduled::next_run;
use crate::tests::example::{Example, outcome, policy_of};

/// The example starts at 08:00 UTC, on a Friday.
const DAILY: &str = "{command: [backup], schedule: '0 9 * * *', target: any}";

fn policy(task: &str) -> Policy {
    policy_of(&format!("role: {{command: [role]}}\ntasks: {{backup: {task}}}"))
}

/// Pods at rest whose policy has this task, which the guardian has seen.
fn example(replicas: u32, task: &str) -> Example {
    let mut example = Example::at_rest(replicas);
    example.policy = Some(policy(task));
    example.pass();
    example
}

impl Example {
    fn minutes(&mut self, minutes: i64) {
        self.later(60 * minutes);
        self.pass();
    }

    /// Ends everything that is running, and what follows.
    fn ends(&mut self, code: i32) {
        while let Some(run) = self.observed.running.first().cloned() {
            self.end(&run, outcome(RunResult::Exited { code }));
            (0..4).for_each(|_| drop(self.pass()));
        }
    }

    fn ran(&self) -> Vec<&str> {
        self.told_runs.iter().map(|(_, pod)| pod.as_str()).collect()
    }
}

#[test]
fn a_task_runs_once_at_each_time_of_its_schedule() {
    let mut example = example(2, DAILY);
    example.minutes(59);
    assert_eq!(example.ran(), [""; 0], "it is not due");
    assert_eq!(example.decide().wake, Some(later(example.now, SignedDuration::from_mins(1))));
    for day in 1..=3 {
        example.minutes(1);
        assert_eq!((example.ran().len(), example.observed.running.len()), (day, 1));
        example.ends(0);
        let told = example.last_record();
        assert_eq!((told.hook.as_str(), told.reason.as_str(), told.verdict), ("tasks.backup", "Scheduled", Verdict::Succeeded));
        assert!(told.message.ends_with("last output: no route to  [31mpeer"), "{}", told.message);
        assert_eq!(example.ledger.state.ticks["backup"].succeeded, Some(example.now));
        example.minutes(24 * 60 - 1);
        assert_eq!(example.ran().len(), day, "it is not due again");
    }
}

#[test]
fn what_the_controller_has_missed_runs_once_and_not_after_its_deadline() {
    let (late, never) = (DAILY, "{command: [backup], schedule: '0 9 * * *', startingDeadline: 1h}");
    for (task, runs) in [(late, 1), (never, 0)] {
        let mut example = example(1, task);
        example.minutes(3 * 24 * 60 + 180);
        example.ends(0);
        example.minutes(0);
        assert_eq!(example.ran().len(), runs, "{task}");
        assert_eq!(example.last_record().verdict, if runs == 0 { Verdict::Skipped } else { Verdict::Succeeded });
        example.minutes(22 * 60 + 30);
        assert_eq!(example.ran().len(), runs + 1, "{task}: the next time is in time");
    }
}

#[test]
fn a_task_runs_again_although_the_clock_was_ahead_when_it_ran_last() {
    let mut example = example(1, DAILY);
    example.ledger.state.ticks.get_mut("backup").unwrap().at += SignedDuration::from_hours(24 * 30);
    example.minutes(0);
    example.minutes(60);
    assert_eq!(example.ran().len(), 1);
}

#[test]
fn a_task_that_outlasts_its_interval_never_runs_twice_at_once() {
    let mut example = example(3, "{command: [backup], schedule: '*/5 * * * *', timeout: 1h}");
    for _ in 0..5 {
        example.minutes(5);
        assert_eq!((example.ran().len(), example.observed.running.len()), (1, 1));
    }
    example.ends(0);
    assert_eq!(example.ran().len(), 2, "the times in between count as one");
}

#[test]
fn with_all_pods_as_its_target_one_runs_after_the_other_and_each_retries_where_it_is() {
    let mut example = example(3, "{command: [compact], schedule: '0 9 * * *', target: all, retries: 1, backoff: 1s}");
    example.minutes(60);
    assert_eq!(example.ran(), ["redis-0"]);
    example.ends(1);
    example.later(1);
    example.pass();
    assert_eq!(example.ran(), ["redis-0", "redis-0"]);
    example.container(1).running_since = None;
    example.ends(0);
    assert_eq!(example.ran(), ["redis-0", "redis-0", "redis-2"], "the pod that is not running is skipped");
    assert_eq!(example.ledger.state.ticks["backup"].succeeded, None);
}

#[test]
fn a_task_without_a_pod_waits_for_one_and_says_so() {
    let mut example = example(2, "{command: [backup], schedule: '0 9 * * *', target: 'role:replica'}");
    example.minutes(60);
    let held = &example.decide().holds[0];
    assert_eq!(held.reason, reason::WaitReason::RoleMissing);
    assert!(held.why.contains("due since 2027-01-15T09:00:00Z"), "{}", held.why);
    example.observed.pods.get_mut(&1).unwrap().role = Some("replica".into());
    example.minutes(10);
    assert_eq!(example.ran(), ["redis-1"]);
}

#[test]
fn a_new_schedule_counts_from_when_it_is_seen_and_a_removed_one_is_forgotten() {
    let mut example = example(1, DAILY);
    example.later(2 * 60 * 60);
    example.policy = Some(policy("{command: [backup], schedule: '30 9 * * *'}"));
    example.pass();
    example.pass();
    assert_eq!(example.ran(), [""; 0], "half past nine was before the edit");
    example.policy = Some(policy("{command: [backup]}"));
    example.pass();
    assert!(example.ledger.state.ticks.is_empty());
}

#[test]
fn a_task_whose_pod_is_replaced_ends_with_it_and_comes_again_at_its_next_time() {
    let mut example = example(1, DAILY);
    example.minutes(60);
    example.later(1);
    example.new_pod(0);
    example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Failed);
    example.minutes(24 * 60);
    assert_eq!(example.ran().len(), 2);
}

/// When a task runs that is looked at each minute, as hours and minutes of the given zone.
fn runs_on(day: &str, cron: &str, zone: &str) -> Vec<String> {
    let schedule = Schedule { cron: cron.into(), time_zone: zone.into(), starting_deadline: None };
    let midnight: jiff::Zoned = format!("{day}T00:00[{zone}]").parse().unwrap();
    let (mut after, mut runs) = (midnight.timestamp(), Vec::new());
    for minute in 0..25 * 60 {
        let now = later(midnight.timestamp(), SignedDuration::from_mins(minute));
        if let Some(Due::Since(at)) = due_by(&schedule, after, now) {
            runs.push(at.to_zoned(midnight.time_zone().clone()).strftime("%H:%M %Z").to_string());
            after = at;
        }
    }
    runs
}

#[test]
fn when_clocks_change_a_task_with_one_hour_still_runs_once_and_others_at_each_hour() {
    for (day, cron, expected) in [
        ("2026-03-29", "30 2 * * *", vec!["03:00 CEST"]), // there is no 02:30
        ("2026-10-25", "30 2 * * *", vec!["02:30 CEST"]), // and here there are two
        ("2026-10-25", "30 1-3 * * *", vec!["01:30 CEST", "02:30 CEST", "02:30 CET", "03:30 CET"]),
    ] {
        assert_eq!(runs_on(day, cron, "Europe/Paris"), expected, "{day} {cron}");
    }
    assert_eq!(runs_on("2026-03-29", "0 * * * *", "Europe/Paris").len(), 24, "23 hours, and one of the next day");
    assert_eq!(runs_on("2026-10-25", "0 * * * *", "Europe/Paris").len(), 24);
}

#[test]
fn a_schedule_that_never_comes_does_nothing() {
    let schedule = Schedule { cron: "0 0 30 2 *".into(), time_zone: "UTC".into(), starting_deadline: None };
    assert_eq!(due_by(&schedule, Timestamp::UNIX_EPOCH, Timestamp::UNIX_EPOCH), None);
}

#[test]
fn schedules_mean_what_they_mean_in_a_cronjob() {
    // From Friday, 08:00 UTC on.
    let next = |cron: &str, times: usize| {
        let schedule = Schedule { cron: cron.to_owned(), time_zone: "UTC".to_owned(), starting_deadline: None };
        let mut at = Example::at_rest(0).now;
        let mut all = Vec::new();
        for _ in 0..times {
            let Some(Due::At(next)) = due_by(&schedule, at, at) else { panic!("{cron} is not due later") };
            at = next;
            all.push(at.strftime("%a %H:%M").to_string());
        }
        all.join(", ")
    };
    for (cron, expected) in [
        ("0/15 * * * *", "Fri 08:15, Fri 08:30, Fri 08:45"),
        ("50/5 8 * * *", "Fri 08:50, Fri 08:55, Sat 08:50"),
        ("@every 1h30m", "Fri 09:30, Fri 11:00, Fri 12:30"),
        ("@midnight", "Sat 00:00, Sun 00:00, Mon 00:00"),
        ("@daily", "Sat 00:00, Sun 00:00, Mon 00:00"),
        // A star with a step of 1 is a star, so the other field alone says on which day.
        ("0 3 */1 * 1", "Mon 03:00, Mon 03:00, Mon 03:00"),
        ("0 3 ? * MON", "Mon 03:00, Mon 03:00, Mon 03:00"),
        // The week ends on Saturday.
        ("0 3 * * 4/1", "Sat 03:00, Thu 03:00, Fri 03:00"),
    ] {
        assert_eq!(next(cron, 3), expected, "{cron}");
    }
}

#[test]
fn what_is_due_every_few_minutes_is_done_once_for_all_the_times_that_were_missed() {
    let mut example = example(1, "{command: [backup], schedule: '@every 10m'}");
    example.minutes(9);
    assert_eq!(example.ran(), [""; 0], "it is not due");
    example.minutes(26);
    example.ends(0);
    assert_eq!(example.ran().len(), 1);
    let tick = example.ledger.state.ticks["backup"].clone();
    assert_eq!(
        next_run(&tick, example.now),
        Some(later(example.now, SignedDuration::from_mins(5))),
        "30 minutes after it was seen first comes 40"
    );
    example.minutes(5);
    assert_eq!(example.ran().len(), 2);
}

#[test]
fn an_interrupted_run_is_a_failed_attempt_and_the_next_one_goes_to_a_pod_that_is_there() {
    let mut example = example(3, "{command: [backup], schedule: '0 9 * * *', target: any, retries: 1}");
    example.minutes(60);
    for (ordinal, verdict) in [(0, Verdict::Retrying), (1, Verdict::Failed)] {
        example.observed.pods.remove(&ordinal);
        example.observed.running.clear();
        example.pass();
        assert_eq!(example.last_record().verdict, verdict);
        example.minutes(1);
    }
    assert_eq!((example.ran(), example.ledger.state.ticks["backup"].failed), (vec!["redis-0", "redis-1"], true));
}

#[test]
fn the_attempt_after_an_interruption_waits_for_the_next_pod_and_its_success_counts() {
    let mut example = example(1, "{command: [backup], schedule: '0 9 * * *', target: any, retries: 2}");
    example.minutes(60);
    example.observed.pods.clear();
    example.observed.running.clear();
    example.pass();
    assert_eq!(example.held_by(), [reason::WaitReason::NoPod]);
    example.new_pod(0);
    (0..3).for_each(|_| example.minutes(1));
    example.ends(0);
    assert_eq!((example.ran().len(), example.ledger.state.ticks["backup"].succeeded), (2, Some(example.now)));
}

#[test]
fn a_task_is_overdue_once_a_whole_run_has_not_succeeded_and_the_next_one_is_due() {
    let mut example = example(1, DAILY);
    let began = example.now;
    let overdue = |example: &Example| example.ledger.state.ticks["backup"].overdue().unwrap().duration_since(began).as_hours();
    for (code, hours) in [(1, 25), (1, 25), (0, 97), (1, 97)] {
        example.minutes(if example.ran().is_empty() { 60 } else { 24 * 60 });
        example.ends(code);
        assert_eq!(overdue(&example), hours);
    }
}
