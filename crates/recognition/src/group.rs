//! Which StatefulSets are one database: a primary and its replicas, servers and their Sentinels, or groups of nodes.

use guardian_objects::{Container, Object, Service, StatefulSet, named, ordinal, sends_to};

use super::containers;
use super::database::{self, Database, Unsupported};
use super::settings::Settings;

/// The names of all StatefulSets that are one database with this one, including its own, in order. It is empty if there are no others.
/// Two belong together if they run the same database, and one is configured with a host name of the other.
#[must_use]
pub fn group<'v>(set: &'v Object, objects: &[&'v Object]) -> Vec<&'v str> {
    let Some((database, _)) = server_of(set) else { return Vec::new() };
    let other_sets = objects.iter().copied().filter(|other| other.kind() == "StatefulSet" && other.name() != set.name());
    let alike = other_sets.filter(|other| server_of(other).is_some_and(|(own, _)| own == database));
    let with_settings = |set| {
        let (_, server) = server_of(set)?;
        Some((set, Settings::of(set, server, objects)))
    };
    let mut found = Vec::from_iter(with_settings(set));
    let mut rest: Vec<_> = alike.filter_map(with_settings).collect();
    let are_linked = |(one, of_one): &(&Object, Settings), (other, of_other): &(&Object, Settings)| {
        names_set(of_one, one, other, objects) || names_set(of_other, other, one, objects)
    };
    while let Some(next) = rest.iter().position(|other| found.iter().any(|one| are_linked(one, other))) {
        found.push(rest.swap_remove(next));
    }
    if found.len() <= 1 {
        return Vec::new();
    }
    let mut names: Vec<&str> = found.iter().map(|(set, _)| set.name()).collect();
    names.sort_unstable();
    names
}

/// The database and the container of its server. A Sentinel counts as one of Redis.
fn server_of(set: &Object) -> Option<(Database, &Container)> {
    let beside = || containers(set).iter().find_map(|container| Some((Unsupported::of(container)?.speaks?, container)));
    database::server(containers(set)).or_else(beside)
}

/// Whether the settings of the workload `own` have a host name that leads to the pods of `set`, and not to its own.
pub(super) fn names_set(settings: &Settings, own: &Object, set: &Object, objects: &[&Object]) -> bool {
    let own = own.as_workload();
    let set = set.as_workload();
    let leads_to = |service: &Service, workload: &StatefulSet| {
        workload.service_name() == service.name() || sends_to(&service.selector(), &workload.pod_labels())
    };
    let services = || objects.iter().filter_map(|object| object.as_kind::<Service>());
    let is_service = |word: &str| match named(services(), word) {
        Some(service) => leads_to(service, set) && !leads_to(service, own),
        None => word == set.name() || word == set.service_name() && word != own.service_name(),
    };
    // A plain word such as `redis` is also the name of an image, a user or a file.
    let is_host = |host: &str| {
        let first = host.split('.').next().unwrap_or_default();
        let is_plain = !first.contains('-') && !host.contains(".svc");
        ordinal(set.name(), first).is_some() || !is_plain && is_service(first)
    };
    let mut hosts = settings.variables().iter().filter(|(name, _)| name.to_ascii_uppercase().contains("HOST"));
    settings.words().any(is_host) || hosts.any(|(_, host)| !host.is_empty() && is_service(host))
}
