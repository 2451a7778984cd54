//! Whether another pod is tried after an attempt at a dump.

use crate::plumbing::failure::Failure;

/// Why there is no dump.
pub(super) enum NoDump {
    /// The pod has left the dump to another one.
    Declined(Failure),
    /// The dump has failed in this pod, and may succeed in another.
    Failed(Failure),
    /// No pod would do better.
    Final(Failure),
}

impl NoDump {
    pub(super) const fn failure(&self) -> &Failure {
        let (Self::Declined(failure) | Self::Failed(failure) | Self::Final(failure)) = self;
        failure
    }

    pub(super) fn into_failure(self) -> Failure {
        let (Self::Declined(failure) | Self::Failed(failure) | Self::Final(failure)) = self;
        failure
    }
}

impl From<Failure> for NoDump {
    fn from(failure: Failure) -> Self {
        Self::Final(failure)
    }
}
