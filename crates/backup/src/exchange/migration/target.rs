//! The StatefulSet to which the data moves, and what its copy needs.

use guardian_objects::{Mount, NamespaceLimits, Object, PodSpec, StatefulSet, names};
use guardian_policy::Policy;
use guardian_recognition::image_programs::add_busybox;
use guardian_recognition::{Arrangement, Recognised, recognise};
use serde_json::json;

use crate::exchange::pods::empty_directory;
use crate::exchange::resources::without_cpu_limit;

/// The StatefulSet with another image in the server's container, and in all others that have the same one, as a chart would render it.
#[must_use]
pub fn with_image(set: &StatefulSet, container: &str, image: &str) -> StatefulSet {
    let old_image = set.pod_spec().container(container).image();
    let mut changed = set.clone();
    if !old_image.is_empty() {
        changed.pod_spec_mut().or_create().edit_all_containers(|other| {
            if other.image() == old_image {
                other.image_mut().set(image);
            }
        });
    }
    changed
}

/// The name of the StatefulSet in a new release that takes the data of `old`. `None` means that the user has to name it.
#[must_use]
pub fn new_set<'r>(old: &StatefulSet, release: &[&'r Object]) -> Option<&'r str> {
    let database = recognise(old, &[]).ok().map(|found| found.database.title());
    let takes_it = |found: Recognised<'_>| Some(found.database.title()) == database && !found.has_only_replicas();
    let sets = release.iter().copied().filter_map(Object::as_kind::<StatefulSet>);
    let candidates: Vec<&str> = sets.filter(|set| recognise(set, release).is_ok_and(takes_it)).map(|set| set.name()).collect();
    match candidates.as_slice() {
        [only] => Some(only),
        several => several.iter().copied().find(|name| *name == old.name()),
    }
}

/// Refuses a database whose files belong to a cluster manager.
///
/// # Errors
/// With the reason.
pub fn require_unmanaged(set: &StatefulSet, around: &[&Object]) -> Result<(), String> {
    match recognise(set, around).map(|found| found.arrangement) {
        Ok(Arrangement::Manager(manager)) => Err(format!(
            "{manager} manages StatefulSet {}. It keeps its own record of the cluster, which a dump does not carry. Follow the upgrade \
             procedure of {manager}",
            set.name()
        )),
        _ => Ok(()),
    }
}

/// Prepares the objects of the planned copy for the tasks of `policy`, which run in this container.
///
/// A policy that creates the database has to guard the copy. With any other, the copy runs without the guardian, and only gets the
/// directory in which the tasks keep their files, and the programs of `inject.shell`.
#[must_use]
pub fn for_rehearsal(mut objects: Vec<Object>, policy: &Policy, container: &str, limits: &NamespaceLimits) -> Vec<Object> {
    let is_guarded = policy.prepares_data();
    objects.retain(|object| is_guarded || object.label(names::POLICY).is_none());
    for set in objects.iter_mut().filter_map(Object::as_kind_mut::<StatefulSet>) {
        set.merge(&json!({"metadata": {"annotations": {(names::POLICY): is_guarded.then_some(&policy.name)}}}));
        let Some(pod) = set.pod_spec_mut().get() else { continue };
        // The copy is as fast as the hidden server will be, so that the estimate of the pause holds.
        for server in pod.containers_mut().items().filter(|other| other.name() == container) {
            without_cpu_limit(server, limits);
        }
        if !is_guarded {
            equip_for_tasks(pod, policy, container);
        }
    }
    objects
}

fn equip_for_tasks(pod: &mut PodSpec, policy: &Policy, container: &str) {
    pod.volumes_mut().push(empty_directory(names::VOLUME));
    for server in pod.containers_mut().items().filter(|other| other.name() == container) {
        server.mounts_mut().push(Mount::from_json(json!({"name": names::VOLUME, "mountPath": names::MOUNT_PATH})));
    }
    if let Some(image) = &policy.inject.shell {
        add_busybox(pod, container, image);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(name: &str, image: &str) -> StatefulSet {
        let template = json!({"spec": {"containers": [{"name": "server", "image": image}]}});
        StatefulSet::from_json(
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": {"template": template}}),
        )
    }

    #[test]
    fn the_image_changes_wherever_the_pod_has_that_of_the_server() {
        let pod = |image: &str| {
            let containers = json!([{"name": "exporter", "image": "exporter:1"}, {"name": "db", "image": image}]);
            StatefulSet::from_json(
                json!({"spec": {"template": {"spec": {"initContainers": [{"name": "chown", "image": image}], "containers": containers}}}}),
            )
        };
        assert_eq!(with_image(&pod("postgres:15"), "db", "postgres:17"), pod("postgres:17"));
    }

    #[test]
    fn the_data_goes_to_the_only_set_of_the_same_database_or_to_the_one_with_the_same_name() {
        let (cache, main, other) = (set("db", "redis:7"), set("main", "postgres:17"), set("other", "postgres:17"));
        assert_eq!(new_set(&set("db", "postgres:15"), &[&cache, &main]), Some("main"));
        assert_eq!(new_set(&set("other", "postgres:15"), &[&main, &other]), Some("other"));
        assert_eq!(new_set(&set("db", "postgres:15"), &[&cache, &main, &other]), None);
    }

    #[test]
    fn the_data_does_not_go_to_a_set_of_replicas() {
        let release = include_str!("../../../engines/postgres-basic/tests/charts/primary-and-read-set.yaml");
        let release: Vec<Object> = serde_saphyr::from_multiple(release).unwrap();
        assert_eq!(new_set(&set("db-read", "postgres:13"), &Vec::from_iter(&release)), Some("db-primary"));
    }

    #[test]
    fn a_cluster_of_patroni_is_refused() {
        let mut managed = set("db", "postgres:15");
        assert_eq!(require_unmanaged(&managed, &[]), Ok(()));
        let variables = json!([{"name": "PATRONI_SCOPE", "value": "db"}]);
        managed.pod_spec_mut().or_create().edit_all_containers(|server| server.env_mut().set(&variables));
        assert!(require_unmanaged(&managed, &[]).unwrap_err().starts_with("Patroni manages StatefulSet db"));
    }
}
