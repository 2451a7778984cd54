//! Keeps a copy's pods from reaching anything but each other, DNS, and the Job that fills them.

use std::net::SocketAddr;

use guardian_objects::{Container, NetworkPolicy, Object, RoleBinding, StatefulSet, entries, metadata, names, of_kind};
use guardian_policy::{InitOrder, Selector};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use serde_json::{Value, json};

use super::beside::INSTANCE;
use super::detach::edit_policy;
use super::purpose::{Callers, Purpose};
use super::source::{ClusterInfo, Source, policy_in};
use super::{Destination, Request};
use crate::network;

/// The name of the init container that tests the isolation.
pub const TEST_CONTAINER: &str = "isolation-test";

/// The warning about a copy whose isolation is not tested.
pub const UNTESTED: &str = "only a NetworkPolicy isolates the copy, and that is not tested. If this cluster enforces none, the copy can reach \
    every address in its configuration, with the original's Secrets";

pub(super) fn network_policy(source: &Source, request: &Request<'_>, cluster: &ClusterInfo) -> Object {
    let rules = request.purpose.rules();
    let name = request.network_policy;
    let metadata = match request.destination {
        Destination::Namespace(namespace) => metadata(Some(namespace), name),
        Destination::Beside { name: copy, .. } => {
            ObjectMeta { labels: Some(entries([(INSTANCE, copy)])), ..metadata(Some(&source.namespace), name) }
        }
        Destination::Replay(_) => return Object::default(),
    };
    let pods = json!(LabelSelector { match_labels: metadata.labels.clone(), match_expressions: None });
    let own = json!({"podSelector": pods});
    let mut egress = vec![json!({"to": [own]}), network::to_dns()];
    // Only a pod with a RoleBinding has a reason to call the API server.
    if rules.may_call_api_server && source.of_kind::<RoleBinding>().next().is_some() {
        egress.extend(cluster.api_servers.iter().map(to_api_server));
    }
    if request.purpose == Purpose::Proof && matches!(request.destination, Destination::Namespace(_)) {
        egress.push(to_jobs());
    }
    let guardian = json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": request.installation}}});
    let ingress = match rules.callers {
        Callers::Own => Some(json!({"from": [own, guardian]})),
        Callers::All => Some(json!({})),
        Callers::LeftToUser => None,
    };
    let spec = match ingress {
        Some(rule) => json!({"podSelector": pods, "policyTypes": ["Ingress", "Egress"], "egress": egress, "ingress": [rule]}),
        None => json!({"podSelector": pods, "policyTypes": ["Egress"], "egress": egress}),
    };
    Object::from_json(json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}))
}

/// The pods of a proof fetch a large backup from their Job, which listens on a port that the kernel has chosen.
fn to_jobs() -> Value {
    let jobs = json!({"matchExpressions": [{"key": names::JOB_FOR, "operator": "Exists"}]});
    json!({"to": [{"namespaceSelector": {}, "podSelector": jobs}], "ports": [{"port": 32768, "endPort": 60999, "protocol": "TCP"}]})
}

/// The address of an API server may be that of a node, so the rule also names the port.
fn to_api_server(server: &SocketAddr) -> Value {
    let range = format!("{}/{}", server.ip(), if server.is_ipv6() { 128 } else { 32 });
    json!({"to": [{"ipBlock": {"cidr": range}}], "ports": [{"port": server.port(), "protocol": "TCP"}]})
}

/// Makes the test the first init container of the copy, also ahead of the policy's `init` hook.
pub(super) fn add_test(request: &Request<'_>, objects: &mut [Object]) -> Result<(), String> {
    let Some(test) = &request.isolation_test else { return Ok(()) };
    for object in objects {
        if let Some(set) = object.as_kind_mut::<StatefulSet>() {
            let mut inits = vec![Container::from_json(json!(test))];
            inits.extend_from_slice(set.pod_spec().init_containers());
            set.pod_spec_mut().or_create().init_containers_mut().set(inits);
        }
        if policy_in(object).is_some_and(|policy| policy.inject.init_order == InitOrder::First) {
            edit_policy(object, |policy| {
                json_patch::merge(policy, &json!({"inject": {"initOrder": format!("after:{TEST_CONTAINER}")}}));
            })?;
        }
    }
    Ok(())
}

/// How the copy may reach its original in spite of its NetworkPolicy.
pub(super) fn warnings(request: &Request<'_>, cluster: &ClusterInfo) -> Vec<String> {
    if request.purpose.rules().tests_isolation || matches!(request.destination, Destination::Replay(_)) {
        return Vec::new();
    }
    let mut warnings = vec![UNTESTED.to_owned()];
    if let Destination::Beside { name, .. } = request.destination {
        // What several NetworkPolicies allow adds up.
        let labels = entries([(INSTANCE, name)]);
        let lets_out = |policy: &&NetworkPolicy| {
            let selector = Selector::read(policy.pod_selector()).unwrap_or_default();
            !policy.egress_rules().is_empty() && selector.matches(&labels)
        };
        let permissive = of_kind(&cluster.neighbours).filter(lets_out).map(|policy| policy.name());
        warnings.extend(permissive.map(|policy| {
            format!("NetworkPolicy {policy} allows the copy more than its own one does, so it may reach the original: leave its pods out there")
        }));
    }
    warnings
}
