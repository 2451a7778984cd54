//! The identity of the data that each pod has printed, kept as long as the pod is asked for it.

use std::collections::BTreeMap;

use guardian_core::lifecycle::Pod;
use guardian_core::probe::{self, Failure};
use guardian_hook::protocol::Sample;

use super::query::{Container, ContainerQueries, Query};
use crate::controller::SetKey;
use crate::mutex::Mutex;

/// A longer output is no identity.
const LONGEST: usize = 128;

/// By StatefulSet, then by the pod's UID. A pod that has printed none has `None`.
#[derive(Default)]
pub(crate) struct Identities(Mutex<BTreeMap<SetKey, BTreeMap<String, Option<String>>>>);

impl Identities {
    /// Forgets the pods that no longer run or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let is_asked =
            |asking: &ContainerQueries| asking.runs && asking.queries.iter().any(|query| matches!(query, Query::Identity(_)));
        let mut all = self.0.lock();
        let mut before = all.remove(set).unwrap_or_default();
        let pods = asked.iter().filter(|(_, asking)| is_asked(asking)).map(|(container, _)| &container.pod_uid);
        let now: BTreeMap<_, _> = pods.map(|uid| (uid.clone(), before.remove(uid).flatten())).collect();
        if !now.is_empty() {
            all.insert(set.clone(), now);
        }
    }

    /// The answers of these pods, by ordinal.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, String> {
        let all = self.0.lock();
        pods.iter().filter_map(|(ordinal, pod)| Some((*ordinal, all.get(set)?.get(&pod.uid)?.clone()?))).collect()
    }

    /// Stores the answer of a pod, if that is one word. Returns whether it differs from that pod's previous one.
    pub(super) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>) -> bool {
        let is_word = |text: &&str| (1..=LONGEST).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
        let word = answer.and_then(probe::output).ok().map(str::trim).filter(is_word).map(str::to_owned);
        let mut all = self.0.lock();
        all.get_mut(set)
            .and_then(|pods| pods.get_mut(pod_uid))
            .is_some_and(|known| std::mem::replace(known, word.clone()) != word)
    }
}
