//! When a pod is short of disk space or memory, and what its owner can do.

use guardian_ledger::{MemoryUse, Place, PodUse, ReserveState, VolumeUse};
use guardian_objects::quantity::{rounded, size};
use guardian_policy::Thresholds;

use super::place::EVICTION;

/// The percentage from which something is nearly used up.
const NEARLY: u64 = 85;
/// The threshold for a folder on a node's own disk.
const BEFORE_EVICTION: u64 = EVICTION - 10;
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

/// What helps against a lack of memory.
pub const MORE_MEMORY: &str = "Raise `resources.limits.memory`, or configure the server to use less.";

/// A shortage in one pod.
#[derive(Debug, PartialEq, Eq)]
pub struct Warning {
    pub shortage: Shortage,
    /// The name of the volume, or nothing for the memory.
    pub volume: String,
    /// What is short, the remedy, and what the command `reserve` has printed.
    pub text: String,
    pub remedy: String,
}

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
    /// All of them.
    pub const ALL: [Self; 4] = [Self::VolumeFull, Self::VolumeFilling, Self::Inodes, Self::Memory];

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

    /// The shortages of a pod. `templates` are the names in `volumeClaimTemplates`.
    pub fn of(pod: &PodUse, templates: &[String], thresholds: Thresholds, is_reported: impl Fn(Self) -> bool) -> Vec<Warning> {
        let margin = |shortage| if is_reported(shortage) { HYSTERESIS } else { 0 };
        let released = pod.reserve.as_ref().filter(|reserve| reserve.state == ReserveState::Released);
        let fullest = pod.volumes.iter().min_by_key(|(_, volume)| volume.free()).map(|(name, _)| name);
        let mut found = Vec::new();
        for (name, volume) in &pod.volumes {
            let released = released.filter(|_| fullest == Some(name));
            let lacks_inodes = volume.inodes + margin(Self::Inodes) >= thresholds.volume.unwrap_or(NEARLY);
            let (shortage, state) = if released.is_none() && lacks_inodes && volume.inodes > volume.percent() {
                (Self::Inodes, format!("has used {} % of its inodes, and each new file needs one", volume.inodes))
            } else if released.is_some() || volume.is_full() {
                (Self::VolumeFull, "has run out of disk space".to_owned())
            } else if volume.fills_soon || is_nearly_full(volume, thresholds, margin(Self::VolumeFilling)) {
                (Self::VolumeFilling, how_full(volume))
            } else {
                continue;
            };
            let facts = match (volume.place, &pod.node) {
                (Place::NodeDisk, Some(node)) => {
                    format!("The volume {name} is a folder on the disk of the node {node}, which {state}.")
                }
                _ => format!("The volume {name} {state}."),
            };
            let remedy = how_to_make_room(name, volume, templates.contains(name));
            let text = match released {
                Some(reserve) => format!("{facts} {remedy} {}", reserve.text),
                None => format!("{facts} {remedy}"),
            };
            found.push(Warning { shortage, volume: name.clone(), text, remedy });
        }
        let memory = pod.memory.filter(|memory| is_near_limit(memory, thresholds, margin(Self::Memory)));
        found.extend(memory.map(|memory| about_memory(&memory)));
        found
    }
}

fn is_nearly_full(volume: &VolumeUse, thresholds: Thresholds, margin: u64) -> bool {
    let has_plenty = volume.free() >= PLENTY + PLENTY * margin / (100 - NEARLY);
    let default = match volume.place {
        Place::NodeDisk => BEFORE_EVICTION,
        _ if has_plenty => ALMOST,
        _ => NEARLY,
    };
    volume.percent() + margin >= thresholds.volume.unwrap_or(default)
}

fn is_near_limit(memory: &MemoryUse, thresholds: Thresholds, margin: u64) -> bool {
    let default = match memory.own_limit {
        Some(own) if (1..memory.limit).contains(&own) => ALMOST,
        Some(_) => UNBOUNDED,
        None => MEMORY,
    };
    let threshold = thresholds.memory.unwrap_or(default);
    threshold < 100 && memory.percent() + margin >= threshold
}

fn how_full(volume: &VolumeUse) -> String {
    let nears_eviction = volume.place == Place::NodeDisk && volume.percent() < EVICTION;
    let event = if nears_eviction { format!("reaches {EVICTION} %") } else { "is full".to_owned() };
    let forecast =
        volume.full_at.map(|at| format!(", and at its present growth it {event} at {}", at.strftime("%Y-%m-%dT%H:%MZ")));
    format!("is {} % full, with {} free{}", volume.percent(), rounded(volume.free()), forecast.unwrap_or_default())
}

/// What gives a volume more room, in sentences. `is_template` says whether its PVC is from `volumeClaimTemplates`.
pub fn how_to_make_room(name: &str, volume: &VolumeUse, is_template: bool) -> String {
    let larger = size(volume.size.saturating_add(volume.size / 2).div_ceil(1 << 30) << 30);
    match volume.place {
        Place::NodeDisk => {
            "Delete data, logs or unused images on that node, or enlarge its disk. A larger PVC does not help.".to_owned()
        }
        Place::SharedDisk => {
            "It is a folder on a shared disk, so a larger PVC does not help. Delete files on that disk, or enlarge the disk."
                .to_owned()
        }
        Place::FixedSize => {
            "Its StorageClass cannot expand it. Delete data, or set `allowVolumeExpansion` in that class if its driver \
                             supports that. Otherwise, restore a backup into a new StatefulSet with more room."
                .to_owned()
        }
        Place::Ordinary if is_template => {
            format!("Enlarge it, for example with `volumes: {{{name}: {{size: {larger}}}}}` in the policy.")
        }
        Place::Ordinary => format!("Enlarge its PVC, for example to {larger}."),
    }
}

fn about_memory(memory: &MemoryUse) -> Warning {
    let text = format!(
        "The container uses {} % of its memory limit of {}, at which the kernel kills it. {MORE_MEMORY}",
        memory.percent(),
        rounded(memory.limit)
    );
    Warning { shortage: Shortage::Memory, volume: String::new(), text, remedy: MORE_MEMORY.to_owned() }
}
