//! Makes a Service that selects the first pod lead to the primary (`role.pinned: move`), and restores it when the policy no longer says so.

use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;

use super::roles;
use crate::driver::view::{Decision, View};
use crate::observed::Observed;
use crate::observed::around::{Repin, Service};

const NAME: &str = "role";

pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let observed = view.observed;
    // Pods of a template without the guardian's part get no role label.
    let policy = view.policy.filter(|policy| policy.moves_pinned_services() && observed.set.guarded);
    for service in observed.services.iter().filter(|service| service.selects && service.switch.is_none()) {
        match policy.filter(|_| is_for_primary(observed, service)) {
            Some(policy) => decision.upkeep.pins.extend(to_role(view, policy, service)),
            None => restore(observed, service, decision),
        }
    }
}

/// The pod that the owner of a Service has selected.
fn own_choice(service: &Service) -> Option<&str> {
    match (&service.moved_from, &service.role) {
        (Some(before), Some(_)) => Some(service.pod.as_ref().unwrap_or(before)),
        (None, Some(_)) => None,
        (_, None) => service.pod.as_deref(),
    }
}

/// Whether a Service selects the first pod because that is the primary, and not because it is meant for this very pod.
fn is_for_primary(observed: &Observed, service: &Service) -> bool {
    let first = observed.pod_name(observed.set.ordinals.start);
    let without_digits = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
    let is_sibling = |other: &Service| {
        own_choice(other).is_some_and(|pod| pod != first) && without_digits(&other.name) == without_digits(&service.name)
    };
    own_choice(service) == Some(&first)
        && service.name != observed.set.service
        && !service.name.contains(&first)
        && !observed.services.iter().any(is_sibling)
}

/// The first move waits until a pod has the role, so that the Service never leads nowhere while the first pod still serves.
fn to_role(view: &View<'_>, policy: &Policy, service: &Service) -> Option<Repin> {
    service.pod.as_ref()?;
    let labelled = roles::primary(view.observed, policy).and_then(|ordinal| view.observed.pods.get(&ordinal)?.role.clone());
    let remembered = || service.moved_from.as_ref().and(roles::holder(view)).map(|(role, _)| role.to_owned());
    Some(Repin { service: service.clone(), role: Some(labelled.or_else(remembered)?) })
}

/// While another pod is the primary, the original selector would end all writes. So the Service stays until that has changed.
fn restore(observed: &Observed, service: &Service, decision: &mut Decision) {
    let Some(first) = &service.moved_from else { return };
    let selected = service.role.as_ref().filter(|_| service.pod.is_none());
    match observed.pods.values().find(|pod| selected.is_some() && pod.role.as_ref() == selected && pod.name != *first) {
        None => decision.upkeep.pins.push(Repin { service: service.clone(), role: None }),
        Some(primary) => {
            let why = format!(
                "Service {} does not select {first} again yet, because the primary is {}. It is restored once {first} is the primary, or {} \
                 has restarted: `kubectl rollout restart -n {} statefulset {}`",
                service.name, primary.name, primary.name, observed.namespace, observed.set.name
            );
            decision.hold(NAME, WaitReason::NotSelected, why);
        }
    }
}

#[cfg(test)]
mod tests;
