//! An exec whose standard input carries a whole backup.

use futures::FutureExt as _;
use futures::future::BoxFuture;
use guardian_cluster::exec::Usage;
use guardian_cluster::exec::mark::Stdin;
use guardian_cluster::exec::marked::{Command, End, Marked};
use tokio::io::DuplexStream;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::exec::named_shell;
use crate::plumbing::failure::Failure;

/// A command that runs in a pod with a shell. Output that is not wanted has to be dropped.
pub(crate) struct Upload {
    pub(super) stdin: DuplexStream,
    pub(super) stdout: DuplexStream,
    pub(super) stderr: DuplexStream,
    /// Whether it has succeeded, or `None` if that is unknown, and it may still run. Dropping this ends the connection.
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
        let stdin = if has_input { Stdin::ClosedByCaller } else { Stdin::Empty };
        let command = Command { launcher: &[], shell: named_shell(&command).unwrap_or("sh"), words: &command, stdin };
        let started = Marked::start(&cluster.client, container, &command, Usage::BACKUP);
        let Marked { stdin, stdout, stderr, end } = call(format!("connect to {}", container.1), started).await?;
        let has_succeeded = end.map(|end| match end {
            End::Exited(code) => Some(code == 0),
            End::Failed { code: Some(_), .. } => Some(false),
            End::Failed { code: None, .. } | End::Unknown => None,
        });
        Ok(Self { stdin, stdout, stderr, has_succeeded: has_succeeded.boxed() })
    }
}
