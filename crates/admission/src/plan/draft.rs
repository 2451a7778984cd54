//! What each change of the plan is computed from, and what it adds to.

use crate::json::Lookup as _;
use crate::json::NULL;
use crate::limits::Named;
use serde_json::Value;
use serde_json::{Map, json};

use guardian_objects::names;
use guardian_policy::{Hook, Policy};

use super::super::allowance::Allowance;
use super::super::facts::{ClusterFacts, Settings};
use super::super::limits::Limits;
use super::super::record::{InjectionRecord, Scalar, ScalarPath, Scalars};
use super::super::template::{is_named, items};
use guardian_objects::StatefulSet;

/// What the changes are computed from.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    /// The user's part of the template.
    pub(crate) template: &'a Value,
    pub(crate) set: &'a StatefulSet,
    pub(crate) policy: &'a Policy,
    /// What the namespace demands of its pods, if that is known.
    pub(crate) limits: Option<&'a Limits>,
    /// The sidecar, as far as the template was written before.
    pub(crate) agent: Agent<'a>,
    /// The resources of `guardian-init` in a template that was written before.
    pub(crate) init_resources: Option<&'a Value>,
    /// Whether the template already has the PriorityClass of the built-in policies.
    pub(crate) has_default_priority: bool,
    /// Whether this change may give the data another version or folder.
    pub(crate) allowance: &'a Allowance,
    pub(crate) facts: &'a ClusterFacts,
    pub(crate) settings: &'a Settings,
}

/// What a template that was written before says about the sidecar.
#[derive(Clone, Copy)]
pub(crate) enum Agent<'a> {
    /// Nothing: it was not written, or for another policy.
    Unknown,
    /// The policy wants one, and it was left out.
    LeftOut,
    /// It was written, with these resources if it is still there.
    Written(Option<&'a Value>),
}

impl<'a> Agent<'a> {
    pub(crate) fn of(template: &'a Value, record: Option<&InjectionRecord>, policy: &Policy) -> Self {
        match record {
            Some(record) if record.parts.contains_key(names::AGENT) => {
                let sidecar = items(template, "initContainers").find(|container| is_named(container, names::AGENT));
                Self::Written(sidecar.and_then(|sidecar| sidecar.get("resources")))
            }
            Some(record) if record.policy == policy.name && record.revision == policy.revision => Self::LeftOut,
            _ => Self::Unknown,
        }
    }
}

/// The result of the changes so far.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) init_containers: Vec<InitContainer>,
    pub(super) scalars: Scalars,
    pub(super) warnings: Vec<String>,
    pub(super) changes: Vec<&'static str>,
}

impl Draft {
    pub(super) fn warn(&mut self, warning: String) {
        self.warnings.push(warning);
    }

    /// Writes a field that users may set too, and notes this change for the audit trail.
    pub(super) fn write(&mut self, path: ScalarPath, was: Value, wrote: Value, change: &'static str) {
        self.scalars.insert(path, Scalar { was, wrote });
        self.changes.push(change);
    }
}

impl<'a> Context<'a> {
    /// The user's value at this path of the template; `null` if there is none.
    pub(super) fn was(&self, path: &[&str]) -> Value {
        self.template.at(path).unwrap_or(NULL).clone()
    }

    /// The container in which `hook` runs. [`make`] has checked that it exists.
    pub(super) fn container(&self, hook: Option<&Hook>) -> &'a Value {
        let name = hook.and_then(|h| h.container.as_ref()).or(self.policy.container.as_ref());
        let mut containers = items(self.template, "containers");
        containers.find(|c| name.is_none_or(|name| is_named(c, name))).unwrap_or(NULL)
    }
}

/// One of the guardian's init containers.
pub(super) struct InitContainer {
    pub(super) name: &'static str,
    pub(super) container: Value,
    /// A digest that does not depend on the order in which the copied fields are written.
    pub(super) digest: u64,
}

/// The mount of the runner's directory.
pub(super) fn mount() -> Value {
    json!({"mountPath": names::MOUNT_PATH, "name": names::VOLUME})
}

/// Resources that are copied to init containers. A pod requests the maximum of its init containers and the rest, so this changes neither its cost nor
/// its QoS class. Devices and huge pages would be requested twice.
const RESOURCES: [&str; 3] = ["cpu", "ephemeral-storage", "memory"];

/// An init container's resources, copied from a container.
pub(super) fn resources(container: &Value) -> Value {
    with_resources(container, |_, _| None)
}

/// A container's limits and requests of [`RESOURCES`]. `other_amount` gets the kind and the name of each, and may replace its amount.
pub(super) fn with_resources(container: &Value, other_amount: impl Fn(&str, &str) -> Option<String>) -> Value {
    let of_kind = |kind: &str| {
        let of_resource = |name: &str| {
            let own = container.at(&["resources", kind, name])?;
            Some((name.to_owned(), other_amount(kind, name).map_or_else(|| own.clone(), Value::String)))
        };
        let amounts = Map::from_iter(RESOURCES.into_iter().filter_map(of_resource));
        (!amounts.is_empty()).then(|| (kind.to_owned(), Value::Object(amounts)))
    };
    Value::Object(["limits", "requests"].into_iter().filter_map(of_kind).collect())
}

/// The request or the limit of a container, in the resource's smallest unit.
pub(super) fn amount_of(container: &Value, kind: &str, resource: Named) -> Option<u64> {
    match container.at(&["resources", kind, resource.0])? {
        Value::String(text) => resource.parse(text),
        number => resource.parse(&number.to_string()),
    }
}
