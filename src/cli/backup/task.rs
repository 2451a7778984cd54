//! Runs the tasks `load` and `verify` by a plain exec, because the runner gives its commands no standard input.

use std::time::Duration;

use guardian_core::lifecycle::command::{self, Asked};
use guardian_core::names;
use guardian_core::policy::Policy;
use guardian_hook::protocol::Program;
use k8s_openapi::api::core::v1::Pod;
use kube::api::AttachParams;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWriteExt as _, BufReader};
use tokio::time::timeout;

use super::database::Database;
use super::restic::{self, Backup};
use crate::cli::cluster::call;
use crate::cli::failure::Failure;
use crate::cli::table::printable;
use crate::cli::{process, run};
use crate::controller::{Order, prepared};

const WRAPPER: &str = include_str!("task.sh");
/// What the wrapper prints in front of the task's exit code.
const EXIT: &str = "guardian-task-exit ";
const BUFFER: usize = 256 << 10;

/// Runs a task in the pod of an ordinal, with the dump of a backup as its input. Returns the end of its output as one line.
pub(super) async fn run(
    database: &Database,
    policy: &Policy,
    task: &str,
    ordinal: u32,
    input: Option<&Backup>,
) -> Result<String, Failure> {
    let Order { namespace, pod, container, request, .. } = order(database, policy, task, ordinal).await?;
    let tools = if policy.inject.shell.is_some() { format!("{}/", names::SHELL_PATH) } else { String::new() };
    let (words, script) = wrapped(&request.program, &tools);
    let variables = request.env.iter().map(|(name, value)| format!("{name}={value}"));
    let words: Vec<String> = [format!("{tools}env")].into_iter().chain(variables).chain(words).collect();
    let streams = AttachParams::default().container(container).stdin(true).stderr(false).max_stdin_buf_size(BUFFER);
    let pods = database.cluster.api::<Pod>(&namespace);
    let mut process = call(format!("start `{task}` in {pod}"), pods.exec(&pod, words, &streams)).await?;
    let (mut stdin, stdout) = process.stdin().zip(process.stdout()).ok_or("the exec has no streams")?;
    let send = async {
        let lost = |error| format!("cannot send the input of `{task}` to {pod}: {error}");
        stdin.write_all(script.as_bytes()).await.map_err(lost)?;
        if let Some(backup) = input {
            restic::read(backup, &mut stdin).await?;
        }
        Ok::<_, Failure>(stdin.shutdown().await.map_err(lost)?)
    };
    let receive = async { outcome(stdout).await.map_err(|why| Failure::from(format!("`{task}` in {pod} {why}"))) };
    let within = Duration::from_millis(request.timeout_ms);
    let ended = timeout(within, async { tokio::try_join!(receive, send) }).await;
    let (output, ()) =
        ended.map_err(|_| format!("`{task}` in {pod} has not ended within its timeout of {} s", within.as_secs()))??;
    Ok(output)
}

/// The container, program and variables that `guardian run` would use.
async fn order(database: &Database, policy: &Policy, task: &str, ordinal: u32) -> Result<Order, Failure> {
    let view = run::look(database.name(), &database.cluster, &database.namespace).await?;
    let command = command::find(policy, &format!("tasks.{task}"))?;
    // This ledger is not stored. In the copy of a snapshot, a `rejoin` may wait for ever, which must not keep `verify` from running.
    let mut ledger = database.ledger().await?;
    ledger.state.episodes.clear();
    let asked = Asked { command: &command, who: "", timeout: None, now: process::now() };
    let step = command::claim(view.observed(), policy, &ledger.state, ordinal, &asked)?;
    step.apply(&mut ledger);
    let order = prepared(view.observed(), policy, &ledger.state, step.starts().unwrap_or_default(), &command.hook);
    order.ok_or_else(|| format!("there is no pod in which `{task}` can run").into())
}

/// The command that runs a program in the wrapper, and the script that has to precede its input. `tools` is the directory of the shell
/// that the guardian has copied into the pod, or empty.
fn wrapped<'p>(program: &'p Program, tools: &str) -> (Vec<String>, &'p str) {
    let shell = format!("{tools}sh");
    let (program, script) = match program {
        Program::Command(words) => (words.clone(), ""),
        Program::Script { text, .. } => {
            let interpreter = text.lines().next().unwrap_or_default().trim_start_matches("#!").split_whitespace();
            (interpreter.map(|word| if word == "/bin/sh" { &shell } else { word }.to_owned()).collect(), text.as_str())
        }
    };
    let wrapper = [shell.as_str(), "-c", WRAPPER, "task", tools, &script.len().to_string()].map(str::to_owned);
    (wrapper.into_iter().chain(program).collect(), script)
}

/// Reads the wrapper's output up to the exit code.
async fn outcome(stdout: impl AsyncRead + Unpin) -> Result<String, String> {
    let (mut lines, mut output) = (BufReader::new(stdout).split(b'\n'), Vec::new());
    while let Ok(Some(line)) = lines.next_segment().await {
        let line = printable(String::from_utf8_lossy(&line).trim());
        match line.strip_prefix(EXIT) {
            Some("0") => return Ok(output.join("; ")),
            Some(code) => return Err(format!("has failed with exit code {code}: {}", output.join("; "))),
            None => output.extend(Some(line).filter(|line| !line.is_empty())),
        }
    }
    Err("has ended without a result: the container has stopped, the connection was lost, or the image lacks sh, dd or tail"
        .to_owned())
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::process::Command;

    use super::*;

    /// Runs a program with a megabyte of input. Without `closes`, the input stays open, as during a long download.
    async fn ran(program: Program, closes: bool) -> Result<String, String> {
        let (words, script) = wrapped(&program, "");
        let mut shell = Command::new(&words[0]).args(&words[1..]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut input = shell.stdin.take().unwrap();
        input.write_all(&[script.as_bytes(), &vec![0; 1_000_000]].concat()).await.unwrap();
        let _open = (!closes).then_some(input);
        outcome(shell.stdout.take().unwrap()).await
    }

    fn script(text: &str) -> Program {
        Program::Script { name: "load.sh".to_owned(), text: format!("#!/bin/sh\n{text}\n") }
    }

    #[tokio::test]
    async fn a_task_gets_exactly_the_input_after_its_script() {
        assert_eq!(ran(script("echo \"it's größer\"; wc -c"), true).await.unwrap(), "it's größer; 1000000");
        assert_eq!(ran(Program::Command(vec!["wc".into(), "-c".into()]), true).await.unwrap(), "1000000");
    }

    #[tokio::test]
    async fn a_refusal_arrives_while_input_is_still_being_sent() {
        let refused = ran(script("seq 100000; printf 'has data' >&2; exit 3"), false).await.unwrap_err();
        assert!(refused.starts_with("has failed with exit code 3") && refused.ends_with("100000; has data"), "{refused}");
    }

    #[tokio::test]
    async fn output_without_an_exit_code_is_no_success() {
        assert!(outcome(&b"loaded\n"[..]).await.is_err());
    }
}
