//! `agent`: runs its probes regularly, keeps the latest answers, and serves them on its port.
//!
//! Clients can only read. The probes come from a file ([`AGENDA`]), which only those can write who may run commands in the pod. The agent is a single
//! process with an event loop. Each probe runs in a child process of its own, so that a hanging command does not delay any client; the children end
//! with the agent, together with everything that they have started.
//!
//! It never exits by itself, because a pod is not ready while one of its sidecars is not running. It reports errors and tries again.

mod agenda;
mod connection;
mod page;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fd::{AsFd, OwnedFd};
use rustix::io::Errno;
use rustix::net::{
    AddressFamily, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6, SocketFlags, SocketType, accept_with, bind,
    getsockname, listen, socket_with, sockopt,
};

use super::cgroup;
use super::clock::{monotonic_ms, timespec};
use super::environment::Environment;
use super::files::{Watch, errno_in_words, read_whole};
use super::folder::{Pod, RunnerFolder};
use super::fork::leave_on_signals;
use super::process::reap_strays;
use super::signals::catch_signals;
use super::stdio::complain;
use crate::protocol::{AGENDA, AGENT_PORT, Agenda, MAX_PROBE_MEMORY, MAX_PUT};
use agenda::Schedule;
use connection::Connection;

/// Maximum number of connections at a time. Each one ends after [`connection::WITHIN_MS`] and takes at most 40 KiB.
const MAX_CONNECTIONS: usize = 16;

/// Maximum number of connections that wait to be accepted.
const BACKLOG: i32 = 64;

/// How often to check what sends no notification, in milliseconds: a port that is in use, or the files on a node without inotify.
const LOOK_MS: u64 = 1_000;

/// The same if there is no error and the kernel reports changes.
const REST_MS: u64 = 60_000;

/// Runs until a signal ends it. `GUARDIAN_AGENT_PORT` sets another port for tests, 0 for any free one.
pub(super) fn agent(folder: &RunnerFolder, env: &Environment) -> u8 {
    catch_signals();
    leave_on_signals();
    let limit = cgroup::usage(env).memory_limit_bytes;
    // A command that uses too much memory must fail before the kernel kills everything in the container.
    let memory = limit.map_or(MAX_PROBE_MEMORY, |limit| (limit / 2).min(MAX_PROBE_MEMORY));
    let mut agent = Agent {
        folder,
        env,
        memory,
        port: port(env),
        pod: None,
        schedule: Schedule::default(),
        watch: Watch::on(folder.directory()),
        listener: None,
        connections: Vec::new(),
        complaint: None,
        look_at: 0,
    };
    loop {
        agent.turn();
    }
}

fn port(env: &Environment) -> u16 {
    let named = env.get(&b"GUARDIAN_AGENT_PORT"[..]).and_then(|text| core::str::from_utf8(text).ok()?.parse().ok());
    named.unwrap_or(AGENT_PORT)
}

struct Agent<'a> {
    folder: &'a RunnerFolder,
    env: &'a Environment,
    /// Maximum bytes of memory that a command's processes may each allocate.
    memory: u64,
    port: u16,
    /// Content of `pod.json`, once it could be read.
    pod: Option<Pod>,
    schedule: Schedule,
    watch: Watch,
    listener: Option<OwnedFd>,
    connections: Vec<Connection>,
    /// The error that was reported last, so that it is reported only once.
    complaint: Option<String>,
    /// When to check the files again, unless their directory changes earlier.
    look_at: u64,
}

