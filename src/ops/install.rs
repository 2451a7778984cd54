//! The manifests of an installation. They are the files of the kustomize base, which the Helm chart uses as well.

use guardian_core::kubernetes::text;
use serde_json::{Value, json};

use super::failure::Failure;

/// The `resources` of `manifests/base/kustomization.yaml`, in their order.
const FILES: [&str; 8] = [
    include_str!("../../manifests/base/namespace.yaml"),
    include_str!("../../manifests/base/certs.yaml"),
    include_str!("../../manifests/base/webhook.yaml"),
    include_str!("../../manifests/base/webhook-configurations.yaml"),
    include_str!("../../manifests/base/controller.yaml"),
    include_str!("../../manifests/base/controller-rights.yaml"),
    include_str!("../../manifests/base/ledgers.yaml"),
    include_str!("../../manifests/base/updates.yaml"),
];
/// The namespace and the image in these files.
const NAMESPACE: &str = "stateful-guardian";
const IMAGE: &str = concat!("stateful-guardian:", env!("CARGO_PKG_VERSION"));
/// The kinds in these files that belong to no namespace.
const OF_THE_CLUSTER: [&str; 7] = [
    "Namespace",
    "ClusterRole",
    "ClusterRoleBinding",
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
];

/// The objects that install the guardian with this image in this namespace.
pub(crate) fn manifests(image: &str, namespace: &str) -> Result<Vec<Value>, Failure> {
    let mut objects = Vec::new();
    for file in FILES {
        objects.extend(serde_saphyr::from_multiple::<Value>(file)?);
    }
    for object in &mut objects {
        replace(object, "", image, namespace);
        let mut metadata = json!({"labels": {"app.kubernetes.io/part-of": "stateful-guardian"}});
        match text(object, "/kind") {
            "Namespace" => json_patch::merge(&mut metadata, &json!({"name": namespace})),
            kind if OF_THE_CLUSTER.contains(&kind) => {}
            _ => json_patch::merge(&mut metadata, &json!({"namespace": namespace})),
        }
        json_patch::merge(object, &json!({"metadata": metadata}));
    }
    Ok(objects)
}

/// Mounts the Secret with the addresses for notifications. The controller also starts without it.
pub(crate) fn add_notifications(objects: &mut [Value], secret: &str) -> Result<(), Failure> {
    let is_controller =
        |object: &&mut Value| text(object, "/kind") == "Deployment" && text(object, "/metadata/name") == "guardian-controller";
    let controller = objects.iter_mut().find(is_controller).ok_or("the manifests have no controller")?;
    let volume = json!({"name": "notifications", "secret": {"secretName": secret, "optional": true}});
    json_patch::merge(controller, &json!({"spec": {"template": {"spec": {"volumes": [volume]}}}}));
    let container = controller.pointer_mut("/spec/template/spec/containers/0").ok_or("the controller has no container")?;
    let mount = json!({"name": "notifications", "mountPath": "/notifications", "readOnly": true});
    json_patch::merge(container, &json!({"args": ["controller", "--notifications=/notifications"], "volumeMounts": [mount]}));
    Ok(())
}

/// Replaces the image, and the namespace where a key names one. The webhook configurations have the same name as that, which stays.
fn replace(value: &mut Value, key: &str, image: &str, namespace: &str) {
    match value {
        Value::String(text) if text == IMAGE => image.clone_into(text),
        Value::String(text) if text == NAMESPACE && ["namespace", "values"].contains(&key) => namespace.clone_into(text),
        Value::Array(items) => items.iter_mut().for_each(|item| replace(item, key, image, namespace)),
        Value::Object(members) => members.iter_mut().for_each(|(key, member)| replace(member, key, image, namespace)),
        _ => {}
    }
}
