//! The data of a program for which there is no built-in policy.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::{Inspected, State};
use guardian_objects::PodTemplate;
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Reason, Review, Revision, StoredObject, validate};

const ANSWER: &str = "version: App 1.35.2\nfolder: /data/db\nneeds: 1.35 It is too old.\nblocks: v1.37 It needs a dump.";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Expected {
    Allowed,
    Warned,
    Refused,
}
use Expected::{Allowed, Refused, Warned};

fn mounted(path: &str) -> Value {
    json!([{"name": "data", "mountPath": path}])
}

fn template(changes: &[&Value]) -> Value {
    let mut container =
        json!({"name": "app", "image": "app:v1.35", "args": ["--db-path=/data/db"], "volumeMounts": mounted("/data")});
    changes.iter().for_each(|change| json_patch::merge(&mut container, change));
    json!({"spec": {"containers": [container]}})
}

/// The last template is the new one, and the one before it is stored.
fn outcome(keys: &str, answer: &str, templates: &[Value]) -> Expected {
    let (new, history) = templates.split_last().unwrap();
    let status = json!({"readyReplicas": 1, "updatedReplicas": 1});
    let set = |template| json!({"metadata": {"name": "db", "uid": "own"}, "spec": {"template": template}, "status": status});
    let request = json!({
        "uid": "u", "namespace": "redis", "name": "db", "operation": "UPDATE", "object": set(new), "oldObject": set(history.last().unwrap()),
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"},
        "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
    });
    let mut ledger = State::new("own");
    ledger.inspection.server = Inspected::parse(answer).map(|inspected| inspected.server);
    let facts = ClusterFacts {
        namespaces: BTreeMap::from([("redis".to_owned(), StoredObject::default())]),
        revisions: Some(
            history
                .iter()
                .map(|template| Revision { name: template.to_string(), template: PodTemplate::from_json(template.clone()) })
                .collect(),
        ),
        ledger: Some(Arc::new(ledger)),
        ..facts(Some(&policy(keys)))
    };
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}).to_string();
    let verdict = validate(&Review::parse(&body).unwrap(), &facts, NOW);
    match verdict.reason {
        Reason::DataCannotFollow => Refused,
        _ if verdict.warnings.is_empty() => Allowed,
        _ => Warned,
    }
}

#[test]
fn what_is_certain_is_refused_and_what_may_be_harmless_gets_a_warning() {
    for (change, with_answer, without_answer) in [
        (json!({"image": "app:v1.36.9"}), Allowed, Allowed),
        (json!({"image": "mirror.example/app:v1.35"}), Allowed, Allowed),
        (json!({"image": "app:1.37.0-alpine"}), Refused, Allowed),
        (json!({"image": "app:2"}), Refused, Allowed),
        (json!({"image": "app:v1.34"}), Refused, Allowed),
        (json!({"image": "app:1"}), Warned, Allowed),
        (json!({"image": "app:latest"}), Warned, Allowed),
        (json!({"image": "app:20270101"}), Warned, Allowed),
        (json!({"name": "renamed"}), Allowed, Allowed),
        (json!({"args": ["--db-path", "/data/db/", "--log=/data/log"]}), Allowed, Allowed),
        (json!({"args": ["--db-path=/data/other"]}), Refused, Warned),
        (json!({"args": ["--db-path=$(FOLDER)"]}), Warned, Warned),
        (json!({"env": [{"name": "APP_STORAGE_PATH", "value": "other"}]}), Warned, Warned),
        (json!({"env": [{"name": "DB_CERTIFICATE", "value": "/tls/crt"}]}), Allowed, Allowed),
        (json!({"workingDir": "/srv"}), Warned, Warned),
        (json!({"volumeMounts": null}), Refused, Refused),
        (json!({"volumeMounts": [{"name": "other", "mountPath": "/data"}]}), Refused, Refused),
        (json!({"volumeMounts": mounted("/other")}), Refused, Warned),
        (json!({"volumeMounts": mounted("/other"), "args": ["--db-path=/other/db"]}), Warned, Warned),
        (json!({"volumeMounts": [{"name": "data", "mountPath": "/data", "subPath": "new"}]}), Refused, Warned),
        (json!({"volumeMounts": [{"name": "data", "mountPath": "/data/db", "subPath": "db"}]}), Allowed, Warned),
        (json!({"volumeMounts": [{"name": "data", "mountPath": "/data", "readOnly": true}]}), Refused, Warned),
    ] {
        let templates = [template(&[]), template(&[&change])];
        assert_eq!([outcome("", ANSWER, &templates), outcome("", "", &templates)], [with_answer, without_answer], "{change}");
        assert_eq!(outcome("cache: true", "folder: /data/db", &templates), Allowed, "{change}");
    }
}

