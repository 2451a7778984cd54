//! Claims: a run id is used only once in the lifetime of the pod.
//!
//! A claim is a file that can be created only once. The runner that creates it holds a lock on it (flock(2)) until its process ends, for whatever
//! reason. So later runners, in any container, can distinguish a running hook from an interrupted one. Process IDs would not do: they are not
//! visible in other containers, and are reused.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::fd::OwnedFd;
use rustix::fs::{FlockOperation, Mode, OFlags, flock, open, stat, unlink};
use serde::{Deserialize, Serialize};

use super::clock::{monotonic_ms, realtime_ms};
use super::files::{Draft, Durability, FileError, READABLE, Watch, read_whole, sync_directory};
use super::folder::{RUNS, RunnerFolder};
use super::process::is_orphaned;
use crate::protocol::{MAX_OUTCOME, MAX_REQUEST, MAX_TIMEOUT_MS};

/// How many run ids are remembered. Older ones are deleted, so that the directory contains at most 100 outcomes of at most 1 MiB (typically 100
/// kB in total). The controller asks again only for ids that are among the newest.
const REMEMBERED: usize = 100;

/// Age in seconds at which drafts of killed runners are deleted. A running one needs its draft only for a moment.
const DRAFT_LIFE_S: i64 = 3600;

/// The result of an attempt to claim.
pub(super) enum Claim {
    /// The id is claimed, and locked as long as this file is open.
    Ours(OwnedFd),
    /// The id was already claimed.
    Taken,
}

/// The result of an earlier claim.
pub(super) enum Earlier {
    /// Its outcome, as it was written.
    Outcome(Vec<u8>),
    /// Its runner ended without an outcome.
    Interrupted,
    /// Its runner is still alive.
    Alive,
}

/// The content of a claim.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClaimContent {
    pub(super) hook: String,
    pub(super) pid: i32,
    pub(super) claimed_ms: u64,
    pub(super) timeout_ms: u64,
    /// The life of the container, see [`container_start`](super::container_start).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) life: Option<String>,
}

/// The content of a claim; `None` if it does not exist or cannot be read.
pub(super) fn note(folder: &RunnerFolder, run_id: &str) -> Option<ClaimContent> {
    // The name of the hook is limited only by the size of the request.
    serde_json::from_slice(&read_whole(&folder.claim(run_id), MAX_REQUEST).ok()?).ok()
}

/// Whether an id is claimed.
pub(super) fn is_claimed(folder: &RunnerFolder, run_id: &str) -> bool {
    stat(folder.claim(run_id)).is_ok()
}

/// Claims an id.
pub(super) fn claim(folder: &RunnerFolder, run_id: &str, content: &[u8], durability: Durability) -> Result<Claim, FileError> {
    let path = folder.claim(run_id);
    let draft = Draft::new(&path, READABLE)?;
    flock(draft.file(), FlockOperation::NonBlockingLockExclusive).map_err(FileError::at(&path))?;
    draft.write(content)?;
    if durability == Durability::Synced {
        rustix::fs::fsync(draft.file()).map_err(FileError::at(&path))?;
    }
    // The file appears under its name only after it is locked, so that no other runner can mistake the claim for an abandoned one.
    match draft.link_to(&path)? {
        None => Ok(Claim::Taken),
        Some(file) => {
            if durability == Durability::Synced {
                sync_directory(&path)?;
            }
            Ok(Claim::Ours(file))
        }
    }
}

/// Waits for the outcome of a claimed id, until `end` at the latest (monotonic milliseconds).
pub(super) fn attach(folder: &RunnerFolder, run_id: &str, end: u64) -> Earlier {
    let watch = Watch::on(&folder.file(RUNS));
    loop {
        // The order matters: the outcome is written before the lock is released.
        let abandoned = is_abandoned(&folder.claim(run_id));
        if let Ok(outcome) = read_whole(&folder.outcome(run_id), MAX_OUTCOME) {
            return Earlier::Outcome(outcome);
        }
        if abandoned {
            return Earlier::Interrupted;
        }
        if monotonic_ms() >= end || is_orphaned() {
            return Earlier::Alive;
        }
        watch.wait(end);
    }
}

/// Waits for the end of every run of this hook that is in progress.
pub(super) fn await_runs_of(folder: &RunnerFolder, hook: &str) {
    let end = monotonic_ms() + MAX_TIMEOUT_MS;
    let runs = list(folder).unwrap_or_default();
    let these = runs.keys().filter(|run_id| note(folder, run_id).is_some_and(|note| note.hook == hook));
    these.for_each(|run_id| drop(attach(folder, run_id, end)));
}

/// Whether no runner holds the lock. A claim that cannot be opened has been deleted.
fn is_abandoned(path: &str) -> bool {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK;
    match open(path, flags, Mode::empty()) {
        Ok(fd) => flock(&fd, FlockOperation::NonBlockingLockShared).is_ok(),
        Err(_) => true,
    }
}

/// Deletes all but the newest [`REMEMBERED`] ids, but never one that is running. Files of other users stay.
pub(super) fn forget_old(folder: &RunnerFolder) {
    let Some(runs) = list(folder) else { return };
    let mut by_age: Vec<_> = runs.into_iter().map(|(id, newest)| (newest, id)).collect();
    by_age.sort();
    let surplus = by_age.len().saturating_sub(REMEMBERED);
    for (_, id) in by_age.iter().take(surplus) {
        if is_abandoned(&folder.claim(id)) {
            // Delete the claim last: without it, the id could be claimed again.
            for path in [folder.run_script(id), folder.undo_script(id), folder.outcome(id), folder.claim(id)] {
                let _ = unlink(path);
            }
        }
    }
}

/// All ids that have files, with the modification time of the newest one (seconds since 1970). Also deletes old drafts.
fn list(folder: &RunnerFolder) -> Option<BTreeMap<String, i64>> {
    let dir = folder.file(RUNS);
    let fd = open(dir.as_str(), OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty()).ok()?;
    let now = i64::try_from(realtime_ms() / 1000).unwrap_or(i64::MAX);
    let mut runs = BTreeMap::new();
    for entry in rustix::fs::Dir::new(fd).ok()?.flatten() {
        let Ok(name) = entry.file_name().to_str() else { continue };
        let path = alloc::format!("{dir}/{name}");
        let Ok(modified) = stat(path.as_str()).map(|s| s.st_mtime) else { continue };
        if name.starts_with(".draft-") {
            if now.saturating_sub(modified) > DRAFT_LIFE_S {
                let _ = unlink(path);
            }
        } else if let Some((id, "claim" | "json" | "script")) = name.rsplit_once('.') {
            // If the clock was set back since, this is not new.
            let modified = if modified > now.saturating_add(1) { 0 } else { modified };
            let newest = runs.entry(id.into()).or_insert(modified);
            *newest = modified.max(*newest);
        }
    }
    Some(runs)
}
