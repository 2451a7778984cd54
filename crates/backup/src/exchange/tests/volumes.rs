//! Which files are exchanged.

use guardian_ledger::{Exchange, SideName};
use guardian_objects::{Claim, StatefulSet};
use serde_json::{Value, json};

use super::{between, changed, migration, set};
use crate::exchange::messages::deletions;
use crate::exchange::undo::{note_files_in_place, require_original_claim, spare_claims_with_other_files, spare_further_volumes};
use crate::exchange::volumes::first_data_mounts;
use crate::exchange::{
    DataMount, DiskUsage, Server, VolumeChoices, VolumeFiles, data_folders, refuse_closed_volumes, refuse_foreign_files,
    volume_plan,
};

fn with_further_volume() -> StatefulSet {
    let mut set = set("db", "15").into_json();
    set["spec"]["volumeClaimTemplates"].as_array_mut().unwrap().push(json!({"metadata": {"name": "more"}}));
    let mounts = &mut set["spec"]["template"]["spec"]["containers"][0]["volumeMounts"];
    mounts.as_array_mut().unwrap().push(json!({"name": "more", "mountPath": "/more"}));
    StatefulSet::from_json(set)
}

/// The first pod's volume, of which `look` has printed these lines.
pub(super) fn volume(lines: &str) -> [VolumeFiles; 1] {
    let usage = DiskUsage::parse(&format!("volume\n{}", lines.replace("; ", "\n"))).remove(0);
    [VolumeFiles { pod: "db-0".to_owned(), mount: DataMount { claim: "data-db-0".to_owned(), ..DataMount::default() }, usage }]
}

