//! Metrics: the output of a policy's commands is served, even if other commands misbehave, pods change, or the controller is restarted.

use std::time::Duration;

use guardian_hook::protocol::{RunResult, Usage};
use guardian_testing::{Answer, Fault, Round, Stage, play, seconds};
use tokio::time::Instant;

const CLIENTS: &str = "- {name: clients, type: gauge, help: Clients, every: 15s, command: [clients]}\n";
const KEYS: &str = "- {name: keys, type: gauge, every: 15s, timeout: 5s, command: [keys], labels: [db]}\n";
const ROLE: &str = "role: {command: [role], every: 5s, timeout: 2s}\n";

/// The names of the probes in each exec to a pod since then.
fn rounds(stage: &Stage, pod: &str, since: Instant) -> Vec<String> {
    let of = |round: &Round| round.pod == pod && round.at >= since;
    stage.runner.rounds().iter().filter(|round| of(round)).map(|round| round.names.join(" ")).collect()
}

#[test]
fn a_metric_that_is_added_to_the_policy_is_asked_for_within_an_interval_and_served() {
    let stage = play(async |stage| {
        stage.runner.measures("redis-0", "clients", "3\n");
        stage.runner.measures("redis-1", "clients", "4\n");
        stage.runner.measures("redis-0", "keys", "db0 7\ndb1 8\n");
        stage.usual(&["metrics:\n", CLIENTS].concat());
        seconds(2).await;
        assert_eq!(stage.values("clients"), ["redis-0 3", "redis-1 4"]);
        seconds(20).await;
        stage.apply_policy(&["metrics:\n", CLIENTS, KEYS].concat());
        seconds(15).await;
        assert_eq!(stage.values("keys"), ["redis-0 db=db0 7", "redis-0 db=db1 8"]);
        assert_eq!(
            stage.values("guardian_metric_up"),
            ["redis-0 metric=clients 1", "redis-0 metric=keys 1", "redis-1 metric=clients 1", "redis-1 metric=keys 1"]
        );
        // The metric is removed from the policy, and disappears at once.
        stage.apply_policy(&["metrics:\n", CLIENTS].concat());
        seconds(1).await;
        assert_eq!(stage.values("keys"), [""; 0]);
        stage.assert_silence().await;
        assert_eq!(stage.values("clients").len(), 2, "it is measured half an hour later");
    });
    assert_eq!(stage.events(), [""; 0]);
    assert!(stage.runner.started().is_empty(), "no pod was touched");
}

#[test]
fn all_that_is_due_in_a_pod_goes_there_in_one_exec() {
    play(async |stage| {
        stage.runner.prints("redis-0", "primary");
        stage.runner.measures("redis-0", "clients", "3");
        stage.usual(&[ROLE, "metrics:\n", CLIENTS, KEYS].concat());
        seconds(1).await;
        let since = Instant::now();
        seconds(30).await;
        let both = "role metrics.clients metrics.keys";
        assert_eq!(rounds(&stage, "redis-0", since), ["role", "role", both, "role", "role", both]);
    });
}

#[test]
fn a_bad_command_harms_no_other_and_no_role() {
    let names = ["hangs", "floods", "nan", "binary", "fails", "killed"];
    let metrics: String =
        names.map(|name| format!("- {{name: {name}, type: gauge, every: 15s, timeout: 12s, command: [a]}}\n")).concat();
    play(async |stage| {
        for pod in ["redis-0", "redis-1"] {
            stage.runner.prints(pod, "replica");
            stage.runner.measures(pod, "clients", "3");
            let hangs = Answer::after(3600);
            stage.runner.measures_like(pod, "hangs", hangs);
            stage.runner.measures(pod, "floods", &"1234567\n".repeat(100_000));
            stage.runner.measures(pod, "nan", "NaN\n");
            stage.runner.measures(pod, "binary", "\u{fffd}\0\u{1}");
            stage.runner.measures_like(pod, "fails", Answer::exit(1));
            let killed = Answer { takes: Duration::from_millis(10), result: RunResult::Signaled { signal: 9 } };
            stage.runner.measures_like(pod, "killed", killed);
        }
        stage.usual(&[ROLE, "metrics:\n", &metrics, CLIENTS].concat());
        seconds(2).await;
        assert_eq!(stage.roles(), ["replica", "replica"], "the role comes before all that hangs");
        seconds(60).await;
        stage.runner.prints("redis-1", "primary");
        seconds(6).await;
        assert_eq!(stage.roles(), ["replica", "primary"], "and is asked for at its time");
        assert_eq!(stage.values("clients"), ["redis-0 3", "redis-1 3"]);
        seconds(600).await;
        assert_eq!(stage.values("clients"), ["redis-0 3", "redis-1 3"]);
        for (name, end) in names.iter().zip(["timed_out", "malformed", "malformed", "malformed", "exit", "signal"]) {
            assert_eq!(stage.values(name), [""; 0], "{name}");
            let up = stage.values("guardian_metric_up");
            assert!(up.contains(&format!("redis-0 metric={name} 0")), "{name}: {up:?}");
            let runs = stage.values("guardian_metric_runs_total");
            let start = format!("metric={name} result=");
            let ends: Vec<&str> = runs.iter().filter_map(|line| line.strip_prefix(&start)).collect();
            assert!(ends.len() == 1 && ends[0].starts_with(end), "{name}: {ends:?}");
        }
    });
}

