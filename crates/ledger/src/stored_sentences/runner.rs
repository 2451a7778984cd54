//! The line with which the runner reports a failed `init` or `preStop` in the termination message of a container.

use guardian_hook::protocol::FAILED;

/// The failure of a hook that the kubelet has started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HookFailure<'l> {
    /// Why the pod stopped, if the hook is `preStop`. Otherwise, the hook is `init`.
    pub stop_reason: Option<&'l str>,
    /// How the hook has ended, with its last output.
    pub report: &'l str,
    /// That output alone.
    pub last_output: &'l str,
}

/// The failures in a termination message, the last one first. With `terminationMessagePolicy: FallbackToLogsOnError`, the message may also
/// have the runner's log. That names every `preStop`, but without its last output.
pub fn hook_failures(message: &str) -> impl Iterator<Item = HookFailure<'_>> {
    message.lines().rev().filter_map(hook_failure)
}

fn hook_failure(line: &str) -> Option<HookFailure<'_>> {
    let line = line.strip_prefix(FAILED)?;
    let (_, last_output) = line.split_once(", last output: ")?;
    if let Some(report) = line.strip_prefix("init ") {
        return Some(HookFailure { stop_reason: None, report, last_output });
    }
    let (reason, report) = line.strip_prefix("preStop (")?.split_once(") ")?;
    Some(HookFailure { stop_reason: Some(reason), report, last_output })
}
