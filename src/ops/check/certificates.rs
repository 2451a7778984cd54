//! Checks that the webhook configurations are complete, and the CAs that they trust.

use guardian_recognition::rules::{Finding, rule};
use jiff::{SignedDuration, Timestamp};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_parser::parse_x509_certificate;

use super::configurations::{Configuration, Configurations, Webhook};
use super::result::{APPLY, unread};
use crate::plumbing::failure::Failure;

/// A CA that has not been replaced this long before it expires (or a twelfth of its lifetime, if that is shorter) was probably not renewed.
const LATE: SignedDuration = SignedDuration::from_hours(24);
/// The webhooks that the API server must call.
const MUTATING: [&str; 5] = [
    "statefulsets.stateful-guardian.io",
    "required-statefulsets.stateful-guardian.io",
    "scales.stateful-guardian.io",
    "services.stateful-guardian.io",
    "volumes.stateful-guardian.io",
];
const VALIDATING: [&str; 8] = [
    "policies.stateful-guardian.io",
    "guards.stateful-guardian.io",
    "required-guards.stateful-guardian.io",
    "required-scales.stateful-guardian.io",
    "evictions.stateful-guardian.io",
    "updates.stateful-guardian.io",
    "namespaces.stateful-guardian.io",
    "policy-deletions.stateful-guardian.io",
];

/// The CA that the API server trusts for a webhook; or what is wrong, and what to do about it.
fn authority(webhook: &Webhook, now: Timestamp) -> Result<Authority, (String, &'static str)> {
    let (name, client) = (&webhook.name, &webhook.client_config);
    let bundle = client.ca_bundle.as_ref().map(|bundle| bundle.0.as_slice()).unwrap_or_default();
    if bundle.is_empty() {
        let message = format!("{name} has no caBundle, so the API server does not trust the webhook");
        return Err((message, "guardian-certs writes it, or cert-manager if you use that: its log says why it did not"));
    }
    if !webhook_certs::is_secret(client.service.as_ref().and_then(|service| service.path.as_deref())) {
        let message = format!("the path of {name} can be guessed: anybody who can reach the webhook can approve policies");
        return Err((message, "guardian-certs creates a secret path: its log says why it did not"));
    }
    last_authority(bundle, now).ok_or_else(|| {
        let message = format!("the caBundle of {name} has no certificate that is valid now");
        (message, "see the log of guardian-certs; `guardian certs --once` creates a new CA")
    })
}

pub(super) fn check(configurations: &Configurations, now: Timestamp) -> Vec<Finding> {
    let Configurations { name, mutating, validating } = configurations;
    let webhooks = |found: &Option<Configuration>| found.as_ref().map(|found| found.webhooks.clone());
    let both =
        [("MutatingWebhookConfiguration", mutating, &MUTATING[..]), ("ValidatingWebhookConfiguration", validating, &VALIDATING)];
    both.map(|(kind, found, wanted)| configuration(&format!("{kind}/{name}"), found.as_ref().map(webhooks), wanted, now)).into()
}

fn configuration(subject: &str, found: Result<Option<Vec<Webhook>>, &Failure>, wanted: &[&str], now: Timestamp) -> Finding {
    match found.map(|webhooks| trusted(webhooks, wanted, now)) {
        Err(error) => unread(rule::WEBHOOKS, subject, error),
        Ok(Err((message, remedy))) => Finding::error(rule::WEBHOOKS, subject, message, remedy),
        Ok(Ok(end)) => Finding::ok(rule::WEBHOOKS, subject, format!("trusts a CA that is valid until {end}")),
    }
}

/// Until when the API server trusts all webhooks of a configuration; or what is wrong, and what to do about it.
fn trusted(webhooks: Option<Vec<Webhook>>, wanted: &[&str], now: Timestamp) -> Result<Timestamp, (String, &'static str)> {
    let absent = || ("it does not exist, so the API server does not call the guardian".to_owned(), APPLY);
    let webhooks = webhooks.ok_or_else(absent)?;
    if let Some(missing) = wanted.iter().find(|wanted| !webhooks.iter().any(|webhook| webhook.name == **wanted)) {
        return Err((format!("{missing} is missing"), APPLY));
    }
    let authorities: Vec<Authority> = webhooks.iter().map(|webhook| authority(webhook, now)).collect::<Result<_, _>>()?;
    let first = authorities.into_iter().min();
    let Authority { end, renewed_by } = first.ok_or_else(|| ("it has no webhooks".to_owned(), APPLY))?;
    if now > renewed_by {
        return Err((format!("its CA expires at {end}"), "the log of guardian-certs says why it was not renewed"));
    }
    Ok(end)
}

/// When a CA expires, and by when it should have been replaced.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Authority {
    end: Timestamp,
    renewed_by: Timestamp,
}

