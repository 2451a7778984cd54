//! A probe is a command that is run regularly and changes nothing. Its result is a word for counters and a sentence for people.

use guardian_hook::protocol::{RunResult, Sample};

/// How a run of a probe ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum End {
    /// It succeeded.
    #[default]
    Succeeded,
    /// It exited with a code other than 0.
    Exit,
    /// It was ended by a signal.
    Signal,
    /// It was killed at its timeout.
    TimedOut,
    /// The program does not exist or cannot be executed.
    NotStarted,
    /// There was no memory, process ID or disk space for it.
    NoRoom,
    /// Its output was rejected.
    Malformed,
    /// There was no answer: the connection to the pod failed or was lost.
    Unreachable,
    /// The guardian may not run commands in the pod.
    Denied,
    /// The runner in the pod is missing or too old to run probes.
    Unable,
}

impl End {
    /// Whether the command itself or its output is at fault. Otherwise the state of the application is unknown.
    #[must_use]
    pub const fn is_of_command(self) -> bool {
        matches!(self, Self::Exit | Self::Signal | Self::TimedOut | Self::NotStarted | Self::Malformed)
    }

    /// The word for it in metrics.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Succeeded => "succeeded",
            Self::Exit => "exit",
            Self::Signal => "signal",
            Self::TimedOut => "timed_out",
            Self::NotStarted | Self::NoRoom => "not_started",
            Self::Malformed => "malformed",
            Self::Unreachable => "unreachable",
            Self::Denied => "denied",
            Self::Unable => "unable",
        }
    }
}

/// Why a probe has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The kind of failure; never [`End::Succeeded`].
    pub end: End,
    /// A sentence that continues the name of the probe.
    pub why: String,
}

/// The output of a probe. An error's text continues a sentence that begins with the probe, and does not change while it fails in the same way.
///
/// # Errors
/// If the command did not exit with code 0.
pub fn output(answer: &Sample) -> Result<&str, Failure> {
    let (end, how) = match &answer.result {
        RunResult::Exited { code: 0 } => return Ok(&answer.stdout.text),
        RunResult::Exited { code } => (End::Exit, format!("exited with code {code}")),
        RunResult::Signaled { signal } => (End::Signal, format!("was killed by signal {signal}")),
        RunResult::TimedOut => (End::TimedOut, "was killed at its timeout".to_owned()),
        RunResult::NotFound { what } => (End::NotStarted, format!("was not started: {}", not_found(what))),
        RunResult::NotExecutable { what } => (End::NotStarted, format!("was not started: cannot execute {what}")),
        RunResult::NotStarted { message } => (End::NoRoom, format!("was not started: {message}")),
        other => (End::NotStarted, format!("ended in an unknown way: {other:?}")),
    };
    Err(Failure { end, why: format!("{how}{}", last_words(&answer.stderr.text)) })
}

/// Says that a program or the interpreter of a script is missing, with the remedy if that is the shell.
pub fn not_found(what: &str) -> String {
    match what.split(',').next() {
        Some(shell @ ("sh" | "/bin/sh")) => {
            format!("cannot find {shell}. Add `inject.shell` to the policy, and then restart the pods")
        }
        _ => format!("cannot find {what}"),
    }
}

/// Maximum bytes of a last line of output that a message quotes. In JSON each takes at most six: 1.5 KiB of a record's 2 KiB.
const MAX_WORDS: usize = 256;

/// The last line that is not blank, without control characters, as the end of a sentence.
pub fn last_words(output: &str) -> String {
    last_line(output).map(|line| format!(", last output: {line}")).unwrap_or_default()
}

/// The last line that is not blank, shortened and without control characters.
pub fn last_line(output: &str) -> Option<String> {
    let line = output.lines().rfind(|line| !line.trim().is_empty())?;
    let mut line: String = line.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    line.truncate(line.floor_char_boundary(MAX_WORDS));
    Some(line.trim().to_owned())
}
