//! Probes that are run in a pod, and their answers.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{MAX_TAIL, MAX_TIMEOUT_MS, PROTOCOL, Program, Refusal, Request, RunResult, Tail, impossible, is_false, valid_reason};

/// Input of `guardian-hook collect`: probes, which change nothing. They run one after the other, and nothing is recorded.
///
/// The client keeps standard input open until it has all answers. If it closes standard input or stops reading standard output, the runner ends
/// with everything that it has started. With `wait_ms`, the client can send another request after the last answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Collect {
    /// [`PROTOCOL`] of the sender.
    pub version: u32,
    /// `metadata.uid` of the intended pod.
    pub pod_uid: String,
    /// The probes in their order; at most [`MAX_PROBES`]. Without `stop`, `start` and `run`, at least one.
    pub probes: Vec<Probe>,
    /// How long to wait for another request after the last answer, in milliseconds; 0 to end at once. At most [`MAX_TIMEOUT_MS`].
    #[serde(default, skip_serializing_if = "is_no_time")]
    pub wait_ms: u64,
    /// Mount path of the container's data volume, if it has one; [`Usage`] then includes how full it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<String>,
    /// Mount paths, each of which is answered with a [`FileSystem`]. Earlier runners ignore them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<String>,
    /// Why the pod is being stopped, and more, for its preStop. Stored before the probes run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop: Option<Facts>,
    /// The same for the `init` of a pod that starts, if this runs in its container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Facts>,
    /// A hook to start instead, as by `guardian-hook run`, of which this becomes the runner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<Box<Request>>,
    /// A process that stays between the requests and is asked before a probe is started. Earlier runners ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub monitor: Option<Monitor>,
}

/// A program that answers probes more cheaply than their own programs, because it keeps its session with the database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Monitor {
    /// The program to start.
    pub program: Program,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// The names of the probes about which it is asked.
    pub checks: Vec<String>,
}

/// What only the controller knows, for a hook that the pod runs by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Facts {
    /// The reason, such as `ScaleIn`: 1 to 64 letters and digits.
    pub reason: String,
    /// The other variables of [`FACTS`](super::FACTS).
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Whether the StatefulSet or its namespace is on hold: then the hook is skipped and the user's own preStop runs at once.
    #[serde(default, skip_serializing_if = "is_false")]
    pub on_hold: bool,
    /// Id of the run that this follows. If the container has been restarted since, it is refused: what was true then may not be any more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// Whether the pod must not start before it is told again, however long that takes.
    #[serde(default, skip_serializing_if = "is_false")]
    pub is_closed: bool,
}

/// A probe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Probe {
    /// Identifies its answer: `role`.
    pub name: String,
    /// The program to start.
    pub program: Program,
    /// Additional environment variables; they override those of the exec.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Timeout in milliseconds, 1 to [`MAX_TIMEOUT_MS`]. Then the process and all its descendants are killed.
    pub timeout_ms: u64,
    /// How many of the last bytes of standard output are returned: at most [`MAX_TAIL`], [`MAX_ANSWER`] by default.
    #[serde(default = "max_answer")]
    pub max_output: usize,
}

/// Default for the returned part of a probe's standard output. A role with its version takes at most 84 bytes.
pub const MAX_ANSWER: usize = 4 * 1024;

/// Maximum bytes of a probe's standard error that are returned.
pub const MAX_COMPLAINT: usize = 1024;

/// Maximum number of probes of a request. Each answer is a line of at most 391 KiB (64 KiB of output with each byte escaped, and the rest).
pub const MAX_PROBES: usize = 64;

/// Maximum memory that a probe's process may allocate, in bytes (`RLIMIT_DATA`). It counts towards the application's own cgroup, and if that is
/// full, the kernel may kill all processes in it (`memory.oom.group`). So a probe that grows must fail before that, and alone.
pub const MAX_PROBE_MEMORY: u64 = 256 * 1024 * 1024;

