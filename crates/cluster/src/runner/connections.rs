//! Connections that stay open for the next queries to their container.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{BoxFuture, pending};
use guardian_hook::protocol::{Collect, frame};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::order::Queries;
use super::session::Session;
use crate::mutex::Mutex;

/// Maximum number of open connections. Each takes about 3.5 MB of resident memory in total (runner, container runtime, kubelet, API server;
/// `make bench-collect`), so together at most 0.9 GB over all nodes.
pub(super) const MOST: usize = 256;
/// How long a runner may take to end before its connection is closed.
const ENDING: Duration = Duration::from_secs(5);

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
    sessions: Mutex<BTreeMap<Place, Kept>>,
    /// The connections whose runners have been asked to end.
    closing: Mutex<JoinSet<()>>,
}

struct Kept {
    session: Session,
    /// How long its runner waits for a request, and until when.
    waits: Duration,
    until: Instant,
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
        self.sessions.lock().get(place).map(|kept| kept.session.is_killed())
    }

    /// Whether a connection to this container would be kept.
    pub(super) fn takes(&self, place: &Place) -> bool {
        let sessions = self.sessions.lock();
        sessions.len() < MOST && !sessions.contains_key(place)
    }

    /// Takes the connection to this container, if its runner is still running.
    pub(super) fn take(&self, place: &Place) -> Option<Session> {
        let Kept { session, .. } = self.sessions.lock().remove(place)?;
        (!session.has_ended()).then_some(session)
    }

    /// Keeps a connection whose runner waits for so long for a request. Of two connections to a container, the older one stays, because its
    /// monitor has logged in already. If there are too many, the newest of those that are used least often is closed.
    pub(super) fn put(&self, place: Place, session: Session, waits: Duration) {
        let now = Instant::now();
        let mut sessions = self.sessions.lock();
        let expired = sessions.extract_if(.., |_, kept| kept.until <= now || kept.session.has_ended());
        let mut surplus: Vec<Kept> = expired.map(|(_, kept)| kept).collect();
        let new = Kept { session, waits, until: now + waits };
        if waits.is_zero() || sessions.get(&place).is_some_and(|kept| kept.session.opened <= new.session.opened) {
            surplus.push(new);
        } else {
            surplus.extend(sessions.insert(place, new));
        }
        if sessions.len() > MOST {
            let least_useful = sessions.iter().max_by_key(|(_, kept)| (kept.waits, kept.session.opened));
            let place = least_useful.map(|(place, _)| place.clone());
            surplus.extend(place.and_then(|place| sessions.remove(&place)));
        }
        surplus.into_iter().for_each(|kept| self.close(kept));
    }

    /// Lets the runner end by itself. If the container runtime killed it, its worker would remain as a zombie of the database's first process.
    fn close(&self, Kept { mut session, waits, .. }: Kept) {
        let mut closing = self.closing.lock();
        while closing.try_join_next().is_some() {}
        if session.has_ended() || closing.len() >= MOST {
            return;
        }
        // Every runner refuses a request for no pod, and then ends.
        let last = if waits.is_zero() { Vec::new() } else { frame(&Collect::new(String::new(), Vec::new())).unwrap_or_default() };
        closing.spawn(async move {
            let _ = timeout(ENDING, session.converse(&last, &mut |_| false, pending())).await;
        });
    }
}
