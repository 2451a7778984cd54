//! What only the controller knows, for the hooks that the pod runs by itself: why it starts or stops, whose data it has, and who the others are. The
//! controller brings it with `collect`, which stores it in a file; the hook waits for that file.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use serde::{Deserialize, Serialize};

use super::clock::{monotonic_ms, realtime_ms};
use super::environment::{self, Environment};
use super::files::{Durability, READABLE, Watch, put, read_whole};
use super::folder::RunnerFolder;
use super::proc::text;
use super::signals::take_termination;
use super::stdio::line;
use crate::protocol::{FACTS, Facts, MAX_REQUEST, Refusal};

/// Content of `start.json` and `stop.json`.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct StoredFacts {
    reason: String,
    env: BTreeMap<String, String>,
    #[serde(default)]
    pub(super) on_hold: bool,
    /// Milliseconds since 1970.
    pub(super) at_ms: u64,
    /// The life of the container in which it arrived, see [`container_start`](super::container_start).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) life: Option<String>,
}

/// Stores what the controller has brought.
pub(super) fn store(path: &str, life: Option<String>, Facts { reason, env, on_hold, .. }: Facts) -> Result<(), Refusal> {
    let known = line(&StoredFacts { reason, env, on_hold, at_ms: realtime_ms(), life });
    put(path, &known, READABLE, Durability::Cached).map_err(|e| Refusal::Unwritable { message: format!("{e}") })
}

/// What is in the file, or arrives there within `wait_ms`, if it is about this start or stop. Otherwise nothing is known. `None` after a SIGTERM. On a busy
/// machine, where the controller's answer takes longer like everything else, the time is up to [`SLOWEST`] times as long.
pub(super) fn wait_for(
    folder: &RunnerFolder,
    path: &str,
    wait_ms: u64,
    is_current: impl Fn(&StoredFacts) -> bool,
) -> Option<StoredFacts> {
    let (mut left, mut since) = (wait_ms, monotonic_ms());
    let watch = (wait_ms > 0).then(|| Watch::on(folder.directory()));
    while !take_termination() {
        let found = read_whole(path, MAX_REQUEST).ok();
        let known = found.and_then(|bytes| serde_json::from_slice::<StoredFacts>(&bytes).ok()).filter(&is_current);
        match &watch {
            _ if known.is_some() => return known,
            Some(watch) if left > 0 => watch.wait(since.saturating_add(left)),
            _ => return Some(StoredFacts::default()),
        }
        let now = monotonic_ms();
        left = left.saturating_sub(now.saturating_sub(since).div_ceil(slowness(folder.proc())));
        since = now;
    }
    None
}

/// Most by which a busy machine lengthens the wait. The grace period of a pod has room for three more times the 2 s of a `preStop`.
const SLOWEST: u64 = 4;

/// How many processes want to run for each processor, from 1 to [`SLOWEST`].
fn slowness(proc: &str) -> u64 {
    // As in `0.20 0.18 0.12 3/80 11206`. This process is one of the three.
    let running = text(&format!("{proc}/loadavg")).and_then(|load| load.split([' ', '/']).nth(3)?.parse::<u64>().ok());
    // As in `0-3,6`.
    let online = text("/sys/devices/system/cpu/online").and_then(|online| {
        online.split(',').try_fold(0, |sum, range| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            Some(sum + last.parse::<u64>().ok()?.checked_sub(first.parse().ok()?)? + 1)
        })
    });
    let others = running.zip(online).and_then(|(running, processors)| running.saturating_sub(1).checked_div(processors));
    others.unwrap_or_default().clamp(1, SLOWEST)
}

impl StoredFacts {
    /// The reason; `Unknown` if the controller has not brought it.
    pub(super) fn reason(&self) -> &str {
        if self.reason.is_empty() { "Unknown" } else { &self.reason }
    }

    /// Sets the variables of [`FACTS`].
    pub(super) fn set_variables(&self, env: &mut Environment) {
        env.extend(FACTS.map(|(name, unknown)| (name.into(), unknown.into())));
        environment::set(env, &self.env);
        env.insert(b"GUARDIAN_REASON".to_vec(), self.reason().into());
    }
}
