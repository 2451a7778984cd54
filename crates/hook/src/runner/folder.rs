//! The directory `/guardian` of a pod, and its files.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::environment::{self, Environment};
use super::files::{FileError, read_whole};
use crate::protocol::{InPodHook, Installed, MAX_SPEC, Program};

/// Maximum bytes of `pod.json`: six names of at most 253 bytes.
const MAX_POD: usize = 4096;

/// Files and directories in `/guardian`.
pub(super) const RUNNER: &str = "guardian-hook";
pub(super) const POD: &str = "pod.json";
pub(super) const HOOKS: &str = "hooks.json";
pub(super) const START: &str = "start.json";
pub(super) const STOP: &str = "stop.json";
/// A file of its own, so that a message that comes late does not replace the one that lets the pod start.
pub(super) const CLOSED: &str = "closed.json";
pub(super) const SCRIPTS: &str = "scripts";
pub(super) const SHELL: &str = "shell";
pub(super) const RUNS: &str = "run";

/// The directory.
pub(super) struct RunnerFolder {
    path: String,
    /// `/proc`, or what replaces it in tests.
    proc: String,
}

/// `pod.json`: the identity of the pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Pod {
    pub(super) uid: String,
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) set: String,
    pub(super) ordinal: u32,
    pub(super) service: String,
}

/// Why the installation cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum HomeError {
    #[error("{0}, which guardian-init writes")]
    Unreadable(FileError),
    #[error("{path} does not hold what guardian-init writes: {fault}")]
    Malformed { path: String, fault: String },
}

impl RunnerFolder {
    /// `GUARDIAN_DIR`, or `/guardian`.
    pub(super) fn of(env: &Environment) -> Self {
        let path = |variable, usual| environment::path(env, variable, usual);
        Self { path: path(b"GUARDIAN_DIR", "/guardian"), proc: path(b"GUARDIAN_PROC", "/proc") }
    }

    pub(super) fn proc(&self) -> &str {
        &self.proc
    }

    pub(super) fn directory(&self) -> &str {
        &self.path
    }

    /// One of the constants above, or a file that `put` writes.
    pub(super) fn file(&self, name: &str) -> String {
        format!("{}/{name}", self.path)
    }

    pub(super) fn script(&self, name: &str) -> String {
        format!("{}/{SCRIPTS}/{name}", self.path)
    }

    pub(super) fn claim(&self, run_id: &str) -> String {
        format!("{}/{RUNS}/{run_id}.claim", self.path)
    }

    pub(super) fn run_script(&self, run_id: &str) -> String {
        format!("{}/{RUNS}/{run_id}.script", self.path)
    }

    /// What undoes the run. It is written before the run starts, because there may be no room for it later.
    pub(super) fn undo_script(&self, run_id: &str) -> String {
        format!("{}/{RUNS}/{run_id}.undo", self.path)
    }

    pub(super) fn outcome(&self, run_id: &str) -> String {
        format!("{}/{RUNS}/{run_id}.json", self.path)
    }

    pub(super) fn pod(&self) -> Result<Pod, HomeError> {
        read_json(&self.file(POD), MAX_POD)
    }

    pub(super) fn hooks(&self) -> Result<Installed, HomeError> {
        read_json(&self.file(HOOKS), MAX_SPEC)
    }

    /// The argument vector of an installed hook.
    pub(super) fn argv(&self, hook: &InPodHook) -> Vec<String> {
        match &hook.program {
            Program::Command(argv) => argv.clone(),
            Program::Script { name, .. } => [self.script(name)].into(),
        }
    }
}

impl Pod {
    /// The labels of each of its metrics.
    pub(super) fn labels(&self) -> [(&str, &str); 3] {
        [("namespace", &self.namespace), ("set", &self.set), ("pod", &self.name)]
    }

    /// The environment of a hook: `own`, overridden by the hook's own variables, and those by the ones that every hook gets.
    pub(super) fn environment(&self, own: &Environment, hook: &str, of_hook: &InPodHook) -> Environment {
        let mut env = own.clone();
        environment::set(&mut env, &of_hook.env);
        let ordinal = self.ordinal.to_string();
        let told = [
            ("GUARDIAN_HOOK", hook),
            ("GUARDIAN_NAMESPACE", &self.namespace),
            ("GUARDIAN_SET", &self.set),
            ("GUARDIAN_POD", &self.name),
            ("GUARDIAN_ORDINAL", &ordinal),
            ("GUARDIAN_SERVICE", &self.service),
        ];
        env.extend(told.map(|(name, value)| (name.as_bytes().to_vec(), value.as_bytes().to_vec())));
        env
    }
}

fn read_json<T: DeserializeOwned>(path: &str, max: usize) -> Result<T, HomeError> {
    let bytes = read_whole(path, max).map_err(HomeError::Unreadable)?;
    serde_json::from_slice(&bytes).map_err(|e| HomeError::Malformed { path: path.into(), fault: e.to_string() })
}
