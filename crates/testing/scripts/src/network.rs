//! Loopback listeners that stand in for the servers which a script reaches through `/dev/tcp`.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

/// The listeners of one run, by the `HOST/PORT` that each one stands for.
pub(crate) struct Network(BTreeMap<String, Listener>);

struct Listener {
    address: SocketAddr,
    closed: Arc<AtomicBool>,
    requests: JoinHandle<Vec<Vec<u8>>>,
}

impl Network {
    pub(crate) fn start(servers: &BTreeMap<String, Vec<Vec<u8>>>) -> Self {
        Self(servers.iter().map(|(name, answers)| (name.clone(), Listener::start(answers.clone()))).collect())
    }

    /// Prints one line for each listener, with the `HOST/PORT` that it stands for and its real port.
    pub(crate) fn routes(&self) -> String {
        self.0.iter().map(|(name, listener)| format!("{name} {}\n", listener.address.port())).collect()
    }

    /// Closes the listeners, and returns what they were sent.
    pub(crate) fn stop(self) -> Vec<Vec<u8>> {
        self.0.into_values().flat_map(Listener::stop).collect()
    }
}

impl Listener {
    fn start(answers: Vec<Vec<u8>>) -> Self {
        let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port on loopback");
        let address = socket.local_addr().expect("the address of the listener");
        let closed = Arc::new(AtomicBool::new(false));
        let is_closed = Arc::clone(&closed);
        let requests = thread::spawn(move || {
            let last = answers.last().cloned().unwrap_or_default();
            let mut answers = answers.into_iter();
            let connections = socket.incoming().flatten().take_while(|_| !is_closed.load(Ordering::SeqCst));
            let serve = |connection| {
                let answer = answers.next().unwrap_or_else(|| last.clone());
                thread::spawn(move || exchange(connection, &answer))
            };
            let exchanges: Vec<_> = connections.map(serve).collect();
            exchanges.into_iter().map(|exchange| exchange.join().expect("a connection is served")).collect()
        });
        Self { address, closed, requests }
    }

    fn stop(self) -> Vec<Vec<u8>> {
        self.closed.store(true, Ordering::SeqCst);
        // This connection wakes the thread, which waits in `accept`. It is refused if the thread has ended already.
        TcpStream::connect(self.address).ok();
        self.requests.join().expect("the listener ends")
    }
}

/// Sends the answer at once, so that no protocol has to be parsed. A script that only probes the port may have hung up already.
fn exchange(mut connection: TcpStream, answer: &[u8]) -> Vec<u8> {
    let mut request = Vec::new();
    connection.write_all(answer).and_then(|()| connection.shutdown(Shutdown::Write)).ok();
    connection.read_to_end(&mut request).ok();
    request
}
