//! The protocol between the controller, the webhook and the runner.
//!
//! A pod keeps its runner for months, while the controller is upgraded. So fields and variants are only ever added, unknown fields are ignored,
//! and [`PROTOCOL`] is raised only if an old runner would handle a new request wrongly.
//!
//! On standard input, a message is a frame: its length as four bytes, big endian, then its JSON ([`frame`]). On standard output, an answer is
//! one line of JSON; lines with the output of a run may precede it ([`Streamed`]).

mod agent;
mod collect;
mod stream;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use agent::{AGENDA, AGENT_PORT, Agenda, COLLECT_PATH, Family, METRICS_PATH, MetricKind, Repeated};
pub use collect::{
    Collect, Collected, Facts, FileSystem, MAX_ANSWER, MAX_COMPLAINT, MAX_PROBE_MEMORY, MAX_PROBES, Monitor, Probe, Sample,
    Usage, Working,
};
pub use stream::{OPEN_RECEIPTS, RECEIPT_BYTES, Streamed};

/// The protocol version that this build supports.
pub const PROTOCOL: u32 = 1;

/// Maximum bytes of JSON in a frame. A script has at most 64 KiB, or 384 KiB if every byte is escaped. The names of the peers, in two
/// environment variables, take at most 620 KiB for 1,000 pods of 317 bytes each. 1 MiB is enough for both.
pub const MAX_REQUEST: usize = 1024 * 1024;

/// Maximum bytes of an outcome: two tails of 64 KiB with every byte escaped as six (768 KiB), and less than 64 KiB for the rest.
pub const MAX_OUTCOME: usize = 1024 * 1024;

/// Bytes that are kept of each output stream of a hook: enough for a stack trace, and only 128 KiB of memory per run.
pub const MAX_TAIL: usize = 64 * 1024;

/// Longest timeout of a run, in milliseconds: one day.
pub const MAX_TIMEOUT_MS: u64 = 24 * 60 * 60 * 1000;

/// Longest time from the timeout of a request to its answer, in milliseconds: 5 s to kill all descendants, 1 s to read their output, and 6 s for a
/// slow disk. A client waits for the timeout, this time, and the round trip.
pub const ANSWER_AFTER_MS: u64 = 12_000;

/// Environment variable of the init container that contains [`Installed`], see [`Installed::encode`].
pub const SPEC_VARIABLE: &str = "GUARDIAN_SPEC";

/// Maximum bytes of an encoded [`Installed`]. The kernel starts no program with a string of more than 128 KiB in its environment
/// (`MAX_ARG_STRLEN`, 32 pages), and the string consists of the name, `=`, the value and a zero byte.
pub const MAX_SPEC: usize = 128 * 1024 - SPEC_VARIABLE.len() - 2;

/// Files that `guardian-hook put` can write.
pub const PUT_FILES: [&str; 2] = [MEMBERS, AGENDA];

/// File with the members of the StatefulSet.
pub const MEMBERS: &str = "members.json";

/// The beginning of what `guardian-hook put` prints to standard error if its arguments are invalid.
pub const PUT_TAKES: &str = "put takes";

/// Environment variable with the content for `guardian-hook put`.
pub const PUT_CONTENT: &str = "GUARDIAN_CONTENT";

/// Maximum bytes of this content: with the name, it must stay below the 128 KiB that the kernel allows for one string (`MAX_ARG_STRLEN`).
pub const MAX_PUT: usize = 120 * 1024;

/// What a runner prints to standard error for an unknown command. It exits with status 2 and prints nothing else.
pub const NO_SUCH_COMMAND: &str = "no such command";

