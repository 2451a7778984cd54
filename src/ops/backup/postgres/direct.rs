//! Sends the files of a restore directly to its pod. Through exec, the API server, the kubelet and the container runtime would need four
//! times the processor time of restic.
//!
//! The guardian copies its own program into the pod, and runs each step that has an input under that. The program connects back, and
//! passes on what arrives. Exec still starts the step, and carries its output and its result. If no connection comes about, no step has
//! begun yet, and exec carries the input too.
//!
//! | module | what |
//! |---|---|
//! | `channel` | the TLS connection, and how each end knows the other |
//! | `receiver` | the program in the pod |

mod channel;
mod receiver;

use std::cell::Cell;
use std::future::pending;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use channel::Identity;
use futures::FutureExt as _;
use guardian_objects::Pod;
pub(crate) use receiver::receive;
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, DuplexStream};
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::BUFFER;
use super::replay::Shell;
use crate::ops::backup::upload::Upload;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::exec::{ExecError, has_unknown_outcome};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// Where the pod gets this program. Its scratch directory is an `emptyDir`.
const PROGRAM: &str = "/guardian-restore/guardian";
/// Stores standard input as a program. Input that is not read would keep the exit code from arriving.
const INSTALL: &str = r#"cat > "$0" && chmod 755 "$0" || { cat > /dev/null; exit 1; }"#;
/// How long the receiver may take to connect or to end. It gives up much sooner by itself.
const SILENCE: Duration = Duration::from_secs(30);
/// The most bytes that are read of the receiver's certificate, and of its error message.
const LONGEST_LINE: usize = 4096;

/// The pod of a restore, whose steps get their input over a direct connection if that is possible.
pub(crate) struct DirectPath<'a, S> {
    pod: &'a S,
    cluster: &'a Cluster,
    namespace: &'a str,
    route: Cell<Route>,
}

#[derive(Clone, Copy)]
enum Route {
    Untried,
    /// The pod has the program, and has connected to this address of this machine.
    Direct(IpAddr),
    Exec,
}

impl<'a, S: Shell> DirectPath<'a, S> {
    pub(crate) const fn to(pod: &'a S, cluster: &'a Cluster, namespace: &'a str) -> Self {
        Self { pod, cluster, namespace, route: Cell::new(Route::Untried) }
    }

    /// Starts a step with a direct connection. After an error, the step has not begun, unless its outcome is unknown.
    async fn start_directly(&self, command: &[String]) -> Result<Upload, Failure> {
        if let Route::Direct(own) = self.route.get() {
            return self.connect(own, command).await;
        }
        let own = self.own_address().await?;
        self.install().await?;
        let upload = self.connect(own, command).await?;
        self.route.set(Route::Direct(own));
        self.tell(&format!("The files go directly to {}.", self.name()));
        Ok(upload)
    }

    /// The address of this machine on its route to the pod.
    async fn own_address(&self) -> Result<IpAddr, Failure> {
        if !cfg!(target_os = "linux") {
            return Err("this program does not run on Linux. A Job, as with --secret, is faster".into());
        }
        let pod: Option<Pod> = self.cluster.read(self.namespace, self.name()).await?;
        let pod: IpAddr = pod.and_then(|pod| pod.ip()?.parse().ok()).ok_or("the pod has no IP address")?;
        let any: IpAddr = if pod.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        // Connecting a UDP socket sends nothing, and only chooses the route.
        let route = UdpSocket::bind((any, 0)).and_then(|socket| socket.connect((pod, 1)).and_then(|()| socket.local_addr()));
        Ok(route.map_err(|error| format!("this machine has no route to {pod}: {error}"))?.ip())
    }