#[test]
fn only_the_servers_folders_are_data_unless_the_user_names_a_volume() {
    let named = with_further_volume();
    let unnamed = changed(named.clone(), "/spec/template/spec/containers/0/env", json!([]));
    let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
    for (set, reported, data, without, expected) in [
        (&named, "", "", "", r#"{"data-db-N":["data"]}"#),
        (&unnamed, "/srv", "", "", r#"{"data-db-N":[""]}"#),
        (&named, "/srv/data /more/wal", "", "", r#"{"data-db-N":["data"],"more-db-N":["wal"]}"#),
        (&named, "/srv/data /more", "", "", "add --data-volume more"),
        (&named, "/srv/data /more", "more", "", r#"{"data-db-N":["data"],"more-db-N":[""]}"#),
        (&named, "/srv/data /more/wal", "", "more", "remove --without-volume more"),
        (&named, "/srv2/data", "", "", "on no PVC"),
        (&unnamed, "", "", "", "add --without-volume more"),
        (&unnamed, "", "", "more", r#"{"data-db-N":[""]}"#),
    ] {
        let found =
            data_folders(Server::of(set, "db"), &words(reported), VolumeChoices { data: &words(data), without: &words(without) });
        let found = found.map_or_else(|refusal| refusal, |folders| json!(folders).to_string());
        assert!(found.contains(expected), "{reported}: {found}");
    }
}

#[test]
fn the_plan_names_each_volume_and_a_pvc_with_other_files_is_kept() {
    let set = with_further_volume();
    let servers = [Server::of(&set, "db")];
    let found = volume("data 1 1 data; other 2 1 dump.sql");
    let plan = volume_plan(&between(&set, &set), &servers, &servers, &found);
    assert_eq!(plan[0], "The PVC data-db-0 gets the new data. Set aside: data (1.0 kB). Left alone: dump.sql (2.0 kB).");
    assert_eq!(plan[3], "The PVC more-db-1 has no data of the database, and is left alone.");
    let mut moved = migration("pg");
    note_files_in_place(&mut moved, &volume("other 4 1 .psql_history"));
    assert!(moved.shared_claims.is_empty());
    note_files_in_place(&mut moved, &found);
    assert!(deletions(&moved, &[], &["data-db-0".to_owned()], &[])[1].contains("is kept"));
}

#[test]
fn a_pvc_is_deleted_only_after_a_look_at_its_files() {
    let unused = ["data-db-0".to_owned()];
    let claims =
        [Claim::from_json(json!({"metadata": {"name": "data-db-0"}, "spec": {"volumeName": "a"}, "status": {"phase": "Bound"}}))];
    let rows = [
        (volume("data 1 1 data").to_vec(), "will be deleted. It has data (1.0 kB)"),
        (volume("data 1 1 data; other 2 1 dump.sql").to_vec(), "is kept"),
        (Vec::new(), "is kept"),
    ];
    for (seen, expected) in rows {
        let mut moved = migration("pg");
        spare_claims_with_other_files(&mut moved, &unused, &seen, &claims);
        assert!(deletions(&moved, &[], &unused, &seen)[1].contains(expected), "{expected}");
    }
}

#[test]
fn a_record_of_the_first_release_with_migrations_swaps_whole_volumes_and_discards_only_the_data() {
    let mut exchange: Exchange = serde_json::from_value(json!({"toward": "old", "without": ["other"]})).unwrap();
    assert_eq!((exchange.target, &json!(exchange)["toward"]), (SideName::Old, &json!("old")));
    let set = with_further_volume();
    let server = Server::of(&set, "db");
    assert_eq!(Vec::from_iter(first_data_mounts(&exchange, server).iter().map(DataMount::is_whole)), [true, true]);
    assert_eq!(spare_further_volumes(&mut exchange, server), ["more"]);
    assert!(first_data_mounts(&exchange, server).len() == 1 && exchange.shared_claims.contains("more-db-1"));

    let without_folder = changed(set.clone(), "/spec/template/spec/containers/0/env", Value::Null);
    assert_eq!(spare_further_volumes(&mut Exchange::default(), Server::of(&without_folder, "db")).len(), 2);
}

#[test]
fn a_folder_that_is_taken_or_cannot_be_moved_is_refused() {
    let of_old = volume("data 1 1 data; other 1 1 18");
    assert_eq!(refuse_foreign_files(&of_old, &of_old), Ok(()));
    assert!(refuse_foreign_files(&of_old, &volume("data 1 1 data; data 1 1 18")).unwrap_err().contains("/18"));
    for (lines, is_movable) in [
        ("writable; other 1 0 root", true),
        ("writable; data 1 0 root", false),
        ("writable; neighbour 1 1 a/b", false),
        ("", false),
    ] {
        let [VolumeFiles { mount, usage, .. }] = volume(lines);
        assert_eq!(usage.require_movable(&mount).is_ok(), is_movable, "{lines}");
    }
}

#[test]
fn another_user_needs_a_way_to_write_to_the_top_of_the_volume() {
    for (top, groups, user, is_open) in [
        ("999 999 700", [None, None], 70, false),
        ("999 999 700", [None, None], 0, true),
        ("999 999 700", [None, Some(70)], 70, true),
        ("0 999 2775", [Some(999), Some(70)], 70, true),
        ("999 0 755", [Some(999), Some(70)], 70, false),
        ("0 0 733", [None, None], 70, false),
        ("0 0 777", [None, None], 70, true),
    ] {
        let sets = groups.map(|group| {
            StatefulSet::from_json(json!({"spec": {"template": {"spec": {"securityContext": {"fsGroup": group}}}}}))
        });
        let [fresh] = volume(&format!("account {user} {user}"));
        let verdict = refuse_closed_volumes(
            &migration("db"),
            sets.each_ref().map(|set| Server::of(set, "db")),
            &volume(&format!("top 1 {top}")),
            &fresh.usage,
        );
        assert_eq!(verdict.is_ok(), is_open, "{top} {groups:?} {user}");
    }
}

#[test]
fn a_dump_in_the_data_directory_is_named_before_it_is_moved_or_deleted() {
    let set = set("db", "15");
    let servers = [Server::of(&set, "db")];
    let exchange = migration("db");
    let in_place = volume("data 9 1 data; dump 2 1 data/all.sql");
    let names_it = |lines: Vec<String>| lines.concat().contains("data/all.sql");
    assert!(names_it(volume_plan(&exchange, &servers, &servers, &in_place)));
    assert!(names_it(deletions(&exchange, &volume("dump-aside 2 1 data/all.sql"), &[], &[])));
    assert!(names_it(deletions(&exchange, &[], &["data-db-0".to_owned()], &in_place)));
    assert!(!names_it(deletions(&exchange, &in_place, &[], &[])));
}

#[test]
fn an_unseen_pvc_closes_the_way_back_if_it_is_the_primarys_and_was_replaced() {
    let exchange = Exchange { opened: "2021-01-01T00:00:00Z".parse().ok(), ..migration("db") };
    for (pod, year, is_open) in [("db-0", 2020, true), ("db-0", 2022, false), ("db-1", 2022, true)] {
        let claim = Claim::from_json(
            json!({"metadata": {"name": format!("data-{pod}"), "creationTimestamp": format!("{year}-01-01T00:00:00Z")}}),
        );
        assert_eq!(require_original_claim(&exchange, pod, &claim).is_ok(), is_open, "{pod} {year}");
    }
}

#[test]
fn a_pod_with_another_group_waits_for_the_end_of_the_one_before_it() {
    let set = |group: Option<u64>| {
        StatefulSet::from_json(json!({"spec": {"template": {"spec": {"securityContext": {"fsGroup": group}}}}}))
    };
    for (groups, seconds) in [
        ([None, None], 0),
        ([Some(999), Some(999)], 0),
        ([None, Some(1001)], 1),
        ([Some(1001), None], 1),
        ([Some(999), Some(1001)], 1),
    ] {
        assert_eq!(crate::exchange::idle_grace_seconds(&groups.map(set)), seconds, "{groups:?}");
    }
}
