//! Runs the policy's commands in the members of the copy.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use guardian_policy::role::Claim;
use guardian_policy::{Drill, Probe};

use super::commands;
use super::copy::Copy;
use crate::plumbing::exec::ExecError;
use crate::plumbing::sandbox::Sandbox;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;

/// What `list` prints in a member that is not meant to have the numbers.
const HAS_NO_REPLICA: &str = "none";
/// The time limit of a signal, and of the question for a role.
const SHORT: Duration = Duration::from_secs(30);

/// The numbers of each member, or why it has not listed them.
pub(super) type Answers = BTreeMap<String, Result<BTreeSet<u64>, String>>;

/// The members of the database as a view shows them.
pub(super) struct Members<'a> {
    set: Set,
    copy: &'a Copy,
    view: &'a View,
}

impl<'a> Members<'a> {
    pub(super) fn of(sandbox: &Sandbox, copy: &'a Copy, view: &'a View) -> Self {
        Self { set: sandbox.handle(view), copy, view }
    }

    async fn run(&self, pod: &str, name: &'static str, timeout: Duration) -> Result<String, ExecError> {
        self.run_with(pod, name, &[], &self.copy.variables.of_member(name), timeout).await
    }

    async fn run_with(
        &self,
        pod: &str,
        name: &'static str,
        arguments: &[&str],
        env: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<String, ExecError> {
        let program = commands::program(name, arguments);
        let tools = self.copy.variables.tools();
        let script = Script::tool(name, &program, Some(&self.copy.container), timeout);
        self.set.run(&Script { env, tools: tools.as_deref(), hook_of: Some(&self.copy.policy), ..script }, pod).await
    }

    /// The ordinal of the primary. Without the guardian's labels, the pods are asked. If none has that role, it is the first one.
    pub(super) async fn primary(&self) -> u32 {
        let Self { copy, view, .. } = self;
        let claims = async |ordinal: u32, pod: &str| {
            let output = self.run(pod, "role", SHORT).await.ok()?;
            Claim::parse(&output).is_ok_and(|claim| copy.policy.is_primary(&claim.role)).then_some(ordinal)
        };
        let primaries = if view.is_guarded() || copy.policy.role.is_none() {
            view.labelled_primaries(&copy.policy)
        } else {
            let answers = join_all(view.pods.iter().map(|(ordinal, pod)| claims(*ordinal, pod.name()))).await;
            answers.into_iter().flatten().collect()
        };
        primaries.first().copied().unwrap_or(view.set.first_ordinal())
    }

    /// Sends a signal to the server of a pod. A command that kills its container ends with it.
    pub(super) async fn signal(&self, pod: &str, signal: &str) -> Result<(), String> {
        match self.run_with(pod, "drill.signal", &[signal], &BTreeMap::new(), SHORT).await {
            Err(error) if !(error.was_cut_off && signal == "KILL") => Err(format!("no signal can be sent in {pod}: {error}")),
            _ => Ok(()),
        }
    }

    /// Fills or frees the volume of a pod.
    pub(super) async fn disk(&self, pod: &str, arguments: &[&str], timeout: Duration) -> Result<(), ExecError> {
        self.run_with(pod, "drill.disk", arguments, &BTreeMap::new(), timeout).await.map(drop)
    }

    /// Writes fresh data.
    pub(super) async fn fill(&self, pod: &str, command: &Probe, megabytes: u64) -> Result<(), ExecError> {
        let mut env = self.copy.variables.of_member("drill.fill");
        env.insert("GUARDIAN_MEGABYTES".to_owned(), megabytes.to_string());
        self.run_with(pod, "drill.fill", &[], &env, command.timeout).await.map(drop)
    }

    /// Says how the database's own list of members differs from the number of its pods.
    pub(super) async fn miscounted(&self, commands: &Drill, pods: usize) -> Option<String> {
        let probe = commands.members.as_ref()?;
        let pod = self.view.pods.values().next()?.name();
        match self.run(pod, "drill.members", probe.timeout).await {
            Err(error) => Some(format!("drill.members fails in {pod}: {error}")),
            Ok(output) => {
                let members: Vec<&str> = output.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
                (members.len() != pods).then(|| format!("there are {pods} pods, but the members are: {}", members.join(", ")))
            }
        }
    }

    /// The numbers of each member that is meant to have them.
    pub(super) async fn numbers(&self, commands: &Drill) -> Answers {
        let list = async |pod: String| {
            let numbers = match self.run(&pod, "drill.list", commands.list.timeout).await {
                Ok(output) if output.trim() == HAS_NO_REPLICA => return None,
                Ok(output) => Ok(output.split_whitespace().flat_map(str::parse).collect()),
                Err(error) => Err(format!("drill.list fails in {pod}: {error}")),
            };
            Some((pod, numbers))
        };
        join_all(self.set.pod_names().map(list)).await.into_iter().flatten().collect()
    }
}
