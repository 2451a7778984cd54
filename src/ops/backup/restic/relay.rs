//! The way by which data reaches `restic backup`.
//!
//! restic would take the end of its standard input for the end of a backup, even if this process was killed. It stores nothing, however,
//! if a command that it has started itself fails. So it starts `guardian backup relay`, which passes on what this process sends over a
//! socket, and succeeds only if this process has then marked the data as complete.

use std::path::Path;
use std::{env, fs, io};

use tempfile::TempDir;
use tokio::io::AsyncWriteExt as _;
use tokio::net::{UnixListener, UnixStream};

use crate::plumbing::failure::Failure;

const SOCKET: &str = "socket";
const COMPLETE: &str = "complete";

/// A private directory with the socket.
pub(super) struct Relay {
    directory: TempDir,
    listener: UnixListener,
}

impl Relay {
    pub(super) fn new() -> Result<Self, Failure> {
        let create = || {
            let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
            let directory = tempfile::Builder::new().prefix("guardian-").permissions(private).tempdir()?;
            Ok::<_, io::Error>(Self { listener: UnixListener::bind(directory.path().join(SOCKET))?, directory })
        };
        Ok(create().map_err(|error| format!("cannot create a socket in {}: {error}. Set TMPDIR", env::temp_dir().display()))?)
    }

    /// The command that restic has to start.
    pub(super) fn command(&self) -> Result<[String; 4], Failure> {
        let program = env::current_exe().map_err(|error| format!("cannot find this program's file: {error}"))?;
        Ok([program.display().to_string(), "backup".to_owned(), "relay".to_owned(), self.directory.path().display().to_string()])
    }

    /// Waits until restic has opened the repository, and has started the command.
    pub(super) async fn accept(&self) -> io::Result<UnixStream> {
        Ok(self.listener.accept().await?.0)
    }

    /// Ends data that is complete.
    pub(super) async fn finish(&self, sink: &mut UnixStream) -> Result<(), Failure> {
        fs::write(self.directory.path().join(COMPLETE), "")?;
        Ok(sink.shutdown().await?)
    }
}

/// The command itself. A closed standard output is a failure here, because restic must not take the data for complete.
pub(crate) fn run(directory: &Path) -> Result<(), Failure> {
    let pass_on = || {
        let mut source = std::os::unix::net::UnixStream::connect(directory.join(SOCKET))?;
        // Rust's own standard output would look for line breaks in the data.
        let mut stdout = fs::File::from(std::os::fd::AsFd::as_fd(&io::stdout()).try_clone_to_owned()?);
        io::copy(&mut source, &mut stdout)
    };
    pass_on().map_err(|error| format!("cannot pass on the backup: {error}"))?;
    if directory.join(COMPLETE).exists() { Ok(()) } else { Err("the backup is incomplete".into()) }
}
