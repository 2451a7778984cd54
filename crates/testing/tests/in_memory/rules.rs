//! Rules: measurements trigger them, and their actions are taken and undone once, whatever happens to the controller.

use guardian_hook::protocol::Usage;
use guardian_objects::names;
use guardian_testing::sim::Resource;
use guardian_testing::{Answer, Fault, KILLED, SILENCE, Stage, Wrong, each_call, one_in, play, seconds};
use serde_json::Value;
use tokio::time::sleep;

const POLICY: &str = "\
traffic: {services: [clients]}
metrics:
- {name: clients, type: gauge, every: 5s, command: [clients]}
rules:
- name: crowded
  when: {metric: clients, above: 100, for: 10s}
  until: {below: 50, for: 20s}
  do: [shed, {run: throttle}]
  undo: [{run: unthrottle}]
tasks:
  throttle: {command: [throttle]}
  unthrottle: {command: [unthrottle]}
";
const MEMORY: &str = "\
rules:
- {name: pressure, when: {usage: memory, above: 85%}, do: [{run: throttle}]}
tasks: {throttle: {command: [throttle]}}
";

const FREEZE: &str = "\
traffic: {services: [clients]}
hooks: {freeze: {command: [lock], hold: true, max: 10m}}
metrics: [{name: clients, type: gauge, every: 5s, command: [clients]}]
rules: [{name: crowded, when: {metric: clients, above: 100, for: 10s}, until: {below: 50}, do: [freeze]}]
";

/// Two serving pods with ten clients each.
async fn serving(stage: &Stage, policy: &str) {
    for pod in ["redis-0", "redis-1"] {
        stage.runner.measures(pod, "clients", "10");
    }
    stage.serving_set(policy).await;
}

fn tasks(stage: &Stage) -> Vec<String> {
    stage.hooks().into_iter().filter(|hook| hook.starts_with("tasks.")).collect()
}

/// A rule from its trigger to its end.
async fn crowded(stage: &Stage) {
    serving(stage, POLICY).await;
    stage.runner.measures("redis-1", "clients", "500");
    stage.until("it is shed", |s| s.serving() == ["true", "false"]).await;
    stage.until("the next action has its turn", |s| tasks(s) == ["tasks.throttle redis-1"] && s.is_settled()).await;
    stage.runner.measures("redis-1", "clients", "5");
    stage.until("it is undone", |s| s.serving() == ["true", "true"] && s.state().get("rules").is_none()).await;
    stage.until_settled().await;
    seconds(120).await;
    assert_eq!(tasks(stage), ["tasks.throttle redis-1", "tasks.unthrottle redis-1"]);
}

#[tokio::test(start_paused = true)]
async fn a_rule_sheds_then_throttles_and_undoes_both() {
    let stage = Stage::new();
    stage.play(1, crowded(&stage)).await;
    for words in ["triggered: clients is 500.0", "Services send no new connections", "ended: clients is 5.0"] {
        let noted = stage.history().iter().any(|record| record.to_string().contains(words));
        assert!(noted, "{words}: {:#?}", stage.history());
    }
}

fn is_frozen(stage: &Stage) -> bool {
    guardian_test_json::at(&stage.state(), "/runs").and_then(Value::as_object).is_some_and(|runs| !runs.is_empty())
}

async fn frozen(stage: &Stage) {
    serving(stage, FREEZE).await;
    stage.runner.measures("redis-1", "clients", "500");
    stage.until("it is frozen", |s| s.hooks().iter().any(|hook| hook == "freeze redis-1")).await;
    seconds(120).await;
    assert!(is_frozen(stage), "it stays so");
    stage.runner.measures("redis-1", "clients", "5");
    stage.until("it can write again", |s| s.state().get("rules").is_none() && !is_frozen(s)).await;
    stage.until_settled().await;
}

#[tokio::test(start_paused = true)]
async fn data_is_frozen_for_as_long_as_a_rule_lasts() {
    let stage = Stage::new();
    stage.play(1, frozen(&stage)).await;
    assert_eq!(stage.hooks(), ["freeze redis-1"]);
    let held = stage.history().iter().any(|record| record.to_string().contains("freeze held for"));
    assert!(held, "{:#?}", stage.history());
}

#[tokio::test(start_paused = true)]
async fn whenever_the_controller_is_killed_the_next_one_freezes_again_and_thaws() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        let hooks = stage.hooks();
        assert!((1..=2).contains(&hooks.len()) && hooks.iter().all(|hook| hook == "freeze redis-1"), "{wrong}: {hooks:?}");
        assert!(!is_frozen(stage), "{wrong}: {}", stage.state());
    };
    each_call(&KILLED, frozen, ends).await;
}

/// Nothing is measured on hold, but that says nothing about the load.
#[test]
fn what_a_rule_has_done_outlasts_a_hold() {
    play(async |stage| {
        serving(&stage, POLICY).await;
        stage.runner.measures("redis-1", "clients", "500");
        stage.until("it is shed and throttled", |s| s.serving() == ["true", "false"] && tasks(s).len() == 1).await;
        seconds(600).await;
        stage.annotate_set(names::HOLD, Some("on call"));
        seconds(600).await;
        stage.annotate_set(names::HOLD, None);
        seconds(60).await;
        assert_eq!((stage.serving(), tasks(&stage).len()), (vec!["true".to_owned(), "false".to_owned()], 1));
        stage.runner.measures("redis-1", "clients", "5");
        stage.until("it is undone", |s| s.serving() == ["true", "true"] && tasks(s).len() == 2).await;
    });
}

