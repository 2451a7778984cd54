//! A PersistentVolumeClaim, and the storage behind it.

use serde_json::{Value, json};

use crate::field::read;
use crate::names;
use crate::quantity::parse_bytes;
use crate::{Condition, LabelSelector, NodeSelector, Requirement, Texts};

models! {
    /// A PVC, or the template of one.
    Claim like core::PersistentVolumeClaim {
        spec, spec_mut: Option<&Value> = "/spec";
        access_modes, access_modes_mut: Vec<&str> = "/spec/accessModes";
        class, class_mut: Option<&str> = "/spec/storageClassName";
        requested_size, requested_size_mut: &str = "/spec/resources/requests/storage";
        volume, volume_mut: &str = "/spec/volumeName";
        volume_mode: &str = "/spec/volumeMode";
        selector, selector_mut: Option<&LabelSelector> = "/spec/selector";
        data_source, data_source_mut: Option<&Value> = "/spec/dataSource";
        data_source_ref: Option<&Value> = "/spec/dataSourceRef";
        phase: &str = "/status/phase";
        capacity: &str = "/status/capacity/storage";
        conditions: &[Condition] = "/status/conditions";
    }

    /// A PersistentVolume.
    PersistentVolume like core::PersistentVolume {
        required_nodes: &NodeSelector = "/spec/nodeAffinity/required";
        reclaim_policy: Option<&str> = "/spec/persistentVolumeReclaimPolicy";
    }

    /// A StorageClass.
    StorageClass like storage::StorageClass {
        provisioner: &str = "/provisioner";
        parameters: Texts = "/parameters";
        reclaim_policy: &str = "/reclaimPolicy";
        volume_binding_mode: &str = "/volumeBindingMode";
        allows_expansion: bool = "/allowVolumeExpansion";
        allowed_topologies: &[Topology] = "/allowedTopologies";
    }

    /// Nodes for which a StorageClass can create volumes.
    Topology like core::TopologySelectorTerm {
        requirements: &[Requirement] = "/matchLabelExpressions";
    }
}

kind!(Claim like core::PersistentVolumeClaim);
kind!(PersistentVolume like core::PersistentVolume);
kind!(StorageClass like storage::StorageClass);

impl StorageClass {
    /// The class with this name, or the default one if a PVC names none.
    pub fn choose<'c>(classes: &'c [Self], name: Option<&str>) -> Option<&'c Self> {
        let is_default = |class: &&Self| class.annotation("storageclass.kubernetes.io/is-default-class") == Some("true");
        match name {
            Some(name) => crate::named(classes, name),
            None => classes.iter().find(is_default),
        }
    }
}

impl Claim {
    /// Whether it has a volume, and is not being deleted.
    pub fn is_usable(&self) -> bool {
        self.phase() == "Bound" && !self.is_deleted()
    }

    /// The bytes that it requests.
    pub fn requested_bytes(&self) -> u64 {
        parse_bytes(self.requested_size()).unwrap_or_default()
    }

    /// Removes what would bind or copy an existing volume.
    pub fn unlink_existing_data(&mut self) {
        self.merge(&json!({"spec": {"volumeName": null, "selector": null, "dataSource": null, "dataSourceRef": null}}));
    }

    /// Whether its manifest asks for an empty folder, and not for a raw device or for existing data.
    pub fn should_be_empty(&self) -> bool {
        self.volume_mode() != "Block" && self.link_to_existing_data().is_none()
    }

    /// Whether the guardian has created this PVC, and has not seen it empty.
    pub fn is_unchecked(&self) -> bool {
        self.label(names::UNCHECKED).is_some()
    }

    /// Whether this PVC had files, or could not be listed, when it was new.
    pub fn has_foreign_files(&self) -> bool {
        self.finalizers().contains(&names::FOREIGN_FILES)
    }

    /// Whether a provisioner has been asked for its volume, and has not delivered it.
    pub fn awaits_provisioner(&self) -> bool {
        self.volume().is_empty() && self.annotation("volume.kubernetes.io/storage-provisioner").is_some()
    }

    /// The fields other than the name and the size in which another version of this template differs, such as `spec.accessModes`.
    pub fn fields_changed_in(&self, other: &Self) -> Vec<String> {
        let paths = [
            "/metadata/labels",
            "/metadata/annotations",
            "/spec/storageClassName",
            "/spec/accessModes",
            "/spec/volumeMode",
            "/spec/selector",
            "/spec/dataSource",
            "/spec/dataSourceRef",
            "/spec/volumeAttributesClassName",
        ];
        let differs = |path: &&str| read::<Option<&Value>>(self.as_json(), path) != read::<Option<&Value>>(other.as_json(), path);
        paths.into_iter().filter(differs).map(|path| path.trim_start_matches('/').replace('/', ".")).collect()
    }
}
