//! The runner's output over one exec.

use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use guardian_hook::protocol::{Collected, MAX_COMPLAINT, MAX_OUTCOME, MAX_PROBES, NO_SUCH_COMMAND, Outcome, RunResult, Streamed};
use guardian_lifecycle::metric;
use guardian_objects::names;
use guardian_policy::MAX_METRICS;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::error::ExecError;
use crate::exec::Process;

/// How long the output may arrive after the status. Both use the same connection.
const DRAIN: Duration = Duration::from_millis(200);
/// Maximum number of bytes read from the runner's standard output: one line with the outcome, and the same again for unexpected messages.
const MAX_STDOUT: usize = 2 * MAX_OUTCOME;
/// All queries of a policy fit into one request, and their answers into what is read: escaping makes up to six bytes of one, and the names are added.
const _: () =
    assert!(MAX_METRICS < MAX_PROBES && (MAX_METRICS + 1) * (6 * (metric::MAX_OUTPUT + MAX_COMPLAINT) + 1024) <= MAX_STDOUT);
/// Maximum number of bytes read from its standard error: a few sentences.
const MAX_STDERR: usize = 4 * 1024;
/// The exit code of a process that SIGKILL has ended. The kernel sends it to all processes of a container when the first one ends.
const KILLED: &str = "137";

/// A running exec of the runner.
pub(super) struct Session {
    pub(super) opened: tokio::time::Instant,
    stdin: DuplexStream,
    stdout: DuplexStream,
    stderr: DuplexStream,
    status: Shared<BoxFuture<'static, Option<Status>>>,
    /// Dropping it closes the connection.
    _connection: JoinSet<()>,
}

/// The output of a runner that has ended.
pub(super) struct RunnerOutput {
    stdout: Vec<u8>,
    stderr: Vec<u8>,
    status: Status,
}

/// Callback that receives each complete line of standard output. Returns whether the line is kept.
pub(super) type Listener<'h> = &'h mut (dyn FnMut(&[u8]) -> bool + Send);

/// Callback that receives the bytes that follow a [`Streamed::Raw`] line.
pub(super) type RawListener<'h> = &'h mut (dyn FnMut(&[u8]) + Send);

impl Session {
    pub(super) fn new(Process { stdin, stdout, stderr, status, connection }: Process) -> Self {
        Self {
            opened: tokio::time::Instant::now(),
            stdin,
            stdout,
            stderr,
            status: status.map(Result::ok).boxed().shared(),
            _connection: connection,
        }
    }

    /// Whether the runner has ended.
    pub(super) fn has_ended(&self) -> bool {
        self.status.clone().now_or_never().is_some()
    }

    /// Completes when the connection ends, and says whether the runner was killed. The future does not keep the connection open.
    pub(super) fn is_killed(&self) -> BoxFuture<'static, bool> {
        let is_killed = |status: Status| {
            let mut causes = status.details.and_then(|details| details.causes).into_iter().flatten();
            causes.any(|cause| cause.reason.as_deref() == Some("ExitCode") && cause.message.as_deref() == Some(KILLED))
        };
        self.status.clone().map(move |status| status.is_some_and(is_killed)).boxed()
    }

    /// Sends a message and reads until the runner has ended, or until `enough` completes; then returns `None`. Only the status shows that the
    /// runner has ended: its streams may close early, late, or never.
    pub(super) async fn converse(
        &mut self,
        message: &[u8],
        listener: Listener<'_>,
        enough: impl Future<Output = ()>,
    ) -> Result<Option<RunnerOutput>, ExecError> {
        self.exchange(message, Captured::new(MAX_STDOUT, listener), enough).await
    }

    /// Like [`Self::converse`], for a request that has `raw`.
    pub(super) async fn converse_raw<'h>(
        &mut self,
        message: &[u8],
        listener: Listener<'h>,
        raw: RawListener<'h>,
        enough: impl Future<Output = ()>,
    ) -> Result<Option<RunnerOutput>, ExecError> {
        self.exchange(message, Captured { raw: Some(raw), ..Captured::new(MAX_STDOUT, listener) }, enough).await
    }

    async fn exchange(
        &mut self,
        message: &[u8],
        mut stdout: Captured<'_>,
        enough: impl Future<Output = ()>,
    ) -> Result<Option<RunnerOutput>, ExecError> {
        let Self { stdin, stdout: out, stderr: err, status, .. } = self;
        let mut all = |_: &[u8]| true;
        let mut stderr = Captured::new(MAX_STDERR, &mut all);
        let status = {
            let receipts = Semaphore::new(0);
            let receive = async {
                drain(out, &mut stdout, &receipts).await;
                receipts.close();
            };
            let talk = async { tokio::join!(send(stdin, message, &receipts), receive, drain(err, &mut stderr, &receipts)) };
            let mut talk = std::pin::pin!(talk);
            tokio::select! {
                () = enough => return Ok(None),
                status = status.clone() => {
                    let _ = timeout(DRAIN, talk).await;
                    status
                }
                _ = &mut talk => status.clone().await,
            }
        };
        let status = status.ok_or(ExecError::Cut)?;
        Ok(Some(RunnerOutput { stdout: stdout.end(), stderr: stderr.end(), status }))
    }
}

