//! The template that running pods carry which a new StatefulSet takes over, as after `kubectl delete --cascade=orphan`. With the same template, they
//! keep running. And the templates that a StatefulSet has had.

use std::collections::BTreeSet;

use futures::StreamExt as _;
use guardian_admission::{Review, Revision, Verb};
use guardian_cluster::ledger::LEDGER;
use guardian_cluster::revision::{REVISION, template};
use guardian_cluster::watch::{events, labelled, quiet};
use guardian_ledger::name_for;
use k8s_openapi::api::apps::v1::ControllerRevision;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::{ListParams, ObjectMeta, PartialObjectMeta};
use kube::core::Selector;
use kube::{Api, ResourceExt as _};
use tokio::time::{Instant, timeout_at};

use super::Store;

/// Maximum number of pods that are looked at. One that still runs is enough.
const PODS: u32 = 100;

impl Store {
    /// Keeps the names of the ledgers up to date. A StatefulSet whose pods have run guarded has a ledger, which outlives it. So the API server is not asked
    /// about one that is really new.
    pub(super) async fn watch_ledgers(&self) {
        let maps: Api<PartialObjectMeta<ConfigMap>> = Api::all(self.client.clone());
        let mut events = quiet(events(maps, labelled(LEDGER)), "ledgers").boxed();
        while let Some(event) = events.next().await {
            self.ledgers.lock().see(&event, |map| (map.namespace().unwrap_or_default(), map.name_any()));
        }
    }

    /// The template for the StatefulSet that a request creates, as JSON. `None` if there are no such pods, or no answer by `deadline`: then the template
    /// is written as for any new StatefulSet.
    pub(super) async fn running_template(&self, review: &Review<'_>, deadline: Instant) -> Option<String> {
        if review.verb != Verb::Create || review.kind != "apps/v1/StatefulSet" {
            return None;
        }
        let (namespace, name) = (review.namespace.as_ref(), review.name.as_ref());
        if self.ledgers.lock().lacks(&(namespace.to_owned(), name_for(name))) {
            return None;
        }
        let selector = selector_of(review)?;
        match timeout_at(deadline, self.find_template(namespace, &selector)).await {
            Ok(Ok(template)) => template,
            Ok(Err(error)) => {
                tracing::warn!(namespace, set = name, %error, "it is unknown what the pods of a recreated StatefulSet carry");
                None
            }
            Err(_) => {
                tracing::warn!(namespace, set = name, "no answer in time about what the pods of a recreated StatefulSet carry");
                None
            }
        }
    }

    /// The templates that the StatefulSet of a request has had, in the order of their first use. A rollback gives an old one the highest number.
    pub(super) async fn revisions(&self, review: &Review<'_>) -> Result<Option<Vec<Revision>>, kube::Error> {
        let Some(selector) = selector_of(review) else { return Ok(None) };
        let api: Api<ControllerRevision> = Api::namespaced(self.client.clone(), &review.namespace);
        let mut all = api.list(&ListParams::default().labels_from(&selector)).await?.items;
        all.retain(|revision| revision.owner_references().iter().any(|owner| owner.name == review.name));
        all.sort_by_key(|revision| (revision.creation_timestamp(), revision.revision));
        let read =
            |revision: ControllerRevision| Some(Revision { name: revision.name_any(), template: template(revision.data?.0)? });
        Ok(Some(all.into_iter().filter_map(read).collect()))
    }

    async fn find_template(&self, namespace: &str, selector: &Selector) -> Result<Option<String>, kube::Error> {
        let selected = ListParams::default().labels_from(selector);
        let revisions: Api<ControllerRevision> = Api::namespaced(self.client.clone(), namespace);
        let pods: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let some = selected.clone().limit(PODS);
        let (revisions, pods) = tokio::try_join!(revisions.list(&selected), pods.list_metadata(&some))?;
        let running = pods.items.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none() && is_orphan(&pod.metadata));
        let carried: BTreeSet<&str> = running.filter_map(|pod| Some(pod.labels().get(REVISION)?.as_str())).collect();
        let revisions = revisions.items.into_iter().filter(|revision| is_orphan(&revision.metadata));
        // During an update, the pods carry two.
        let newest =
            revisions.filter(|revision| carried.contains(revision.name_any().as_str())).max_by_key(|revision| revision.revision);
        Ok(newest.and_then(|revision| serde_json::to_string(&template(revision.data?.0)?).ok()))
    }
}

fn selector_of(review: &Review<'_>) -> Option<Selector> {
    serde_json::from_str::<LabelSelector>(&guardian_admission::selector(review)?).ok()?.try_into().ok()
}

fn is_orphan(metadata: &ObjectMeta) -> bool {
    !metadata.owner_references.iter().flatten().any(|owner| owner.controller == Some(true))
}
