//! The cryptography of every TLS connection.

use rustls::crypto::CryptoProvider;

/// The one provider of the guardian.
#[must_use]
#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but unlike aws-lc it adds little to the static build that every user compiles"
)]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}
