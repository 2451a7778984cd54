//! Which StatefulSets are one database: a primary and its replicas, servers and their Sentinels, or groups of nodes.

use serde_json::Value;

use super::containers;
use super::database::{self, Database, Unsupported};
use super::settings::Settings;
use crate::kubernetes::{self, name, sends_to, text, texts};

/// The names of all StatefulSets that are one database with this one, including its own, in order. It is empty if there are no others.
/// Two belong together if they run the same database, and one is configured with a host name of the other.
#[must_use]
pub fn group<'v>(set: &'v Value, objects: &[&'v Value]) -> Vec<&'v str> {
    let Some((database, _)) = server_of(set) else { return Vec::new() };
    let is_candidate = |other: &&Value| text(other, "/kind") == "StatefulSet" && name(other) != name(set);
    let alike =
        objects.iter().copied().filter(is_candidate).filter(|other| server_of(other).is_some_and(|(own, _)| own == database));
    let member = |set| Some((set, Settings::of(set, server_of(set)?.1, objects)));
    let (mut found, mut rest): (Vec<_>, Vec<_>) = (member(set).into_iter().collect(), alike.filter_map(member).collect());
    let are_linked = |(one, of_one): &(&Value, Settings), (other, of_other): &(&Value, Settings)| {
        names_set(of_one, one, other, objects) || names_set(of_other, other, one, objects)
    };
    while let Some(next) = rest.iter().position(|other| found.iter().any(|one| are_linked(one, other))) {
        found.push(rest.swap_remove(next));
    }
    let mut names: Vec<&str> = found.iter().map(|(set, _)| name(set)).filter(|_| found.len() > 1).collect();
    names.sort_unstable();
    names
}

/// The database and the container of its server. A Sentinel counts as one of Redis.
fn server_of(set: &Value) -> Option<(Database, &Value)> {
    let beside = || containers(set).iter().find_map(|container| Some((Unsupported::of(container)?.speaks?, container)));
    database::server(containers(set)).or_else(beside)
}

/// Whether the settings of the workload `own` have a host name that leads to the pods of `set`, and not to its own.
pub(super) fn names_set(settings: &Settings, own: &Value, set: &Value, objects: &[&Value]) -> bool {
    let leads_to = |service: &Value, workload| {
        text(workload, "/spec/serviceName") == name(service)
            || sends_to(&texts(service, "/spec/selector"), &texts(workload, "/spec/template/metadata/labels"))
    };
    let services = || objects.iter().filter(|object| text(object, "/kind") == "Service");
    let governing = Some(text(set, "/spec/serviceName")).filter(|service| *service != text(own, "/spec/serviceName"));
    let is_service = |word: &str| {
        services().find(|service| name(service) == word).map_or_else(
            || word == name(set) || Some(word) == governing,
            |service| leads_to(service, set) && !leads_to(service, own),
        )
    };
    // A plain word such as `redis` is also the name of an image, a user or a file.
    let is_host = |host: &str| {
        let first = host.split('.').next().unwrap_or_default();
        let is_plain = !first.contains('-') && !host.contains(".svc");
        kubernetes::ordinal(name(set), first).is_some() || !is_plain && is_service(first)
    };
    let mut words = settings.lines().flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && !"-._".contains(c)));
    let mut hosts = settings.variables().iter().filter(|(name, _)| name.to_ascii_uppercase().contains("HOST"));
    words.any(is_host) || hosts.any(|(_, host)| !host.is_empty() && is_service(host))
}
