//! One run of the task `dump`, whose output is passed on as it arrives.

use std::future::poll_fn;
use std::num::NonZeroU64;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use guardian_backup::stall::{self, MAY_BLOCK_VARIABLE};
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Outcome, RunResult};
use guardian_ledger::State;
use guardian_ledger::exclusion::Operation;
use guardian_ledger::loading::REPLACE_VARIABLE;
use guardian_lifecycle::command::{Command, DECLINED, Refused};
use tokio::io::{self, AsyncWrite, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::no_dump::NoDump;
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
    (order.request.ends_with_client, order.request.receipts) = (true, true);

    let patience = stall::patience(&runner.policy, &command.hook);
    let transcript = Mutex::new(Transcript::default());
    let streamed = stop.run_until_cancelled(stream(runner, &order, &transcript, sink, patience)).await;
    let outcome = match &streamed {
        Some(Ok((ended, _))) => ended.clone().ok(),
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
pub(super) async fn unrecorded(
    runner: &Runner,
    ordinal: u32,
    command: &Command,
    sink: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<bool, Failure> {
    let (mut order, transcript) = (runner.unrecorded(ordinal, command).await?, Mutex::new(Transcript::default()));
    (order.request.ends_with_client, order.request.receipts) = (true, true);
    let Some(Ok((ended, _))) = stop.run_until_cancelled(stream(runner, &order, &transcript, sink, BUSY)).await else {
        return Ok(false);
    };
    let mut transcript = std::mem::take(&mut *transcript.lock());
    transcript.end(&order, &ended)?;
    if transcript.is_damaged {
        return Err(format!("a part of the output in {} has not arrived", order.pod).into());
    }
    Ok(sink.write_all(&transcript.output).await.is_ok())
}

/// Writes the standard output of a run to `sink`. Returns how the run has ended and the number of bytes. It fails if `sink` does,
/// or if that takes nothing within `patience`.
///
/// The runner gets no receipts while `sink` is blocked, so a slow bucket or the rate limit slows the dump down, and memory stays constant.
async fn stream(
    runner: &Runner,
    order: &Order,
    transcript: &Mutex<Transcript>,
    sink: &mut (impl AsyncWrite + Unpin),
    patience: Duration,
) -> io::Result<(Result<Outcome, String>, usize)> {
    let (mut run, mut piece, mut bytes) = (pin!(runner.wait(order, transcript)), Vec::new(), 0);
    loop {
        let ended = poll_fn(|context| match run.as_mut().poll(context) {
            Poll::Pending if transcript.lock().output.is_empty() => Poll::Pending,
            Poll::Pending => Poll::Ready(None),
            Poll::Ready(ended) => Poll::Ready(Some(ended)),
        });
        let ended = ended.await;
        piece.clear();
        std::mem::swap(&mut piece, &mut transcript.lock().output);
        tokio::join!(write_steadily(sink, &piece, patience), pace(piece.len(), runner.rate_limit)).0?;
        bytes += piece.len();
        if let Some(ended) = ended {
            return Ok((ended, bytes));
        }
    }
}

/// Writes in small parts, so that a slow repository does not count as one that hangs.
async fn write_steadily(sink: &mut (impl AsyncWrite + Unpin), bytes: &[u8], patience: Duration) -> io::Result<()> {
    for part in bytes.chunks(256 << 10) {
        timeout(patience, sink.write_all(part)).await??;
    }
    Ok(())
}

/// Takes the time that the rate limit allows for so many bytes. Time that a slow bucket has cost is not made up for later.
async fn pace(bytes: usize, rate_limit: Option<NonZeroU64>) {
    if let Some(rate) = rate_limit {
        sleep(Duration::from_micros((bytes as u64).saturating_mul(1_000_000) / rate)).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_receiver_gets_everything_and_one_that_hangs_ends_the_dump() {
        for (pause, expected) in [(50, None), (70, Some(io::ErrorKind::TimedOut))] {
            let (mut sink, mut receiver) = io::duplex(256 << 10);
            let receive = async {
                loop {
                    sleep(Duration::from_secs(pause)).await;
                    io::AsyncReadExt::read_exact(&mut receiver, &mut vec![0; 256 << 10]).await.unwrap();
                }
            };
            let dump = vec![0; 4 << 20];
            let written = tokio::select! {
                written = write_steadily(&mut sink, &dump, Duration::from_mins(1)) => written,
                never = receive => never,
            };
            assert_eq!(written.err().map(|error| error.kind()), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn pieces_take_the_time_of_their_bytes_at_the_rate_limit_and_none_without_one() {
        for (limit, seconds) in [(NonZeroU64::new(2_000_000), 5), (None, 0)] {
            let began = Instant::now();
            for bytes in [4_000_000, 0, 6_000_000] {
                pace(bytes, limit).await;
            }
            assert_eq!(began.elapsed().as_secs(), seconds);
        }
    }
}
