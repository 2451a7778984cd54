//! How a run has ended, and the exit code for that.

use guardian_cluster::runner::Order;
use guardian_hook::protocol::{EMPTY_COMMAND, Outcome, RunResult};
use guardian_lifecycle::command::DECLINED;
use guardian_objects::names;

use crate::plumbing::failure::Failure;

/// A run and how it ended.
pub(crate) struct Done {
    pub(crate) order: Order,
    pub(crate) end: End,
    /// Why the command's standard output has not arrived completely.
    pub(crate) damage: Option<String>,
    /// Whether the controller recreates the pod, or why the outcome could not be recorded.
    pub(crate) closed: Result<bool, Failure>,
}

/// How a run ended.
pub(crate) enum End {
    /// The runner has reported the outcome.
    Ended(Outcome),
    /// It may have been started, but its outcome is unknown here.
    Lost(String),
    /// This signal ended the wait.
    Interrupted(u8),
}

impl Done {
    /// Exit code of the command, or the code that stands for its outcome. `None` if that is unknown.
    pub(crate) fn exit(&self) -> Option<u8> {
        match &self.end {
            End::Ended(outcome) => Some(exit(&outcome.result)),
            End::Lost(_) | End::Interrupted(_) => None,
        }
    }

    /// Whether the command has left the work to another pod, before it wrote any standard output.
    pub(crate) fn has_declined(&self) -> bool {
        self.exit() == Some(DECLINED) && matches!(&self.end, End::Ended(outcome) if outcome.stdout.text.is_empty())
    }

    /// Exit code of `guardian run`.
    pub(crate) fn exit_code(&self) -> u8 {
        match self.end {
            End::Interrupted(signal) => 128 + signal,
            _ if self.exit() == Some(0) && self.damage.is_some() => 1,
            _ => self.exit().unwrap_or(1),
        }
    }
}

/// The exit code that a shell would return.
fn exit(result: &RunResult) -> u8 {
    match result {
        RunResult::Exited { code } => u8::try_from(*code).unwrap_or(u8::MAX),
        RunResult::Signaled { signal } => 128_u8.saturating_add(u8::try_from(*signal).unwrap_or(u8::MAX)),
        RunResult::TimedOut => 124,
        RunResult::NotExecutable { .. } => 126,
        // The guardian's runner is missing, not the command.
        RunResult::NotFound { what } if what == names::RUNNER || what == EMPTY_COMMAND => 1,
        RunResult::NotFound { .. } => 127,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_is_passed_on_as_a_shell_would() {
        let rows = [
            (RunResult::Exited { code: 0 }, 0),
            (RunResult::Exited { code: 255 }, 255),
            (RunResult::Signaled { signal: 9 }, 137),
            (RunResult::TimedOut, 124),
            (RunResult::NotExecutable { what: "x".into() }, 126),
            (RunResult::NotFound { what: "x in PATH".into() }, 127),
            (RunResult::NotFound { what: names::RUNNER.into() }, 1),
            (RunResult::NotFound { what: EMPTY_COMMAND.into() }, 1),
            (RunResult::NotStarted { message: "x".into() }, 1),
            (RunResult::Interrupted, 1),
            (RunResult::Unknown, 1),
        ];
        for (result, code) in rows {
            assert_eq!(exit(&result), code, "{result:?}");
        }
    }
}