/// Variables that only the controller knows, with their values if it has not brought them in time. Every `init` and `preStop` has them.
pub const FACTS: [(&str, &str); 10] = [
    ("GUARDIAN_REASON", "Unknown"),
    ("GUARDIAN_DATA", "unknown"),
    ("GUARDIAN_CLUSTER", "unknown"),
    ("GUARDIAN_REPLICAS", ""),
    ("GUARDIAN_FIRST_ORDINAL", ""),
    ("GUARDIAN_PEERS", ""),
    ("GUARDIAN_READY_PEERS", ""),
    ("GUARDIAN_NEW_PEERS", ""),
    ("GUARDIAN_PRIMARY", ""),
    ("GUARDIAN_OLD_IP", ""),
];

/// The hooks after which a pod belongs to its cluster.
pub const JOINING: [&str; 4] = ["bootstrap", "join", "rejoin", "reinit"];

/// The time for which `guardian-hook init --wait` waits until the controller answers.
pub const FOREVER: &str = "forever";

/// The last argument of `guardian-hook init` in pods that wait for the end of a failover. A runner that does not know [`Facts::is_closed`] refuses it.
pub const GATE: &str = "--gate";

/// The flag of `guardian-hook init` in pods that wait for the controller only if their volume has no data.
pub const IF_EMPTY: &str = "--if-empty";

/// The variable with the exit code by which `init` says that the volume has no data.
pub const EXIT_IF_EMPTY: &str = "GUARDIAN_EXIT_IF_EMPTY";
/// What `init` writes to its log if the hook has ended with that code. A restore takes it as the evidence that it replaces nothing.
pub const FOUND_NO_DATA: &str =
    "the volume has no data, so init asks the controller whether the pod may start. If it keeps waiting, see `guardian status`";

/// The one of a pod's own hooks that runs while `init` waits: it succeeds if the cluster is up.
pub const ALIVE: &str = "position.alive";

/// The beginning of a line in a container's termination message, followed by the name of a hook that the pod has run by itself, and how it failed:
/// `init exited with 1`, or `preStop (ScaleIn) exited with 3`.
pub const FAILED: &str = "guardian-hook: ";

/// What is missing ([`RunResult::NotFound`]) if a command is empty. Policies have no such commands. The controller requests one to get the outcome
/// of a run, and to make sure that it is not started any more if it never was. Older runners behave the same.
pub const EMPTY_COMMAND: &str = "the command is empty";

/// Input of `guardian-hook run`: starts a hook once.
///
/// `guardian-hook hold` takes the same, for a hook that holds something, such as a lock: until the client sends another byte or is gone, but for at
/// most `timeout_ms`. Then the program gets SIGTERM, or `undo` is run. The first line that it prints ([`Streamed`]) says that the program runs, or, with
/// `undo`, that it has succeeded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Request {
    /// [`PROTOCOL`] of the sender.
    pub version: u32,
    /// `metadata.uid` of the intended pod. An exec addresses a pod by name, and another pod of the same name must refuse.
    pub pod_uid: String,
    /// Identifies this attempt ([`valid_run_id`]). The same id never starts a second process: it waits for the first one, or returns its outcome.
    pub run_id: String,
    /// Name of the hook or task, for the record: `rejoin`.
    pub hook: String,
    /// The program to start.
    pub program: Program,
    /// Additional environment variables; they override those of the exec.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Timeout in milliseconds, 1 to [`MAX_TIMEOUT_MS`]. Then the process and all its descendants are killed.
    pub timeout_ms: u64,
    /// Whether to send the output while the hook runs, in lines before the outcome ([`Streamed`]). Only the client that starts the run gets them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stream: bool,
    /// With `stream`: the client understands [`Streamed::Raw`], and closes the connection once it has the outcome. The runner waits for that,
    /// because Kubernetes may discard the output that is still in transit when an exec ends. Older runners ignore this field.
    #[serde(default, skip_serializing_if = "is_false")]
    pub raw: bool,
    /// With `raw`: the program is ended when the client is gone, because nobody else needs its output. Older runners ignore this field.
    #[serde(default, skip_serializing_if = "is_false")]
    pub ends_with_client: bool,
    /// With `raw`: the client answers each [`Streamed::Receipt`], so the runner never sends more than the client can buffer. Older runners
    /// ignore this field.
    #[serde(default, skip_serializing_if = "is_false")]
    pub receipts: bool,
    /// For `guardian-hook hold`: what undoes the program. Without it, the program lasts as long as what it holds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<Program>,
    /// Timeout of `undo` in milliseconds. Without it, `timeout_ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo_timeout_ms: Option<u64>,
}

