//! The server's certificate, which is reloaded from its directory when it changes, without a restart.
//!
//! The directory is a mounted Secret with `tls.crt` (the leaf certificate first), `tls.key` and optionally `ca.crt`. The
//! kubelet updates such a volume up to a minute after the Secret by swapping a symbolic link, so a reader may get an old
//! and a new file. Therefore the contents are compared, and a new certificate is used only if clients will accept it;
//! until then the previous one stays in use. Open connections keep their certificate.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use guardian_cluster::registered::gauge;
use jiff::{SignedDuration, Timestamp};
use prometheus::{IntGauge, Registry};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{ClientHello, NoServerSessionStorage, ParsedCertificate, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};
use rustls::{RootCertStore, ServerConfig};
use x509_parser::parse_x509_certificate;

use super::clients::Clients;
use super::unusable::Unusable;

/// Interval between checks of the directory. Reading three small files takes microseconds.
pub const POLL: Duration = Duration::from_secs(1);

/// Readiness ends at most this long before the certificate expires. That leaves time to react to an alert, and by then
/// renewals (at two thirds of the lifetime) have failed for weeks. See [`SHARE`] for short lifetimes.
pub const EXPIRY_MARGIN: SignedDuration = SignedDuration::from_hours(1);

/// Readiness ends at most this fraction (a twelfth) of the remaining lifetime before the end, counted from when the
/// certificate was loaded. A renewal happens when a third is left.
const SHARE: i32 = 12;

/// The oldest TLS version that is accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Oldest {
    /// TLS 1.2, for clients that are not current API servers.
    Tls12,
    /// TLS 1.3, which every supported API server uses.
    #[default]
    Tls13,
}

/// The TLS configuration for [`super::serve`]: HTTP/1.1 only, without session resumption (API servers keep their connections open
/// and do not use it). With `clients`, all others are rejected.
pub fn config(
    certificates: Arc<Certificates>,
    oldest: Oldest,
    clients: Option<Arc<Clients>>,
) -> Result<Arc<ServerConfig>, rustls::Error> {
    let versions: &[_] = match oldest {
        Oldest::Tls12 => &[&TLS13, &TLS12],
        Oldest::Tls13 => &[&TLS13],
    };
    let builder = ServerConfig::builder_with_provider(Arc::clone(&certificates.provider));
    let builder = builder.with_protocol_versions(versions)?;
    let builder = match clients {
        Some(clients) => builder.with_client_cert_verifier(clients),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(certificates);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

/// The certificate in use, and where to load the next one from.
pub struct Certificates {
    directory: PathBuf,
    names: Vec<ServerName<'static>>,
    provider: Arc<CryptoProvider>,
    served: ArcSwapOption<Served>,
    expiry: IntGauge,
    refused: IntGauge,
}

impl Certificates {
    /// Loads certificates from `directory`. They must be valid for all of `names`, the DNS names that clients use.
    /// Nothing is read yet.
    pub fn new(directory: impl Into<PathBuf>, names: &[String], registry: &Registry) -> Result<Arc<Self>, Unusable> {
        let parse = |name: &String| {
            ServerName::try_from(name.clone()).map_err(|_invalid| Unusable(format!("`{name}` is not a DNS name")))
        };
        let expiry = gauge(
            registry,
            "guardian_certificate_expiry_timestamp_seconds",
            "When the certificate that is served expires; 0 while there is none.",
        )?;
        let refused = gauge(
            registry,
            "guardian_certificate_refused",
            "1 while the files in the certificate directory cannot be used; the log says why.",
        )?;
        Ok(Arc::new(Self {
            directory: directory.into(),
            names: names.iter().map(parse).collect::<Result<_, _>>()?,
            provider: Arc::new(guardian_cluster::tls::provider()),
            served: ArcSwapOption::empty(),
            expiry,
            refused,
        }))
    }

    /// Checks the directory now and then every `every`, for ever, and logs changes.
    pub async fn watch(&self, every: Duration, clock: impl Fn() -> Timestamp) {
        let mut told = String::new();
        loop {
            match self.look(clock()) {
                Ok(Look::Unchanged) => told.clear(),
                Ok(Look::Taken(not_after)) => {
                    told.clear();
                    tracing::info!(%not_after, directory = %self.directory.display(), "serving a new certificate");
                }
                Err(error) => {
                    let error = error.to_string();
                    if error != told {
                        let kept = self.not_after();
                        tracing::warn!(%error, kept_until = ?kept, "the certificate files cannot be used; waiting for better ones");
                        told = error;
                    }
                }
            }
            tokio::time::sleep(every).await;
        }
    }

    /// Checks the directory once. After an error, the previous certificate stays in use.
    pub fn look(&self, now: Timestamp) -> Result<Look, Unusable> {
        let looked = self.take(now);
        self.refused.set(i64::from(looked.is_err()));
        self.expiry.set(self.not_after().map_or(0, Timestamp::as_second));
        looked
    }

    /// When the current certificate expires; `None` if there is none.
    pub fn not_after(&self) -> Option<Timestamp> {
        self.served.load().as_ref().map(|served| served.not_after)
    }

    /// The readiness check: there is a certificate, and it does not expire soon.
    pub fn ready(&self, now: Timestamp) -> Result<(), String> {
        match self.served.load().as_deref() {
            None => Err(format!("no certificate yet in {}", self.directory.display())),
            Some(served) if now >= served.ready_until => {
                Err(format!("the certificate expires at {}, and there is no newer one yet", served.not_after))
            }
            Some(_) => Ok(()),
        }
    }

    fn take(&self, now: Timestamp) -> Result<Look, Unusable> {
        let files = Files::read(&self.directory)?;
        if self.served.load().as_ref().is_some_and(|served| served.files == files) {
            return Ok(Look::Unchanged);
        }
        let served = self.verify(files, now)?;
        let not_after = served.not_after;
        self.served.store(Some(Arc::new(served)));
        Ok(Look::Taken(not_after))
    }

    /// Accepts a certificate only if the key belongs to it, it is valid now and for every name, and, if there is a
    /// `ca.crt`, that CA has signed it.
    fn verify(&self, files: Files, now: Timestamp) -> Result<Served, Unusable> {
        let chain = certificates(TLS_CRT, &files.crt)?;
        let leaf = chain.first().ok_or_else(|| is_empty(TLS_CRT))?;
        let key = PrivateKeyDer::from_pem_slice(&files.key).map_err(|error| is_no_pem(TLS_KEY, &error))?;
        let (not_before, not_after) = validity(leaf)?;
        if now < not_before || now >= not_after {
            return Err(Unusable(format!("the certificate is valid from {not_before} to {not_after}, and it is {now}")));
        }
        let parsed = ParsedCertificate::try_from(leaf);
        let parsed = parsed.map_err(|error| Unusable(format!("the first certificate of {TLS_CRT} cannot be used: {error}")))?;
        for name in &self.names {
            rustls::client::verify_server_name(&parsed, name)
                .map_err(|error| Unusable(format!("the certificate is not valid for {}: {error}", name.to_str())))?;
        }
        if let Some(ca) = &files.ca {
            self.verify_chain(&chain, ca, now)?;
        }
        let key = CertifiedKey::from_der(chain, key, &self.provider);
        let key = key.map_err(|error| Unusable(format!("{TLS_KEY} does not belong to {TLS_CRT}: {error}")))?;
        let margin = EXPIRY_MARGIN.min(now.duration_until(not_after) / SHARE);
        Ok(Served { key: Arc::new(key), not_after, ready_until: not_after - margin, files })
    }

    fn verify_chain(&self, chain: &[CertificateDer<'static>], ca: &[u8], now: Timestamp) -> Result<(), Unusable> {
        let refused = |error: rustls::Error| Unusable(format!("the certificate cannot be verified with {CA_CRT}: {error}"));
        let mut roots = RootCertStore::empty();
        for root in certificates(CA_CRT, ca)? {
            roots.add(root).map_err(refused)?;
        }
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&self.provider)).build();
        let verifier = verifier.map_err(|_no_roots| is_empty(CA_CRT))?;
        let now = UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(now.as_second()).unwrap_or_default()));
        let (Some((leaf, intermediates)), Some(name)) = (chain.split_first(), self.names.first()) else { return Ok(()) };
        verifier.verify_server_cert(leaf, intermediates, name, &[], now).map_err(refused)?;
        Ok(())
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.served.load().as_ref().map(|served| Arc::clone(&served.key))
    }
}

