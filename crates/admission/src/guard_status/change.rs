//! Describes a patch: what changes, from what to what, and because of which key of the policy.

use guardian_objects::names;
use guardian_policy::Policy;
use json_patch::PatchOperation;
use serde::Serialize;
use serde_json::Value;

use super::GuardStatusError;
use crate::Patch;

/// A field that changes.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// Its path, with the items of lists by their names: `spec.template.spec.containers[redis].lifecycle.preStop`.
    pub path: String,
    /// The previous value; `null` if there was none.
    pub before: Value,
    /// The new value; `null` if there is none.
    pub after: Value,
    /// The key of the policy that wants it; `None` if every guarded StatefulSet has it.
    pub key: Option<&'static str>,
    /// Why.
    pub reason: String,
}

impl Change {
    /// Whether it concerns only the record of what was written.
    pub(super) fn is_of_the_record(&self) -> bool {
        self.path.ends_with(names::INJECTED)
    }

    /// Whether it comes from another version of the guardian, whatever the policy says: the image of the runner, or the record.
    pub(super) fn is_of_the_guardian(&self) -> bool {
        let without_image = |container: &Value| {
            let fields = container.as_object().into_iter().flatten();
            fields
                .filter(|(name, _)| !name.starts_with("image"))
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect::<Vec<_>>()
        };
        let is_init = self.path.ends_with(&format!("initContainers[{}]", names::INIT));
        self.is_of_the_record() || is_init && without_image(&self.before) == without_image(&self.after)
    }
}

/// Whether the guardian's part was written for another template: an init container has an image or variables that its application no longer has, or a container
/// lacks the mount that all have.
pub(super) fn are_for_another_template(changes: &[Change]) -> bool {
    let differs = |change: &Change, field: &str| change.before.get(field) != change.after.get(field);
    changes.iter().any(|change| {
        let is_hook = change.path.ends_with(&format!("initContainers[{}]", names::INIT_HOOK));
        let is_copied = is_hook && change.before.is_object() && (differs(change, "image") || differs(change, "env"));
        is_copied || change.before.is_null() && change.path.ends_with(&format!("volumeMounts[{}]", names::VOLUME))
    })
}

/// The changes that `patch` makes to `object`, in order. Parents that are created for a member are reported with the member.
#[expect(clippy::disallowed_methods, reason = "the webhook's patch names its fields by pointers")]
pub(super) fn changes(object: &Value, patch: &Patch, policy: Option<&Policy>) -> Result<Vec<Change>, GuardStatusError> {
    let mut object = object.clone();
    let mut changes = Vec::new();
    for operation in patch.0.clone() {
        let path = operation.path().as_str();
        let before = object.pointer(path).cloned().unwrap_or_default();
        let (before, after) = match &operation {
            // What is in a list at this index moves, and a member that exists is changed with `replace`.
            PatchOperation::Add(add) => (Value::Null, add.value.clone()),
            PatchOperation::Replace(replace) => (before, replace.value.clone()),
            _ => (before, Value::Null),
        };
        let parent = matches!(&after, Value::Object(members) if members.is_empty()) && before.is_null();
        if !parent {
            changes.extend(told(&object, path, before, after, policy));
        }
        json_patch::patch(&mut object, &[operation])?;
    }
    Ok(changes)
}

/// A list that is added with its items is reported item by item.
fn told(object: &Value, pointer: &str, before: Value, after: Value, policy: Option<&Policy>) -> Vec<Change> {
    let path = named(object, pointer, &after, &before);
    let one = |path: String, before: Value, after: Value| {
        let (key, reason) = because(&path, after.is_null(), policy);
        Change { path, before, after, key, reason }
    };
    match (&before, &after) {
        (Value::Null, Value::Array(items)) if !items.is_empty() && items.iter().all(|item| item.get("name").is_some()) => {
            items.iter().map(|item| one(format!("{path}[{}]", name_of(item)), Value::Null, item.clone())).collect()
        }
        _ => vec![one(path, before, after)],
    }
}

/// The name of an item of any list that a patch changes.
fn name_of(item: &Value) -> &str {
    item.get("name").and_then(Value::as_str).unwrap_or_default()
}

