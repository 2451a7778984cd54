//! What the restore of a dump refuses before it stops a pod.

use guardian_ledger::RestoredBackup;
use guardian_policy::Policy;

use super::*;
use crate::exchange::dump_restore::{add_reported_folders, require_restored};
use crate::exchange::layout::add_server;
use crate::exchange::volumes::first_data_mounts;
use crate::inventory::Inventory;

/// The StatefulSet `db`, whose server has the PVC `data` at `/srv`.
fn database(image: &str, replicas: u32, script: &str) -> StatefulSet {
    let mounts = json!([{"name": "data", "mountPath": "/srv"}, {"name": "logs", "mountPath": "/logs"}]);
    let server = json!({"name": "db", "image": image, "command": ["sh", "-c", script], "volumeMounts": mounts});
    let claims = json!([{"metadata": {"name": "data"}}, {"metadata": {"name": "logs"}}]);
    let spec = json!({"replicas": replicas, "template": {"spec": {"containers": [server]}}, "volumeClaimTemplates": claims});
    StatefulSet::from_json(json!({"kind": "StatefulSet", "metadata": {"name": "db", "namespace": "shop"}, "spec": spec}))
}

fn policy_with(body: &str) -> Policy {
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}");
    guardian_policy::parse("db", &[(guardian_objects::names::POLICY_KEY.to_owned(), text)].into()).unwrap()
}

fn restore<'a>(set: &'a StatefulSet, policy: &'a Policy) -> DumpRestore<'a> {
    DumpRestore { server: Server::of(set, "db"), policy, around: &[], of: "shop/db", backup: "latest" }
}

fn planned(restore: &DumpRestore<'_>) -> Exchange {
    let mut exchange = Exchange::default();
    let folders = data_folders(restore.server, &restore.known_folders(None), VolumeChoices::default()).unwrap();
    add_server(&mut exchange, SideName::New, restore.server, folders);
    exchange
}

#[test]
fn a_setup_that_cannot_work_is_refused_with_the_way_that_can() {
    let basic = policy_with("");
    for (image, replicas, script, refusal) in [
        ("mariadb:11.4", 1, "mariadbd --datadir=/srv", ""),
        ("mysql:8.4", 2, "mysqld --datadir=/srv && change replication source to source_host = 'db-0.db'", ""),
        ("mysql:8.4", 2, "mysqld --datadir=/srv", "nothing in its manifests would copy"),
        ("mysql:8.4", 2, "mysqld --datadir=/srv && change master to db-0; clone instance from db-0", "a clone of MySQL"),
        ("mysql:8.4", 2, "mysqld --datadir=/srv/data && change master to db-0; clone instance from db-0", ""),
        ("mariadb:11.4", 3, "mariadbd --datadir=/srv --wsrep-cluster-address=gcomm://db", "without Galera"),
        ("postgres:17", 1, "PGDATA=/srv/data postgres", ""),
        ("postgres:17", 1, "PGDATA=/srv postgres", "top of its volume"),
        ("mongo:7.0", 1, "mongod --dbpath=/srv", ""),
        ("mongo:7.0", 1, "mongod --dbpath=/srv --replSet rs0", "it is a replica set"),
        ("redis:7.4", 1, "redis-server --dir /srv", ""),
        ("redis:7.4", 3, "redis-server --dir /srv --cluster-enabled yes", "Redis Cluster"),
        ("redis:7.4", 3, "redis-server --dir /srv && sentinel get-master-addr-by-name main", "Sentinel"),
    ] {
        let set = database(image, replicas, script);
        let restore = restore(&set, &basic);
        let checked = restore.require_suitable().and_then(|()| restore.require_place_for_old_files(&planned(&restore)));
        let said = checked.err().unwrap_or_default();
        assert!(
            said.contains(refusal) && said.contains("--of shop/db --backup latest") != refusal.is_empty(),
            "{script}: {said}"
        );
    }
}

