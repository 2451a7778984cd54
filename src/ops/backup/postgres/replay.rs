//! The steps of `replay.sh`, in which a base backup is unpacked and the log is replayed. They get all files through their standard
//! input, and never the credentials of the repository.

use std::time::Duration;

use guardian_backup::postgres::replayable::Stop;
use guardian_backup::postgres::wal::position_text;
use guardian_backup::postgres::{BASE_FILE, Mark, Recovery};
use guardian_objects::quantity::counted;
use tokio::io::{self, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, DuplexStream};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::files::Framing;
use super::repository::{Repository, find_in_log, send_log};
use super::{BUFFER, Unrestorable, sparse};
use crate::ops::backup::step::unless_stopped;
use crate::ops::backup::upload::Upload;
use crate::plumbing::exec::{ExecError, has_unknown_outcome};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Excerpt, printable};

const SCRIPT: &str = guardian_backup::postgres::scripts::REPLAY;
/// The line with which a step says that it needs no more input.
const ENDED: &str = "ended";
/// The line with which a step that fails blames the archive.
const UNRESTORABLE: &str = "unrestorable";
/// The first line of the step `prepare` if an interrupted run of this restore has put the data in place already.
const INSTALLED: &str = "installed\n";
/// How long a restore that has failed may take to remove its files.
const CLEANING: Duration = Duration::from_mins(1);
/// The original may have raised `max_prepared_transactions` and lowered it again between two runs, or an earlier guardian has not recorded it.
const LEAST_PREPARED: u32 = 200;
/// The most bytes of a log that are kept in memory.
const SHORT_LOG: u64 = 128 << 20;

/// A place with the database's programs, in which commands run.
pub(crate) trait Shell {
    /// Its name, for messages.
    fn name(&self) -> &str;

    /// The paths below which files last.
    fn volumes(&self) -> Vec<&str>;

    /// Starts a command. `input` is the number of bytes that it is about to get, if it reads any.
    async fn start(&self, command: Vec<String>, input: Option<u64>) -> Result<Upload, Failure>;

    /// Tells the user what happens there.
    fn tell(&self, sentence: &str) {
        say!("{sentence}");
    }
}

/// What a restore reads, and where it stops.
pub(crate) struct Target {
    pub(crate) recovery: Recovery,
    stop: Stop,
    /// The input of the step `replay`, if it was read ahead.
    short_log: Option<Vec<u8>>,
}

impl Target {
    /// Reads the end of the log, and finds the record before which the replay stops.
    pub(crate) async fn find(repository: &impl Repository, recovery: Recovery) -> Result<Self, Failure> {
        let mut search = recovery.search();
        let found = find_in_log(repository, &recovery.last_part, |record| {
            search.take(&record);
            search.found()
        });
        let found = found.await?.or_else(|| recovery.mark.last.map(|last| search.at_end(last)));
        let stop = found.ok_or_else(|| Unrestorable(format!("the stored log has no commit after {}", recovery.moment)))?;
        Ok(Self { recovery, stop, short_log: None })
    }

    /// Reads a short log into memory, for a caller that has to wait for a pod anyway. Each piece of it takes a new start of restic.
    /// A failure is left to the replay, which may not need the part that cannot be read.
    pub(super) async fn read_ahead(self, repository: &impl Repository, stop: &CancellationToken) -> Self {
        let mut log = Vec::new();
        let is_read = self.recovery.log.bytes() <= SHORT_LOG && self.write_log(repository, &mut log, stop).await.is_ok();
        Self { short_log: is_read.then_some(log), ..self }
    }

    /// Writes the log as the step `replay` reads it. If that no longer reads, its own result says why.
    async fn write_log(
        &self,
        repository: &impl Repository,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        if let Some(log) = &self.short_log {
            drop(stop.run_until_cancelled(to.write_all(log)).await);
            return Ok(());
        }
        let log = &self.recovery.log;
        send_log(repository, (&log.history, &log.pieces), Framing::Sparse, to, stop).await?;
        drop(to.write_all(sparse::END).await);
        Ok(())
    }

    /// What the restored data is, as the end of a sentence.
    pub(crate) fn data(&self) -> String {
        let except = self.stop.left_out_from.map(|time| {
            format!(", except for the commits from {time} on, because a DROP DATABASE had removed its files by then")
        });
        format!("the data as it was at {}{}", self.recovery.moment, except.unwrap_or_default())
    }
}

/// What a step reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Nothing,
    Files,
    Log,
}

