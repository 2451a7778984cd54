//! Restricts the server to clients with a certificate from a given CA, optionally only those with certain names.
//!
//! Otherwise, any program that can reach the port and knows the secret path may call the webhook. It learns nothing that API servers do not
//! get, but the webhook also queries the API server for it, with its own permissions.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use guardian_cluster::mutex::Mutex;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use super::unusable::Unusable;

/// Verifies client certificates. The CA file is reloaded when it changes.
pub struct Clients {
    file: PathBuf,
    names: Vec<String>,
    provider: Arc<CryptoProvider>,
    trusted: ArcSwapOption<Trusted>,
    /// The last warning, so that it is not repeated for a client that keeps trying.
    told: Mutex<String>,
}

struct Trusted {
    pem: Vec<u8>,
    verifier: Arc<dyn ClientCertVerifier>,
}

impl Clients {
    /// Accepts clients with a certificate from a CA in `file`. If `names` is not empty, one of them must be its common name or one of its
    /// DNS names. The file is not read yet, and until it is, all clients are rejected.
    #[must_use]
    pub fn new(file: impl Into<PathBuf>, names: &[String]) -> Arc<Self> {
        Arc::new(Self {
            file: file.into(),
            names: names.to_vec(),
            provider: Arc::new(guardian_cluster::tls::provider()),
            trusted: ArcSwapOption::empty(),
            told: Mutex::default(),
        })
    }

    /// Checks the file now and then every `every`, for ever, and logs changes.
    pub async fn watch(&self, every: Duration) {
        loop {
            match self.look() {
                Ok(false) => {}
                Ok(true) => tracing::info!(file = %self.file.display(), "client certificates are checked by this CA"),
                Err(error) => self.tell(format!("{error}; the previous CA stays in use")),
            }
            tokio::time::sleep(every).await;
        }
    }

    /// Checks the file once, and returns whether it has changed. After an error, the previous CA stays in use.
    ///
    /// # Errors
    /// Why the file cannot be used.
    pub fn look(&self) -> Result<bool, Unusable> {
        let file = self.file.display();
        let pem = std::fs::read(&self.file).map_err(|error| Unusable(format!("cannot read {file}: {error}")))?;
        if self.trusted.load().as_ref().is_some_and(|trusted| trusted.pem == pem) {
            return Ok(false);
        }
        let mut roots = RootCertStore::empty();
        for root in CertificateDer::pem_slice_iter(&pem) {
            let root = root.map_err(|error| Unusable(format!("{file} is not PEM: {error}")))?;
            let unusable = |error: Error| Unusable(format!("{file} holds a certificate that cannot be used: {error}"));
            roots.add(root).map_err(unusable)?;
        }
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&self.provider)).build();
        let verifier = verifier.map_err(|_no_roots| Unusable(format!("{file} contains no CA certificate")))?;
        self.trusted.store(Some(Arc::new(Trusted { pem, verifier })));
        Ok(true)
    }

    /// The readiness check.
    ///
    /// # Errors
    /// While there is no CA, because then all clients are rejected.
    pub fn ready(&self) -> Result<(), String> {
        match self.trusted.load().as_ref() {
            Some(_) => Ok(()),
            None => Err(format!("there is no client CA in {} yet", self.file.display())),
        }
    }

    /// Checks the names in a certificate that the CA has signed.
    fn check_name(&self, leaf: &CertificateDer<'_>) -> Result<(), Error> {
        if self.names.is_empty() {
            return Ok(());
        }
        let held = names(leaf);
        if held.iter().any(|name| self.names.contains(name)) {
            return Ok(());
        }
        self.tell(format!("a client is refused: its certificate is for {held:?}, and --client-name allows {:?}", self.names));
        Err(Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
    }

    fn tell(&self, message: String) {
        let mut told = self.told.lock();
        if *told != message {
            tracing::warn!("{message}");
            *told = message;
        }
    }
}

/// The common names and DNS names in a certificate; empty if it cannot be parsed.
fn names(leaf: &CertificateDer<'_>) -> Vec<String> {
    let Ok((_, parsed)) = parse_x509_certificate(leaf) else { return Vec::new() };
    let common = parsed.subject().iter_common_name().filter_map(|name| name.as_str().ok());
    let alternative = parsed.subject_alternative_name().ok().flatten();
    let alternative = alternative.iter().flat_map(|names| &names.value.general_names).filter_map(|name| match name {
        GeneralName::DNSName(name) => Some(*name),
        _ => None,
    });
    common.chain(alternative).map(str::to_owned).collect()
}

impl ClientCertVerifier for Clients {
    /// Empty, because the CA may change during a handshake, and clients have only one certificate anyway.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let trusted = self.trusted.load_full().ok_or(Error::InvalidCertificate(CertificateError::UnknownIssuer))?;
        let verified = trusted.verifier.verify_client_cert(leaf, intermediates, now).inspect_err(|error| {
            self.tell(format!("a client is refused: its certificate cannot be verified with {}: {error}", self.file.display()));
        })?;
        self.check_name(leaf)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, leaf, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, leaf, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

impl fmt::Debug for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Clients").field("file", &self.file).field("names", &self.names).finish_non_exhaustive()
    }
}
