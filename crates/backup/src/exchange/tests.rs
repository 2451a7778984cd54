mod dump_restore;
mod preflight;
mod volumes;

use guardian_admission::layout::releases;
use guardian_ledger::{Adopted, DataLoss, Exchange, ExchangeStage as Stage, Replay, SideName, State};
use guardian_ledger::{ExchangeKind, RestoreRequest};
use guardian_objects::pod_template::rename_references;
use guardian_objects::{Claim, Pod, PodSpec, Secret, StatefulSet};
use guardian_test_json::{at_mut, list, text};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::*;
use crate::exchange::layout::{add_server, mismatch};
use crate::exchange::steps::next_step;
use crate::exchange::volumes::{data_mounts_by_pod, first_data_mounts};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

pub(crate) fn set(name: &str, tag: &str) -> StatefulSet {
    let env = json!([{"name": "PGDATA", "value": "/srv/data"}, {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "db", "key": "k"}}}]);
    let server = json!({"name": "db", "image": format!("postgres:{tag}"), "env": env, "volumeMounts": [{"name": "data", "mountPath": "/srv"}]});
    let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [server]}});
    let spec = json!({"replicas": 2, "template": template, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    StatefulSet::from_json(json!({"kind": "StatefulSet", "metadata": {"name": name, "uid": name}, "spec": spec}))
}

/// From `db` with PostgreSQL 15 to a StatefulSet with this name and PostgreSQL 17.
pub(crate) fn migration(to: &str) -> Exchange {
    between(&set("db", "15"), &set(to, "17"))
}

/// A migration between two StatefulSets whose server is in the container `db`.
pub(crate) fn between(old: &StatefulSet, new: &StatefulSet) -> Exchange {
    let mut exchange = Exchange { id: "id".to_owned(), until: NOW + SignedDuration::from_mins(30), ..Exchange::default() };
    for (side, set) in [(SideName::Old, old), (SideName::New, new)] {
        let server = Server::of(set, "db");
        add_server(&mut exchange, side, server, data_folders(server, &[], VolumeChoices::default()).unwrap());
    }
    exchange
}

fn changed(set: StatefulSet, pointer: &str, value: Value) -> StatefulSet {
    let mut json = set.into_json();
    *at_mut(&mut json, pointer).unwrap() = value;
    StatefulSet::from_json(json)
}

#[test]
fn a_release_has_arrived_when_its_sets_fit_and_the_others_are_gone() {
    let (moved, old, new) = (migration("pg"), set("db", "15"), set("pg", "17"));
    let stopped = changed(old.clone(), "/spec/replicas", json!(0));
    let mirrored = changed(new.clone(), "/spec/template/spec/containers/0/image", json!("mirror.example/library/postgres:17"));
    for (sets, words) in [
        (vec![old.clone()], "pg does not exist"),
        (vec![old, new.clone()], "db is not deleted"),
        (vec![set("pg", "18")], "has yet to get image postgres:17, data in /srv/data, PVC data-pg-N at /srv"),
        (vec![stopped, new], ""),
        (vec![mirrored], ""),
    ] {
        let found = mismatch(&moved, SideName::New, &sets).unwrap_or_default();
        assert!(found.contains(words) && found.is_empty() == words.is_empty(), "{found}");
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
        set.pod_spec_mut()
            .or_create()
            .init_containers_mut()
            .set(json!([{"name": guardian_objects::names::INIT_HOOK, "image": hook}]));
        let mismatches = [SideName::Old, SideName::New].map(|side| mismatch(&migration("db"), side, std::slice::from_ref(&set)));
        assert_eq!(mismatches.each_ref().map(Option::is_none), fitting, "{server} {hook}");
        assert_eq!(mismatches.iter().flatten().any(|why| why.contains("rollout restart")), fitting == [false; 2]);
    }
}

#[test]
fn another_locale_arrives_with_its_variable() {
    let (old, locale) = (set("db", "15"), json!({"name": "LANG", "value": "C"}));
    let new = changed(old.clone(), "/spec/template/spec/containers/0/env/1", locale);
    let exchange = between(&old, &new);
    let fits = |set: &StatefulSet| {
        [SideName::Old, SideName::New].map(|side| mismatch(&exchange, side, std::slice::from_ref(set)).is_none())
    };
    assert_eq!([fits(&old), fits(&new)], [[true, false], [false, true]]);
    assert_eq!([&old, &new].map(|set| releases(Some(&exchange), Some(set))), [true, false]);
}

#[test]
fn only_the_names_that_the_serving_database_does_not_need_get_a_placeholder_in_advance() {
    let exchange = migration("pg");
    let pod = Pod::from_json(json!({"metadata": {"name": "db-0"}}));
    let next = next_step(&exchange, &Facts::of(&exchange, &[set("db", "15")], &[pod], NOW));
    assert_eq!(next, Next::Hold(["db-0", "pg-0", "pg-1"].map(str::to_owned).into()));
}

#[test]
fn no_pod_stops_and_none_is_released_while_a_pvc_with_the_old_data_is_being_deleted() {
    let claims = [Claim::from_json(json!({"metadata": {"name": "data-db-0", "deletionTimestamp": NOW}}))];
    for (stage, tag) in [(Stage::Awaiting, "17"), (Stage::Filling, "15")] {
        let exchange = migration("db").at(stage, NOW);
        let next = next_step(&exchange, &Facts::of(&exchange, &[set("db", tag)], &[], NOW).with_claims(&exchange, &claims));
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
    set.pod_spec_mut().or_create().volumes_mut().set(json!([
        {"name": "host", "hostPath": {}}, {"name": "backups", "persistentVolumeClaim": {"claimName": "b"}}, {"name": "tmp", "emptyDir": {}},
    ]));
    let server = Server::of(&set, "db");
    let data = first_data_mounts(&between(&set, &set), server);
    assert_eq!(
        data,
        [DataMount {
            claim: "data-db-0".into(),
            sub_path: "pg".into(),
            mount_path: "/srv".into(),
            folders: ["data".into()].into()
        }]
    );
    let pod = HiddenPod::of_server(server, "id", "hidden").on_new_data(&data).with_mounts(&data).manifest.into_json();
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
    let claim = |name: &str, phase: &str| Claim::from_json(json!({"metadata": {"name": name}, "status": {"phase": phase}}));
    let claims =
        [claim("data-db-0", "Bound"), claim("data-db-1", "Pending"), claim("data-db-7", "Bound"), claim("data-other-3", "Bound")];
    let all = data_mounts_by_pod(&migration("db"), Server::of(&set("db", "17"), "db"), &claims);
    assert_eq!(Vec::from_iter(all.iter().map(|(ordinal, _)| *ordinal)), [0, 7]);
}

#[test]
fn every_kind_of_reference_is_renamed() {
    let mut pod = PodSpec::from_json(json!({
        "imagePullSecrets": [{"name": "a"}],
        "volumes": [{"name": "v", "secret": {"secretName": "b"}}, {"projected": {"sources": [{"configMap": {"name": "c"}}]}}],
        "containers": [{"name": "db", "envFrom": [{"secretRef": {"name": "d", "optional": true}}]}],
    }));
    let mut seen = Vec::new();
    rename_references(&mut pod, &mut |kind, name| seen.push(format!("{kind} {}", std::mem::replace(name, "copy".to_owned()))));
    seen.sort();
    assert_eq!(seen, ["ConfigMap c", "Secret a", "Secret b", "Secret d"]);
    assert_eq!(pod.as_json().to_string().matches("copy").count(), 4);
}

#[test]
fn a_ledger_refuses_a_command_that_was_replaced_and_forgets_the_former_data_once() {
    let claims = ["data-db-0", "data-db-1"].map(|name| Claim::from_json(json!({"metadata": {"name": name, "uid": name}})));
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
    let policy = guardian_policy::parse("p", &[("policy.yaml".to_owned(), POLICY.to_owned())].into()).unwrap();
    let refusal = |old: StatefulSet, claim: Claim| {
        let exchange = between(&old, &set("pg", "17"));
        refuse_migration(&exchange, [&policy, &policy], &[old], &[claim], Some(&[])).err().unwrap_or_default()
    };
    for when in ["whenDeleted", "whenScaled"] {
        let mut deleting = set("db", "15");
        deleting.retention_policy_mut().set(json!({when: "Delete"}));
        assert!(refusal(deleting, Claim::from_json(json!({}))).contains(when));
    }
    let mut ordinary = changed(set("db", "15"), "/spec/volumeClaimTemplates", json!([]));
    ordinary
        .pod_spec_mut()
        .or_create()
        .volumes_mut()
        .set(json!([{"name": "data", "persistentVolumeClaim": {"claimName": "own"}}]));
    let claim = |keep| {
        Claim::from_json(
            json!({"metadata": {"name": "own", "annotations": {"meta.helm.sh/release-name": "db", "helm.sh/resource-policy": keep}}}),
        )
    };
    assert!(refusal(ordinary.clone(), claim("")).contains("helm.sh/resource-policy=keep"));
    assert_eq!(refusal(ordinary, claim("keep")), "");
}

#[test]
fn only_restored_data_ends_a_doubt() {
    for (replay, target, opened) in [
        (None, SideName::New, Some(NOW)),
        (None, SideName::Old, None),
        (Some(Replay::default()), SideName::Old, None),
        (Some(Replay::default()), SideName::Old, Some(NOW)),
        (Some(Replay::default()), SideName::New, Some(NOW)),
    ] {
        let mut state = State::new("db");
        state.data.loss = Some(DataLoss { since: NOW, why: "it has started empty".to_owned() });
        assert!(refuse_doubted(&state, "shop", "db").unwrap_err().contains("guardian data accept"));
        let is_restored = replay.is_some() && target == SideName::New;
        let exchange = Exchange { replay, target, opened, stage: Stage::Opening, ..migration("db") };
        state.store_exchange(&exchange, Some(&set("db", "17")), &[]).unwrap();
        assert_eq!((state.doubts_data(), state.content.accepted.is_some()), (!is_restored, is_restored), "{exchange:?}");
    }
}

#[test]
fn a_restore_goes_on_only_for_the_request_that_has_begun_it() {
    let restore = Exchange { replay: Some(Replay::default()), before_transaction: Some(7), ..migration("db") };
    let latest = RestoreRequest { to_latest: true, ..RestoreRequest::default() };
    assert!(!restore.is_repeated_by(&latest) && Exchange { to_latest: true, ..restore.clone() }.is_repeated_by(&latest));
    let by_time = RestoreRequest { moment: Some(NOW), ..RestoreRequest::default() };
    let by_transaction = |id| RestoreRequest { before_transaction: Some(id), ..RestoreRequest::default() };
    assert!(restore.is_repeated_by(&by_time) && restore.is_repeated_by(&by_transaction(7)));
    for other in [
        by_transaction(8),
        RestoreRequest { moment: Some(Timestamp::MAX), ..by_time },
        RestoreRequest { of: Some("shop/other"), ..by_time },
        RestoreRequest { installation: "4f1c", ..by_time },
        RestoreRequest { keeps_subscriptions: true, ..by_time },
    ] {
        assert!(!restore.is_repeated_by(&other), "{other:?}");
    }
}

#[test]
fn a_discard_deletes_only_its_kind_and_leaves_no_way_back_to_files_of_another_release() {
    let migration = migration("db").at(Stage::Done, NOW);
    let restore = Exchange { replay: Some(Replay::default()), ..migration.clone() };
    let count = |all: [&Exchange; 2], kind| to_discard(&all.map(Clone::clone), kind, "shop").map(|meant| meant.len());
    for kind in [ExchangeKind::Migration, ExchangeKind::Restore] {
        assert_eq!(count([&migration, &restore], kind), Ok(1));
    }
    assert!(count([&restore, &migration], ExchangeKind::Migration).unwrap_err().contains("guardian restore discard"));
}

#[test]
fn a_rehearsal_keeps_a_generated_password_and_takes_the_other_keys_from_the_release() {
    let stored = Secret::from_json(json!({"metadata": {"name": "db"}, "data": {"k": "b2xk", "user": "b2xk"}}));
    let mut rendered = Secret::from_json(json!({"metadata": {"name": "db"}, "stringData": {"k": "random", "user": "new"}}));
    let set = set("db", "17");
    let keep = |rendered: &mut Secret| migration::keep_present_passwords(rendered, &stored, &set);
    assert!(keep(&mut rendered).unwrap().contains("Secret db has another value in k."));
    assert_eq!((keep(&mut rendered), &rendered.as_json()["data"]), (None, &json!({"k": "b2xk", "user": "bmV3"})));
}

const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {matchLabels: {app: db}}\n";
