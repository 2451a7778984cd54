//! The CPU, memory and priority of an exchange's pods. They have to fit into the room that the stopped database has freed.

use guardian_objects::{Amounts, Container, NamespaceLimits};
use serde_json::{Value, json};

use super::volumes::Server;

/// The most that a container gets that only deletes files beside the running database.
const SMALL: [(&str, u64); 2] = [("cpu", 100), ("memory", 64 << 20)];

/// What the pods of an exchange may ask for in the place of one pod of the database.
#[derive(Clone, Copy, Debug)]
pub struct Allowance<'a> {
    /// The quotas and LimitRanges of the namespace.
    pub limits: &'a NamespaceLimits,
    /// The server whose pod has stopped.
    pub stopped: Server<'a>,
    /// The PriorityClass of the database's pods, which the guardian may have added.
    pub priority_class: Option<&'a str>,
}

/// Lets a container use idle processors, unless the namespace demands a limit. It keeps its request.
pub(super) fn without_cpu_limit(container: &mut Container, limits: &NamespaceLimits) {
    let own = limits.of_container(container);
    if !limits.demands_cpu_limit() && own.0.contains_key("limits.cpu") {
        let request = Amounts::written("cpu", own.get("requests.cpu"));
        container.merge(&json!({"resources": {"requests": {"cpu": request}, "limits": {"cpu": null}}}));
    }
}

impl Allowance<'_> {
    /// Lets a container request no more than the stopped pod did, and takes its CPU limit away if that is allowed.
    pub(super) fn fit(&self, container: &mut Container) {
        if self.limits.allows_lower_requests() {
            let freed = self.limits.of_pod(self.stopped.set.pod_spec());
            let own = self.limits.of_container(container);
            let too_large = ["requests.cpu", "requests.memory"].into_iter().filter(|name| own.get(name) > freed.get(name));
            let lowered = Amounts(too_large.map(|name| (name.to_owned(), freed.get(name))).collect());
            container.merge(&json!({"resources": self.limits.at_least_minimum(lowered).as_resources()}));
        }
        without_cpu_limit(container, self.limits);
    }

    /// The resources of each of several containers that share those of the stopped server.
    pub(super) fn share(&self, containers: u64) -> Value {
        let mut amounts = self.limits.of_container(self.stopped.container());
        amounts.0.values_mut().for_each(|amount| *amount /= containers);
        self.limits.at_least_minimum(amounts).as_resources()
    }

    /// The resources of a container beside the running server. It requests nothing if it may, so it fits on a full node.
    pub(super) fn small(&self) -> Value {
        let mut amounts = self.limits.of_container(self.stopped.container());
        for (resource, most) in SMALL {
            let limit = amounts.0.get(&format!("limits.{resource}")).map_or(most, |own| most.min(*own));
            let request = if self.limits.allows_lower_requests() { 0 } else { limit };
            amounts.0.extend([(format!("limits.{resource}"), limit), (format!("requests.{resource}"), request)]);
        }
        self.limits.at_least_minimum(amounts).as_resources()
    }
}
