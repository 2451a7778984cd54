//! Keeps the guardian's labels in the selectors of Services: `serving`, and the role that has replaced a pod's name. A Helm upgrade, a server-side apply or
//! `kubectl replace` writes the selector without them. Until the controller restored them, the Service would send traffic to pods that were taken out of
//! it, or to a replica.

use crate::editor;
use crate::json::Lookup as _;
use guardian_objects::Object;
use guardian_objects::{ManagedFields, Service};
use json_patch::Patch;
use std::collections::BTreeMap;

use guardian_objects::names;
use guardian_objects::pinned::{Pin, Selector};
use guardian_objects::switching::{Switch, usual_selector};
use guardian_policy::{Labels as _, Traffic};
use serde_json::json;

use super::facts::ClusterFacts;
use super::managers::keeps_managers;
use super::review::Review;
use super::verdict::{Question, Reason, Verdict};

/// Whether a Service was last written by a server-side apply: of a manifest, which never had the label.
fn is_applied(service: &Object) -> bool {
    let last = service.managed_fields().iter().filter_map(ManagedFields::time).max();
    service.managed_fields().iter().any(|managed| managed.operation() == "Apply" && managed.time() == last)
}

/// The selector; empty if the Service selects no pods.
fn selector_of(service: &Object) -> Selector {
    let is_external = service.as_json().at(&["spec", "type"]).is_some_and(|kind| kind == "ExternalName");
    if is_external { Selector::new() } else { Service::from_json_ref(service.as_json()).selector() }
}

/// An update of a Service that chooses the same pods as before, apart from what the guardian has changed.
struct Rewrite<'r> {
    service: &'r Object,
    /// Whether it drops the label `serving`.
    drops_serving: bool,
    /// The pod that it selects again, and the role that had taken its place.
    pins: Option<(Pin, String)>,
}

impl<'r> Rewrite<'r> {
    /// `None` if the rest of the selector changes: the new pods may lack the labels, and the controller, which knows them, adds what they have.
    fn of(old: &Object, service: &'r Object) -> Option<Self> {
        let switch = old.annotations_as_written().value_of(names::SWITCHING).and_then(|annotation| Switch::parse(&annotation));
        let (mut before, mut after) = (usual_selector(switch.as_ref(), selector_of(old)), selector_of(service));
        let (had_serving, has_serving) = (before.remove(names::SERVING).is_some(), after.remove(names::SERVING).is_some());
        let moved = old.annotations_as_written().value_of(names::PINNED).and_then(|annotation| Pin::parse(&annotation));
        let pins = moved.filter(|pin| Pin::of(&after).as_ref() == Some(pin)).zip(before.get(names::ROLE).cloned());
        if let Some((pin, role)) = &pins {
            after.retain(|key, _| pin.keys().all(|pinned| pinned != key));
            after.entry(names::ROLE.to_owned()).or_insert_with(|| role.clone());
        }
        (!after.is_empty() && after == before).then_some(Self { service, drops_serving: had_serving && !has_serving, pins })
    }

    fn keep_role(&self, pin: &Pin, role: &str, patch: &mut Patch) {
        patch.0.extend(pin.keys().map(|key| editor::remove(&["spec", "selector", key])));
        patch.0.push(editor::add(&["spec", "selector", names::ROLE], json!(role)));
        match self.service.annotations_as_written() {
            Some(_) => {
                patch.0.push(editor::add(&["metadata", "annotations", names::PINNED], json!(pin.annotation())));
            }
            None => {
                patch.0.push(editor::add(&["metadata", "annotations"], json!({(names::PINNED): pin.annotation()})));
            }
        }
    }
}

/// Restores the labels that the stored Service has and the new one lacks, if a policy asks for them.
pub(super) fn judge(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let (Ok(Some(old)), Ok(Some(new))) = (review.old_object(), review.object()) else {
        return Verdict::untouched(Reason::Unreadable);
    };
    // Only the controller removes the labels.
    if names::is_controller(&review.user) {
        return if old.managed_fields().is_empty() { Verdict::untouched(Reason::NotOurs) } else { keeps_managers(review) };
    }
    let is_given_back = new.annotations_as_written().value_of(names::UNGUARDED).is_some();
    let rewrite = Rewrite::of(old, new).filter(|it| !is_given_back && (it.drops_serving || it.pins.is_some()));
    let Some(rewrite) = rewrite else { return Verdict::untouched(Reason::NotOurs) };
    let (namespace, name) = (review.namespace.as_ref(), review.name.as_ref());
    let policies = || facts.policies.get(namespace).into_iter().flat_map(BTreeMap::values);
    let names_it = |traffic: &Traffic| traffic.services.iter().any(|service| service == name);
    let sheds = policies().find(|policy| rewrite.drops_serving && policy.traffic.as_ref().is_some_and(names_it));
    let moves = rewrite.pins.as_ref().zip(policies().find(|policy| policy.moves_pinned_services()));
    let Some(policy) = sheds.or(moves.map(|(_, policy)| policy)) else { return Verdict::untouched(Reason::NoPolicy) };
    if facts.is_held(namespace) {
        let label = if sheds.is_some() { names::SERVING } else { names::ROLE };
        return Verdict::untouched(Reason::Held).warn(format!("on hold; otherwise the selector would keep {label}"));
    }
    let (mut patch, mut changes, mut warnings) = (Patch::default(), Vec::new(), Vec::new());
    if let Some(policy) = sheds {
        patch.0.push(editor::add(&["spec", "selector", names::SERVING], json!("true")));
        changes.push("serving");
        warnings.push(format!(
            "the selector keeps {}, because policy {} names this Service in `traffic`: to remove it, remove the Service there",
            names::SERVING,
            policy.name
        ));
    }
    if let Some(((pin, role), policy)) = moves {
        rewrite.keep_role(pin, role, &mut patch);
        changes.push("role");
        warnings.push(format!(
            "the selector keeps the role {role} in place of the first pod, because policy {} has `role.pinned: move`",
            policy.name
        ));
    }
    Verdict {
        policy: Some(policy.version()),
        question: (!facts.namespaces.contains_key(namespace)).then_some(Question::Namespace),
        warnings: if is_applied(new) { Vec::new() } else { warnings },
        ..Verdict::patched(Reason::Restored, patch, changes)
    }
}