/// Omits the private key.
impl fmt::Debug for Certificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificates").field("directory", &self.directory).finish_non_exhaustive()
    }
}

/// The result of checking the directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Look {
    /// The files have not changed.
    Unchanged,
    /// A new certificate is in use, valid until this time.
    Taken(Timestamp),
}

struct Served {
    key: Arc<CertifiedKey>,
    not_after: Timestamp,
    ready_until: Timestamp,
    files: Files,
}

const TLS_CRT: &str = "tls.crt";
const TLS_KEY: &str = "tls.key";
const CA_CRT: &str = "ca.crt";

#[derive(PartialEq, Eq)]
struct Files {
    crt: Vec<u8>,
    key: Vec<u8>,
    ca: Option<Vec<u8>>,
}

impl Files {
    /// Blocking reads are fine: the directory is in memory.
    fn read(directory: &Path) -> Result<Self, Unusable> {
        let read = |file: &str| {
            let path = directory.join(file);
            std::fs::read(&path).map_err(|error| Unusable(format!("cannot read {}: {error}", path.display())))
        };
        let has_no_ca = matches!(directory.join(CA_CRT).try_exists(), Ok(false));
        let ca = if has_no_ca { None } else { Some(read(CA_CRT)?) };
        Ok(Self { crt: read(TLS_CRT)?, key: read(TLS_KEY)?, ca })
    }
}

fn is_empty(file: &str) -> Unusable {
    Unusable(format!("{file} holds no certificate"))
}

fn is_no_pem(file: &str, error: &Error) -> Unusable {
    Unusable(format!("{file} is not PEM: {error}"))
}

fn certificates(file: &'static str, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, Unusable> {
    CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>().map_err(|error| is_no_pem(file, &error))
}

fn validity(leaf: &CertificateDer<'_>) -> Result<(Timestamp, Timestamp), Unusable> {
    let unread = |error: &dyn fmt::Display| Unusable(format!("the first certificate of {TLS_CRT} cannot be parsed: {error}"));
    let (_, parsed) = parse_x509_certificate(leaf).map_err(|error| unread(&error))?;
    let at = |time: x509_parser::time::ASN1Time| Timestamp::from_second(time.timestamp()).map_err(|error| unread(&error));
    Ok((at(parsed.validity().not_before)?, at(parsed.validity().not_after)?))
}
