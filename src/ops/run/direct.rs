//! Runs what the runner in a pod does not take: a check such as a metric, or any command in a pod that is not guarded yet.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_core::authoring::{Format, Reading};
use guardian_core::guard_status;
use guardian_core::lifecycle::command;
use guardian_core::policy::{Policy, Probe};
use guardian_objects::{Container, Pod, names};

use crate::plumbing::exec::{self, Captured, Direct};
use crate::plumbing::failure::Failure;
use crate::plumbing::preflight;
use crate::plumbing::runner::{Runner, refused};
use crate::plumbing::set::Set;

/// A command, and the pod in which it runs.
pub(crate) struct DirectRun<'r> {
    runner: &'r Runner,
    pub(crate) name: String,
    pod: Pod,
    probe: Probe,
    env: BTreeMap<String, String>,
    /// What it has to print, if it is a check.
    pub(crate) format: Option<Format<'r>>,
}

impl<'r> DirectRun<'r> {
    /// `None` if the runner has to run the command with this name. `is_trial` says that the policy is from a file.
    pub(crate) async fn find(runner: &'r Runner, name: &str, pod: Option<&str>, is_trial: bool) -> Result<Option<Self>, Failure> {
        let Runner { set, policy, .. } = runner;
        if let Some(Reading { path, format, program, container, env, timeout, on }) = check_named(policy, name) {
            let probe = Probe { program: program.clone(), container: container.cloned(), timeout };
            let pod = choose_pod(set, pod, on).await?;
            return Ok(Some(Self { runner, name: path, pod, probe, env: env.clone(), format: Some(format) }));
        }
        if !is_trial || guard_status::record(&set.object).is_some() {
            return Ok(None);
        }
        let command::Command { name, hook } = command::find(policy, name).map_err(refused)?;
        if pod.is_none() && set.object.replicas() > 1 {
            return Err(Failure::usage(format!(
                "StatefulSet {} is not guarded yet, so name the pod for {name} with --pod",
                set.name()
            )));
        }
        let pod = choose_pod(set, pod, None).await?;
        let mut env = hook.env;
        env.extend([
            ("GUARDIAN_REASON".to_owned(), "Requested".to_owned()),
            ("GUARDIAN_ABOUT".to_owned(), pod.name().to_owned()),
        ]);
        let probe = Probe { program: hook.program, container: hook.container, timeout: hook.timeout };
        Ok(Some(Self { runner, name, pod, probe, env, format: None }))
    }

    pub(crate) fn pod_name(&self) -> String {
        self.pod.name().to_owned()
    }

    pub(crate) async fn carry_out(&self, timeout: Option<Duration>) -> Result<Captured, Failure> {
        let Runner { set, policy, .. } = self.runner;
        let first = || set.object.pod_spec().containers().first().map(Container::name);
        let container = self.probe.container.as_deref().or(policy.container.as_deref()).or_else(first).unwrap_or_default();
        let timeout = timeout.unwrap_or(self.probe.timeout);
        let env = &preflight::with_volumes(&self.env, &self.pod, container);
        let command = Direct { name: &self.name, program: &self.probe.program, container, env, timeout };
        let pod = self.pod.name();
        let ended = command.capture(set, pod, exec::tools(&self.pod)).await;
        ended.map_err(|error| format!("{} in pod {pod}: {error}", self.name).into())
    }
}

/// A task or a hook with the same name comes first.
fn check_named<'p>(policy: &'p Policy, name: &str) -> Option<Reading<'p>> {
    let is_it = |check: &Reading<'_>| check.path == name || check.path.strip_prefix("metrics.") == Some(name);
    Reading::all(policy).into_iter().find(is_it).filter(|_| command::find(policy, name).is_err())
}

/// The named pod, or else the first one with the role, or else the first one.
async fn choose_pod(set: &Set, named: Option<&str>, role: Option<&String>) -> Result<Pod, Failure> {
    let candidates = set.view().await?.pods.into_values().filter(|pod| named.is_none_or(|name| pod.name() == name));
    let chosen = candidates.min_by_key(|pod| role.is_some_and(|role| pod.label(names::ROLE) != Some(role)));
    chosen.ok_or_else(|| format!("StatefulSet {} has no pod {}", set.name(), named.unwrap_or("at all")).into())
}