/// One restore in one place.
pub(crate) struct Replayer<'a, R, S> {
    pub(crate) repository: &'a R,
    pub(crate) shell: &'a S,
    pub(crate) target: &'a Target,
    pub(crate) keeps_subscriptions: bool,
}

impl<R: Repository, S: Shell> Replayer<'_, R, S> {
    /// Leaves a private server that has the data of the moment, and in which each database has opened.
    pub(crate) async fn restore(&self) -> Result<(), Failure> {
        self.step("prepare", "", Input::Nothing).await?;
        self.replay().await?;
        self.tell("check").await
    }

    /// Restores, and checks that the first transaction of the mark is there, and the second is not.
    pub(super) async fn prove(&self) -> Result<(), Failure> {
        let Mark { before, after, .. } = self.target.recovery.mark;
        self.step("prepare", "", Input::Nothing).await?;
        self.replay().await?;
        // PostgreSQL refuses to give the status of a transaction that it has never heard of.
        let is_committed = |id| {
            format!(
                "case when '{id}' < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status('{id}') = 'committed' else false end"
            )
        };
        // The step `check` comes afterwards, because a change that it makes gets the ID of the second transaction.
        let query = format!("select {}, {}", is_committed(before), is_committed(after));
        match self.query(&query).await?.trim() {
            "t|f" => self.tell("check").await,
            "t|t" => Err(Unrestorable(format!("transaction {after}, which was committed after that moment, is there")).into()),
            _ => Err(Unrestorable(format!("transaction {before}, which was committed before that moment, is missing")).into()),
        }
    }

    /// Restores, sets the pod's passwords, stops the private server, and moves the data to where the chart expects it. After a failure,
    /// it removes what it has unpacked, unless a step may still be working on those files.
    pub(crate) async fn install(&self) -> Result<(), Failure> {
        if let Some(notes) = self.step("prepare", "", Input::Nothing).await?.strip_prefix(INSTALLED) {
            self.shell.tell("An earlier run of this command has restored the data already.");
            notes.lines().for_each(|line| self.shell.tell(&printable(line)));
            return Ok(());
        }
        let install = async {
            self.replay().await?;
            self.tell("check").await?;
            self.tell("install").await
        };
        let installed = install.await;
        if let Err(error) = &installed {
            // This step also runs after the user has interrupted the restore.
            let abandon =
                async { timeout(CLEANING, self.step_until("abandon", "", Input::Nothing, &CancellationToken::new())).await };
            if has_unknown_outcome(error) || !matches!(abandon.await, Ok(Ok(_))) {
                self.shell.tell("Warning: the volume keeps unfinished files of this restore. No database can start on those.");
            }
        }
        installed
    }

    /// Asks the private server.
    pub(crate) async fn query(&self, query: &str) -> Result<String, Failure> {
        self.step("query", query, Input::Nothing).await
    }

    async fn replay(&self) -> Result<(), Failure> {
        let Recovery { base, log, moment, .. } = &self.target.recovery;
        self.shell.tell(&format!("Unpacking the base backup of {:.0} in {}.", base.time, self.shell.name()));
        self.step("unpack", "", Input::Files).await?;
        let segments = log.pieces.iter().map(|piece| piece.names.len()).sum::<usize>();
        self.shell.tell(&format!("Replaying up to {} of the log, until {moment}.", counted(segments, "segment")));
        self.step("replay", "", Input::Log).await.map(drop)
    }

    /// Runs a step whose output is meant for the user.
    async fn tell(&self, step: &str) -> Result<(), Failure> {
        self.step(step, "", Input::Nothing).await?.lines().for_each(|line| self.shell.tell(&printable(line)));
        Ok(())
    }

    fn command(&self, step: &str, query: &str, input: Input) -> Vec<String> {
        let Target { recovery: recovery @ Recovery { base, mark, needs, .. }, stop, .. } = self.target;
        let (history_file, history) = mark.lineage.history_file();
        let flag = |is_set| if is_set { "yes" } else { "" }.to_owned();
        let variables = [
            ("STEP", step.to_owned()),
            ("QUERY", query.to_owned()),
            ("HAS_INPUT", flag(input != Input::Nothing)),
            ("KEEP_SUBSCRIPTIONS", flag(self.keeps_subscriptions)),
            ("RESTORE", recovery.name()),
            ("VOLUMES", self.shell.volumes().join("\n")),
            ("FOLDER", base.folder.clone()),
            ("PGDATA", base.pgdata.clone()),
            ("VERSION", base.version.to_string()),
            ("USER", base.user.clone()),
            ("LIBRARIES", base.libraries.clone()),
            ("INVALID", Vec::from_iter(base.invalid.iter().map(u32::to_string)).join(",")),
            ("SEGMENT_MEGABYTES", (base.history.segment_size >> 20).to_string()),
            ("PREPARED", needs.prepared.max(LEAST_PREPARED).to_string()),
            ("STOP", position_text(stop.position)),
            ("INCLUSIVE", stop.is_inclusive.to_string()),
            ("TIMELINE", mark.lineage.timeline.to_string()),
            ("HISTORY_FILE", history_file),
            ("HISTORY", history),
        ];
        let variables = variables.map(|(key, value)| format!("GUARDIAN_{key}={value}"));
        ["env".to_owned()].into_iter().chain(variables).chain(["sh", "-c", SCRIPT].map(str::to_owned)).collect()
    }

    /// Runs a step, and returns its output.
    async fn step(&self, step: &str, query: &str, input: Input) -> Result<String, Failure> {
        self.step_until(step, query, input, self.repository.stop()).await
    }

    async fn step_until(&self, step: &str, query: &str, input: Input, stop: &CancellationToken) -> Result<String, Failure> {
        let place = self.shell.name();
        let bytes = match input {
            Input::Nothing => None,
            Input::Files => Some(self.target.recovery.bytes),
            Input::Log => Some(self.target.recovery.log.bytes()),
        };
        let has_ended = stop.child_token();
        let (mut sink, source) = io::duplex(BUFFER);
        // restic opens the repository while the step is being started.
        let send = async {
            let sent = self.send(input, &mut sink, &has_ended).await;
            drop(sink);
            // Recovery needs only the log up to the moment.
            if has_ended.is_cancelled() { Ok(()) } else { sent }
        };
        let run = async {
            let _ends_the_input = has_ended.drop_guard_ref();
            let started = self.shell.start(self.command(step, query, input), bytes);
            let Upload { mut stdin, stdout, mut stderr, has_succeeded } = started.await?;
            let pass_on = async {
                let mut source = BufReader::with_capacity(BUFFER, source);
                drop(has_ended.run_until_cancelled(io::copy_buf(&mut source, &mut stdin)).await);
                drop(stdin.shutdown().await);
            };
            let mut errors = Vec::new();
            let ((), output, _, has_succeeded) =
                tokio::join!(pass_on, listen(stdout, input, &has_ended), stderr.read_to_end(&mut errors), has_succeeded);
            Ok((output, errors, has_succeeded))
        };
        let (sent, ran) = tokio::join!(send, unless_stopped(stop, run));
        let (output, errors, has_succeeded) = ran?;
        // A cut connection also makes the sending fail.
        if has_succeeded.is_some() {
            sent?;
        }
        match has_succeeded {
            Some(true) => Ok(output),
            Some(false) => {
                let mut excerpt = Excerpt::default();
                String::from_utf8_lossy(&errors).lines().for_each(|line| excerpt.push(&printable(line)));
                let message = format!("the step `{step}` in {place} has failed: {excerpt}");
                Err(if output.lines().any(|line| line == UNRESTORABLE) { Unrestorable(message).into() } else { message.into() })
            }
            None => Err(ExecError::unknown(&format!("the connection to {place} has ended during the step `{step}`")).into()),
        }
    }

    async fn send(&self, input: Input, to: &mut (impl AsyncWrite + Unpin), stop: &CancellationToken) -> Result<(), Failure> {
        match input {
            Input::Nothing => Ok(()),
            Input::Files => self.repository.read(&self.target.recovery.files, BASE_FILE, to, stop).await,
            Input::Log => self.target.write_log(self.repository, to, stop).await,
        }
    }
}

/// Returns the output of a step, and cancels `has_ended` as soon as the step needs no more input.
async fn listen(stdout: DuplexStream, input: Input, has_ended: &CancellationToken) -> String {
    let _ends_the_input = has_ended.drop_guard_ref();
    let mut lines = BufReader::new(stdout).split(b'\n');
    let mut output = String::new();
    while let Ok(Some(line)) = lines.next_segment().await {
        let line = String::from_utf8_lossy(&line);
        if input != Input::Nothing && line == ENDED { has_ended.cancel() } else { output += &(line + "\n") }
    }
    output
}
