//! What must never happen in any test. A violation ends the test at once, and the test is not retried.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::{pending, select};
use guardian_objects::names;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt as _;
use kube::runtime::watcher::{Config, Event};
use kube::runtime::{WatchStreamExt as _, watcher};
use tokio::time::sleep;

use crate::{Namespace, Outcome};

/// Harm to a database. It may depend on a race, so a second run that passes would prove nothing.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// A member lacks writes that the database has acknowledged.
    #[error("LOST WRITE: {member} lacks {} acknowledged writes: {lost:?}", lost.len())]
    LostWrite {
        /// The pod that was asked.
        member: String,
        /// The numbers that it lacks.
        lost: Vec<u64>,
    },
    /// These pods of one StatefulSet were primaries at the same time.
    #[error("TWO PRIMARIES: {}", .0.join(" and "))]
    TwoPrimaries(Vec<String>),
    /// This PersistentVolumeClaim was deleted, and neither by [`Namespace::delete_volume`] nor by a drill.
    #[error("DELETED VOLUME: {0}")]
    DeletedVolume(String),
}

impl Namespace {
    /// Begins the deletion of a PersistentVolumeClaim. Any other deletion of one is a [`Violation`].
    ///
    /// # Errors
    /// If there is no such claim.
    pub async fn delete_volume(&self, claim: &str) -> Outcome {
        self.expect_deletion(claim).await;
        self.kubectl.run(&["delete", "persistentvolumeclaim", claim, "--wait=false"]).await?.ok().map(drop)
    }

    /// Excuses one deletion of a PersistentVolumeClaim by the program under test. A `*` stands for the random part of a name.
    pub async fn expect_deletion(&self, claim: &str) {
        self.volumes_to_lose.lock().await.push(claim.to_owned());
    }

    /// Watches the namespace, and returns only when it sees a violation.
    pub(crate) async fn first_violation(&self) -> Violation {
        select(pin!(self.deleted_volume()), pin!(self.two_primaries())).await.factor_first().0
    }

    async fn deleted_volume(&self) -> Violation {
        let mut claims = pin!(watcher(self.api::<PersistentVolumeClaim>(), Config::default()).default_backoff());
        let mut excused = BTreeSet::new();
        while let Some(event) = claims.next().await {
            let claim = match event {
                Ok(Event::Delete(claim)) => claim,
                Ok(Event::Apply(claim) | Event::InitApply(claim)) if claim.metadata.deletion_timestamp.is_some() => claim,
                _ => continue,
            };
            if excused.insert(claim.uid()) && !self.take_excuse(&claim.name_any()).await {
                return Violation::DeletedVolume(claim.name_any());
            }
        }
        pending().await
    }

    /// A drill prints the name of a claim before it deletes it, but the test may read that line after the deletion.
    async fn take_excuse(&self, claim: &str) -> bool {
        sleep(Duration::from_secs(1)).await;
        let mut names = self.volumes_to_lose.lock().await;
        let fits = |name: &String| {
            name.split_once('*').map_or(name == claim, |(start, end)| claim.starts_with(start) && claim.ends_with(end))
        };
        names.iter().position(fits).map(|at| names.remove(at)).is_some()
    }

    /// Without versions, each pod gets the label that it prints. After an election, the former primary keeps it until it is asked again.
    async fn has_roles_without_versions(&self, set: &str) -> bool {
        self.ledger(set)
            .await
            .is_ok_and(|ledger| ledger.state.holders.get("primary").is_none_or(|holder| holder.version.is_none()))
    }

    /// A Service for writers selects the label, so two pods with it would both get writes.
    async fn two_primaries(&self) -> Violation {
        let labelled = Config::default().labels(&format!("{}=primary", names::ROLE));
        let mut pods = pin!(watcher(self.api::<Pod>(), labelled).default_backoff());
        let mut primaries_by_set: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let set_of = |pod: &Pod| pod.metadata.generate_name.as_deref().unwrap_or_default().trim_end_matches('-').to_owned();
        while let Some(event) = pods.next().await {
            match event {
                Ok(Event::Init) => primaries_by_set.clear(),
                // A pod that loses the label leaves the watch, too.
                Ok(Event::Delete(pod)) => {
                    primaries_by_set.entry(set_of(&pod)).or_default().remove(&pod.name_any());
                }
                Ok(Event::Apply(pod) | Event::InitApply(pod)) => {
                    let primaries = primaries_by_set.entry(set_of(&pod)).or_default();
                    primaries.insert(pod.name_any());
                    if primaries.len() > 1 && !self.has_roles_without_versions(&set_of(&pod)).await {
                        return Violation::TwoPrimaries(primaries.iter().cloned().collect());
                    }
                }
                Ok(Event::InitDone) | Err(_) => {}
            }
        }
        pending().await
    }
}