    /// Copies this very program into the pod, so that both ends have the same version, and no image has to be pulled.
    async fn install(&self) -> Result<(), Failure> {
        let open = async { tokio::fs::File::open(std::env::current_exe()?).await };
        let program = open.await.map_err(|error| format!("this program's file cannot be read: {error}"))?;
        let Upload { mut stdin, mut stderr, mut has_succeeded, .. } =
            self.pod.start(["sh", "-c", INSTALL, PROGRAM].map(str::to_owned).into(), true).await?;
        let copy = async {
            let copied = io::copy_buf(&mut BufReader::with_capacity(BUFFER, program), &mut stdin).await;
            stdin.shutdown().await.and(copied)
        };
        match tokio::join!(copy, &mut has_succeeded, first_line(&mut stderr)) {
            (Ok(_), Some(true), _) => Ok(()),
            (.., why) if why.is_empty() => Err("the connection has ended while this program was copied into the pod".into()),
            (.., why) => Err(format!("this program could not be copied into the pod: {why}").into()),
        }
    }

    async fn connect(&self, own: IpAddr, command: &[String]) -> Result<Upload, Failure> {
        let listen = async { TcpListener::bind((own, 0)).await.and_then(|listener| Ok((listener.local_addr()?, listener))) };
        let (address, listener): (SocketAddr, _) = listen.await.map_err(|error| format!("cannot listen on {own}: {error}"))?;
        let identity = Identity::new()?;
        let receiver = [PROGRAM, "backup", "receive", &address.to_string(), &identity.certificate(), "--"].map(str::to_owned);
        let Upload { mut stdout, mut stderr, mut has_succeeded, .. } =
            self.pod.start([&receiver, command].concat(), false).await?;
        let accept = async {
            match first_line(&mut stdout).await.as_str() {
                "" => pending().await,
                certificate => identity.accept(certificate, &listener).await,
            }
        };
        let connection = tokio::select! {
            accepted = timeout(SILENCE, accept) => accepted.map_err(|_| format!("the pod has not connected to {address}"))??,
            ended = &mut has_succeeded => {
                if ended.is_none() {
                    return Err(ExecError::unknown(&format!("the connection to {} has ended at the start of a step", self.name())).into());
                }
                return Err(match first_line(&mut stderr).await.strip_prefix("guardian: ") {
                    Some(why) => why.into(),
                    None => "this program does not run in the pod, which may have another architecture".into(),
                });
            }
        };
        let (stdin, input) = io::duplex(BUFFER);
        let has_succeeded = async move {
            let mut input = BufReader::with_capacity(BUFFER, input);
            tokio::select! {
                biased;
                // After a broken connection, the step complains about the files that it lacks, which would mislead the user.
                sent = send(&mut input, connection) => has_succeeded.await.filter(|_| sent.is_ok()),
                has_succeeded = &mut has_succeeded => has_succeeded,
            }
        };
        Ok(Upload { stdin, stdout, stderr, has_succeeded: has_succeeded.boxed() })
    }
}

impl<S: Shell> Shell for DirectPath<'_, S> {
    fn tell(&self, sentence: &str) {
        self.pod.tell(sentence);
    }

    fn name(&self) -> &str {
        self.pod.name()
    }

    fn volumes(&self) -> Vec<&str> {
        self.pod.volumes()
    }

    async fn start(&self, command: Vec<String>, has_input: bool) -> Result<Upload, Failure> {
        if has_input && !matches!(self.route.get(), Route::Exec) {
            match Box::pin(self.start_directly(&command)).await {
                Ok(upload) => return Ok(upload),
                Err(error) if has_unknown_outcome(&error) => return Err(error),
                Err(why) => self.tell(&format!("Note: the files go through the API server, which is slower, because {why}.")),
            }
            self.route.set(Route::Exec);
        }
        self.pod.start(command, has_input).await
    }
}

/// Sends all of the input. It also fails if the receiver goes away while there is nothing to send.
async fn send(input: &mut BufReader<DuplexStream>, connection: impl AsyncRead + AsyncWrite) -> io::Result<()> {
    let (mut from, mut to) = io::split(connection);
    tokio::select! {
        biased;
        sent = async { io::copy_buf(input, &mut to).await.and(to.shutdown().await) } => sent,
        _ = from.read_u8() => Err(io::ErrorKind::ConnectionAborted.into()),
    }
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
