use serde_json::{Value, json};

use super::*;
use crate::kubernetes::text;

/// A replicated Redis without any risk.
const SOUND: &str = r#"
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 3
    serviceName: db-pods
    template:
      metadata: {labels: {app: db}}
      spec:
        containers:
        - name: redis
          image: redis:8.2.1
          args: [--appendonly, "yes", --replicaof, db-0.db-pods]
          readinessProbe: {exec: {command: [sh, -c, "redis-cli info | grep -v master_link_status:down"]}}
          volumeMounts: [{name: data, mountPath: /data}]
    volumeClaimTemplates: [{metadata: {name: data}}]
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, allowVolumeExpansion: true,
   metadata: {name: disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
- {apiVersion: v1, kind: Pod, metadata: {name: db-0}, spec: {nodeName: a}, status: {phase: Running}}
- {apiVersion: v1, kind: Pod, metadata: {name: db-1}, spec: {nodeName: b}, status: {phase: Running}}
- {apiVersion: v1, kind: Pod, metadata: {name: db-2}, spec: {nodeName: a}, status: {phase: Running}}
- {apiVersion: v1, kind: Service, metadata: {name: orders}, spec: {selector: {app: db}}}
- {apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: s}, spec: {source: {persistentVolumeClaimName: data-db-1}}}
"#;
const SERVER: &str = "/0/spec/template/spec/containers/0";
const SNAPSHOT: &str = "/7";

/// The inventory after these changes. Each sets the value at a path, and `null` removes it.
fn inventory(changes: &[(&str, Value)]) -> Inventory {
    let mut objects: Value = serde_saphyr::from_str(SOUND).unwrap();
    for (path, value) in changes {
        let (parent, key) = path.rsplit_once('/').unwrap();
        match (objects.pointer_mut(parent).unwrap(), value) {
            (Value::Array(items), _) => items[key.parse::<usize>().unwrap()] = value.clone(),
            (parent, Value::Null) => drop(parent.as_object_mut().unwrap().remove(key)),
            (parent, _) => parent[key] = value.clone(),
        }
    }
    let mut inventory = Inventory::default();
    inventory.is_cluster = true;
    for object in objects.as_array().unwrap() {
        inventory
            .add(Some(text(object, "/metadata/namespace")).filter(|name| !name.is_empty()).unwrap_or("shop"), object.clone());
    }
    inventory
}

fn rules(report: &Report) -> Vec<&'static str> {
    report.databases[0].risks.iter().map(|risk| risk.rule).collect()
}

fn rules_after(changes: &[(&str, Value)]) -> Vec<&'static str> {
    rules(&scan(&inventory(changes), false))
}

#[test]
fn each_risk_is_found_alone_and_a_sound_database_has_none() {
    let server = |field: &str| format!("{SERVER}/{field}");
    let none: [&str; 0] = [];
    assert_eq!(rules_after(&[]), none);
    for (path, value, rule) in [
        (server("volumeMounts"), Value::Null, Some("data-not-on-volume")),
        ("/0/spec/persistentVolumeClaimRetentionPolicy".to_owned(), json!({"whenDeleted": "Delete"}), Some("volumes-deleted")),
        (server("args"), json!(["--replicaof", "db-0.db-pods"]), Some("crash-loses-writes")),
        (server("args"), json!(["--appendonly", "no", "--replicaof", "db-0.db-pods"]), Some("crash-loses-writes")),
        // The file is in the image, and may say anything.
        (server("args"), json!(["/etc/redis.conf", "--replicaof", "db-0.db-pods"]), None),
        (SNAPSHOT.to_owned(), json!({}), Some("no-backup-found")),
        ("/2/allowVolumeExpansion".to_owned(), Value::Null, Some("disk-cannot-grow")),
        ("/4/spec/nodeName".to_owned(), json!("a"), Some("all-on-one-node")),
        (server("image"), json!("redis"), Some("floating-tag")),
        (server("image"), json!("redis:8-alpine"), Some("floating-tag")),
        (server("image"), json!("redis:latest@sha256:0"), None),
        ("/1/spec/maxUnavailable".to_owned(), json!(0), Some("budget-blocks-drains")),
        ("/1/spec/maxUnavailable".to_owned(), json!("50%"), Some("budget-allows-too-much")),
        ("/1".to_owned(), json!({}), Some("no-budget")),
        (server("readinessProbe"), json!({"tcpSocket": {"port": 6379}}), Some("update-does-not-wait")),
        (server("readinessProbe"), json!({"exec": {"command": ["redis-cli", "ping"]}}), Some("update-does-not-wait")),
        (server("readinessProbe"), json!({"exec": {"command": ["/opt/ready"]}}), None),
    ] {
        assert_eq!(rules_after(&[(&path, value.clone())]), Vec::from_iter(rule), "{path}: {value}");
    }
}

