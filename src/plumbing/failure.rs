//! Why a command failed.

use std::error::Error;
use std::fmt::{self, Display, Formatter};
use std::io::{self, ErrorKind};
use std::process::ExitCode;

use guardian_cluster::ApiError;
use guardian_cluster::errors;
use guardian_objects::Refusal;

type Cause = Box<dyn Error + Send + Sync>;

/// What is said about it, and whether the command was used wrongly. Any error or text becomes one.
#[derive(Debug)]
pub(crate) struct Failure {
    cause: Cause,
    is_usage: bool,
}

impl<E: Into<Cause>> From<E> for Failure {
    fn from(cause: E) -> Self {
        Self { cause: cause.into(), is_usage: false }
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if let Some(error) = self.request() {
            return f.write_str(&errors::chain(error));
        }
        // Commands only write: what they read has an error of its own.
        let what = if self.cause.is::<io::Error>() { "cannot write: " } else { "" };
        write!(f, "{what}{}", self.cause)
    }
}

impl Failure {
    /// Why the API server has refused to create an object.
    pub(crate) fn refusal(&self) -> Option<Refusal> {
        Refusal::of(self.code(), &self.to_string())
    }

    /// The command was used wrongly.
    pub(crate) fn usage(cause: impl Into<Cause>) -> Self {
        Self::of(true, cause)
    }

    /// An error that knows whether the command was used wrongly.
    pub(crate) fn of(is_usage: bool, cause: impl Into<Cause>) -> Self {
        Self { cause: cause.into(), is_usage }
    }

    /// The error behind it, if that has this type.
    pub(crate) fn cause<E: Error + 'static>(&self) -> Option<&E> {
        self.cause.downcast_ref()
    }

    /// The request to the API server that failed.
    fn request(&self) -> Option<&ApiError> {
        self.cause()
    }

    /// The HTTP status, if the API server answered with an error.
    pub(crate) fn code(&self) -> Option<u16> {
        self.request()?.code()
    }

    /// Whether it is about one request to the API server that may succeed the next time.
    pub(crate) fn is_passing(&self) -> bool {
        self.request().is_some_and(|error| error.code().is_none_or(|code| code == 429 || code >= 500))
    }

    /// Whether it is a write to a pipe that nobody reads any more.
    pub(crate) fn is_broken_pipe(&self) -> bool {
        self.cause::<io::Error>().is_some_and(|error| error.kind() == ErrorKind::BrokenPipe)
    }

    /// Prints it, and returns the exit code.
    pub(crate) fn exit(&self) -> ExitCode {
        say!("guardian: {self}");
        if self.is_usage { ExitCode::from(2) } else { ExitCode::FAILURE }
    }
}
