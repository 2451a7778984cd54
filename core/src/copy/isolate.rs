//! Keeps a copy's pods from reaching anything but each other.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::beside::INSTANCE;
use super::detach::edit_policy;
use super::source::{ClusterInfo, Source, is_policy};
use super::{Destination, Request};
use crate::kubernetes::{self, list, text, texts};
use crate::policy::{self, InitOrder, Selector};

/// The name of the init container that tests the isolation.
pub const TEST_CONTAINER: &str = "isolation-test";

/// Where DNS listens: its Service, and its pods, whose port counts where a network looks behind the Service. That is 53 in most clusters, 5353 in OpenShift and
/// 8053 in Gardener.
const DNS: [u16; 3] = [53, 5353, 8053];

pub(super) fn network_policy(source: &Source, request: &Request<'_>, cluster: &ClusterInfo) -> Value {
    let (rules, name) = (request.purpose.rules(), request.network_policy);
    let (metadata, pods) = match request.destination {
        Destination::Namespace(namespace) => (json!({"name": name, "namespace": namespace}), json!({})),
        Destination::Beside { name: copy, .. } => (
            json!({"name": name, "namespace": source.namespace, "labels": {INSTANCE: copy}}),
            json!({"matchLabels": {INSTANCE: copy}}),
        ),
    };
    let dns: Vec<Value> =
        DNS.iter().flat_map(|port| ["UDP", "TCP"].map(|protocol| json!({"port": port, "protocol": protocol}))).collect();
    let mut egress = vec![json!({"to": [{"podSelector": pods}]}), json!({"ports": dns})];
    // Only a pod with a RoleBinding has a reason to call the API server. Its address may be a node's, so the rule names the port.
    if rules.may_call_api_server && source.of_kind("RoleBinding").next().is_some() {
        egress.extend(cluster.api_servers.iter().map(|server| {
            let cidr = format!("{}/{}", server.ip(), if server.is_ipv6() { 128 } else { 32 });
            json!({"to": [{"ipBlock": {"cidr": cidr}}], "ports": [{"port": server.port(), "protocol": "TCP"}]})
        }));
    }
    let mut spec = json!({"podSelector": pods, "policyTypes": ["Egress"], "egress": egress});
    if !rules.accepts_clients {
        let guardian = json!({"matchLabels": {"kubernetes.io/metadata.name": request.installation}});
        let ingress = json!([{"from": [{"podSelector": pods}, {"namespaceSelector": guardian}]}]);
        json_patch::merge(&mut spec, &json!({"policyTypes": ["Ingress", "Egress"], "ingress": ingress}));
    }
    json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec})
}

/// Makes the test the first init container of the copy, also ahead of the policy's `init` hook.
pub(super) fn add_test(request: &Request<'_>, objects: &mut [Value]) -> Result<(), String> {
    let Some(test) = &request.isolation_test else { return Ok(()) };
    for object in objects {
        if text(object, "/kind") == "StatefulSet" {
            let inits: Vec<&Value> = [test].into_iter().chain(list(object, "/spec/template/spec/initContainers")).collect();
            let patch = json!({"spec": {"template": {"spec": {"initContainers": inits}}}});
            json_patch::merge(object, &patch);
        }
        let parsed = is_policy(object).then(|| policy::parse(kubernetes::name(object), &texts(object, "/data")).ok()).flatten();
        if parsed.is_some_and(|policy| policy.inject.init_order == InitOrder::First) {
            edit_policy(object, |policy| {
                json_patch::merge(policy, &json!({"inject": {"initOrder": format!("after:{TEST_CONTAINER}")}}));
            })?;
        }
    }
    Ok(())
}

/// How the copy may reach its original in spite of its NetworkPolicy.
pub(super) fn warnings(request: &Request<'_>, cluster: &ClusterInfo) -> Vec<String> {
    if request.purpose.rules().tests_isolation {
        return Vec::new();
    }
    let untested = "only a NetworkPolicy isolates the copy, and that is not tested. If this cluster enforces none, the copy can reach \
        every address in its configuration, with the original's Secrets";
    let mut warnings = vec![untested.to_owned()];
    if let Destination::Beside { name, .. } = request.destination {
        // What several NetworkPolicies allow adds up.
        let labels = BTreeMap::from([(INSTANCE.to_owned(), name.to_owned())]);
        let lets_out = |policy: &&Value| {
            let selector = policy.pointer("/spec/podSelector").and_then(Selector::read).unwrap_or_default();
            text(policy, "/kind") == "NetworkPolicy" && !list(policy, "/spec/egress").is_empty() && selector.matches(&labels)
        };
        warnings.extend(cluster.neighbours.iter().filter(lets_out).map(kubernetes::name).map(|policy| {
            format!("NetworkPolicy {policy} allows the copy more than its own one does, so it may reach the original: leave its pods out there")
        }));
    }
    warnings
}
