//! An HTTPS server on the cluster's bridge, which refuses all requests until it is told to come up.

use std::error::Error;
use std::net::SocketAddr;
use std::sync::Arc;

use guardian_e2e::{Failure, Outcome};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// It serves until it is dropped.
pub(crate) struct Receiver {
    pub(crate) address: SocketAddr,
    pub(crate) certificate: String,
    state: watch::Sender<State>,
    _server: JoinSet<()>,
}

#[derive(Default)]
struct State {
    is_up: bool,
    log: String,
}

impl Receiver {
    pub(crate) async fn start() -> Outcome<Self> {
        Self::listen().await.map_err(|error| Failure::Unexpected(error.to_string()))
    }

    pub(crate) fn come_up(&self) {
        self.state.send_modify(|state| state.is_up = true);
    }

    /// The status and the head of each request, and the body of those that were accepted.
    pub(crate) fn log(&self) -> String {
        self.state.borrow().log.clone()
    }

    async fn listen() -> Result<Self> {
        let api_server = kube::Config::infer().await?.cluster_url.authority().map(ToString::to_string).unwrap_or_default();
        let own_ip = TcpStream::connect(api_server).await?.local_addr()?.ip();
        let listener = TcpListener::bind((own_ip, 0)).await?;
        let address = listener.local_addr()?;
        let identity = rcgen::generate_simple_self_signed([own_ip.to_string()])?;
        let key = PrivateKeyDer::Pkcs8(identity.signing_key.serialize_der().into());
        let builder = ServerConfig::builder_with_provider(guardian_cluster::tls::provider().into())
            .with_safe_default_protocol_versions()?;
        let config = builder.with_no_client_auth().with_single_cert(vec![identity.cert.der().clone()], key)?;
        let tls = TlsAcceptor::from(Arc::new(config));
        let state = watch::Sender::<State>::default();
        let shared = state.clone();
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(answer(client, tls.clone(), shared.clone()));
            }
        });
        Ok(Self { address, certificate: identity.cert.pem(), state, _server: server })
    }
}

async fn answer(client: TcpStream, tls: TlsAcceptor, state: watch::Sender<State>) -> Result<()> {
    let mut stream = BufReader::new(tls.accept(client).await?);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0").parse()?;
    let mut body = String::new();
    (&mut stream).take(length).read_to_string(&mut body).await?;
    let (status, kept) = if state.borrow().is_up { (200, body.as_str()) } else { (503, "") };
    state.send_modify(|state| state.log += &format!("{status} {head}{kept}\n"));
    stream.write_all(format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\n\r\n").as_bytes()).await?;
    Ok(stream.shutdown().await?)
}
