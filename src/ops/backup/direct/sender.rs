//! `guardian backup send`, which runs in the container of a database beside a dump or a base backup.

use std::net::SocketAddr;
use std::path::Path;

use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::net::unix::pipe::{OpenOptions, Receiver};
use tokio::process::Command;

use super::channel::Identity;
use super::{BUFFER, pass_on};
use crate::ops::backup::pipe;
use crate::plumbing::failure::Failure;

/// Creates a named pipe, prints its certificate, connects to the other end, and sends what is written into the pipe.
pub(crate) async fn send(address: SocketAddr, other: &str, path: &Path) -> Result<(), Failure> {
    let output = create(path).await?;
    let connect_and_send = async {
        let identity = Identity::new()?;
        anstream::println!("{}", identity.certificate());
        forward(output, identity.connect(other, address).await?).await
    };
    let sent = connect_and_send.await;
    // The writer removes the pipe when it has opened it.
    drop(std::fs::remove_file(path));
    sent
}

async fn create(path: &Path) -> Result<Receiver, Failure> {
    let created = Command::new("mkfifo").args(["-m", "600"]).arg(path).status().await;
    if !created.is_ok_and(|status| status.success()) {
        return Err(format!("mkfifo cannot create {}", path.display()).into());
    }
    let output = OpenOptions::new().open_receiver(path)?;
    pipe::enlarge(&output);
    Ok(output)
}

/// Linux reports the end of a named pipe only after a writer has opened and closed it.
async fn forward(output: Receiver, connection: impl AsyncRead + AsyncWrite) -> Result<(), Failure> {
    let sent = pass_on(&mut BufReader::with_capacity(BUFFER, output), connection).await;
    Ok(sent.map_err(|error| format!("the direct connection has broken: {error}"))?)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use tokio::io::{self, AsyncReadExt as _};

    use super::*;

    #[tokio::test]
    async fn all_that_a_later_writer_puts_into_the_pipe_is_sent_and_a_closed_connection_ends_the_wait_for_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("pipe");
        let (own, mut other) = io::duplex(BUFFER);
        let read = async move { other.read_to_end(&mut Vec::new()).await };
        let output = create(&path).await.unwrap();
        let write = async { Command::new("sh").args(["-c", r#"head -c 3000000 /dev/zero > "$0""#]).arg(&path).status().await };
        let (sent, written, read) = tokio::join!(forward(output, own), write, read);
        assert!(sent.is_ok() && written.unwrap().success());
        assert_eq!(read.unwrap(), 3_000_000);

        let unused = create(&directory.path().join("unused")).await.unwrap();
        let (own, _) = io::duplex(BUFFER);
        assert!(forward(unused, own).await.unwrap_err().to_string().contains("has broken"));
    }
}