/// Sends a message, and then a receipt for each permit. The pipe stays open until the end, because closing it ends the connection. If writing
/// fails, the status shows it.
async fn send(stdin: &mut DuplexStream, mut message: &[u8], receipts: &Semaphore) {
    while stdin.write_all(message).await.is_ok()
        && let Ok(permit) = receipts.acquire().await
    {
        permit.forget();
        message = b"\n";
    }
}

/// Reads until the end of the stream, and adds a permit for each receipt that it asks for.
async fn drain(mut reader: impl AsyncRead + Unpin, connections: &mut Captured<'_>, receipts: &Semaphore) {
    let mut buffer = vec![0; if connections.raw.is_some() { 64 * 1024 } else { 16 * 1024 }];
    while let Ok(n @ 1..) = reader.read(&mut buffer).await {
        connections.take(buffer.get(..n).unwrap_or_default());
        receipts.add_permits(std::mem::take(&mut connections.receipts));
    }
}

/// The first bytes of a stream, without the lines that the listener does not keep.
struct Captured<'h> {
    bytes: Vec<u8>,
    most: usize,
    /// The current, incomplete line.
    line: Vec<u8>,
    listener: Listener<'h>,
    raw: Option<RawListener<'h>>,
    /// How many raw bytes come before the next line.
    raw_left: usize,
    /// How many receipts the runner has newly asked for.
    receipts: usize,
}

impl<'h> Captured<'h> {
    const fn new(most: usize, listener: Listener<'h>) -> Self {
        Self { bytes: Vec::new(), most, line: Vec::new(), listener, raw: None, raw_left: 0, receipts: 0 }
    }

    fn take(&mut self, mut read: &[u8]) {
        while !read.is_empty() {
            read = if self.raw_left > 0 { self.take_raw(read) } else { self.take_line(read) };
        }
    }

    /// Passes on raw bytes, and returns what follows them.
    fn take_raw<'r>(&mut self, read: &'r [u8]) -> &'r [u8] {
        let (bytes, rest) = read.split_at(self.raw_left.min(read.len()));
        self.raw_left -= bytes.len();
        if let Some(raw) = &mut self.raw {
            raw(bytes);
        }
        rest
    }

    /// Reads up to the end of the current line, and returns what follows it.
    fn take_line<'r>(&mut self, read: &'r [u8]) -> &'r [u8] {
        let (piece, rest) = read.split_at(read.iter().position(|b| *b == b'\n').map_or(read.len(), |at| at + 1));
        keep(&mut self.line, self.most, piece);
        if piece.ends_with(b"\n") {
            let line = std::mem::take(&mut self.line);
            match self.raw.as_ref().and_then(|_| serde_json::from_slice(&line).ok()) {
                Some(Streamed::Raw { length }) => self.raw_left = usize::try_from(length).unwrap_or(usize::MAX),
                Some(Streamed::Receipt) => self.receipts += 1,
                _ if (self.listener)(&line) => keep(&mut self.bytes, self.most, &line),
                _ => {}
            }
        }
        rest
    }

    fn end(mut self) -> Vec<u8> {
        keep(&mut self.bytes, self.most, &self.line);
        self.bytes
    }
}