#[test]
fn a_config_map_may_move_the_folder_together_with_its_mount() {
    let moved = json!({"volumeMounts": mounted("/other")});
    let configured = json!({"args": null, "envFrom": [{"configMapRef": {"name": "app"}}]});
    for (base, expected) in [(json!({"args": null}), Refused), (configured, Warned)] {
        assert_eq!(outcome("", ANSWER, &[template(&[&base]), template(&[&base, &moved])]), expected, "{base}");
    }
}

#[test]
fn a_new_first_container_the_annotation_and_the_way_back_are_allowed() {
    let mut with_sidecar = template(&[]);
    with_sidecar["spec"]["containers"].as_array_mut().unwrap().insert(0, json!({"name": "proxy", "image": "proxy:9"}));
    assert_eq!(outcome("", ANSWER, &[template(&[]), with_sidecar.clone()]), Allowed);
    let mut unmounted = with_sidecar.clone();
    unmounted["spec"]["containers"][1]["volumeMounts"] = json!([]);
    assert_eq!(outcome("", "", &[with_sidecar, unmounted]), Refused);

    let elsewhere = template(&[&json!({"volumeMounts": [{"name": "other", "mountPath": "/data"}]})]);
    assert_eq!(outcome("", ANSWER, &[template(&[]), elsewhere.clone(), template(&[])]), Allowed);
    let mut annotated = elsewhere;
    annotated["metadata"] = json!({"annotations": {(guardian_objects::names::ALLOW_DATA_CHANGE): "v1.35"}});
    assert_eq!(outcome("", ANSWER, &[template(&[]), annotated]), Allowed);
}

#[test]
fn tags_count_only_as_far_as_they_agree_with_the_program() {
    let dated = "blocks: RELEASE.2022-10-29T06-21-33Z It needs a copy.";
    for (answer, from, to, expected) in [
        ("needs: 1.12 It is too old.", "0.3", "0.4", Warned),
        (ANSWER, "1.37", "1.38", Refused),
        (ANSWER, "1.37", "1.35", Allowed),
        (dated, "RELEASE.2022-01-01T00-00-00Z", "RELEASE.2022-10-24T18-35-07Z", Allowed),
        (dated, "RELEASE.2022-01-01T00-00-00Z", "RELEASE.2022-11-08T05-27-07Z", Refused),
    ] {
        let templates = [from, to].map(|tag| template(&[&json!({"image": format!("app:{tag}")})]));
        assert_eq!(outcome("", answer, &templates), expected, "{from} to {to}");
    }
}

#[test]
fn the_loss_of_a_second_volume_gets_a_warning() {
    let with_log = json!({"volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "log", "mountPath": "/log"}]});
    assert_eq!(outcome("", ANSWER, &[template(&[&with_log]), template(&[])]), Warned);
}

#[test]
fn each_of_several_folders_counts() {
    let templates = [template(&[]), template(&[&json!({"args": ["--db-path=/tmp/db"]})])];
    for answer in ["folder: /data/db\nfolder: /data/wal", "folder: /data/wal\nfolder: /data/db"] {
        assert_eq!(outcome("", answer, &templates), Refused, "{answer}");
    }
}
