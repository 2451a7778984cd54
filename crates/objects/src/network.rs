//! Services and NetworkPolicies.

use k8s_openapi::api::core::v1;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::names;
use crate::{LabelSelector, Texts};

models! {
    /// A Service.
    Service like core::Service {
        spec, spec_mut: Option<&Value> = "/spec";
        service_type: &str = "/spec/type";
        cluster_ip, cluster_ip_mut: &str = "/spec/clusterIP";
        selector, selector_mut: Texts = "/spec/selector";
        ports, ports_mut: &[ServicePort] = "/spec/ports";
        publishes_not_ready_addresses, publishes_not_ready_addresses_mut: bool = "/spec/publishNotReadyAddresses";
    }

    /// A port of a Service.
    ServicePort like core::ServicePort {
        name, name_mut: &str = "/name";
        number: Option<u64> = "/port";
    }

    /// A NetworkPolicy.
    NetworkPolicy like networking::NetworkPolicy {
        pod_selector: &LabelSelector = "/spec/podSelector";
        types: Vec<&str> = "/spec/policyTypes";
        egress_rules, egress_rules_mut: &[Value] = "/spec/egress";
        ingress_rules, ingress_rules_mut: &[Value] = "/spec/ingress";
    }
}

kind!(Service like core::Service);
kind!(NetworkPolicy like networking::NetworkPolicy);

impl Service {
    /// Whether it has no address of its own, so that its name resolves to its pods.
    pub fn is_headless(&self) -> bool {
        self.cluster_ip() == "None"
    }

    /// A new Service with the same name, selector and ports, but without a load balancer, addresses or ports of nodes. It leaves out the
    /// fields of a newer Kubernetes on purpose.
    pub fn internal_version(&self) -> Self {
        let known = self.spec().and_then(|spec| v1::ServiceSpec::deserialize(spec).ok()).unwrap_or_default();
        let without_node_port = |port| v1::ServicePort { node_port: None, ..port };
        let spec = v1::ServiceSpec {
            cluster_ip: known.cluster_ip.filter(|address| address == "None"),
            publish_not_ready_addresses: known.publish_not_ready_addresses,
            selector: known.selector,
            ports: known.ports.map(|ports| ports.into_iter().map(without_node_port).collect()),
            ..v1::ServiceSpec::default()
        };
        Self::from_json(json!(v1::Service { metadata: crate::metadata(None, self.name()), spec: Some(spec), status: None }))
    }
}

/// Whether a Service with this selector sends to pods whose template has these labels. The guardian's own labels differ between the pods, so they do not count.
#[must_use]
pub fn sends_to(selector: &Texts, pods: &Texts) -> bool {
    let fits = |(key, value): (&String, &String)| names::PER_POD.contains(&key.as_str()) || pods.get(key) == Some(value);
    !selector.is_empty() && selector.iter().all(fits)
}
