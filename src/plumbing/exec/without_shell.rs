//! Runs a plain command in an image that has no shell to print the end mark.

use guardian_cluster::errors;
use guardian_cluster::exec::marked::End;
use guardian_cluster::exec::{Process, Usage};
use guardian_cluster::runner::{Exec as _, Order, PodExec};
use guardian_hook::protocol::{MAX_TIMEOUT_MS, Outcome, PROTOCOL, Request, RunResult};
use guardian_objects::{Pod, names};

use super::result::{Captured, ExecError, Obstacle, captured, failed, hindered, not_started};
use super::{Direct, read_bytes, read_text};
use crate::plumbing::set::Set;

/// Has the runner run the command and report its end. `None` means that no runner has taken it.
pub(super) async fn through_runner(command: &Direct<'_>, set: &Set, pod: &str) -> Option<Result<Captured, ExecError>> {
    let stored: Pod = set.cluster.read(&set.namespace, pod).await.ok()??;
    stored.spec().container(command.container).mounts().iter().find(|mount| mount.path() == names::MOUNT_PATH)?;
    let request = Request {
        version: PROTOCOL,
        pod_uid: stored.uid().to_owned(),
        run_id: format!("direct-{:016x}", fastrand::u64(..)),
        hook: "direct".to_owned(),
        program: command.program.clone(),
        env: command.env.clone(),
        timeout_ms: u64::try_from(command.timeout.as_millis()).unwrap_or(u64::MAX).min(MAX_TIMEOUT_MS),
        stream: false,
        raw: false,
        ends_with_client: false,
        receipts: false,
        undo: None,
        undo_timeout_ms: None,
    };
    let container = command.container.to_owned();
    let order = Order { namespace: set.namespace.clone(), pod: pod.to_owned(), container, runner: None, request, held_for: None };
    match PodExec::new(set.cluster.client.clone()).run(&order).await {
        Ok(outcome) => of_outcome(command.name, outcome),
        Err(error) if error.is_before_the_request() => Some(Err(failed(errors::chain(&error), false))),
        Err(error) => Some(Err(ExecError::unknown(&errors::chain(&error)))),
    }
}

fn of_outcome(name: &str, outcome: Outcome) -> Option<Result<Captured, ExecError>> {
    Some(match &outcome.result {
        RunResult::Refused { .. } => return None,
        RunResult::NotFound { what } if what == names::RUNNER => return None,
        RunResult::NotFound { what } => Err(hindered(Obstacle::NoProgram, &format!("the image has no {what}"))),
        RunResult::Exited { .. } if outcome.stdout.dropped > 0 => Err(failed(
            "it has printed more than 64 KiB, which needs a shell: add `inject.shell` to the policy".to_owned(),
            false,
        )),
        RunResult::Exited { code } => {
            let code = u8::try_from(*code).unwrap_or(u8::MAX);
            Ok(Captured { stdout: outcome.stdout.text.into_bytes(), stderr: outcome.stderr.text, code })
        }
        _ => Err(failed(guardian_lifecycle::in_words(name, &outcome), false)),
    })
}

/// Takes the API server's word for a success, which it also gives for a connection that was cut.
pub(super) async fn unconfirmed(set: &Set, pod: &str, container: &str, words: &[String]) -> Result<Captured, ExecError> {
    let started = Process::start(&set.cluster.client, (&set.namespace, pod, container), words.to_vec(), false, Usage::COMMAND);
    let mut process = started.await.map_err(|error| not_started(&error))?;
    let (stdout, stderr) = tokio::join!(read_bytes(&mut process.stdout), read_text(&mut process.stderr));
    let end = match process.status.await {
        Ok(status) if status.status.as_deref() == Some("Success") => End::Exited(0),
        Ok(status) => End::of_status(status),
        Err(_) => End::Unknown,
    };
    captured(words.first().map_or("", String::as_str), end, stdout, stderr)
}
