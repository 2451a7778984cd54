//! A monitor answers in place of the probes. Whatever it does wrong, they still get true answers, and nothing is left behind.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a helper that fails fails its test")]

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Stdio};

use guardian_hook::protocol::{Collect, Collected, MAX_ANSWER, Monitor, Outcome, Probe, Program, RunResult, Sample, frame};

use crate::pod::{PATIENCE_MS, Pod, exited, until};

fn script(text: &str) -> Program {
    Program::Script { name: "test.sh".into(), text: format!("#!/bin/sh\ncd \"$GUARDIAN_DIR\"\n{text}\n").into() }
}

fn probe(name: &str, text: &str) -> Probe {
    Probe { name: name.into(), program: script(text), env: BTreeMap::new(), timeout_ms: PATIENCE_MS, max_output: MAX_ANSWER }
}

/// A monitor of the probe `role` that runs these commands for each question. It has a process that ignores the end of its input.
fn monitor(reply: &str) -> Monitor {
    let text = format!(
        "sleep 600 > /dev/null &
        echo started >> starts
        while read -r check; do if [ -z \"$check\" ]; then : > tick; else {reply}; fi; done"
    );
    Monitor { program: script(&text), env: BTreeMap::new(), checks: vec!["role".into()] }
}

struct Connection {
    pod: Pod,
    runner: Child,
    lines: Lines<BufReader<ChildStdout>>,
    monitor: Monitor,
}

impl Connection {
    /// A connection over which two requests have been answered, after which the monitor starts.
    fn with(monitor: Monitor) -> Self {
        let pod = Pod::new();
        let mut runner = pod.command("collect").stdin(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(runner.stdout.take().unwrap()).lines();
        let mut connection = Self { pod, runner, lines, monitor };
        for _ in 0..2 {
            assert_eq!(connection.role("echo own"), "own\n");
        }
        connection
    }

    fn send(&mut self, request: &Collect) -> String {
        self.runner.stdin.as_mut().unwrap().write_all(&frame(request).unwrap()).unwrap();
        self.lines.next().unwrap().unwrap()
    }

    fn ask(&mut self, probe: Probe) -> Sample {
        let monitor = Some(self.monitor.clone());
        let line = self.send(&Collect { wait_ms: PATIENCE_MS, monitor, ..Collect::new(crate::pod::UID.into(), vec![probe]) });
        let Ok(Collected::Probe(sample)) = serde_json::from_str(&line) else { panic!("{line}") };
        assert!(self.lines.next().unwrap().unwrap().contains("usage"));
        sample
    }

    fn role(&mut self, text: &str) -> String {
        self.ask(probe("role", text)).stdout.text
    }

    fn close(mut self) {
        drop(self.runner.stdin.take());
        assert!(self.runner.wait().unwrap().success());
        assert_eq!(self.pod.processes(), [0; 0]);
        assert!(!self.pod.runs().iter().any(|name| name.starts_with("probe-")));
    }
}

#[test]
fn one_process_answers_its_checks_until_the_policy_changes() {
    let mut connection = Connection::with(monitor("echo $check; echo two; echo 'monitor: ok'"));
    assert_eq!(connection.role("echo own"), "role\ntwo\n");
    assert_eq!(connection.ask(probe("writes", "rm -f tick; until rm tick; do sleep 0.1; done; echo own")).stdout.text, "own\n");
    until("an empty line has arrived", || connection.pod.path("tick").exists());
    assert_eq!(connection.role("echo own"), "role\ntwo\n");
    assert_eq!(connection.pod.read("starts"), "started\n");
    connection.monitor = monitor("echo 'monitor: failed it is down'");
    connection.role("echo own");
    let failed = connection.ask(probe("role", "echo own"));
    assert_eq!((failed.result, failed.stderr.text.as_str()), (exited(1), "it is down"));
    connection.close();
}

#[test]
fn only_a_success_is_repeated_and_only_for_the_same_state_and_program() {
    let mut connection = Connection::with(monitor("echo \"monitor: $(cat reply)\""));
    let working = "echo >> runs; cat output";
    let failing = "echo >> runs; cat output; exit 1";
    let steps = [
        ("state a", working, "passing", true),
        ("state a", working, "well", true),
        ("state a", working, "well", true),
        ("state a", working, "well", false),
        ("state b", working, "well", true),
        ("state b", working, "well", false),
        ("state b", failing, "well", true),
        ("state b", failing, "well", true),
        ("state b", failing, "well", true),
    ];
    for (step, (reply, program, output, runs)) in steps.into_iter().enumerate() {
        fs::write(connection.pod.path("reply"), reply).unwrap();
        fs::write(connection.pod.path("output"), output).unwrap();
        assert_eq!(connection.role(program), output);
        assert_eq!(fs::remove_file(connection.pod.path("runs")).is_ok(), runs, "{step}");
    }
    connection.close();
}

#[test]
fn the_probe_answers_if_the_monitor_is_at_fault() {
    let faults = ["exit 1", "echo half; kill -9 $$", "yes", "echo 'monitor: what'", r"printf 'monitor: ok\nmonitor: ok\n'"];
    let missing = Monitor { program: Program::Command(vec!["/no/such".into()]), ..monitor(":") };
    for faulty in faults.map(monitor).into_iter().chain([missing]) {
        let mut connection = Connection::with(faulty);
        for _ in 0..2 {
            let sample = connection.ask(probe("role", "echo own; exit 3"));
            assert_eq!((sample.stdout.text.as_str(), sample.result), ("own\n", exited(3)), "{:?}", connection.monitor);
        }
        connection.close();
    }
}

#[test]
fn a_monitor_that_hangs_is_a_timeout_and_is_not_asked_again_at_once() {
    let mut connection = Connection::with(monitor("sleep 600"));
    assert_eq!(connection.ask(Probe { timeout_ms: 200, ..probe("role", "echo own") }).result, RunResult::TimedOut);
    assert_eq!(connection.role("echo own"), "own\n");
    connection.close();
}

#[test]
fn the_monitor_has_ended_before_a_hook_starts_over_its_connection() {
    let mut connection = Connection::with(monitor("echo $$; echo 'monitor: ok'"));
    let pid = connection.role("echo own");
    let run = Some(Box::new(crate::pod::script("r", &format!("! kill -0 {pid}"))));
    let line = connection.send(&Collect { run, ..Collect::new(crate::pod::UID.into(), Vec::new()) });
    assert_eq!(serde_json::from_str::<Outcome>(&line).unwrap().result, exited(0));
    connection.close();
}

#[test]
fn what_a_monitor_leaves_behind_is_reaped() {
    let mut connection = Connection::with(monitor("(sleep 0.1 & echo $!); echo 'monitor: ok'"));
    let stat = format!("/proc/{}/stat", connection.role("echo own").trim());
    until("it has ended", || fs::read_to_string(&stat).is_ok_and(|stat| stat.contains(") Z")));
    connection.role("echo own");
    assert!(fs::read(&stat).is_err());
    connection.close();
}

#[test]
fn the_errors_of_a_monitor_are_kept() {
    let mut connection = Connection::with(monitor("no-such-client || exit"));
    connection.role("echo own");
    assert!(connection.pod.read("monitor-errors").contains("no-such-client"));
    connection.close();
}
