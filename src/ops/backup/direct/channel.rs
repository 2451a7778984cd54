//! The TLS connection of one transfer.
//!
//! Each end creates a key for it, and trusts only the certificate of the other end. The certificates are exchanged through exec, which the
//! API server has authorized. The keys never leave their processes, so no audit log has a secret.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector, client, server};

use super::BUFFER;
use crate::plumbing::failure::Failure;

/// The name in both certificates. Only their keys tell them from others.
const NAME: &str = "restore.invalid";
/// How long a connection and its handshake may take. A NetworkPolicy drops packets without an answer.
const CONNECT: Duration = Duration::from_secs(5);
/// The most handshakes at a time, so that strangers cannot use up the listener's files.
const HANDSHAKES: usize = 16;
/// The first byte after the handshake. The listener writes it when it has accepted the pod, and will no longer turn to exec.
const BEGIN: u8 = 1;
/// With these probes, each end notices after about a minute that the other one is gone.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new().with_time(Duration::from_secs(15)).with_interval(Duration::from_secs(5));

/// The connection at the end that has listened.
pub(in crate::ops::backup) type Accepted = server::TlsStream<BufReader<TcpStream>>;

/// The key and the certificate of one end.
pub(super) struct Identity {
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
}

impl Identity {
    pub(super) fn new() -> Result<Self, Failure> {
        let rcgen::CertifiedKey { cert, signing_key } = rcgen::generate_simple_self_signed([NAME.to_owned()])?;
        Ok(Self { certificate: cert.der().clone(), key: PrivatePkcs8KeyDer::from(signing_key.serialize_der()).into() })
    }

    /// What the other end has to be told, as one word.
    pub(super) fn certificate(&self) -> String {
        BASE64_STANDARD.encode(&self.certificate)
    }

    /// Waits for the pod with this certificate. Any other client gets nothing, and does not keep it from connecting.
    pub(super) async fn accept(self, pod: &str, listener: &TcpListener) -> Result<Accepted, Failure> {
        let verifier = WebPkiClientVerifier::builder_with_provider(only(pod)?, provider()).build()?;
        let config = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13])?;
        let mut config = config.with_client_cert_verifier(verifier).with_single_cert(vec![self.certificate], self.key)?;
        config.send_tls13_tickets = 0;
        let (acceptor, mut handshakes) = (TlsAcceptor::from(Arc::new(config)), FuturesUnordered::new());
        let mut connection = loop {
            tokio::select! {
                accepted = listener.accept(), if handshakes.len() < HANDSHAKES => {
                    let (socket, _) = accepted.map_err(|error| format!("no connection can be accepted: {error}"))?;
                    drop(SockRef::from(&socket).set_tcp_keepalive(&KEEPALIVE));
                    let socket = BufReader::with_capacity(BUFFER, socket);
                    handshakes.push(timeout(CONNECT, acceptor.accept_with(socket, |tls| tls.set_buffer_limit(Some(BUFFER)))));
                }
                Some(ended) = handshakes.next() => if let Ok(Ok(connection)) = ended {
                    break connection;
                },
            }
        };
        // If this fails, so does the step. It must not be started again through exec, because the byte may have arrived.
        drop(connection.write_u8(BEGIN).await.and(connection.flush().await));
        Ok(connection)
    }

    /// Connects to the listener with this certificate. At both ends, reading fails if the data was changed, or ends before it was closed.
    pub(super) async fn connect(
        self,
        listener: &str,
        address: SocketAddr,
    ) -> Result<client::TlsStream<BufReader<TcpStream>>, Failure> {
        let config = ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13])?;
        let config = config.with_root_certificates(only(listener)?).with_client_auth_cert(vec![self.certificate], self.key)?;
        let (connector, name) = (TlsConnector::from(Arc::new(config)), ServerName::try_from(NAME)?);
        let handshake = async {
            let socket = TcpStream::connect(address).await?;
            SockRef::from(&socket).set_tcp_keepalive(&KEEPALIVE)?;
            connector.connect_with(name, BufReader::with_capacity(BUFFER, socket), |tls| tls.set_buffer_limit(Some(BUFFER))).await
        };
        let connect = async {
            let mut connection = timeout(CONNECT, handshake).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
            connection.read_u8().await.map(|_| connection)
        };
        Ok(connect.await.map_err(|error| format!("the pod cannot connect to {address}: {error}"))?)
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(guardian_cluster::tls::provider())
}