/// The CA in a bundle that is valid now and for the longest time. `None` if there is none.
fn last_authority(bundle: &[u8], now: Timestamp) -> Option<Authority> {
    let certificates = CertificateDer::pem_slice_iter(bundle).filter_map(Result::ok);
    let valid = certificates.filter_map(|certificate| {
        let (_, parsed) = parse_x509_certificate(&certificate).ok()?;
        let at = |time: x509_parser::time::ASN1Time| Timestamp::from_second(time.timestamp()).ok();
        let (begin, end) = (at(parsed.validity().not_before)?, at(parsed.validity().not_after)?);
        let renewed_by = end.checked_sub(LATE.min(end.duration_since(begin) / 12)).ok()?;
        (begin <= now && now < end).then_some(Authority { end, renewed_by })
    });
    valid.max()
}

#[cfg(test)]
mod tests {
    use guardian_policy::finding::Severity;
    use k8s_openapi::ByteString;
    use rcgen::{CertificateParams, KeyPair};
    use serde_json::json;

    use super::*;

    fn bundle(year: i32) -> ByteString {
        let mut parameters = CertificateParams::new(vec!["ca".to_owned()]).unwrap();
        parameters.not_before = rcgen::date_time_ymd(2020, 1, 1);
        parameters.not_after = rcgen::date_time_ymd(year, 1, 1);
        ByteString(parameters.self_signed(&KeyPair::generate().unwrap()).unwrap().pem().into_bytes())
    }

    /// With a path that cannot be guessed, or without.
    fn webhook(name: &str, bundle: Option<&ByteString>, is_secret: bool) -> Webhook {
        let path = if is_secret { "0123456789abcdef".repeat(2) } else { "admit".to_owned() };
        let service = json!({"name": "guardian-webhook", "namespace": "stateful-guardian", "path": path});
        serde_json::from_value(json!({"name": name, "clientConfig": {"caBundle": bundle, "service": service}})).unwrap()
    }

    /// The first two webhooks have these bundles, the others a valid one.
    fn looked_at(bundles: [Option<ByteString>; 2]) -> Finding {
        let now = "2027-01-01T00:00:00Z".parse().unwrap();
        let bundles = bundles.into_iter().chain(std::iter::repeat(Some(bundle(2030))));
        let webhooks = VALIDATING.iter().zip(bundles).map(|(name, bundle)| webhook(name, bundle.as_ref(), true));
        configuration("V/x", Ok(Some(webhooks.collect())), &VALIDATING, now)
    }

    #[test]
    fn each_webhook_must_trust_an_authority_that_is_valid_for_a_while() {
        let both = ByteString([bundle(2021).0, bundle(2030).0].concat());
        let cases = [
            ([Some(bundle(2030)), Some(both)], Severity::Ok, "trusts a CA that is valid until 2030-01-01T00:00:00Z"),
            ([Some(bundle(2030)), None], Severity::Error, "guards.stateful-guardian.io has no caBundle"),
            ([Some(bundle(2030)), Some(ByteString(Vec::new()))], Severity::Error, "guards.stateful-guardian.io has no caBundle"),
            (
                [Some(bundle(2021)), Some(bundle(2030))],
                Severity::Error,
                "the caBundle of policies.stateful-guardian.io has no certificate",
            ),
            ([Some(ByteString(b"rubbish".to_vec())), Some(bundle(2030))], Severity::Error, "has no certificate"),
        ];
        for (bundles, state, words) in cases {
            let check = looked_at(bundles);
            assert!(check.severity == state && check.message.contains(words), "{words}: {check:?}");
            assert_eq!(check.remedy.is_empty(), state == Severity::Ok, "each failure says what to do");
        }
        let now = "2029-12-31T12:00:00Z".parse().unwrap();
        let webhooks = MUTATING.iter().map(|name| webhook(name, Some(&bundle(2030)), true));
        let late = configuration("M/x", Ok(Some(webhooks.collect())), &MUTATING, now);
        assert!(late.severity == Severity::Error && late.message.contains("expires at 2030"), "{late:?}");
        let none = configuration("M/x", Ok(None), &MUTATING, now);
        assert!(none.severity == Severity::Error && none.message.contains("does not exist"), "{none:?}");
        for absent in VALIDATING {
            let others = VALIDATING.iter().filter(|name| **name != absent);
            let webhooks = others.map(|name| webhook(name, Some(&bundle(2040)), true));
            let lacks = configuration("V/x", Ok(Some(webhooks.collect())), &VALIDATING, now);
            assert!(lacks.severity == Severity::Error && lacks.message.contains(absent), "{lacks:?}");
        }
        let webhooks = MUTATING.iter().map(|name| webhook(name, Some(&bundle(2040)), false));
        let open = configuration("M/x", Ok(Some(webhooks.collect())), &MUTATING, now);
        assert!(open.severity == Severity::Error && open.message.contains("can be guessed"), "{open:?}");
        let lacks = configuration("M/x", Ok(Some(Vec::new())), &MUTATING, now);
        assert!(
            lacks.severity == Severity::Error && lacks.message.contains("statefulsets.stateful-guardian.io is missing"),
            "{lacks:?}"
        );
    }
}
