use std::time::Duration;

use guardian_hook::protocol::RunResult;
use guardian_ledger::Verdict;
use guardian_policy::reason::WaitReason;
use guardian_policy::{Condition, Rule};
use jiff::SignedDuration;

use super::{rule_key as key, shown};
use crate::ShedRequest;
use crate::observed::gauge::{Gauge, Measured};
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_of};

mod causes;
mod freeze;

const MEMORY: &str = "\
rules:
- name: pressure
  when: {usage: memory, above: 85%, for: 30s}
  until: {below: 75%, for: 60s}
  do: [shed, {run: throttle}]
  undo: [{run: unthrottle}]
  budget: {pods: 1, every: 5m}
tasks:
  throttle: {command: [throttle]}
  unthrottle: {command: [unthrottle]}
traffic: {services: [clients]}
";

fn example(text: &str) -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_of(text));
    example.observed.set.serves = true;
    example.observed.pods.values_mut().for_each(|pod| pod.serving = Some(true));
    example
}

impl Example {
    /// The pod of this ordinal uses this percentage for this many seconds, measured every five.
    fn uses(&mut self, ordinal: u32, percent: f64, seconds: i64) {
        for _ in 0..seconds / 5 {
            self.measure(ordinal, percent);
            self.pass();
            self.end_all(&OK);
            self.pass();
            self.later(5);
        }
    }

    fn measure(&mut self, ordinal: u32, percent: f64) {
        let uid = self.observed.pods[&ordinal].uid.clone();
        for rule in self.policy.iter().flat_map(|policy| &policy.rules) {
            let key = key(&rule.name, &uid);
            let measured = Measured { value: percent, limit: Some(100.0), at: self.now };
            if let Some(gauge) = Gauge::read(self.observed.gauges.get(&key), rule, measured) {
                self.observed.gauges.insert(key, gauge);
            }
        }
    }

    fn done(&self) -> Vec<String> {
        let told = self.ledger.records().filter(|record| record.reason == "Rule");
        told.map(|record| format!("{} {} {}", record.pod, record.verdict.as_str(), record.message)).collect()
    }

    fn shed(&self) -> Vec<&str> {
        self.ledger.state.sheds.values().map(|shed| shed.pod.as_str()).collect()
    }

    fn hooks(&self) -> Vec<String> {
        self.told_runs.iter().map(|(hook, pod)| format!("{hook} {pod}")).collect()
    }
}

#[test]
fn a_rule_takes_its_actions_in_order_and_undoes_them_when_it_is_over() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 30);
    assert!(example.done().is_empty(), "not before its time");
    example.uses(1, 90.0, 10);
    assert_eq!(example.shed(), ["redis-1"]);
    assert!(example.hooks().is_empty(), "the first action has its time");
    example.uses(1, 90.0, 30);
    assert_eq!(example.hooks(), ["tasks.throttle redis-1"]);
    example.uses(1, 90.0, 600);
    assert_eq!(example.hooks().len(), 1, "each action once");

    example.uses(1, 70.0, 60);
    assert_eq!(example.shed(), ["redis-1"], "not before its time");
    example.uses(1, 70.0, 20);
    assert_eq!(example.shed(), Vec::<&str>::new());
    assert_eq!(example.hooks(), ["tasks.throttle redis-1", "tasks.unthrottle redis-1"]);
    assert!(example.ledger.state.rules.is_empty() && example.ledger.state.episodes.is_empty());
    let done = example.done();
    for (line, words) in done.iter().zip([
        "redis-1 Noted rule pressure triggered: memory is 90.0 since",
        "redis-1 Succeeded rule pressure shed the pod: Services send no new connections",
        "redis-1 Succeeded rule pressure: tasks.throttle succeeded",
        "redis-1 Noted rule pressure ended: memory is 70.0 since",
    ]) {
        assert!(line.starts_with(words), "{words}: {done:#?}");
    }
}

/// A runner never starts anything twice with the same id.
#[test]
fn a_rule_that_sets_in_again_runs_its_tasks_again_under_ids_of_their_own() {
    let mut example = example(&MEMORY.replace("do: [shed, {run: throttle}]", "do: [{run: throttle}]"));
    for _ in 0..2 {
        example.uses(1, 90.0, 60);
        example.uses(1, 70.0, 90);
        example.later(600);
    }
    let once = ["tasks.throttle redis-1", "tasks.unthrottle redis-1"];
    assert_eq!(example.hooks(), [once, once].concat());
}