#[test]
fn a_value_that_is_not_refreshed_is_served_for_three_intervals() {
    play(async |stage| {
        stage.runner.measures("redis-0", "clients", "3");
        stage.usual(&["metrics:\n", CLIENTS].concat());
        seconds(16).await;
        // It was measured at 0 s and 15 s; now its container has ended and cannot be asked.
        stage.stop_container(0, "Error", 1);
        seconds(43).await;
        assert_eq!(stage.values("clients"), ["redis-0 3"]);
        seconds(3).await;
        assert_eq!(stage.values("clients"), [""; 0]);
        assert!(stage.values("guardian_metric_up").contains(&"redis-0 metric=clients 0".to_owned()));
        stage.start_container(0);
        seconds(1).await;
        assert_eq!(stage.values("clients"), ["redis-0 3"], "asked at once");
        stage.vanish(0);
        seconds(1).await;
        assert_eq!(stage.values("clients"), [""; 0], "a pod that is gone");
        assert_eq!(stage.values("guardian_metric_up").len(), 1);
    });
}

#[test]
fn a_metric_of_one_role_follows_the_role() {
    const LAG: &str = "- {name: lag, type: gauge, every: 15s, command: [lag], on: \"role:replica\"}\n";
    play(async |stage| {
        for (pod, role, lag) in [("redis-0", "primary", "1"), ("redis-1", "replica", "2")] {
            stage.runner.prints(pod, role);
            stage.runner.measures(pod, "lag", lag);
        }
        stage.usual(&[ROLE, "metrics:\n", LAG].concat());
        seconds(3).await;
        assert_eq!(stage.values("lag"), ["redis-1 2"]);
        stage.runner.prints("redis-0", "replica");
        stage.runner.prints("redis-1", "primary");
        seconds(8).await;
        assert_eq!(stage.roles(), ["replica", "primary"]);
        assert_eq!(stage.values("lag"), ["redis-0 1"]);
        assert_eq!(stage.values("guardian_metric_up"), ["redis-0 metric=lag 1"]);
    });
}

#[test]
fn an_edit_that_is_not_approved_changes_nothing_and_the_old_metrics_go_on() {
    play(async |stage| {
        stage.runner.measures("redis-0", "clients", "3");
        stage.runner.measures("redis-0", "keys", "db0 7");
        stage.usual(&["metrics:\n", CLIENTS].concat());
        seconds(2).await;
        stage.sneak_policy(&["metrics:\n", KEYS].concat());
        let since = Instant::now();
        seconds(120).await;
        assert_eq!(stage.values("clients"), ["redis-0 3"]);
        assert_eq!(stage.values("keys"), [""; 0]);
        assert!(rounds(&stage, "redis-0", since).iter().all(|names| names == "metrics.clients"));
        stage.approve_policy(&["metrics:\n", KEYS].concat());
        seconds(15).await;
        assert_eq!((stage.values("clients").len(), stage.values("keys").len()), (0, 1));
    });
}

#[test]
fn a_controller_that_is_killed_leaves_its_series_to_the_next() {
    play(async |stage| {
        stage.runner.measures("redis-0", "clients", "3");
        stage.usual(&["metrics:\n", CLIENTS].concat());
        seconds(2).await;
        assert_eq!(stage.values("clients"), ["redis-0 3"]);
        stage.runner.measures("redis-0", "clients", "4");
        stage.api.fail_next("COLLECT", Fault::CrashBefore);
        let died = |s: &Stage| s.api.calls().iter().any(|call| call.process == "controller-0-1" && call.kind == "COLLECT");
        stage.until("another has begun to ask", died).await;
        seconds(1).await;
        assert_eq!(stage.values("clients"), ["redis-0 4"]);
    });
}

#[test]
fn nobody_measures_on_hold_and_without_a_right_and_that_is_told() {
    play(async |stage| {
        stage.runner.measures("redis-0", "clients", "3");
        stage.usual(&["metrics:\n", CLIENTS].concat());
        seconds(2).await;
        stage.annotate_set("stateful-guardian.io/hold", Some("on call"));
        seconds(1).await;
        assert_eq!(stage.metrics(), "");
        let since = Instant::now();
        seconds(120).await;
        assert_eq!(rounds(&stage, "redis-0", since), [""; 0]);
        for _ in 0..2 {
            stage.api.fail_next("COLLECT", Fault::Status(403));
        }
        stage.annotate_set("stateful-guardian.io/hold", None);
        seconds(1).await;
        assert_eq!(stage.values("guardian_metric_runs_total"), ["metric=clients result=denied 2"]);
        seconds(290).await;
        assert_eq!(rounds(&stage, "redis-0", since), [""; 0], "asked again after five minutes");
        seconds(20).await;
        assert_eq!(stage.values("clients"), ["redis-0 3"]);
    });
}

#[test]
fn what_the_containers_use_is_served_for_all_that_are_asked_anyway() {
    play(async |stage| {
        stage.runner.prints("redis-0", "primary");
        stage.runner.uses(Usage { memory_bytes: Some(1000), cpu_usage_us: Some(500_000), ..Usage::default() });
        stage.usual(ROLE);
        seconds(2).await;
        let expected = ["redis-0 container=redis 1000", "redis-1 container=redis 1000"];
        assert_eq!(stage.values("guardian_container_memory_bytes"), expected);
        assert_eq!(stage.values("guardian_container_cpu_seconds_total").len(), 2);
        assert!(!stage.metrics().contains("limit"), "{}", stage.metrics());
        stage.delete_set();
        seconds(1).await;
        assert_eq!(stage.metrics(), "");
    });
}
