//! A command that runs in a pod, over a WebSocket.
//!
//! kube's own exec does not suit for two reasons. It pings only every 60 s, and load balancers close an idle connection after 30 s. And it
//! sends its input in messages of 4 KiB, for each of which the API server, the kubelet and the container runtime pay.

pub mod mark;
pub mod marked;

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::{FutureExt as _, Sink, SinkExt as _, Stream, StreamExt as _};
use guardian_hook::protocol::{OPEN_RECEIPTS, RECEIPT_BYTES};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::api::AttachParams;
use kube::client::Connection;
use kube::core::Request;
use kube::{Client, Resource as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{Bytes, Message};

// The first byte of each message, in the protocol `v5.channel.k8s.io`.
const STDIN: u8 = 0;
const STDOUT: u8 = 1;
const STDERR: u8 = 2;
const STATUS: u8 = 3;
const CLOSE: u8 = 255;

/// After so many pings, an empty message takes the place of one. The API server closes a connection after four hours with nothing but pings.
const PINGS_PER_MESSAGE: u32 = 100;

/// What a connection is used for.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// The size of the pipes for input and errors, and of the largest message that is sent.
    pub buffer: usize,
    /// The most output that is received before the caller has read it.
    pub unread: usize,
    /// The longest time without a message to the API server.
    pub ping: Duration,
}

impl Usage {
    /// One command, with as many pings as `kubectl exec` sends.
    pub const COMMAND: Self = Self { buffer: 64 << 10, unread: 64 << 10, ping: Duration::from_secs(5) };
    /// A command whose input or output is a whole backup.
    pub const BACKUP: Self = Self { buffer: 256 << 10, unread: 256 << 10, ..Self::COMMAND };
    /// A runner that waits for receipts. All that it sends ahead of them fits, and the rest of its pipes too, so its connection never blocks.
    pub const RECEIPTS: Self = Self { unread: 2 * OPEN_RECEIPTS * RECEIPT_BYTES, ..Self::COMMAND };
    /// The controller's queries. It keeps one such connection to each pod, and opens it again if it is closed.
    pub const QUERIES: Self = Self { buffer: 4 << 10, unread: 4 << 10, ping: Duration::from_secs(25) };
}

/// A running command. Output that is not wanted has to be dropped. Dropping `stdin` ends the command's input.
#[expect(missing_docs, reason = "the streams have their usual names")]
pub struct Process {
    pub stdin: DuplexStream,
    pub stdout: DuplexStream,
    pub stderr: DuplexStream,
    /// It fails if the connection has ended first. `Success` proves nothing, so a command other than the runner needs [`marked`].
    pub status: oneshot::Receiver<Status>,
    /// Dropping this ends the connection.
    pub connection: JoinSet<()>,
}

impl Process {
    /// Without `has_input`, the command gets no standard input.
    pub async fn start(
        client: &Client,
        container: (&str, &str, &str),
        command: Vec<String>,
        has_input: bool,
        usage: Usage,
    ) -> kube::Result<Self> {
        let socket = connect(client, container, command, has_input).await?;
        let can_close = socket.supports_stream_close();
        let (to, from) = socket.into_stream().split();
        let [(stdin, input), (stdout, output), (stderr, errors)] = [usage.buffer, usage.unread, usage.buffer].map(duplex);
        let ((ended, status), mut connection) = (oneshot::channel(), JoinSet::new());
        connection.spawn(async move {
            let received = tokio::select! {
                received = receive(from, output, errors) => received,
                // Even if nothing more can be sent, the status may still arrive.
                never = send(has_input.then_some(input), to, can_close, usage).then(|_| pending()) => never,
            };
            if let Some(received) = received {
                drop(ended.send(received));
            }
        });
        Ok(Self { stdin, stdout, stderr, status, connection })
    }
}

