//! Runs the programs that a user runs: `kubectl`, `helm` and `guardian`.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};

use crate::{Failure, Outcome};

/// The timeout of every command. `kubectl rollout status` waits for pods, all others for a single response.
const COMMAND: Duration = Duration::from_secs(60);

/// The result of a command.
#[derive(Clone, Debug)]
pub struct Done {
    /// The command line.
    pub command: String,
    /// The exit code, or `None` if a signal ended it.
    pub code: Option<i32>,
    /// What it wrote to standard output.
    pub stdout: String,
    /// What it wrote to standard error.
    pub stderr: String,
    /// Its duration.
    pub took: Duration,
}

impl Done {
    /// Returns itself unless the command failed.
    ///
    /// # Errors
    /// If the exit code is not 0.
    pub fn ok(self) -> Outcome<Self> {
        if self.code == Some(0) {
            return Ok(self);
        }
        let status = self.code.map_or("a signal".to_owned(), |code| format!("exit code {code}"));
        // Some commands, such as a rehearsal, name their obstacles at the end of the standard output.
        let lines: Vec<&str> = self.stdout.lines().collect();
        let stdout = lines.rchunks(20).next().unwrap_or_default().iter().flat_map(|line| ["\n", line]).collect();
        Err(Failure::Command { command: self.command, status, stderr: self.stderr.trim().to_owned(), stdout })
    }

    /// Its standard output as JSON.
    ///
    /// # Errors
    /// If the command failed or did not print JSON.
    pub fn json(self) -> Outcome<Value> {
        Ok(serde_json::from_str(&self.ok()?.stdout)?)
    }
}

/// `kubectl` in one namespace.
#[derive(Clone, Debug)]
pub struct Kubectl {
    /// The namespace of every command.
    pub namespace: String,
}

impl Kubectl {
    /// Runs `kubectl` with these arguments.
    ///
    /// # Errors
    /// If it cannot be run or takes too long.
    pub async fn run(&self, arguments: &[&str]) -> Outcome<Done> {
        self.with_input(arguments, "").await
    }

    /// Like [`run`](Self::run), with this text as standard input.
    ///
    /// # Errors
    /// If it cannot be run or takes too long.
    pub async fn with_input(&self, arguments: &[&str], input: &str) -> Outcome<Done> {
        let all: Vec<&str> = ["--namespace", &self.namespace].into_iter().chain(arguments.iter().copied()).collect();
        run(Path::new("kubectl"), &all, input).await
    }

    /// `kubectl apply -f FILE`.
    ///
    /// # Errors
    /// If it fails.
    pub async fn apply(&self, file: &Path) -> Outcome<Done> {
        self.run(&["apply", "-f", &file.display().to_string()]).await?.ok()
    }

    /// `kubectl apply -f -` of these objects, in this order.
    ///
    /// # Errors
    /// If it fails.
    pub async fn apply_objects(&self, objects: &[Value]) -> Outcome<Done> {
        self.try_apply_objects(objects).await?.ok()
    }

    /// Like [`apply_objects`](Self::apply_objects), but a refusal is a result and not an error.
    ///
    /// # Errors
    /// If it cannot be run or takes too long.
    pub async fn try_apply_objects(&self, objects: &[Value]) -> Outcome<Done> {
        let text: String = objects.iter().map(|object| format!("---\n{object}\n")).collect();
        self.with_input(&["apply", "-f", "-"], &text).await
    }

    /// `kubectl get KIND NAME -o json`.
    ///
    /// # Errors
    /// If it fails.
    pub async fn get(&self, kind: &str, name: &str) -> Outcome<Value> {
        self.run(&["get", kind, name, "-o", "json"]).await?.json()
    }

    /// Runs a command in a pod and returns its output.
    ///
    /// # Errors
    /// If it fails.
    pub async fn exec(&self, pod: &str, command: &[&str]) -> Outcome<String> {
        let all: Vec<&str> = ["exec", pod, "--"].into_iter().chain(command.iter().copied()).collect();
        Ok(self.run(&all).await?.ok()?.stdout)
    }
}

/// Runs the CLI of this build, or the one that `GUARDIAN_BIN` names.
///
/// # Errors
/// If it cannot be run or takes too long.
pub async fn guardian(arguments: &[&str]) -> Outcome<Done> {
    let program = env::var_os("GUARDIAN_BIN").map_or_else(built_guardian, |path| Ok(PathBuf::from(path)))?;
    run(&program, arguments, "").await
}

