//! One run of the task `dump`, or of a step that copies files.

use std::time::Duration;

use guardian_backup::stall::{self, MAY_BLOCK_VARIABLE};
use guardian_cluster::mutex::Mutex;
use guardian_hook::protocol::RunResult;
use guardian_ledger::State;
use guardian_ledger::exclusion::Operation;
use guardian_ledger::loading::REPLACE_VARIABLE;
use guardian_lifecycle::command::{Command, DECLINED, Refused};
use tokio::io::{self, AsyncWrite, AsyncWriteExt as _};
use tokio_util::sync::CancellationToken;

use super::no_dump::NoDump;
use super::output::{outlet_for, prepare, stream};
use super::step::unless_stopped;
use super::task::Transcript;
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::wait::{self, Found};

/// How long a dump waits for a pod that is busy. The limit of the whole backup usually ends the wait sooner.
const BUSY: Duration = Duration::from_hours(24);

/// Whether a refusal ends by itself, so that it is worth waiting.
pub(super) const fn is_passing(refused: &Refused) -> bool {
    matches!(refused, Refused::HeldBy { .. } | Refused::Failover(_))
}

/// Runs the dump in a pod, and returns its warnings. `stop` ends the dump in the pod, too.
pub(super) async fn run(
    runner: &Runner,
    ordinal: u32,
    command: &Command,
    sink: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<Vec<String>, NoDump> {
    let set = &runner.set;
    let operation = if command.hook.env.contains_key(REPLACE_VARIABLE) { Operation::BackupBeforeLoad } else { Operation::Backup };
    // A run has to begin soon after its claim, so the connection comes first. If no run can be planned yet, the claim says why.
    let outlet = match runner.unrecorded(ordinal, command).await {
        Ok(planned) => stop.run_until_cancelled(outlet_for(runner, &planned)).await.flatten(),
        Err(_) => None,
    };
    let may_dump = |state: &mut State| set.admit(state, operation);
    let claim = wait::until("the dump", BUSY, async || {
        let view = unless_stopped(stop, set.observe()).await?;
        match runner.claim(view.observed(), ordinal, command, may_dump).await {
            Err(error) if error.cause().is_some_and(is_passing) => Ok(Found::Pending(error.to_string())),
            claimed => Ok(Found::Done((view, claimed?.0))),
        }
    });
    let of_this_pod =
        |error: Failure| if error.cause::<Refused>().is_some() { NoDump::Failed(error) } else { NoDump::Final(error) };
    let (view, mut order) = claim.await.map_err(of_this_pod)?;
    let outlet = prepare(runner, &mut order, outlet);

    let patience = stall::patience(&runner.policy, &command.hook);
    let transcript = Mutex::new(Transcript::default());
    let streamed = stop.run_until_cancelled(stream(runner, &order, outlet, &transcript, sink, patience)).await;
    let outcome = match &streamed {
        Some(Ok((Ok(outcome), _))) => Some(outcome.clone()),
        _ => runner.abandoned(&order).await,
    };
    if let Some(outcome) = &outcome
        && let Err(error) = runner.close(view.observed(), &order, outcome, |_| ()).await
    {
        say!("Warning: the end of the dump is not in the history yet: {error}");
    }
    let (ended, bytes) = match streamed {
        Some(Ok(streamed)) => streamed,
        Some(Err(error)) if error.kind() == io::ErrorKind::TimedOut => {
            let why = format!(
                "the repository has taken nothing for {} s, so the dump was ended, and has given up its locks. If the repository is only slow, \
                 set {MAY_BLOCK_VARIABLE} in tasks.dump.env to more seconds",
                patience.as_secs()
            );
            return Err(NoDump::Final(why.into()));
        }
        _ => return Err(NoDump::Final("the dump was stopped".into())),
    };

    let mut transcript = std::mem::take(&mut *transcript.lock());
    let has_declined = bytes == 0 && outcome.is_some_and(|outcome| outcome.result == RunResult::Exited { code: DECLINED.into() });
    transcript.end(&order, &ended).map_err(if has_declined { NoDump::Declined } else { NoDump::Failed })?;
    if transcript.is_damaged {
        return Err(NoDump::Failed(format!("a part of the dump in {} has not arrived", order.pod).into()));
    }
    if bytes == 0 && transcript.output.is_empty() {
        return Err(NoDump::Failed(format!("`dump` in {} has printed nothing", order.pod).into()));
    }
    sink.write_all(&transcript.output).await.map_err(Failure::from)?;
    Ok(transcript.warnings)
}

/// Runs a command that is not recorded, and writes its output to `sink`. Returns `false` if `stop` or a failure of `sink` has ended it.
/// `prints_all_data` says whether the size of the pod's data is that of the output.
pub(super) async fn unrecorded(
    runner: &Runner,
    ordinal: u32,
    command: &Command,
    prints_all_data: bool,
    sink: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<bool, Failure> {
    let (mut order, transcript) = (runner.unrecorded(ordinal, command).await?, Mutex::new(Transcript::default()));
    let outlet = if prints_all_data { stop.run_until_cancelled(outlet_for(runner, &order)).await.flatten() } else { None };
    let outlet = prepare(runner, &mut order, outlet);
    let Some(Ok((ended, _))) = stop.run_until_cancelled(stream(runner, &order, outlet, &transcript, sink, BUSY)).await else {
        return Ok(false);
    };
    let mut transcript = std::mem::take(&mut *transcript.lock());
    transcript.end(&order, &ended)?;
    if transcript.is_damaged {
        return Err(format!("a part of the output in {} has not arrived", order.pod).into());
    }
    Ok(sink.write_all(&transcript.output).await.is_ok())
}
