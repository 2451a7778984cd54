//! What each pod has printed about its data, kept as long as the same containers run and the pod is asked for it.

use std::collections::BTreeMap;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::Sample;
use guardian_lifecycle::{Identity, IdentityReport, Pod};
use guardian_policy::probe::{self, Failure};

use super::query::{Container, ContainerQueries, Query};

/// The answers of all pods that are asked.
pub(crate) struct Identities {
    clock: Clock,
    /// By StatefulSet, then by the pod's UID.
    pods: Mutex<BTreeMap<SetKey, BTreeMap<String, Asked>>>,
}

/// A pod that is asked.
#[derive(Default)]
struct Asked {
    /// The name of the container that answers.
    container: String,
    /// Its `containerID`, once the pod has been observed.
    id: Option<String>,
    answer: Option<IdentityReport>,
    /// The first token that this container has printed.
    first_token: Option<String>,
}

impl Identities {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, pods: Mutex::default() }
    }

    /// Forgets the pods that no longer run or are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let is_asked =
            |asking: &ContainerQueries| asking.runs && asking.queries.iter().any(|query| matches!(query, Query::Identity(_)));
        let mut all = self.pods.lock();
        let mut before = all.remove(set).unwrap_or_default();
        let kept = |(Container { pod_uid, name, .. }, _): (&Container, _)| {
            (pod_uid.clone(), Asked { container: name.clone(), ..before.remove(pod_uid).unwrap_or_default() })
        };
        let now: BTreeMap<_, _> = asked.iter().filter(|(_, asking)| is_asked(asking)).map(kept).collect();
        if !now.is_empty() {
            all.insert(set.clone(), now);
        }
    }

    /// The answers of these pods, by ordinal. That of an earlier container is dropped: a pod may stay ready during a quick restart.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, IdentityReport> {
        let mut all = self.pods.lock();
        let current = |(ordinal, pod): (&u32, &Pod)| {
            let asked = all.get_mut(set)?.get_mut(&pod.uid)?;
            let id = &pod.containers.get(&asked.container)?.id;
            if asked.id.replace(id.clone()).is_some_and(|before| before != *id) {
                (asked.answer, asked.first_token) = (None, None);
            }
            Some((*ordinal, asked.answer.clone()?))
        };
        pods.iter().filter_map(current).collect()
    }

    /// Stores the answer of a pod. Returns whether it differs from that pod's previous one.
    pub(super) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>) -> bool {
        let mut identity = answer.and_then(probe::output).ok().and_then(Identity::parse);
        let mut all = self.pods.lock();
        let Some(Asked { answer, first_token, .. }) = all.get_mut(set).and_then(|pods| pods.get_mut(pod_uid)) else {
            return false;
        };
        if let Some(Identity::Own(own)) = &mut identity
            && let Some(token) = &own.created
        {
            own.is_imported = first_token.get_or_insert_with(|| token.clone()) != token;
        }
        let before = answer.take();
        *answer = identity.map(|identity| {
            let same = before.as_ref().filter(|before| before.identity.name() == identity.name());
            IdentityReport { since: same.map_or_else(|| self.clock.now(), |same| same.since), identity }
        });
        *answer != before
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn the_answer_of_an_earlier_container_is_dropped_and_the_restart_of_a_sidecar_changes_nothing() {
        let (identities, set) = (Identities::new(Clock::system()), SetKey { namespace: "shop".into(), name: "redis".into() });
        let answer = Some(IdentityReport { identity: Identity::Shared("7".into()), since: Timestamp::UNIX_EPOCH });
        let asked = Asked { container: "redis".into(), answer, ..Asked::default() };
        identities.pods.lock().insert(set.clone(), BTreeMap::from([("uid".into(), asked)]));
        for (server, sidecar, is_kept) in [("a", "x", true), ("a", "y", true), ("b", "y", false), ("b", "y", false)] {
            let status = |(name, id): (&str, &str)| {
                (name.to_owned(), guardian_lifecycle::Container { id: id.into(), ..guardian_lifecycle::Container::default() })
            };
            let containers = [("redis", server), ("exporter", sidecar)].map(status).into();
            let pods = BTreeMap::from([(0, Pod { uid: "uid".into(), containers, ..Pod::default() })]);
            assert_eq!(identities.of(&set, &pods).contains_key(&0), is_kept, "{server} {sidecar}");
        }
    }
}
