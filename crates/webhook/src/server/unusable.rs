//! Files that the server cannot use.

/// Why files with certificates cannot be used, as a sentence for their owner.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unusable(pub(super) String);

impl From<prometheus::Error> for Unusable {
    fn from(error: prometheus::Error) -> Self {
        Self(error.to_string())
    }
}