#[test]
fn a_value_between_the_two_bounds_neither_sets_in_nor_ends() {
    let mut example = example(MEMORY);
    example.uses(1, 80.0, 300);
    assert!(example.done().is_empty());
    example.uses(1, 90.0, 40);
    example.uses(1, 80.0, 300);
    assert_eq!(example.shed(), ["redis-1"]);
}

/// All pods have the same load, and a user wants to take one out as well.
#[test]
fn rules_and_people_at_once_leave_a_pod_that_serves() {
    let mut example = example(&MEMORY.replace("  budget: {pods: 1, every: 5m}\n", ""));
    for (ordinal, pod) in &mut example.observed.pods {
        let until = example.now + SignedDuration::from_hours(1);
        pod.shed = (*ordinal == 0).then(|| ShedRequest { until, why: String::new() });
    }
    for _ in 0..20 {
        for ordinal in 0..3 {
            let uid = example.observed.pods[&ordinal].uid.clone();
            let rule = &example.policy.as_ref().unwrap().rules[0];
            let measured = Measured { value: 90.0, limit: Some(100.0), at: example.now };
            let key = key(&rule.name, &uid);
            let gauge = Gauge::read(example.observed.gauges.get(&key), rule, measured).unwrap();
            example.observed.gauges.insert(key, gauge);
        }
        // Only time passes between two passes.
        for _ in 0..4 {
            example.pass();
            assert!(example.shed().len() <= 2, "{:?}", example.shed());
        }
        example.later(5);
    }
    assert_eq!(example.shed().len(), 2);
}

#[test]
fn what_helps_in_time_is_all_that_is_done() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 45);
    example.uses(1, 70.0, 80);
    assert_eq!(example.hooks(), Vec::<String>::new(), "what was not done is not undone");
}

#[test]
fn a_budget_keeps_a_rule_from_more_pods_until_its_time_has_passed() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 40);
    example.uses(2, 90.0, 40);
    assert_eq!(example.shed(), ["redis-1"]);
    assert!(example.decide().holds.iter().any(|held| held.reason == WaitReason::RuleBudget));
    example.uses(2, 90.0, 300);
    assert!(example.shed().contains(&"redis-2"));
}

#[test]
fn an_action_that_cannot_be_taken_gives_way_to_the_next() {
    let mut example = example(MEMORY);
    example.observed.pods.values_mut().filter(|pod| pod.name != "redis-1").for_each(|pod| pod.ready = false);
    example.uses(1, 90.0, 80);
    assert_eq!(example.shed(), Vec::<&str>::new(), "the last pod that serves");
    assert_eq!(example.hooks(), ["tasks.throttle redis-1"]);
    assert!(example.done().iter().any(|line| line.contains("no other pod is serving")), "{:#?}", example.done());
}

/// `90` is 90 bytes: its author has forgotten the percent sign.
#[test]
fn no_pod_is_recreated_for_a_value_that_every_pod_has() {
    let mut example =
        example("rules: [{name: full, when: {usage: memory, above: 90}, do: [recreate, {run: a}]}]\ntasks: {a: {command: [a]}}");
    example.uses(1, 95.0, 80);
    assert!(example.done()[1].contains("action 1 skipped: every pod uses more than the threshold"), "{:#?}", example.done());
    assert!(example.observed.pods.contains_key(&1) && example.ledger.state.episodes.is_empty());
    assert_eq!(example.hooks(), ["tasks.a redis-1"], "other actions may be meant");
}

#[test]
fn what_was_done_is_undone_when_the_rule_is_gone_the_input_is_gone_and_forgotten_with_its_pod() {
    let fired = || {
        let mut example = example(MEMORY);
        example.uses(1, 90.0, 40);
        assert_eq!(example.shed(), ["redis-1"]);
        example
    };
    let mut edited = fired();
    let without = MEMORY.split_once("tasks:").map(|(_, rest)| format!("tasks:{rest}")).unwrap();
    edited.policy = Some(policy_of(&without));
    edited.uses(1, 90.0, 20);
    assert_eq!((edited.shed().len(), edited.hooks().len()), (0, 0));

    let mut silent = fired();
    silent.later(299);
    silent.pass();
    assert_eq!(silent.shed(), ["redis-1"]);
    silent.later(10);
    silent.pass();
    silent.pass();
    assert_eq!(silent.shed(), Vec::<&str>::new());
    assert!(silent.done().iter().any(|line| line.contains("its value is no longer measured")));

    let mut gone = fired();
    gone.new_pod(1);
    gone.observed.pods.get_mut(&1).unwrap().serving = Some(true);
    gone.pass();
    assert!(gone.ledger.state.rules.is_empty() && gone.shed().is_empty());
    assert_eq!(gone.hooks().iter().filter(|hook| hook.contains("unthrottle")).count(), 0);
}

