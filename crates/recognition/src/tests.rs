//! Each kind of StatefulSet, and similar ones that must not be taken for it.

use std::collections::BTreeMap;

use guardian_objects::{Container, Object};
use guardian_policy::Engine;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Database, lacks_shell, recognise};

/// A StatefulSet named `db`, and what it is.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    case: String,
    replicas: Option<u64>,
    containers: Vec<Value>,
    #[serde(default)]
    init: Vec<Value>,
    /// A file in a ConfigMap that the pods mount.
    file: Option<String>,
    /// The kind and the only container of other workloads.
    #[serde(default)]
    beside: BTreeMap<String, Value>,
    /// The database, the container if it is not the first, and the arrangement; or why it is unknown.
    is: String,
}

impl Case {
    fn recognised(&self) -> String {
        let named = |(at, container): (usize, &Value)| {
            let mut container = container.clone();
            container["name"] = json!(format!("c{at}"));
            container
        };
        let containers: Vec<Value> = self.containers.iter().enumerate().map(named).collect();
        let pod = json!({"initContainers": self.init, "containers": containers, "volumes": [{"configMap": {"name": "files"}}]});
        let spec = json!({"replicas": self.replicas.unwrap_or(3), "serviceName": "db-pods", "template": {"spec": pod}});
        let set = json!({"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec});
        let workload = |(kind, container)| json!({"kind": kind, "metadata": {"name": "other"}, "spec": {"template": {"spec": {"containers": [container]}}}});
        let mut others: Vec<Value> = self.beside.iter().map(workload).collect();
        others.push(json!({"kind": "ConfigMap", "metadata": {"name": "files"}, "data": {"file": self.file}}));
        others.push(json!({"kind": "ConfigMap", "metadata": {"name": "unused"}, "data": {"file": "cluster-enabled yes"}}));
        match recognise(Object::from_json_ref(&set), &others.iter().map(Object::from_json_ref).collect::<Vec<_>>()) {
            Ok(found) => {
                let container = Some(found.container.name()).filter(|name| *name != "c0").map(|name| format!(" in {name}"));
                format!(
                    "{}{} {:?}",
                    found.database.engine.name.trim_end_matches("-basic"),
                    container.unwrap_or_default(),
                    found.arrangement
                )
            }
            Err(unknown) => format!("{unknown:?}"),
        }
    }
}

#[test]
fn each_kind_is_recognised_by_what_it_does() {
    let cases: Vec<Case> = serde_saphyr::from_str(include_str!("kinds.yaml")).unwrap();
    let wrong = cases.iter().filter(|case| !case.recognised().replace('"', "").starts_with(&case.is));
    assert_eq!(wrong.map(|case| format!("{}: {}", case.case, case.recognised())).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn each_built_in_policy_has_a_database() {
    assert_eq!(Engine::all().iter().find(|engine| Database::of_engine(engine.name).is_none()).map(|engine| engine.name), None);
}

#[test]
fn each_database_has_a_title_and_signs_and_is_described_by_a_basic_policy() {
    for Database { engine, description } in Database::all() {
        let has_signs = !description.signs.images.is_empty() && description.signs.port != 0;
        let has_server = description.server_of.as_deref().and_then(Database::of_engine).is_some();
        assert!(engine.is_basic() && !description.title.is_empty() && has_signs != has_server, "{}", engine.name);
    }
}

#[test]
fn a_data_folder_counts_only_if_it_is_the_only_one_and_written_out() {
    for (script, folder) in [
        ("mysqld --datadir=/srv/sql/", Some("/srv/sql")),
        ("# datadir=/old\nmysqld --datadir \"/srv/sql\"", Some("/srv/sql")),
        ("mysqld --datadir=/a\nmysqld --datadir=/b", None),
        ("mysqld --datadir=/srv/$NAME", None),
        ("mysqld", None),
    ] {
        let set = json!({"spec": {"template": {"spec": {"containers": [{"image": "mysql", "command": ["sh", "-c", script]}]}}}});
        let found = recognise(Object::from_json_ref(&set), &[]).unwrap();
        assert_eq!(found.settings.data_folder(found.database), folder, "{script}");
    }
}

#[test]
fn only_images_that_are_known_for_it_lack_a_shell() {
    let lacks_shell = |container: &Value| lacks_shell(Container::from_json_ref(container));
    let without =
        ["quay.io/coreos/etcd:v3.5.7", "mirror.example:5000/etcd-development/etcd:v3.6.0@sha256:0", "nats", "nats:2.11"];
    let with =
        ["quay.io/coreos/etcd:v3.5.6", "quay.io/coreos/etcd:v3.3.27", "bitnami/etcd:3.6", "nats:2.11-alpine", "bitnami/nats:2"];
    assert_eq!(without.into_iter().find(|image| !lacks_shell(&json!({"image": image}))), None);
    assert_eq!(with.into_iter().find(|image| lacks_shell(&json!({"image": image}))), None);
    assert!(!lacks_shell(&json!({"image": "nats:2.11", "command": ["/bin/sh", "-c", "exec nats-server"]})));
}