impl Agent<'_> {
    /// Does everything that can be done now, then waits.
    fn turn(&mut self) {
        let now = monotonic_ms();
        if now >= self.look_at {
            self.look(now);
        }
        reap_strays();
        self.schedule.read_answers(now);
        if let Some(pod) = &self.pod {
            self.schedule.start_due(self.folder, pod, self.env, self.memory, now);
        }
        self.accept(now);
        let (schedule, pod) = (&self.schedule, self.pod.as_ref());
        self.connections.retain_mut(|connection| connection.go_on(schedule, pod, now));
        self.wait(now);
    }

    /// Waits until a socket is ready, a file has changed, or a probe is due.
    fn wait(&mut self, now: u64) {
        let until = self.connections.iter().map(Connection::ends).fold(self.look_at, u64::min);
        let until = self.schedule.next_due().map_or(until, |due| due.min(until));
        let reads = |fd| PollFd::from_borrowed_fd(fd, PollFlags::IN);
        let listener = self.listener.as_ref().filter(|_| self.has_room()).map(AsFd::as_fd);
        let own = self.watch.fd().into_iter().chain(listener);
        let mut fds: Vec<PollFd<'_>> = own.chain(self.schedule.sockets()).map(reads).collect();
        fds.extend(self.connections.iter().map(Connection::poll));
        let _ = poll(&mut fds, Some(&timespec(until.saturating_sub(now))));
        if self.watch.take() {
            self.look_at = 0;
        }
    }

    /// Opens the port, and reads the pod's identity and the agenda. Errors are reported once, and retried soon.
    fn look(&mut self, now: u64) {
        let listens = self.listen();
        let complaint = self.read().and(listens).err();
        let well = complaint.is_none() && self.watch.fd().is_some();
        if let Some(complaint) = complaint.as_ref().filter(|complaint| Some(*complaint) != self.complaint.as_ref()) {
            complain(complaint);
        }
        self.complaint = complaint;
        self.look_at = now + if well { REST_MS } else { LOOK_MS };
    }

    fn read(&mut self) -> Result<(), String> {
        if self.pod.is_none() {
            self.pod = Some(self.folder.pod().map_err(|e| e.to_string())?);
        }
        let bytes = match read_whole(&self.folder.file(AGENDA), MAX_PUT) {
            Ok(bytes) => bytes,
            // There is no agenda yet.
            Err(e) if e.errno == Errno::NOENT => return Ok(()),
            Err(e) => return Err(e.to_string()),
        };
        let agenda: Agenda = serde_json::from_slice(&bytes).map_err(|e| format!("{AGENDA} cannot be read: {e}"))?;
        if let Some(fault) = agenda.fault() {
            return Err(format!("{AGENDA} is refused: {fault}"));
        }
        self.schedule.take(agenda, monotonic_ms());
        Ok(())
    }

    /// All containers of a pod share its ports, so another one may use this one.
    fn listen(&mut self) -> Result<(), String> {
        if self.listener.is_none() {
            let failed = |e| format!("the agent cannot listen on port {}: {}", self.port, errno_in_words(e));
            let (listener, port) = listener(self.port).map_err(failed)?;
            complain(&format!("the agent listens on port {port}"));
            self.listener = Some(listener);
        }
        Ok(())
    }

    fn has_room(&self) -> bool {
        self.connections.len() < MAX_CONNECTIONS || self.connections.iter().any(Connection::gives_way)
    }

    /// Accepts connections while there is room. New ones replace those that have not sent a request yet or already have their answer.
    fn accept(&mut self, now: u64) {
        while let Some(listener) = self.listener.as_ref().filter(|_| self.has_room()) {
            match accept_with(listener, SocketFlags::CLOEXEC | SocketFlags::NONBLOCK) {
                Ok(socket) => {
                    let oldest = self.connections.iter().position(Connection::gives_way);
                    if let Some(oldest) = oldest.filter(|_| self.connections.len() >= MAX_CONNECTIONS) {
                        self.connections.remove(oldest);
                    }
                    let mut connection = Connection::new(socket, now);
                    if connection.go_on(&self.schedule, self.pod.as_ref(), now) {
                        self.connections.push(connection);
                    }
                }
                // The client has gone before it was accepted.
                Err(Errno::INTR | Errno::CONNABORTED) => {}
                Err(Errno::AGAIN) => return,
                // The node is out of file descriptors or memory; try again later.
                Err(_) => {
                    self.listener = None;
                    self.look_at = now + LOOK_MS;
                }
            }
        }
    }
}

/// Listens on all addresses, IPv4 and IPv6, or only IPv4 if the kernel lacks IPv6. Also returns the port.
fn listener(port: u16) -> Result<(OwnedFd, u16), Errno> {
    let socket = match bound(AddressFamily::INET6, port) {
        Err(Errno::AFNOSUPPORT | Errno::ADDRNOTAVAIL) => bound(AddressFamily::INET, port)?,
        other => other?,
    };
    listen(&socket, BACKLOG)?;
    let own = getsockname(&socket).ok().and_then(|address| SocketAddr::try_from(address).ok());
    Ok((socket, own.map_or(port, |address| address.port())))
}

fn bound(family: AddressFamily, port: u16) -> Result<OwnedFd, Errno> {
    let socket = socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC | SocketFlags::NONBLOCK, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    if family == AddressFamily::INET6 {
        sockopt::set_ipv6_v6only(&socket, false)?;
        bind(&socket, &SocketAddrV6::new(Ipv6Addr::UNSPECIFIED, port, 0, 0))?;
    } else {
        bind(&socket, &SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port))?;
    }
    Ok(socket)
}
