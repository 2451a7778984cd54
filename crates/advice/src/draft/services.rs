//! The Services that a policy calls by name, beside the one of its StatefulSet.

use guardian_objects::{Service, ServicePort, StatefulSet, names, sends_to};
use guardian_recognition::Arrangement;
use serde_json::Value;

use super::Objects;

const SENTINEL_PORT: u64 = 26379;

/// A Service of the example, and the one with the same purpose here.
pub(super) struct CalledService<'v> {
    pub(super) theirs: &'v str,
    pub(super) ours: String,
    /// What it has to be like if it is not among the objects.
    pub(super) missing: Option<String>,
}

/// All of them. `engine` begins the names of the example, and `port` tells which port is used here in place of one of the example.
pub(super) fn of<'v>(
    example: &Objects<'v>,
    objects: &Objects<'_>,
    engine: &str,
    port: impl Fn(u64) -> u64,
) -> Vec<CalledService<'v>> {
    // Hooks know the Service of their StatefulSet by its variable.
    let own = example.set.service_name();
    let others = example.services().filter(|service| service.name() != own);
    let same = |service: &'v Service| {
        let theirs = service.name();
        let role = service.selector_as_written().and_then(|selector| selector.get(names::ROLE));
        // Clients use the first one.
        let port = port(service.ports().first().and_then(ServicePort::number).unwrap_or_default());
        if let Some(there) = objects.services().find(|service| is_for(service, objects, role, port)) {
            return CalledService { theirs, ours: there.name().to_owned(), missing: None };
        }
        // Two databases of a namespace must not share one: each would take the other for itself.
        let ours = format!("{}{}", objects.set.name(), theirs.strip_prefix(engine).unwrap_or(theirs));
        let mut selector = objects.set.selector().match_labels_as_written().cloned().unwrap_or_default();
        if let (Some(role), Some(labels)) = (role, selector.as_object_mut()) {
            labels.insert(names::ROLE.to_owned(), role.clone());
        }
        CalledService { theirs, ours, missing: Some(format!("the port {port} and the selector {selector}")) }
    };
    others.map(same).collect()
}

/// Whether a Service leads clients to this port of the pods with this role, or of all pods, and to no other StatefulSet.
fn is_for(service: &Service, objects: &Objects<'_>, role: Option<&Value>, port: u64) -> bool {
    let Some(selector) = service.selector_as_written().and_then(Value::as_object) else { return false };
    let others: Vec<(&String, &Value)> = selector.iter().filter(|(key, _)| *key != names::ROLE).collect();
    let selects = |set: &StatefulSet| {
        let labels = set.template().labels_as_written();
        others.iter().all(|(key, value)| labels.and_then(|labels| labels.get(*key)) == Some(*value))
    };
    !service.is_headless()
        && selector.get(names::ROLE) == role
        && has_port(service, port)
        // Without any other label, it would lead to every database of the namespace.
        && !others.is_empty()
        && selects(objects.set)
        && !objects.other_sets().any(selects)
}

/// The Service of the Sentinels, if they run outside of the pods. It has their port, and leads to a StatefulSet of the same database if there
/// are several. One with a cluster IP is preferred, because it leads only to ready pods.
pub(super) fn of_sentinel<'v>(objects: &Objects<'v>) -> Option<&'v str> {
    if objects.recognised().ok()?.arrangement != (Arrangement::Sentinel { is_in_pod: false }) {
        return None;
    }
    let mut services: Vec<&Service> = objects.services().filter(|service| has_port(service, SENTINEL_PORT)).collect();
    if services.len() > 1 {
        let group = objects.group();
        let members: Vec<&StatefulSet> = objects.other_sets().filter(|set| group.contains(&set.name())).collect();
        services.retain(|service| members.iter().any(|set| sends_to(&service.selector(), &set.pod_labels())));
    }
    let best = services.into_iter().min_by_key(|service| service.is_headless())?;
    Some(best.name())
}

fn has_port(service: &Service, number: u64) -> bool {
    service.ports().iter().any(|port| port.number() == Some(number))
}
