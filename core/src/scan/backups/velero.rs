//! Whether a Schedule of Velero stores the volumes of a database, by a snapshot or by a copy of their files.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::kubernetes::{list, text};
use crate::policy::Selector;
use crate::scan::inventory::is_on;
use crate::scan::storage::{Claim, Storage, Volume};
use crate::scan::subject::fits_pattern;
use crate::scan::workload::Workload;

/// The names that Velero accepts for a resource.
const PODS: [&str; 3] = ["pods", "pod", "po"];
const CLAIMS: [&str; 3] = ["persistentvolumeclaims", "persistentvolumeclaim", "pvc"];
const VOLUMES: [&str; 3] = ["persistentvolumes", "persistentvolume", "pv"];

pub(super) fn takes(schedule: &Value, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let template = Template(schedule.pointer("/spec/template").unwrap_or(&Value::Null));
    let runs = !is_on(schedule, "/spec/paused") && text(schedule, "/status/phase") != "FailedValidation";
    if !runs || !template.has_namespace(member.namespace) {
        return false;
    }
    let labels = member.pod_labels();
    let takes_pods = template.has_resource(PODS) && template.selects(&labels) && !opts_out(&labels);
    // The PVC of a pod is taken with it, whatever its labels.
    let takes_claim = |claim: &Claim<'_>| {
        template.has_resource(CLAIMS) && !opts_out(&claim.labels) && (takes_pods || template.selects(&claim.labels))
    };
    let has_snapshot =
        |claim: &Claim<'_>| template.makes_snapshots() && takes_claim(claim) && !claim.lacks_snapshots(member.inventory);
    let is_copied = |volume: &Volume<'_>| {
        let is_in = |key: &str| member.pod_annotation(key).split(',').any(|name| name.trim() == volume.name);
        let by_default = is_on(template.0, "/defaultVolumesToFsBackup") || is_on(template.0, "/defaultVolumesToRestic");
        let is_wanted = if by_default {
            !is_in("backup.velero.io/backup-volumes-excludes")
        } else {
            is_in("backup.velero.io/backup-volumes")
        };
        let is_readable = |claim: &Claim<'_>| !opts_out(&claim.labels) && !is_host_path(claim, member);
        takes_pods && is_wanted && !volume.is_host_path && (volume.claims.is_empty() || volume.claims.iter().any(is_readable))
    };
    storage.each(|volume| is_copied(volume) || volume.claims.iter().any(has_snapshot))
}

fn opts_out(labels: &BTreeMap<String, String>) -> bool {
    labels.get("velero.io/exclude-from-backup").is_some_and(|value| value == "true")
}

/// Velero copies no files from a hostPath, which local-path-provisioner makes unless it is asked for a local volume.
fn is_host_path(claim: &Claim<'_>, member: &Workload<'_>) -> bool {
    let of_class = claim.class(member.inventory).map(|class| text(class, "/metadata/annotations/defaultVolumeType"));
    claim.is_folder_of_node(member.inventory) && claim.annotation("volumeType").or(of_class) != Some("local")
}

/// The `spec` of the backups that a Schedule makes.
struct Template<'t>(&'t Value);

impl Template<'_> {
    fn names(&self, field: &str) -> impl Iterator<Item = &str> {
        list(self.0, field).iter().filter_map(Value::as_str)
    }

    fn has_namespace(&self, namespace: &str) -> bool {
        let has = |field: &str| self.names(field).any(|pattern| fits_pattern(pattern, namespace));
        (list(self.0, "/includedNamespaces").is_empty() || has("/includedNamespaces")) && !has("/excludedNamespaces")
    }

    fn lists(&self, field: &str, resource: [&str; 3]) -> bool {
        self.names(field).any(|name| name == "*" || resource.contains(&name.to_lowercase().as_str()))
    }

    fn has_resource(&self, resource: [&str; 3]) -> bool {
        let includes = |field: &&str| list(self.0, field).is_empty() || self.lists(field, resource);
        ["/includedResources", "/includedNamespaceScopedResources"].iter().all(includes)
            && !["/excludedResources", "/excludedNamespaceScopedResources"].iter().any(|field| self.lists(field, resource))
    }

    fn makes_snapshots(&self) -> bool {
        let is_off = |field: &str| self.0.get(field) == Some(&Value::Bool(false));
        let has_volumes = (list(self.0, "/includedResources").is_empty() || self.lists("/includedResources", VOLUMES))
            && !["/excludedResources", "/excludedClusterScopedResources"].iter().any(|field| self.lists(field, VOLUMES));
        has_volumes && !is_off("snapshotVolumes") && !is_off("includeClusterResources")
    }

    fn selects(&self, labels: &BTreeMap<String, String>) -> bool {
        let one = self.0.get("labelSelector").filter(|selector| !selector.is_null());
        let mut selectors = one.into_iter().chain(list(self.0, "/orLabelSelectors")).peekable();
        selectors.peek().is_none() || selectors.filter_map(Selector::read).any(|selector| selector.matches(labels))
    }
}
