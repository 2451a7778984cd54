//! The steps in a running server. They are not recorded as runs, so they wait for no dump, and no update waits for them.

use std::time::Duration;

use guardian_core::backup::DUMP;
use guardian_core::backup::archive::keep::{SHARE, Server};
use guardian_core::backup::archive::{self, Facts};
use guardian_core::lifecycle::command::{self, Command};
use guardian_core::names;
use guardian_core::policy::{Hook, Policy, Program, Target, When};
use tokio::io::{self, AsyncWrite, BufReader};
use tokio_util::sync::CancellationToken;

use super::{FIND_SETTING, files, script};
use crate::ops::backup::{dump, task};
use crate::ops::failure::Failure;
use crate::ops::runner::{Runner, refused};

const SCRIPT: [&str; 4] = [
    FIND_SETTING,
    include_str!("../../../../engines/postgres/scripts/server.sh"),
    include_str!("../../../../engines/postgres-basic/scripts/client.sh"),
    include_str!("server.sh"),
];
/// How long a step may take that copies nothing.
const QUESTION: Duration = Duration::from_mins(1);
const BUFFER: usize = 256 << 10;

/// A step of `server.sh`, in the container and with the variables of the task `dump`.
fn step(policy: &Policy, name: &str, variable: Option<(&str, String)>) -> Result<Command, Failure> {
    archive::require_postgres(policy)?;
    let mut hook = Hook {
        program: Program::Script { name: "archive.sh".to_owned(), text: script(&SCRIPT) },
        target: Some(Target::Role("primary".to_owned())),
        when: When::Running,
        ..task::own(policy, DUMP)?.hook
    };
    if !name.starts_with("copy_") {
        hook.timeout = QUESTION;
    }
    let variables = [("GUARDIAN_STEP", name.to_owned())].into_iter().chain(variable);
    hook.env.extend(variables.map(|(key, value)| (key.to_owned(), value)));
    Ok(Command { name: format!("tasks.{name}"), hook })
}

/// The primary of a StatefulSet.
pub(super) struct Primary<'r> {
    runner: &'r Runner,
    ordinal: u32,
}

impl<'r> Primary<'r> {
    pub(super) async fn find(runner: &'r Runner) -> Result<Self, Failure> {
        let (view, any) = (runner.set.observe().await?, step(&runner.policy, "mark", None)?);
        let pods = command::pods(view.observed(), &runner.policy, &any, None).map_err(refused)?;
        Ok(Self { runner, ordinal: *pods.first().ok_or("no pod is the primary")? })
    }

    /// Commits two transactions, closes the segment, and says where the server is.
    pub(super) async fn mark(&self) -> Result<Facts, Failure> {
        task::read(self.runner, self.ordinal, &step(&self.runner.policy, "mark", None)?).await.map(Facts)
    }

    /// Writes segments as a tar archive. `ranges` has pairs of names, of which the first and the last segment count.
    pub(super) async fn copy_log(
        &self,
        (ranges, count): (String, usize),
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        let (copied, _) = self.copy(&step(&self.runner.policy, "copy_log", Some(("GUARDIAN_RANGES", ranges)))?, to, stop).await?;
        if copied == count { Ok(()) } else { Err("the server has recycled segments of its log before they were stored".into()) }
    }

    /// Writes the data directory as a tar archive, and returns the facts about that base backup.
    pub(super) async fn copy_base(&self, to: &mut (impl AsyncWrite + Unpin), stop: &CancellationToken) -> Result<Facts, Failure> {
        Ok(Facts(self.copy(&step(&self.runner.policy, "copy_base", None)?, to, stop).await?.1))
    }

    async fn copy(
        &self,
        step: &Command,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(usize, String), Failure> {
        let (mut sink, rows) = io::duplex(BUFFER);
        let send = async move { dump::unrecorded(self.runner, self.ordinal, step, &mut sink, stop).await };
        let convert = async { files::to_tar(&mut BufReader::with_capacity(BUFFER, rows), &mut *to).await };
        let (sent, converted) = tokio::join!(send, convert);
        let is_complete = sent?;
        let converted = converted.map_err(|error| format!("cannot pass on the server's files: {error}"))?;
        if !is_complete {
            return Err("the copy was stopped".into());
        }
        files::finish(to).await?;
        Ok(converted)
    }
}

/// The settings of each pod, or why they are unknown.
async fn servers(runner: &Runner) -> Result<Vec<(u32, Result<Server, Failure>)>, Failure> {
    let describe = step(&runner.policy, "describe", None)?;
    let ask = async |ordinal| Ok(Server::read(&Facts(task::read(runner, ordinal, &describe).await?))?);
    let all = runner.set.facts().ordinals.map(async |ordinal| (ordinal, ask(ordinal).await));
    Ok(futures::future::join_all(all).await)
}

async fn keep(runner: &Runner, ordinal: u32, megabytes: Option<u64>) -> Result<(), Failure> {
    let variable = ("GUARDIAN_MEGABYTES", megabytes.map(|megabytes| megabytes.to_string()).unwrap_or_default());
    task::read(runner, ordinal, &step(&runner.policy, "keep", Some(variable))?).await.map(drop)
}

/// Fails unless every server can be archived, and says how much log each will keep. It changes nothing.
pub(crate) async fn check(runner: &Runner) -> Result<(), Failure> {
    for (ordinal, server) in servers(runner).await? {
        let (server, pod) = (server?, names::pod(runner.set.name(), ordinal));
        let kept = server.check().map_err(|why| format!("pod {pod}: {why}"))?;
        match server.change() {
            Some(_) => say!("Note: the first run sets wal_keep_size in {pod} to {kept} MB, which is {SHARE} % of its free disk"),
            None => say!("Note: {pod} keeps {kept} MB of its log"),
        }
    }
    Ok(())
}

/// Has each server keep its share of the log. A standby needs that too, because it may be the primary of the next run.
pub(super) async fn keep_log(runner: &Runner) -> Result<(), Failure> {
    for (ordinal, server) in servers(runner).await? {
        let kept = match server.map(|server| server.change()) {
            Ok(Some(megabytes)) => keep(runner, ordinal, Some(megabytes)).await,
            unchanged => unchanged.map(drop),
        };
        kept.unwrap_or_else(|error| say!("Warning: wal_keep_size may be too low: {error}"));
    }
    Ok(())
}

/// Resets what `keep_log` has set.
pub(crate) async fn release_log(runner: &Runner) -> Result<(), Failure> {
    for (ordinal, server) in servers(runner).await? {
        if server?.is_set_by_guardian() {
            keep(runner, ordinal, None).await?;
        }
    }
    Ok(())
}
