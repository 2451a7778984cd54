//! Carries large amounts of data directly between this process and a pod. Through exec, the API server, the kubelet and the container
//! runtime would need several times the processor time of restic.
//!
//! The guardian copies its own program into the pod, and that connects back. Exec still starts it, and carries its messages and its
//! result. If no connection comes about, nothing has begun yet, and exec carries the data too.
//!
//! | module | what |
//! |---|---|
//! | `channel` | the TLS connection, and how each end knows the other |
//! | `receiver` | the program in the pod, if the data goes there |
//! | `sender` | the program in the pod, if the data comes from there |

mod channel;
mod receiver;
mod sender;

use std::future::pending;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

pub(super) use channel::Accepted;
use channel::Identity;
use futures::FutureExt as _;
use guardian_backup::direct::{self, LEAST_BYTES, MEASURE, Measured};
use guardian_objects::Pod;
pub(crate) use receiver::receive;
pub(crate) use sender::send;
use tokio::fs::File;
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, DuplexStream};
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::upload::Upload;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// The size of the pieces in which data is passed on.
const BUFFER: usize = 256 << 10;
/// Stores standard input as the program `$0`, and runs that. The file is deleted first, so that no kill can leave it behind. Input that is
/// not read would keep the exit code from arriving.
const LAUNCH: &str = r#"PATH=$PATH:$1; shift
cat > "$0" && chmod 700 "$0" || { rm -f "$0"; cat > /dev/null; exit 1; }
exec 9< "$0"; rm "$0"; exec /proc/self/fd/9 "$@""#;
/// How long it may take to measure a pod, to copy the program there, and to connect.
const USUAL_PATIENCE: Duration = Duration::from_mins(1);
/// The most bytes that are read of the program's certificate, and of its error message.
const LONGEST_LINE: usize = 4096;

/// The container at the other end.
#[derive(Clone, Copy)]
pub(crate) struct Peer<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    pub(crate) pod: &'a str,
    pub(crate) container: &'a str,
    /// A folder in which it can store the program.
    pub(crate) folder: &'a str,
    /// The folder with the standard programs and its slash, if the guardian has copied them into the pod.
    pub(crate) tools: &'a str,
}

/// A named pipe in a pod, and the connection by which all that is written into it arrives here. Dropping this ends the program in the pod.
pub(super) struct Outlet {
    pub(super) pipe: String,
    /// Reading fails unless the data is complete.
    pub(super) data: Accepted,
    exec: Upload,
}

impl Outlet {
    /// Whether the program has ended already, as when its pod was replaced.
    pub(super) fn is_gone(&mut self) -> bool {
        (&mut self.exec.has_succeeded).now_or_never().is_some()
    }
}

