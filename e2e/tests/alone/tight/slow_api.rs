//! A TCP proxy in front of the test cluster's API server, which delays each answer.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use guardian_e2e::{Failure, Outcome};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// It serves until it is dropped.
pub(super) struct SlowApi {
    /// An address of this machine on the cluster's bridge. The API server's certificate names it.
    pub(super) address: SocketAddr,
    _server: JoinSet<()>,
}

impl SlowApi {
    pub(super) async fn start(delay: Duration) -> Outcome<Self> {
        let config = kube::Config::infer().await.map_err(|error| Failure::Unexpected(error.to_string()))?;
        let server = config.cluster_url.authority().map(ToString::to_string).unwrap_or_default();
        Self::listen(server, delay).await.map_err(|error| Failure::Run("the proxy of the API server".to_owned(), error))
    }

    async fn listen(server: String, delay: Duration) -> io::Result<Self> {
        let own_ip = TcpStream::connect(&server).await?.local_addr()?.ip();
        let listener = TcpListener::bind((own_ip, 0)).await?;
        let address = listener.local_addr()?;
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(relay(client, server.clone(), delay));
            }
        });
        Ok(Self { address, _server: task })
    }
}

/// The delay is a latency, and does not add up over the parts of a long answer.
async fn relay(mut client: TcpStream, server: String, delay: Duration) -> io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let (queue, mut queued) = mpsc::channel(256);
    let pass_requests = async {
        tokio::io::copy(&mut from_client, &mut to_server).await?;
        to_server.shutdown().await
    };
    let read_answers = async move {
        loop {
            let mut part = Vec::with_capacity(64 * 1024);
            let has_ended = !matches!(from_server.read_buf(&mut part).await, Ok(1..));
            if has_ended || queue.send((Instant::now() + delay, part)).await.is_err() {
                break;
            }
        }
    };
    let pass_answers = async move {
        while let Some((due, part)) = queued.recv().await {
            sleep_until(due).await;
            to_client.write_all(&part).await?;
        }
        to_client.shutdown().await
    };
    let (requests, (), answers) = tokio::join!(pass_requests, read_answers, pass_answers);
    requests.and(answers)
}
