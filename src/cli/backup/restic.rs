//! Calls restic, which finds its repository, password and credentials in the environment.

use std::collections::VecDeque;
use std::fmt::{self, Display, Formatter};
use std::process::Stdio;

use guardian_core::kubernetes::text;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use tokio::io::{self, AsyncBufReadExt as _, AsyncWrite, BufReader};
use tokio::process::{ChildStderr, Command};

use crate::cli::failure::Failure;
use crate::cli::table::printable;
use crate::known;

/// The only file of a backup.
const FILE: &str = "/dump";
/// Pruning locks the whole repository, which other databases may share.
const WAIT_FOR_LOCKS: &str = "--retry-lock=1h";
/// restic's exit code if the repository does not exist.
const NO_REPOSITORY: i32 = 10;
/// How many of restic's last messages an error repeats.
const LAST_LINES: usize = 4;

/// A snapshot of restic.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Backup {
    pub(super) id: String,
    pub(super) time: Timestamp,
    pub(super) tags: Vec<String>,
    pub(super) summary: Summary,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Summary {
    total_bytes_processed: u64,
    /// Only the output of `restic backup` has it.
    snapshot_id: String,
}

impl Backup {
    /// Whether it was made of the StatefulSet with this UID.
    pub(super) fn is_of(&self, uid: &str) -> bool {
        self.tags.iter().any(|tag| tag == uid)
    }
}

impl Display for Backup {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "backup {:.8} of {} ({} bytes)", self.id, known::time(self.time), self.summary.total_bytes_processed)
    }
}

/// The backups of a host, oldest first.
pub(super) async fn list(host: &str) -> Result<Vec<Backup>, Failure> {
    let mut output = Vec::new();
    call("snapshots", ["--no-lock", "--json", "--host", host, "--path", FILE], &mut output).await?;
    let mut backups: Vec<Backup> =
        serde_json::from_slice(&output).map_err(|error| format!("cannot read the output of `restic snapshots`: {error}"))?;
    backups.sort_by_key(|backup| backup.time);
    Ok(backups)
}

/// Stores the standard output of a command. restic starts the command itself, and stores nothing unless it succeeds.
pub(super) async fn store(host: &str, tag: &str, command: &[String]) -> Result<Backup, Failure> {
    remove_stale_locks().await?;
    let flags = [WAIT_FOR_LOCKS, "--quiet", "--json", "--host", host, "--tag", tag, "--stdin-filename", FILE];
    let arguments = flags.into_iter().chain(["--stdin-from-command", "--"]).chain(command.iter().map(String::as_str));
    let mut output = Vec::new();
    let ended = call("backup", arguments, &mut output).await;
    let mut summaries = output.split(|byte| *byte == b'\n').flat_map(serde_json::from_slice::<Summary>);
    let id = summaries.rfind(|summary| !summary.snapshot_id.is_empty()).map(|summary| summary.snapshot_id);
    // If the command has succeeded without output, restic fails, but may have saved a snapshot without the file.
    if let (Err(_), Some(id)) = (&ended, &id) {
        call("forget", [WAIT_FOR_LOCKS, id], &mut io::sink()).await?;
    }
    ended?;
    let stored = list(host).await?.into_iter().find(|backup| id.as_ref().is_some_and(|id| backup.id.starts_with(id)));
    stored.ok_or_else(|| "restic has succeeded, but the repository does not list the backup: run `restic check`".into())
}

/// Writes the dump of a backup. restic fails if the data does not match its checksums.
pub(super) async fn read(backup: &Backup, to: &mut (impl AsyncWrite + Unpin)) -> Result<(), Failure> {
    call("dump", ["--no-lock", &backup.id, FILE], to).await
}

/// Deletes backups, and the data that no other backup needs.
pub(super) async fn delete(backups: &[&Backup]) -> Result<(), Failure> {
    remove_stale_locks().await?;
    let ids = backups.iter().map(|backup| backup.id.as_str());
    call("forget", [WAIT_FOR_LOCKS, "--prune"].into_iter().chain(ids), &mut io::sink()).await
}

/// A killed pod leaves its lock behind. restic does not remove those that a process still renews.
async fn remove_stale_locks() -> Result<(), Failure> {
    call("unlock", [], &mut io::sink()).await
}

async fn call<'a>(
    verb: &str,
    arguments: impl IntoIterator<Item = &'a str>,
    output: &mut (impl AsyncWrite + Unpin),
) -> Result<(), Failure> {
    let mut command = Command::new("restic");
    command.arg(verb).args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| format!("cannot run restic: {error}. Install restic 0.17 or newer"))?;
    let (mut stdout, stderr) = child.stdout.take().zip(child.stderr.take()).ok_or("restic has no output streams")?;
    let ended = tokio::try_join!(io::copy(&mut stdout, output), pass_on(stderr), child.wait());
    let (_, messages, status) = ended.map_err(|error| format!("cannot pass on the output of `restic {verb}`: {error}"))?;
    match status.code() {
        Some(0) => Ok(()),
        Some(NO_REPOSITORY) => {
            Err("the repository does not exist: check RESTIC_REPOSITORY, or create it with `restic init`".into())
        }
        _ => Err(format!("`restic {verb}` has failed ({status}): {messages}").into()),
    }
}

/// Prints restic's messages as they come, and returns the last ones.
async fn pass_on(stderr: ChildStderr) -> io::Result<String> {
    let (mut lines, mut last) = (BufReader::new(stderr).split(b'\n'), VecDeque::new());
    while let Some(line) = lines.next_segment().await? {
        let line = printable(&match serde_json::from_slice(&line) {
            Ok(event @ Value::Object(_)) => [text(&event, "/message"), text(&event, "/error/message")].concat(),
            _ => String::from_utf8_lossy(&line).into_owned(),
        });
        say!("restic: {line}");
        last.push_back(line);
        last.drain(..last.len().saturating_sub(LAST_LINES));
    }
    Ok(Vec::from(last).join("; "))
}
