//! Runs the task `preflight` for `check`, `guard` and `scan`, with what only the pod's `spec` says about its volumes.

use std::collections::BTreeMap;

use guardian_core::lifecycle::Inspected;
use guardian_core::persistence::Volumes;
use guardian_core::persistence::review::{self, MountTable};
use guardian_core::policy::{Policy, Program};
use guardian_core::request::emptied;
use guardian_objects::Pod;

use super::exec::{self, Direct, ExecError};
use super::set::Set;

/// Returns the lines of the task.
pub(crate) async fn run(set: &Set, pod: &Pod, policy: &Policy, task: &Direct<'_>) -> Result<String, ExecError> {
    let name = pod.name();
    let tools = exec::tools(pod);
    let env = &with_volumes(task.env, pod, task.container);
    let output = Direct { env, ..*task }.run(set, name, tools).await?;
    if !review::is_needed(policy, task.program) {
        return Ok(output);
    }
    let mut words = ["sh", "-c", review::PROBE, "sh"].map(str::to_owned).to_vec();
    words.extend(data_folders(set, pod, policy, task).await?);
    let table = Direct { program: &Program::Command(words), env, ..*task }.run(set, name, tools).await?;
    Ok(MountTable::parse(&table).correct(&output, review::may_be_cache(policy)))
}

/// Adds the list of a container's persistent mounts to the variables of a command.
pub(crate) fn with_volumes(env: &BTreeMap<String, String>, pod: &Pod, container: &str) -> BTreeMap<String, String> {
    let volumes = Volumes::of(pod.spec());
    env.clone().into_iter().chain([volumes.variable(container)]).collect()
}

/// The folders that the server names, or else the one in the pod's `spec`.
async fn data_folders(set: &Set, pod: &Pod, policy: &Policy, task: &Direct<'_>) -> Result<Vec<String>, ExecError> {
    let mut folders = Vec::new();
    if let Some(inspect) = &policy.inspect {
        let command = Direct { name: "inspect", program: &inspect.probe.program, env: &inspect.env, ..*task };
        let answer = match command.run(set, pod.name(), exec::tools(pod)).await {
            Err(error) if error.is_unknown => return Err(error),
            output => Inspected::parse(&output.unwrap_or_default()),
        };
        folders.extend(answer.iter().flat_map(|answer| answer.server.folders()).map(|folder| folder.display().to_string()));
    }
    if folders.is_empty() {
        folders.extend(emptied::data_folder(pod));
    }
    Ok(folders)
}
