//! The RecurringJobs of Longhorn that store the volumes of a database. Its snapshots are part of the volume, so only backups count.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::Object;
use serde_json::Value;

use super::foreign::{is_on, list, text};
use crate::scan::inventory::{Inventory, Kind};
use crate::scan::storage::{DataClaim, Storage};
use crate::scan::workload::Workload;

/// The labels that assign a volume to a job or to a group of jobs begin with these.
const JOB: &str = "recurring-job.longhorn.io/";
const GROUP: &str = "recurring-job-group.longhorn.io/";
/// With this label, those of a PVC replace those of its volume.
const SOURCE: &str = "recurring-job.longhorn.io/source";

pub(super) struct Jobs<'i> {
    backups: Vec<&'i Object>,
    /// The Volumes of Longhorn, by the names of their PersistentVolumes.
    volumes: BTreeMap<&'i str, &'i Object>,
}

impl<'i> Jobs<'i> {
    pub(super) fn among(inventory: &'i Inventory) -> Self {
        let all = inventory.all(Kind::LONGHORN).map(|(_, job)| job);
        Self {
            backups: all.filter(|job| ["backup", "backup-force-create"].contains(&text(*job, "/spec/task"))).collect(),
            volumes: inventory.all(Kind::LONGHORN_VOLUME).map(|(_, volume)| (volume.name(), volume)).collect(),
        }
    }

    pub(super) fn of(&self, member: &Workload<'_>, storage: &Storage<'_>) -> Vec<String> {
        let takes = |job: &Object, claim: &DataClaim<'_>| {
            let groups = list(job, "/spec/groups").iter().filter_map(Value::as_str).map(|group| format!("{GROUP}{group}"));
            let assigned = self.assignments(claim, member.inventory);
            groups.chain([format!("{JOB}{}", job.name())]).any(|label| assigned.contains(&label))
        };
        let found = self.backups.iter().filter(|job| storage.each_has(|claim| takes(job, claim)));
        found.map(|job| format!("Longhorn's RecurringJob {}", job.name())).collect()
    }

    /// The labels that the volume of a PVC has or will get. There are none if it is not one of Longhorn.
    fn assignments(&self, claim: &DataClaim<'_>, inventory: &Inventory) -> BTreeSet<String> {
        if let Some(volume) = self.volumes.get(claim.object.volume()) {
            return enabled(volume.labels());
        }
        let class = claim.class(inventory);
        // Longhorn's chart creates the class of this name, so manifests need not have it.
        if !class.map_or(claim.class_name() == Some("longhorn"), |class| class.provisioner() == "driver.longhorn.io") {
            return BTreeSet::new();
        }
        let mut assigned = enabled(claim.labels.clone());
        if !assigned.remove(SOURCE) {
            let selector = class.and_then(|class| class.parameters().remove("recurringJobSelector")).unwrap_or_default();
            let label = |entry: &Value| format!("{}{}", if is_on(entry, "/isGroup") { GROUP } else { JOB }, text(entry, "/name"));
            assigned = serde_json::from_str::<Vec<Value>>(&selector).unwrap_or_default().iter().map(label).collect();
        }
        if assigned.is_empty() { BTreeSet::from([format!("{GROUP}default")]) } else { assigned }
    }
}

fn enabled(labels: BTreeMap<String, String>) -> BTreeSet<String> {
    let assigns = |(key, value): &(String, String)| value == "enabled" && (key.starts_with(JOB) || key.starts_with(GROUP));
    labels.into_iter().filter(assigns).map(|(key, _)| key).collect()
}
