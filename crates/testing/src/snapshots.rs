//! The storage system: it takes the VolumeSnapshots that are requested.

use guardian_objects::names;
use serde_json::{Value, json};

use crate::sim::{Key, Resource};
use crate::stage::{Stage, seconds};
use crate::workload::{NAMESPACE, SET, key};

const GROUPS: &str = "groupsnapshot.storage.k8s.io/v1";

impl Stage {
    /// Requests a snapshot of these pods, like `guardian snapshot`.
    pub fn ask_snapshot(&self, left: &[u32]) {
        let mut state = self.state();
        state["snapshot"] = json!({"name": "monday", "asked": self.now(), "why": "requested by alice", "left": left});
        self.set_state(&state.to_string());
    }

    /// Lets the storage system snapshot the volumes of a pod at the same moment.
    pub fn offer_group_snapshots(&self) {
        let annotations = json!({"groupsnapshot.storage.kubernetes.io/is-default-class": "true"});
        let class = json!({"metadata": {"annotations": annotations}, "driver": "disk"});
        self.create(&Resource::new(GROUPS, "volumegroupsnapshotclasses").named("", "disk"), class);
    }

    /// Takes each VolumeSnapshot and VolumeGroupSnapshot this many seconds after it was requested, for ever. `are_ready` is their `readyToUse`.
    pub async fn take_snapshots(&self, after: u64, are_ready: bool) {
        let requests =
            [Resource::new("snapshot.storage.k8s.io/v1", "volumesnapshots"), Resource::new(GROUPS, "volumegroupsnapshots")];
        loop {
            let waiting: Vec<Key> = self.api.world(|world| {
                let of = |resource: &Resource| {
                    let all = world.list(resource, NAMESPACE).filter(|snapshot| snapshot["status"].is_null());
                    let name = |snapshot: &Value| snapshot["metadata"]["name"].as_str().unwrap_or_default().to_owned();
                    all.map(|snapshot| resource.named(NAMESPACE, &name(snapshot))).collect::<Vec<Key>>()
                };
                requests.iter().flat_map(of).collect()
            });
            if waiting.is_empty() {
                self.api.changed().await;
                continue;
            }
            seconds(after).await;
            for snapshot in waiting {
                self.edit(&snapshot, |stored| stored["status"] = json!({"creationTime": self.now(), "readyToUse": are_ready}));
                if snapshot.resource.api_version == GROUPS {
                    self.create_members(&snapshot);
                }
            }
        }
    }

    /// The names of all VolumeSnapshots.
    #[must_use]
    pub fn volume_snapshots(&self) -> Vec<String> {
        let resource = Resource::new("snapshot.storage.k8s.io/v1", "volumesnapshots");
        let name = |found: &Value| found["metadata"]["name"].as_str().unwrap_or_default().to_owned();
        self.api.world(|world| world.list(&resource, NAMESPACE).map(name).collect())
    }

    /// Sets a field in the status of a VolumeSnapshot.
    pub fn set_snapshot_status(&self, name: &str, field: &str, value: Value) {
        self.edit(&key("snapshot.storage.k8s.io/v1", "volumesnapshots", name), |stored| stored["status"][field] = value);
    }

    /// How many VolumeSnapshots have the labels of this snapshot.
    #[must_use]
    pub fn labelled_snapshots(&self, name: &str) -> usize {
        let labels = json!({(names::SNAPSHOT): name, (names::SNAPSHOT_OF): SET});
        let volume_snapshots = Resource::new("snapshot.storage.k8s.io/v1", "volumesnapshots");
        self.api
            .world(|world| world.list(&volume_snapshots, NAMESPACE).filter(|found| found["metadata"]["labels"] == labels).count())
    }

    /// Creates the VolumeSnapshots of a VolumeGroupSnapshot, as the snapshot controller does.
    fn create_members(&self, group: &Key) {
        let labels = self.get(group)["spec"]["source"]["selector"]["matchLabels"].clone();
        let claims = Resource::new("v1", "persistentvolumeclaims");
        let selected: Vec<String> = self.api.world(|world| {
            let all = world.list(&claims, NAMESPACE).filter(|claim| claim["metadata"]["labels"] == labels);
            all.map(|claim| claim["metadata"]["name"].as_str().unwrap_or_default().to_owned()).collect()
        });
        for claim in selected {
            let member = json!({
                "spec": {"source": {"persistentVolumeClaimName": claim}},
                "status": {"creationTime": self.now(), "readyToUse": self.get(group)["status"]["readyToUse"], "volumeGroupSnapshotName": group.name},
            });
            self.create(&key("snapshot.storage.k8s.io/v1", "volumesnapshots", &format!("snapshot-of-{claim}")), member);
        }
    }

    /// What has become of the latest snapshot: each VolumeSnapshot, and whether the data was frozen.
    #[must_use]
    pub fn cuts(&self) -> Vec<String> {
        let cuts = self.state()["snapshot"]["cuts"].as_array().cloned().unwrap_or_default();
        let words = |cut: &Value| {
            let taken = if cut["at"].is_null() {
                "not taken"
            } else if cut["frozen"] == true {
                "frozen"
            } else {
                "not frozen"
            };
            format!("{} {taken}", cut["name"].as_str().unwrap_or_default())
        };
        cuts.iter().map(words).collect()
    }
}
