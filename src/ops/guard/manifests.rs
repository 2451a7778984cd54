//! The objects that enable a namespace from Git.

use guardian_objects::{Object, gitops, names};
use serde_json::json;

use crate::plumbing::failure::Failure;
use crate::plumbing::namespace;
use crate::plumbing::set::Set;

/// The Namespace for a GitOps repository. Without its present labels, applying it could remove them.
pub(crate) async fn namespace_manifest(set: &Set) -> Result<Object, Failure> {
    let mut labels = set.cluster.namespace(&set.namespace).await?.labels;
    labels.remove("kubernetes.io/metadata.name");
    labels.insert(names::ENABLED.to_owned(), "true".to_owned());
    let mut manifest = Object::from_json(
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": set.namespace, "labels": labels}}),
    );
    gitops::keep_data(&mut manifest);
    Ok(manifest)
}

/// The RoleBinding that gives the controller its permissions, for a GitOps repository.
pub(crate) fn binding_manifest(set: &Set) -> Object {
    let mut binding = namespace::controller_binding(&set.cluster.installation);
    binding.metadata.namespace = Some(set.namespace.clone());
    Object::from_json(json!(binding))
}
