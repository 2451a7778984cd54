//! What the guardian's pods need in a namespace whose NetworkPolicies deny traffic by default.
//!
//! The rules for outgoing traffic name ports, and no addresses. Network plugins disagree on whether an address range matches an API
//! server, and the addresses of a bucket change.

use guardian_objects::{NetworkPolicy, Texts};
use guardian_policy::Selector;
use serde_json::{Value, json};

/// Where DNS listens: its Service, and its pods, whose port counts where a network looks behind the Service. That is 53 in most clusters,
/// 5353 in OpenShift and 8053 in Gardener.
const DNS: [u16; 3] = [53, 5353, 8053];
/// The ports of HTTPS and of API servers: 6443 with kubeadm and k3s, 8443 with minikube, and 16443 with MicroK8s.
pub const HTTPS_AND_API_SERVERS: [u16; 4] = [443, 6443, 8443, 16443];

/// The egress rule that allows DNS.
#[must_use]
pub fn to_dns() -> Value {
    let ports = DNS.iter().flat_map(|port| ["UDP", "TCP"].map(|protocol| json!({"port": port, "protocol": protocol})));
    json!({"ports": Vec::from_iter(ports)})
}

/// The egress rule that allows these TCP ports. It must name one, because a rule without ports allows all of them.
#[must_use]
pub fn to_ports(ports: &[u16]) -> Option<Value> {
    let entries = ports.iter().map(|port| json!({"port": port, "protocol": "TCP"}));
    (!ports.is_empty()).then(|| json!({"ports": Vec::from_iter(entries)}))
}

/// The egress rule for the servers on a node from which a pod gets the credentials of its cloud: the instance metadata, GKE's Workload
/// Identity, and the Pod Identity of EKS.
#[must_use]
pub fn to_cloud_credentials() -> Value {
    let servers =
        ["169.254.169.254/32", "169.254.169.252/32", "169.254.170.23/32"].map(|range| json!({"ipBlock": {"cidr": range}}));
    json!({"to": servers, "ports": [{"port": 80, "protocol": "TCP"}, {"port": 988, "protocol": "TCP"}]})
}

/// The ingress peers that stand for the API servers: these address ranges, and the Konnectivity agents through which GKE and AKS call.
#[must_use]
pub fn api_servers(ranges: &[String]) -> Vec<Value> {
    let kube_system = json!({"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}});
    let agents =
        |label: &str| json!({"namespaceSelector": kube_system, "podSelector": {"matchLabels": {label: "konnectivity-agent"}}});
    let addresses = ranges.iter().map(|range| json!({"ipBlock": {"cidr": range}}));
    [agents("k8s-app"), agents("app")].into_iter().chain(addresses).collect()
}

/// The name of a NetworkPolicy that denies a pod with these labels all outgoing connections, unless another one allows more than DNS.
#[must_use]
pub fn denies_egress<'p>(policies: &'p [NetworkPolicy], labels: &Texts) -> Option<&'p str> {
    let selects = |policy: &&NetworkPolicy| Selector::read(policy.pod_selector()).unwrap_or_default().matches(labels);
    let restricting = Vec::from_iter(policies.iter().filter(selects).filter(|policy| policy.types().contains(&"Egress")));
    let allows_more = restricting.iter().flat_map(|policy| policy.egress_rules()).any(|rule| !is_only_for_dns(rule));
    restricting.first().filter(|_| !allows_more).map(|policy| policy.name())
}

fn is_only_for_dns(rule: &Value) -> bool {
    let is_dns = |entry: &Value| DNS.iter().any(|port| entry.get("port") == Some(&json!(port)));
    rule.get("ports").and_then(Value::as_array).is_some_and(|ports| !ports.is_empty() && ports.iter().all(is_dns))
}

#[cfg(test)]
mod tests {
    use guardian_objects::entries;

    use super::*;

    fn policy(name: &str, app: Option<&str>, kind: &str, egress: &[Value]) -> NetworkPolicy {
        let selector = app.map_or(json!({}), |app| json!({"matchLabels": {"app": app}}));
        let spec = json!({"podSelector": selector, "policyTypes": [kind], "egress": egress});
        NetworkPolicy::from_json(json!({"metadata": {"name": name}, "spec": spec}))
    }

    #[test]
    fn a_pod_is_cut_off_only_if_the_policies_that_select_it_allow_nothing_but_dns() {
        let deny = policy("deny", None, "Egress", &[]);
        let https = [to_ports(&[443]).unwrap()];
        let cases = [
            (vec![], None),
            (vec![policy("deny", None, "Ingress", &[])], None),
            (vec![policy("deny", Some("other"), "Egress", &[])], None),
            (vec![deny.clone()], Some("deny")),
            (vec![deny.clone(), policy("dns", None, "Egress", &[to_dns()])], Some("deny")),
            (vec![deny.clone(), policy("https", Some("other"), "Egress", &https)], Some("deny")),
            (vec![deny.clone(), policy("https", Some("job"), "Egress", &https)], None),
            (vec![deny, policy("all", None, "Egress", &[json!({})])], None),
        ];
        for (policies, expected) in cases {
            assert_eq!(denies_egress(&policies, &entries([("app", "job")])), expected, "{policies:?}");
        }
    }
}
