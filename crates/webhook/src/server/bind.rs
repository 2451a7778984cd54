//! Opens the port. This is separate from serving, so that a port that is in use is reported before anything else is started.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use tokio::net::{TcpListener, TcpSocket};

/// Connections that the kernel queues while all slots are in use. Five API servers with the default of 200 mutating
/// requests each may open 1,000 at once.
const BACKLOG: u32 = 1024;

/// Listens on `address`; port 0 selects any free port. `[::]` also accepts IPv4 connections; on a machine without IPv6, only those.
pub fn bind(address: SocketAddr) -> Result<TcpListener, BindError> {
    let listening = listen(address).or_else(|error| {
        let is_any = address.is_ipv6() && address.ip().is_unspecified();
        if is_any && error.kind() != io::ErrorKind::AddrInUse {
            listen((Ipv4Addr::UNSPECIFIED, address.port()).into())
        } else {
            Err(error)
        }
    });
    listening.map_err(|source| BindError { address, source })
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // A restarted process can reuse its port while old connections are in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// The port could not be opened.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}: {source}")]
pub struct BindError {
    address: SocketAddr,
    source: io::Error,
}
