//! When a pod is short of disk space or memory, and what its owner can do.

use crate::ledger::{MemoryUse, PodUse, ReserveState, VolumeUse};
use crate::quantity::{rounded, size};

/// The percentage from which something is nearly used up.
const NEARLY: u64 = 85;
/// The threshold for a volume with plenty of free bytes, and for a server that restricts its own memory.
const ALMOST: u64 = 97;
/// The threshold for memory in general. A server with a heap or a cache of a fixed size may well stay just below it.
const MEMORY: u64 = 90;
/// The threshold for a server whose memory grows with its data until it is killed. Redis also needs memory to save a snapshot.
const UNBOUNDED: u64 = 75;
/// A volume with this many free bytes is not nearly full, unless it grows.
const PLENTY: u64 = 50 << 30;
/// A warning ends this many percentage points below its threshold.
const HYSTERESIS: u64 = 3;

/// What can run out, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortage {
    /// A volume is full, or the database lives on its reserve.
    VolumeFull,
    /// A volume is nearly full, or will be full soon.
    VolumeFilling,
    /// A volume has few inodes left.
    Inodes,
    /// The container is close to its memory limit.
    Memory,
}

impl Shortage {
    /// Its name in the ledger and in the metrics.
    #[must_use]
    pub const fn rule(self) -> &'static str {
        match self {
            Self::VolumeFull => "volume-full",
            Self::VolumeFilling => "volume-filling",
            Self::Inodes => "inodes-running-out",
            Self::Memory => "memory-running-out",
        }
    }

    /// The shortages of a pod, with their messages. `templates` are the names in `volumeClaimTemplates`.
    pub(crate) fn of(pod: &PodUse, templates: &[String], is_reported: impl Fn(Self) -> bool) -> Vec<(Self, String)> {
        let margin = |shortage| if is_reported(shortage) { HYSTERESIS } else { 0 };
        let released = pod.reserve.as_ref().filter(|reserve| reserve.state == ReserveState::Released);
        let fullest = pod.volumes.iter().min_by_key(|(_, volume)| volume.free()).map(|(name, _)| name);
        let mut found = Vec::new();
        for (name, volume) in &pod.volumes {
            let enlarge = how_to_enlarge(name, volume, templates.contains(name));
            if let Some(reserve) = released.filter(|_| fullest == Some(name)) {
                found
                    .push((Self::VolumeFull, format!("The volume {name} has run out of disk space. {enlarge} {}", reserve.text)));
            } else if volume.inodes + margin(Self::Inodes) >= NEARLY && volume.inodes > volume.percent() {
                let text = format!("The volume {name} has used {} % of its inodes, and each new file needs one.", volume.inodes);
                found.push((Self::Inodes, format!("{text} {enlarge}")));
            } else if volume.is_full() {
                found.push((Self::VolumeFull, format!("The volume {name} has run out of disk space. {enlarge}")));
            } else if volume.fills_soon || is_nearly_full(volume, margin(Self::VolumeFilling)) {
                found.push((Self::VolumeFilling, format!("The volume {name} {}. {enlarge}", how_full(volume))));
            }
        }
        let memory = pod.memory.filter(|memory| is_near_limit(memory, margin(Self::Memory)));
        found.extend(memory.map(|memory| (Self::Memory, about_memory(&memory))));
        found
    }
}

fn is_nearly_full(volume: &VolumeUse, margin: u64) -> bool {
    let has_plenty = volume.free() >= PLENTY + PLENTY * margin / (100 - NEARLY);
    volume.percent() + margin >= if has_plenty { ALMOST } else { NEARLY }
}

fn is_near_limit(memory: &MemoryUse, margin: u64) -> bool {
    let threshold = match memory.own_limit {
        Some(own) if (1..memory.limit).contains(&own) => ALMOST,
        Some(_) => UNBOUNDED,
        None => MEMORY,
    };
    memory.percent() + margin >= threshold
}

fn how_full(volume: &VolumeUse) -> String {
    let forecast =
        volume.full_at.map(|at| format!(", and at its present growth it is full at {}", at.strftime("%Y-%m-%dT%H:%MZ")));
    format!("is {} % full, with {} free{}", volume.percent(), rounded(volume.free()), forecast.unwrap_or_default())
}

fn how_to_enlarge(name: &str, volume: &VolumeUse, is_template: bool) -> String {
    let larger = size(volume.size.saturating_add(volume.size / 2).div_ceil(1 << 30) << 30);
    if is_template {
        format!("Enlarge it, for example with `volumes: {{{name}: {{size: {larger}}}}}` in the policy.")
    } else {
        format!("Enlarge its PVC, for example to {larger}.")
    }
}

fn about_memory(memory: &MemoryUse) -> String {
    format!(
        "The container uses {} % of its memory limit of {}, at which the kernel kills it. Raise `resources.limits.memory`, or \
         configure the server to use less.",
        memory.percent(),
        rounded(memory.limit)
    )
}
