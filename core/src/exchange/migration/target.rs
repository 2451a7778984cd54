//! The StatefulSet to which the data moves, and what its copy needs.

use serde_json::{Value, json};

use crate::exchange::resources::without_cpu_limit;
use crate::image_programs::add_busybox;
use crate::kubernetes::{self, NamespaceLimits, list, name_of, text, texts};
use crate::names;
use crate::pod_template::items;
use crate::policy::Policy;
use crate::recognition::{Arrangement, Recognised, recognise};

const POD: &str = "/spec/template/spec";

/// The StatefulSet with another image in the server's container, and in all others that have the same one, as a chart would render it.
#[must_use]
pub fn with_image(set: &Value, container: &str, image: &str) -> Value {
    let server = list(set, &format!("{POD}/containers")).iter().find(|other| name_of(other) == container);
    let (old, mut changed) = (server.and_then(|server| server.get("image")), set.clone());
    for kind in ["initContainers", "containers"] {
        let containers = changed.pointer_mut(&format!("{POD}/{kind}")).and_then(Value::as_array_mut).into_iter().flatten();
        for own in containers.filter_map(|container| container.get_mut("image")).filter(|own| Some(&**own) == old) {
            *own = json!(image);
        }
    }
    changed
}

/// The name of the StatefulSet in a new release that takes the data of `old`. `None` means that the user has to name it.
#[must_use]
pub fn new_set<'r>(old: &Value, release: &[&'r Value]) -> Option<&'r str> {
    let database = recognise(old, &[]).ok().map(|found| found.database.title());
    let takes_it = |found: Recognised<'_>| Some(found.database.title()) == database && !found.has_only_replicas();
    let sets = release.iter().copied().filter(|object| text(object, "/kind") == "StatefulSet");
    let candidates: Vec<&str> = sets.filter(|set| recognise(set, release).is_ok_and(takes_it)).map(kubernetes::name).collect();
    match candidates.as_slice() {
        [only] => Some(only),
        several => several.iter().copied().find(|name| *name == kubernetes::name(old)),
    }
}

/// Refuses a database whose files belong to a cluster manager.
///
/// # Errors
/// With the reason.
pub fn require_unmanaged(set: &Value, around: &[&Value]) -> Result<(), String> {
    match recognise(set, around).map(|found| found.arrangement) {
        Ok(Arrangement::Manager(manager)) => Err(format!(
            "{manager} manages StatefulSet {}. It keeps its own record of the cluster, which a dump does not carry. Follow the upgrade \
             procedure of {manager}",
            kubernetes::name(set)
        )),
        _ => Ok(()),
    }
}

/// Prepares the objects of the planned copy for the tasks of `policy`, which run in this container.
///
/// A policy that creates the database has to guard the copy. With any other, the copy runs without the guardian, and only gets the
/// directory in which the tasks keep their files, and the programs of `inject.shell`.
#[must_use]
pub fn for_rehearsal(mut objects: Vec<Value>, policy: &Policy, container: &str, limits: &NamespaceLimits) -> Vec<Value> {
    let is_guarded = policy.prepares_data();
    objects.retain(|object| is_guarded || !texts(object, "/metadata/labels").contains_key(names::POLICY));
    for set in objects.iter_mut().filter(|object| text(object, "/kind") == "StatefulSet") {
        json_patch::merge(set, &json!({"metadata": {"annotations": {(names::POLICY): is_guarded.then_some(&policy.name)}}}));
        // The copy is as fast as the hidden server will be, so that the estimate of the pause holds.
        items(set, &format!("{POD}/containers"))
            .filter(|other| name_of(other) == container)
            .for_each(|server| without_cpu_limit(server, limits));
        if let Some(pod) = set.pointer_mut(POD).filter(|_| !is_guarded) {
            append(pod, "volumes", &json!({"name": names::VOLUME, "emptyDir": {}}));
            let containers = pod.get_mut("containers").and_then(Value::as_array_mut).into_iter().flatten();
            for server in containers.filter(|other| name_of(other) == container) {
                append(server, "volumeMounts", &json!({"name": names::VOLUME, "mountPath": names::MOUNT_PATH}));
            }
            if let Some(image) = &policy.inject.shell {
                add_busybox(pod, container, image);
            }
        }
    }
    objects
}

fn append(object: &mut Value, key: &str, item: &Value) {
    let items: Vec<&Value> = list(object, &format!("/{key}")).iter().chain([item]).collect();
    let patch = json!({key: items});
    json_patch::merge(object, &patch);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(name: &str, image: &str) -> Value {
        let template = json!({"spec": {"containers": [{"name": "server", "image": image}]}});
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": {"template": template}})
    }

    #[test]
    fn the_image_changes_wherever_the_pod_has_that_of_the_server() {
        let pod = |image: &str| {
            let containers = json!([{"name": "exporter", "image": "exporter:1"}, {"name": "db", "image": image}]);
            json!({"spec": {"template": {"spec": {"initContainers": [{"name": "chown", "image": image}], "containers": containers}}}})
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
        let release = include_str!("../../../../engines/postgres-basic/tests/charts/primary-and-read-set.yaml");
        let release: Vec<Value> = serde_saphyr::from_multiple(release).unwrap();
        assert_eq!(new_set(&set("db-read", "postgres:13"), &Vec::from_iter(&release)), Some("db-primary"));
    }

    #[test]
    fn a_cluster_of_patroni_is_refused() {
        let mut managed = set("db", "postgres:15");
        assert_eq!(require_unmanaged(&managed, &[]), Ok(()));
        managed["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{"name": "PATRONI_SCOPE", "value": "db"}]);
        assert!(require_unmanaged(&managed, &[]).unwrap_err().starts_with("Patroni manages StatefulSet db"));
    }
}
