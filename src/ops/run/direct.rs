//! Runs what the runner in a pod does not take: a check such as a metric, or any command in a pod that is not guarded yet.

use std::time::Duration;

use guardian_admission::guard_status;
use guardian_advice::authoring::{Format, Reading};
use guardian_lifecycle::command::{self, Command};
use guardian_objects::{Pod, names};
use guardian_policy::Policy;

use crate::plumbing::exec::Captured;
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::{Runner, refused};
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

/// A command, and the pod in which it runs.
pub(crate) struct DirectRun<'r> {
    runner: &'r Runner,
    pub(crate) name: String,
    pod: Pod,
    what: What<'r>,
    /// What it has to print, if it is a check.
    pub(crate) format: Option<Format<'r>>,
}

enum What<'r> {
    Check(Reading<'r>),
    Hook(Box<Command>),
}

impl<'r> DirectRun<'r> {
    /// `None` if the runner has to run the command with this name. `is_trial` says that the policy is from a file.
    pub(crate) async fn find(runner: &'r Runner, name: &str, pod: Option<&str>, is_trial: bool) -> Result<Option<Self>, Failure> {
        let Runner { set, policy, .. } = runner;
        if let Some(check) = check_named(policy, name) {
            let pod = choose_pod(set, pod, check.on).await?;
            return Ok(Some(Self {
                runner,
                name: check.path.clone(),
                pod,
                format: Some(check.format),
                what: What::Check(check),
            }));
        }
        if !is_trial || guard_status::is_guarded(&set.object) {
            return Ok(None);
        }
        let command = command::find(policy, name).map_err(refused)?;
        if pod.is_none() && set.object.replicas() > 1 {
            return Err(Failure::usage(format!(
                "StatefulSet {} is not guarded yet, so name the pod for {} with --pod",
                set.name(),
                command.name
            )));
        }
        let pod = choose_pod(set, pod, None).await?;
        Ok(Some(Self { runner, name: command.name.clone(), pod, what: What::Hook(Box::new(command)), format: None }))
    }

    pub(crate) fn pod_name(&self) -> String {
        self.pod.name().to_owned()
    }

    pub(crate) async fn carry_out(&self, timeout: Option<Duration>) -> Result<Captured, Failure> {
        let Runner { set, policy, .. } = self.runner;
        let mut script = match &self.what {
            What::Check(check) => Script::reading(policy, check),
            What::Hook(command) => Script::hook(policy, &command.name, &command.hook),
        };
        script.timeout = timeout.unwrap_or(script.timeout);
        let pod = self.pod.name();
        set.capture(&script, pod).await.map_err(|error| format!("{} in pod {pod}: {error}", self.name).into())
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
