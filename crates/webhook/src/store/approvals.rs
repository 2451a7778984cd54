//! The ConfigMap with the approvals: watched, written, and written back when it was deleted or written over.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt as _;
use guardian_cluster::{errors, policies};
use guardian_objects::names;
use guardian_policy::{Approval, Full};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::PostParams;
use kube::runtime::watcher::Event;
use tokio::time::{Instant, timeout_at};

use super::Store;
use crate::notices::Notices;

/// Attempts to record an approval. Each replica writes one at a time, so a conflict means that another replica has written one. With three
/// replicas at the same time, the last one needs three attempts.
const ATTEMPTS: usize = 8;
/// Time until a ConfigMap that could not be written back is tried again.
const AGAIN: Duration = Duration::from_secs(1);

/// Why an approval could not be recorded.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// The ConfigMap does not exist at the moment.
    #[error(
        "there is no ConfigMap {APPROVALS} in namespace {0}. The webhook makes it anew within seconds: try again, or apply the guardian's \
         manifests",
        APPROVALS = names::APPROVALS
    )]
    Missing(String),
    /// There are too many approvals.
    #[error(transparent)]
    Full(#[from] Full),
    /// The API server returned an error or could not be reached.
    #[error("the API server says: {}", errors::chain(.0))]
    Api(#[from] kube::Error),
    /// Other replicas were faster each time.
    #[error("{ATTEMPTS} others were recorded first: try again")]
    Contended,
    /// There was no answer in time.
    #[error("the API server did not answer in time: try again")]
    Silent,
}

impl Store {
    /// Records an approval. This replica uses it at once, others after their watch has reported it.
    ///
    /// # Errors
    /// If it is not recorded, or this is unknown. An approval whose policy is not stored in the end does no
    /// harm.
    pub async fn record(&self, approval: &Approval, now: Timestamp, deadline: Instant) -> Result<(), RecordError> {
        let recorded = timeout_at(deadline, self.write_approval(approval, now));
        let map = recorded.await.unwrap_or(Err(RecordError::Silent))?;
        self.change(|watched| !watched.approve(&map).is_empty());
        Ok(())
    }

    async fn write_approval(&self, approval: &Approval, now: Timestamp) -> Result<ConfigMap, RecordError> {
        let _turn = self.recording.lock().await;
        let api = self.approvals();
        for _ in 0..ATTEMPTS {
            let missing = || RecordError::Missing(self.installation.clone());
            let map = api.get_opt(names::APPROVALS).await?.ok_or_else(missing)?;
            let map = self.with_watched(|watched| {
                let mut map = watched.whole(map);
                watched.record(&mut map);
                let data = map.data.get_or_insert_default();
                approval.write(data, now, |namespace, digest| watched.known().is_in_use(namespace, digest)).map(|()| map)
            })?;
            match api.replace(names::APPROVALS, &PostParams::default(), &map).await {
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                written => return Ok(written?),
            }
        }
        Err(RecordError::Contended)
    }

    pub(super) fn approvals(&self) -> Api<ConfigMap> {
        Api::namespaced(self.client.clone(), &self.installation)
    }

    /// The watch of policies may show one before the other watch shows its approval, although that was recorded first.
    pub(super) async fn read_approvals(&self) {
        match self.approvals().get_opt(names::APPROVALS).await {
            Ok(Some(map)) => self.change(|watched| !watched.approve(&map).is_empty()),
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "the approvals could not be read; their watch will deliver them later"),
        }
    }

    pub(super) async fn watch_approvals(&self) {
        let mut events = policies::watch_approvals(self.approvals()).boxed();
        let mut listed = false;
        while let Some(event) = events.next().await {
            let complete = matches!(event, Event::InitDone);
            let is_right = |map: &ConfigMap| self.with_watched(|watched| !watched.is_to_be_written(map));
            let is_to_be_written = match &event {
                Event::Apply(map) => !is_right(map),
                Event::Delete(_) => true,
                Event::InitDone => !listed,
                Event::Init | Event::InitApply(_) => false,
            };
            listed = matches!(&event, Event::InitApply(map) if is_right(map));
            self.change(|watched| !watched.take_approvals(event).is_empty());
            self.approvals_complete.fetch_or(complete, Ordering::AcqRel);
            if is_to_be_written {
                self.write_back().await;
            }
        }
    }

    /// Writes the known approvals back after their ConfigMap was deleted or written over, and marks an edit. Nothing is approved by this, and what another
    /// program has written in the meantime stays.
    async fn write_back(&self) {
        loop {
            match self.try_write_back().await {
                Ok(()) => return,
                // Another replica was faster.
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                // The permission is missing, or the namespace is being deleted.
                Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => {
                    let error = status.message;
                    tracing::error!(
                        error,
                        "the ConfigMap {} cannot be written: apply the guardian's manifests again",
                        names::APPROVALS
                    );
                    return;
                }
                Err(error) => tracing::warn!(%error, "the ConfigMap {} cannot be written; trying again", names::APPROVALS),
            }
            tokio::time::sleep(AGAIN).await;
        }
    }

    async fn try_write_back(&self) -> kube::Result<()> {
        let (api, params) = (self.approvals(), PostParams::default());
        let Some(stored) = api.get_opt(names::APPROVALS).await? else {
            let map = self.with_watched(|watched| {
                let mut map = watched.approvals().clone();
                if policies::is_recorded(&map) {
                    watched.record(&mut map);
                }
                map
            });
            api.create(&params, &map).await?;
            tracing::warn!(approvals = keys(&map).len(), "there was no ConfigMap {}: it is made anew", names::APPROVALS);
            return Ok(());
        };
        let (is_done, is_older_copy) =
            self.with_watched(|watched| (watched.is_written_since(&stored), watched.is_older_copy(&stored)));
        let mut map = self.with_watched(|watched| watched.whole(stored.clone()));
        // An empty one is not marked: another replica may know more.
        if is_done || !policies::is_recorded(&stored) && keys(&map).is_empty() {
            return Ok(());
        }
        self.with_watched(|watched| watched.record(&mut map));
        api.replace(names::APPROVALS, &params, &map).await?;
        let (missing, revoked) = (keys(&map).difference(&keys(&stored)).count(), keys(&stored).difference(&keys(&map)).count());
        if is_older_copy {
            self.tell_of_copy(missing, revoked).await;
        } else if missing > 0 {
            tracing::warn!(
                approvals = missing,
                "the ConfigMap {} was written over: its approvals are written back",
                names::APPROVALS
            );
        }
        Ok(())
    }

    /// The user who has restored it may have wanted something else.
    async fn tell_of_copy(&self, missing: usize, revoked: usize) {
        let note = format!(
            "an older copy of the ConfigMap {} was restored. It lacked {missing} approvals, and had {revoked} that were revoked since: the webhook has \
             written back what was in force. To revoke an approval, delete its key in the present ConfigMap",
            names::APPROVALS
        );
        tracing::warn!(note, "the approvals are written back");
        let notices = Notices::new(self.client.clone(), ("v1", "ConfigMap"), &self.installation, names::APPROVALS);
        notices.warn("ApprovalsWrittenBack", "restore", note).await;
    }
}

fn keys(map: &ConfigMap) -> BTreeSet<&String> {
    map.data.iter().flatten().map(|(key, _)| key).collect()
}
