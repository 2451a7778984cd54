//! The RoleBinding that gives the controller its permissions in an enabled namespace.

use std::collections::BTreeMap;

use k8s_openapi::api::rbac::v1::{RoleBinding, RoleRef, Subject};
use kube::api::ObjectMeta;

/// ClusterRole with the controller's permissions in an enabled namespace; part of the installation.
pub(crate) const ROLE: &str = "guardian-namespace";
/// Name of the RoleBinding, and of the controller's ServiceAccount in the installation.
pub(crate) const CONTROLLER: &str = "guardian-controller";

/// The RoleBinding that gives the controller of this installation its permissions in a namespace.
pub(crate) fn controller_binding(installation: &str) -> RoleBinding {
    RoleBinding {
        metadata: ObjectMeta {
            name: Some(CONTROLLER.to_owned()),
            labels: Some(BTreeMap::from([("app.kubernetes.io/part-of".to_owned(), "stateful-guardian".to_owned())])),
            ..ObjectMeta::default()
        },
        role_ref: RoleRef {
            api_group: "rbac.authorization.k8s.io".to_owned(),
            kind: "ClusterRole".to_owned(),
            name: ROLE.to_owned(),
        },
        subjects: Some(vec![Subject {
            kind: "ServiceAccount".to_owned(),
            name: CONTROLLER.to_owned(),
            namespace: Some(installation.to_owned()),
            ..Subject::default()
        }]),
    }
}

/// Whether a RoleBinding gives the controller of this installation its permissions.
pub(crate) fn is_for(binding: &RoleBinding, installation: &str) -> bool {
    let is_ours = |subject: &Subject| subject.name == CONTROLLER && subject.namespace.as_deref() == Some(installation);
    binding.role_ref.name == ROLE && binding.subjects.iter().flatten().any(is_ours)
}