fn only(certificate: &str) -> Result<Arc<RootCertStore>, Failure> {
    let mut roots = RootCertStore::empty();
    roots.add(BASE64_STANDARD.decode(certificate).map_err(|_| "the other end has sent no certificate")?.into())?;
    Ok(Arc::new(roots))
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use futures::FutureExt as _;

    use super::*;

    const DATA: &[u8] = &[b'x'; 100_000];

    async fn listener() -> (TcpListener, SocketAddr) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        (listener, address)
    }

    async fn send(sender: Identity, receiver: &str, listener: &TcpListener) {
        let mut connection = sender.accept(receiver, listener).await.unwrap();
        drop(connection.write_all(DATA).await.and(connection.shutdown().await));
    }

    async fn read(receiver: Identity, sender: &str, address: SocketAddr) -> Result<Vec<u8>, Failure> {
        let mut data = Vec::new();
        receiver.connect(sender, address).await?.read_to_end(&mut data).await?;
        Ok(data)
    }

    #[tokio::test]
    async fn only_the_two_keys_of_a_transfer_get_a_connection() {
        let ([sender, receiver, stranger, doubter], (listener, address)) =
            ([(); 4].map(|()| Identity::new().unwrap()), listener().await);
        let [of_sender, of_receiver] = [&sender, &receiver].map(Identity::certificate);
        // This one has the right certificate, which is no secret, but not its key.
        let impostor = Identity { certificate: receiver.certificate.clone(), ..Identity::new().unwrap() };
        let clients = async {
            let _silent = TcpStream::connect(address).await.unwrap();
            assert!(stranger.connect(&of_sender, address).await.is_err() && impostor.connect(&of_sender, address).await.is_err());
            let refusal = doubter.connect(&of_receiver, address).await.unwrap_err().to_string();
            assert!(refusal.contains("invalid peer certificate"), "{refusal}");
            read(receiver, &of_sender, address).await.unwrap()
        };
        assert!(tokio::join!(send(sender, &of_receiver, &listener), clients).1 == DATA);
    }

    #[tokio::test]
    async fn data_that_is_cut_off_or_changed_on_its_way_is_an_error_and_none_of_it_is_readable_there() {
        type Fault = fn(&mut Vec<u8>);
        // The last 24 bytes are the record that closes the connection.
        let faults: [(Fault, bool); 4] = [
            (|_| (), true),
            (|bytes| bytes.truncate(bytes.len() - 24), false),
            (|bytes| bytes.truncate(50_000), false),
            (|bytes| bytes[50_000] ^= 1, false),
        ];
        for (fault, arrives) in faults {
            let [sender, receiver] = [(); 2].map(|()| Identity::new().unwrap());
            let [of_sender, of_receiver] = [&sender, &receiver].map(Identity::certificate);
            let ((of_sending, real), (of_relay, relayed)) = (listener().await, listener().await);
            let relay = async {
                let (mut from_pod, mut to_pod) = of_relay.accept().await.unwrap().0.into_split();
                let (mut from_job, mut to_job) = TcpStream::connect(real).await.unwrap().into_split();
                let down = async {
                    // The sender's part of the handshake arrives in one piece, and then it waits for the receiver's.
                    let mut bytes = Vec::with_capacity(1 << 16);
                    from_job.read_buf(&mut bytes).await.unwrap();
                    to_pod.write_all(&std::mem::take(&mut bytes)).await.unwrap();
                    from_job.read_to_end(&mut bytes).await.unwrap();
                    assert!(!bytes.windows(16).any(|window| DATA.starts_with(window)));
                    fault(&mut bytes);
                    drop(to_pod.write_all(&bytes).await.and(to_pod.shutdown().await));
                };
                tokio::select! {
                    () = down => {}
                    never = io::copy(&mut from_pod, &mut to_job).then(|_| pending()) => never,
                }
            };
            let ((), (), read) =
                tokio::join!(send(sender, &of_receiver, &of_sending), relay, read(receiver, &of_sender, relayed));
            assert_eq!(read.ok().map(|data| data == DATA), arrives.then_some(true));
        }
    }
}
