//! The Services that a policy calls by name, beside the one of its StatefulSet.

use crate::kubernetes::{self, text, texts};
use crate::names;
use crate::recognition::Arrangement;
use serde_json::Value;

use super::Objects;

/// A Service of the example, and the one with the same purpose here.
pub(super) struct Service<'v> {
    pub(super) theirs: &'v str,
    pub(super) ours: String,
    /// What it has to be like if it is not among the objects.
    pub(super) missing: Option<String>,
}

/// All of them. `engine` begins the names of the example, and `port` tells which port is used here in place of one of the example.
pub(super) fn of<'v>(example: &Objects<'v>, objects: &Objects<'_>, engine: &str, port: impl Fn(u64) -> u64) -> Vec<Service<'v>> {
    // Hooks know the Service of their StatefulSet by its variable.
    let own = text(example.set, "/spec/serviceName");
    let others = example.services().filter(|service| kubernetes::name(service) != own);
    let same = |service: &'v Value| {
        let theirs = kubernetes::name(service);
        let role = service.pointer("/spec/selector").and_then(|selector| selector.get(names::ROLE));
        // Clients use the first one.
        let port = port(service.pointer("/spec/ports/0/port").and_then(Value::as_u64).unwrap_or_default());
        if let Some(there) = objects.services().find(|service| is_for(service, objects, role, port)) {
            return Service { theirs, ours: kubernetes::name(there).to_owned(), missing: None };
        }
        // Two databases of a namespace must not share one: each would take the other for itself.
        let ours = format!("{}{}", kubernetes::name(objects.set), theirs.strip_prefix(engine).unwrap_or(theirs));
        let mut selector = objects.set.pointer("/spec/selector/matchLabels").cloned().unwrap_or_default();
        if let (Some(role), Some(labels)) = (role, selector.as_object_mut()) {
            labels.insert(names::ROLE.to_owned(), role.clone());
        }
        Service { theirs, ours, missing: Some(format!("the port {port} and the selector {selector}")) }
    };
    others.map(same).collect()
}

/// Whether a Service leads clients to this port of the pods with this role, or of all pods, and to no other StatefulSet.
fn is_for(service: &Value, objects: &Objects<'_>, role: Option<&Value>, port: u64) -> bool {
    let Some(selector) = service.pointer("/spec/selector").and_then(Value::as_object) else { return false };
    let others: Vec<(&String, &Value)> = selector.iter().filter(|(key, _)| *key != names::ROLE).collect();
    let selects = |set: &Value| {
        let labels = set.pointer("/spec/template/metadata/labels");
        others.iter().all(|(key, value)| labels.and_then(|labels| labels.get(*key)) == Some(*value))
    };
    let mut ports = service.pointer("/spec/ports").and_then(Value::as_array).into_iter().flatten();
    text(service, "/spec/clusterIP") != "None"
        && selector.get(names::ROLE) == role
        && ports.any(|own| own.get("port").and_then(Value::as_u64) == Some(port))
        // Without any other label, it would lead to every database of the namespace.
        && !others.is_empty()
        && selects(objects.set)
        && !objects.other_sets().any(selects)
}

/// The Service of the Sentinels, if they run outside of the pods. It has their port, and leads to a StatefulSet of the same database if there
/// are several. One with a cluster IP is preferred, because it leads only to ready pods.
pub(super) fn of_sentinel<'v>(objects: &Objects<'v>) -> Option<&'v str> {
    let has_port =
        |service: &&Value| kubernetes::list(service, "/spec/ports").iter().any(|port| port.get("port") == Some(&26379.into()));
    let (mut services, group): (Vec<&Value>, _) = (objects.services().filter(has_port).collect(), objects.group());
    if services.len() > 1 {
        let pods = || {
            objects
                .other_sets()
                .filter(|set| group.contains(&kubernetes::name(set)))
                .map(|set| texts(set, "/spec/template/metadata/labels"))
        };
        services.retain(|service| pods().any(|pods| kubernetes::sends_to(&texts(service, "/spec/selector"), &pods)));
    }
    let is_elsewhere = objects.recognised().ok()?.arrangement == Arrangement::Sentinel { is_in_pod: false };
    let best = services.into_iter().min_by_key(|service| text(service, "/spec/clusterIP") == "None");
    best.filter(|_| is_elsewhere).map(kubernetes::name)
}
