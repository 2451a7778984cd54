//! Reads the Events of pods that do not start although their status gives no reason: a Secret is missing, a volume cannot be attached, or there is no
//! network. That takes one request for each such pod, every few minutes.

use std::collections::BTreeMap;

use futures::{StreamExt as _, stream};
use guardian_cluster::{errors, event};
use guardian_ledger::pending::complaint;
use guardian_lifecycle::{Observed, READ_AGAIN};
use jiff::Timestamp;
use tokio::time::timeout;

use super::{AT_ONCE, Evidence, READ_WITHIN, REMEMBERED};

/// What the Events of a pod said, and when they were read.
pub(super) type Warnings = BTreeMap<String, (Timestamp, Option<String>)>;

impl Evidence {
    /// Adds what the Events say to pods that have not started for long.
    pub(crate) async fn explain(&self, observed: &mut Observed, now: Timestamp) {
        let unread: Vec<String> = {
            let read = self.warnings.lock();
            let is_read = |uid: &String| read.get(uid).is_some_and(|(at, _)| now.duration_since(*at) < READ_AGAIN);
            observed.unexplained(now).map(|pod| pod.uid.clone()).filter(|uid| !is_read(uid)).collect()
        };
        let asking = stream::iter(unread).for_each_concurrent(AT_ONCE, async |uid| {
            let found = match self.events(&observed.namespace, &format!("involvedObject.uid={uid},type=Warning")).await {
                Ok(found) => complaint(found.iter().map(event::in_words)),
                Err(error) => {
                    tracing::warn!(pod_uid = uid, error = errors::chain(&error), "it is unknown why a pod does not start");
                    None
                }
            };
            let mut read = self.warnings.lock();
            if read.len() >= REMEMBERED {
                read.clear();
            }
            read.insert(uid, (now, found));
        });
        // The next pass reads what is missing.
        let _ = timeout(READ_WITHIN, asking).await;
        let read = self.warnings.lock();
        for pod in observed.unexplained(now) {
            if let (Some((_, Some(message))), Some(pending)) = (read.get(&pod.uid), &mut pod.pending) {
                pending.obstacle = pending.obstacle.clone().explained(message);
            }
        }
    }
}
