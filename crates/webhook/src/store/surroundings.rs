//! The StatefulSets, PVCs and ledgers beside a StatefulSet that is created or deleted, which show whether it has a predecessor or a successor.

use std::sync::Arc;

use futures::future::try_join_all;
use guardian_admission::Review;
use guardian_admission::succession::{Claim, Surroundings};
use guardian_cluster::claim::is_reused;
use guardian_cluster::ledger;
use guardian_ledger::{NAME_PREFIX, State, name_for};
use guardian_objects::Object;
use guardian_recognition::releases;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::Store;
use super::objects::SlimSet;

/// Maximum number of ledgers that are read for one review. Each has up to 0.5 MiB.
const MOST_LEDGERS: usize = 16;

impl Store {
    /// `None` if there can be no predecessor. That costs no request in a namespace without ledgers, or for a StatefulSet without a database.
    pub(super) async fn surroundings(&self, review: &Review<'_>) -> kube::Result<Option<Surroundings>> {
        let namespace = review.namespace.as_ref();
        let names = self.sets_with_ledger(namespace);
        let Some(set) =
            (!names.is_empty()).then(|| guardian_admission::identity(review)).flatten().filter(|set| set.database.is_some())
        else {
            return Ok(None);
        };
        let shared = self.surrounding_reads.get(namespace, Box::pin(async { self.read_objects(namespace).await.ok() })).await;
        // After a failure, each review tries by itself, and gets its own error.
        let mut around = match Option::clone(&shared) {
            Some(around) => around,
            None => Box::pin(self.read_objects(namespace)).await?,
        };
        if around.claims.is_empty() {
            return Ok(None);
        }
        let wanted = around.ledgers_for(&set, names.iter().map(String::as_str));
        let reads: Vec<_> = wanted.into_iter().take(MOST_LEDGERS).map(|name| self.state_of(namespace, name)).collect();
        around.ledgers = try_join_all(reads).await?.into_iter().flatten().collect();
        Ok(Some(around))
    }

    /// The name of a StatefulSet with its ledger, if that can be read.
    async fn state_of(&self, namespace: &str, set: &str) -> kube::Result<Option<(String, Arc<State>)>> {
        let maps: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
        // The webhook may list ConfigMaps, but not get them.
        let found = maps.list(&ListParams::default().fields(&format!("metadata.name={}", name_for(set)))).await?;
        Ok(found.items.iter().find_map(|map| ledger::read(map).ok()).map(|ledger| (set.to_owned(), Arc::new(ledger.state))))
    }

    fn sets_with_ledger(&self, namespace: &str) -> Vec<String> {
        let ledgers = self.ledgers.lock();
        let here = ledgers.known().range((namespace.to_owned(), String::new())..).take_while(|(of, _)| of == namespace);
        here.filter_map(|(_, name)| name.strip_prefix(NAME_PREFIX)).map(str::to_owned).collect()
    }

    /// The StatefulSets and PVCs of a namespace.
    async fn read_objects(&self, namespace: &str) -> kube::Result<Surroundings> {
        let sets: Api<SlimSet> = Api::namespaced(self.client.clone(), namespace);
        let claims: Api<PersistentVolumeClaim> = Api::namespaced(self.client.clone(), namespace);
        let all = ListParams::default();
        let (sets, claims) = tokio::try_join!(sets.list(&all), claims.list(&all))?;
        Ok(Surroundings {
            sets: sets.items.into_iter().filter_map(SlimSet::identity).map(Arc::new).collect(),
            claims: claims.items.iter().filter_map(|claim| Some((claim.name_any(), known(claim)?))).collect(),
            ..Surroundings::default()
        })
    }
}

/// `None` if it is being deleted.
fn known(stored: &PersistentVolumeClaim) -> Option<Claim> {
    let claim = guardian_objects::Claim::from_json(json!(stored));
    if claim.is_deleted() {
        return None;
    }
    let has_source =
        claim.data_source().is_some() || claim.data_source_ref().is_some() || is_reused(&stored.metadata, claim.volume());
    let only_labels = Object::from_json(json!({"metadata": {"labels": claim.labels()}}));
    Some(Claim { uid: stored.uid()?, created: claim.created()?, has_source, releases: releases(&only_labels) })
}
