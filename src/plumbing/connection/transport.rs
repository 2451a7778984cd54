//! A client with fixed credentials, which connects directly or through an HTTP, HTTPS or SOCKS5 proxy.

use std::time::Duration;

use http::{HeaderValue, Uri};
use hyper_rustls::{HttpsConnectorBuilder, MaybeHttpsStream};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::{TokioExecutor, TokioIo};
use kube::client::ConfigExt as _;
use kube::{Client, Config};
use secrecy::ExposeSecret as _;
use tokio::net::TcpStream;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceBuilder, ServiceExt as _};

/// An unused connection is not used again after this time, because a load balancer may have dropped it without a word.
const UNUSED: Duration = Duration::from_secs(20);

/// How long a client waits for the machine at the other end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Patience {
    /// The time limit for a new connection.
    pub(crate) connect: Duration,
    /// A connection without traffic for this long is checked, and again after each further such time.
    pub(crate) idle: Duration,
    /// A connection ends if the other side's kernel takes nothing for this long (`TCP_USER_TIMEOUT`). By default, Linux tries for 15 minutes.
    #[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "only Linux has TCP_USER_TIMEOUT"))]
    pub(crate) gone: Duration,
}

impl Patience {
    /// That of a command. A pod may take none of an upload for minutes.
    pub(crate) const COMMAND: Self =
        Self { connect: Duration::from_secs(30), idle: Duration::from_secs(15), gone: Duration::from_mins(5) };
}

/// Why no client can be made.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TransportError {
    /// It does not repeat the address, which may have a password.
    #[error(
        "the proxy in HTTPS_PROXY or in the kubeconfig's proxy-url is not a URL that begins with http://, https:// or socks5://"
    )]
    Proxy,
    #[error("the token has a line break or another character that a header cannot have")]
    Token,
    #[error(transparent)]
    Client(Box<kube::Error>),
}

impl From<kube::Error> for TransportError {
    fn from(error: kube::Error) -> Self {
        Self::Client(Box::new(error))
    }
}

/// A server that does not respond.
#[derive(Debug, thiserror::Error)]
#[error("cannot reach {server}")]
struct Unreachable {
    server: String,
    source: BoxError,
}

type Connector = BoxCloneSyncService<Uri, MaybeHttpsStream<TokioIo<TcpStream>>, BoxError>;

/// Makes a client whose errors name the server and the proxy. `name` says what the server is, for people.
pub(crate) fn client(config: &Config, name: &str, patience: Patience) -> Result<Client, TransportError> {
    // kube would panic.
    if config.auth_info.token.as_ref().is_some_and(|token| HeaderValue::from_str(token.expose_secret()).is_err()) {
        return Err(TransportError::Token);
    }
    let (connector, way) = connector(config, patience)?;
    let connector = config.rustls_https_connector_with_connector(connector)?;
    let pool = hyper_util::client::legacy::Client::builder(TokioExecutor::new()).pool_idle_timeout(UNUSED).build(connector);
    let url = config.cluster_url.to_string();
    let without_password = url.rsplit_once('@').map_or(url.as_str(), |(_, address)| address);
    let server = format!("{without_password} ({name}){way}");
    let unreachable = move |error: hyper_util::client::legacy::Error| -> BoxError {
        Box::new(Unreachable { server: server.clone(), source: error.into() })
    };
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(unreachable)
        .service(pool);
    Ok(Client::new(service, config.default_namespace.clone()))
}

/// What opens a connection to the server, and the words that name its proxy.
fn connector(config: &Config, patience: Patience) -> Result<(Connector, String), TransportError> {
    let mut direct = HttpConnector::new();
    direct.enforce_http(false);
    direct.set_connect_timeout(Some(patience.connect));
    direct.set_keepalive(Some(patience.idle));
    direct.set_keepalive_interval(Some(patience.idle));
    #[cfg(target_os = "linux")]
    direct.set_tcp_user_timeout(Some(patience.gone));
    let Some(url) = &config.proxy_url else {
        return Ok((Connector::new(direct.map_response(MaybeHttpsStream::Http).map_err(BoxError::from)), String::new()));
    };
    // It separates the credentials from the address, and decodes them.
    let parser = Matcher::builder().all(url.to_string()).build_strict().map_err(|_| TransportError::Proxy)?;
    let proxy = parser.intercept(&config.cluster_url).ok_or(TransportError::Proxy)?;
    let connector = match proxy.uri().scheme_str() {
        Some("socks5" | "socks5h") => {
            let port = if proxy.uri().port().is_some() { "" } else { ":1080" };
            let address = format!("socks5://{}{port}", proxy.uri().authority().ok_or(TransportError::Proxy)?);
            let mut socks = SocksV5::new(address.parse().map_err(|_| TransportError::Proxy)?, direct);
            if let Some((user, password)) = proxy.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            Connector::new(socks.map_response(MaybeHttpsStream::Http).map_err(BoxError::from))
        }
        Some("http" | "https") => {
            // Like kubectl, it expects the certificate of an HTTPS proxy from the cluster's authority.
            let tls = HttpsConnectorBuilder::new().with_tls_config(config.rustls_client_config()?);
            let mut tunnel = Tunnel::new(proxy.uri().clone(), tls.https_or_http().enable_http1().wrap_connector(direct));
            if let Some(credentials) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(credentials.clone());
            }
            Connector::new(tunnel.map_request(with_port).map_err(BoxError::from))
        }
        _ => return Err(TransportError::Proxy),
    };
    Ok((connector, format!(" through the proxy {}", proxy.uri())))
}

/// The tunnel would lead to port 443 also for `http`.
fn with_port(server: Uri) -> Uri {
    let plain = server.host().filter(|_| server.scheme_str() == Some("http") && server.port().is_none());
    plain.and_then(|host| format!("http://{host}:80").parse().ok()).unwrap_or(server)
}
