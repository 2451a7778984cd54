//! What is special about the task `store-password`. It is refused while a pod has another password than its Secret, and it waits for a busy pod.

use std::time::Duration;

use guardian_lifecycle::command::{Command, Refused};
use guardian_lifecycle::request::password::{self, Place, Secrets, Template};
use guardian_objects::names;
use guardian_policy::Program;
use guardian_policy::tasks::STORE_PASSWORD;
use k8s_openapi::api::core::v1::Secret;

use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

const TIMEOUT: Duration = Duration::from_secs(30);
/// A `rejoin` that cannot log in gives up after two minutes.
const BUSY: Duration = Duration::from_mins(5);

fn is_the_task(command: &Command) -> bool {
    command.name.strip_prefix("tasks.") == Some(STORE_PASSWORD)
}

/// The pod for the task if there is only one. A server that rejects the login of the hooks reports no role, so the task's target finds none.
pub(super) fn only_pod(set: &Set, command: &Command) -> Option<String> {
    if is_the_task(command) && set.object.replicas() == 1 { set.pod_names().next() } else { None }
}

/// Does nothing for any other command. The passwords pass only through this process, and are never printed.
pub(super) async fn check(runner: &Runner, command: &Command, ordinals: &[u32]) -> Result<(), Failure> {
    if !is_the_task(command) {
        return Ok(());
    }
    let set = &runner.set;
    let container = command.hook.container.as_deref().or(runner.policy.container.as_deref());
    let template = Template::of(&set.object, container).ok_or("the pod template lacks the container of this task".to_owned())?;
    for pod in ordinals.iter().map(|ordinal| names::pod(set.name(), *ordinal)) {
        let variables = password::variables(&read(set, &pod, template, "/proc/self/environ").await?);
        let secrets = secrets(set, template.secrets(&variables)).await?;
        for expected in template.expected(&variables, &secrets) {
            let found = match &expected.place {
                Place::Variable(name) => variables.get(name).cloned(),
                Place::File(path) => Some(read(set, &pod, template, path).await?),
            };
            if let Some(objection) = expected.objection_to(&pod, found.as_deref()) {
                return Err(objection.into());
            }
        }
    }
    Ok(())
}

/// The rejected password keeps the pod busy with one failing `rejoin` after another, so the remedy waits for a pause between them.
pub(super) async fn wait_for_turn(runner: &Runner, command: &Command, ordinals: &[u32]) -> Result<(), Failure> {
    let Some(ordinal) = ordinals.first().filter(|_| is_the_task(command)) else { return Ok(()) };
    wait::until("the pod", BUSY, async || {
        let (view, mut ledger) = (runner.set.observe().await?, runner.set.ledger().await?);
        let refusal = runner.plan(view.observed(), &mut ledger, *ordinal, command).err();
        Ok(match refusal.as_ref().and_then(Failure::cause) {
            Some(Refused::HeldBy { hook, .. }) => Found::Pending(format!("it is busy with {hook}")),
            _ => Found::Done(()),
        })
    })
    .await
}

async fn read(set: &Set, pod: &str, template: Template<'_>, path: &str) -> Result<String, Failure> {
    let program = Program::Command(vec!["cat".to_owned(), path.to_owned()]);
    let script = Script::tool(STORE_PASSWORD, &program, Some(template.container()), TIMEOUT);
    // The text of the error may be a part of the output, and so a password.
    set.run(&script, pod).await.map_err(|_| {
        format!("{path} in pod {pod} cannot be read, so its passwords cannot be compared with their Secret. Check that the pod runs, and that you may exec into it").into()
    })
}

/// A Secret that does not exist is left out, because it may be optional.
async fn secrets(set: &Set, names: impl IntoIterator<Item = &str>) -> Result<Secrets, Failure> {
    let mut all = Secrets::new();
    for name in names {
        let data = set.cluster.find::<Secret>(&set.namespace, name).await?.and_then(|secret| secret.data);
        all.extend(data.map(|data| (name.to_owned(), data.into_iter().map(|(key, value)| (key, value.0)).collect())));
    }
    Ok(all)
}