/// A readable path: items of lists are given by their names, if they have one.
fn named(object: &Value, pointer: &str, after: &Value, before: &Value) -> String {
    let mut path = String::new();
    let mut at = Some(object);
    let mut steps = pointer.split('/').skip(1).peekable();
    while let Some(step) = steps.next() {
        let key = step.replace("~1", "/").replace("~0", "~");
        let last = steps.peek().is_none();
        if at.is_some_and(Value::is_array) {
            let item = at.and_then(|list| list.get(key.parse::<usize>().ok()?));
            let shown = if !last {
                item
            } else if after.is_null() {
                Some(before)
            } else {
                Some(after)
            };
            let name = shown.map(name_of).filter(|name| !name.is_empty()).unwrap_or(&key).to_owned();
            path.push_str(&format!("[{name}]"));
            at = item;
        } else {
            if !path.is_empty() {
                path.push('.');
            }
            path.push_str(&key);
            at = at.and_then(|object| object.get(&key));
        }
    }
    path
}

/// The key of the policy that wants a change, and the reason.
fn because(path: &str, gone: bool, policy: Option<&Policy>) -> (Option<&'static str>, String) {
    let has = |part: &str| path.contains(part);
    let ends = |part: &str| path.ends_with(part);
    if path == "spec.template" {
        return (None, "the guardian's part was missing or changed, and the rest is unchanged: the part is restored".to_owned());
    }
    if gone && policy.is_none() {
        return (None, "no policy guards the StatefulSet any more".to_owned());
    }
    let (key, reason) = if has(&format!("initContainers[{}]", names::INIT_HOOK)) {
        (Some("hooks.init"), "runs the hook before every start of the pod, with the application's image and volumes".to_owned())
    } else if has(&format!("initContainers[{}]", names::AGENT)) {
        (
            Some("collect"),
            "reads role and metrics next to the application, and serves them to the controller and Prometheus".to_owned(),
        )
    } else if has(&format!("initContainers[{}]", names::INIT_SHELL)) {
        (Some("inject.shell"), "copies a shell into the pod, with which the policy's scripts run".to_owned())
    } else if has(&format!("initContainers[{}]", names::INIT)) {
        (None, "installs the runner, and the hooks that the pod runs by itself".to_owned())
    } else if ends(&format!("volumes[{}]", names::VOLUME)) {
        (None, "holds the runner and the outcomes of hooks".to_owned())
    } else if has(&format!("volumeMounts[{}]", names::VOLUME)) {
        (None, "hooks can run in any container".to_owned())
    } else if has("lifecycle") {
        (Some("hooks.preStop"), "runs the hook before every stop, then your own handler if the policy chains it".to_owned())
    } else if ends("terminationGracePeriodSeconds") {
        (Some("hooks.preStop.timeout"), grace(policy))
    } else if ends("priorityClassName") {
        (Some("protect.priorityClassName"), "the pods are evicted after those with a lower priority".to_owned())
    } else if has("topologySpreadConstraints") {
        (Some("protect.spread"), "spreads the pods where possible".to_owned())
    } else if has("startupProbe") {
        (Some("readyAfter"), "ready only once the hook has run".to_owned())
    } else if ends(names::GUARDED) {
        (None, "the controller watches pods with this label".to_owned())
    } else if ends(names::SERVING) {
        (Some("traffic"), "the Services in `traffic` send only to pods with the value `true`".to_owned())
    } else if has("safe-to-evict-local-volumes") {
        (
            None,
            "lets the Cluster Autoscaler remove the node although the pod has a local volume, the one for the runner".to_owned(),
        )
    } else if ends(names::INJECTED) {
        (None, "records what was written and what was there before, which pins the template".to_owned())
    } else {
        (None, "part of every guarded template".to_owned())
    };
    (key, if gone { format!("no longer needed: {reason}") } else { reason })
}

fn grace(policy: Option<&Policy>) -> String {
    let hooks = policy.map(|policy| &policy.hooks);
    let timeout = hooks.and_then(|hooks| Some((hooks.stop_wait() + hooks.pre_stop.as_ref()?.timeout).as_millis().div_ceil(1000)));
    let timeout = timeout.unwrap_or_default();
    let stop = guardian_policy::STOP_TIME.as_secs();
    format!("includes preStop: {timeout} s for the hook, your own handler's time, and {stop} s for the application itself")
}
