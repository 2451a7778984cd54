//! Reads the Events that say why a pod does not start or is not created, while that is unknown.
//!
//! They are not watched. The API server has no cache for Events, so each compaction of etcd would end the watch, and cause a list of all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_cluster::event::{self, Digest};
use guardian_cluster::mutex::Mutex;
use guardian_status::SetSummary;
use k8s_openapi::api::core::v1::Event;
use kube::api::ListParams;
use kube::{Api, Client};
use tokio::time::{Instant, sleep, timeout};

use super::scope::Key;

/// Most pods start within this time. The pause before each further reading is twice as long.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const LONGEST_PAUSE: Duration = Duration::from_mins(10);
const TIMEOUT: Duration = Duration::from_secs(20);

/// What is known and wanted in each namespace in which a pod is late.
#[derive(Default)]
pub(super) struct Explanations(Mutex<BTreeMap<String, Inquiry>>);

struct Inquiry {
    /// The UIDs of the pods and StatefulSets that nothing explains.
    unexplained: BTreeSet<String>,
    due: Instant,
    pause: Duration,
    complaints: BTreeMap<String, String>,
    refusals: BTreeMap<Key, String>,
}

impl Explanations {
    /// What Events say about pods, by their UID.
    pub(super) fn complaints(&self) -> BTreeMap<String, String> {
        self.0.lock().values().flat_map(|inquiry| inquiry.complaints.clone()).collect()
    }

    /// Why the pod of a StatefulSet was not created.
    pub(super) fn refusal(&self, set: &Key) -> Option<String> {
        self.0.lock().get(&set.0)?.refusals.get(set).cloned()
    }

    /// Notes what these StatefulSets need, and forgets the rest.
    pub(super) fn ask_about<'s>(&self, sets: impl Iterator<Item = &'s SetSummary>) {
        let mut wanted: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for set in sets.filter(|set| set.lacks_pods() || set.pods.iter().any(|pod| pod.is_vague)) {
            let unexplained = wanted.entry(&set.namespace.name).or_default();
            unexplained.extend(set.pods.iter().filter(|pod| pod.is_vague && pod.stuck.is_none()).map(|pod| pod.uid.clone()));
            unexplained.extend(set.lacks_pods_without_reason().then(|| set.object.uid().to_owned()));
        }
        let mut all = self.0.lock();
        all.retain(|namespace, _| wanted.contains_key(namespace.as_str()));
        for (namespace, unexplained) in wanted {
            all.entry(namespace.to_owned()).or_insert_with(Inquiry::new).want(unexplained);
        }
    }

    /// Waits until a namespace is due, and reads its Events. Whoever may not read them learns nothing.
    pub(super) async fn read_next(&self, client: &Client) {
        let namespace = loop {
            sleep(FIRST_PAUSE / 5).await;
            if let Some(namespace) = self.next_due() {
                break namespace;
            }
        };
        let api: Api<Event> = Api::namespaced(client.clone(), &namespace);
        let list = async |fields: &str| -> Vec<Digest> {
            let listed = timeout(TIMEOUT, api.list(&ListParams::default().fields(fields))).await;
            listed.into_iter().flatten().flatten().map(Digest::from).collect()
        };
        let complaints = event::complaints(&list(event::POD_WARNINGS).await);
        let refusals = event::refusals(&list(event::REFUSALS).await);
        if let Some(inquiry) = self.0.lock().get_mut(&namespace) {
            inquiry.complaints.extend(complaints.into_iter().filter(|(pod, _)| inquiry.unexplained.contains(pod)));
            inquiry.refusals.extend(refusals);
            inquiry.pause = (inquiry.pause * 2).min(LONGEST_PAUSE);
            inquiry.due = Instant::now() + inquiry.pause;
        }
    }

    fn next_due(&self) -> Option<String> {
        let all = self.0.lock();
        let due = all.iter().filter(|(_, inquiry)| !inquiry.unexplained.is_empty() && inquiry.due <= Instant::now());
        due.min_by_key(|(_, inquiry)| inquiry.due).map(|(namespace, _)| namespace.clone())
    }
}

impl Inquiry {
    fn new() -> Self {
        let due = Instant::now() + FIRST_PAUSE;
        Self { unexplained: BTreeSet::new(), due, pause: FIRST_PAUSE, complaints: BTreeMap::new(), refusals: BTreeMap::new() }
    }

    fn want(&mut self, unexplained: BTreeSet<String>) {
        if !unexplained.is_subset(&self.unexplained) {
            self.pause = FIRST_PAUSE;
            self.due = self.due.min(Instant::now() + FIRST_PAUSE);
        }
        self.unexplained = unexplained;
    }
}
