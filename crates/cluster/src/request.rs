//! Requests of the controller and of commands, with a deadline. Failures are sorted by what can be done about them.

use std::borrow::Cow;
use std::time::Duration;

use kube::api::{DeleteParams, Preconditions};
use kube::core::Status;
use tokio::time::timeout;

/// Time limit for one request, because kube's client has none. An API server that takes longer for a single object is in trouble, and the
/// controller's queue tries again later.
pub const DEADLINE: Duration = Duration::from_secs(10);

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// There was no answer.
    #[error("cannot {what}: no response within {} s", DEADLINE.as_secs())]
    Silent {
        /// What was requested.
        what: Cow<'static, str>,
    },
    /// It was refused or not delivered.
    #[error("cannot {what}")]
    Failed {
        /// What was requested.
        what: Cow<'static, str>,
        /// The cause.
        #[source]
        source: kube::Error,
    },
}

/// Makes one request. `what` completes "cannot ...".
pub async fn call<T>(what: impl Into<Cow<'static, str>>, future: impl Future<Output = kube::Result<T>>) -> Result<T, ApiError> {
    match timeout(DEADLINE, future).await {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(source)) => Err(ApiError::Failed { what: what.into(), source }),
        Err(_) => Err(ApiError::Silent { what: what.into() }),
    }
}

/// Deletes an object only if it still has this UID and, if there is one, this version.
pub fn if_unchanged(uid: Option<String>, resource_version: Option<String>) -> DeleteParams {
    DeleteParams::default().preconditions(Preconditions { uid, resource_version })
}

impl ApiError {
    /// The API server's answer, if there was one.
    pub fn status(&self) -> Option<&Status> {
        match self {
            Self::Failed { source: kube::Error::Api(status), .. } => Some(status),
            _ => None,
        }
    }

    /// HTTP status of the API server's answer, if there was one.
    pub fn code(&self) -> Option<u16> {
        Some(self.status()?.code)
    }

    /// Whether a permission is missing, which only a person can grant.
    pub fn is_denied(&self) -> bool {
        self.code() == Some(403)
    }

    /// Whether the object was changed meanwhile or is gone, so that the known state is out of date.
    pub fn is_conflict(&self) -> bool {
        matches!(self.code(), Some(404 | 409))
    }

    /// The pause that the API server asks for.
    pub fn retry_after(&self) -> Option<Duration> {
        let details = self.status()?.details.as_ref()?;
        Some(Duration::from_secs(details.retry_after_seconds.into())).filter(|pause| !pause.is_zero())
    }
}