async fn connect(
    client: &Client,
    (namespace, pod, container): (&str, &str, &str),
    command: Vec<String>,
    has_input: bool,
) -> kube::Result<Connection> {
    let streams = AttachParams::default().container(container).stdin(has_input);
    let request = Request::new(Pod::url_path(&(), Some(namespace))).exec(pod, command, &streams);
    client.connect(request.map_err(kube::Error::BuildRequest)?).await
}

/// Sends the input, then its end, and pings whenever there is nothing to send.
async fn send<S>(mut input: Option<DuplexStream>, mut to: S, can_close: bool, usage: Usage) -> Result<(), S::Error>
where
    S: Sink<Message> + Unpin,
{
    let mut pings = 0;
    loop {
        let mut message = Vec::with_capacity(1 + usage.buffer);
        message.push(STDIN);
        let read = async {
            match &mut input {
                Some(input) => input.read_buf(&mut message).await.unwrap_or_default(),
                None => pending().await,
            }
        };
        match timeout(usage.ping, read).await {
            Err(_) => {
                pings = (pings + 1) % PINGS_PER_MESSAGE;
                to.send(if pings == 0 { Message::Binary(Bytes::new()) } else { Message::Ping(Bytes::new()) }).await?;
            }
            // An API server before Kubernetes 1.30 knows no other end of the input.
            Ok(0) if !can_close => return to.close().await,
            Ok(0) => {
                input = None;
                to.send(Message::binary(vec![CLOSE, STDIN])).await?;
            }
            Ok(_) => to.send(Message::binary(message)).await?,
        }
    }
}

/// Passes the output on until the status arrives.
async fn receive<E>(
    from: impl Stream<Item = Result<Message, E>>,
    mut output: DuplexStream,
    mut errors: DuplexStream,
) -> Option<Status> {
    let mut from = pin!(from);
    loop {
        let Message::Binary(message) = from.next().await?.ok()? else { continue };
        match &*message {
            [STDOUT, bytes @ ..] => drop(output.write_all(bytes).await),
            [STDERR, bytes @ ..] => drop(errors.write_all(bytes).await),
            [STATUS, status @ ..] if !status.is_empty() => return serde_json::from_slice(status).ok(),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use futures::channel::mpsc;
    use futures::stream;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_input_goes_in_large_messages_and_is_followed_by_its_end_and_by_pings() {
        let ((mut stdin, input), (to, sent)) = (duplex(Usage::BACKUP.buffer), mpsc::unbounded());
        stdin.write_all(&[7; 100_000]).await.unwrap();
        drop(stdin);
        assert!(timeout(Duration::from_secs(7), send(Some(input), to, true, Usage::BACKUP)).await.is_err());
        let data = Message::binary([&[STDIN][..], &[7; 100_000]].concat());
        assert_eq!(sent.collect::<Vec<_>>().await, [data, Message::binary(vec![CLOSE, STDIN]), Message::Ping(Bytes::new())]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_command_that_is_silent_for_an_hour_gets_messages_besides_the_pings() {
        let (to, sent) = mpsc::unbounded();
        assert!(timeout(Duration::from_hours(1), send(None, to, true, Usage::BACKUP)).await.is_err());
        assert!(sent.any(async |message| message == Message::Binary(Bytes::new())).await);
    }

    #[tokio::test]
    async fn only_a_status_says_how_the_command_has_ended() {
        for (status, expected) in [(r#"{"status":"Failure"}"#, Some("Failure")), ("", None)] {
            let messages = [(STATUS, ""), (STDOUT, "out"), (STDERR, "unwanted"), (STATUS, status)];
            let messages =
                messages.map(|(channel, text)| Ok::<_, Infallible>(Message::binary([&[channel], text.as_bytes()].concat())));
            let ((mut stdout, output), errors, mut text) = (duplex(1024), duplex(1).0, String::new());
            let received = receive(stream::iter(messages), output, errors).await;
            assert_eq!(received.and_then(|status| status.status).as_deref(), expected);
            stdout.read_to_string(&mut text).await.unwrap();
            assert_eq!(text, "out");
        }
    }
}