/// A program, in one of the two forms that policies allow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Program {
    /// An argument vector. The first argument is looked up in `PATH` unless it contains a slash. There is no implicit shell.
    Command(Vec<String>),
    /// A script, which is written to a file and run by its shebang.
    Script {
        /// Its key in the ConfigMap.
        name: String,
        /// Its text; the first line is `#!interpreter`. Many policies have the same one.
        text: Arc<str>,
    },
}

/// Output of `guardian-hook run`: how a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// [`PROTOCOL`] of the runner.
    pub version: u32,
    /// The id from the request; empty if the request could not be read.
    pub run_id: String,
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
    /// Descendants that could not be killed, because they belong to another user or are blocked in the kernel.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub survivors: u32,
}

impl Outcome {
    /// How a run ended that took no time and printed nothing.
    #[must_use]
    pub fn of(run_id: &str, result: RunResult) -> Self {
        let (stdout, stderr) = (Tail::default(), Tail::default());
        Self { version: PROTOCOL, run_id: run_id.into(), result, duration_ms: 0, stdout, stderr, survivors: 0 }
    }
}

/// The end of an output stream.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tail {
    /// The last [`MAX_TAIL`] bytes, with invalid UTF-8 replaced.
    pub text: String,
    /// The number of bytes before those.
    pub dropped: u64,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum RunResult {
    /// It exited by itself.
    Exited {
        /// Its exit status, 0 to 255.
        code: i32,
    },
    /// It was ended by a signal.
    Signaled {
        /// The number of the signal.
        signal: i32,
    },
    /// It was killed at its timeout.
    TimedOut,
    /// The program, or the interpreter of the script, does not exist.
    NotFound {
        /// What is missing.
        what: String,
    },
    /// The program exists but cannot be executed.
    NotExecutable {
        /// The program, with the kernel's error.
        what: String,
    },
    /// No process could be started: no memory, no process IDs, no space for the script.
    NotStarted {
        /// What failed.
        message: String,
    },
    /// An earlier runner started this run and ended without an outcome: it is unknown how far the hook got. If it only held something, its client was
    /// gone.
    Interrupted,
    /// It has held something until its client let it go.
    Released,
    /// The request was refused, and nothing was started.
    Refused {
        /// The reason.
        why: Refusal,
    },
    /// A result that only newer runners know.
    #[serde(other)]
    Unknown,
}

/// Why a request was refused. The runner started nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Refusal {
    /// The request is for another pod of the same name.
    OtherPod {
        /// The UID of the pod that answers.
        uid: String,
    },
    /// The request is incomplete, too large, not valid JSON, or contains an invalid value.
    BadRequest {
        /// What is wrong.
        message: String,
    },
    /// The runner does not support the protocol version of the request.
    UnsupportedVersion {
        /// The version in the request.
        asked: u32,
        /// The newest version that the runner supports.
        supported: u32,
    },
    /// The runner is not installed properly in this pod: its init container has not run.
    NotInstalled {
        /// What could not be read.
        message: String,
    },
    /// The run could not be claimed, so nothing was started.
    Unwritable {
        /// What could not be written.
        message: String,
    },
    /// The runner of this id is still alive after the deadline of this request; ask again.
    StillRunning,
    /// The container has been restarted since the run that the message follows.
    Restarted,
    /// A reason that only newer runners know.
    #[serde(other)]
    Unknown,
}

