//! Snapshots of all volumes of a pod at the same moment, by storage systems that can take them.
//!
//! A VolumeGroupSnapshot selects PVCs by their labels. Those of a StatefulSet are the same for all pods, so the PVCs get another one with the name of their
//! pod. The snapshot controller creates the VolumeSnapshots and chooses their names, so they have to be found, and get the labels that all others have.

use std::collections::BTreeSet;

use guardian_cluster::snapshot::SnapshotFields;
use guardian_cluster::{ApiError, call, errors};
use guardian_ledger::VolumeSnapshot;
use guardian_objects::names;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{APIGroup, GroupVersionForDiscovery};
use kube::api::{ApiResource, DynamicObject, ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;

use super::Snapshots;

const API_GROUP: &str = "groupsnapshot.storage.k8s.io";
/// Annotation of the VolumeGroupSnapshotClass that is used where none is named.
const DEFAULT: &str = "groupsnapshot.storage.kubernetes.io/is-default-class";
/// Annotation of a PVC, set by Kubernetes: the CSI driver of its volume.
const DRIVER: &str = "volume.kubernetes.io/storage-provisioner";

/// The VolumeGroupSnapshot of a pod's volumes.
pub(super) struct Group {
    pub(super) api: Api<DynamicObject>,
    pub(super) object: DynamicObject,
}

impl Group {
    /// `None` if the volumes are snapshotted one by one: there is only one, a VolumeSnapshotClass is named, or no VolumeGroupSnapshotClass is the default one
    /// for their driver.
    pub(super) async fn of(client: &Client, namespace: &str, snapshots: &Snapshots) -> Result<Option<Self>, ApiError> {
        let Some(VolumeSnapshot { pod, .. }) =
            snapshots.cuts.first().filter(|_| snapshots.cuts.len() > 1 && snapshots.class.is_none())
        else {
            return Ok(None);
        };
        let Some(resource) = group_snapshots(client).await? else { return Ok(None) };
        let (kind, plural) = ("VolumeGroupSnapshotClass".to_owned(), "volumegroupsnapshotclasses".to_owned());
        let classes = Api::<DynamicObject>::all_with(client.clone(), &ApiResource { kind, plural, ..resource.clone() });
        let classes = call("list the VolumeGroupSnapshotClasses", classes.list(&ListParams::default())).await?.items;
        let defaults = classes.iter().filter(|class| class.annotations().get(DEFAULT).is_some_and(|is| is == "true"));
        let defaults: BTreeSet<&str> = defaults.filter_map(|class| class.data.get("driver")?.as_str()).collect();

        let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
        let mut drivers = BTreeSet::new();
        for cut in &snapshots.cuts {
            let claim = call("read the PVC", claims.get(&cut.claim)).await?;
            drivers.insert(claim.annotations().get(DRIVER).cloned().unwrap_or_default());
        }
        if drivers.len() > 1 || !drivers.iter().all(|driver| defaults.contains(driver.as_str())) {
            return Ok(None);
        }
        for cut in &snapshots.cuts {
            let label = Patch::Merge(json!({"metadata": {"labels": {(names::CLAIM_OF): pod}}}));
            call("label the PVC", claims.patch_metadata(&cut.claim, &PatchParams::default(), &label)).await?;
        }
        let spec = json!({"spec": {"source": {"selector": {"matchLabels": {(names::CLAIM_OF): pod}}}}});
        let mut object = DynamicObject::new(&format!("{pod}-{}", snapshots.name), &resource).data(spec);
        object.metadata.labels = Some(super::labels(snapshots));
        Ok(Some(Self { api: Api::namespaced_with(client.clone(), namespace, &resource), object }))
    }

    /// Finds the VolumeSnapshots of the volumes that have been taken, and labels them. Returns whether to look again.
    pub(super) async fn complete(&self, api: &Api<DynamicObject>, cuts: &mut [VolumeSnapshot]) -> bool {
        let result = self.find(api, cuts).await;
        let problem = result.as_ref().err().map(|error| errors::chain(error));
        let mut missing = cuts.iter_mut().filter(|cut| lacks_its_snapshot(cut)).peekable();
        let waits = missing.peek().is_some() && !result.is_err_and(|error| error.is_denied());
        missing.for_each(|cut| cut.problem.clone_from(&problem));
        waits
    }

    /// Without its VolumeSnapshot, a volume cannot be restored, even if the storage system has taken it.
    pub(super) fn give_up(&self, cuts: &mut [VolumeSnapshot]) {
        for cut in cuts.iter_mut().filter(|cut| lacks_its_snapshot(cut)) {
            let why = cut.problem.take().unwrap_or_else(|| "the snapshot controller has not created it in time".to_owned());
            cut.problem = Some(format!("it is missing, although VolumeGroupSnapshot {} is taken: {why}", self.object.name_any()));
            (cut.at, cut.frozen) = (None, false);
        }
    }

    async fn find(&self, api: &Api<DynamicObject>, cuts: &mut [VolumeSnapshot]) -> Result<(), ApiError> {
        let name = self.object.name_any();
        let all = call("list the VolumeSnapshots", api.list(&ListParams::default())).await?.items;
        let is_ours = |found: &&DynamicObject| SnapshotFields::read(found).group == Some(name.as_str());
        for found in all.iter().filter(is_ours) {
            let claim = SnapshotFields::read(found).claim;
            if let Some(cut) = cuts.iter_mut().find(|cut| claim == Some(cut.claim.as_str())) {
                let labels = Patch::Merge(json!({"metadata": {"labels": self.object.labels()}}));
                call("label the VolumeSnapshot", api.patch_metadata(&found.name_any(), &PatchParams::default(), &labels)).await?;
                cut.name = found.name_any();
                cut.group = Some(name.clone());
            }
        }
        Ok(())
    }
}

/// VolumeGroupSnapshots, if the cluster has them in a usable version.
pub(crate) async fn group_snapshots(client: &Client) -> Result<Option<ApiResource>, ApiError> {
    let groups = call("list the groups of the API", client.list_api_groups()).await?.groups;
    Ok(version(groups).map(|version| ApiResource {
        group: API_GROUP.to_owned(),
        version: version.version,
        api_version: version.group_version,
        kind: "VolumeGroupSnapshot".to_owned(),
        plural: "volumegroupsnapshots".to_owned(),
    }))
}

/// The version of the API in which groups are requested. In its first one, which is that of external-snapshotter 8.0 and 8.1, the VolumeSnapshots do not name
/// their PVCs, so they could not be found.
fn version(groups: Vec<APIGroup>) -> Option<GroupVersionForDiscovery> {
    let version = groups.into_iter().find(|group| group.name == API_GROUP)?.preferred_version;
    version.filter(|version| version.version != "v1alpha1")
}

const fn lacks_its_snapshot(cut: &VolumeSnapshot) -> bool {
    cut.at.is_some() && cut.group.is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_snapshotted_one_by_one_where_the_snapshots_of_a_group_name_no_claim() {
        let group = |name: &str, version: &str| {
            let preferred = GroupVersionForDiscovery { group_version: format!("{name}/{version}"), version: version.to_owned() };
            APIGroup { name: name.to_owned(), preferred_version: Some(preferred), ..APIGroup::default() }
        };
        let found =
            |version: &str| self::version(vec![group("apps", "v1"), group(API_GROUP, version)]).map(|found| found.version);
        assert_eq!(found("v1alpha1"), None);
        assert_eq!(["v1beta1", "v1beta2", "v1"].map(|version| found(version).unwrap()), ["v1beta1", "v1beta2", "v1"]);
        assert_eq!(version(vec![group("apps", "v1")]), None);
    }
}
