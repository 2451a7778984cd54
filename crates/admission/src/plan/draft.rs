//! What each change of the plan is computed from, and what it adds to.

use std::borrow::Cow;

use guardian_objects::names;
use guardian_policy::{Hook, Policy};

use super::super::allowance::Allowance;
use super::super::facts::{ClusterFacts, Settings};
use super::super::limits::Limits;
use super::super::record::{InjectionRecord, Scalar, ScalarPath, Scalars};
use super::super::stateful_set::StatefulSet;
use super::super::template::{is_named, items};
use super::super::tree::{Tree, View};

/// What the changes are computed from.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    /// The user's part of the template.
    pub(crate) template: View<'a>,
    pub(crate) set: StatefulSet<'a>,
    pub(crate) policy: &'a Policy,
    /// What the namespace demands of its pods, if that is known.
    pub(crate) limits: Option<&'a Limits>,
    /// The sidecar, as far as the template was written before.
    pub(crate) agent: Agent<'a>,
    /// The resources of `guardian-init` in a template that was written before.
    pub(crate) init_resources: Option<View<'a>>,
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
    Written(Option<View<'a>>),
}

impl<'a> Agent<'a> {
    pub(crate) fn of(template: View<'a>, record: Option<&InjectionRecord<'_>>, policy: &Policy) -> Self {
        match record {
            Some(record) if record.parts.contains_key(names::AGENT) => {
                let sidecar = items(template, "initContainers").find(|container| is_named(*container, names::AGENT));
                Self::Written(sidecar.and_then(|sidecar| sidecar.get("resources")))
            }
            Some(record) if record.policy == policy.name && record.revision == policy.revision => Self::LeftOut,
            _ => Self::Unknown,
        }
    }
}

/// The result of the changes so far.
#[derive(Default)]
pub(super) struct Draft<'a> {
    pub(super) init_containers: Vec<InitContainer>,
    pub(super) scalars: Scalars<'a>,
    pub(super) warnings: Vec<String>,
    pub(super) changes: Vec<&'static str>,
}

impl<'a> Draft<'a> {
    pub(super) fn warn(&mut self, warning: String) {
        self.warnings.push(warning);
    }

    /// Writes a field that users may set too, and notes this change for the audit trail.
    pub(super) fn write(&mut self, path: ScalarPath, was: Tree<'a>, wrote: Tree<'a>, change: &'static str) {
        self.scalars.insert(path, Scalar { was, wrote });
        self.changes.push(change);
    }
}

impl<'a> Context<'a> {
    /// The user's value at this path of the template; `null` if there is none.
    pub(super) fn was(&self, path: &[&str]) -> Tree<'a> {
        self.template.at(path).unwrap_or(View::NULL).to_tree()
    }

    /// The container in which `hook` runs. [`make`] has checked that it exists.
    pub(super) fn container(&self, hook: Option<&Hook>) -> View<'a> {
        let name = hook.and_then(|h| h.container.as_ref()).or(self.policy.container.as_ref());
        let mut containers = items(self.template, "containers");
        containers.find(|c| name.is_none_or(|name| is_named(*c, name))).unwrap_or(View::NULL)
    }
}

/// One of the guardian's init containers.
pub(super) struct InitContainer {
    pub(super) name: &'static str,
    /// The whole container as JSON.
    pub(super) json: String,
    /// A digest that does not depend on the order in which the copied fields are written.
    pub(super) digest: u64,
}

/// The mount of the runner's directory.
pub(super) const MOUNT: &str = r#"{"mountPath":"/guardian","name":"guardian"}"#;

/// Resources that are copied to init containers. A pod requests the maximum of its init containers and the rest, so this changes neither its cost nor
/// its QoS class. Devices and huge pages would be requested twice.
const RESOURCES: [&str; 3] = ["cpu", "ephemeral-storage", "memory"];

/// An init container's resources, copied from a container, as JSON.
pub(super) fn resources(container: View<'_>) -> String {
    with_resources(container, |_, _, amount| Cow::Borrowed(amount))
}

/// A container's limits and requests of [`RESOURCES`] as JSON, with the amounts that `amount` returns for the kind, name and own amount.
pub(super) fn with_resources<'a>(container: View<'a>, amount: impl Fn(&str, &str, &'a str) -> Cow<'a, str>) -> String {
    let mut json = String::with_capacity(128);
    json.push('{');
    for kind in ["limits", "requests"] {
        let Some(own) = container.get("resources").and_then(View::as_json).and_then(|own| own.get(kind)) else { continue };
        let has = |name: &'static str| Some((name, own.get(name)?.text()));
        for (at, (name, own)) in RESOURCES.into_iter().filter_map(has).enumerate() {
            match at {
                0 => json.extend([if json.len() > 1 { "},\"" } else { "\"" }, kind, "\":{"]),
                _ => json.push(','),
            }
            json.extend(["\"", name, "\":", &amount(kind, name, own)]);
        }
    }
    json.push_str(if json.len() > 1 { "}}" } else { "}" });
    json
}
