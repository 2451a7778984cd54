//! Chooses the connection that closes for a new one if all slots are taken.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

/// Connections that could be closed without losing a request. First those that have had time to send one and did not, so that no program can
/// displace the API servers by opening connections; then the idle ones. Of each, the one that has waited for longest (`Notify` wakes waiters in order).
pub(super) struct ConnectionLimit {
    grace: Duration,
    silent: Notify,
    waiting: AtomicUsize,
    idle: Notify,
}

impl ConnectionLimit {
    /// `grace` is the time that a new connection has to send its first request.
    pub(super) fn new(grace: Duration) -> Self {
        Self { grace, silent: Notify::new(), waiting: AtomicUsize::new(0), idle: Notify::new() }
    }

    /// Asks a connection to close.
    pub(super) fn close_one(&self) {
        let asked = if self.waiting.load(Ordering::Relaxed) > 0 { &self.silent } else { &self.idle };
        asked.notify_one();
    }

    /// Completes when a connection that waits for a request has to close. `is_known` says whether it has sent one before.
    pub(super) async fn must_close(&self, is_known: bool) {
        if is_known {
            return self.idle.notified().await;
        }
        // Even a timer of zero takes a millisecond.
        if !self.grace.is_zero() {
            tokio::time::sleep(self.grace).await;
        }
        let _counted = Counted::new(&self.waiting);
        self.silent.notified().await;
    }
}

/// Counts until it is dropped.
struct Counted<'a>(&'a AtomicUsize);

impl<'a> Counted<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        Self(count)
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
