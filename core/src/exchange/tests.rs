use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::*;
use crate::kubernetes::{list, text};
use crate::ledger::{Adopted, Exchange, ExchangeStage as Stage, State, Toward};
use crate::pod_template::rename_references;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

pub(crate) fn set(name: &str, tag: &str) -> Value {
    let env = json!([{"name": "PGDATA", "value": "/srv/data"}, {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "db", "key": "k"}}}]);
    let server = json!({"name": "db", "image": format!("postgres:{tag}"), "env": env, "volumeMounts": [{"name": "data", "mountPath": "/srv"}]});
    let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [server]}});
    let spec = json!({"replicas": 2, "template": template, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    json!({"kind": "StatefulSet", "metadata": {"name": name, "uid": name}, "spec": spec})
}

/// From `db` with PostgreSQL 15 to a StatefulSet with this name and PostgreSQL 17.
pub(crate) fn migration(to: &str) -> Exchange {
    let [old, new] = [set("db", "15"), set(to, "17")].map(|set| side(&[(&set, "db")], &[]).unwrap());
    Exchange { id: "id".to_owned(), old, new, until: NOW + SignedDuration::from_mins(30), ..Exchange::default() }
}

fn changed(mut set: Value, pointer: &str, value: Value) -> Value {
    *set.pointer_mut(pointer).unwrap() = value;
    set
}

#[test]
fn a_release_has_arrived_when_its_sets_fit_and_the_others_are_gone() {
    let (moved, old, new) = (migration("pg"), set("db", "15"), set("pg", "17"));
    let stopped = changed(old.clone(), "/spec/replicas", json!(0));
    let mirrored = changed(new.clone(), "/spec/template/spec/containers/0/image", json!("mirror.example/library/postgres:17"));
    for (sets, misfit) in [
        (vec![old.clone()], "pg does not exist"),
        (vec![old, new.clone()], "db is not deleted"),
        (vec![set("pg", "18")], "does not have image postgres:17, data in /srv/data, PVC data-pg-N at /srv"),
        (vec![stopped, new], ""),
        (vec![mirrored], ""),
    ] {
        let found = moved.misfit(Toward::New, &sets).unwrap_or_default();
        assert!(found.contains(misfit) && found.is_empty() == misfit.is_empty(), "{found}");
    }
}

#[test]
fn a_release_that_the_webhook_has_missed_is_of_neither_side() {
    for (server, hook, fitting) in [
        ("17", "postgres:15", [false, false]),
        ("15", "postgres:17", [false, false]),
        ("17", "mirror.example/postgres:17", [false, true]),
        ("15", "sidecar:1", [true, false]),
    ] {
        let mut set = set("db", server);
        set["spec"]["template"]["spec"]["initContainers"] = json!([{"name": crate::names::INIT_HOOK, "image": hook}]);
        let misfits = [Toward::Old, Toward::New].map(|side| migration("db").misfit(side, std::slice::from_ref(&set)));
        assert_eq!(misfits.each_ref().map(Option::is_none), fitting, "{server} {hook}");
        assert_eq!(misfits.iter().flatten().any(|why| why.contains("rollout restart")), fitting == [false; 2]);
    }
}

#[test]
fn another_locale_arrives_with_its_variable() {
    let (old, locale) = (set("db", "15"), json!({"name": "LANG", "value": "C"}));
    let new = changed(old.clone(), "/spec/template/spec/containers/0/env/1", locale);
    let exchange = Exchange { new: side(&[(&new, "db")], &[]).unwrap(), ..migration("db") };
    let fits = |set: &Value| [Toward::Old, Toward::New].map(|side| exchange.misfit(side, std::slice::from_ref(set)).is_none());
    assert_eq!([fits(&old), fits(&new)], [[true, false], [false, true]]);
    assert_eq!([&old, &new].map(|set| releases(Some(&exchange), Some(set))), [true, false]);
}

#[test]
fn only_the_names_that_the_serving_database_does_not_need_get_a_placeholder_in_advance() {
    let exchange = migration("pg");
    let pod = json!({"metadata": {"name": "db-0"}});
    let next = exchange.next(&Facts::of(&exchange, &[set("db", "15")], &[pod], NOW));
    assert_eq!(next, Next::Hold(["db-0", "pg-0", "pg-1"].map(str::to_owned).into()));
}

#[test]
fn no_pod_stops_and_none_is_released_while_a_pvc_with_the_old_data_is_being_deleted() {
    let claims = [json!({"metadata": {"name": "data-db-0", "deletionTimestamp": NOW}})];
    for (stage, tag) in [(Stage::Awaiting, "17"), (Stage::Filling, "15")] {
        let exchange = migration("db").at(stage, NOW);
        let next = exchange.next(&Facts::of(&exchange, &[set("db", tag)], &[], NOW).with_claims(&exchange, &claims));
        assert!(matches!(next, Next::GiveUp(why) if why.contains("Retain")), "{stage:?}");
    }
}

#[test]
fn a_hidden_new_server_can_write_only_to_the_folder_for_the_new_data() {
    let mounts = json!([
        {"name": "data", "mountPath": "/srv", "subPath": "pg"}, {"name": "data", "mountPath": "/conf", "subPath": "pg/conf"},
        {"name": "host", "mountPath": "/host"}, {"name": "backups", "mountPath": "/backups"}, {"name": "tmp", "mountPath": "/tmp"},
    ]);
    let mut set = changed(set("db", "17"), "/spec/template/spec/containers/0/volumeMounts", mounts);
    set["spec"]["template"]["spec"]["volumes"] = json!([
        {"name": "host", "hostPath": {}}, {"name": "backups", "persistentVolumeClaim": {"claimName": "b"}}, {"name": "tmp", "emptyDir": {}},
    ]);
    let places = places(&set, "db", 0, &["backups".to_owned()]).unwrap();
    assert_eq!(places, [Place { claim: "data-db-0".into(), sub_path: "pg".into(), mount_path: "/srv".into() }]);
    let pod = Hidden::of_set(&set, "db", "id", "hidden").on_new_data(&places).with_places(&places).manifest;
    let brief = |mount: &Value| format!("{} {}", text(mount, "/subPath"), mount["readOnly"]);
    let mounts = Vec::from_iter(list(&pod, "/spec/containers/0/volumeMounts").iter().map(brief));
    let expected = [
        "pg/.guardian-exchange/id/new null",
        "pg/.guardian-exchange/id/new/conf null",
        " true",
        " true",
        " null",
        " null",
        "pg null",
    ];
    assert_eq!(mounts, expected);
    assert_eq!((pod["metadata"]["labels"].get("app"), pod["spec"].to_string().matches("data-db-0").count()), (None, 1));
}

#[test]
fn the_pvc_of_a_pod_that_was_scaled_away_is_swapped_too() {
    let claim = |name: &str, phase: &str| json!({"metadata": {"name": name}, "status": {"phase": phase}});
    let claims =
        [claim("data-db-0", "Bound"), claim("data-db-1", "Pending"), claim("data-db-7", "Bound"), claim("data-other-3", "Bound")];
    let all = all_places(&set("db", "17"), &migration("db").new.sets[0], &claims, &[]).unwrap();
    assert_eq!(Vec::from_iter(all.iter().map(|(ordinal, _)| *ordinal)), [0, 7]);
}

#[test]
fn every_kind_of_reference_is_renamed() {
    let mut pod = json!({
        "imagePullSecrets": [{"name": "a"}],
        "volumes": [{"name": "v", "secret": {"secretName": "b"}}, {"projected": {"sources": [{"configMap": {"name": "c"}}]}}],
        "containers": [{"name": "db", "envFrom": [{"secretRef": {"name": "d", "optional": true}}]}],
    });
    let mut seen = Vec::new();
    rename_references(&mut pod, &mut |kind, name| seen.push(format!("{kind} {}", std::mem::replace(name, "copy".to_owned()))));
    seen.sort();
    assert_eq!(seen, ["ConfigMap c", "Secret a", "Secret b", "Secret d"]);
    assert_eq!(pod.to_string().matches("copy").count(), 4);
}

#[test]
fn a_ledger_refuses_a_command_that_was_replaced_and_forgets_the_former_data_once() {
    let claims = ["data-db-0", "data-db-1"].map(|name| json!({"metadata": {"name": name, "uid": name}}));
    let (mut state, set) = (State::new("db"), set("db", "17"));
    let by = |driver: &str, version, stage| Exchange {
        driver: driver.to_owned(),
        version,
        stage,
        opened: Some(NOW),
        ..migration("db")
    };
    state.data.identity = Some("old".to_owned());
    state.store_exchange(&by("a", 2, Stage::Swapped), Some(&set), &claims).unwrap();
    for stale in [by("b", 2, Stage::Opening), by("a", 1, Stage::Opening), Exchange { id: "other".to_owned(), ..migration("db") }]
    {
        assert!(state.store_exchange(&stale, Some(&set), &claims).is_err(), "{stale:?}");
    }
    state.store_exchange(&by("b", 3, Stage::Opening), Some(&set), &claims).unwrap();
    assert_eq!(
        (&state.data.identity, Vec::from_iter(state.volumes.values().copied())),
        (&None, vec![Adopted::Member, Adopted::New])
    );
    state.data.identity = Some("new".to_owned());
    state.store_exchange(&by("c", 4, Stage::Opening), Some(&set), &claims).unwrap();
    assert_eq!(state.data.identity.as_deref(), Some("new"));
}

#[test]
fn a_release_that_would_delete_the_old_files_is_refused() {
    let policy = crate::policy::parse("p", &[("policy.yaml".to_owned(), POLICY.to_owned())].into()).unwrap();
    let refusal = |old: Value, claim: Value| {
        let exchange = Exchange { old: side(&[(&old, "db")], &[]).unwrap(), ..migration("pg") };
        refuse_migration(&exchange, [&policy, &policy], &[old], &[claim], Some(&[])).err().unwrap_or_default()
    };
    for when in ["whenDeleted", "whenScaled"] {
        let mut deleting = set("db", "15");
        deleting["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({when: "Delete"});
        assert!(refusal(deleting, json!({})).contains(when));
    }
    let mut ordinary = changed(set("db", "15"), "/spec/volumeClaimTemplates", json!([]));
    ordinary["spec"]["template"]["spec"]["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "own"}}]);
    let claim = |keep| json!({"metadata": {"name": "own", "annotations": {"meta.helm.sh/release-name": "db", "helm.sh/resource-policy": keep}}});
    assert!(refusal(ordinary.clone(), claim("")).contains("helm.sh/resource-policy=keep"));
    assert_eq!(refusal(ordinary, claim("keep")), "");
}

const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {matchLabels: {app: db}}\n";
