//! What a cluster and restic provide otherwise: a server, a place for a restore, and a repository. The scripts are the real ones.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{self, Stdio};

use futures::FutureExt as _;
use guardian_backup::damage::{self, Finding};
use guardian_backup::postgres::{Archive, Entry, Facts};
use serde_json::json;
use tokio::io::{self, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, DuplexStream};
use tokio::net::UnixStream;
use tokio::process::Command;
use tokio_util::sync::CancellationToken;

use super::super::BUFFER;
use super::super::replay::Shell;
use super::super::repository::Repository;
use super::super::server::{SCRIPT, Server, Step};
use crate::ops::backup::upload::Upload;
use crate::plumbing::failure::Failure;

pub(super) const LIVE: &str = "/data/live";
pub(super) const RESTORED: &str = "/data/restored";
pub(super) const SOCKET: &str = "/tmp";
pub(super) const LOG: &str = "/tmp/server.log";

/// Runs a command line, and returns its output or its errors.
pub(super) fn shell(line: &str, input: &str) -> Result<String, String> {
    let mut command = process::Command::new("sh");
    let piped = command.args(["-ec", line]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(format!("{line}: {}", text(&output.stderr))) }
}

/// Ends the servers in a directory, and deletes it.
pub(super) fn clear(directory: &str) {
    let stop = "pg_ctl -D $data -m immediate stop || true";
    shell(
        &format!("for data in {directory} {directory}/guardian-restore-in-progress/data; do {stop}; done; rm -rf {directory}"),
        "",
    )
    .unwrap();
}

/// The server in [`LIVE`].
#[derive(Clone, Copy)]
pub(super) struct Postgres;

impl Postgres {
    pub(super) fn create(segment_megabytes: u32) -> Self {
        [LIVE, RESTORED].into_iter().for_each(clear);
        let settings = format!(
            "listen_addresses = ''\nunix_socket_directories = '{SOCKET}'\nshared_buffers = 32MB\nwal_keep_size = 512MB\n\
             min_wal_size = {}MB\nautovacuum_naptime = 5s\njit = off\n",
            2 * segment_megabytes
        );
        let create =
            format!("initdb -D {LIVE} -E UTF8 --no-sync --wal-segsize={segment_megabytes}; cat >> {LIVE}/postgresql.conf");
        shell(&create, &settings).unwrap();
        Self.start(LIVE);
        Self
    }

    pub(super) fn start(self, directory: &str) {
        shell(&format!("pg_ctl -D {directory} -l {LOG} start"), "").unwrap();
    }

    pub(super) fn start_as_standby_and_promote(self) {
        shell(&format!("touch {LIVE}/standby.signal"), "").unwrap();
        self.start(LIVE);
        shell(&format!("pg_ctl -D {LIVE} promote"), "").unwrap();
    }

    /// `mode` is `fast`, or `immediate` for a crash.
    pub(super) fn stop(self, mode: &str) {
        shell(&format!("pg_ctl -D {LIVE} -m {mode} stop"), "").unwrap();
    }

    pub(super) fn restart_with(self, settings: &str) {
        self.sql("postgres", &String::from_iter(settings.split(", ").map(|setting| format!("alter system set {setting};\n"))));
        self.stop("fast");
        self.start(LIVE);
    }

    pub(super) fn try_sql(self, database: &str, statements: &str) -> Result<String, String> {
        let options = "PGOPTIONS='-c statement_timeout=0 -c lock_timeout=200'";
        shell(&format!("{options} psql -XAtq -v ON_ERROR_STOP=1 -h {SOCKET} {database}"), statements)
    }

    pub(super) fn sql(self, database: &str, statements: &str) -> String {
        self.try_sql(database, statements).unwrap()
    }

    fn command(step: Step) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", SCRIPT]).env("PGDATA", LIVE).envs(step.0).kill_on_drop(true);
        command
    }
}

impl Server for Postgres {
    async fn ask(&self, step: Step) -> Result<Facts, Failure> {
        let output = Self::command(step).output().await?;
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(Facts(text(&output.stdout))) } else { Err(text(&output.stderr).into()) }
    }

    async fn stream(&self, step: Step, to: &mut DuplexStream, _: &CancellationToken) -> Result<bool, Failure> {
        let mut child = Self::command(step).stdout(Stdio::piped()).spawn()?;
        if io::copy(&mut child.stdout.take().unwrap(), to).await.is_err() {
            return Ok(false);
        }
        if child.wait().await?.success() { Ok(true) } else { Err("the step has failed".into()) }
    }
}

