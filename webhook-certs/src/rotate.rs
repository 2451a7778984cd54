//! Decides what to renew and when: a pure function from the content of the Secret to its next content.
//!
//! A CA is replaced in three steps, and at any time all clients accept the certificates of all servers:
//!
//! 1. After two thirds of its lifetime, a new CA is added at the front of `ca.crt`. The leaf certificate stays, and its
//!    issuer is still trusted.
//! 2. Once the API server has had both CAs for [`Lives::settle`], the new CA signs a new leaf certificate. Servers that
//!    still present the old one are still trusted.
//! 3. The old CA is removed from `ca.crt` when it expires. A leaf certificate never outlives its issuer, so no server
//!    can have a valid one from the old CA any more.

use std::fmt;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use rcgen::{KeyPair, PublicKeyData};
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use x509_parser::parse_x509_certificate;

use crate::api::Error;
use crate::make::{self, Pair, SKEW};

/// Most CAs in a bundle. A rotation needs two; repairs may add more.
const MAX_AUTHORITIES: usize = 4;

/// The lifetimes of the certificates. All of them are renewed after two thirds.
#[derive(Debug, Clone)]
pub struct Lives {
    /// Lifetime of a CA. Default: 365 days; since it is replaced automatically, there is no need for ten years.
    pub ca: SignedDuration,
    /// Lifetime of a leaf certificate. Default: 90 days; it is renewed after 60, which leaves a month to react to an alert.
    pub leaf: SignedDuration,
    /// Time from publishing a new CA in the `caBundle` to using it, in which every API server must see the change.
    /// Default: 10 min; usually a watch takes a second.
    pub settle: SignedDuration,
}

impl Default for Lives {
    fn default() -> Self {
        Self {
            ca: SignedDuration::from_hours(365 * 24),
            leaf: SignedDuration::from_hours(90 * 24),
            settle: SignedDuration::from_mins(10),
        }
    }
}

impl Lives {
    /// Shortest lifetime of a leaf certificate; it is then checked every second and renewed some seconds before its end.
    /// If servers read it from the volume of a Secret, which may be outdated by a minute, a third of the lifetime must be
    /// longer than that.
    const SHORTEST: SignedDuration = SignedDuration::from_secs(10);

    /// Checks that the lifetimes are consistent. A CA signs during the first two thirds of its lifetime, so both the
    /// lifetime of a leaf certificate and the time to settle must fit into the last third.
    pub fn check(&self) -> Result<(), Error> {
        let Self { ca, leaf, settle } = self;
        let third = *ca / 3;
        let problem = if *leaf < Self::SHORTEST {
            format!("a leaf that lives {leaf:#} is too short; at least {:#}", Self::SHORTEST)
        } else if *leaf > third {
            format!("a CA must live at least three times as long as a leaf; {ca:#} is too short for {leaf:#}")
        } else if settle.is_negative() || *settle >= third {
            format!("settling for {settle:#} does not fit into the last third of a CA's life, {third:#}")
        } else {
            return Ok(());
        };
        Err(Error::Other(problem))
    }
}

/// The content of the Secret, as PEM; missing keys are empty.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Content {
    /// The leaf certificate.
    pub tls_crt: String,
    /// Its key.
    pub tls_key: String,
    /// The bundle: the CA that signs, then others that are still trusted.
    pub ca_crt: String,
    /// The key of the CA that signs.
    pub ca_key: String,
}

/// Omits the private keys.
impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Content").field("tls_crt", &self.tls_crt).field("ca_crt", &self.ca_crt).finish_non_exhaustive()
    }
}

/// The next content of the Secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Next {
    /// The content.
    pub content: Content,
    /// What has changed and why; empty if nothing has.
    pub reasons: Vec<&'static str>,
    /// When the leaf certificate expires.
    pub not_after: Timestamp,
    /// When the next change is due.
    pub due: Timestamp,
}

