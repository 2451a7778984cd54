//! The volumes of a pod.

use serde_json::Value;

use crate::Claim;

models! {
    /// An entry of `volumes`.
    Volume like core::Volume {
        name, name_mut: &str = "/name";
        claim_name, claim_name_mut: Option<&str> = "/persistentVolumeClaim/claimName";
        persistent_volume_claim: Option<&Value> = "/persistentVolumeClaim";
        empty_dir: Option<&Value> = "/emptyDir";
        empty_dir_medium: &str = "/emptyDir/medium";
        empty_dir_size_limit: &str = "/emptyDir/sizeLimit";
        host_path: Option<&Value> = "/hostPath";
        ephemeral: Option<&Value> = "/ephemeral";
        ephemeral_claim, ephemeral_claim_mut: Option<&Claim> = "/ephemeral/volumeClaimTemplate";
        config_map: Option<&ConfigMapFiles> = "/configMap";
        secret: Option<&SecretFiles> = "/secret";
        projections: &[Projection] = "/projected/sources";
        csi_driver: &str = "/csi/driver";
    }

    /// The keys of a ConfigMap that become files. A projected Secret has the same fields.
    ConfigMapFiles like core::ConfigMapProjection {
        name, name_mut: &str = "/name";
        items, items_mut: &[KeyToPath] = "/items";
    }

    /// The keys of a Secret that become files.
    SecretFiles like core::SecretVolumeSource {
        name, name_mut: &str = "/secretName";
        items, items_mut: &[KeyToPath] = "/items";
    }

    /// The file of one key.
    KeyToPath like core::KeyToPath {
        key: &str = "/key";
        path: &str = "/path";
    }

    /// A source of a projected volume.
    Projection like core::VolumeProjection {
        config_map: Option<&ConfigMapFiles> = "/configMap";
        secret: Option<&ConfigMapFiles> = "/secret";
    }
}

impl Volume {
    /// The keys beside its name, such as `emptyDir` or `nfs`. A valid volume has at most one.
    pub fn kinds(&self) -> impl Iterator<Item = &str> {
        let keys = self.0.as_object().into_iter().flat_map(serde_json::Map::keys);
        keys.map(String::as_str).filter(|key| *key != "name")
    }

    /// The first of its [kinds](Self::kinds) that is not null.
    pub fn effective_kind(&self) -> Option<&str> {
        self.kinds().find(|kind| self.as_json().get(kind) != Some(&Value::Null))
    }
}
