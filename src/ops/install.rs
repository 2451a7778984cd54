//! The manifests of an installation. They are the files of the kustomize base, which the Helm chart uses as well.

use guardian_backup::network;
use guardian_objects::{Deployment, NetworkPolicy, Object};
use serde_json::{Value, json};

use crate::plumbing::failure::Failure;

/// The `resources` of `manifests/base/kustomization.yaml`, in their order.
const FILES: [&str; 11] = [
    include_str!("../../manifests/base/namespace.yaml"),
    include_str!("../../manifests/base/certs.yaml"),
    include_str!("../../manifests/base/webhook.yaml"),
    include_str!("../../manifests/base/webhook-configurations.yaml"),
    include_str!("../../manifests/base/controller.yaml"),
    include_str!("../../manifests/base/controller-rights.yaml"),
    include_str!("../../manifests/base/ledgers.yaml"),
    include_str!("../../manifests/base/updates.yaml"),
    include_str!("../../manifests/base/requests.yaml"),
    include_str!("../../manifests/base/scheduler.yaml"),
    include_str!("../../manifests/base/backup-rights.yaml"),
];
const NETWORK_POLICIES: &str = include_str!("../../manifests/components/network-policies/network-policies.yaml");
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
pub(crate) fn manifests(image: &str, namespace: &str) -> Result<Vec<Object>, Failure> {
    let mut objects = Vec::new();
    for file in FILES {
        for mut json in serde_saphyr::from_multiple::<Value>(file)? {
            replace(&mut json, "", image, namespace);
            objects.push(Object::from_json(json));
        }
    }
    for object in &mut objects {
        object.labels_mut().insert("app.kubernetes.io/part-of", "stateful-guardian");
        match object.kind() {
            "Namespace" => object.name_mut().set(namespace),
            kind if OF_THE_CLUSTER.contains(&kind) => {}
            _ => object.namespace_mut().set(namespace),
        }
    }
    Ok(objects)
}

/// The NetworkPolicies of an installation. With `api_servers`, the webhook admits only these address ranges and Konnectivity's agents.
pub(crate) fn network_policies(
    namespace: &str,
    egress_ports: &[u16],
    api_servers: Option<&[String]>,
) -> Result<Vec<Object>, Failure> {
    let mut policies = Vec::new();
    for json in serde_saphyr::from_multiple::<Value>(NETWORK_POLICIES)? {
        let mut policy = NetworkPolicy::from_json(json);
        policy.namespace_mut().set(namespace);
        if policy.name() == "guardian" {
            let rules = Vec::from_iter(policy.egress_rules().iter().cloned().chain(network::to_ports(egress_ports)));
            policy.egress_rules_mut().set(rules);
        }
        if let Some(ranges) = api_servers.filter(|_| policy.name() == "guardian-webhook") {
            let ports = policy.ingress_rules().first().and_then(|rule| rule.get("ports"));
            let rule = json!({"from": network::api_servers(ranges), "ports": ports});
            policy.ingress_rules_mut().set([rule]);
        }
        policies.push(policy.into());
    }
    Ok(policies)
}

/// Gives the controller another Secret with the addresses for notifications.
pub(crate) fn use_notify_secret(objects: &mut [Object], secret: &str) -> Result<(), Failure> {
    let mut deployments = objects.iter_mut().filter_map(Object::as_kind_mut::<Deployment>);
    let controller = deployments.find(|found| found.name() == "guardian-controller").ok_or("the manifests have no controller")?;
    let pod = controller.template_mut().or_create().spec_mut().or_create();
    pod.volumes_mut().set(json!([{"name": "notifications", "secret": {"secretName": secret, "optional": true}}]));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guardian_and_its_jobs_reach_dns_and_the_api_servers_on_the_same_ports() {
        let policies = network_policies(NAMESPACE, &[], None).unwrap();
        let shared = policies.iter().find(|policy| policy.name() == "guardian").unwrap();
        let of_jobs = json!([network::to_dns(), network::to_ports(&network::HTTPS_AND_API_SERVERS)]);
        assert_eq!(shared.as_json()["spec"]["egress"], of_jobs);
    }
}