/// The place of a restore, whose data directory is [`RESTORED`].
pub(super) struct Volume;

impl Shell for Volume {
    fn name(&self) -> &'static str {
        RESTORED
    }

    fn volumes(&self) -> Vec<&str> {
        vec![RESTORED]
    }

    async fn start(&self, words: Vec<String>, _: Option<u64>) -> Result<Upload, Failure> {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).env("PGDATA", RESTORED).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let [(stdin, mut input), (stdout, mut output), (stderr, mut errors)] = [(); 3].map(|()| io::duplex(BUFFER));
        let (mut to, mut from, mut complaints) =
            (child.stdin.take().unwrap(), child.stdout.take().unwrap(), child.stderr.take().unwrap());
        let has_succeeded = async move {
            let send = async move {
                drop(io::copy(&mut input, &mut to).await);
                drop((input, to));
                std::future::pending().await
            };
            let receive =
                async { tokio::join!(io::copy(&mut from, &mut output), io::copy(&mut complaints, &mut errors), child.wait()) };
            tokio::select! {
                (_, _, status) = receive => status.ok().map(|status| status.success()),
                never = send => never,
            }
        };
        Ok(Upload { stdin, stdout, stderr, has_succeeded: has_succeeded.boxed() })
    }
}

/// The tag and the file of each snapshot, in memory. restic would add half a second to each call.
#[derive(Default)]
pub(super) struct Directory {
    stop: CancellationToken,
    snapshots: RefCell<BTreeMap<String, (String, Vec<u8>)>>,
    stored: Cell<u32>,
    /// What happens once the next base backup has listed its files, and has begun to send them.
    pub(super) during_base_backup: Cell<Option<fn()>>,
}

impl Directory {
    /// Loses the data of the snapshot with so many later ones, and stores the finding of a failed read.
    pub(super) fn damage_recent(&self, later: usize) {
        let mut snapshots = self.snapshots.borrow_mut();
        let Some((id, (_, file))) = snapshots.iter_mut().nth_back(later) else { return };
        file.clear();
        let id = id.clone();
        snapshots.insert(format!("-{id}"), (Finding::Damaged(&id).tag(), Vec::new()));
    }
}

impl Repository for Directory {
    fn stop(&self) -> &CancellationToken {
        &self.stop
    }

    async fn archive(&self) -> Result<Archive, Failure> {
        let snapshot =
            |(id, (tag, _)): (&String, &(String, _))| serde_json::from_value(json!({"id": id, "tree": id, "tags": [tag]}));
        let mut all = self.snapshots.borrow().iter().map(snapshot).collect::<Result<Vec<_>, _>>()?;
        damage::mark(&mut all);
        Ok(Archive::of(&all))
    }

    async fn store<T>(
        &self,
        entry: &Entry,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, Failure>,
    ) -> Result<(String, T), Failure> {
        let ((mut sink, mut source), mut file) = (UnixStream::pair()?, Vec::new());
        let read = async {
            source.read_buf(&mut file).await?;
            if matches!(entry, Entry::Files { .. }) {
                self.during_base_backup.take().inspect(|happen| happen());
            }
            source.read_to_end(&mut file).await
        };
        let (written, read) = tokio::join!(async move { write(&mut sink, &self.stop).await }, read);
        let (result, id) = (read.map(|_| written)??, format!("{:08}", self.stored.replace(self.stored.get() + 1)));
        self.snapshots.borrow_mut().insert(id.clone(), (entry.tag(), file));
        Ok((id, result))
    }

    async fn read(&self, id: &str, _: &str, to: &mut (impl AsyncWrite + Unpin), stop: &CancellationToken) -> Result<(), Failure> {
        let (_, file) = self.snapshots.borrow().get(id).cloned().ok_or("there is no such snapshot")?;
        stop.run_until_cancelled(to.write_all(&file)).await.map(drop).ok_or_else(|| "it was stopped".into())
    }

    async fn delete(&self, ids: &[String]) -> Result<(), Failure> {
        self.snapshots.borrow_mut().retain(|id, _| !ids.contains(id));
        Ok(())
    }
}
