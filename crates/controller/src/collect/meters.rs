//! How much disk space and memory each pod uses, kept as long as the pod is asked.

use std::collections::BTreeMap;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{FileSystem, Sample, Usage};
use guardian_ledger::Reserve;
use guardian_lifecycle::capacity::{Meter, Metered};
use guardian_lifecycle::{Mount, Pod};
use guardian_policy::probe::{self, Failure};

use super::query::{Container, ContainerQueries};
use super::queue::Key;

/// The methods that take a reading return whether the result has changed.
pub(crate) struct Meters {
    clock: Clock,
    /// By StatefulSet, then by the pod's UID.
    pods: Mutex<BTreeMap<SetKey, BTreeMap<String, MeteredPod>>>,
}

#[derive(Default)]
struct MeteredPod {
    /// The name of the policy's container.
    container: String,
    mounts: Vec<Mount>,
    meter: Meter,
    /// An earlier runner measures only the data volume, and no inodes.
    has_measured_all_volumes: bool,
}

impl Meters {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, pods: Mutex::default() }
    }

    /// Forgets the pods that are no longer asked.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let mut all = self.pods.lock();
        let mut before = all.remove(set).unwrap_or_default();
        for (container, queries) in asked {
            let Some(mounts) = queries.metered.clone() else { continue };
            let known = before.remove(&container.pod_uid).unwrap_or_default();
            let pod = MeteredPod { container: container.name.clone(), mounts, ..known };
            all.entry(set.clone()).or_default().insert(container.pod_uid.clone(), pod);
        }
    }

    /// The results for these pods, by ordinal.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, Pod>) -> BTreeMap<u32, Metered> {
        let all = self.pods.lock();
        pods.iter().filter_map(|(ordinal, pod)| Some((*ordinal, all.get(set)?.get(&pod.uid)?.meter.result().clone()))).collect()
    }

    pub(super) fn hear_volume(&self, key: &Key, reading: &FileSystem) -> bool {
        self.change(key, |pod| {
            pod.has_measured_all_volumes = true;
            let mount = pod.mounts.iter().find(|mount| mount.path == reading.path);
            mount.is_some_and(|mount| pod.meter.read_volume(&mount.volume, reading, self.clock.now()))
        })
    }

    pub(super) fn hear_usage(&self, key: &Key, usage: &Usage) -> bool {
        let (_, container) = key;
        self.change(key, |pod| {
            if container.name != pod.container || container.volume.is_some() {
                return false;
            }
            let mut is_news = pod.meter.read_memory(usage, self.clock.now());
            is_news |= pod.meter.read_kills(usage, self.clock.now());
            if let Some(mount) = pod.mounts.first().filter(|_| !pod.has_measured_all_volumes)
                && let Some((bytes, limit_bytes)) = usage.disk_bytes.zip(usage.disk_limit_bytes)
            {
                let reading = FileSystem { bytes, limit_bytes, ..FileSystem::default() };
                is_news |= pod.meter.read_volume(&mount.volume, &reading, self.clock.now());
            }
            is_news
        })
    }

    /// A command that fails or prints nothing leaves the last answer in place.
    pub(super) fn hear_reserve(&self, key: &Key, answer: Result<&Sample, Failure>) -> bool {
        let reserve = answer.and_then(probe::output).ok().and_then(|output| Reserve::parse(output, &key.1.pod_uid));
        reserve.is_some_and(|reserve| self.change(key, |pod| pod.meter.read_reserve(reserve)))
    }

    fn change(&self, (set, container): &Key, change: impl FnOnce(&mut MeteredPod) -> bool) -> bool {
        self.pods.lock().get_mut(set).and_then(|pods| pods.get_mut(&container.pod_uid)).is_some_and(change)
    }
}
