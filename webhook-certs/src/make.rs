//! Creates CAs and leaf certificates with ECDSA P-256, which all TLS clients support and verify quickly.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, date_time_ymd,
};

use crate::api::Error;

/// The cryptography with which certificates are checked, and secrets are drawn.
#[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and this crate exchanges no keys with it")]
pub(crate) fn provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// A certificate is valid from this long before its creation, because the clocks of nodes differ.
pub(crate) const SKEW: SignedDuration = SignedDuration::from_hours(1);

/// The DNS names of a Service. The API server uses the first one (`clientConfig.service` of a webhook); the second is
/// for people and probes in a cluster with the default domain.
#[must_use]
pub fn names(service: &str, namespace: &str) -> Vec<String> {
    let name = format!("{service}.{namespace}.svc");
    let full = format!("{name}.cluster.local");
    vec![name, full]
}

/// A certificate and its key, both as PEM.
pub(crate) struct Pair {
    pub(crate) crt: String,
    pub(crate) key: String,
}

/// Creates a CA. Its name is unique, which distinguishes the CAs in a bundle.
pub(crate) fn authority(now: Timestamp, life: SignedDuration) -> Result<Pair, Error> {
    let mut params = params(&format!("stateful-guardian webhook CA {}", now.as_millisecond()), now, now + life)?;
    // It may sign leaf certificates, but no further CAs.
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate()?;
    Ok(Pair { crt: params.self_signed(&key)?.pem(), key: key.serialize_pem() })
}

/// Creates a leaf certificate for `names`, signed by `ca` and valid until `until`.
pub(crate) fn leaf(ca: &Pair, names: &[String], now: Timestamp, until: Timestamp) -> Result<Pair, Error> {
    let mut params = params("stateful-guardian webhook", now, until)?;
    params.subject_alt_names = CertificateParams::new(names)?.subject_alt_names;
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    let issuer = Issuer::from_ca_cert_pem(&ca.crt, KeyPair::from_pem(&ca.key)?)?;
    let key = KeyPair::generate()?;
    Ok(Pair { crt: params.signed_by(&key, &issuer)?.pem(), key: key.serialize_pem() })
}

fn params(common_name: &str, now: Timestamp, until: Timestamp) -> Result<CertificateParams, Error> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    let time = |at: Timestamp| {
        let seconds = u64::try_from(at.as_second())
            .map_err(|_before_1970| Error::Other(format!("cannot make a certificate at {at}: the clock is wrong")))?;
        Ok::<_, Error>(date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds))
    };
    (params.not_before, params.not_after) = (time(now - SKEW)?, time(until)?);
    Ok(params)
}
