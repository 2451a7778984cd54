//! A StatefulSet with the policy whose tasks run in it. They run without the runner, so the pods need not be guarded.

use std::time::Duration;

use guardian_backup::exchange::migration::{self, FILE_VARIABLE, HIDDEN_VARIABLE, MIGRATION_VARIABLE};
use guardian_backup::exchange::{DiskUsage, VolumeStep};
use guardian_backup::inventory::{DIGESTS_VARIABLE, Inventory, PROPERTIES_VARIABLE};
use guardian_ledger::loading::{DATABASE_VARIABLE, REPLACE_VARIABLE};
use guardian_ledger::{Exchange, ExchangeKind, SideName};
use guardian_objects::{Pod, StatefulSet};
use guardian_policy::tasks::{INVENTORY, LOAD};
use guardian_policy::{Hook, Policy, Program};
use guardian_recognition::recognise;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::ops::exchange::begin::container;
use crate::ops::exchange::worker;
use crate::plumbing::exec::ExecError;
use crate::plumbing::failure::Failure;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

/// How long a short question to a pod may take, including the connection.
const QUESTION: Duration = Duration::from_mins(1);
/// How long a hidden server may take to shut down, which includes a checkpoint of all that was loaded.
const SHUTDOWN: Duration = Duration::from_mins(10);
/// How long the digests of all data may take.
const READING: Duration = Duration::from_hours(24);

pub(super) struct Database {
    pub(super) set: Set,
    pub(super) policy: Policy,
    /// Whether its server runs alone in a hidden pod.
    pub(super) is_hidden: bool,
    /// Whether its tasks run for a migration, or for a restore.
    pub(super) kind: ExchangeKind,
}

/// A task of the policy, ready to run in one pod.
pub(super) struct Task<'d> {
    database: &'d Database,
    name: &'static str,
    hook: Hook,
    pod: &'d str,
}

/// The newest version of a task, or an error if the policy has none.
pub(super) fn require_task(policy: &Policy, name: &str) -> Result<Hook, Failure> {
    let missing = || format!("policy {} has no task `{name}`: docs/backups.md says how to add one", policy.name).into();
    policy.newest_task(name).ok_or_else(missing)
}

impl Database {
    pub(super) const fn for_migration(set: Set, policy: Policy) -> Self {
        Self { set, policy, is_hidden: false, kind: ExchangeKind::Migration }
    }

    pub(super) fn for_restore(set: Set, policy: &Policy) -> Self {
        Self { set, policy: policy.clone(), is_hidden: false, kind: ExchangeKind::Restore }
    }

    /// The server of this StatefulSet in a hidden pod. It has no replicas, so no script looks for peers.
    pub(super) fn hidden(mut self, object: StatefulSet) -> Self {
        self.set.object = object;
        self.set.object.declared_replicas_mut().set(0);
        Self { is_hidden: true, ..self }
    }

    pub(super) fn container(&self) -> &str {
        container(&self.set.object, &self.policy)
    }

    /// The first pod that says that it is a primary. The error is a clause with the answers of the others.
    pub(super) async fn primary(&self) -> Result<String, String> {
        let mut answers = Vec::new();
        for pod in self.set.pod_names() {
            match self.is_primary(&pod).await {
                Ok(()) => return Ok(pod),
                Err(answer) => answers.push(answer),
            }
        }
        Err(if answers.is_empty() { "it has no pods".to_owned() } else { answers.join("; ") })
    }

    /// The error is a clause with the answer of the pod.
    pub(super) async fn is_primary(&self, pod: &str) -> Result<(), String> {
        let Some(role) = Script::role(&self.policy) else { return Ok(()) };
        match self
            .set
            .run(&Script { timeout: QUESTION, ..role }, pod)
            .await
            .as_deref()
            .map(|output| output.split_whitespace().next())
        {
            Ok(Some(role)) if self.policy.is_primary(role) => Ok(()),
            Ok(role) => Err(format!("{pod} has the role {}", role.unwrap_or("none"))),
            Err(error) => Err(format!("{pod} does not tell its role ({error})")),
        }
    }