/// Runs the CLI of another version.
///
/// # Errors
/// If it cannot be run or takes too long.
pub async fn guardian_at(program: &Path, arguments: &[&str]) -> Outcome<Done> {
    run(program, arguments, "").await
}

/// Runs a command line of a page in bash, in this folder, which is on the `PATH`, as is the CLI of this build. Of a pipe, the exit code is that of the first program:
/// a filter that finds nothing is no failure.
///
/// # Errors
/// If it cannot be run or takes too long.
pub async fn shell(folder: &Path, line: &str) -> Outcome<Done> {
    shell_within(folder, line, COMMAND).await
}

/// Like [`shell`], with another timeout.
///
/// # Errors
/// If it cannot be run or takes too long.
pub async fn shell_within(folder: &Path, line: &str, within: Duration) -> Outcome<Done> {
    let program = env::var_os("GUARDIAN_BIN").map_or_else(built_guardian, |path| Ok(PathBuf::from(path)))?;
    let own = program.parent().unwrap_or(Path::new("."));
    let script = format!("cd '{}' && PATH='{}':\"$PWD:$PATH\"\n{line}\nexit ${{PIPESTATUS[0]}}", folder.display(), own.display());
    run_within(Path::new("bash"), &["-c", &script], "", within).await
}

/// Runs `helm` in one namespace, with these values, or without any for a command that takes none.
///
/// # Errors
/// If it cannot be run or takes too long.
pub async fn helm(namespace: &str, arguments: &[&str], values: &Value) -> Outcome<Done> {
    let with_values: &[&str] = if values.is_null() { &[] } else { &["--values", "-"] };
    let all = [&["--namespace", namespace], arguments, with_values].concat();
    run(Path::new("helm"), &all, &values.to_string()).await
}

/// Starts the CLI and returns the process, whose output goes to pipes. Dropping it kills the process.
///
/// # Errors
/// If it cannot be run.
pub fn guardian_started(arguments: &[&str]) -> Outcome<Child> {
    guardian_command(None)?
        .args(arguments)
        .spawn()
        .map_err(|error| Failure::Run(format!("guardian {}", arguments.join(" ")), error))
}

/// The CLI without arguments and input, with pipes for its output. `other` is the CLI of another version.
pub(crate) fn guardian_command(other: Option<PathBuf>) -> Outcome<Command> {
    let program = other.or_else(|| env::var_os("GUARDIAN_BIN").map(PathBuf::from)).map_or_else(built_guardian, Ok)?;
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    Ok(command)
}

/// The binary of this build. Cargo puts test programs into `deps`, one level below the binaries of the same profile.
fn built_guardian() -> Outcome<PathBuf> {
    let own = env::current_exe().map_err(|e| Failure::Run("the test itself".to_owned(), e))?;
    let program = own.parent().and_then(Path::parent).map(|profile| profile.join("guardian"));
    program.filter(|p| p.is_file()).ok_or_else(|| {
        Failure::Unexpected(
            "there is no guardian beside the tests: run `cargo build --bin guardian`, or set GUARDIAN_BIN".to_owned(),
        )
    })
}

async fn run(program: &Path, arguments: &[&str], input: &str) -> Outcome<Done> {
    run_within(program, arguments, input, COMMAND).await
}

async fn run_within(program: &Path, arguments: &[&str], input: &str, within: Duration) -> Outcome<Done> {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let command = format!("{name} {}", arguments.join(" "));
    let started = Instant::now();
    let cannot = |e| Failure::Run(command.clone(), e);
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(cannot)?;
    let stdin = child.stdin.take();
    let feed = async {
        if let Some(mut stdin) = stdin {
            // A program that exits without reading its input is judged by its exit code.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
    };
    let both = async { tokio::join!(feed, child.wait_with_output()).1 };
    let output = match tokio::time::timeout(within, both).await {
        Ok(output) => output.map_err(cannot)?,
        Err(_) => return Err(Failure::NotInTime { what: command, within, last: "it was still running".to_owned() }),
    };
    Ok(Done {
        command,
        code: output.status.code(),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        took: started.elapsed(),
    })
}

/// A text for people as one line without backquotes, so that a search does not depend on where the lines were broken.
#[must_use]
pub fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.replace('`', "").split_whitespace()).join(" ")
}
