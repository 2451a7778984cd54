//! Sends requests to the addresses in the mounted Secret. An address is a credential, so no error names any part of it.
//!
//! The files are read for each request, so a Secret that is created or changed later needs no restart.

use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;

use guardian_core::notification::Message;
use http::header::{CONTENT_TYPE, USER_AGENT};
use http::{Method, Request, Uri};
use kube::Config;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tokio::time::timeout;

use crate::plumbing::connection::{Patience, proxy, transport};

// The keys of the Secret.
pub(super) const URL: &str = "url";
pub(super) const HEARTBEAT_URL: &str = "heartbeat-url";
const AUTHORITY: &str = "ca.crt";
const PROXY: &str = "proxy";

const TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct Receiver {
    /// The folder in which the Secret is mounted.
    pub(super) secret: PathBuf,
}

impl Receiver {
    pub(super) fn has(&self, key: &str) -> bool {
        self.read(key).is_some()
    }

    pub(super) async fn post(&self, message: &Message) -> Result<(), String> {
        self.send(URL, Method::POST, serde_json::to_vec(message).unwrap_or_default()).await
    }

    pub(super) async fn beat(&self) -> Result<(), String> {
        self.send(HEARTBEAT_URL, Method::GET, Vec::new()).await
    }

    fn read(&self, key: &str) -> Option<String> {
        let text = std::fs::read_to_string(self.secret.join(key)).ok()?;
        Some(text.trim_start_matches('\u{feff}').trim().to_owned()).filter(|value| !value.is_empty())
    }

    async fn send(&self, key: &str, method: Method, body: Vec<u8>) -> Result<(), String> {
        let missing = || {
            format!(
                "the Secret for notifications is missing or has no key `{key}`. A change takes up to two minutes to reach the controller"
            )
        };
        let invalid = || format!("`{key}` in the Secret is no URL that begins with https:// or http://");
        let address: Uri = self.read(key).ok_or_else(missing)?.parse().map_err(|_| invalid())?;
        let mut config = server(&address).ok_or_else(invalid)?;
        config.root_cert = Some(self.authorities()?);
        if let Some(proxy) = self.read(PROXY).or_else(|| proxy::of_environment(&address)) {
            config.proxy_url = Some(proxy::parse(&proxy).ok_or("the proxy for notifications is no valid URL")?);
        }
        let client = transport::client(&config, "the receiver", Patience::COMMAND)
            .map_err(|_| format!("`{PROXY}` or `{AUTHORITY}` in the Secret is invalid"))?;
        let query = address.query().map(|query| format!("?{query}")).unwrap_or_default();
        let request = Request::builder().method(method).uri(format!("{}{query}", address.path()));
        let request = request.header(CONTENT_TYPE, "application/json").header(USER_AGENT, "stateful-guardian");
        let request = request.body(body.into()).map_err(|_| invalid())?;
        let problem = match timeout(TIMEOUT, client.send(request)).await {
            Ok(Ok(response)) if response.status().is_success() => return Ok(()),
            Ok(Ok(response)) => format!("has responded with {}", response.status()),
            Ok(Err(error)) => format!("cannot be reached: {}", cause(&error)),
            Err(_) => format!("has not responded within {} s", TIMEOUT.as_secs()),
        };
        Err(format!("the server in `{key}` {problem}"))
    }

    /// The public roots, and those in the Secret.
    fn authorities(&self) -> Result<Vec<Vec<u8>>, String> {
        let pem = self.read(AUTHORITY).unwrap_or_default();
        let own: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect();
        if own.is_empty() && !pem.is_empty() {
            return Err(format!("`{AUTHORITY}` in the Secret has no certificate in PEM format"));
        }
        Ok(own.iter().chain(webpki_root_certs::TLS_SERVER_ROOT_CERTS).map(|certificate| certificate.to_vec()).collect())
    }
}

/// The server of an address, with the user and the password in front of its name.
fn server(address: &Uri) -> Option<Config> {
    let scheme = address.scheme_str().filter(|scheme| ["http", "https"].contains(scheme))?;
    let authority = address.authority()?.as_str();
    let (login, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    let mut config = Config::new(format!("{scheme}://{host}").parse().ok()?);
    if let Some((user, password)) = login.split_once(':') {
        let decoded = |text| percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned();
        config.auth_info.username = Some(decoded(user));
        config.auth_info.password = Some(decoded(password).into());
    }
    Some(config)
}

/// Only the innermost error is free of the server's name, unless it is about the names in a certificate.
fn cause(error: &(dyn Error + 'static)) -> String {
    let innermost = std::iter::successors(Some(error), |&error| error.source()).last().unwrap_or(error).to_string();
    if innermost.contains("not valid for name") {
        "its certificate is for another name".to_owned()
    } else if innermost.contains("UnknownIssuer") {
        format!("the authority of its certificate is unknown, so add it to the Secret as `{AUTHORITY}`")
    } else {
        innermost
    }
}

#[cfg(test)]
mod tests;
