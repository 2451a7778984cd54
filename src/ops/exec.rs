//! Runs a command in a container with the caller's permissions, without the runner.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::AttachParams;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use crate::errors;

/// The most bytes that a command may print. The numbers of a drill of 24 hours take less than a tenth of that.
const MOST_OUTPUT: u64 = 256 << 20;

/// A command for a container.
pub(crate) struct Exec<'a> {
    pub(crate) pod: &'a str,
    pub(crate) container: &'a str,
    pub(crate) command: Vec<String>,
    /// Its standard input, which is not closed: older API servers would end the command then.
    pub(crate) input: &'a str,
    pub(crate) within: Duration,
}

/// Why a command in a pod has not succeeded.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ExecError {
    message: String,
    /// Whether it was killed, or its connection ended without a result.
    pub(crate) was_cut_off: bool,
}

impl Exec<'_> {
    /// Runs the command, and returns its standard output.
    pub(crate) async fn run(self, pods: &Api<Pod>) -> Result<String, ExecError> {
        let Self { pod, container, command, input, within } = self;
        let failed = |message: String, was_cut_off| ExecError { message, was_cut_off };
        let run = async {
            let streams = AttachParams::default().container(container).stdin(!input.is_empty());
            let mut process = pods.exec(pod, command, &streams).await.map_err(|error| failed(errors::chain(&error), false))?;
            let mut stdin = process.stdin();
            // If the command ends before it has read its input, its status says why.
            let send = async { stdin.as_mut()?.write_all(input.as_bytes()).await.ok() };
            let (_, stdout, stderr) = tokio::join!(send, read_text(process.stdout()), read_text(process.stderr()));
            let status = match process.take_status() {
                Some(status) => status.await,
                None => None,
            };
            let status = status.ok_or_else(|| failed("the connection has ended without a result".to_owned(), true))?;
            if status.status.as_deref() == Some("Success") {
                return Ok(stdout);
            }
            let result = status.message.unwrap_or_default();
            let last_line =
                [&stderr, &stdout].into_iter().find_map(|output| output.lines().rfind(|line| !line.trim().is_empty()));
            Err(failed(last_line.unwrap_or(&result).chars().take(500).collect(), result.ends_with("137")))
        };
        timeout(within, run).await.unwrap_or_else(|_| Err(failed(format!("no result within {} s", within.as_secs()), false)))
    }
}

/// A command that prints more than [`MOST_OUTPUT`] is not read any further, so it reaches its timeout.
async fn read_text(stream: Option<impl AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(stream) = stream {
        // After an error, the missing status tells that the output is incomplete.
        drop(stream.take(MOST_OUTPUT).read_to_end(&mut bytes).await);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
