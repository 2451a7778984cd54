//! `joined`: the startup probe of a pod that becomes ready only after `join` or `rejoin` has run in it.
//!
//! It blocks until then, so the pod is ready as soon as its hook has ended, and the kubelet needs one exec instead of one per second. It never
//! fails: after the given time, counted from the start of the container, it succeeds in any case. So a pod that starts while no controller runs is
//! only late. And if the kubelet restarts and probes an old container again, the answer comes at once.
//!
//! A startup probe of the user's own follows the wait: the kubelet gets its answer.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::fs::{Mode, OFlags, open};

use super::claim;
use super::clock::{boottime_ms, duration_ms, monotonic_ms};
use super::container_start::ContainerStart;
use super::environment::Environment;
use super::exit::{FAULT, become_command};
use super::files::{Watch, read_whole};
use super::folder::{RUNS, RunnerFolder};
use super::stdio::{complain, print};
use crate::protocol::{JOINING, MAX_OUTCOME, Outcome, RunResult};

/// Waits until one of [`JOINING`] has succeeded in this life of the container, or `within` has passed since its start. Then the command `up` decides, if
/// there is one.
pub(super) fn joined(folder: &RunnerFolder, env: &Environment, within: &[u8], up: &[Vec<u8>]) -> u8 {
    let Some(within_ms) = duration_ms(within) else {
        complain("--within takes a time of at most a day, such as 60s or 1m30s");
        return FAULT;
    };
    let life = ContainerStart::of(env);
    let now = boottime_ms();
    let began = life.as_ref().map_or(now, |life| life.began_ms.min(now));
    let end = monotonic_ms() + began.saturating_add(within_ms).saturating_sub(now);
    let watch = Watch::on(&folder.file(RUNS));
    let mut known = BTreeSet::new();
    loop {
        let found = life.as_ref().and_then(|life| find(folder, life, &mut known));
        if found.is_none() && monotonic_ms() < end {
            watch.wait(end);
            continue;
        }
        if !up.is_empty() {
            return become_command(up, env, "the startupProbe of the pod");
        }
        let what = match found {
            Some(run_id) => format!("{run_id} ended well in this life of the container"),
            None => "no join or rejoin ended well in time; ready all the same".into(),
        };
        print(format!("joined: {what}\n").as_bytes());
        return 0;
    }
}

/// Returns a run that counts, among those that have ended since the last call.
fn find(folder: &RunnerFolder, life: &ContainerStart, known: &mut BTreeSet<String>) -> Option<String> {
    let dir = open(folder.file(RUNS).as_str(), OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty()).ok()?;
    for entry in rustix::fs::Dir::new(dir).ok()?.flatten() {
        let Some(run_id) = entry.file_name().to_str().ok().and_then(|name| name.strip_suffix(".json")) else { continue };
        if known.insert(run_id.into()) && counts(folder, life, run_id) {
            return Some(run_id.into());
        }
    }
    None
}

fn counts(folder: &RunnerFolder, life: &ContainerStart, run_id: &str) -> bool {
    let claimed = claim::note(folder, run_id);
    if !claimed.is_some_and(|note| JOINING.contains(&note.hook.as_str()) && note.life.as_ref() == Some(&life.id)) {
        return false;
    }
    let outcome = read_whole(&folder.outcome(run_id), MAX_OUTCOME).ok();
    let outcome = outcome.and_then(|bytes| serde_json::from_slice::<Outcome>(&bytes).ok());
    outcome.is_some_and(|outcome| outcome.result == RunResult::Exited { code: 0 })
}
