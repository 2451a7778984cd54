//! A view of a node, and whether pods and volumes can be there.

use serde_json::Value;

use super::pod::PodSpecView;
use super::quota::amount;
use super::{list, name, text, texts};

/// A node.
#[derive(Clone, Copy, Debug)]
pub struct NodeView<'v>(pub &'v Value);

impl<'v> NodeView<'v> {
    /// Its name.
    pub fn name(self) -> &'v str {
        name(self.0)
    }

    /// How much of a resource its pods can request together.
    pub fn allocatable(self, resource: &str) -> Option<u64> {
        amount(resource, self.0.pointer("/status/allocatable")?.get(resource)?)
    }

    /// Whether it is cordoned.
    pub fn is_cordoned(self) -> bool {
        self.0.pointer("/spec/unschedulable") == Some(&Value::Bool(true))
    }

    /// Whether the selector, the affinity and the tolerations of a pod allow this node. The taints of its condition do not count.
    pub fn suits(self, pod: PodSpecView<'_>) -> bool {
        let has_labels = texts(pod.0, "/nodeSelector").iter().all(|(key, value)| self.label(key) == Some(value));
        let required = pod.node_affinity().and_then(|affinity| affinity.get("requiredDuringSchedulingIgnoredDuringExecution"));
        let repels = |taint: &&Value| {
            text(taint, "/effect") != "PreferNoSchedule" && !text(taint, "/key").starts_with("node.kubernetes.io/")
        };
        let mut taints = list(self.0, "/spec/taints").iter().filter(repels);
        has_labels
            && self.matches(required)
            && taints.all(|taint| pod.tolerations().iter().any(|toleration| tolerates(toleration, taint)))
    }

    /// Whether a PersistentVolume can be mounted on this node.
    pub fn reaches(self, volume: &Value) -> bool {
        self.matches(volume.pointer("/spec/nodeAffinity/required"))
    }

    /// Whether a StorageClass can create a volume for this node.
    pub fn is_served_by(self, class: &Value) -> bool {
        let has_label = |rule: &Value| list(rule, "/values").iter().any(|value| value.as_str() == self.label(text(rule, "/key")));
        let topologies = list(class, "/allowedTopologies");
        topologies.is_empty() || topologies.iter().any(|topology| list(topology, "/matchLabelExpressions").iter().all(has_label))
    }

    fn label(self, key: &str) -> Option<&'v str> {
        self.0.pointer("/metadata/labels")?.get(key)?.as_str()
    }

    fn matches(self, selector: Option<&Value>) -> bool {
        let matches_term = |term: &Value| {
            list(term, "/matchExpressions").iter().all(|rule| meets(rule, self.label(text(rule, "/key"))))
                && list(term, "/matchFields").iter().all(|rule| meets(rule, Some(self.name())))
        };
        let terms = selector.map(|selector| list(selector, "/nodeSelectorTerms")).unwrap_or_default();
        terms.is_empty() || terms.iter().any(matches_term)
    }
}

fn meets(rule: &Value, value: Option<&str>) -> bool {
    let is_listed = list(rule, "/values").iter().any(|listed| listed.as_str() == value);
    let order = || Some(value?.parse::<i64>().ok()?.cmp(&text(rule, "/values/0").parse().ok()?));
    match text(rule, "/operator") {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => order().is_some_and(std::cmp::Ordering::is_gt),
        "Lt" => order().is_some_and(std::cmp::Ordering::is_lt),
        _ => true,
    }
}

fn tolerates(toleration: &Value, taint: &Value) -> bool {
    let covers = |field| ["", text(taint, field)].contains(&text(toleration, field));
    let has_value = text(toleration, "/operator") == "Exists" || text(toleration, "/value") == text(taint, "/value");
    covers("/key") && covers("/effect") && has_value
}
