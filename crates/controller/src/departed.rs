//! Remembers the last state of deleted pods, for the pods that replace them. The pods' state outlives their StatefulSet, so that a
//! StatefulSet that is recreated on its old volumes learns that its pods were deleted. Deleted StatefulSets are remembered as well, because
//! their pods stop after them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_lifecycle::Departed;
use kube::runtime::watcher::Event;
use tokio::time::Instant;

/// Maximum number of pods, of about 200 bytes each: 2 MB. Beyond it the oldest is forgotten, and the reason of a start may be `Unknown`.
const MOST: usize = 10_000;

/// How long a deleted StatefulSet is remembered. The garbage collector deletes its pods within seconds, or within minutes if it has much to do.
const PODS_FOLLOW: Duration = Duration::from_secs(5 * 60);

/// The StatefulSets that were deleted recently.
#[derive(Default)]
pub(super) struct DeletedSets(Mutex<BTreeMap<SetKey, (Instant, Arc<StatefulSet>)>>);

impl DeletedSets {
    pub(super) fn see(&self, event: &Event<StatefulSet>) {
        let Event::Delete(set) = event else { return };
        let Some(key) = SetKey::of(&set.metadata) else { return };
        let mut all = self.0.lock();
        all.retain(|_, (deleted, _)| deleted.elapsed() < PODS_FOLLOW);
        all.insert(key, (Instant::now(), Arc::new(set.clone())));
    }

    /// The deleted StatefulSet with this UID.
    pub(super) fn get(&self, set: &SetKey, uid: &str) -> Option<Arc<StatefulSet>> {
        let all = self.0.lock();
        all.get(set).map(|(_, set)| Arc::clone(set)).filter(|set| set.metadata.uid.as_deref() == Some(uid))
    }
}

/// Namespace and name of a pod.
type Name = (String, String);

/// The deleted pods.
#[derive(Default)]
pub(super) struct DeletedPods {
    by_name: BTreeMap<Name, (u64, Departed)>,
    by_age: BTreeMap<u64, Name>,
    /// Number of pods seen so far.
    seen: u64,
}

impl DeletedPods {
    /// The last state of the pod with this name.
    pub(super) fn of(&self, name: &Name) -> Option<&Departed> {
        self.by_name.get(name).map(|(_, departed)| departed)
    }

    /// Records a pod that is being deleted or is gone. What was recorded about the same pod before still applies.
    pub(super) fn see(&mut self, name: Name, mut now: Departed) {
        if let Some((place, before)) = self.by_name.remove(&name) {
            self.by_age.remove(&place);
            if before.uid == now.uid {
                now.disruption = now.disruption.or(before.disruption);
                now.reason = now.reason.or(before.reason);
                now.node_lost |= before.node_lost;
                now.ended |= before.ended;
                now.has_stopped |= before.has_stopped;
            }
        }
        self.seen += 1;
        self.by_age.insert(self.seen, name.clone());
        self.by_name.insert(name, (self.seen, now));
        if self.by_name.len() > MOST
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.by_name.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn departed(uid: &str, disruption: Option<&str>) -> Departed {
        Departed { uid: uid.into(), disruption: disruption.map(Into::into), ..Departed::default() }
    }

    fn name(pod: &str) -> Name {
        ("shop".into(), pod.into())
    }

    #[test]
    fn what_was_seen_of_a_pod_on_its_way_out_still_holds_when_it_is_gone_and_not_of_the_next_one() {
        let mut memory = DeletedPods::default();
        memory.see(name("redis-0"), Departed { node_lost: true, ..departed("a", Some("EvictionByEvictionAPI")) });
        memory.see(name("redis-0"), departed("a", None));
        let seen = memory.of(&name("redis-0")).unwrap();
        assert_eq!((seen.disruption.as_deref(), seen.node_lost), (Some("EvictionByEvictionAPI"), true));
        memory.see(name("redis-0"), departed("b", None));
        assert_eq!(memory.of(&name("redis-0")), Some(&departed("b", None)));
    }

    #[test]
    fn the_pod_that_went_first_is_forgotten_first_whatever_its_name() {
        let mut memory = DeletedPods::default();
        let pods: Vec<Name> = (0..MOST).rev().map(|n| name(&format!("redis-{n:05}"))).collect();
        for pod in &pods {
            memory.see(pod.clone(), departed("a", None));
        }
        // This pod was seen again, so it is no longer the oldest.
        memory.see(pods[0].clone(), departed("a", None));
        memory.see(name("aaa-0"), departed("a", None));
        assert!(memory.of(&name("aaa-0")).is_some(), "it has just gone");
        assert!(memory.of(&pods[0]).is_some() && memory.of(&pods[1]).is_none() && memory.of(&pods[2]).is_some());
        assert_eq!((memory.by_name.len(), memory.by_age.len()), (MOST, MOST));
    }
}
