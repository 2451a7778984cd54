//! An exec whose standard input carries a whole backup.
//!
//! kube's own exec sends its input in messages of 4 KiB. The API server, the kubelet and the container runtime each pay for every
//! message, so this one sends larger ones.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{FutureExt as _, Sink, SinkExt as _, Stream, StreamExt as _};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::api::AttachParams;
use kube::core::Request;
use kube::{Api, Resource as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{Bytes, Message};

use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;

const BUFFER: usize = 256 << 10;
/// Load balancers close a connection that is idle for long.
const PING: Duration = Duration::from_mins(1);

// The first byte of each message, in the protocol `v5.channel.k8s.io`.
const STDIN: u8 = 0;
const STDOUT: u8 = 1;
const STDERR: u8 = 2;
const STATUS: u8 = 3;
const CLOSE: u8 = 255;

/// A command that runs in a pod. Output that is not wanted has to be dropped.
pub(crate) struct Upload {
    pub(super) stdin: DuplexStream,
    pub(super) stdout: DuplexStream,
    pub(super) stderr: DuplexStream,
    /// Whether it has succeeded, or `None` if the connection has ended first. Dropping this ends the connection.
    pub(super) has_succeeded: BoxFuture<'static, Option<bool>>,
}

impl Upload {
    /// Without `has_input`, the command gets no standard input.
    pub(super) async fn start(
        cluster: &Cluster,
        (namespace, pod, container): (&str, &str, &str),
        command: Vec<String>,
        has_input: bool,
    ) -> Result<Self, Failure> {
        let streams = AttachParams::default().container(container).stdin(has_input);
        let connect = async {
            let request = Request::new(Pod::url_path(&(), Some(namespace))).exec(pod, command, &streams);
            Api::into_client(cluster.api::<Pod>(namespace)).connect(request.map_err(kube::Error::BuildRequest)?).await
        };
        let connection = call(format!("connect to {pod}"), connect).await?;
        let can_close = connection.supports_stream_close();
        let (to, from) = connection.into_stream().split();
        let [(stdin, input), (stdout, output), (stderr, errors)] = [(); 3].map(|()| duplex(BUFFER));
        let mut task = JoinSet::new();
        task.spawn(async move {
            tokio::select! {
                has_succeeded = receive(from, output, errors) => has_succeeded,
                // Even if nothing more can be sent, the status may still arrive.
                never = send(has_input.then_some(input), to, can_close).then(|_| pending()) => never,
            }
        });
        let has_succeeded = async move { task.join_next().await?.ok()? }.boxed();
        Ok(Self { stdin, stdout, stderr, has_succeeded })
    }
}

/// Sends the input, then its end, and pings whenever there is nothing to send.
async fn send<S: Sink<Message> + Unpin>(mut input: Option<DuplexStream>, mut to: S, can_close: bool) -> Result<(), S::Error> {
    loop {
        let mut message = Vec::with_capacity(1 + BUFFER);
        message.push(STDIN);
        let read = async {
            match &mut input {
                Some(input) => input.read_buf(&mut message).await.unwrap_or_default(),
                None => pending().await,
            }
        };
        match timeout(PING, read).await {
            Err(_) => to.send(Message::Ping(Bytes::new())).await?,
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
) -> Option<bool> {
    let mut from = pin!(from);
    loop {
        let Message::Binary(message) = from.next().await?.ok()? else { continue };
        match &*message {
            [STDOUT, bytes @ ..] => drop(output.write_all(bytes).await),
            [STDERR, bytes @ ..] => drop(errors.write_all(bytes).await),
            [STATUS, status @ ..] if !status.is_empty() => {
                return Some(serde_json::from_slice::<Status>(status).ok()?.status? == "Success");
            }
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
        let ((mut stdin, input), (to, sent)) = (duplex(BUFFER), mpsc::unbounded());
        stdin.write_all(&[7; 100_000]).await.unwrap();
        drop(stdin);
        assert!(timeout(PING * 3 / 2, send(Some(input), to, true)).await.is_err());
        let data = Message::binary([&[STDIN][..], &[7; 100_000]].concat());
        assert_eq!(sent.collect::<Vec<_>>().await, [data, Message::binary(vec![CLOSE, STDIN]), Message::Ping(Bytes::new())]);
    }

    #[tokio::test]
    async fn only_a_status_says_whether_the_command_has_succeeded() {
        for (status, expected) in [(r#"{"status":"Success"}"#, Some(true)), (r#"{"status":"Failure"}"#, Some(false)), ("", None)]
        {
            let messages = [(STATUS, ""), (STDOUT, "out"), (STDERR, "unwanted"), (STATUS, status)];
            let messages =
                messages.map(|(channel, text)| Ok::<_, Infallible>(Message::binary([&[channel], text.as_bytes()].concat())));
            let ((mut stdout, output), errors, mut text) = (duplex(BUFFER), duplex(1).0, String::new());
            assert_eq!(receive(stream::iter(messages), output, errors).await, expected);
            stdout.read_to_string(&mut text).await.unwrap();
            assert_eq!(text, "out");
        }
    }
}
