//! One certificate for all servers, and a client that trusts its CA.

use std::path::Path;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::cipher_suite;
use rustls::pki_types::CertificateDer;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore};

use crate::BenchError;

/// The server name in TLS and HTTP.
pub(crate) const NAME: &str = "guardian-webhook.stateful-guardian.svc";

/// Writes `tls.crt`, `tls.key` and `ca.crt` (ECDSA P-256, like those of `guardian certs`) into `directory`, for a server of this name or address.
pub(crate) fn write(directory: &Path, name: &str) -> Result<CertificateDer<'static>, BenchError> {
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate()?)?;
    let key = KeyPair::generate()?;
    let leaf = CertificateParams::new(vec![name.to_owned()])?.signed_by(&key, &authority)?;
    for (file, text) in [("tls.crt", leaf.pem()), ("tls.key", key.serialize_pem()), ("ca.crt", authority.pem())] {
        std::fs::write(directory.join(file), text)?;
    }
    Ok(authority.der().clone())
}

/// TLS 1.3 and HTTP/1.1 with the cipher that an API server, being written in Go, offers first on a processor with AES instructions.
pub(crate) fn client(root: CertificateDer<'static>) -> Result<Arc<ClientConfig>, BenchError> {
    let mut roots = RootCertStore::empty();
    roots.add(root)?;
    let suites = vec![cipher_suite::TLS13_AES_128_GCM_SHA256];
    let provider = CryptoProvider { cipher_suites: suites, ..guardian_cluster::tls::provider() };
    let builder = ClientConfig::builder_with_provider(Arc::new(provider)).with_protocol_versions(&[&TLS13])?;
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}
