//! Tells from the parameters of a StorageClass whether two PVCs get the same folder. Drivers for shares accept a folder that exists, and
//! delete it with any PVC that uses it.
//!
//! Many provisioners can be installed under any name, so most parameters count whatever the provisioner is. A pattern in a driver's own
//! configuration, as in democratic-csi, is found only by the [first look](super::first_look).

use std::collections::BTreeMap;
use std::path::Path;

use guardian_objects::{Claim, StorageClass};

use super::source::{ClusterInfo, LEGACY_CLASS};

/// PVCs, which need not exist, with their namespace.
#[derive(Clone, Copy, Debug)]
pub struct ClaimsIn<'a> {
    /// Their namespace.
    pub namespace: &'a str,
    /// Their manifests.
    pub claims: &'a [Claim],
}

impl ClusterInfo {
    /// Whether any StorageClass has a pattern for its folders.
    #[must_use]
    pub fn has_folder_patterns(&self) -> bool {
        self.storage_classes.iter().any(|class| !patterns(class).is_empty())
    }

    /// Says in a clause why one of the `new` PVCs could get the folder of an `original` one. The class of the original does not matter,
    /// because two classes can lead to one share.
    #[must_use]
    pub fn shared_folder(&self, new: ClaimsIn<'_>, original: ClaimsIn<'_>) -> Option<String> {
        // No provisioner chooses the folder of a PVC that names its volume.
        new.claims.iter().filter(|claim| claim.volume().is_empty()).find_map(|claim| {
            let class = self.class(claim.annotation(LEGACY_CLASS).or(claim.class()))?;
            patterns(class).into_iter().find_map(|(parameter, pattern)| {
                let own = folder(&pattern, new.namespace, claim)?;
                let is_shared = |other: &&Claim| folder(&pattern, original.namespace, other).is_some_and(|its| overlap(&own, &its));
                let other = original.claims.iter().find(is_shared)?;
                Some(format!(
                    "the parameter `{parameter}` of StorageClass {} does not keep the folder of a new PVC apart from that of {}/{}, so \
                     deleting the new PVC can delete the database's files",
                    class.name(),
                    original.namespace,
                    other.name()
                ))
            })
        })
    }
}

/// The patterns that choose a volume's folder, by the name of their parameter.
fn patterns(class: &StorageClass) -> BTreeMap<String, String> {
    let parameters = class.parameters();
    let is_azure = class.provisioner().contains("azure");
    let is_one_of = |value: &str, spellings: [&str; 3]| spellings.contains(&value.to_lowercase().as_str());
    let omits_random_suffix = parameters.get("ensureUniqueDirectory").is_some_and(|value| is_one_of(value, ["false", "f", "0"]));
    let pattern_of = |(key, value): (String, String)| match key.to_lowercase().as_str() {
        // The drivers for NFS and SMB have the first. nfs-subdir-external-provisioner, JuiceFS and local-path have the second.
        "subdir" | "pathpattern" => Some((key, value)),
        // Azure deletes the whole share or container, even if `folderName` divides it.
        "sharename" | "containername" if is_azure => Some((key, value)),
        // These two belong to Amazon EFS.
        "subpathpattern" if omits_random_suffix => Some((key, format!("/{value}"))),
        "reuseaccesspoint" if is_one_of(&value, ["true", "t", "1"]) => Some((key, "${.PVC.name}".to_owned())),
        _ => None,
    };
    parameters.into_iter().filter_map(pattern_of).collect()
}

/// The folder of a PVC. It is `None` if it depends on the volume's own name, or on something unknown.
fn folder(pattern: &str, namespace: &str, claim: &Claim) -> Option<String> {
    let pattern = pattern.replace("{{", "${").replace("}}", "}");
    let mut pieces = pattern.split("${");
    let mut folder = pieces.next()?.to_owned();
    for piece in pieces {
        let (variable, rest) = piece.split_once('}')?;
        folder.push_str(&value_of(variable.trim_matches([' ', '-', '.']), namespace, claim)?);
        folder.push_str(rest);
    }
    // Drivers replace an empty result with the volume's name.
    (!folder.is_empty()).then_some(folder)
}