#[tokio::test(start_paused = true)]
async fn several_controllers_take_each_action_once() {
    for leaders in [2, 3] {
        let stage = Stage::new();
        stage.play(leaders, crowded(&stage)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_at_any_call_takes_each_action_once_and_undoes_it() {
    let straight = Stage::new();
    straight.play(1, crowded(&straight)).await;
    let calls = straight.api.calls();
    // Metrics are measured hundreds of times, and this writes nothing.
    let acts = calls.iter().enumerate().filter(|(_, call)| !matches!(call.kind.as_str(), "COLLECT" | "PUT leases"));
    for (number, call) in acts.step_by(one_in()) {
        let stage = Stage::new();
        let script = async {
            crowded(&stage).await;
            assert_eq!(tasks(&stage).len(), 2, "killed after call {number}, {call:?}");
        };
        stage.play_crashed(number, Fault::CrashAfter, script).await;
    }
}

#[test]
fn a_rule_on_what_a_container_uses_needs_no_metric_and_without_a_limit_does_nothing() {
    play(async |stage| {
        stage.usual(MEMORY);
        stage.runner.uses(Usage { memory_bytes: Some(900), ..Usage::default() });
        seconds(120).await;
        assert!(tasks(&stage).is_empty(), "there is no limit of which it could be 85 %");
        stage.runner.uses(Usage {
            memory_bytes: Some(900),
            reclaimable_bytes: Some(100),
            memory_limit_bytes: Some(1000),
            ..Usage::default()
        });
        seconds(120).await;
        assert!(tasks(&stage).is_empty(), "what the kernel takes back does not count");
        stage.runner.uses(Usage { memory_bytes: Some(900), memory_limit_bytes: Some(1000), ..Usage::default() });
        stage.until("both are throttled", |s| tasks(s) == ["tasks.throttle redis-0", "tasks.throttle redis-1"]).await;
    });
}

const CRASHES: &str = "\
rules:
- name: crash-loop
  when: {cause: [Crash], times: 2, within: 10m}
  do: [recreate]
";

/// A pod crashes twice and is recreated by the rule; its replacement keeps running.
async fn made_anew(stage: &Stage) {
    stage.at_rest(CRASHES).await;
    seconds(10).await;
    for _ in 0..2 {
        stage.restart_container(1, "Error", 1);
        seconds(30).await;
    }
    stage.let_evicted_pod_go(1).await;
    stage.new_pod(1, "r1");
    stage.until_settled().await;
    seconds(60).await;
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_crashes_again_and_again_is_made_anew_once_whatever_call_goes_wrong() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        sleep(SILENCE).await;
        let pod = stage.api.world(|world| {
            world.list(&Resource::new("v1", "pods"), "shop").all(|pod| pod["metadata"]["deletionTimestamp"].is_null())
        });
        assert!(pod, "{wrong}: the next one is left alone: {:#?}", stage.history());
    };
    each_call(&KILLED, made_anew, ends).await;
}

/// A policy with a rule that runs `throttle` on this condition.
fn throttles(metric: &str, when: &str) -> String {
    format!(
        "metrics: [{metric}]\n\
         rules: [{{name: r, when: {when}, do: [{{run: throttle}}], undo: [{{run: unthrottle}}]}}]\n\
         tasks: {{throttle: {{command: [throttle]}}, unthrottle: {{command: [unthrottle]}}}}\n"
    )
}

#[test]
fn a_counter_that_grows_too_fast_is_acted_on_and_one_that_is_only_large_is_not() {
    play(async |stage| {
        let metric = "{name: errors_total, type: counter, every: 5s, command: [errors]}";
        stage.usual(&throttles(metric, "{metric: errors_total, rate: 60s, above: 1}"));
        for _ in 0..20 {
            stage.runner.measures("redis-0", "errors_total", "1000000");
            stage.runner.measures("redis-1", "errors_total", "0");
            seconds(5).await;
        }
        assert_eq!(tasks(&stage), [""; 0]);
        for count in 1..30 {
            stage.runner.measures("redis-1", "errors_total", &(count * 20).to_string());
            seconds(5).await;
        }
        assert_eq!(tasks(&stage), ["tasks.throttle redis-1"]);
        seconds(120).await;
        assert_eq!(tasks(&stage), ["tasks.throttle redis-1", "tasks.unthrottle redis-1"], "it grows no more");
    });
}

#[test]
fn a_metric_without_a_value_is_acted_on_and_one_that_nobody_could_ask_for_is_not() {
    play(async |stage| {
        let metric = "{name: clients, type: gauge, every: 5s, command: [clients]}";
        for pod in ["redis-0", "redis-1"] {
            stage.runner.measures(pod, "clients", "3");
        }
        stage.usual(&throttles(metric, "{metric: clients, absent: true, for: 30s}"));
        seconds(20).await;
        // The API server rejects execs for two minutes.
        for _ in 0..48 {
            stage.api.fail_next("COLLECT", Fault::Cut);
        }
        seconds(120).await;
        assert_eq!(tasks(&stage), [""; 0]);
        stage.runner.measures_like("redis-1", "clients", Answer::exit(1));
        seconds(25).await;
        assert_eq!(tasks(&stage), [""; 0], "not before its time");
        seconds(20).await;
        assert_eq!(tasks(&stage), ["tasks.throttle redis-1"]);
        stage.runner.measures("redis-1", "clients", "3");
        seconds(20).await;
        assert_eq!(tasks(&stage), ["tasks.throttle redis-1", "tasks.unthrottle redis-1"]);
    });
}