#[test]
fn a_member_that_runs_is_named_with_the_ways_to_keep_its_data() {
    let pod = |name: &str, running_for: Option<i64>, restarts: u32| {
        let state = running_for.map(|seconds| json!({"running": {"startedAt": NOW - SignedDuration::from_secs(seconds)}}));
        let ready = json!([{"type": "Ready", "status": if running_for > Some(300) { "True" } else { "False" }}]);
        let status =
            json!({"containerStatuses": [{"name": "db", "state": state, "restartCount": restarts}], "conditions": ready});
        Pod::from_json(json!({"metadata": {"name": name}, "status": status}))
    };
    let set = database("mariadb:11.4", 2, "mariadbd");
    let policy = policy_with("");
    let refusal = |primary: &Pod, replica: &Pod, has_one_pod| {
        let members = [(primary, true), (replica, false)].map(|(pod, is_primary)| MemberPod {
            set: "db",
            container: "db",
            pod,
            is_primary,
        });
        restore(&set, &policy).refuse_running_members(&members, has_one_pod, NOW).err().unwrap_or_default()
    };
    let down = pod("db-0", None, 5);
    assert_eq!(refusal(&down, &pod("db-1", Some(2), 5), false), "", "it runs only between two crashes");
    let said = refusal(&down, &pod("db-1", Some(600), 0), false);
    assert!(said.contains("backup create -n shop db --pod db-1") && !said.contains("volume replace"), "{said}");
    let up = pod("db-0", Some(600), 0);
    assert!(refusal(&up, &pod("db-1", None, 5), false).contains("volume replace -n shop db --pod db-1"));
    let beside_unready = refusal(&up, &pod("db-1", Some(100), 0), false);
    assert!(beside_unready.contains("--pod db-0") && beside_unready.contains("take that of db-1"), "{beside_unready}");
    assert_eq!(refusal(&up, &Pod::default(), true), "");
}

#[test]
fn only_a_volume_that_is_certainly_too_small_is_refused() {
    let set = database("mariadb:11.4", 1, "mariadbd --datadir=/srv");
    let policy = policy_with("");
    let restore = restore(&set, &policy);
    let needed = restore.needed_room(1_000_000_000, &Inventory::parse("database\tshop\t3000000000\t1"));
    let claim = Claim::from_json(json!({"metadata": {"name": "data-db-0", "uid": "u"}}));
    let check = |free, can_expand| {
        let mut usage = DiskUsage::default();
        usage.free = free;
        restore.check_room(&claim, &VolumeFiles { pod: String::new(), mount: DataMount::default(), usage }, needed, can_expand)
    };
    assert_eq!(check(7_000_000_000, None), Ok(None));
    assert!(check(600_000_000, None).unwrap().is_some());
    let advice =
        |can_expand| ["kubectl patch", "--of shop/db"].map(|it| check(500_000_000, can_expand).unwrap_err().contains(it));
    assert_eq!([Some(true), Some(false), None].map(advice), [[true, false], [false, true], [true, true]]);
}

#[test]
fn the_folder_of_the_logs_is_exchanged_too_unless_it_is_on_a_volume_of_its_own() {
    let set = database("mariadb:11.4", 1, "mariadbd --datadir=/srv/data");
    let policy = policy_with("");
    let restore = restore(&set, &policy);
    let mut exchange = planned(&restore);
    let reported = ["/srv/data", "/srv/data/binlog", "/srv/redo", "/tmp"].map(str::to_owned);
    add_reported_folders(&mut exchange, restore.server, &reported).unwrap();
    assert_eq!(Vec::from_iter(&first_data_mounts(&exchange, restore.server)[0].folders), ["data", "redo"]);
    let misspelt = VolumeChoices { data: &["log".to_owned()], without: &[] };
    assert!(restore.require_known_volumes(misspelt).unwrap_err().ends_with("It has: data, logs"));
    let refusal = add_reported_folders(&mut exchange, restore.server, &["/logs/binlog".to_owned()]).unwrap_err();
    assert!(refusal.ends_with("--data-volume logs"), "{refusal}");
}

#[test]
fn a_server_without_an_identity_has_to_start_with_rows() {
    let backup = Some(RestoredBackup { id: "0844676bffff".to_owned(), has_rows: true });
    let exchange = Exchange { backup, replay: Some(Replay::default()), ..Exchange::default() };
    assert!(require_restored(&exchange, &Inventory::parse("database\t\t0\t0")).unwrap_err().contains("has started empty"));
    assert_eq!(require_restored(&exchange, &Inventory::parse("database\t\t100\t1")), Ok(()));
    assert_eq!(exchange.noun(), "restore of backup 0844676b");
    assert!(exchange.restores_dump("0844", None) && !exchange.restores_dump("0844", Some("shop/other")));
    let same_moment = RestoreRequest { moment: Some(Timestamp::default()), ..RestoreRequest::default() };
    assert!(!exchange.is_repeated_by(&same_moment));
}
