//! `guardian-hook hold`: what a command holds ends with its client, on request, or after its timeout.

#![expect(clippy::unwrap_used, reason = "a helper that fails fails its test")]

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};

use guardian_hook::protocol::{Outcome, Program, Request, RunResult, Streamed, frame};

use crate::pod::{PATIENCE_MS, Pod, exited, script, until};

/// A client that stays connected.
struct Client {
    runner: Child,
    input: Option<ChildStdin>,
    output: BufReader<ChildStdout>,
}

impl Client {
    fn of(pod: &Pod, request: &Request) -> Self {
        let mut runner = pod.command("hold").stdin(Stdio::piped()).spawn().unwrap();
        let mut input = runner.stdin.take().unwrap();
        input.write_all(&frame(request).unwrap()).unwrap();
        let output = BufReader::new(runner.stdout.take().unwrap());
        Self { runner, input: Some(input), output }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        line
    }

    fn begins(&mut self) {
        assert_eq!(serde_json::from_str::<Streamed>(&self.line()).unwrap(), Streamed::of(false, b""));
    }

    fn lets_go(&mut self) {
        self.input.as_mut().unwrap().write_all(b"\n").unwrap();
    }

    fn outcome(mut self) -> Outcome {
        let ended = loop {
            let line = self.line();
            if serde_json::from_str::<Streamed>(&line).is_err() {
                break serde_json::from_str(&line).unwrap();
            }
        };
        assert!(self.runner.wait().unwrap().success());
        ended
    }
}

/// A program with another one that undoes it.
fn undone(text: &str, undo: &str, timeout_ms: u64) -> Request {
    let Request { program: undo, .. } = script("r", undo);
    Request { undo: Some(undo), timeout_ms, ..script("r", text) }
}

#[test]
fn a_lock_lasts_until_the_client_lets_it_go_and_may_clean_up() {
    let pod = Pod::new();
    let mut client =
        Client::of(&pod, &script("r", "trap 'echo open > lock; exit' TERM; echo held > lock; echo frozen; sleep 60 & wait"));
    client.begins();
    assert_eq!(serde_json::from_str::<Streamed>(&client.line()).unwrap(), Streamed::of(false, b"frozen\n"));
    assert_eq!(pod.read("lock"), "held\n");
    client.lets_go();
    assert_eq!(client.outcome().result, RunResult::Released);
    assert_eq!(pod.read("lock"), "open\n");
    assert!(pod.processes().is_empty(), "nothing is left of it");
    assert_eq!(pod.sh("r", "never runs").result, RunResult::Released, "whoever asks later learns the same");
}

#[test]
fn a_lock_ends_with_its_client_and_at_its_timeout() {
    let pod = Pod::new();
    let mut client = Client::of(&pod, &script("r", "sleep 60"));
    client.begins();
    drop(client.input.take());
    assert_eq!(client.outcome().result, RunResult::Interrupted);
    let client = Client::of(&pod, &Request { timeout_ms: 100, ..script("late", "sleep 60") });
    assert_eq!(client.outcome().result, RunResult::TimedOut);
    let client = Client::of(&pod, &script("short", "exit 3"));
    assert_eq!(client.outcome().result, exited(3), "it has ended by itself");
    assert!(pod.processes().is_empty());
}

#[test]
fn what_has_a_command_of_its_own_to_undo_it_is_undone_in_any_case() {
    for (how, result) in [("asked", RunResult::Released), ("gone", RunResult::Interrupted), ("late", RunResult::TimedOut)] {
        let pod = Pod::new();
        let timeout_ms = if how == "late" { 500 } else { PATIENCE_MS };
        let mut client = Client::of(&pod, &undone("echo held > lock", "echo open > lock", timeout_ms));
        client.begins();
        if how != "late" {
            assert_eq!(pod.read("lock"), "held\n");
        }
        match how {
            "asked" => client.lets_go(),
            "gone" => drop(client.input.take()),
            _ => {}
        }
        assert_eq!(client.outcome().result, result, "{how}");
        assert_eq!(pod.read("lock"), "open\n", "{how}");
    }
}

#[test]
fn it_is_undone_even_if_the_runner_is_killed() {
    let pod = Pod::new();
    let mut client = Client::of(&pod, &undone("echo held > lock", "echo open > lock", 60_000));
    client.begins();
    client.runner.kill().unwrap();
    client.runner.wait().unwrap();
    drop(client.input.take());
    until("it is undone", || pod.read("lock") == "open\n");
}

/// Clients that wait for the end of a freeze may take all connections.
#[test]
fn what_does_not_thaw_at_first_is_tried_again() {
    let pod = Pod::new();
    let thaws = "[ -e tried ] || { touch tried; exit 5; }; echo open > lock";
    let mut client = Client::of(&pod, &undone("echo shut > lock", thaws, PATIENCE_MS));
    client.begins();
    client.lets_go();
    client.outcome();
    assert_eq!(pod.read("lock"), "open\n");
}

#[test]
fn a_failure_to_freeze_or_to_thaw_is_the_outcome() {
    let pod = Pod::new();
    let client = Client::of(&pod, &undone("exit 4", "echo open > lock", PATIENCE_MS));
    assert_eq!(client.outcome().result, exited(4));
    assert_eq!(pod.read("lock"), "open\n", "it may have frozen a part");
    let mut client = Client::of(&pod, &Request { run_id: "s".into(), ..undone("true", "echo stuck >&2; exit 5", PATIENCE_MS) });
    client.begins();
    client.lets_go();
    let outcome = client.outcome();
    assert_eq!((outcome.result, outcome.stderr.text.as_str()), (exited(5), "stuck\n"));
    let missing = Request { program: Program::Command(vec!["/no/such".into()]), ..script("m", "") };
    assert!(matches!(Client::of(&pod, &missing).outcome().result, RunResult::NotFound { .. }));
}