fn keep(bytes: &mut Vec<u8>, most: usize, more: &[u8]) {
    let room = most.saturating_sub(bytes.len());
    bytes.extend(more.iter().take(room));
}

impl RunnerOutput {
    pub(super) fn outcome(&self, run_id: &str) -> Result<Outcome, ExecError> {
        let text = String::from_utf8_lossy(&self.stdout);
        let outcome = text.lines().rev().find_map(|line| serde_json::from_str::<Outcome>(line).ok());
        match outcome {
            Some(outcome) if outcome.run_id == run_id || outcome.run_id.is_empty() => Ok(outcome),
            Some(other) => Err(ExecError::NoOutcome(format!("it answered for run {:?}", other.run_id))),
            // The folder had the record of this run, if the run has started.
            None if self.has_vanished() => Ok(Outcome::of(run_id, RunResult::Interrupted)),
            None if self.is_missing() => Ok(Outcome::of(run_id, RunResult::NotFound { what: names::RUNNER.to_owned() })),
            None if self.is_outdated() => {
                Ok(Outcome::of(run_id, RunResult::NotStarted { message: ExecError::Unsupported.to_string() }))
            }
            None => Err(ExecError::NoOutcome(self.complaint())),
        }
    }

    /// Whether the runner has answered. The answers themselves have already been passed on.
    pub(super) fn collected(&self) -> Result<(), ExecError> {
        let lines = self.stdout.split(|b| *b == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        let lines: Vec<Collected> = lines.collect();
        let refusal = lines.iter().find_map(|line| match line {
            Collected::Refused { why } => Some(why),
            _ => None,
        });
        // The runner reports the usage last. The API server also reports a success if it has lost the kubelet.
        let is_whole = lines.iter().any(|line| matches!(line, Collected::Usage(_)));
        match refusal {
            Some(why) => Err(ExecError::Refused(guardian_lifecycle::refusal(why))),
            None if !is_whole && self.status.status.as_deref() == Some("Success") => Err(ExecError::Cut),
            None if !lines.is_empty() => Ok(()),
            None if self.is_missing() || self.has_vanished() => Err(ExecError::NoRunner),
            None if self.is_outdated() => Err(ExecError::Unsupported),
            None => Err(ExecError::NoOutcome(self.complaint())),
        }
    }

    /// Whether the container runtime could not find the runner, so that nothing was started. containerd says so in the message of the status. CRI-O has only
    /// the exit status there, and the words of runc or crun are on standard error, where a command may have printed the same about another file.
    fn is_missing(&self) -> bool {
        let says = |text: &str| {
            let text = text.to_lowercase();
            text.contains("no such file or directory") || text.contains("executable file") && text.contains("not found")
        };
        let stderr = String::from_utf8_lossy(&self.stderr);
        let is_about_runner = self.stdout.is_empty() && stderr.contains(names::RUNNER);
        says(self.status.message.as_deref().unwrap_or_default()) || is_about_runner && says(&stderr)
    }

    /// Whether the folder of a copied runner is gone, or belongs to another user.
    fn has_vanished(&self) -> bool {
        String::from_utf8_lossy(&self.stderr).contains(super::copy::VANISHED)
    }

    /// Whether the runner does not know the command, because it is older than this.
    fn is_outdated(&self) -> bool {
        String::from_utf8_lossy(&self.stderr).contains(NO_SUCH_COMMAND)
    }

    fn complaint(&self) -> String {
        let stderr = String::from_utf8_lossy(&self.stderr);
        let said = stderr.lines().rfind(|line| !line.trim().is_empty());
        let said = said.or(self.status.message.as_deref()).unwrap_or("there was no output");
        said.chars().map(|c| if c.is_control() { ' ' } else { c }).take(256).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(stdout: &str, stderr: &str, message: &str) -> RunnerOutput {
        let status = Status { message: Some(message.into()), ..Status::default() };
        RunnerOutput { stdout: stdout.into(), stderr: stderr.into(), status }
    }

    const EXITED: &str = r#"{"version":1,"runId":"r-1","result":{"kind":"exited","code":3},"durationMs":5}"#;

    #[test]
    fn the_outcome_is_the_last_line_that_is_one() {
        let output = output(&format!("a login banner\n{EXITED}\n\n"), "", "");
        assert_eq!(output.outcome("r-1").unwrap().result, RunResult::Exited { code: 3 });
    }

    #[test]
    fn an_answer_for_another_run_is_no_outcome() {
        let error = output(EXITED, "", "").outcome("r-2").unwrap_err();
        assert_eq!(error.to_string(), "the runner ended without an outcome: it answered for run \"r-1\"");
    }

    #[test]
    fn a_status_without_an_outcome_is_not_a_success() {
        let error = output("", "panicked\u{1b}[0m\n", "command terminated with exit code 101").outcome("r-1").unwrap_err();
        assert_eq!(error.to_string(), "the runner ended without an outcome: panicked [0m");
        assert!(matches!(output("", "", "").outcome("r-1"), Err(ExecError::NoOutcome(_))));
    }

    #[test]
    fn a_pod_without_a_runner_is_told_at_once_whichever_runtime_says_so() {
        let of_cri_o = "command terminated with non-zero exit code: exit status 1";
        for (stderr, message) in [
            ("", "exec: \"/guardian/guardian-hook\": stat /guardian/guardian-hook: no such file or directory"),
            ("", "executable file not found in $PATH"),
            (
                "exec failed: unable to start container process: exec: \"/guardian/guardian-hook\": stat /guardian/guardian-hook: no such file or directory",
                of_cri_o,
            ),
            ("executable file `/guardian/guardian-hook` not found: No such file or directory", of_cri_o),
        ] {
            let missing = output("", stderr, message);
            assert_eq!(missing.outcome("r-1").unwrap().result, RunResult::NotFound { what: "/guardian/guardian-hook".into() });
            assert!(matches!(missing.collected(), Err(ExecError::NoRunner)), "{stderr}");
        }
        let of_the_runner = output("", "guardian-hook: /guardian/pod.json: No such file or directory", of_cri_o);
        assert!(matches!(of_the_runner.collected(), Err(ExecError::NoOutcome(_))), "it is there, and may have started something");
    }

    #[test]
    fn answers_are_the_lines_that_are_some_and_each_is_told_once_it_is_whole() {
        let usage = r#"{"kind":"usage","memoryBytes":1}"#;
        let text = format!("a login banner\n{usage}\n\n{{\"kind\":\"disk\"}}\n{usage}");
        assert!(output(&text, "", "").collected().is_ok());
        let (mut news, mut told) = (0, Vec::new());
        let mut hear = |line: &[u8]| {
            news += 1;
            told.extend(serde_json::from_slice::<Collected>(line));
            true
        };
        let mut connections = Captured::new(MAX_STDOUT, &mut hear);
        text.as_bytes().chunks(1).for_each(|byte| connections.take(byte));
        assert_eq!(connections.end(), text.as_bytes());
        assert_eq!(news, 4, "lines");
        assert_eq!(told, [serde_json::from_str::<Collected>(usage).unwrap(), Collected::Unknown]);
    }

    #[test]
    fn a_success_before_the_last_answer_is_a_cut_connection() {
        for (line, is_cut) in [(r#"{"kind":"disk"}"#, true), (r#"{"kind":"usage","memoryBytes":1}"#, false)] {
            let mut ended = output(line, "", "");
            ended.status.status = Some("Success".to_owned());
            assert_eq!(matches!(ended.collected(), Err(ExecError::Cut)), is_cut, "{line}");
        }
    }

    #[test]
    fn a_runner_that_does_not_answer_questions_says_why() {
        let old = output("", "guardian-hook: no such command, see guardian-hook --help\n", "command terminated with exit code 2");
        assert!(matches!(old.collected(), Err(ExecError::Unsupported)));
        let none = output("", "", "stat /guardian/guardian-hook: no such file or directory");
        assert!(matches!(none.collected(), Err(ExecError::NoRunner)));
        let other = output(r#"{"kind":"refused","why":{"kind":"otherPod","uid":"x"}}"#, "", "").collected().unwrap_err();
        assert_eq!(other.to_string(), "the runner refused: this is another pod with the same name (x)");
        assert!(matches!(output("", "", "").collected(), Err(ExecError::NoOutcome(_))));
    }

    #[tokio::test]
    async fn output_beyond_the_cap_is_read_and_dropped() {
        let endless = tokio::io::repeat(b'x').take(5_000_000);
        let mut all = |_: &[u8]| true;
        let mut connections = Captured::new(1000, &mut all);
        drain(endless, &mut connections, &Semaphore::new(0)).await;
        assert_eq!(connections.end().len(), 1000);
    }

    #[tokio::test]
    async fn each_request_for_a_receipt_is_answered_and_nothing_else_is_sent() {
        let text = format!("{{\"kind\":\"receipt\"}}\n{{\"kind\":\"raw\",\"length\":19}}\n{0}{0}", "{\"kind\":\"receipt\"}\n");
        let (mut all, mut raw, receipts) = (|_: &[u8]| true, |_: &[u8]| (), Semaphore::new(0));
        let mut captured = Captured { raw: Some(&mut raw), ..Captured::new(MAX_STDOUT, &mut all) };
        drain(text.as_bytes(), &mut captured, &receipts).await;
        let ((mut stdin, mut runner), mut sent) = (tokio::io::duplex(64), Vec::new());
        assert!(send(&mut stdin, b"request", &receipts).now_or_never().is_none());
        runner.read_buf(&mut sent).await.unwrap();
        assert_eq!((sent.as_slice(), captured.end().len()), (&b"request\n\n"[..], 0));
    }

    #[test]
    fn raw_bytes_are_never_taken_for_lines_wherever_the_reads_end() {
        let data = format!("{EXITED}\n{{\"kind\":\"raw\",\"length\":1}}\nno line end");
        let piece = format!("{{\"kind\":\"raw\",\"length\":{}}}\n{data}", data.len());
        let text = format!("{piece}{piece}{EXITED}\n");
        for size in 1..=text.len() {
            let mut passed = Vec::new();
            let (mut all, mut raw) = (|_: &[u8]| true, |bytes: &[u8]| passed.extend_from_slice(bytes));
            let mut captured = Captured { raw: Some(&mut raw), ..Captured::new(MAX_STDOUT, &mut all) };
            text.as_bytes().chunks(size).for_each(|chunk| captured.take(chunk));
            assert_eq!(captured.end(), format!("{EXITED}\n").as_bytes());
            assert_eq!(passed, data.repeat(2).as_bytes());
        }
    }

    #[test]
    fn the_lines_of_a_stream_are_told_as_they_are_complete_and_the_outcome_is_kept() {
        let text = format!("a login banner\n{{\"kind\":\"stdout\",\"data\":\"YQ==\"}}\n{{\"kind\":\"newer\"}}\n{EXITED}\n");
        let mut told = Vec::new();
        let mut heard = |line: &[u8]| serde_json::from_slice::<Streamed>(line).map(|streamed| told.push(streamed)).is_err();
        let mut connections = Captured::new(MAX_STDOUT, &mut heard);
        text.as_bytes().chunks(7).for_each(|chunk| connections.take(chunk));
        let output = RunnerOutput { stdout: connections.end(), stderr: Vec::new(), status: Status::default() };
        assert_eq!(told, [Streamed::of(false, b"a"), Streamed::Unknown]);
        assert_eq!(output.outcome("r-1").unwrap().result, RunResult::Exited { code: 3 });
    }
}
