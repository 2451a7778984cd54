//! Runs the task `preflight` for `check`, `guard` and `scan`, with what only the pod's `spec` says about its volumes.

use guardian_ledger::Inspected;
use guardian_objects::Pod;
use guardian_policy::{Policy, Program};
use guardian_recognition::persistence::review::{self, MountTable};
use guardian_restart::emptied;

use super::exec::ExecError;
use super::script::Script;
use super::set::Set;

/// Returns the lines of the task.
pub(crate) async fn run(set: &Set, pod: &Pod, policy: &Policy, task: &Script<'_>) -> Result<String, ExecError> {
    let output = set.run(task, pod.name()).await?;
    if !review::is_needed(policy, task.program) {
        return Ok(output);
    }
    let mut words = ["sh", "-c", review::PROBE, "sh"].map(str::to_owned).to_vec();
    words.extend(data_folders(set, pod, policy).await?);
    let table = set.run(&Script { program: &Program::Command(words), hook_of: None, ..*task }, pod.name()).await?;
    Ok(MountTable::parse(&table).correct(&output, review::may_be_cache(policy)))
}

/// The folders that the server names, or else the one in the pod's `spec`.
async fn data_folders(set: &Set, pod: &Pod, policy: &Policy) -> Result<Vec<String>, ExecError> {
    let mut folders = Vec::new();
    if let Some(inspect) = &policy.inspect {
        let answer = match set.run(&Script::poll(policy, "inspect", inspect), pod.name()).await {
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
