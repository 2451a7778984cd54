//! What a command without the runner has printed, or why it has not succeeded.

use guardian_cluster::errors;
use guardian_cluster::exec::marked::End;
use guardian_ledger::loading::BEGUN;
use kube::client::UpgradeConnectionError;

use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Excerpt, printable};

/// What begins a line of standard error that is no error.
pub(crate) const WARNING: &str = "Warning: ";
/// The exit code of a shell or of `env` for a program that is missing.
pub(super) const NOT_FOUND: u8 = 127;
/// The exit code of a process that SIGKILL has ended.
const KILLED: u8 = 137;

/// Why a command in a pod has not succeeded.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ExecError {
    message: String,
    /// Whether it was killed, or its connection ended without a result.
    pub(crate) was_cut_off: bool,
    /// Whether its connection ended without a result, so that it may still run.
    pub(crate) is_unknown: bool,
    /// Whether the command has run, and has ended with an exit code other than 0.
    pub(crate) has_exited: bool,
    /// Why it could not even start, if that is known.
    pub(crate) obstacle: Option<Obstacle>,
}

/// What keeps a command from starting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// Its script needs another interpreter.
    NotAShellScript,
    /// The caller may not run commands in the pod.
    Forbidden,
    /// The image has no shell.
    NoShell,
    /// The image has no shell, and not the program of the command either.
    NoProgram,
}

/// A command that has run.
pub(crate) struct Captured {
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: String,
    pub(crate) code: u8,
}

impl Captured {
    /// Its standard output, or its last line as an error.
    pub(in crate::plumbing) fn success(self) -> Result<String, ExecError> {
        let stdout = String::from_utf8_lossy(&self.stdout).into_owned();
        if self.code == 0 {
            return Ok(stdout);
        }
        let last_line =
            [&self.stderr, &stdout].into_iter().find_map(|output| output.lines().rfind(|line| !line.trim().is_empty()));
        let message =
            last_line.map_or_else(|| format!("it ended with exit code {}", self.code), |line| line.chars().take(500).collect());
        Err(failed(message, self.code == KILLED))
    }
}

impl ExecError {
    /// The connection has ended before the command's last word. `event` says where and when.
    pub(crate) fn unknown(event: &str) -> Self {
        Self { is_unknown: true, ..failed(format!("{event}, so the outcome is unknown, and the command may still run"), true) }
    }
}

/// Whether the cause of a failure is a command that may still run.
pub(crate) fn has_unknown_outcome(failure: &Failure) -> bool {
    failure.cause::<ExecError>().is_some_and(|error| error.is_unknown)
}

pub(super) fn failed(message: String, was_cut_off: bool) -> ExecError {
    ExecError { obstacle: None, message, was_cut_off, has_exited: false, is_unknown: false }
}

pub(super) fn hindered(obstacle: Obstacle, message: &str) -> ExecError {
    ExecError { obstacle: Some(obstacle), ..failed(message.to_owned(), false) }
}

pub(super) fn cut_off() -> ExecError {
    ExecError::unknown("the connection has ended without a result")
}

pub(super) fn not_started(error: &kube::Error) -> ExecError {
    let code = match error {
        kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(code)) => Some(code.as_u16()),
        kube::Error::Api(status) => Some(status.code),
        _ => None,
    };
    ExecError { obstacle: (code == Some(403)).then_some(Obstacle::Forbidden), ..failed(errors::chain(error), false) }
}

/// The result of an exec whose first word is `program`.
pub(super) fn captured(program: &str, end: End, stdout: Vec<u8>, stderr: String) -> Result<Captured, ExecError> {
    let (code, message) = match end {
        End::Exited(code) => return Ok(Captured { stdout, stderr, code }),
        End::Unknown => return Err(cut_off()),
        End::Failed { code, message } => (code, message),
    };
    if [&message, &stderr, &*String::from_utf8_lossy(&stdout)].into_iter().any(|said| is_missing(program, said)) {
        return Err(hindered(Obstacle::NoShell, &format!("the image has no {program}")));
    }
    code.map(|code| Captured { stdout, stderr, code }).ok_or_else(|| without_exit_code(&message))
}

/// The API server reports a lost kubelet or a broken stream in the same way as a runtime that has refused to start the command.
fn without_exit_code(message: &str) -> ExecError {
    const NEVER_STARTED: [&str; 8] = [
        "not found",
        "does not exist",
        "not running",
        "not created or running",
        "CONTAINER_EXITED",
        "stopped",
        "failed to start exec",
        "failed to create exec",
    ];
    let excerpt: String = message.chars().take(500).collect();
    if NEVER_STARTED.iter().any(|words| message.contains(words)) { failed(excerpt, false) } else { ExecError::unknown(&excerpt) }
}

/// Splits standard error into the warnings of a task and the reason for its failure.
pub(super) fn warnings_or_error(end: End, stderr: &str) -> Result<Vec<String>, ExecError> {
    let mut warnings = Vec::new();
    let mut errors = Excerpt::default();
    for line in stderr.lines().map(|line| printable(line.trim())).filter(|line| line != BEGUN) {
        match line.strip_prefix(WARNING) {
            Some(warning) => warnings.push(warning.to_owned()),
            None => errors.push(&line),
        }
    }
    let (code, result) = match end {
        End::Exited(0) => return Ok(warnings),
        End::Unknown => return Err(cut_off()),
        End::Exited(code) => (Some(code), format!("it ended with exit code {code}")),
        End::Failed { code: None, message } => return Err(without_exit_code(&message)),
        End::Failed { code, message } => (code, message),
    };
    let was_killed = code == Some(KILLED);
    let message = match errors.lines() {
        _ if was_killed => "it was killed, for example because its container has run out of memory".to_owned(),
        [] => result,
        _ => errors.to_string(),
    };
    Err(ExecError { has_exited: code.is_some() && !was_killed, ..failed(message, was_killed) })
}

/// Whether runc or crun says that the image lacks this program.
fn is_missing(program: &str, said: &str) -> bool {
    let wordings = [
        format!("\"{program}\": executable file not found"),
        format!("stat {program}: no such file"),
        format!("executable file `{program}` not found"),
    ];
    wordings.iter().any(|wording| said.contains(wording))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_without_an_exit_code_is_unknown_unless_the_command_has_never_started() {
        for (message, is_unknown) in [
            ("Internal error occurred: error reading from error stream: connection reset by peer", true),
            ("Internal error occurred: unable to upgrade connection: container not found (\"db\")", false),
        ] {
            let end = || End::Failed { code: None, message: message.to_owned() };
            assert_eq!(captured("sh", end(), Vec::new(), String::new()).err().unwrap().is_unknown, is_unknown, "{message}");
            assert_eq!(warnings_or_error(end(), "").unwrap_err().is_unknown, is_unknown, "{message}");
        }
    }
}
