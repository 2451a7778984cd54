//! Sends requests to the addresses in the mounted Secret. An address is a credential, so no error names any part of it.
//!
//! The files are read for each request, so a Secret that is created or changed later needs no restart.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;

use guardian_status::notification::{Body, Format, Message, Style};
use http::header::USER_AGENT;
use http::{Method, Request, Uri};
use http_body_util::BodyExt as _;
use kube::Config;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tokio::time::timeout;

use crate::plumbing::connection::{Patience, proxy, transport};

// The keys of the Secret.
const URL: &str = "url";
pub(super) const HEARTBEAT_URL: &str = "heartbeat-url";
const AUTHORITY: &str = "ca.crt";
const PROXY: &str = "proxy";
const FORMAT: &str = "format";
const CLUSTER: &str = "cluster-name";

const TIMEOUT: Duration = Duration::from_secs(20);
/// healthchecks.io answers this with the status 200.
const UNKNOWN_CHECK: &[u8] = b"OK (not found)";

pub(super) struct Receiver {
    /// The folder in which the Secret is mounted.
    secret: PathBuf,
    /// The namespace whose own address gets the messages.
    namespace: Option<String>,
}

/// Why a request has failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    /// The status of the response, if there was one.
    pub(super) status: Option<u16>,
    pub(super) why: String,
}

impl From<String> for Refusal {
    fn from(why: String) -> Self {
        Self { status: None, why }
    }
}

impl Receiver {
    pub(super) const fn new(secret: PathBuf) -> Self {
        Self { secret, namespace: None }
    }

    /// The namespaces that have an address of their own, in the key `url.NAMESPACE`.
    pub(super) fn namespaces(&self) -> BTreeSet<String> {
        let keys =
            std::fs::read_dir(&self.secret).into_iter().flatten().flatten().flat_map(|entry| entry.file_name().into_string());
        keys.filter(|key| self.has(key)).filter_map(|key| Some(key.strip_prefix(URL)?.strip_prefix('.')?.to_owned())).collect()
    }

    /// One receiver for each address that gets messages. The common one is left out only if the Secret has another address.
    pub(super) fn all(&self) -> Vec<Self> {
        let namespaces = self.namespaces();
        let needs_common = self.has(URL) || namespaces.is_empty() && !self.has(HEARTBEAT_URL);
        let addressed = needs_common.then_some(None).into_iter().chain(namespaces.into_iter().map(Some));
        addressed.map(|namespace| Self { secret: self.secret.clone(), namespace }).collect()
    }

    pub(super) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// The name that a key has for this receiver's address.
    fn own(&self, key: &str) -> String {
        self.namespace().map_or_else(|| key.to_owned(), |namespace| format!("{key}.{namespace}"))
    }

    /// Whether the Secret exists, and has any key. A misspelt key must lead to an error, and not to silence.
    pub(super) fn is_mounted(&self) -> bool {
        let mut entries = std::fs::read_dir(&self.secret).into_iter().flatten().flatten();
        // The kubelet keeps its own entries, such as `..data`, also in the volume of a missing Secret.
        entries.any(|entry| !entry.file_name().as_encoded_bytes().starts_with(b".."))
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.read(key).is_some()
    }

    /// How messages are written. Without the key `format`, the address may tell it.
    pub(super) fn style(&self) -> Result<Style, String> {
        let address: Uri = self.read(&self.own(URL)).and_then(|address| address.parse().ok()).unwrap_or_default();
        let format = match self.read(&self.own(FORMAT)) {
            Some(name) => Format::named(&name)?,
            None => Format::of_address(address.host().unwrap_or_default(), address.path(), address.query().unwrap_or_default()),
        };
        Ok(Style { format, cluster: self.read(CLUSTER) })
    }

    pub(super) async fn post(&self, format: Format, message: &Message) -> Result<(), Refusal> {
        self.send(&self.own(URL), Method::POST, format, format.body(message)).await.map(drop)
    }

    pub(super) async fn beat(&self) -> Result<(), Refusal> {
        let empty = Body { headers: Vec::new(), content: String::new() };
        let answer = self.send(HEARTBEAT_URL, Method::GET, Format::default(), empty).await?;
        if answer.starts_with(UNKNOWN_CHECK) {
            return Err(format!("the server in `{HEARTBEAT_URL}` does not know this check: copy its address again").into());
        }
        Ok(())
    }

    fn read(&self, key: &str) -> Option<String> {
        let bytes = std::fs::read(self.secret.join(key)).ok()?;
        let (text, ..) = encoding_rs::UTF_8.decode(&bytes);
        Some(text.trim().to_owned()).filter(|value| !value.is_empty())
    }

    /// Returns the beginning of the response's body.
    async fn send(&self, key: &str, method: Method, format: Format, body: Body) -> Result<Vec<u8>, Refusal> {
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
            config.proxy_url =
                Some(proxy::parse(&proxy).ok_or_else(|| "the proxy for notifications is no valid URL".to_owned())?);
        }
        let client = transport::client(&config, "the receiver", Patience::COMMAND)
            .map_err(|_| format!("`{PROXY}` or `{AUTHORITY}` in the Secret is invalid"))?;
        let query = format.query(address.query().unwrap_or_default());
        let separator = if query.is_empty() { "" } else { "?" };
        let request = Request::builder().method(method).uri(format!("{}{separator}{query}", address.path()));
        let request = body.headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        let request =
            request.header(USER_AGENT, "stateful-guardian").body(body.content.into_bytes().into()).map_err(|_| invalid())?;
        let (status, problem) = match timeout(TIMEOUT, client.send(request)).await {
            Ok(Ok(response)) if response.status().is_success() => return Ok(beginning(response.into_body()).await),
            Ok(Ok(response)) => (Some(response.status().as_u16()), format!("has responded with {}", response.status())),
            Ok(Err(error)) => (None, format!("cannot be reached: {}", cause(&error))),
            Err(_) => (None, format!("has not responded within {} s", TIMEOUT.as_secs())),
        };
        Err(Refusal { status, why: format!("the server in `{key}` {problem}") })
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

/// The status has said that the request has arrived, so a body that is late or cut off counts as empty.
async fn beginning(mut body: kube::client::Body) -> Vec<u8> {
    match timeout(TIMEOUT, body.frame()).await {
        Ok(Some(Ok(frame))) => frame.into_data().unwrap_or_default().into(),
        _ => Vec::new(),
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
