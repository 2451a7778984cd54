//! Connections that stay open for the next queries to their container.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::Instant;

use super::order::Queries;
use super::session::Session;
use crate::mutex::Mutex;

/// Maximum number of open connections. Each takes about 3.5 MB of resident memory in total (runner, container runtime, kubelet, API server;
/// `make bench-collect`), so together at most 0.9 GB over all nodes.
pub(super) const MOST: usize = 256;

/// A container of one particular pod, identified by its UID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    namespace: String,
    pod_uid: String,
    container: String,
}

/// The open connections, each for as long as its runner waits.
#[derive(Default)]
pub(super) struct OpenConnections {
    sessions: Mutex<BTreeMap<Place, (Session, Instant)>>,
}

impl Place {
    pub(super) fn new(namespace: &str, pod_uid: &str, container: &str) -> Self {
        Self { namespace: namespace.to_owned(), pod_uid: pod_uid.to_owned(), container: container.to_owned() }
    }

    pub(super) fn of(Queries { namespace, container, request, .. }: &Queries) -> Self {
        Self::new(namespace, &request.pod_uid, container)
    }
}

impl OpenConnections {
    /// Whether there is a connection to this container.
    pub(super) fn has(&self, place: &Place) -> bool {
        self.sessions.lock().contains_key(place)
    }

    /// See [`Session::is_killed`]. It is `None` without a connection to this container.
    pub(super) fn is_killed(&self, place: &Place) -> Option<BoxFuture<'static, bool>> {
        self.sessions.lock().get(place).map(|(session, _)| session.is_killed())
    }

    /// Whether a connection to this container would be kept.
    pub(super) fn takes(&self, place: &Place) -> bool {
        let sessions = self.sessions.lock();
        sessions.len() < MOST && !sessions.contains_key(place)
    }

    /// Takes the connection to this container, if its runner is still running.
    pub(super) fn take(&self, place: &Place) -> Option<Session> {
        let (session, _) = self.sessions.lock().remove(place)?;
        (!session.has_ended()).then_some(session)
    }

    /// Keeps a connection whose runner waits for so long for a request, unless there are too many, or already one to this container.
    pub(super) fn put(&self, place: Place, session: Session, waits: Duration) {
        let now = Instant::now();
        let mut sessions = self.sessions.lock();
        sessions.retain(|_, (session, until)| *until > now && !session.has_ended());
        if !waits.is_zero() && sessions.len() < MOST {
            sessions.entry(place).or_insert((session, now + waits));
        }
    }
}
