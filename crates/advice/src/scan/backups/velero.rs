//! Whether a Schedule of Velero stores the volumes of a database, by a snapshot or by a copy of their files.

use std::collections::BTreeMap;

use guardian_objects::{LabelSelector, Object};
use guardian_policy::Selector;
use serde_json::Value;

use super::foreign::{field, has, is_off, is_on, list, text};
use super::jobs::is_dump;
use crate::scan::storage::{DataClaim, Storage, Volume, mounts};
use crate::scan::subject::fits_pattern;
use crate::scan::workload::Workload;

/// The names that Velero accepts for a resource.
const PODS: [&str; 3] = ["pods", "pod", "po"];
const CLAIMS: [&str; 3] = ["persistentvolumeclaims", "persistentvolumeclaim", "pvc"];
const VOLUMES: [&str; 3] = ["persistentvolumes", "persistentvolume", "pv"];

pub(super) fn takes(schedule: &Object, member: &Workload<'_>, storage: &Storage<'_>) -> bool {
    let template = Template(field::<Option<&Value>>(schedule, "/spec/template").unwrap_or(&Value::Null));
    let runs = !is_on(schedule, "/spec/paused") && text(schedule, "/status/phase") != "FailedValidation";
    if !runs || !template.has_namespace(member.namespace) {
        return false;
    }
    let labels = member.pod_labels();
    let takes_pods = template.has_resource(PODS) && template.selects(&labels) && !opts_out(&labels);
    // The PVC of a pod is taken with it, whatever its labels.
    let takes_claim = |claim: &DataClaim<'_>| {
        template.has_resource(CLAIMS) && !opts_out(&claim.labels) && (takes_pods || template.selects(&claim.labels))
    };
    let has_snapshot =
        |claim: &DataClaim<'_>| template.makes_snapshots() && takes_claim(claim) && !claim.lacks_snapshots(member.inventory);
    let is_copied = |volume: &Volume<'_>| {
        let is_in = |key: &str| member.pod_annotation(key).split(',').any(|name| name.trim() == volume.name);
        let by_default = is_on(template.0, "/defaultVolumesToFsBackup") || is_on(template.0, "/defaultVolumesToRestic");
        let is_wanted = if by_default {
            !is_in("backup.velero.io/backup-volumes-excludes")
        } else {
            is_in("backup.velero.io/backup-volumes")
        };
        let is_readable = |claim: &DataClaim<'_>| !opts_out(&claim.labels) && !is_host_path(claim, member);
        takes_pods && is_wanted && !volume.is_host_path && (volume.claims.is_empty() || volume.claims.iter().any(is_readable))
    };
    let is_taken = |volume: &Volume<'_>| is_copied(volume) || volume.claims.iter().any(has_snapshot);
    let takes_dump = |command: String| {
        let has_file = |volume: &Volume<'_>| command.contains(&format!("{}/", volume.path.trim_end_matches('/')));
        member.database.is_some_and(|database| is_dump(&command, database))
            && mounts(member).iter().any(|volume| has_file(volume) && is_taken(volume))
    };
    let of_pod = member.pod_annotation("pre.hook.backup.velero.io/command").to_owned();
    storage.each(is_taken) || takes_pods && template.commands_before(member.namespace, &labels).chain([of_pod]).any(takes_dump)
}

/// Such a policy can tell Velero to skip volumes.
pub(super) fn has_resource_policy(schedule: &Object) -> bool {
    has(schedule, "/spec/template/resourcePolicy")
}

fn opts_out(labels: &BTreeMap<String, String>) -> bool {
    labels.get("velero.io/exclude-from-backup").is_some_and(|value| value == "true")
}

/// Velero copies no files from a hostPath, which local-path-provisioner makes unless it is asked for a local volume.
fn is_host_path(claim: &DataClaim<'_>, member: &Workload<'_>) -> bool {
    let of_class = claim.class(member.inventory).and_then(|class| class.annotation("defaultVolumeType"));
    claim.is_folder_of_node(member.inventory) && claim.annotation("volumeType").or(of_class) != Some("local")
}

/// The `spec` of the backups that a Schedule makes.
struct Template<'t>(&'t Value);

impl Template<'_> {
    fn names(&self, field: &str) -> impl Iterator<Item = &str> {
        list(self.0, field).iter().filter_map(Value::as_str)
    }

    /// The commands that Velero runs in a pod before it stores the pod's volumes.
    fn commands_before<'s>(
        &'s self,
        namespace: &'s str,
        labels: &'s BTreeMap<String, String>,
    ) -> impl Iterator<Item = String> + 's {
        let applies = move |hook: &&Value| Template(hook).has_namespace(namespace) && Template(hook).selects(labels);
        let steps = list(self.0, "/hooks/resources").iter().filter(applies).flat_map(|hook| list(hook, "/pre"));
        steps.map(|step| Template(step).names("/exec/command").collect::<Vec<_>>().join(" "))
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
        let has_volumes = (list(self.0, "/includedResources").is_empty() || self.lists("/includedResources", VOLUMES))
            && !["/excludedResources", "/excludedClusterScopedResources"].iter().any(|field| self.lists(field, VOLUMES));
        has_volumes && !is_off(self.0, "/snapshotVolumes") && !is_off(self.0, "/includeClusterResources")
    }

    fn selects(&self, labels: &BTreeMap<String, String>) -> bool {
        let one = field::<Option<&LabelSelector>>(self.0, "/labelSelector").filter(|selector| !selector.is_absent());
        let alternatives: &[LabelSelector] = field(self.0, "/orLabelSelectors");
        let mut selectors = one.into_iter().chain(alternatives).peekable();
        selectors.peek().is_none() || selectors.filter_map(Selector::read).any(|selector| selector.matches(labels))
    }
}