/// The value of a variable such as `pvc.metadata.name` or `PVC.labels.app`.
fn value_of(variable: &str, namespace: &str, claim: &Claim) -> Option<String> {
    let (object, path) = variable.split_once('.')?;
    let path = path.strip_prefix("metadata.").unwrap_or(path);
    let (field, key) = path.split_once('.').unwrap_or((path, ""));
    match (object.to_lowercase().as_str(), field.to_lowercase().as_str()) {
        ("pvc", "name") => Some(claim.name().to_owned()),
        ("pvc", "namespace") => Some(namespace.to_owned()),
        ("pvc", "labels") => Some(claim.label(key).unwrap_or_default().to_owned()),
        ("pvc", "annotations") => Some(claim.annotation(key).unwrap_or_default().to_owned()),
        // A copy may run on the node of its original.
        ("node", _) => Some("node".to_owned()),
        _ => None,
    }
}

/// Whether two folders are the same, or one contains the other.
fn overlap(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(|folder| Path::new("/").join(folder));
    one.starts_with(&other) || other.starts_with(&one)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_class_is_refused_only_if_its_folders_depend_on_nothing_that_differs() {
        let claim = |name, labels| {
            Claim::from_json(json!({"metadata": {"name": name, "labels": labels}, "spec": {"storageClassName": "share"}}))
        };
        let originals = [claim("data-db-0", json!({"app.io/name": "db", "tier": "gold"}))];
        // The columns are the same name in another namespace, another name in the same namespace, and both changed.
        for (provisioner, parameters, expected) in [
            ("nfs", "server: nas, share: /export", [false; 3]),
            ("nfs", "subDir: ''", [false; 3]),
            ("nfs", "subDir: all", [true; 3]),
            ("smb", "subdir: '${pvc.metadata.name}'", [true, false, false]),
            ("nfs", "subDir: '${pvc.metadata.namespace}'", [false, true, false]),
            ("nfs", "subDir: '${pvc.metadata.namespace}/${pvc.metadata.name}'", [false; 3]),
            ("nfs", "subDir: 'all/${pv.metadata.name}'", [false; 3]),
            ("subdir", "pathPattern: '${.PVC.labels.app.io/name}'", [true; 3]),
            ("subdir", "pathPattern: '${.PVC.annotations.nfs.io/storage-path}'", [false; 3]),
            ("subdir", "pathPattern: '${.PVC.namespace}/${.PVC.labels.tier}'", [false, true, false]),
            ("juicefs", "pathPattern: '${.node.name}-${.pvc.name}'", [true, false, false]),
            ("local-path", "pathPattern: '{{ .PVC.Name }}'", [true, false, false]),
            ("local-path", "pathPattern: '{{ .PVName }}'", [false; 3]),
            ("efs", "basePath: /all, subPathPattern: '${.PVC.name}'", [false; 3]),
            ("efs", "subPathPattern: '', ensureUniqueDirectory: 'false'", [true; 3]),
            ("efs", "reuseAccessPoint: 'true'", [true, false, false]),
            ("file.csi.azure.com", "skuName: Standard_LRS, folderName: all", [false; 3]),
            ("file.csi.azure.com", "shareName: all, folderName: '${pv.metadata.name}'", [true; 3]),
            ("other", "shareName: all", [false; 3]),
        ] {
            let class = format!("{{metadata: {{name: share}}, provisioner: {provisioner}, parameters: {{{parameters}}}}}");
            let cluster =
                ClusterInfo { storage_classes: vec![serde_saphyr::from_str(&class).unwrap()], ..ClusterInfo::default() };
            let found = [("shop-proof", "data-db-0"), ("shop", "own"), ("shop-proof", "own")].map(|(namespace, name)| {
                let new = ClaimsIn { namespace, claims: &[claim(name, json!({"app.io/name": "db"}))] };
                cluster.shared_folder(new, ClaimsIn { namespace: "shop", claims: &originals }).is_some()
            });
            assert_eq!(found, expected, "{parameters}");
        }
    }
}
