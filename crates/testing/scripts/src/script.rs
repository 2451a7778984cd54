//! The description of a script and of the pod in which it runs.

use std::collections::{BTreeMap, BTreeSet};

use crate::policy;

/// A script and its pod. By default, that is the ready member with ordinal 1 of three, in the namespace `shop`.
#[derive(Clone, Default)]
#[must_use]
pub struct Script {
    pub(crate) text: String,
    pub(crate) hook: String,
    set: String,
    service: String,
    ordinal: u32,
    variables: BTreeMap<String, String>,
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) folders: BTreeSet<String>,
    pub(crate) stubs: BTreeMap<String, String>,
    pub(crate) tools: BTreeSet<String>,
    pub(crate) applets: BTreeSet<String>,
    pub(crate) servers: BTreeMap<String, Vec<Vec<u8>>>,
    pub(crate) least_sleep: u32,
}

impl Script {
    /// Loads a script of a policy, to run it as the given hook. `NAME` is the present text, and `NAME@N` a released one.
    pub fn of(policy: &str, script: &str, hook: &str) -> Self {
        let text = policy::scripts(policy).remove(script).unwrap_or_else(|| panic!("{policy} has no script {script}"));
        let name = policy.split('@').next().unwrap_or(policy);
        Self { hook: hook.to_owned(), ..Self::from_text(&text).set(name, name) }
    }

    /// Takes a script that is in no policy.
    pub fn from_text(text: &str) -> Self {
        Self { text: text.to_owned(), ordinal: 1, ..Self::default() }.folder("/tmp")
    }

    /// Names the StatefulSet and its headless Service. By default, both have the name of the policy.
    pub fn set(self, set: &str, service: &str) -> Self {
        Self { set: set.to_owned(), service: service.to_owned(), ..self }
    }

    /// Chooses the pod in which the script runs.
    pub fn ordinal(self, ordinal: u32) -> Self {
        Self { ordinal, ..self }
    }

    /// Sets `GUARDIAN_DATA` and `GUARDIAN_CLUSTER` from a pair such as `new/exists`.
    pub fn volume(self, state: &str) -> Self {
        let (data, cluster) = state.split_once('/').expect("a pair such as new/exists");
        self.env("GUARDIAN_DATA", data).env("GUARDIAN_CLUSTER", cluster)
    }

    /// Sets a variable.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.variables.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Sets a variable such as `GUARDIAN_NEW_PEERS` to the DNS names of the pods with these ordinals.
    pub fn pods(self, name: &str, ordinals: &[u32]) -> Self {
        let names = self.dns_names(ordinals.iter().copied());
        self.env(name, &names)
    }

    /// Creates a file with one or more lines, and its folders.
    pub fn file(mut self, path: &str, text: &str) -> Self {
        self.files.insert(path.to_owned(), text.to_owned());
        self
    }

    /// Creates a folder, such as the mount point of a volume.
    pub fn folder(mut self, path: &str) -> Self {
        self.folders.insert(path.to_owned());
        self
    }

    /// Adds or replaces a program. Its calls are recorded, and `body` runs in dash with the functions of `stubs/functions.sh`.
    pub fn stub(mut self, name: &str, body: &str) -> Self {
        self.stubs.insert(name.to_owned(), body.to_owned());
        self
    }

    /// Puts a further program of this machine on `PATH`, such as an interpreter that a stub needs.
    pub fn tool(mut self, name: &str) -> Self {
        self.tools.insert(name.to_owned());
        self
    }

    /// Takes a tool from BusyBox under every shell, for an image that mixes bash with applets.
    pub fn applet(mut self, name: &str) -> Self {
        self.applets.insert(name.to_owned());
        self
    }

    /// Has `/dev/tcp/HOST/PORT` reach a listener. Each connection gets the next answer, and the last answer is repeated.
    pub fn server(mut self, host: &str, port: u16, answers: &[impl AsRef<[u8]>]) -> Self {
        self.servers.insert(format!("{host}/{port}"), answers.iter().map(|answer| answer.as_ref().to_vec()).collect());
        self
    }

    /// Has each `sleep` advance the clock by at least this much, so that a script reaches its deadline in a few rounds.
    pub fn each_sleep_takes(self, seconds: u32) -> Self {
        Self { least_sleep: seconds, ..self }
    }

    fn dns_names(&self, ordinals: impl Iterator<Item = u32>) -> String {
        ordinals.map(|ordinal| format!("{}-{ordinal}.{}.shop.svc", self.set, self.service)).collect::<Vec<_>>().join(" ")
    }

    /// Returns the variables that the guardian gives this hook, and over them those of the test.
    pub(crate) fn environment(&self) -> BTreeMap<String, String> {
        let (pod, ordinal) = (format!("{}-{}", self.set, self.ordinal), self.ordinal.to_string());
        let peers = self.dns_names((0..3).filter(|other| *other != self.ordinal));
        let mut given: Vec<(&str, &str)> = vec![("HOOK", &self.hook), ("NAMESPACE", "shop"), ("SET", &self.set), ("POD", &pod)];
        given.extend([("ORDINAL", ordinal.as_str()), ("SERVICE", &self.service)]);
        if self.hook != "role" && !self.hook.starts_with("metrics.") {
            given.extend([("REASON", "Unknown"), ("DATA", "member"), ("CLUSTER", "exists"), ("REPLICAS", "3"), ("PRIMARY", "")]);
            given.extend([("PEERS", peers.as_str()), ("READY_PEERS", &peers), ("NEW_PEERS", ""), ("OLD_IP", "")]);
            if self.hook != "init" && self.hook != "preStop" {
                given.extend([("ABOUT", pod.as_str()), ("NODE", "node"), ("NEW_IP", ""), ("ROLE", "")]);
                given.extend([("RUN_ID", "1"), ("ATTEMPT", "1"), ("OUTDATED", "0")]);
            }
        }
        let given = given.into_iter().map(|(name, value)| (format!("GUARDIAN_{name}"), value.to_owned()));
        given.chain(self.variables.clone()).collect()
    }
}
