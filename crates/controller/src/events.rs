//! Creates Events in the background, so that an API server that is slow with them or limits them delays no hook.

use std::hash::{DefaultHasher, Hasher as _};
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::join_all;
use guardian_cluster::call;
use guardian_cluster::clock::Clock;
use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_objects::names::REPORTER;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use kube::api::PostParams;
use kube::{Api, Client};
use prometheus::IntCounterVec;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Maximum length of an Event's note in bytes (events.k8s.io/v1).
const MAX_NOTE: usize = 1024;
/// Maximum number of Events that are being sent, of about 2 KiB each: half a megabyte. Further ones are dropped and counted.
const MOST: usize = 256;
/// How long a reconciliation waits for its Events before it writes the ledger. An Event takes about 5 ms. They must not delay anything for
/// longer than this, least of all a hand-over, which has only 100 s.
const SENT_WITHIN: Duration = Duration::from_secs(1);

/// Sends Events.
pub(super) struct Events {
    client: Client,
    clock: Clock,
    identity: String,
    under_way: Mutex<JoinSet<()>>,
    made: IntCounterVec,
}

/// The content of an Event.
#[derive(Debug)]
pub struct EventContent<'a> {
    /// Whether its type is `Warning`, and not `Normal`.
    pub warning: bool,
    /// The word by which users filter Events.
    pub reason: &'a str,
    /// What the controller has done.
    pub action: &'a str,
    /// The message. Only its first kilobyte is kept.
    pub note: &'a str,
    /// Part of the Event's name, together with the object: sending the same twice creates one Event.
    pub id: u64,
}

/// Completes when the Event has been sent or has failed.
pub(super) type Sent = oneshot::Receiver<()>;

impl Events {
    /// Counts them in `made`.
    pub(super) fn new(client: Client, clock: Clock, identity: String, made: IntCounterVec) -> Self {
        Self { client, clock, identity, under_way: Mutex::default(), made }
    }

    /// Sends an Event. Nothing depends on it: a failure is logged and counted, and callers wait no longer than [`sent`] does.
    pub(super) fn send(&self, namespace: &str, object: &ObjectReference, content: &EventContent<'_>) -> Sent {
        let (done, told) = oneshot::channel();
        let event = content.event(namespace, object, &self.identity, self.clock.now());
        let (api, made): (Api<Event>, _) = (Api::namespaced(self.client.clone(), namespace), self.made.clone());
        let mut under_way = self.under_way.lock();
        while under_way.try_join_next().is_some() {}
        if under_way.len() >= MOST {
            made.with_label_values(&["dropped"]).inc();
            return told;
        }
        under_way.spawn(async move {
            let result = match call("create an Event", api.create(&PostParams::default(), &event)).await {
                Ok(_) => "made",
                Err(error) if error.code() == Some(409) => "made",
                Err(error) => {
                    let (namespace, reason) = (&event.metadata.namespace, &event.reason);
                    tracing::warn!(namespace, reason, error = errors::chain(&error), "an Event could not be created");
                    "failed"
                }
            };
            made.with_label_values(&[result]).inc();
            let _ = done.send(());
        });
        told
    }
}

impl EventContent<'_> {
    /// The Event about an object, from the controller with this identity.
    #[must_use]
    pub fn event(&self, namespace: &str, object: &ObjectReference, identity: &str, now: Timestamp) -> Event {
        let object = ObjectReference { namespace: Some(namespace.to_owned()), ..object.clone() };
        let name = format!("{}.{:016x}", object.name.as_deref().unwrap_or_default(), self.id);
        let mut note = self.note.to_owned();
        note.truncate(note.floor_char_boundary(MAX_NOTE));
        Event {
            metadata: ObjectMeta { name: Some(name), namespace: Some(namespace.to_owned()), ..ObjectMeta::default() },
            event_time: Some(MicroTime(now)),
            reporting_controller: Some(REPORTER.to_owned()),
            reporting_instance: Some(identity.to_owned()),
            action: Some(self.action.to_owned()),
            reason: Some(self.reason.to_owned()),
            note: Some(note),
            type_: Some(if self.warning { "Warning" } else { "Normal" }.to_owned()),
            regarding: Some(object),
            ..Event::default()
        }
    }
}

/// Waits until these Events have been sent, but not longer than [`SENT_WITHIN`].
pub(super) async fn sent(events: Vec<Sent>) {
    if !events.is_empty() {
        let _ = timeout(SENT_WITHIN, join_all(events)).await;
    }
}

/// The object that an Event is about.
#[must_use]
pub fn object(api_version: &str, kind: &str, name: &str, uid: &str) -> ObjectReference {
    ObjectReference {
        api_version: Some(api_version.to_owned()),
        kind: Some(kind.to_owned()),
        name: Some(name.to_owned()),
        uid: Some(uid.to_owned()),
        ..ObjectReference::default()
    }
}

/// A hash that is the same in every process of this build.
pub(super) fn hash(value: &impl std::hash::Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