/// What the init container installs: everything that the pod's own hooks need to run without a controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Installed {
    /// The format of this structure: 1.
    pub format: u32,
    /// `spec.serviceName` of the StatefulSet; empty if it has none.
    pub service: String,
    /// Name of the StatefulSet.
    pub set: String,
    /// The pod's own hooks by name: `init`, `preStop` and [`ALIVE`].
    #[serde(default)]
    pub hooks: BTreeMap<String, InPodHook>,
    /// The user's own preStop, which runs after the guardian's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chained: Option<Chained>,
    /// Whether the user's own preStop runs before the guardian's instead.
    #[serde(default, skip_serializing_if = "is_false")]
    pub own_first: bool,
    /// How long preStop waits for its reason, in milliseconds; 0 if it does not wait.
    #[serde(default)]
    pub reason_wait_ms: u64,
}

/// A hook that the pod runs by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InPodHook {
    /// The program to start.
    pub program: Program,
    /// Timeout in milliseconds, 1 to [`MAX_TIMEOUT_MS`]. Then it is killed.
    pub timeout_ms: u64,
    /// Additional environment variables; they override those of the container.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// What happens if `init` fails. Has no meaning for preStop, which cannot keep a pod from stopping.
    #[serde(default)]
    pub on_failure: OnFailure,
    /// Whether `init` only checks the data. The pod then starts without the check if the image lacks the script's interpreter.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub only_checks: bool,
}

/// What happens to the start of the pod if its hook fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum OnFailure {
    /// The pod starts anyway.
    #[default]
    Continue,
    /// The init container fails, and the kubelet retries it.
    Block,
}

/// The user's own `lifecycle.preStop`, which the guardian's handler replaces in the template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Chained {
    /// `exec.command`.
    Exec(Vec<String>),
    /// `sleep.seconds` (KEP-3960).
    Sleep {
        /// The duration.
        seconds: u64,
    },
}

/// Why an [`Installed`] cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum SpecError {
    /// It exceeds the kernel's limit.
    #[error("the hooks of a pod take {bytes} bytes encoded, at most {MAX_SPEC} fit: shorten the scripts of init and preStop")]
    TooLarge {
        /// Its encoded size.
        bytes: usize,
    },
    /// Not valid base64.
    #[error("{SPEC_VARIABLE} is not base64: {0}")]
    Encoding(base64::DecodeError),
    /// Not the JSON of an [`Installed`].
    #[error("{SPEC_VARIABLE} does not hold the hooks of a pod")]
    Content(#[from] serde_json::Error),
    /// The format of a newer webhook.
    #[error("{SPEC_VARIABLE} has format {0}, this runner reads format 1")]
    Format(u32),
}

impl Installed {
    /// Encodes this as the value of [`SPEC_VARIABLE`]: in base64, because the kubelet expands `$$` and `$(NAME)` in
    /// values.
    ///
    /// # Errors
    /// If it is longer than [`MAX_SPEC`].
    pub fn encode(&self) -> Result<String, SpecError> {
        let text = STANDARD.encode(serde_json::to_vec(self)?);
        if text.len() > MAX_SPEC {
            return Err(SpecError::TooLarge { bytes: text.len() });
        }
        Ok(text)
    }

    /// Decodes the value of [`SPEC_VARIABLE`].
    ///
    /// # Errors
    /// If it is not base64 of valid JSON in format 1.
    pub fn decode(value: &[u8]) -> Result<Self, SpecError> {
        let json = STANDARD.decode(value).map_err(SpecError::Encoding)?;
        let installed: Self = serde_json::from_slice(&json)?;
        match installed.format {
            1 => Ok(installed),
            other => Err(SpecError::Format(other)),
        }
    }
}

/// Encodes a message for standard input: its length in four bytes, then its JSON.
///
/// # Errors
/// If it is longer than [`MAX_REQUEST`].
pub fn frame(message: &impl Serialize) -> Result<Vec<u8>, FrameError> {
    let json = serde_json::to_vec(message)?;
    if json.len() > MAX_REQUEST {
        return Err(FrameError::TooLarge { bytes: json.len() });
    }
    let length = u32::try_from(json.len()).map_err(|_| FrameError::TooLarge { bytes: json.len() })?;
    let mut bytes = Vec::with_capacity(4 + json.len());
    bytes.extend_from_slice(&length.to_be_bytes());
    bytes.extend_from_slice(&json);
    Ok(bytes)
}