#[test]
fn only_what_takes_this_database_counts_as_its_backup() {
    let job = |namespace: &str, command: &str| {
        let pod = json!({"containers": [{"name": "db", "image": "db", "args": command.split(' ').collect::<Vec<_>>()}]});
        let metadata = json!({"name": "nightly", "namespace": namespace});
        json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": metadata, "spec": {"jobTemplate": {"spec": {"template": {"spec": pod}}}}})
    };
    let object = |version: &str, kind: &str, namespace: &str, spec: Value| json!({"apiVersion": version, "kind": kind, "metadata": {"name": "daily", "namespace": namespace}, "spec": spec});
    let velero = |template: Value| object("velero.io/v1", "Schedule", "velero", json!({"template": template}));
    let volsync = |claim: &str| object("volsync.backube/v1alpha1", "ReplicationSource", "shop", json!({"sourcePVC": claim}));
    let mut suspended = job("shop", "redis-cli -h orders --rdb /out");
    suspended["spec"]["suspend"] = true.into();
    for (object, counts) in [
        (job("shop", "redis-cli -h orders --rdb /out"), true),
        (job("shop", "redis-cli -h db-0.db-pods --rdb /out"), true),
        (job("tools", "redis-cli -h orders.shop.svc.cluster.local --rdb /out"), true),
        (job("backups", "backup create db --namespace=shop"), true),
        (job("backups", "backup prove db --namespace=shop"), false),
        (job("shop", "redis-cli -h orders.bank.svc --rdb /out"), false),
        (job("bank", "redis-cli -h orders --rdb /out"), false),
        (job("shop", "redis-cli -h other --rdb /out"), false),
        (job("shop", "redis-cli -h orders flushall"), false),
        (suspended, false),
        (velero(json!({})), true),
        (velero(json!({"includedNamespaces": ["sh*"], "labelSelector": {"matchLabels": {"app": "db"}}})), true),
        (velero(json!({"includedNamespaces": ["bank"]})), false),
        (velero(json!({"excludedNamespaces": ["shop"]})), false),
        (velero(json!({"labelSelector": {"matchLabels": {"app": "web"}}})), false),
        (object("k8up.io/v1", "Schedule", "shop", json!({"backup": {}})), true),
        (object("k8up.io/v1", "Schedule", "shop", json!({"prune": {}})), false),
        (object("k8up.io/v1", "Schedule", "bank", json!({"backup": {}})), false),
        (volsync("data-db-0"), true),
        (volsync("data-web-0"), false),
    ] {
        assert_eq!(rules_after(&[(SNAPSHOT, object.clone())]).is_empty(), counts, "{object}");
    }
}

#[test]
fn what_an_operator_owns_gets_no_advice() {
    let owners = json!([{"kind": "RedisFailover", "name": "db", "controller": true}]);
    let report = scan(&inventory(&[("/0/metadata/ownerReferences", owners), (SNAPSHOT, json!({}))]), false);
    assert!(report.databases.is_empty());
    assert_eq!(report.left_out[0].why, "the operator of RedisFailover db manages it");
}

#[test]
fn what_could_not_be_listed_is_named_and_proves_nothing() {
    let mut inventory = inventory(&[("/1", json!({}))]);
    inventory.add_unread(Kind::BUDGET, Some("shop"));
    inventory.add_unread(Kind::VELERO, None);
    let report = scan(&inventory, false);
    assert!(rules(&report).is_empty() && !report.backups_searched.contains(&Kind::VELERO.title));
    let gaps = [
        "The PodDisruptionBudgets in shop could not be listed.",
        "The Schedules of Velero of the whole cluster could not be listed.",
    ];
    assert_eq!(Vec::from_iter(&report.not_checked), gaps);
}

#[test]
fn the_answers_of_the_pods_replace_what_the_manifests_suggest_unless_one_has_failed() {
    let answer = |pod: &str, preflight: Result<&str, &str>, percent: u8| Answer {
        pod: pod.to_owned(),
        role: Some(Ok("replica\n".to_owned())),
        preflight: Some(preflight.map(str::to_owned).map_err(str::to_owned)),
        disks: Some(Ok(format!("Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/a 100 9 9  {percent}% /data\n"))),
    };
    let after = |last: Answer| {
        let mut report = scan(&inventory(&[(&format!("{SERVER}/args"), json!(["--replicaof", "db-0.db-pods"]))]), true);
        let questions = report.databases[0].questions.as_ref().unwrap();
        assert!(questions.policy.as_ref().is_some_and(crate::policy::Policy::is_basic) && questions.pods.len() == 3);
        report.add_answers(vec![vec![answer("db-0", Ok("ok: Fine."), 9), answer("db-1", Ok("ok: Fine."), 9), last]]);
        (rules(&report), report.not_checked.len())
    };
    assert_eq!(after(answer("db-2", Ok("ok: Fine."), 79)), (vec![], 0));
    assert_eq!(after(answer("db-2", Ok("warning: It lags. Wait."), 91)), (vec!["disk-nearly-full", "preflight"], 0));
    assert_eq!(after(answer("db-2", Ok("error: The hooks cannot log in."), 9)), (vec!["crash-loses-writes"], 1));
    assert_eq!(after(answer("db-2", Err("no result within 30 s"), 9)), (vec!["crash-loses-writes"], 1));
}
