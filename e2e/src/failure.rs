//! Why a test cannot continue.

use std::fmt;
use std::time::Duration;

use crate::Violation;

/// What kubectl, Helm and the API server say when their own time is over.
const TIMED_OUT: [&str; 2] = ["timed out waiting for the condition", "context deadline exceeded"];

/// The result of a step of a test.
pub type Outcome<T = ()> = Result<T, Failure>;

/// Why a test cannot continue.
#[derive(thiserror::Error)]
pub enum Failure {
    /// The API server returned an error or did not answer.
    #[error("the API server: {0}")]
    Api(Box<kube::Error>),
    /// There is no cluster to test on.
    #[error("no cluster: set KUBECONFIG, or run `make cluster-up`: {0}")]
    NoCluster(Box<kube::Error>),
    /// A condition was not met in time.
    #[error("{what}: not within {} s; last seen: {last}", within.as_secs())]
    NotInTime {
        /// The condition.
        what: String,
        /// The timeout.
        within: Duration,
        /// The last observed state.
        last: String,
    },
    /// A program could not be started, or a file could not be read.
    #[error("cannot run {0}: {1}")]
    Run(String, std::io::Error),
    /// A program failed.
    #[error("{command} ended with {status}: {stderr}{stdout}")]
    Command {
        /// The command line.
        command: String,
        /// Its exit status.
        status: String,
        /// Its standard error.
        stderr: String,
        /// The last lines of its standard output, each after a line break.
        stdout: String,
    },
    /// Something is not as the test requires.
    #[error("{0}")]
    Unexpected(String),
    /// A text is not valid JSON.
    #[error("not JSON: {0}")]
    Json(#[from] serde_json::Error),
    /// A database was harmed.
    #[error(transparent)]
    Violation(#[from] Violation),
    /// Another failure, with the step of the test in which it happened.
    #[error("{0}: {1}")]
    During(String, Box<Failure>),
}

impl Failure {
    /// Adds the step of the test, and keeps the kind of the failure.
    #[must_use]
    pub fn during(self, step: String) -> Self {
        Self::During(step, Box::new(self))
    }

    /// Whether the test only ran out of time, which a busy machine can cause.
    #[must_use]
    pub fn is_timeout(&self) -> bool {
        match self {
            Self::NotInTime { .. } => true,
            Self::Command { stderr, .. } => TIMED_OUT.iter().any(|words| stderr.contains(words)),
            Self::During(_, failure) => failure.is_timeout(),
            _ => false,
        }
    }

    pub(crate) fn is_violation(&self) -> bool {
        match self {
            Self::Violation(_) => true,
            Self::During(_, failure) => failure.is_violation(),
            _ => false,
        }
    }
}

/// A failed test prints its failure with `Debug`; this prints the message instead of the fields. `e2e/nextest.sh` retries a
/// test that prints a line which begins with `Error: TIMEOUT: `.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_timeout() {
            f.write_str("TIMEOUT: ")?;
        }
        fmt::Display::fmt(self, f)
    }
}

impl From<kube::Error> for Failure {
    fn from(error: kube::Error) -> Self {
        Self::Api(Box::new(error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::eventually;

    fn lost_write() -> Failure {
        Failure::from(Violation::LostWrite { member: "db-0".to_owned(), lost: vec![7] }).during("after a crash".to_owned())
    }

    #[test]
    fn only_timeouts_are_marked_for_a_retry() {
        let late = || Failure::NotInTime { what: "ready".to_owned(), within: Duration::ZERO, last: String::new() };
        let command = |stderr: &str| Failure::Command {
            command: String::new(),
            status: String::new(),
            stderr: stderr.to_owned(),
            stdout: String::new(),
        };
        let is_marked = |failure: Failure| format!("{failure:?}").starts_with("TIMEOUT: ");
        assert!(is_marked(late()) && is_marked(late().during("after a crash".to_owned())));
        assert!(is_marked(command("error: timed out waiting for the condition")) && !is_marked(command("error: forbidden")));
        assert!(!is_marked(lost_write()) && !is_marked(lost_write().during(format!("after a timeout ({})", late()))));
    }

    #[tokio::test]
    async fn a_wait_does_not_turn_a_violation_into_a_timeout() {
        let mut tries = 0;
        let ended: Outcome = eventually("all is well", async || {
            tries += 1;
            if tries == 1 { Err(lost_write()) } else { Ok(()) }
        })
        .await;
        assert!(ended.unwrap_err().is_violation());
    }
}
