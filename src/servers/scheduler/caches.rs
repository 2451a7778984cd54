//! The objects that the scheduler watches, in all namespaces.

use std::fmt::Debug;
use std::sync::Arc;

use futures::future;
use futures::stream::{self, BoxStream, StreamExt as _};
use guardian_backup::definition;
use guardian_cluster::errors;
use guardian_cluster::ledger::LEDGER;
use guardian_ledger::announcement::Announcement;
use guardian_ledger::{STATE_KEY, announcement};
use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::api::PartialObjectMeta;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::watcher::{self, Config as Select};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;

/// A ledger can have half a megabyte, and the objects of one page are in memory together.
const PAGE: u32 = 25;
/// Load balancers close an idle connection after 30 s.
const WATCH_TIMEOUT: u32 = 25;

/// A ledger without these fields says nothing to the scheduler.
const ABOUT_BACKUPS: [&str; 2] = ["\"declaredBackups\"", "\"declinesBackups\""];

pub(super) struct Caches {
    /// The enabled namespaces.
    pub(super) namespaces: Store<PartialObjectMeta<Namespace>>,
    pub(super) sets: Store<PartialObjectMeta<StatefulSet>>,
    /// Only a ledger that declares backups keeps its data.
    pub(super) ledgers: Store<ConfigMap>,
    pub(super) announcements: Store<ConfigMap>,
    pub(super) repositories: Store<ConfigMap>,
    pub(super) cron_jobs: Store<CronJob>,
    pub(super) jobs: Store<Job>,
}

type Changes = BoxStream<'static, ()>;

impl Caches {
    /// The stream must be polled for the watches to run. It yields after each change.
    pub(super) fn start(client: &Client) -> (Self, Changes) {
        let mut streams = Vec::new();
        let caches = Self {
            namespaces: watch(client, Some(names::ENABLED), &mut streams, |_| {}),
            sets: watch(client, None, &mut streams, |set: &mut PartialObjectMeta<StatefulSet>| set.metadata.annotations = None),
            ledgers: watch(client, Some(LEDGER), &mut streams, |map: &mut ConfigMap| {
                keep_only_data(map);
                let declares =
                    |key: &String, text: &mut String| key == STATE_KEY && ABOUT_BACKUPS.iter().any(|field| text.contains(field));
                map.data.iter_mut().for_each(|data| data.retain(declares));
            }),
            announcements: watch(client, Some(announcement::LABEL), &mut streams, |map: &mut ConfigMap| {
                keep_only_data(map);
                map.data.iter_mut().for_each(Announcement::keep_known);
            }),
            repositories: watch(client, Some(names::REPOSITORY), &mut streams, |map: &mut ConfigMap| {
                keep_only_data(map);
                map.data.iter_mut().for_each(definition::keep_known);
            }),
            cron_jobs: watch(client, Some(names::SCHEDULED), &mut streams, |_| {}),
            jobs: watch(client, Some(names::SCHEDULED), &mut streams, |job: &mut Job| job.spec = None),
        };
        (caches, stream::select_all(streams).boxed())
    }

    pub(super) async fn until_listed(&self) {
        // The writers live as long as the stream of changes.
        let _ = tokio::join!(
            self.namespaces.wait_until_ready(),
            self.sets.wait_until_ready(),
            self.ledgers.wait_until_ready(),
            self.announcements.wait_until_ready(),
            self.repositories.wait_until_ready(),
            self.cron_jobs.wait_until_ready(),
            self.jobs.wait_until_ready(),
        );
    }
}

/// Anybody can label a ConfigMap, so its other parts must not fill the scheduler's memory.
fn keep_only_data(map: &mut ConfigMap) {
    map.metadata.annotations = None;
    map.binary_data = None;
}

/// The object with this name in a namespace.
pub(super) fn get<K: Resource<DynamicType = ()> + Clone>(store: &Store<K>, namespace: &str, name: &str) -> Option<Arc<K>> {
    store.get(&ObjectRef::new(name).within(namespace))
}

/// Watches the objects that have this label with the value `true`. `slim` drops what is never read.
fn watch<K>(client: &Client, label: Option<&str>, streams: &mut Vec<Changes>, slim: fn(&mut K)) -> Store<K>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug + Send + Sync + 'static,
{
    let all = Select::default().timeout(WATCH_TIMEOUT).page_size(PAGE);
    let select = label.into_iter().fold(all, |all, label| all.labels(&format!("{label}=true")));
    let (store, writer) = reflector::store();
    let events = watcher::watcher(Api::<K>::all(client.clone()), select).default_backoff().modify(move |object| {
        object.managed_fields_mut().clear();
        slim(object);
    });
    let changes = events.reflect(writer).filter_map(|event| {
        let event =
            event.inspect_err(|error| tracing::warn!(kind = %K::kind(&()), why = errors::watch(error), "a watch has failed"));
        future::ready(event.ok().map(drop))
    });
    streams.push(changes.boxed());
    store
}
