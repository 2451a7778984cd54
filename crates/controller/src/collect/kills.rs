//! Notices that a runner was killed while it waited for the next role query, which usually means that its container has ended.

use std::collections::BTreeSet;

use futures::future::{BoxFuture, pending};
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use guardian_cluster::runner::Exec;

use super::queue::Key;

/// The open connections that are watched, at most one for each container.
#[derive(Default)]
pub(super) struct Kills {
    watched: BTreeSet<Key>,
    ends: FuturesUnordered<BoxFuture<'static, (Key, bool)>>,
}

impl Kills {
    /// Watches the open connection to this container, if there is one.
    pub(super) fn watch(&mut self, exec: &dyn Exec, key: Key) {
        let (set, container) = &key;
        if !self.watched.contains(&key)
            && let Some(end) = exec.is_killed(&set.namespace, &container.pod_uid, &container.name)
        {
            self.watched.insert(key.clone());
            self.ends.push(end.map(|is_killed| (key, is_killed)).boxed());
        }
    }

    /// Waits for the next container whose runner is killed. Nothing is lost if this future is dropped.
    pub(super) async fn next(&mut self) -> Key {
        while let Some((key, is_killed)) = self.ends.next().await {
            self.watched.remove(&key);
            if is_killed {
                return key;
            }
        }
        pending().await
    }
}