/// Computes the next content from `content`. `published` is the time since when the API server has had `content.ca_crt`.
/// Damaged parts are replaced, and everything that still works is kept.
pub fn next(
    content: &Content,
    names: &[String],
    lives: &Lives,
    published: Option<Timestamp>,
    now: Timestamp,
) -> Result<Next, Error> {
    let mut reasons = Vec::new();
    let known = authorities(&content.ca_crt);
    let mut trusted: Vec<_> = known.iter().filter(|ca| now <= ca.not_after).cloned().collect();
    if trusted.len() < known.len() || bundle(&known) != content.ca_crt && !known.is_empty() {
        reasons.push("what expired or is no CA left the bundle");
    }
    let signer = trusted.first().filter(|ca| ca.not_before <= now && ca.belongs(&content.ca_key));
    let (key, fresh) = match signer {
        Some(ca) if now < ca.renew_at() => (content.ca_key.clone(), false),
        due => {
            reasons.push(if due.is_some() { "the CA is at two thirds of its life" } else { "there was no CA that can sign" });
            let made = make::authority(now, lives.ca)?;
            trusted.splice(0..0, authorities(&made.crt));
            trusted.truncate(MAX_AUTHORITIES);
            (made.key, true)
        }
    };
    let Some(signer) = trusted.first() else { return Err(rcgen::Error::CouldNotParseCertificate.into()) };
    let settled = !fresh && published.is_some_and(|since| now >= since + lives.settle);
    let judged = Leaf::judge(content, names, &trusted, now);
    let reason = match judged {
        Leaf::Unusable => Some("there was no leaf that clients would accept"),
        Leaf::OfAnother if settled => Some("the new CA is published"),
        Leaf::OfSigner { renew_at } if now >= renew_at => Some("the leaf is at two thirds of its life"),
        Leaf::OfAnother | Leaf::OfSigner { .. } => None,
    };
    let mut leaf = Pair { crt: content.tls_crt.clone(), key: content.tls_key.clone() };
    if let Some(reason) = reason {
        reasons.push(reason);
        let ca = Pair { crt: signer.pem.clone(), key: key.clone() };
        leaf = make::leaf(&ca, names, now, (now + lives.leaf).min(signer.not_after))?;
    }
    let Some(current) = Certificate::parse(&leaf.crt) else { return Err(rcgen::Error::CouldNotParseCertificate.into()) };
    let renewal = match judged {
        // The signer waits until it has been published for long enough.
        Leaf::OfAnother if !settled => published.filter(|_| !fresh).unwrap_or(now) + lives.settle,
        _ => current.renew_at().min(signer.renew_at()),
    };
    let expired = trusted.iter().chain([&current]).map(|certificate| certificate.not_after + SignedDuration::from_secs(1));
    let due = expired.fold(renewal, Timestamp::min);
    let content = Content { tls_crt: leaf.crt, tls_key: leaf.key, ca_crt: bundle(&trusted), ca_key: key };
    Ok(Next { content, reasons, not_after: current.not_after, due })
}

/// The state of the leaf certificate.
enum Leaf {
    /// Damaged, expired, for other names, or not signed by a CA in the bundle.
    Unusable,
    /// Valid, but signed by another CA than the current one.
    OfAnother,
    /// Valid.
    OfSigner { renew_at: Timestamp },
}

impl Leaf {
    fn judge(content: &Content, names: &[String], trusted: &[Certificate], now: Timestamp) -> Self {
        let Some(leaf) = Certificate::parse(&content.tls_crt) else { return Self::Unusable };
        if !leaf.belongs(&content.tls_key) {
            return Self::Unusable;
        }
        match trusted.iter().position(|ca| leaf.accepted(ca, names, now)) {
            None => Self::Unusable,
            Some(0) => Self::OfSigner { renew_at: leaf.renew_at() },
            Some(_) => Self::OfAnother,
        }
    }
}

#[derive(Clone)]
struct Certificate {
    pem: String,
    der: CertificateDer<'static>,
    public_key: Vec<u8>,
    not_before: Timestamp,
    not_after: Timestamp,
    is_ca: bool,
}

impl Certificate {
    /// The first certificate in a PEM text.
    fn parse(pem: &str) -> Option<Self> {
        let der = CertificateDer::from_pem_slice(pem.as_bytes()).ok()?;
        let (_, parsed) = parse_x509_certificate(&der).ok()?;
        let time = |at: x509_parser::time::ASN1Time| Timestamp::from_second(at.timestamp()).ok();
        let (not_before, not_after) = (time(parsed.validity().not_before)?, time(parsed.validity().not_after)?);
        let public_key = parsed.public_key().subject_public_key.data.to_vec();
        let is_ca = parsed.is_ca();
        Some(Self { pem: format!("{}\n", pem.trim()), der, public_key, not_before, not_after, is_ca })
    }

    fn belongs(&self, key: &str) -> bool {
        KeyPair::from_pem(key).is_ok_and(|key| key.der_bytes() == self.public_key)
    }

    /// After two thirds of its lifetime, counted from its creation.
    fn renew_at(&self) -> Timestamp {
        let made = self.not_before + SKEW;
        made + made.duration_until(self.not_after) * 2 / 3
    }

    /// Whether a client that trusts only `ca` accepts this certificate now, under all of `names`.
    fn accepted(&self, ca: &Self, names: &[String], now: Timestamp) -> bool {
        let mut roots = RootCertStore::empty();
        let provider = make::provider().into();
        let added = roots.add(ca.der.clone());
        let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider).build();
        let (Ok(()), Ok(verifier), Ok(seconds)) = (added, verifier, u64::try_from(now.as_second())) else { return false };
        let at = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        names.iter().all(|name| {
            ServerName::try_from(name.as_str())
                .is_ok_and(|name| verifier.verify_server_cert(&self.der, &[], &name, &[], at).is_ok())
        })
    }
}

/// Adds to a bundle those CAs of another one that are still valid at `now`, because servers may still present certificates that they have signed.
pub(crate) fn beside(own: &str, other: &str, now: Timestamp) -> String {
    let mut all = authorities(own);
    for ca in authorities(other).into_iter().filter(|ca| ca.not_before <= now && now <= ca.not_after) {
        if all.len() < MAX_AUTHORITIES && all.iter().all(|known| known.der != ca.der) {
            all.push(ca);
        }
    }
    bundle(&all)
}

/// The CAs in a bundle, in order; anything else is ignored.
fn authorities(bundle: &str) -> Vec<Certificate> {
    let blocks = bundle.split_inclusive("-----END CERTIFICATE-----\n");
    blocks.filter_map(Certificate::parse).filter(|certificate| certificate.is_ca).collect()
}

fn bundle(authorities: &[Certificate]) -> String {
    authorities.iter().map(|ca| ca.pem.as_str()).collect()
}
