//! Everything that is known, as one value from which every page is made.

use std::collections::BTreeMap;

use guardian_status::SetSummary;
use jiff::Timestamp;
use k8s_openapi::api::events::v1::Event;

use super::samples::{Samples, Scrape};
use crate::watched::{Key, Scope, Summaries, Watched};

/// Everything that is known.
pub(super) struct View {
    pub(super) scope: Scope,
    /// When it was built.
    pub(super) at: Timestamp,
    /// Whether everything has been read, or reading it has failed.
    pub(super) settled: bool,
    /// Sorted by namespace and name.
    pub(super) sets: Vec<SetSummary>,
    /// The controller's Events about each StatefulSet, newest first.
    pub(super) told: BTreeMap<Key, Vec<Message>>,
    /// Problems with reading something.
    pub(super) notices: Vec<String>,
    pub(super) metrics: Scrape,
}

/// An Event of the controller about a StatefulSet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub(super) at: Option<Timestamp>,
    pub(super) warning: bool,
    pub(super) reason: String,
    /// The hook, or `hold`.
    pub(super) action: String,
    pub(super) note: String,
}

impl View {
    /// Builds a view of the current state.
    pub(super) fn of(summaries: &mut Summaries, scope: &Scope, watched: &Watched, samples: &Samples, now: Timestamp) -> Self {
        let mut notices = summaries.update(scope, watched, now);
        let sets: Vec<SetSummary> = summaries.sets().cloned().collect();
        let metrics = samples.taken();
        notices.extend(metrics.notice.clone());
        Self { scope: scope.clone(), at: now, settled: watched.is_settled(), told: told(watched, &sets), sets, notices, metrics }
    }

    pub(super) fn empty(scope: &Scope) -> Self {
        Self {
            scope: scope.clone(),
            at: Timestamp::UNIX_EPOCH,
            settled: false,
            sets: Vec::new(),
            told: BTreeMap::new(),
            notices: Vec::new(),
            metrics: Scrape::default(),
        }
    }

    /// The StatefulSet with this name.
    pub(super) fn set(&self, namespace: &str, name: &str) -> Option<&SetSummary> {
        self.sets.iter().find(|set| set.namespace.name == namespace && set.name() == name)
    }
}

/// The Events of each StatefulSet, newest first.
fn told(watched: &Watched, sets: &[SetSummary]) -> BTreeMap<Key, Vec<Message>> {
    let uids: BTreeMap<&str, Key> =
        sets.iter().map(|set| (set.object.uid(), (set.namespace.name.clone(), set.name().to_owned()))).collect();
    let mut told: BTreeMap<Key, Vec<Message>> = BTreeMap::new();
    for event in watched.events.state() {
        let about = event.regarding.as_ref().and_then(|object| object.uid.as_deref());
        if let Some(key) = about.and_then(|uid| uids.get(uid)) {
            told.entry(key.clone()).or_default().push(Message::from(event.as_ref()));
        }
    }
    told.values_mut().for_each(|told| told.sort_by(|a, b| (b.at, &b.note).cmp(&(a.at, &a.note))));
    told
}

impl From<&Event> for Message {
    fn from(event: &Event) -> Self {
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        Self {
            at: event.event_time.as_ref().map(|time| time.0),
            warning: event.type_.as_deref() == Some("Warning"),
            reason: text(&event.reason),
            action: text(&event.action),
            note: text(&event.note),
        }
    }
}
