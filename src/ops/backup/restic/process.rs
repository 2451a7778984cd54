//! One process of restic. It is ended with SIGINT, on which it removes its lock.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Display, Formatter};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use guardian_backup::damage;
use guardian_backup::repository::{Omission, Requests};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::io::{self, AsyncBufReadExt as _, AsyncWrite, BufReader, Split};
use tokio::process::{Child, ChildStderr, Command};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::ops::backup::pipe;
use crate::plumbing::messages::{Excerpt, printable};

/// How long restic may take to remove its lock.
const GRACE: Duration = Duration::from_secs(10);
/// The size of the pieces in which its output is passed on.
const BUFFER: usize = 256 << 10;
const UNREACHABLE: &str = ". It cannot connect to the repository. If a NetworkPolicy restricts the Job, name the port in --egress-ports \
    or in the repository's `egressPorts`, and behind a Service its targetPort. restic says";
/// Words in restic's messages, each with the advice for them.
const HINTS: [(&str, &str); 4] = [
    (
        "specify repository location",
        ". Add `--secret NAMESPACE/NAME` with the Secret of the backups if this command has that flag, or set RESTIC_REPOSITORY and restic's \
         other variables. restic says",
    ),
    ("dial tcp", UNREACHABLE),
    (
        "bucket does not exist",
        ". Check RESTIC_REPOSITORY. A new repository needs `restic init`, or its Job NAME-init. restic says",
    ),
    ("unknown authority", ". Name the certificate authority of the server in RESTIC_CACERT. restic says"),
];

/// Why restic has not succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    NoRepository,
    /// Another process has a lock that excludes this one.
    Locked,
    /// The lock could not be written.
    ReadOnly,
    /// The caller has ended it, or no longer takes its output.
    Stopped,
    /// The list of snapshots is not complete.
    Omitted(Omission),
    /// Stored data is missing or wrong.
    Damaged,
    /// Anything else, in a few words.
    Other(String),
}

#[derive(Debug, thiserror::Error)]
pub(super) struct ResticError {
    verb: String,
    pub(super) problem: Problem,
    pub(super) messages: Excerpt,
}

impl Display for ResticError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let why = match &self.problem {
            Problem::NoRepository => {
                return f.write_str("the repository does not exist: check RESTIC_REPOSITORY, or create it with `restic init` or its Job NAME-init");
            }
            Problem::Stopped => return write!(f, "`restic {}` was stopped", self.verb),
            Problem::Damaged => {
                return write!(f, "`restic {}` has failed. {}. restic says: {}", self.verb, damage::ADVICE, self.messages);
            }
            Problem::Locked => "the repository stays locked",
            Problem::ReadOnly => "the repository refuses writes",
            Problem::Omitted(_) => "it could not read all snapshots",
            Problem::Other(why) => why,
        };
        let messages = self.messages.to_string();
        // The hint comes first, because a ledger keeps only the beginning of a long message.
        let hint = HINTS.iter().find(|(words, _)| messages.contains(words)).map_or("", |(_, hint)| hint);
        write!(f, "`restic {}` has failed ({why}){hint}: {messages}", self.verb)
    }
}

/// The text of a line of `--json`. restic has it at the top, or within `error`.
fn message_of(event: &Value) -> String {
    let places = [event].into_iter().chain(event.get("error"));
    places.filter_map(|place| place.get("message")?.as_str()).collect()
}

