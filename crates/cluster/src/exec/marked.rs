//! A command that runs without the runner, and reports its own end.
//!
//! The API server sends the status `Success` whenever its connection to the kubelet ends without another one, as when the kubelet restarts.
//! The command then goes on in the pod. So only its [`EndMark`] shows that it has ended, and that all of its output has arrived.

use std::future::pending;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{FutureExt as _, Sink, SinkExt as _, Stream, StreamExt as _};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::Client;
use tokio::io::{DuplexStream, duplex};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{Bytes, Message};

use super::mark::{EndMark, Stdin, UntilMark};
use super::{CLOSE, STATUS, STDERR, STDIN, STDOUT, Usage, connect, send};

/// How long the shell gets to end after its mark. Closing the connection ends it too, but leaves an error in the node's log.
const CLOSING: Duration = Duration::from_secs(1);

/// A command, and the shell that reports its end.
pub struct Command<'a> {
    /// The words before the shell, such as `env` with its variables.
    pub launcher: &'a [String],
    /// The shell in the container that runs the command and prints the mark.
    pub shell: &'a str,
    /// The program and its arguments.
    pub words: &'a [String],
    /// What the command gets as its input.
    pub stdin: Stdin,
}

/// How a command has ended.
#[derive(Debug, PartialEq, Eq)]
pub enum End {
    /// It has reported this exit code, after all of its output.
    Exited(u8),
    /// Kubernetes reports a failure: for example, the shell is missing, or was killed.
    Failed {
        /// The exit code, if Kubernetes names one other than 0.
        code: Option<u8>,
        /// The message of Kubernetes.
        message: String,
    },
    /// The connection has ended first. The command may still run, so it must not be started again in that container.
    Unknown,
}

impl End {
    /// What a status proves by itself.
    pub fn of_status(status: Status) -> Self {
        if status.status.as_deref() == Some("Success") {
            return Self::Unknown;
        }
        let causes = status.details.and_then(|details| details.causes).unwrap_or_default();
        let code = causes.into_iter().find_map(|cause| cause.message?.parse().ok());
        Self::Failed { code: code.filter(|code| *code != 0), message: status.message.unwrap_or_default() }
    }
}

/// A running command. Output that is not wanted has to be dropped. Dropping `stdin` ends the command's input.
#[expect(missing_docs, reason = "the streams have their usual names")]
pub struct Marked {
    pub stdin: DuplexStream,
    pub stdout: DuplexStream,
    pub stderr: DuplexStream,
    /// Dropping this ends the connection.
    pub end: BoxFuture<'static, End>,
}

impl Marked {
    /// Starts the command. `container` is the namespace, the pod and the name of the container.
    pub async fn start(
        client: &Client,
        container: (&str, &str, &str),
        command: &Command<'_>,
        usage: Usage,
    ) -> kube::Result<Self> {
        let mark = EndMark::new();
        let words = [command.launcher, &mark.wrapper(command.shell, command.stdin), command.words].concat();
        let socket = connect(client, container, words, true).await?;
        let can_close = socket.supports_stream_close();
        let (mut to, mut from) = socket.into_stream().split();
        let (stdin, input) = duplex(usage.buffer);
        let (stdout, output) = duplex(usage.unread);
        let (stderr, errors) = duplex(usage.buffer);
        let input = (command.stdin != Stdin::Empty).then_some(input);
        let shell_waits = command.stdin != Stdin::ClosedByCaller;
        let mut connection = JoinSet::new();
        connection.spawn(async move {
            let end = tokio::select! {
                end = receive(&mut from, UntilMark::new(mark, output), UntilMark::new(mark, errors)) => end,
                // Even if nothing more can be sent, the mark may still arrive.
                never = send(input, &mut to, can_close, usage).then(|_| pending()) => never,
            };
            if can_close && matches!(end, End::Exited(_)) {
                let _ = timeout(CLOSING, let_shell_end(to, from, shell_waits)).await;
            }
            end
        });
        let end = async move { connection.join_next().await.and_then(Result::ok).unwrap_or(End::Unknown) };
        Ok(Self { stdin, stdout, stderr, end: end.boxed() })
    }
}

/// Passes both outputs on until each has its mark.
async fn receive<E>(
    mut from: impl Stream<Item = Result<Message, E>> + Unpin,
    mut output: UntilMark,
    mut errors: UntilMark,
) -> End {
    while let Some(message) = next_binary(&mut from).await {
        match &*message {
            [STDOUT, bytes @ ..] => output.take(bytes).await,
            [STDERR, bytes @ ..] => errors.take(bytes).await,
            [STATUS, status @ ..] if !status.is_empty() => {
                return serde_json::from_slice(status).map_or(End::Unknown, End::of_status);
            }
            _ => {}
        }
        if let Some(code) = errors.code.and(output.code) {
            return End::Exited(code);
        }
    }
    End::Unknown
}

async fn let_shell_end<E>(
    mut to: impl Sink<Message> + Unpin,
    mut from: impl Stream<Item = Result<Message, E>> + Unpin,
    shell_waits: bool,
) {
    if shell_waits {
        drop(to.send(Message::binary(vec![CLOSE, STDIN])).await);
    }
    while next_binary(&mut from).await.is_some_and(|message| message.first() != Some(&STATUS)) {}
}

async fn next_binary<E>(from: &mut (impl Stream<Item = Result<Message, E>> + Unpin)) -> Option<Bytes> {
    loop {
        if let Message::Binary(message) = from.next().await?.ok()? {
            return Some(message);
        }
    }
}

#[cfg(test)]
mod tests;
