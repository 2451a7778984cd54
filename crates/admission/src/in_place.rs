//! Guards running pods whose template lacks the guardian's part, so that a basic policy needs no restart.
//!
//! The controller marks the StatefulSet with an annotation, labels its pods, and copies the runner into their containers. The next change
//! of the template adds the hooks `init` and `preStop`, and the marks end with the last of the old pods.
//! [`guardian_ledger::copied_runners`] has the record of the copies in a pod.

mod folders;
#[cfg(test)]
mod tests;

pub use folders::{parent_folders, shell_for};
use guardian_objects::{Container, Pod, StatefulSet, names};
use guardian_policy::{Policy, Program};

/// The hooks that only the pod's template can start.
const TEMPLATE_HOOKS: [&str; 2] = ["hooks.init", "hooks.preStop"];

/// Whether the controller has marked the StatefulSet as guarded in place.
#[must_use]
pub fn is_marked(set: &StatefulSet) -> bool {
    set.annotation(names::IN_PLACE).is_some()
}

/// Whether a pod was created from a template with the guardian's part.
#[must_use]
pub fn has_runner_volume(pod: &Pod) -> bool {
    pod.label(names::GUARDED).is_some() && pod.annotation(names::COPIED_RUNNERS).is_none()
}

/// Why a policy can guard the pods of this StatefulSet only after their restart, as a clause.
#[must_use]
pub fn obstacle(set: &StatefulSet, policy: &Policy) -> Option<String> {
    obstacle_in_policy(policy).or_else(|| obstacle_of_owner(set, policy)).or_else(|| obstacle_in_pods(set, policy))
}

/// Whether a policy is of a kind that can guard running pods: a basic one, or one without any commands.
#[must_use]
pub fn leaves_start_to_chart(policy: &Policy) -> bool {
    policy.is_basic() || policy.programs().is_empty()
}

/// Why a policy guards no pod in place, as a clause.
#[must_use]
pub fn obstacle_in_policy(policy: &Policy) -> Option<String> {
    let name = &policy.name;
    if !leaves_start_to_chart(policy) {
        return Some(format!("policy {name} has commands, and is not based on a built-in basic policy"));
    }
    if policy.inject.needs_restart {
        return Some(format!("policy {name} has `inject.inPlace: false`"));
    }
    if policy.inject.shell.is_some() {
        return Some(format!("the scripts of policy {name} need the shell of `inject.shell`, which only a new pod can get"));
    }
    if policy.hooks.join.is_some() || policy.hooks.bootstrap.is_some() {
        return Some(format!("policy {name} sets up new members with its hook `join` or `bootstrap`"));
    }
    let mut programs = policy.programs().into_iter().filter(|(path, _)| !TEMPLATE_HOOKS.contains(&path.as_str()));
    let (path, _) = programs.find(|(_, program)| names_mount_path(program))?;
    Some(format!("`{path}` of policy {name} uses the folder {} instead of $GUARDIAN_DIR", names::MOUNT_PATH))
}

/// Whether a program needs the folder that only the template mounts.
#[must_use]
pub fn names_mount_path(program: &Program) -> bool {
    let folder = format!("{}/", names::MOUNT_PATH);
    let begins_path = |text: &str| {
        text.match_indices(&folder).any(|(at, _)| !text.get(..at).unwrap_or_default().ends_with(char::is_alphanumeric))
    };
    match program {
        Program::Script { text, .. } => begins_path(text),
        Program::Command(words) => words.iter().any(|word| begins_path(word)),
    }
}

/// An operator does not expect another controller in its pods, and a selector can match its StatefulSet by accident.
fn obstacle_of_owner(set: &StatefulSet, policy: &Policy) -> Option<String> {
    let owner = set.owners().first()?;
    if policy.sets.iter().any(|named| named == set.name()) {
        return None;
    }
    Some(format!(
        "{} {} owns the StatefulSet, and policy {} does not name it in `statefulSets`",
        owner.kind(),
        owner.name(),
        policy.name
    ))
}

fn obstacle_in_pods(set: &StatefulSet, policy: &Policy) -> Option<String> {
    let first = set.pod_spec().containers().first().map(Container::name)?;
    let lacks_folder = |container: &&str| parent_folders(set.template(), container).is_empty();
    let container = policy.runner_containers(first).into_iter().find(lacks_folder)?;
    if folders::has_little_storage(set.pod_spec().container(container)) {
        return Some(format!("container {container} has a limit of less than 32Mi for `ephemeral-storage`"));
    }
    Some(format!(
        "container {container} has a read-only root file system, and no emptyDir of at least 32Mi that can hold the guardian's runner"
    ))
}