/// A line of output of `guardian-hook collect`: one for each probe, then the resource usage. A refusal is the only line. An agent serves such lines
/// too: first itself, then the last answer for each probe, or that there is none yet. It does not report its usage, which would be its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum Collected {
    /// The answer of a probe.
    Probe(Sample),
    /// How full one of the requested volumes is.
    Volume(FileSystem),
    /// What the container uses; the last line.
    Usage(Usage),
    /// Nothing was run.
    Refused {
        /// The reason.
        why: Refusal,
    },
    /// The agent that answers.
    Agent(Working),
    /// The agent has no answer of this probe yet.
    Waits {
        /// Name of the probe.
        name: String,
        /// How long the probe has been in the agenda, in milliseconds.
        #[serde(rename = "ageMs")]
        age_ms: u64,
    },
    /// A line that only newer runners print.
    #[serde(other)]
    Unknown,
}

/// Identifies an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Working {
    /// `metadata.uid` of its pod.
    pub pod_uid: String,
    /// Revision of its agenda; empty if it has none.
    pub revision: String,
}

/// The answer of a probe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    /// Name of the probe.
    pub name: String,
    /// How it ended.
    pub result: RunResult,
    /// Time from the start of the process to its end, in milliseconds.
    pub duration_ms: u64,
    /// Standard output.
    #[serde(default)]
    pub stdout: Tail,
    /// Standard error.
    #[serde(default)]
    pub stderr: Tail,
    /// How long ago the process ended, in milliseconds, if the answer was kept; absent if it ended just now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
}

/// The file system of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FileSystem {
    /// Where it is mounted.
    pub path: String,
    /// The bytes that are used.
    pub bytes: u64,
    /// The bytes that are used, or available to users other than root.
    pub limit_bytes: u64,
    /// The inodes that are used.
    pub inodes: u64,
    /// All inodes, or 0 if their number has no limit.
    pub limit_inodes: u64,
}

/// What a container uses, according to its cgroup. Values that the cgroup lacks are absent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    /// Memory in bytes, including page cache.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<u64>,
    /// Bytes of page cache that the kernel reclaims first (`inactive_file`). Memory without these is what the kubelet calls the working set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reclaimable_bytes: Option<u64>,
    /// The memory limit in bytes; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_limit_bytes: Option<u64>,
    /// The bytes that the container can still take before the kernel kills it. Earlier runners do not report them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_free_bytes: Option<u64>,
    /// How many of its processes the kernel has killed for lack of memory. Earlier runners do not report that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oom_kills: Option<u64>,
    /// CPU time since the container was created, in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_usage_us: Option<u64>,
    /// The CPU limit in thousandths of a core; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_limit_millis: Option<u64>,
    /// How long its processes were throttled by that limit since the container was created, in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttled_us: Option<u64>,
    /// Used bytes in the file system of its data volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<u64>,
    /// Bytes that can be used there: what is used, and what is available to users other than root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_limit_bytes: Option<u64>,
}

impl Collect {
    /// These probes for the pod with this UID, and nothing else.
    #[must_use]
    pub fn new(pod_uid: String, probes: Vec<Probe>) -> Self {
        Self {
            version: PROTOCOL,
            pod_uid,
            probes,
            wait_ms: 0,
            disk: None,
            volumes: Vec::new(),
            stop: None,
            start: None,
            run: None,
            monitor: None,
        }
    }

    /// The first invalid value in the request, if there is one.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        if let Some(run) = &self.run {
            return run.fault();
        }
        if self.wait_ms > MAX_TIMEOUT_MS {
            return Some(format!("waitMs must be 0 to {MAX_TIMEOUT_MS}"));
        }
        let mut facts = self.stop.iter().chain(&self.start).peekable();
        let brings_none = facts.peek().is_none();
        if facts.any(|facts| !valid_reason(&facts.reason)) {
            return Some("reason must be 1 to 64 letters and digits".into());
        }
        if self.probes.len() > MAX_PROBES || self.probes.is_empty() && brings_none {
            return Some(format!("probes must be 1 to {MAX_PROBES}"));
        }
        let of_probe = |probe: &Probe| {
            let over = format!("maxOutput must be 1 to {MAX_TAIL}");
            let output = (probe.max_output == 0 || probe.max_output > MAX_TAIL).then_some(over);
            output.or_else(|| impossible(probe.timeout_ms, &probe.env)).map(|fault| format!("probe {:?}: {fault}", probe.name))
        };
        self.probes.iter().find_map(of_probe)
    }
}

const fn max_answer() -> usize {
    MAX_ANSWER
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_no_time(ms: &u64) -> bool {
    *ms == 0
}