    /// The primary of the original. A standby would have to change a setting for the dump, and may lack some data.
    pub(super) async fn require_primary(&self) -> Result<String, Failure> {
        match self.primary().await {
            Ok(pod) => Ok(pod),
            Err(answers) => {
                let why = self.set.with_bypass(&self.policy, answers).await;
                Err(format!("StatefulSet {} has no primary from which the data can be read: {why}", self.set.name()).into())
            }
        }
    }

    pub(super) fn task<'d>(&'d self, name: &'static str, pod: &'d str) -> Result<Task<'d>, Failure> {
        let mut hook = require_task(&self.policy, name)?;
        // A load runs only in a new database, where it replaces the rows of the chart's init scripts. The empty values override variables
        // of the container that happen to have these names.
        let replaces = if name == LOAD { "true" } else { "" };
        let variables = [
            (DATABASE_VARIABLE, ""),
            (REPLACE_VARIABLE, replaces),
            (PROPERTIES_VARIABLE, "true"),
            (MIGRATION_VARIABLE, if self.kind == ExchangeKind::Migration { "true" } else { "" }),
            (HIDDEN_VARIABLE, if self.is_hidden { "true" } else { "" }),
        ];
        hook.env.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
        Ok(Task { database: self, name, hook, pod })
    }

    /// It is empty if the policy has no such task.
    pub(super) async fn inventory(&self, pod: &str, has_digests: bool) -> Result<Inventory, Failure> {
        let Ok(mut task) = self.task(INVENTORY, pod) else { return Ok(Inventory::default()) };
        if has_digests {
            task.hook.env.insert(DIGESTS_VARIABLE.to_owned(), "true".to_owned());
            task.hook.timeout = task.hook.timeout.max(READING);
        }
        Ok(Inventory::parse(&task.read().await.map_err(|error| task.failure(&error))?.0))
    }

    /// Whether the server accepts connections from other pods.
    pub(super) async fn is_listening(&self, pod: &str) -> Result<bool, Failure> {
        let sockets = self.shell(pod, "cat /proc/net/tcp; cat /proc/net/tcp6; true", Vec::new(), QUESTION).await?;
        Ok(migration::is_listening(&self.pod(pod).await?, self.container(), &sockets))
    }

    /// What the volumes with these folders of the server have, as far as that can be found out.
    pub(super) async fn look(&self, pod: &str, folders: &[String]) -> Vec<DiskUsage> {
        let mounts = migration::mounts_with(&self.pod(pod).await.unwrap_or_default(), self.container(), folders);
        let words = VolumeStep::Look.command(&Exchange::default(), SideName::Old, &mounts);
        worker::on_volumes(&self.set.cluster, (&self.set.namespace, pod, self.container()), words).await.unwrap_or_default()
    }

    /// The name of the container's first process. A start script has replaced itself by the server only after its temporary one has stopped.
    pub(super) async fn first_process(&self, pod: &str) -> Option<String> {
        self.shell(pod, "cat /proc/1/comm", Vec::new(), QUESTION).await.ok().map(|name| name.trim().to_owned())
    }

    /// Asks the server to shut down, and succeeds once it has. The command is cut off if the container ends with the server.
    pub(super) async fn shut_down(&self, pod: &str, inventory: &Inventory) -> Result<(), ExecError> {
        let (signal, pid_file) = inventory.survey.process.clone().unwrap_or_default();
        let servers = recognise(&self.set.object, &[]).map(|found| found.database.description.signs.servers.clone());
        let arguments = [vec![signal, pid_file], servers.unwrap_or_default()].concat();
        self.shell(pod, include_str!("shut-down.sh"), arguments, SHUTDOWN).await.map(drop)
    }

    /// Copies the configuration files from the old data to the new one. Returns a sentence about each thing that differs.
    pub(super) async fn carry_settings(&self, pod: &str, old: String, new: String) -> Result<String, ExecError> {
        self.shell(pod, include_str!("dump/carry-settings.sh"), vec![old, new], QUESTION).await
    }

    /// A path for a dump: on a volume with these folders of the server, or else among the guardian's files.
    pub(super) async fn file_for_dump(&self, pod: &str, folders: &[String]) -> Result<String, Failure> {
        let mounts = migration::mounts_with(&self.pod(pod).await?, self.container(), folders);
        let folders = mounts.into_iter().map(|mount| mount.mount_path).collect();
        let script = r#"for folder in "$@" "${GUARDIAN_DIR:-/guardian}"; do if [ -d "$folder" ] && [ -w "$folder" ]; then break; fi; done; printf %s "$folder/.guardian-dump""#;
        Ok(self.shell(pod, script, folders, QUESTION).await?)
    }

    pub(super) async fn remove(&self, pod: &str, file: String) -> Result<(), Failure> {
        Ok(self.shell(pod, r#"rm -f "$1""#, vec![file], QUESTION).await.map(drop)?)
    }

    /// The bytes of a file or a folder.
    pub(super) async fn size(&self, pod: &str, path: &str) -> Option<u64> {
        let output = self.shell(pod, r#"du -sk "$1" 2> /dev/null; true"#, vec![path.to_owned()], QUESTION).await.ok()?;
        output.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib.saturating_mul(1024))
    }

    /// The bytes that the server can still write on the volume with this path.
    pub(super) async fn free_bytes(&self, pod: &str, path: &str) -> Option<u64> {
        let output = self.shell(pod, r#"df -Pk "$1""#, vec![path.to_owned()], QUESTION).await.ok()?;
        output.lines().last()?.split_whitespace().nth(3)?.parse::<u64>().ok().map(|kib| kib.saturating_mul(1024))
    }

    pub(super) async fn pod(&self, name: &str) -> Result<Pod, Failure> {
        Ok(self.set.cluster.read::<Pod>(&self.set.namespace, name).await?.unwrap_or_default())
    }

    async fn shell(&self, pod: &str, script: &str, arguments: Vec<String>, timeout: Duration) -> Result<String, ExecError> {
        let program = &Program::Command([["sh", "-c", script, "sh"].map(str::to_owned).to_vec(), arguments].concat());
        self.set.run(&Script::tool("migrate", program, Some(self.container()), timeout), pod).await
    }
}

impl Task<'_> {
    /// Only writes the input of the task to a file in its container.
    pub(super) fn storing_input(mut self, file: &str) -> Self {
        self.hook.program = Program::Command(["sh", "-c", r#"cat > "$0""#, file].map(str::to_owned).into());
        self
    }

    /// Has `load` read from a file in the pod, or another task write to it.
    pub(super) fn with_file(mut self, file: &str) -> Self {
        let redirect = format!(r#"exec {} "${FILE_VARIABLE}""#, if self.name == LOAD { '<' } else { '>' });
        self.hook.env.insert(FILE_VARIABLE.to_owned(), file.to_owned());
        match &mut self.hook.program {
            Program::Script { text, .. } => *text = text.replacen('\n', &format!("\n{redirect}\n"), 1).into(),
            Program::Command(words) => {
                words.splice(..0, ["sh", "-c", &format!(r#"{redirect}; exec "$@""#), "sh"].map(str::to_owned));
            }
        }
        self
    }

    /// Runs the task with this input and output, and returns its warnings.
    pub(super) async fn stream(
        &self,
        input: Option<&mut (dyn AsyncRead + Unpin)>,
        output: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Vec<String>, ExecError> {
        let Database { set, policy, .. } = self.database;
        set.stream(&Script::hook(policy, self.name, &self.hook), self.pod, input, output).await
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