/// The subcommand of `guardian backup` that runs in the pod.
#[derive(Clone, Copy)]
enum Role<'a> {
    /// It gives the data to this command.
    Receiver(&'a [String]),
    /// It reads the data from this named pipe.
    Sender(&'a str),
}

impl Peer<'_> {
    /// Starts a command. If it reads an input of so many bytes, it gets that directly where this is possible.
    pub(crate) async fn start(self, command: Vec<String>, input: Option<u64>) -> Result<Upload, Failure> {
        if let Some(bytes) = input
            && let Some(upload) = self.start_directly(&command, bytes, USUAL_PATIENCE).await
        {
            return Ok(upload);
        }
        self.exec(command, input.is_some()).await
    }

    /// Starts a command whose input goes over a direct connection. Without a result, the command has not begun.
    pub(super) async fn start_directly(self, command: &[String], bytes: u64, patience: Duration) -> Option<Upload> {
        if bytes < LEAST_BYTES {
            return None;
        }
        let (Upload { stdout, stderr, mut has_succeeded, .. }, connection) =
            self.attempt(Role::Receiver(command), patience).await?;
        let (stdin, input) = io::duplex(BUFFER);
        let has_succeeded = async move {
            let mut input = BufReader::with_capacity(BUFFER, input);
            tokio::select! {
                biased;
                // After a broken connection, the command complains about the data that it lacks, which would mislead the user.
                sent = pass_on(&mut input, connection) => has_succeeded.await.filter(|_| sent.is_ok()),
                has_succeeded = &mut has_succeeded => has_succeeded,
            }
        };
        Some(Upload { stdin, stdout, stderr, has_succeeded: has_succeeded.boxed() })
    }

    /// Opens a way for the data on the container's volumes, if there is enough of it.
    pub(super) async fn outlet(self) -> Option<Outlet> {
        let pipe = format!("{}/output-{:016x}", self.folder, fastrand::u64(..));
        let (exec, data) = self.attempt(Role::Sender(&pipe), USUAL_PATIENCE).await?;
        Some(Outlet { pipe, data, exec })
    }

    pub(super) async fn exec(self, command: Vec<String>, has_input: bool) -> Result<Upload, Failure> {
        Upload::start(self.cluster, (self.namespace, self.pod, self.container), command, has_input).await
    }

    /// The words that run a script with these arguments after the folder of the standard programs.
    fn script(self, script: &str, name: &str, arguments: &[&str]) -> Vec<String> {
        let shell = format!("{}sh", self.tools);
        let tools = if self.tools.is_empty() { "/bin" } else { self.tools };
        [shell.as_str(), "-c", script, name, tools].iter().chain(arguments).map(|word| (*word).to_owned()).collect()
    }

    /// Connects to the program in the pod, and tells the user which way the data takes.
    async fn attempt(self, role: Role<'_>, patience: Duration) -> Option<(Upload, Accepted)> {
        let connected = timeout(patience, Box::pin(self.connect(role))).await;
        match connected.unwrap_or_else(|_| Err(format!("the pod has not connected within {} s", patience.as_secs()).into())) {
            Ok(connected) => connected.inspect(|_| say!("The data of {} takes a direct connection.", self.pod)),
            Err(why) => {
                say!("Note: the data of {} goes through the API server, which is slower, because {why}.", self.pod);
                None
            }
        }
    }

    /// Returns nothing if the pod would send only a little data.
    async fn connect(self, role: Role<'_>) -> Result<Option<(Upload, Accepted)>, Failure> {
        let pod: Pod = self.cluster.read(self.namespace, self.pod).await?.ok_or("the pod is gone")?;
        let is_sending = matches!(role, Role::Sender(_));
        let folders = if is_sending { direct::data_folders(pod.spec(), self.container) } else { Vec::new() };
        let measured = self.measure(&folders).await?;
        if is_sending && measured.data() < LEAST_BYTES {
            return Ok(None);
        }
        let listener = listen_for(&pod).await?;
        // With this very program, both ends have the same version, and no image has to be pulled.
        let open = async { File::open(std::env::current_exe()?).await };
        let program = open.await.map_err(|error| format!("this program's file cannot be read: {error}"))?;
        direct::check_room(pod.spec(), self.container, self.folder, program.metadata().await?.len(), &measured)?;

        let identity = Identity::new()?;
        let path = format!("{}/guardian-{:016x}", self.folder, fastrand::u64(..));
        let (verb, arguments) = match role {
            Role::Receiver(command) => ("receive", command.to_vec()),
            Role::Sender(pipe) => ("send", vec![pipe.to_owned()]),
        };
        let address = listener.local_addr()?.to_string();
        let launch = self.script(LAUNCH, &path, &["backup", verb, &address, &identity.certificate(), "--"]);
        let mut exec = self.exec([launch, arguments].concat(), true).await?;
        let accept = async {
            let copied = io::copy_buf(&mut BufReader::with_capacity(BUFFER, program), &mut exec.stdin).await;
            // If that has failed, the end of the exec says why.
            drop(exec.stdin.shutdown().await.and(copied));
            match first_line(&mut exec.stdout).await.as_str() {
                "" => pending().await,
                certificate => identity.accept(certificate, &listener).await,
            }
        };
        let ended = tokio::select! {
            accepted = accept => Ok(accepted?),
            ended = &mut exec.has_succeeded => Err(ended),
        };
        match ended {
            Ok(connection) => Ok(Some((exec, connection))),
            Err(None) => Err("the connection has ended while this program was started in the pod".into()),
            Err(Some(_)) => {
                let complaint = first_line(&mut exec.stderr).await;
                let other = || format!("this program does not run in the pod, which may have another architecture: {complaint}");
                Err(complaint.strip_prefix("guardian: ").map_or_else(other, str::to_owned).into())
            }
        }
    }

    async fn measure(self, folders: &[&str]) -> Result<Measured, Failure> {
        let Upload { stdout, has_succeeded, .. } = self.exec(self.script(MEASURE, "sh", folders), false).await?;
        let mut printed = String::new();
        let mut output = stdout.take(1 << 16);
        let (read, _) = tokio::join!(output.read_to_string(&mut printed), has_succeeded);
        read?;
        Ok(Measured(printed))
    }
}

/// Listens on the address that this machine has on its route to the pod.
async fn listen_for(pod: &Pod) -> Result<TcpListener, Failure> {
    if !cfg!(target_os = "linux") {
        return Err("this program does not run on Linux. A Job is faster".into());
    }
    let pod: IpAddr = pod.ip().and_then(|ip| ip.parse().ok()).ok_or("the pod has no IP address")?;
    let any: IpAddr = if pod.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    // Connecting a UDP socket sends nothing, and only chooses the route.
    let route = UdpSocket::bind((any, 0)).and_then(|socket| socket.connect((pod, 1)).and_then(|()| socket.local_addr()));
    let own = route.map_err(|error| format!("this machine has no route to {pod}: {error}"))?.ip();
    Ok(TcpListener::bind(SocketAddr::new(own, 0)).await.map_err(|error| format!("it cannot listen on {own}: {error}"))?)
}

/// Sends all of the input. It also fails if the other end goes away while there is nothing to send.
///
/// Afterwards, it waits until the other end has closed the connection. Linux would discard the last bytes of a closed socket if the
/// other end reads nothing for some minutes, as while a load builds an index.
async fn pass_on(input: &mut BufReader<impl AsyncRead + Unpin>, connection: impl AsyncRead + AsyncWrite) -> io::Result<()> {
    let (mut from, mut to) = io::split(connection);
    tokio::select! {
        biased;
        sent = async { io::copy_buf(input, &mut to).await?; to.shutdown().await } => sent?,
        _ = from.read_u8() => return Err(io::ErrorKind::ConnectionAborted.into()),
    }
    drop(from.read_u8().await);
    Ok(())
}

/// Reads no further than the end of the line.
async fn first_line(stream: &mut DuplexStream) -> String {
    let mut line = Vec::new();
    while line.len() < LONGEST_LINE
        && let Ok(byte) = stream.read_u8().await
        && byte != b'\n'
    {
        line.push(byte);
    }
    printable(&String::from_utf8_lossy(&line))
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    #[tokio::test]
    async fn a_connection_stays_open_until_the_other_end_has_closed_it() {
        let (own, mut other) = io::duplex(BUFFER);
        let mut input = BufReader::new(&b"rows"[..]);
        let mut sending = pin!(pass_on(&mut input, own));
        assert!(sending.as_mut().now_or_never().is_none());
        let mut received = String::new();
        other.read_to_string(&mut received).await.unwrap();
        assert!(received == "rows" && sending.as_mut().now_or_never().is_none());
        drop(other);
        sending.await.unwrap();
    }
}