/// A controller that was away for a while: what it has not measured yet is not missing.
#[test]
fn a_controller_that_has_just_begun_waits_for_its_first_measurements() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 40);
    example.observed.gauges.clear();
    example.later(3600);
    example.observed.watched = example.now;
    example.later(200);
    (0..2).for_each(|_| drop(example.pass()));
    assert_eq!(example.shed(), ["redis-1"]);
    example.later(101);
    example.pass();
    example.pass();
    assert_eq!(example.shed(), Vec::<&str>::new());
}

#[test]
fn a_task_that_fails_is_recorded_and_the_rule_goes_on() {
    let text = "rules:\n- {name: slow, when: {usage: cpu, above: 50%}, do: [{run: a}, {run: b}]}\ntasks: {a: {command: [a]}, b: {command: [b]}}\n";
    let mut example = example(text);
    let uid = example.observed.pods[&0].uid.clone();
    let rule = example.policy.as_ref().unwrap().rules[0].clone();
    let measured = Measured { value: 60.0, limit: Some(100.0), at: example.now };
    example.observed.gauges.insert(key("slow", &uid), Gauge::read(None, &rule, measured).unwrap());
    example.pass();
    example.pass();
    assert_eq!(example.hooks(), ["tasks.a redis-0"]);
    example.end_all(&RunResult::Exited { code: 3 });
    example.pass();
    assert_eq!(example.ledger.records().last().unwrap().verdict, Verdict::Failed);
    example.now += SignedDuration::from_secs(31);
    example.pass();
    assert_eq!(example.hooks(), ["tasks.a redis-0", "tasks.b redis-0"]);
}

#[test]
fn times_that_are_still_to_come_by_the_clock_of_another_controller_hold_no_rule() {
    let mut example = example(MEMORY);
    let ahead = example.now + SignedDuration::from_hours(24);
    example.ledger.state.budgets.insert("pressure".into(), vec![ahead]);
    example.uses(1, 90.0, 40);
    assert_eq!(example.shed(), ["redis-1"]);
    let soon = example.now + SignedDuration::from_secs(5);
    example.ledger.state.rules.values_mut().for_each(|fired| fired.acted = Some(soon));
    example.uses(1, 90.0, 10);
    assert_eq!(example.hooks(), [""; 0], "a clock that is a little ahead takes no time from an action");
    example.ledger.state.rules.values_mut().for_each(|fired| fired.acted = Some(ahead));
    example.uses(1, 90.0, 10);
    assert_eq!(example.hooks(), ["tasks.throttle redis-1"]);
}

#[test]
fn a_rule_hands_over_the_role_of_its_own_pod_only_and_only_if_another_pod_can_take_it() {
    for (troubled, others_ready, expected) in
        [(0, true, "switchover redis-0"), (0, false, "tasks.tell redis-0"), (1, true, "tasks.tell redis-1")]
    {
        let mut example = example(
            "role: {command: [role]}\n\
             hooks: {switchover: {command: [switchover], target: 'role:primary'}}\n\
             rules: [{name: pressure, when: {usage: memory, above: 85%}, do: [switchover, {run: tell}]}]\n\
             tasks: {tell: {command: [tell]}}",
        );
        for (ordinal, pod) in &mut example.observed.pods {
            pod.role = Some(if *ordinal == 0 { "primary" } else { "replica" }.into());
            pod.ready = *ordinal == 0 || others_ready;
        }
        example.uses(troubled, 90.0, 60);
        assert_eq!(example.hooks().first().map(String::as_str), Some(expected), "{:#?}", example.done());
    }
}

#[test]
fn a_metric_that_is_rarely_measured_is_not_missing_between_two_measurements() {
    let mut example = example(
        "metrics: [{name: clients, type: gauge, help: Clients, every: 10m, command: [clients]}]\n\
         rules: [{name: busy, when: {metric: clients, above: 50}, do: [shed]}]\n\
         traffic: {services: [clients]}",
    );
    example.uses(1, 90.0, 10);
    for (seconds, expected) in [(600, 1), (1100, 1), (200, 0)] {
        example.later(seconds);
        (0..2).for_each(|_| drop(example.pass()));
        assert_eq!(example.shed().len(), expected, "{seconds}");
    }
}

