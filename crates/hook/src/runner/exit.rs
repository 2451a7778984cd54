//! How the runner ends: with the exit status of a command, or by becoming one.

use alloc::format;
use alloc::string::String;

use super::environment::Environment;
use super::spawn::Program;
use super::stdio::complain;
use crate::protocol::RunResult;

/// Exit status if the arguments or the installation are invalid.
pub(super) const FAULT: u8 = 2;

/// Becomes a command of the user's, in this process and with the original environment. Returns its exit status only if it cannot be started.
pub(super) fn become_command(argv: &[impl AsRef<[u8]>], env: &Environment, what: &str) -> u8 {
    let result = match Program::new(argv, env) {
        Ok(program) => program.replace(),
        Err(result) => result,
    };
    complain(&format!("{what} {}", in_words(&result)));
    exit_status(&result)
}

/// The exit status that a shell would return for this result.
pub(super) fn exit_status(result: &RunResult) -> u8 {
    match result {
        RunResult::Exited { code } => u8::try_from(*code).unwrap_or(u8::MAX),
        RunResult::Signaled { signal } => 128 + u8::try_from(*signal).unwrap_or(0),
        RunResult::TimedOut => 124,
        RunResult::NotExecutable { .. } => 126,
        RunResult::NotFound { .. } => 127,
        _ => 1,
    }
}

/// The result as the rest of a sentence that begins with the program's name.
pub(super) fn in_words(result: &RunResult) -> String {
    match result {
        RunResult::Exited { code } => format!("exited with {code}"),
        RunResult::Signaled { signal } => format!("was ended by signal {signal}"),
        RunResult::TimedOut => "was killed at its deadline".into(),
        RunResult::NotExecutable { what } => format!("cannot be executed: {what}"),
        RunResult::NotFound { what } => format!("was not found: {what}"),
        RunResult::NotStarted { message } => format!("was not started: {message}"),
        RunResult::Interrupted => "was interrupted".into(),
        RunResult::Refused { .. } | RunResult::Released | RunResult::Unknown => "was refused".into(),
    }
}
