//! Which nodes a pod and its volumes can use.

use serde_json::Value;

use crate::quota::amount_in;
use crate::{NodeSelector, NodeSelectorTerm, PersistentVolume, PodSpec, Requirement, StorageClass, Toleration};

models! {
    /// A node.
    Node like core::Node {
        is_cordoned: bool = "/spec/unschedulable";
        taints: &[Taint] = "/spec/taints";
        allocatable_resources: Option<&Value> = "/status/allocatable";
    }

    /// A taint of a node.
    Taint like core::Taint {
        key: &str = "/key";
        value: &str = "/value";
        effect: &str = "/effect";
    }
}

kind!(Node like core::Node);

impl Node {
    /// How much of a resource its pods can request together.
    pub fn allocatable(&self, resource: &str) -> Option<u64> {
        amount_in(self.allocatable_resources(), resource)
    }

    /// Whether the selector, the affinity and the tolerations of a pod allow this node. The taints of its condition do not count.
    pub fn suits(&self, pod: &PodSpec) -> bool {
        let has_labels = pod.node_selector().iter().all(|(key, value)| self.label(key) == Some(value));
        let repels = |taint: &&Taint| taint.effect() != "PreferNoSchedule" && !taint.key().starts_with("node.kubernetes.io/");
        let is_tolerated = |taint| pod.tolerations().iter().any(|toleration| tolerates(toleration, taint));
        has_labels && self.matches(pod.required_nodes()) && self.taints().iter().filter(repels).all(is_tolerated)
    }

    /// Whether a PersistentVolume can be mounted on this node.
    pub fn reaches(&self, volume: &PersistentVolume) -> bool {
        self.matches(volume.required_nodes())
    }

    /// Whether a StorageClass can create a volume for this node.
    pub fn is_served_by(&self, class: &StorageClass) -> bool {
        let has_label = |rule: &Requirement| self.label(rule.key()).is_some_and(|value| rule.values().contains(&value));
        let topologies = class.allowed_topologies();
        topologies.is_empty() || topologies.iter().any(|topology| topology.requirements().iter().all(has_label))
    }

    fn matches(&self, selector: &NodeSelector) -> bool {
        let matches_term = |term: &NodeSelectorTerm| {
            term.match_expressions().iter().all(|rule| rule.is_met_by(self.label(rule.key())))
                && term.match_fields().iter().all(|rule| rule.is_met_by(Some(self.name())))
        };
        selector.terms().is_empty() || selector.terms().iter().any(matches_term)
    }
}

fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    let covers_key = ["", taint.key()].contains(&toleration.key());
    let covers_effect = ["", taint.effect()].contains(&toleration.effect());
    let covers_value = toleration.operator() == "Exists" || toleration.value() == taint.value();
    covers_key && covers_effect && covers_value
}