#[test]
fn a_switchover_of_a_rule_that_runs_is_not_given_up_when_it_has_moved_the_role() {
    let mut example = example(
        "role: {command: [role]}\n\
         hooks: {switchover: {command: [switchover], target: 'role:primary'}}\n\
         rules: [{name: pressure, when: {usage: memory, above: 85%}, do: [switchover]}]",
    );
    for (primary, pod) in [1, 0, 0].into_iter().zip(example.observed.pods.values_mut()) {
        pod.role = Some(if primary == 1 { "primary" } else { "replica" }.into());
    }
    example.uses(0, 90.0, 5);
    let run = example.claimed.last().expect("the first attempt").clone();
    for (primary, pod) in [0, 1, 0].into_iter().zip(example.observed.pods.values_mut()) {
        pod.role = Some(if primary == 1 { "primary" } else { "replica" }.into());
    }
    example.pass();
    example.end(&run, outcome(OK));
    example.pass();
    assert_eq!(example.last_record().verdict, Verdict::Succeeded);
}

#[test]
fn a_task_that_has_failed_is_not_tried_again_once_its_rule_has_ended() {
    let mut example = example(
        "rules: [{name: full, when: {usage: disk, above: 90%}, until: {below: 80%}, do: [{run: trim}], undo: [{run: tell}]}]\n\
         tasks: {trim: {command: [trim], retries: 20, backoff: 1m}, tell: {command: [tell]}}",
    );
    for _ in 0..3 {
        example.measure(1, 95.0);
        example.pass();
    }
    let run = example.claimed.last().expect("the first attempt").clone();
    example.end(&run, outcome(EXIT_1));
    example.uses(1, 95.0, 30);
    example.uses(1, 70.0, 120);
    assert_eq!(example.hooks(), ["tasks.trim redis-1", "tasks.tell redis-1"], "{:#?}", example.done());
    assert!(example.ledger.state.rules.is_empty() && example.ledger.state.episodes.is_empty());
}

/// It is unknown whether the first action has helped.
#[test]
fn a_value_that_is_not_measured_any_more_leads_to_no_further_action() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 40);
    example.later(90);
    (0..2).for_each(|_| drop(example.pass()));
    assert_eq!((example.shed(), example.hooks()), (vec!["redis-1"], Vec::new()));
}

#[test]
fn a_rule_about_a_missing_metric_says_which_one() {
    let when = Condition::Absent { name: "queries".into(), during: Duration::from_secs(30) };
    let rule = Rule { name: "silent".into(), when, until: None, actions: Vec::new(), undo: Vec::new(), budget: None };
    let now = Example::at_rest(0).now;
    assert_eq!(shown(&rule, &Gauge::absent(Some(now), now)), "queries has no value");
    assert_eq!(shown(&rule, &Gauge::absent(None, now)), "queries has a value");
}

#[test]
fn a_rule_that_was_triggered_while_the_clock_was_ahead_ends_all_the_same_when_nothing_is_measured() {
    let mut example = example(MEMORY);
    example.uses(1, 90.0, 40);
    assert_eq!(example.shed(), ["redis-1"]);
    example.ledger.state.rules.values_mut().for_each(|fired| fired.since += SignedDuration::from_hours(24));
    example.observed.gauges.clear();
    example.later(600);
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(example.shed(), [""; 0]);
}

/// What `throttle` has changed would stay for ever.
#[test]
fn what_cannot_be_undone_at_first_is_tried_until_it_succeeds() {
    let mut example = example(&MEMORY.replace("do: [shed, {run: throttle}]", "do: [{run: throttle}]"));
    example.uses(1, 90.0, 60);
    for _ in 0..60 {
        example.measure(1, 70.0);
        example.pass();
        example.end_all(&EXIT_1);
        example.pass();
        example.later(5);
    }
    let undone = |example: &Example| example.hooks().iter().filter(|hook| *hook == "tasks.unthrottle redis-1").count();
    let tried = undone(&example);
    assert!((2..8).contains(&tried), "with growing pauses: {tried}");
    assert!(example.held_by().contains(&WaitReason::HookFailed));
    example.crash(1);
    example.uses(1, 70.0, 600);
    assert_eq!((undone(&example), example.ledger.state.rules.len()), (tried + 1, 0));
}

#[test]
fn a_pod_that_has_recovered_is_not_recreated_when_the_quorum_allows_it() {
    let mut example =
        example("rules: [{name: pressure, when: {usage: memory, above: 85%}, until: {below: 75%}, do: [recreate]}]");
    example.observed.pods.get_mut(&0).unwrap().ready = false;
    example.uses(1, 90.0, 20);
    assert!(example.held_by().contains(&WaitReason::Quorum));
    example.uses(1, 50.0, 60);
    example.observed.pods.get_mut(&0).unwrap().ready = true;
    example.uses(1, 50.0, 20);
    assert_eq!((example.evicted.len(), example.ledger.state.rules.len()), (0, 0));
}
