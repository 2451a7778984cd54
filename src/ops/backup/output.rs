//! Passes the standard output of a run on as it arrives: over a direct connection if there is one, and otherwise through its runner.

use std::future::poll_fn;
use std::num::NonZeroU64;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt as _;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Outcome, RunResult};
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};

use super::direct::Outlet;
use super::input;
use super::task::Transcript;
use crate::plumbing::runner::Runner;

/// Runs `$@` with the pipe `$0` as its standard output. A pipe that is gone must not become a file.
const WRITER: &str = r#"[ -p "$0" ] && exec > "$0" && rm "$0" && exec "$@""#;
/// The most bytes that are passed on at once.
const PIECE: usize = 256 << 10;
/// How long a direct connection may be silent after its run has succeeded. A process that the run has left behind can keep the pipe open.
const LINGER: Duration = Duration::from_secs(30);

/// How a run has ended, or why that is unknown, and the number of bytes that it has printed.
type Streamed = (Result<Outcome, String>, usize);

/// Opens a direct connection for the output of a run like this one, if that is possible and pays off.
pub(super) async fn outlet_for(runner: &Runner, order: &Order) -> Option<Outlet> {
    if !input::can_be_wrapped(&order.request.program) {
        return None;
    }
    input::peer(runner, order, &input::tool(&runner.policy, "")).outlet().await
}

/// Makes an order fit for [`stream`]. Returns the outlet, unless that has ended meanwhile.
pub(super) fn prepare(runner: &Runner, order: &mut Order, mut outlet: Option<Outlet>) -> Option<Outlet> {
    order.request.ends_with_client = true;
    order.request.receipts = true;
    outlet.take_if(Outlet::is_gone);
    if let Some(outlet) = &outlet {
        order.request.program = input::wrapped(&order.request.program, &input::tool(&runner.policy, "sh"), WRITER, &outlet.pipe);
    }
    outlet
}

/// Starts a run, and writes its standard output to `sink`. It fails if `sink` does, or if that takes nothing within `patience`.
///
/// Nothing is read while `sink` is blocked, so a slow bucket or the rate limit slows the run down, and memory stays constant.
pub(super) async fn stream(
    runner: &Runner,
    order: &Order,
    outlet: Option<Outlet>,
    transcript: &Mutex<Transcript>,
    sink: &mut (impl AsyncWrite + Unpin),
    patience: Duration,
) -> io::Result<Streamed> {
    let run = runner.wait(order, transcript);
    let write = async |piece: &[u8]| tokio::join!(write_steadily(sink, piece, patience), pace(piece.len(), runner.rate_limit)).0;
    match outlet {
        Some(mut outlet) => Box::pin(over_connection(run, &mut outlet.data, write)).await,
        None => through_runner(run, transcript, write).await,
    }
}

async fn through_runner(
    run: impl Future<Output = Result<Outcome, String>>,
    transcript: &Mutex<Transcript>,
    mut write: impl AsyncFnMut(&[u8]) -> io::Result<()>,
) -> io::Result<Streamed> {
    let mut run = pin!(run);
    let mut piece = Vec::new();
    let mut bytes = 0;
    loop {
        let ended = poll_fn(|context| match run.as_mut().poll(context) {
            Poll::Pending if transcript.lock().output.is_empty() => Poll::Pending,
            Poll::Pending => Poll::Ready(None),
            Poll::Ready(ended) => Poll::Ready(Some(ended)),
        });
        let ended = ended.await;
        piece.clear();
        std::mem::swap(&mut piece, &mut transcript.lock().output);
        write(&piece).await?;
        bytes += piece.len();
        if let Some(ended) = ended {
            return Ok((ended, bytes));
        }
    }
}

/// The run counts as ended only when all of its output has arrived.
async fn over_connection(
    run: impl Future<Output = Result<Outcome, String>>,
    data: &mut (impl AsyncRead + Unpin),
    mut write: impl AsyncFnMut(&[u8]) -> io::Result<()>,
) -> io::Result<Streamed> {
    let mut run = pin!(run);
    let mut succeeded = None;
    let mut piece = Vec::with_capacity(PIECE);
    let mut bytes = 0;
    loop {
        piece.clear();
        let read = tokio::select! {
            biased;
            ended = &mut run, if succeeded.is_none() => match ended {
                Ok(outcome) if outcome.result == (RunResult::Exited { code: 0 }) => {
                    succeeded = Some(outcome);
                    continue;
                }
                failed => return Ok((failed, bytes)),
            },
            read = read_piece(data, &mut piece) => read,
            () = sleep(LINGER), if succeeded.is_some() => Err(io::ErrorKind::TimedOut.into()),
        };
        if let Err(error) = read {
            return Ok((Err(format!("the direct connection has broken: {error}")), bytes));
        }
        if piece.is_empty() {
            return Ok((if let Some(outcome) = succeeded { Ok(outcome) } else { run.await }, bytes));
        }
        write(&piece).await?;
        bytes += piece.len();
    }
}

/// Waits for some bytes, and adds all that have arrived with them. TLS would give them in pieces of 16 KiB.
async fn read_piece(data: &mut (impl AsyncRead + Unpin), piece: &mut Vec<u8>) -> io::Result<()> {
    let mut length = data.read_buf(piece).await?;
    while length > 0 && piece.len() < PIECE {
        length = data.read_buf(piece).now_or_never().transpose()?.unwrap_or_default();
    }
    Ok(())
}

/// Writes in small parts, so that a slow repository does not count as one that hangs.
async fn write_steadily(sink: &mut (impl AsyncWrite + Unpin), bytes: &[u8], patience: Duration) -> io::Result<()> {
    for part in bytes.chunks(PIECE) {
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
    use futures::{StreamExt as _, stream};
    use tokio::time::Instant;
    use tokio_util::io::StreamReader;

    use super::*;

    /// What a run with this exit code gives, if its connection has five bytes and then does this. The run ends before or after that.
    async fn over(code: i32, then: &str, is_run_first: bool) -> Result<(RunResult, usize), String> {
        let (run_delay, data_delay) = if is_run_first { (1, 2) } else { (2, 1) };
        let run = sleep(Duration::from_secs(run_delay)).map(|()| Ok(Outcome::of("run", RunResult::Exited { code })));
        let pieces = stream::once(sleep(Duration::from_secs(data_delay)).map(|()| Ok(&b"hello"[..])));
        let rest = match then {
            "ends" => stream::empty().boxed(),
            "breaks" => stream::iter([Err(io::Error::other("cut"))]).boxed(),
            _ => stream::pending().boxed(),
        };
        let mut data = StreamReader::new(pieces.chain(rest).boxed());
        let (ended, bytes) = over_connection(run, &mut data, async |_| Ok(())).await.unwrap();
        ended.map(|outcome| (outcome.result, bytes))
    }

    #[tokio::test(start_paused = true)]
    async fn a_run_over_a_connection_succeeds_only_if_both_have_ended_well() {
        for is_run_first in [true, false] {
            assert_eq!(over(0, "ends", is_run_first).await, Ok((RunResult::Exited { code: 0 }, 5)));
            assert!(over(0, "breaks", is_run_first).await.unwrap_err().contains("cut"));
            assert!(over(0, "hangs", is_run_first).await.unwrap_err().contains("timed out"));
            for then in ["ends", "hangs"] {
                assert_eq!(over(3, then, is_run_first).await.unwrap().0, RunResult::Exited { code: 3 });
            }
        }
    }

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
