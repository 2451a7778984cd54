//! An exec whose standard input carries a whole backup.

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::io::DuplexStream;

use crate::cluster::exec::{Process, Usage};
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;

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
    pub(crate) async fn start(
        cluster: &Cluster,
        container: (&str, &str, &str),
        command: Vec<String>,
        has_input: bool,
    ) -> Result<Self, Failure> {
        let started = Process::start(&cluster.client, container, command, has_input, Usage::BACKUP);
        let Process { stdin, stdout, stderr, status, connection } = call(format!("connect to {}", container.1), started).await?;
        let has_succeeded = async move {
            let status = status.await;
            drop(connection);
            Some(status.ok()?.status? == "Success")
        };
        Ok(Self { stdin, stdout, stderr, has_succeeded: has_succeeded.boxed() })
    }
}
