//! What all pages share: the secret in their address, and the newest view.

use std::sync::Arc;

use axum::http::{HeaderMap, header};
use guardian_cluster::clock::Clock;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

use super::view::View;

/// Maximum number of pages that are updated live. Each one is built again after a change, at most once a second, so at most 16 pages per second.
pub(super) const VIEWERS: usize = 16;

/// The secret in the address: 128 random bits as hexadecimal text.
#[derive(Clone)]
pub(crate) struct Secret(String);

/// The system provides no random numbers.
#[derive(Debug, thiserror::Error)]
#[error("cannot create the secret of the address: no random numbers")]
pub(crate) struct SecretError;

/// Shared by all handlers.
#[derive(Clone)]
pub(super) struct Site {
    pub(super) secret: Secret,
    pub(super) views: watch::Receiver<Arc<View>>,
    pub(super) viewers: Arc<Semaphore>,
    pub(super) clock: Clock,
    pub(super) shutdown: CancellationToken,
    /// Accepted `Host` headers. They are set once the port is known.
    pub(super) hosts: Vec<String>,
}

impl Secret {
    /// Creates a new secret.
    pub(crate) fn new() -> Result<Self, SecretError> {
        let mut bytes = [0; 16];
        guardian_cluster::tls::provider().secure_random.fill(&mut bytes).map_err(|_| SecretError)?;
        Ok(Self(bytes.iter().map(|byte| format!("{byte:02x}")).collect()))
    }

    /// The secret as text.
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Compares in constant time, so that the duration reveals nothing.
    pub(super) fn is(&self, other: &str) -> bool {
        let differs = self.0.bytes().zip(other.bytes()).fold(0, |differs, (a, b)| differs | (a ^ b));
        self.0.len() == other.len() && differs == 0
    }
}

impl Site {
    pub(super) fn new(secret: Secret, views: watch::Receiver<Arc<View>>, clock: Clock, shutdown: CancellationToken) -> Self {
        Self { secret, views, viewers: Arc::new(Semaphore::new(VIEWERS)), clock, shutdown, hosts: Vec::new() }
    }

    /// The start of all links.
    pub(super) fn base(&self) -> String {
        format!("/{}/", self.secret.as_str())
    }

    /// Whether a request is for a host name of this machine.
    pub(super) fn is_called(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        host.is_some_and(|host| self.hosts.iter().any(|own| own.eq_ignore_ascii_case(host)))
    }
}