/// Why a message cannot be framed.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// It exceeds [`MAX_REQUEST`].
    #[error("a request of {bytes} bytes is over the limit of {MAX_REQUEST}")]
    TooLarge {
        /// The size of the JSON.
        bytes: usize,
    },
    /// The message cannot be serialised.
    #[error("the message cannot be written as JSON")]
    Json(#[from] serde_json::Error),
}

/// The fields that messages have in every version.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Address {
    version: u32,
    pod_uid: String,
}

/// Maximum bytes of a parse error that are returned.
const MAX_FAULT: usize = 300;

/// Parses a message, after checking that its version is supported and that it is for the pod with this UID.
///
/// # Errors
/// The refusal to answer with.
pub fn read<T: DeserializeOwned>(json: &[u8], pod_uid: impl FnOnce() -> Result<String, Refusal>) -> Result<T, Refusal> {
    let address: Address = parse(json)?;
    if address.version == 0 || address.version > PROTOCOL {
        return Err(Refusal::UnsupportedVersion { asked: address.version, supported: PROTOCOL });
    }
    let uid = pod_uid()?;
    if address.pod_uid != uid {
        return Err(Refusal::OtherPod { uid });
    }
    parse(json)
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, Refusal> {
    serde_json::from_slice(json).map_err(|e| {
        let fault: String = e.to_string().chars().take(MAX_FAULT).collect();
        Refusal::BadRequest { message: format!("not a request: {fault}") }
    })
}

impl Request {
    /// The first invalid value in the request, if there is one.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        if !valid_run_id(&self.run_id) {
            return Some("runId must be 1 to 100 of A-Z a-z 0-9 . _ - with no dot in front".into());
        }
        impossible(self.timeout_ms, &self.env)
    }
}

fn impossible(timeout_ms: u64, env: &BTreeMap<String, String>) -> Option<String> {
    if timeout_ms == 0 || timeout_ms > MAX_TIMEOUT_MS {
        return Some(format!("timeoutMs must be 1 to {MAX_TIMEOUT_MS}"));
    }
    let bad = |name: &&String| name.is_empty() || name.contains(['=', '\0']);
    env.keys().find(bad).map(|name| format!("{name:?} cannot name a variable"))
}

/// Parses a duration as policies write it, `^([0-9]+(ms|s|m|h))+$`, in milliseconds. Too large values saturate.
#[must_use]
pub fn duration_ms(text: &str) -> Option<u64> {
    let mut rest = text;
    let mut all = 0_u64;
    while !rest.is_empty() {
        let (digits, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).filter(|digits| *digits > 0)?);
        let units = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000)];
        let (unit, after) = units.into_iter().find_map(|(unit, ms)| Some((ms, after.strip_prefix(unit)?)))?;
        // Too many digits: longer than any limit.
        all = all.saturating_add(digits.parse().unwrap_or(u64::MAX).saturating_mul(unit));
        rest = after;
    }
    (!text.is_empty()).then_some(all)
}

/// Whether this is a valid run id: 1 to 100 of `A-Z a-z 0-9 . _ -`, not starting with a dot. Every file system accepts it as a file name.
#[must_use]
pub fn valid_run_id(id: &str) -> bool {
    let word = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-');
    (1..=100).contains(&id.len()) && !id.starts_with('.') && id.bytes().all(word)
}

/// Whether this is a valid reason for a start or a stop: 1 to 64 letters and digits.
#[must_use]
pub fn valid_reason(reason: &str) -> bool {
    (1..=64).contains(&reason.len()) && reason.bytes().all(|b| b.is_ascii_alphanumeric())
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_zero(n: &u32) -> bool {
    *n == 0
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_false(flag: &bool) -> bool {
    !*flag
}
