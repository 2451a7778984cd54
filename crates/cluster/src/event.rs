//! What Events say.

use std::collections::BTreeMap;

use guardian_ledger::pending::complaint;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

/// Selects the Events that can say why a pod does not start.
pub const POD_WARNINGS: &str = "involvedObject.kind=Pod,type=Warning";
/// Selects the Events that say why a StatefulSet's pod was not created.
pub const REFUSALS: &str = "involvedObject.kind=StatefulSet,reason=FailedCreate";

/// The reason, the message and the time of an Event.
pub fn in_words(event: &Event) -> (&str, &str, Option<Timestamp>) {
    let last = event.last_timestamp.as_ref().map(|time| time.0).or(event.event_time.as_ref().map(|time| time.0));
    (event.reason.as_deref().unwrap_or_default(), event.message.as_deref().unwrap_or_default(), last)
}

/// What is kept of an Event.
#[derive(Debug)]
pub struct Digest {
    namespace: String,
    name: String,
    uid: String,
    reason: String,
    message: String,
    at: Option<Timestamp>,
}

impl From<Event> for Digest {
    fn from(event: Event) -> Self {
        let (.., at) = in_words(&event);
        let object = event.involved_object;
        Self {
            namespace: event.metadata.namespace.unwrap_or_default(),
            name: object.name.unwrap_or_default(),
            uid: object.uid.unwrap_or_default(),
            reason: event.reason.unwrap_or_default(),
            message: event.message.unwrap_or_default(),
            at,
        }
    }
}

/// What [`POD_WARNINGS`] say about pods that do not start, by the UID of each pod.
pub fn complaints<'e>(events: impl IntoIterator<Item = &'e Digest>) -> BTreeMap<String, String> {
    let mut by_pod: BTreeMap<&str, Vec<&Digest>> = BTreeMap::new();
    events.into_iter().for_each(|event| by_pod.entry(&event.uid).or_default().push(event));
    let said = |events: Vec<&Digest>| complaint(events.into_iter().map(|event| (&*event.reason, &*event.message, event.at)));
    by_pod.into_iter().filter_map(|(uid, events)| Some((uid.to_owned(), said(events)?))).collect()
}

/// The newest of the [`REFUSALS`] of each StatefulSet, by its namespace and name.
pub fn refusals<'e>(events: impl IntoIterator<Item = &'e Digest>) -> BTreeMap<(String, String), String> {
    let mut events = Vec::from_iter(events);
    events.sort_by_key(|event| event.at);
    events.into_iter().map(|event| ((event.namespace.clone(), event.name.clone()), event.message.clone())).collect()
}
