//! A snapshot of a StatefulSet: one VolumeSnapshot of each volume.

use std::collections::BTreeMap;

use guardian_policy::reason;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{GoodBackup, Rest, State};

/// The series of the snapshots before updates. No task can have this name, because it has a dot.
const BEFORE_UPDATE: &str = "before.update";

/// The latest snapshot. It is in progress as long as pods are left, or its VolumeSnapshots are not ready to use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Snapshot {
    /// Its name: a label of its VolumeSnapshots, and the end of their names.
    pub name: String,
    /// When it was requested.
    pub asked: Timestamp,
    /// The request, as a sentence.
    pub why: String,
    /// The task on a schedule that has requested it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<String>,
    /// The revision of the StatefulSet whose update has requested it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Since when all volumes are taken, while it waits until they are ready to use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<Timestamp>,
    /// The VolumeSnapshotClass; `None` for the default one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// Ordinals of the pods whose volumes are still to come, in this order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<u32>,
    /// What has become of the volumes of the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cuts: Vec<VolumeSnapshot>,
    /// Why there is nothing of a pod, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failed: BTreeMap<String, String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A VolumeSnapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeSnapshot {
    /// Its name.
    pub name: String,
    /// The PVC.
    pub claim: String,
    /// The pod.
    pub pod: String,
    /// The VolumeGroupSnapshot that has taken all volumes of the pod at the same moment, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// When the storage system has taken it; `None` if that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
    /// Whether the data was frozen until then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub frozen: bool,
    /// Why it is not taken, or not of frozen data although it should be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Records how far a snapshot is. Once it is complete, the task that has requested it has succeeded.
    pub fn snapshot(&mut self, snapshot: &Snapshot, at: Timestamp) {
        if let Some(tick) = snapshot.task.as_ref().and_then(|task| self.ticks.get_mut(task))
            && snapshot.is_complete()
        {
            tick.succeeded = Some(at);
        }
        if snapshot.revision.is_some() && snapshot.is_complete() {
            self.snapshotted_for.clone_from(&snapshot.revision);
        }
        if snapshot.is_complete() && !self.doubts_data() {
            self.content.last_snapshot = Some(GoodBackup { id: snapshot.name.clone(), time: snapshot.asked });
        }
        self.snapshot = Some(snapshot.clone());
    }
}

impl Snapshot {
    /// A name for one that is requested at this time.
    #[must_use]
    pub fn name_at(asked: Timestamp) -> String {
        asked.strftime("%Y%m%d-%H%M%S").to_string()
    }

    /// Whether it is still in progress.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        !self.left.is_empty() || self.pending.is_some()
    }

    /// The snapshots among which `keep` counts this one: those of its task, or those before updates. `None` if a user has requested it.
    #[must_use]
    pub fn series(&self) -> Option<&str> {
        self.task.as_deref().or(self.revision.as_ref().map(|_| BEFORE_UPDATE))
    }

    /// The reason code of its records.
    pub fn reason(&self) -> String {
        match (&self.task, &self.revision) {
            (Some(_), _) => reason::Start::Scheduled.to_string(),
            (None, Some(_)) => reason::Stop::Update.to_string(),
            (None, None) => reason::Start::Requested.to_string(),
        }
    }

    /// What has gone wrong first, with the name of the pod or PVC.
    pub fn first_problem(&self) -> Option<String> {
        let of_volumes = self.cuts.iter().filter_map(|cut| Some((&cut.claim, cut.problem.as_ref()?)));
        self.failed.iter().chain(of_volumes).next().map(|(name, why)| format!("{name}: {why}"))
    }

    /// Whether it is over, and every volume was snapshotted as it should be.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        !self.is_open() && self.failed.is_empty() && self.cuts.iter().all(|cut| cut.at.is_some() && cut.problem.is_none())
    }
}