/// Runs restic with these arguments, of which the first is its command. `local` is a temporary repository.
pub(super) async fn run(
    local: Option<&Path>,
    arguments: &[&str],
    output: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<(), ResticError> {
    let log = RefCell::new(Log::default());
    let mut command = Command::new("restic");
    if let Some(directory) = local {
        for variable in ["RESTIC_REPOSITORY_FILE", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND", "RESTIC_PASSWORD"] {
            command.env_remove(variable);
        }
        command.env("RESTIC_REPOSITORY", directory).args(["--insecure-no-password", "--no-cache"]);
    }
    command.args(arguments);
    let ended = if stop.is_cancelled() { Err(Problem::Stopped) } else { supervise(command, output, stop, &log).await };
    let Log { messages, requests } = log.into_inner();
    let omissions =
        messages.lines().iter().filter(|_| arguments.first() == Some(&"snapshots")).filter_map(|line| Omission::of(line));
    let problem = match ended.and(omissions.max().map_or(Ok(()), |omission| Err(Problem::Omitted(omission)))) {
        Ok(()) => {
            messages.lines().iter().filter(|line| !is_retry(line)).for_each(|line| say!("restic: {line}"));
            return Ok(());
        }
        Err(Problem::Other(_)) if requests.has_seen_damage() => Problem::Damaged,
        Err(Problem::Other(_)) if requests.has_failed_to_lock() => Problem::ReadOnly,
        Err(problem) => problem,
    };
    Err(ResticError { verb: arguments.first().copied().unwrap_or_default().to_owned(), problem, messages })
}

async fn supervise(
    mut command: Command,
    output: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
    log: &RefCell<Log>,
) -> Result<(), Problem> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let missing = |error| Problem::Other(format!("it cannot be started: {error}. Install restic 0.17 or newer"));
    let mut child = command.spawn().map_err(missing)?;
    let streams = child.stdout.take().zip(child.stderr.take());
    let (stdout, stderr) = streams.ok_or_else(|| Problem::Other("it has no output streams".to_owned()))?;
    pipe::enlarge(&stdout);
    let (mut stdout, mut lines) = (BufReader::with_capacity(BUFFER, stdout), BufReader::new(stderr).split(b'\n'));
    let (began, has_output) = (Instant::now(), Cell::new(false));
    let pass_on = async {
        has_output.set(!stdout.fill_buf().await?.is_empty());
        io::copy_buf(&mut stdout, output).await
    };
    // A restore that has begun would have to start again, so it gets all the patience that restic has.
    let hopeless = async {
        while has_output.get() || log.borrow().requests.hopeless(began.elapsed()).is_none() {
            sleep(Duration::from_secs(1)).await;
        }
    };
    let problem = tokio::select! {
        ended = async { tokio::try_join!(pass_on, listen(&mut lines, began, log), child.wait()) } => match ended {
            Ok((_, (), status)) => return match status.code() {
                Some(0) => Ok(()),
                Some(10) => Err(Problem::NoRepository),
                Some(11) => Err(Problem::Locked),
                _ => Err(Problem::Other(status.to_string())),
            },
            Err(_) => Problem::Stopped,
        },
        () = hopeless => Problem::Other("the repository refuses requests, or does not answer".to_owned()),
        () = stop.cancelled() => Problem::Stopped,
    };
    interrupt(&child);
    // restic would die of a closed pipe before it has removed its lock.
    let (mut discard, ignored) = (io::sink(), RefCell::default());
    let ends = async { tokio::join!(io::copy_buf(&mut stdout, &mut discard), listen(&mut lines, began, &ignored), child.wait()) };
    drop(timeout(GRACE, ends).await);
    Err(problem)
}

fn interrupt(child: &Child) {
    if let Some(pid) = child.id().and_then(|pid| Pid::from_raw(pid.try_into().ok()?)) {
        // It may have ended by itself just now.
        let _ = kill_process(pid, Signal::INT);
    }
}

/// What restic has printed on standard error.
#[derive(Default)]
struct Log {
    messages: Excerpt,
    requests: Requests,
}

fn is_retry(line: &str) -> bool {
    line.contains(" retrying after ")
}

/// Reads restic's messages. Those about repeated requests are printed at once, because they explain a delay.
async fn listen(lines: &mut Split<BufReader<ChildStderr>>, began: Instant, log: &RefCell<Log>) -> io::Result<()> {
    while let Some(line) = lines.next_segment().await? {
        let line = printable(&match serde_json::from_slice(&line) {
            Ok(event @ Value::Object(_)) => message_of(&event),
            _ => String::from_utf8_lossy(&line).into_owned(),
        });
        if is_retry(&line) {
            say!("restic: {line}");
        }
        let mut log = log.borrow_mut();
        log.requests.hear(&line, began.elapsed());
        log.messages.push(line.trim());
    }
    Ok(())
}
