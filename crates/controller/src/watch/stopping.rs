//! Which pods start or stop, and what is known about them when they are told why.

use std::pin::pin;
use std::time::Duration;

use futures::TryStreamExt as _;
use guardian_cluster::errors;
use guardian_cluster::guard::Guard;
use guardian_cluster::observed::{Node, Starting, Stopping};
use guardian_cluster::set_key::SetKey;
use guardian_cluster::watch::WATCH_TIMEOUT;
use guardian_lifecycle::Observed;
use k8s_openapi::api::core::v1::Event as CoreEvent;
use kube::api::{ListParams, WatchEvent, WatchParams};
use kube::runtime::reflector::ObjectRef;
use kube::runtime::watcher::Event;
use kube::{Api, Client};
use tokio::time::sleep;

use super::Cluster;
use crate::ledger::Ledgers;
use crate::runs::Runs;
use crate::stops::StoppingSet;

/// Pause between two watches of Events.
const SHORTEST: Duration = Duration::from_millis(100);
/// The same after an error.
const AFTER_ERROR: Duration = Duration::from_secs(30);

impl Cluster {
    /// The pods of a StatefulSet whose `init` waits to be told, with their ordinals.
    pub(crate) fn starting(&self, set: &SetKey, observed: &Observed) -> Vec<(u32, Starting)> {
        let pods = observed.pods.iter().filter(|(_, pod)| !pod.terminating());
        let known = pods.filter_map(|(ordinal, pod)| {
            let known = self.pods.get(&set.beside(&pod.name))?;
            Some((*ordinal, known.starting().filter(|starting| starting.uid == pod.uid)?))
        });
        known.collect()
    }

    /// Whether the `init` of a pod of this StatefulSet waits to be told.
    pub(crate) fn has_waiting_init(&self, set: &SetKey) -> bool {
        let ordinals = self.set(set).map(|set| set.ordinals()).unwrap_or_default();
        let pods = ordinals.filter_map(|n| self.pods.get(&set.beside(&format!("{}-{n}", set.name))));
        pods.filter_map(|pod| pod.starting()).any(|starting| starting.is_running)
    }

    /// What a stopping pod may have to be told.
    pub(crate) fn surroundings(&self, pod: &Stopping, runs: &Runs, ledgers: &Ledgers) -> Option<StoppingSet> {
        let set = self.deleted.get(&pod.set, &pod.set_uid).or_else(|| self.set(&pod.set))?;
        let observed = self.look(&set, runs)?;
        match self.guard(&set) {
            Guard::Policy(policy, _) => Some(StoppingSet { observed, policy, state: ledgers.remembered(&pod.set) }),
            _ => None,
        }
    }

    /// Has the pods of a node that is shut down told so.
    pub(super) fn shut_down(&self, event: &Event<Node>) {
        let Event::Apply(node) = event else { return };
        if node.shuts_down() {
            let pods = self.pods.state();
            pods.iter().filter(|pod| pod.node() == node.metadata.name.as_deref()).for_each(|pod| self.tell(pod.shut_down()));
        }
    }

    /// Has pods told that their kubelet evicts them, as long as this runs.
    pub(crate) async fn watch_evictions(&self, client: &Client) {
        let events = Api::all(client.clone());
        loop {
            let pause = match self.see_evictions(&events).await {
                Ok(()) => SHORTEST,
                Err(error) => {
                    let error = errors::chain(&error);
                    tracing::warn!(
                        error,
                        "the Events of evictions cannot be watched, so evicted pods are not told why they stop"
                    );
                    AFTER_ERROR
                }
            };
            sleep(pause).await;
        }
    }

    /// Watches the Events that come from now on. The API server has no cache of Events, so it would have to read all of them to select the old ones.
    async fn see_evictions(&self, events: &Api<CoreEvent>) -> kube::Result<()> {
        let now = events.list(&ListParams::default().limit(1)).await?.metadata.resource_version.unwrap_or_default();
        let evictions = WatchParams::default().fields("reason=Evicted,involvedObject.kind=Pod").timeout(WATCH_TIMEOUT);
        let mut evictions = pin!(events.watch(&evictions, &now).await?);
        while let Some(event) = evictions.try_next().await? {
            match event {
                WatchEvent::Added(event) => self.evicted(&event),
                WatchEvent::Error(status) => return Err(kube::Error::Api(status)),
                WatchEvent::Modified(_) | WatchEvent::Deleted(_) | WatchEvent::Bookmark(_) => {}
            }
        }
        Ok(())
    }

    fn evicted(&self, event: &CoreEvent) {
        let about = &event.involved_object;
        let name = about.name.as_ref().zip(event.metadata.namespace.as_ref());
        let pod = name.and_then(|(name, namespace)| self.pods.get(&ObjectRef::new(name).within(namespace)));
        self.tell(pod.filter(|pod| pod.metadata.uid == about.uid).and_then(|pod| pod.evicted()));
    }

    /// Has a stopping pod told why. If the queue is full, it would have continued before its turn.
    pub(super) fn tell(&self, stopping: Option<Stopping>) {
        if let Some(stopping) = stopping {
            let _ = self.stopping.lock().try_send(stopping);
        }
    }
}
