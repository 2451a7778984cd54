use guardian_objects::names;
use serde_json::json;
use std::collections::BTreeMap;

use super::*;

const ON_CLAIM: &str = "volumeMounts: [{name: claim, mountPath: /data}]";
const ON_EMPTY_DIR: &str = "volumeMounts: [{name: scratch, mountPath: /data}]";
const NO_VOLUME: &str = "error: It is on an emptyDir. [data-not-on-volume]";
const NO_FILE: &str = "ok: It logs in.\nwarning: It saves nothing. [not-persistent]";

/// `container` has further members of the container.
fn set(image: &str, replicas: u32, container: &str) -> StatefulSet {
    let mut own = json!({"name": "server", "image": image});
    json_patch::merge(&mut own, &serde_saphyr::from_str(&format!("{{{container}}}")).unwrap());
    let volumes = json!([
        {"name": "scratch", "emptyDir": {}},
        {"name": "brief", "ephemeral": {}},
        {"name": "named", "persistentVolumeClaim": {"claimName": "named"}},
        {"name": "node", "hostPath": {"path": "/srv"}},
    ]);
    let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [own], "volumes": volumes}});
    let spec = json!({"replicas": replicas, "template": template, "volumeClaimTemplates": [{"metadata": {"name": "claim"}}]});
    StatefulSet::from_json(json!({"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}))
}

fn pod(ordinal: u32, is_primary: Option<bool>, preflight: &str) -> Pod {
    let preflight = Some(preflight.to_owned()).filter(|output| !output.is_empty());
    Pod { name: format!("db-{ordinal}"), restarts: true, is_primary, preflight, ..Pod::default() }
}

fn loss(set: &StatefulSet, pods: &[Pod]) -> String {
    Subject::new(set, &[]).loss(pods).unwrap_or_default()
}

#[test]
fn the_manifests_show_a_loss_for_every_database_and_none_if_it_has_a_volume() {
    let known = guardian_recognition::Database::all().filter_map(|database| database.description.signs.images.first());
    for image in known.map(String::as_str).chain(["cassandra", "clickhouse"]) {
        let stores = "args: [jetstream, storage raft]";
        for (volume, is_lost) in [("scratch", true), ("brief", true), ("claim", false), ("named", false), ("node", false)] {
            let set = set(image, 1, &format!("{stores}, volumeMounts: [{{name: {volume}, mountPath: /data}}]"));
            assert_eq!(
                loss(&set, &[pod(0, None, "")]).starts_with("a restart empties StatefulSet db. "),
                is_lost,
                "{image} {volume}"
            );
        }
        assert_ne!(loss(&set(image, 1, stores), &[pod(0, None, "")]), "", "{image}");
    }
}

#[test]
fn what_keeps_no_data_may_restart_without_a_volume() {
    let arbiter = "env: [{name: MONGODB_REPLICA_SET_MODE, value: arbiter}]";
    for (image, container, is_lost) in [
        ("memcached", ON_EMPTY_DIR, false),
        ("pgbouncer", "", false),
        ("redis", "command: [redis-sentinel], volumeMounts: [{name: scratch, mountPath: /data}]", false),
        ("nats", "", false),
        ("mongo", arbiter, false),
        ("shop/web", "", false),
        ("shop/web", "volumeMounts: [{name: scratch, mountPath: /tmp}]", false),
        ("shop/store", "volumeMounts: [{name: scratch, mountPath: /data}, {name: claim, mountPath: /srv}]", false),
        ("shop/store", ON_EMPTY_DIR, true),
    ] {
        assert_eq!(!loss(&set(image, 1, container), &[pod(0, None, "")]).is_empty(), is_lost, "{image} {container}");
    }
}

#[test]
fn a_volume_helps_only_if_the_data_is_written_to_it() {
    for (image, container, why) in [
        ("postgres", "env: [{name: PGDATA, value: /pg}]", "The data folder /pg is on no"),
        ("postgres", "env: [{name: PGDATA, value: /data/pg}]", ""),
        ("redis", "args: [--save, '']", "saves no data"),
        ("redis", "args: [--save, '', --appendonly, 'no']", "saves no data"),
        ("redis", "args: [sh, -c, \"echo '\\nsave \\\"\\\"\\n' | redis-server -\"]", "saves no data"),
        ("redis", "args: [--save, '', --appendonly, 'yes']", ""),
        ("redis", "args: [--save, '60 1']", ""),
        ("valkey/valkey", "args: [--save, ''], envFrom: [{secretRef: {name: unseen}}]", ""),
        ("bitnami/redis", "args: [--save, '']", ""),
        ("redis", "args: []", ""),
    ] {
        let said = loss(&set(image, 1, &format!("{container}, {ON_CLAIM}")), &[pod(0, None, "")]);
        assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{image} {container}: {said}");
    }
}

#[test]
fn a_pod_shows_a_loss_by_the_name_of_its_rule_and_not_by_its_words() {
    let set = set("redis", 1, ON_CLAIM);
    for (output, why) in [
        (NO_VOLUME, "a restart empties StatefulSet db. It is on an emptyDir."),
        (NO_FILE, "a restart empties StatefulSet db. It saves nothing."),
        ("warning: It has only snapshots, on no volume. [loses-writes]", ""),
        ("error: It is on an emptyDir.", ""),
        ("ok: It is on a volume. [data-not-on-volume]", ""),
    ] {
        assert_eq!(loss(&set, &[pod(0, Some(true), output)]), why);
    }
}

#[test]
fn only_a_replica_whose_primary_keeps_the_data_may_lose_its_own() {
    let (one_set, sound) = (set("redis", 2, ON_CLAIM), "ok: It saves.");
    assert_eq!(loss(&one_set, &[pod(0, Some(true), sound), pod(1, Some(false), NO_FILE)]), "");
    for of_replica in [sound, NO_FILE] {
        let said = loss(&one_set, &[pod(0, Some(false), of_replica), pod(1, Some(true), NO_FILE)]);
        assert!(said.contains("the primary db-1, and its replicas can then copy the empty database"), "{said}");
    }
    assert!(loss(&set("mongo", 3, ON_EMPTY_DIR), &[pod(0, None, ""), pod(1, None, "")]).contains("nothing shows that they get"));

    let replicas = set("redis", 2, &format!("args: [--replicaof, main-0.main, '6379'], {ON_EMPTY_DIR}"));
    assert_eq!(loss(&replicas, &[pod(0, Some(false), NO_VOLUME), pod(1, None, "")]), "");
    assert_ne!(loss(&replicas, &[pod(0, Some(true), NO_VOLUME)]), "", "it was promoted");
    assert_ne!(loss(&replicas, &[pod(0, Some(false), "error: It is not connected.")]), "", "it may be the last copy");
}

#[test]
fn a_pod_that_is_not_restarted_loses_nothing() {
    let set = set("redis", 1, ON_EMPTY_DIR);
    assert_eq!(loss(&set, &[Pod { restarts: false, ..pod(0, Some(true), NO_VOLUME) }]), "");
    assert_eq!(loss(&set, &[]), "");
}

#[test]
fn a_preflight_without_names_of_rules_is_not_asked() {
    let policy = |command: &str| {
        let text = format!(
            "apiVersion: {}\nkind: {}\ntasks: {{preflight: {{command: [{command}]}}}}",
            guardian_policy::API_VERSION,
            guardian_policy::KIND
        );
        guardian_policy::parse("db", &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).unwrap()
    };
    let set = set("redis", 1, ON_CLAIM);
    let is_own = |command| Subject::question(Some(&policy(command)), None).is_some_and(|question| question.is_own);
    assert!(is_own("echo, 'warning: No file. [not-persistent]'") && !is_own("echo, 'warning: No file.'"));
    assert_eq!(Subject::new(&set, &[]).basic_engine().unwrap().name, "redis-basic");
}

#[test]
fn a_change_that_waits_for_the_next_start_is_compared_with_the_running_server() {
    let mounts = "volumeMounts: [{name: claim, mountPath: /data}, {name: conf, mountPath: /conf}]";
    let with = |args: &str| {
        let mut set = set("redis:7", 1, &format!("args: [/conf/redis.conf, {args}], {mounts}"));
        set.pod_spec_mut().or_create().volumes_mut().set(json!([{"name": "conf", "configMap": {"name": "conf"}}]));
        set
    };
    let mut spec = with("").pod_spec().clone();
    spec.volumes_mut().push(Volume::from_json(json!({"name": "claim", "persistentVolumeClaim": {"claimName": "claim-db-0"}})));
    for (args, file, appends, why) in [
        ("", "save 5 1", "no", ""),
        ("", "appendonly yes", "yes", ""),
        ("--appendonly, 'no'", "appendonly yes", "no", ""),
        ("", "appendonly yes", "no", "CONFIG SET appendonly yes"),
        ("--appendonly, 'yes'", "", "no", "CONFIG SET appendonly yes"),
        ("", "dir /tmp", "no", "/tmp, which is on no PVC"),
        ("", "dir /data/new", "no", "the folder `new`"),
    ] {
        let map = Object::from_json(json!({"kind": "ConfigMap", "metadata": {"name": "conf"}, "data": {"redis.conf": file}}));
        let answer = guardian_ledger::Inspected::parse(&format!("folder: /data\nsetting: appendonly {appends}"));
        let running =
            Pod { spec: spec.clone(), server: answer.map(|answer| answer.server), ..pod(0, Some(true), "ok: It saves.") };
        let said = Subject::new(&with(args), &[&map]).loss(&[running]).unwrap_or_default();
        assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{args} {file}: {said}");
    }
}

#[test]
fn a_claim_above_the_volume_of_the_image_keeps_nothing_unless_the_pod_says_so() {
    let set = set("postgres:17", 1, "volumeMounts: [{name: named, mountPath: /var/lib/postgresql}]");
    let running = |preflight| Pod { spec: set.pod_spec().clone(), ..pod(0, None, preflight) };
    assert!(loss(&set, &[running("")]).contains("hides the PVC"));
    assert_eq!(loss(&set, &[running("ok: It is on a volume.")]), "");
}

#[test]
fn an_etcd_without_a_shell_is_not_restarted_if_its_manifest_names_it_by_its_address() {
    let address = json!({"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}});
    let cases = [
        (json!(["--initial-advertise-peer-urls=http://$(IP):2380"]), true),
        (json!(["--initial-advertise-peer-urls", "http://$(IP):2380"]), true),
        (json!(["--initial-advertise-peer-urls=http://$(HOSTNAME).etcd:2380", "--listen-peer-urls=http://$(IP):2380"]), false),
    ];
    for (args, is_refused) in cases {
        let spec = PodSpec::from_json(json!({"containers": [{"name": "etcd", "args": args, "env": [address]}]}));
        let pod = Pod { restarts: true, spec, ..Pod::default() };
        assert_eq!(outage(&[pod.clone(), pod]).is_some(), is_refused, "{args}");
    }
}

#[test]
fn a_server_that_gets_no_stop_signal_is_not_left_to_kubernetes() {
    let under_shell = Pod { inspect: format!("error: A shell is process 1. [{NO_STOP_SIGNAL}]"), ..pod(0, Some(true), "") };
    assert!(loss_without_stop_command(std::slice::from_ref(&under_shell)).is_some_and(|loss| loss.contains("no stop signal")));
    assert_eq!(loss_without_stop_command(&[Pod { restarts: false, ..under_shell }, pod(1, Some(false), "")]), None);
}
