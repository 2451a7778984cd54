//! Resources of the containers of a pod: what they may use, what their kubelet has applied, and what it reports about a change (KEP-1287).

use std::collections::BTreeSet;

use guardian_objects::quantity;
use guardian_policy::Resource;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// Amounts of the resources that can be changed in place: thousandths of a core, and bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Amounts {
    /// In thousandths of a core.
    pub cpu: Option<u64>,
    /// In bytes.
    pub memory: Option<u64>,
}

/// The resources of a container.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resources {
    /// `spec.containers[].resources.limits`.
    pub limits: Amounts,
    /// `spec.containers[].resources.requests`.
    pub requests: Amounts,
    /// `status.containerStatuses[].resources.limits`: what is in effect.
    pub given: Amounts,
    /// Resources whose change restarts it: `RestartContainer` in `spec.containers[].resizePolicy`.
    pub restarts_for: BTreeSet<Resource>,
}

/// One of `spec.containers`, with only the fields that are needed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ContainerSpec {
    /// `name`.
    pub name: String,
    /// `resources`.
    #[serde(default)]
    pub resources: Requirements,
    #[serde(default)]
    resize_policy: Vec<ResizePolicy>,
    #[serde(default, deserialize_with = "is_there")]
    liveness_probe: bool,
    #[serde(default, deserialize_with = "is_there")]
    startup_probe: bool,
}

/// `ResourceRequirements`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Requirements {
    /// `limits`.
    #[serde(default)]
    pub limits: Amounts,
    /// `requests`.
    #[serde(default)]
    pub requests: Amounts,
}

/// One of `resizePolicy`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResizePolicy {
    resource_name: String,
    restart_policy: String,
}

/// Whether the key has a value.
fn is_there<'d, D: Deserializer<'d>>(value: D) -> Result<bool, D::Error> {
    Ok(Option::<IgnoredAny>::deserialize(value)?.is_some())
}

/// What a kubelet reports about an unfinished resize of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resizing {
    /// The condition `PodResizePending` with the reason `Infeasible`: this node can never provide it. With its message.
    Infeasible(String),
    /// The same with `Deferred`: not possible now. With its message.
    Deferred(String),
    /// The condition `PodResizeInProgress`. With its message, which describes an error, if there is one.
    InProgress(String),
}

impl Amounts {
    /// The amount of one resource.
    #[must_use]
    pub const fn get(&self, of: Resource) -> Option<u64> {
        match of {
            Resource::Cpu => self.cpu,
            Resource::Memory => self.memory,
        }
    }

    /// The amount of one resource, to be changed.
    pub const fn get_mut(&mut self, of: Resource) -> &mut Option<u64> {
        match of {
            Resource::Cpu => &mut self.cpu,
            Resource::Memory => &mut self.memory,
        }
    }
}

impl ContainerSpec {
    /// Whether its kubelet may kill it because a probe failed.
    #[must_use]
    pub const fn is_probed(&self) -> bool {
        self.liveness_probe || self.startup_probe
    }

    /// Its resources, with the limits in effect (`given`). A missing request equals the limit, as the API server sets it.
    #[must_use]
    pub fn resources(&self, given: Amounts) -> Resources {
        let Requirements { limits, requests } = self.resources;
        let is_for = |of: &Resource, policy: &ResizePolicy| {
            policy.resource_name == of.as_str() && policy.restart_policy == "RestartContainer"
        };
        let restarts = |of: &Resource| self.resize_policy.iter().any(|policy| is_for(of, policy));
        let requests = Amounts { cpu: requests.cpu.or(limits.cpu), memory: requests.memory.or(limits.memory) };
        Resources {
            limits,
            requests,
            given,
            restarts_for: [Resource::Cpu, Resource::Memory].into_iter().filter(restarts).collect(),
        }
    }
}

/// Reads a map of quantities. A number is read like its text, as in a manifest. What is not a quantity counts as absent.
impl<'de> Deserialize<'de> for Amounts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let all = Option::<Map<String, Value>>::deserialize(deserializer)?.unwrap_or_default();
        let amount = |of: Resource| match all.get(of.as_str())? {
            Value::String(text) => quantity::parse(text, of),
            number => quantity::parse(&number.to_string(), of),
        };
        Ok(Self { cpu: amount(Resource::Cpu), memory: amount(Resource::Memory) })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(container: Value) -> ContainerSpec {
        serde_json::from_value(container).unwrap()
    }

    #[test]
    fn a_container_can_be_killed_by_either_probe() {
        for (container, is_probed) in [
            (json!({"name": "a", "livenessProbe": null}), false),
            (json!({"name": "a", "livenessProbe": {"exec": {}}}), true),
            (json!({"name": "a", "startupProbe": {"exec": {}}}), true),
        ] {
            assert_eq!(read(container.clone()).is_probed(), is_probed, "{container}");
        }
    }

    #[test]
    fn only_a_resize_policy_that_says_so_restarts_the_container() {
        let policy = |of: &str, restart: &str| json!({"resourceName": of, "restartPolicy": restart});
        let policies = [policy("cpu", "NotRequired"), policy("memory", "RestartContainer")];
        let container = read(json!({"name": "a", "resizePolicy": policies}));
        assert_eq!(container.resources(Amounts::default()).restarts_for, BTreeSet::from([Resource::Memory]));
    }
}
