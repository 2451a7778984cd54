//! A StatefulSet with the policy whose tasks run in it. They run without the runner, so the pods need not be guarded.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_core::backup::inventory::{Inventory, PROPERTIES_VARIABLE};
use guardian_core::backup::loading::{DATABASE_VARIABLE, REPLACE_VARIABLE};
use guardian_core::backup::{INVENTORY, LOAD};
use guardian_core::kubernetes::{list, name_of};
use guardian_core::migration;
use guardian_core::policy::{Hook, Policy, Program};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::ops::exec::{Direct, ExecError};
use crate::ops::failure::Failure;
use crate::ops::set::Set;

/// How long a short question to a pod may take, including the connection.
const QUESTION: Duration = Duration::from_mins(1);
/// How long `du` may take.
const MEASUREMENT: Duration = Duration::from_mins(10);

pub(super) struct Database {
    pub(super) set: Set,
    pub(super) policy: Policy,
}

/// A task of the policy, ready to run in one pod.
pub(super) struct Task<'d> {
    database: &'d Database,
    name: &'static str,
    hook: Hook,
    pod: &'d str,
}

/// The container of the server.
pub(super) fn container<'a>(set: &'a Value, policy: &'a Policy) -> &'a str {
    let first = list(set, "/spec/template/spec/containers").first().map(name_of).unwrap_or_default();
    policy.container.as_deref().unwrap_or(first)
}

/// The newest version of a task, or an error if the policy has none.
pub(super) fn require_task(policy: &Policy, name: &str) -> Result<Hook, Failure> {
    let missing = || format!("policy {} has no task `{name}`: docs/backups.md says how to add one", policy.name).into();
    policy.newest_task(name).ok_or_else(missing)
}

impl Database {
    pub(super) fn container(&self) -> &str {
        container(&self.set.object, &self.policy)
    }

    /// The first pod that says that it is a primary. The error is a clause with the answers of the others.
    pub(super) async fn primary(&self) -> Result<String, String> {
        let mut answers = Vec::new();
        for pod in self.set.pod_names() {
            let Some(role) = &self.policy.role else { return Ok(pod) };
            let container = role.probe.container.as_deref().unwrap_or_else(|| self.container());
            let command = Direct { name: "role", program: &role.probe.program, container, env: &role.env, timeout: QUESTION };
            match command.run(&self.set, &pod, None).await.as_deref().map(|output| output.split_whitespace().next()) {
                Ok(Some(role)) if self.policy.is_primary(role) => return Ok(pod),
                Ok(role) => answers.push(format!("{pod} has the role {}", role.unwrap_or("none"))),
                Err(error) => answers.push(format!("{pod} does not tell its role ({error})")),
            }
        }
        Err(if answers.is_empty() { "it has no pods".to_owned() } else { answers.join("; ") })
    }

    /// The primary of the original. A standby would have to change a setting for the dump, and may lack some data.
    pub(super) async fn require_primary(&self) -> Result<String, Failure> {
        let name = self.set.name();
        self.primary()
            .await
            .map_err(|why| format!("StatefulSet {name} has no primary from which the data can be read: {why}").into())
    }

    pub(super) fn task<'d>(&'d self, name: &'static str, pod: &'d str) -> Result<Task<'d>, Failure> {
        let mut hook = require_task(&self.policy, name)?;
        // A load runs only in the copy, where it replaces the rows of the chart's init scripts. The empty values override variables
        // of the container that happen to have these names.
        let replaces = if name == LOAD { "true" } else { "" };
        let variables = [(DATABASE_VARIABLE, ""), (REPLACE_VARIABLE, replaces), (PROPERTIES_VARIABLE, "true")];
        hook.env.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
        Ok(Task { database: self, name, hook, pod })
    }

    /// It is empty if the policy has no such task.
    pub(super) async fn inventory(&self, pod: &str) -> Result<Inventory, Failure> {
        let Ok(task) = self.task(INVENTORY, pod) else { return Ok(Inventory::default()) };
        Ok(Inventory::parse(&task.read().await.map_err(|error| task.failure(&error))?.0))
    }

    /// Whether the server accepts connections from other pods.
    pub(super) async fn is_listening(&self, pod: &str) -> Result<bool, Failure> {
        let sockets = self.shell(pod, "cat /proc/net/tcp; cat /proc/net/tcp6; true", Vec::new(), QUESTION).await?;
        Ok(migration::is_listening(&self.pod(pod).await?, self.container(), &sockets))
    }

    pub(super) async fn used_bytes(&self, pod: &str) -> Option<u64> {
        // `du` fails at `lost+found`, and still prints the sum of the rest.
        migration::used_bytes(&self.on_volumes(pod, r#"du -skx "$@"; true"#).await?)
    }

    pub(super) async fn free_bytes(&self, pod: &str) -> Option<u64> {
        migration::free_bytes(&self.on_volumes(pod, r#"df -Pk "$@""#).await?)
    }

    /// Runs a script whose arguments are the paths of the persistent volumes, if there are any.
    async fn on_volumes(&self, pod: &str, script: &str) -> Option<String> {
        let paths =
            Some(migration::volume_paths(&self.pod(pod).await.ok()?, self.container())).filter(|paths| !paths.is_empty())?;
        self.shell(pod, script, paths, MEASUREMENT).await.ok()
    }

    async fn pod(&self, name: &str) -> Result<Value, Failure> {
        Ok(json!(self.set.cluster.find::<Pod>(&self.set.namespace, name).await?))
    }

    async fn shell(&self, pod: &str, script: &str, arguments: Vec<String>, timeout: Duration) -> Result<String, ExecError> {
        let program = &Program::Command([["sh", "-c", script, "sh"].map(str::to_owned).to_vec(), arguments].concat());
        let command = Direct { name: "migrate", program, container: self.container(), env: &BTreeMap::new(), timeout };
        command.run(&self.set, pod, None).await
    }
}

impl Task<'_> {
    /// Runs the task with this input and output, and returns its warnings.
    pub(super) async fn stream(
        &self,
        input: Option<&mut (dyn AsyncRead + Unpin)>,
        output: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Vec<String>, ExecError> {
        let Hook { program, container, env, timeout, .. } = &self.hook;
        let container = container.as_deref().unwrap_or_else(|| self.database.container());
        let command = Direct { name: self.name, program, container, env, timeout: *timeout };
        command.stream(&self.database.set, self.pod, input, output).await
    }

    /// Runs the task, and returns its output and its warnings.
    pub(super) async fn read(&self) -> Result<(String, Vec<String>), ExecError> {
        let mut output = Vec::new();
        let warnings = self.stream(None, &mut output).await?;
        Ok((String::from_utf8_lossy(&output).into_owned(), warnings))
    }

    /// The error of a run, with the task and the pod.
    pub(super) fn failure(&self, error: &ExecError) -> Failure {
        format!("`{}` in {}/{} has failed: {error}", self.name, self.database.set.namespace, self.pod).into()
    }
}
