//! How much of their volumes and their memory the pods use, and what is running out.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;
use super::inspection::Reported;

/// The last measurements. They stay while a pod does not answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Capacity {
    /// What each pod uses, by its ordinal.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub pods: BTreeMap<u32, PodUse>,
    /// What is running out, the most urgent first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Reported>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// What the policy's container uses in one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodUse {
    /// Its PVCs, by the names of their volumes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub volumes: BTreeMap<String, VolumeUse>,
    /// Its memory, if it has a limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<MemoryUse>,
    /// When the kernel last killed one of its processes for lack of memory, and the container kept running.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub process_killed: Option<Timestamp>,
    /// What the policy's command `reserve` has printed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Reserve>,
    /// Its node, if one of its volumes is a folder on that node's own disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

/// The file system of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct VolumeUse {
    /// The bytes that are used.
    pub used: u64,
    /// The bytes that users other than root can use in total.
    pub size: u64,
    /// The percentage of the inodes that are used.
    pub inodes: u64,
    /// When its present growth will have filled it. A node's own disk counts as full when the kubelet evicts pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub full_at: Option<Timestamp>,
    /// Whether that is soon, and the growth has lasted long enough to be believed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fills_soon: bool,
    /// What kind of storage it is.
    #[serde(skip_serializing_if = "Place::is_ordinary")]
    pub place: Place,
}

/// The kind of storage decides when a volume is reported, and what helps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Place {
    /// It has a file system of its own, and its StorageClass cannot expand it.
    FixedSize,
    /// It is a folder in a larger file system, such as an NFS share.
    SharedDisk,
    /// It is a folder on the disk whose free space the kubelet watches.
    NodeDisk,
    /// Nothing is known that keeps its PVC from growing.
    #[default]
    #[serde(other)]
    Ordinary,
}

impl Place {
    fn is_ordinary(&self) -> bool {
        *self == Self::Ordinary
    }
}

/// The memory of a container.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct MemoryUse {
    /// The bytes that the kernel cannot reclaim, without short peaks.
    pub used: u64,
    /// Its limit in bytes.
    pub limit: u64,
    /// The bytes to which the server restricts itself, as `inspect` has printed them. 0 means that it grows without a limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_limit: Option<u64>,
}

/// Disk space that a pod holds back until its volume is full.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Reserve {
    /// Its state.
    pub state: ReserveState,
    /// Its size, why there is none, or what the owner can do.
    pub text: String,
    /// The pod that has reported it.
    pub pod_uid: String,
}

/// The state of a reserve.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReserveState {
    /// It holds its space.
    Held,
    /// The volume was full, and the database lives on the reserve.
    Released,
    /// There is none.
    #[default]
    #[serde(other)]
    None,
}

impl Capacity {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether a pod holds a reserve, or has released one.
    #[must_use]
    pub fn has_reserve(&self) -> bool {
        self.pods.values().filter_map(|pod| pod.reserve.as_ref()).any(|reserve| reserve.state != ReserveState::None)
    }
}

impl VolumeUse {
    /// The percentage of the bytes that are used.
    #[must_use]
    pub fn percent(&self) -> u64 {
        guardian_objects::quantity::percent(self.used, self.size)
    }

    /// The bytes that are left.
    #[must_use]
    pub const fn free(&self) -> u64 {
        self.size.saturating_sub(self.used)
    }

    /// Whether it has no inode left, or too little space for another file of a database's log.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.free() < (self.size / 20).min(16 << 20) || self.inodes >= 100
    }
}

impl MemoryUse {
    /// The percentage of the limit that is used.
    #[must_use]
    pub fn percent(&self) -> u64 {
        guardian_objects::quantity::percent(self.used, self.limit)
    }
}

impl Reserve {
    /// The most characters of the text that are kept.
    const LONGEST: usize = 800;

    /// Reads the last line of the command's output, which is `held: TEXT`, `released: TEXT` or `none: TEXT`.
    #[must_use]
    pub fn parse(output: &str, pod_uid: &str) -> Option<Self> {
        let (word, text) = output.trim().lines().last()?.split_once(':')?;
        let state = match word {
            "held" => ReserveState::Held,
            "released" => ReserveState::Released,
            "none" => ReserveState::None,
            _ => return None,
        };
        let text = text.trim().chars().filter(|letter| !letter.is_control()).take(Self::LONGEST).collect();
        Some(Self { state, text, pod_uid: pod_uid.to_owned() })
    }
}
