//! What can go wrong with an exec.

use std::time::Duration;

use guardian_hook::protocol::FrameError;

/// Time limit for connecting to a container. On a busy node, the API server and the kubelet take a few seconds each.
pub(super) const CONNECT: Duration = Duration::from_secs(10);

/// Why there is no outcome. Unless the variant says otherwise, the run may have been started.
#[derive(Debug, thiserror::Error)]
pub enum ExecError {
    /// The controller has no permission.
    #[error("no permission to exec in the pod")]
    Denied(#[source] kube::Error),
    /// The exec was not started, as far as is known.
    #[error("no connection to the container")]
    Unreachable(#[source] kube::Error),
    /// There was no answer in time.
    #[error("no answer from the runner within {} s", .0.as_secs())]
    Silent(Duration),
    /// The connection ended before the runner's exit status arrived.
    #[error("the connection to the runner was lost")]
    Cut,
    /// The runner, or whatever was in its place, ended without an outcome.
    #[error("the runner ended without an outcome: {0}")]
    NoOutcome(String),
    /// The pod has an older version of the runner, which does not support this, and keeps it as long as it exists.
    #[error("the runner in this pod is too old for this: the next template change brings a newer one")]
    Unsupported,
    /// There is no runner in the pod.
    #[error("the pod has no runner: it was created without the guardian, or its init container has not run")]
    NoRunner,
    /// The runner refused the request.
    #[error("the runner refused: {0}")]
    Refused(String),
    /// The agent's address did not answer, or not as expected.
    #[error("the pod's agent cannot be read: {0}")]
    NoAgent(String),
    /// The agent cannot be given its queries, or does not run them.
    #[error("the pod's agent does not accept its commands: {0}")]
    NotTaken(String),
    /// The request cannot be sent.
    #[error("the request cannot be sent: {0}")]
    Request(#[from] FrameError),
}

impl ExecError {
    /// Whether the request never reached the runner, so that nothing was started.
    #[must_use]
    pub fn is_before_the_request(&self) -> bool {
        match self {
            Self::Denied(_) | Self::Unreachable(_) | Self::Request(_) => true,
            Self::Silent(within) => *within == CONNECT,
            _ => false,
        }
    }
}
