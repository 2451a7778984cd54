//! What each pod has printed for the policy's command `inspect`, kept as long as the pod is asked.

use std::collections::BTreeMap;

use guardian_core::lifecycle::{Inspected, Pod};
use guardian_core::probe::{self, Failure};
use guardian_hook::protocol::Sample;

use super::query::{Container, ContainerQueries, Query};
use crate::controller::SetKey;
use crate::mutex::Mutex;

/// By StatefulSet, then by the pod's UID. A pod whose last run has failed or printed nothing has `None`.
#[derive(Default)]
pub(crate) struct Inspections(Mutex<BTreeMap<SetKey, BTreeMap<String, Option<Inspected>>>>);

impl Inspections {
    /// Forgets the pods that no longer run or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let is_asked =
            |asking: &ContainerQueries| asking.runs && asking.queries.iter().any(|query| matches!(query, Query::Inspect(_)));
        let mut all = self.0.lock();
        let mut before = all.remove(set).unwrap_or_default();
        let pods = asked.iter().filter(|(_, asking)| is_asked(asking)).map(|(container, _)| &container.pod_uid);
        let now: BTreeMap<_, _> = pods.map(|uid| (uid.clone(), before.remove(uid).flatten())).collect();
        if !now.is_empty() {
            all.insert(set.clone(), now);
        }
    }

    /// The answers of these pods, by ordinal.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, Inspected> {
        let all = self.0.lock();
        pods.iter().filter_map(|(ordinal, pod)| Some((*ordinal, all.get(set)?.get(&pod.uid)?.clone()?))).collect()
    }

    /// Stores the answer of a pod. Returns whether it differs from that pod's previous one.
    pub(super) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>) -> bool {
        let new = answer.and_then(probe::output).ok().and_then(Inspected::parse);
        let mut all = self.0.lock();
        let known = all.get_mut(set).and_then(|pods| pods.get_mut(pod_uid));
        known.is_some_and(|known| std::mem::replace(known, new.clone()) != new)
    }
}
