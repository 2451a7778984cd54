//! Hooks and tasks: which command runs, where, and under which conditions.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::protocol::{self, FACTS, InPodHook, Program};
use schemars::JsonSchema;
use serde::Deserialize;

/// A command of the user, and how it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hook {
    /// The program: an argument vector, or a script with its text.
    pub program: Program,
    /// The pods in which it runs; `None` for the one that the event is about.
    pub target: Option<Target>,
    /// The container in which it runs; `None` for the policy's.
    pub container: Option<String>,
    /// The state that the pod must be in.
    pub when: When,
    /// The time after which it is killed, with everything that it started.
    pub timeout: Duration,
    /// Attempts after the first.
    pub retries: u32,
    /// Pause before the second attempt; doubles with each further attempt.
    pub backoff: Duration,
    /// Whether an attempt with an unknown outcome may be repeated.
    pub idempotent: bool,
    /// What happens if it fails.
    pub on_failure: OnFailure,
    /// For the hooks that join: whether it may run in several pods at the same time.
    pub parallel: bool,
    /// For `rejoin`: whether it also runs at the starts that `join` would handle, if the policy had that hook.
    pub first_start: bool,
    /// For `init`: whether it only checks the data, so that the pod starts if it times out or cannot be run.
    pub only_checks: bool,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// For `init` and `preStop`: how long it waits for what only the controller knows; `Duration::MAX`: until the controller answers, `None`: the default.
    pub wait: Option<Duration>,
    /// For `position`: runs while the pod waits; success means that the cluster is up.
    pub alive: Option<Probe>,
    /// For `freeze`: `Some` if the process holds the freeze while it runs; `None` if the hook `thaw` ends it. Its timeout is the longest freeze; after that, a
    /// timer in the pod ends it.
    pub hold: Option<FreezeHold>,
    /// For `failover`: when, and at what price.
    pub terms: Option<Box<FailoverTerms>>,
}

/// When a pod takes over from a lost primary, and at what price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailoverTerms {
    /// How long the primary may be silent.
    pub after: Duration,
    /// The same while its container runs again. If it is shorter, also while that does not run.
    pub recovery: Duration,
    /// So many replicas have each write that is acknowledged.
    pub acks: usize,
    /// What may be lost.
    pub loss: Loss,
}

/// What a failover may lose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum Loss {
    // No acknowledged write: every pod that may have one has to answer.
    #[default]
    None,
    // What had reached no replica, with asynchronous replication: every replica has to answer.
    Unreplicated,
    // What had not reached the pods that answer. The primary is stopped or fenced first.
    Lag,
    // The same, and what a primary that cannot be stopped still accepts.
    Unbounded,
}

impl Loss {
    /// Whether a failover has to hear from every replica that may be the only one with a write.
    #[must_use]
    pub const fn needs_every_replica(self) -> bool {
        matches!(self, Self::None | Self::Unreplicated)
    }
}

/// A freeze that lasts as long as its process runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreezeHold {
    /// Line of its output that means that the freeze is in effect; `None` if it is as soon as the process runs.
    pub ready: Option<String>,
}

/// A command that is run regularly and changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The program.
    pub program: Program,
    /// The container in which it runs; `None` for the policy's.
    pub container: Option<String>,
    /// The time after which it is killed.
    pub timeout: Duration,
}

/// A command that runs on demand, by a rule or on a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// The command.
    pub hook: Hook,
    /// When it runs by itself.
    pub schedule: Option<Schedule>,
    /// Whether the volumes of its pods are snapshotted instead: the command is empty.
    pub snapshot: bool,
    /// How many of its snapshots are kept; `None` for all.
    pub keep: Option<usize>,
}

/// The schedule of a task. Both texts are valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// Cron expression: minute, hour, day of month, month, day of week.
    pub cron: String,
    /// IANA time zone.
    pub time_zone: String,
    /// A task that could not start within this time is skipped.
    pub starting_deadline: Option<Duration>,
}

/// The pods in which a hook or task runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The pod that the event is about.
    Itself,
    /// Any one pod.
    Any,
    /// All pods.
    All,
    /// The pod with this ordinal.
    Ordinal(u32),
    /// The pods with this role, as the policy's `role` command prints it.
    Role(String),
}

/// The state that a pod must be in before a hook runs in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum When {
    // Its container is running.
    #[default]
    Running,
    // It is ready.
    Ready,
}

/// What happens if a hook fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum OnFailure {
    // The failure is recorded, nothing else happens.
    #[default]
    Continue,
    // For `init`: the pod does not start.
    Block,
    // The pod is evicted, so that the StatefulSet recreates it.
    Recreate,
    // For `rejoin`: the hook `reinit` follows.
    Reinit,
}

impl Target {
    /// The role of the pods, if it selects them by that.
    #[must_use]
    pub fn role(&self) -> Option<&str> {
        if let Self::Role(role) = self { Some(role) } else { None }
    }
}

impl Hook {
    /// The role of the pods in which it runs, if its target is one.
    #[must_use]
    pub fn role(&self) -> Option<&str> {
        self.target.as_ref()?.role()
    }

    /// Whether its text contains one of these words.
    #[must_use]
    pub fn mentions(&self, words: &[&str]) -> bool {
        self.has(|text| words.iter().any(|word| text.contains(word)))
    }

    fn has(&self, is_there: impl Fn(&str) -> bool) -> bool {
        match &self.program {
            Program::Command(argv) => argv.iter().any(|argument| is_there(argument)),
            Program::Script { text, .. } => is_there(text),
        }
    }

    /// How long it waits for what only the controller knows. By default, a command that does not mention that does not need it.
    pub(super) fn wait(&self, default: Duration) -> Duration {
        // Part of each review of a StatefulSet, so the text is searched only once.
        let is_fact = |rest: &str| FACTS.iter().any(|(name, _)| rest.starts_with(name));
        let asks = |text: &str| text.match_indices("GUARDIAN_").any(|(at, _)| text.get(at..).is_some_and(is_fact));
        let default = || self.has(asks).then_some(default);
        self.wait.or_else(default).unwrap_or_default()
    }

    /// What the pod keeps of `position`: the command that says whether the cluster is up.
    pub fn alive_in_pod(&self) -> Option<InPodHook> {
        let Probe { program, timeout, .. } = self.alive.as_ref()?;
        Some(InPodHook {
            program: program.clone(),
            timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX),
            env: self.env.clone(),
            on_failure: protocol::OnFailure::Continue,
            only_checks: false,
        })
    }

    /// The form in which the runner keeps it in the pod.
    pub fn in_pod(&self) -> InPodHook {
        InPodHook {
            program: self.program.clone(),
            timeout_ms: u64::try_from(self.timeout.as_millis()).unwrap_or(u64::MAX),
            env: self.env.clone(),
            on_failure: match self.on_failure {
                OnFailure::Block => protocol::OnFailure::Block,
                OnFailure::Continue | OnFailure::Recreate | OnFailure::Reinit => protocol::OnFailure::Continue,
            },
            only_checks: self.only_checks,
        }
    }
}
