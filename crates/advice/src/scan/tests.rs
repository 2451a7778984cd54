use guardian_test_json::{at_mut, text};
use serde_json::{Value, json};

use super::*;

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
- {apiVersion: v1, kind: Service, metadata: {name: orders}, spec: {selector: {app: db, stateful-guardian.io/role: primary}}}
- {apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: s}, spec: {source: {persistentVolumeClaimName: data-db-1}}}
"#;
const SERVER: &str = "/0/spec/template/spec/containers/0";
const SNAPSHOT: &str = "/7";

/// The inventory after these changes. Each sets the value at a path, and `null` removes it.
fn inventory(changes: &[(&str, Value)]) -> Inventory {
    let mut objects: Value = serde_saphyr::from_str(SOUND).unwrap();
    for (path, value) in changes {
        let (parent, key) = path.rsplit_once('/').unwrap();
        match (at_mut(&mut objects, parent).unwrap(), value) {
            (Value::Array(items), _) => items[key.parse::<usize>().unwrap()] = value.clone(),
            (parent, Value::Null) => drop(parent.as_object_mut().unwrap().remove(key)),
            (parent, _) => parent[key] = value.clone(),
        }
    }
    let mut inventory = Inventory::default();
    inventory.is_cluster = true;
    for object in objects.as_array().unwrap() {
        inventory.add(
            Some(text(object, "/metadata/namespace")).filter(|name| !name.is_empty()).unwrap_or("shop"),
            Object::from_json(object.clone()),
        );
    }
    inventory
}

/// The tests do not depend on the day on which they run.
fn scan(inventory: &Inventory, will_ask: bool) -> Report {
    super::scan(inventory, jiff::civil::date(2026, 9, 1), will_ask)
}

fn rules(report: &Report) -> Vec<&'static str> {
    report.databases[0].risks.iter().map(|risk| risk.rule.name).collect()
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
        ("/6/spec/selector".to_owned(), json!({"app": "db"}), Some("service-leads-to-replica")),
        ("/0/spec/persistentVolumeClaimRetentionPolicy".to_owned(), json!({"whenDeleted": "Delete"}), Some("volumes-deleted")),
        (server("args"), json!(["--replicaof", "db-0.db-pods"]), Some("crash-loses-writes")),
        (server("args"), json!(["--appendonly", "no", "--replicaof", "db-0.db-pods"]), Some("crash-loses-writes")),
        // The file is in the image, and may say anything.
        (server("args"), json!(["/etc/redis.conf", "--replicaof", "db-0.db-pods"]), None),
        (SNAPSHOT.to_owned(), json!({}), Some("no-backup-found")),
        ("/2/allowVolumeExpansion".to_owned(), Value::Null, Some("disk-cannot-grow")),
        ("/4/spec/nodeName".to_owned(), json!("a"), Some("all-on-one-node")),
        ("/4/spec/priority".to_owned(), json!(0), Some("no-priority")),
        ("/4/spec/priority".to_owned(), json!(10000), None),
        (server("image"), json!("redis"), Some("floating-tag")),
        (server("image"), json!("redis:8-alpine"), Some("floating-tag")),
        (server("image"), json!("redis:7.0.15"), Some("end-of-life")),
        // Its end is announced, and has not come yet.
        (server("image"), json!("redis:8.0.5"), None),
        (server("image"), json!("bitnamilegacy/redis:8.2.1"), Some("frozen-image")),
        (server("image"), json!("docker.io/bitnami/redis:8.2.1"), Some("withdrawn-image")),
        (server("volumeMounts/0/mountPath"), json!("/mnt/redis"), Some("data-not-on-volume")),
        (server("args"), json!(["--save", "", "--replicaof", "db-0.db-pods"]), Some("not-persistent")),
        (server("args"), json!(["--save", "", "--appendonly", "yes", "--replicaof", "db-0.db-pods"]), None),
        (server("image"), json!("redis:latest@sha256:0"), None),
        ("/1/spec/maxUnavailable".to_owned(), json!(0), Some("budget-blocks-drains")),
        ("/1/spec/maxUnavailable".to_owned(), json!("50%"), Some("budget-allows-too-much")),
        ("/1".to_owned(), json!({}), Some("no-budget")),
        (server("readinessProbe"), json!({"tcpSocket": {"port": 6379}}), Some("update-does-not-wait")),
        (server("readinessProbe"), json!({"exec": {"command": ["redis-cli", "ping"]}}), Some("update-does-not-wait")),
        (server("readinessProbe"), json!({"exec": {"command": ["/opt/ready"]}}), None),
    ] {
        let mut expected = Vec::from_iter(rule);
        // The snapshot is one of a volume without the data.
        expected.extend((rule == Some("data-not-on-volume")).then_some("no-backup-found"));
        assert_eq!(rules_after(&[(&path, value.clone())]), expected, "{path}: {value}");
    }
}

/// A case of `testdata/backups.yaml`.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    case: String,
    counts: bool,
    objects: Vec<Value>,
    #[serde(default)]
    changes: BTreeMap<String, Value>,
}

#[test]
fn only_what_stores_the_data_of_this_database_counts_as_its_backup() {
    let cases: Vec<Case> = serde_saphyr::from_str(include_str!("testdata/backups.yaml")).unwrap();
    let mut wrong = Vec::new();
    for Case { case, counts, objects, changes } in cases {
        let changes = changes.iter().map(|(path, value)| (path.as_str(), value.clone())).chain([(SNAPSHOT, json!({}))]);
        let mut inventory = inventory(&changes.collect::<Vec<_>>());
        for object in objects {
            let object = written_out(object);
            let namespace =
                Some(text(&object, "/metadata/namespace")).filter(|name| !name.is_empty()).unwrap_or("shop").to_owned();
            inventory.add(&namespace, Object::from_json(object));
        }
        let report = scan(&inventory, false);
        if (report.databases[0].backups.is_empty(), rules(&report).contains(&"no-backup-found")) != (!counts, !counts) {
            wrong.push(case);
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// An object of a case. `is` names its kind, and a CronJob has only its `run` and further members of its `pod`.
fn written_out(mut short: Value) -> Value {
    let kind = match text(&short, "/is") {
        "job" => Kind::CRON_JOB,
        "map" => Kind::CONFIG_MAP,
        "velero" => Kind::VELERO,
        "k8up" => Kind::K8UP,
        "k8upPod" => Kind::K8UP_POD,
        "volsync" => Kind::VOLSYNC,
        "snapshot" => Kind::SNAPSHOT,
        "longhorn" => Kind::LONGHORN,
        "volume" => Kind::LONGHORN_VOLUME,
        "claim" => Kind::CLAIM,
        "kasten" => Kind::KASTEN,
        "stash" => Kind::STASH,
        "binding" => Kind::APP_BINDING,
        "kopiur" => Kind::KOPIUR,
        "kopiurSchedule" => Kind::KOPIUR_SCHEDULE,
        other => panic!("{other}"),
    };
    if let Some(run) = short["run"].as_str() {
        let mut pod = json!({"containers": [{"image": short.get("image").unwrap_or(&json!("tools")), "args": [run]}]});
        pod["volumes"] = short["volumes"].clone();
        short["spec"]["jobTemplate"] = json!({"spec": {"template": {"spec": pod}}});
    }
    let mut object = json!({"apiVersion": kind.api_version, "kind": kind.kind, "metadata": {"name": "daily"}});
    json_patch::merge(&mut object, &short);
    object
}

/// The report for workloads in the namespace `shop`.
fn report_of(objects: &[Value]) -> Report {
    let mut inventory = Inventory::default();
    for object in objects {
        inventory.add("shop", Object::from_json(object.clone()));
    }
    scan(&inventory, false)
}

/// A workload whose container has these members, and which has the PVC `data`.
fn workload(kind: &str, name: &str, container: &str) -> Value {
    let mut container: Value = serde_saphyr::from_str(&format!("{{{container}}}")).unwrap();
    container["name"] = "main".into();
    let pod = json!({"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]});
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {"template": {"spec": pod}}})
}

fn mounting(image: &str, path: &str) -> String {
    format!("image: '{image}', volumeMounts: [{{name: data, mountPath: {path}}}]")
}

#[test]
fn a_volume_holds_the_data_only_if_the_folder_of_the_image_or_the_arguments_is_on_it() {
    let above = "/var/lib/postgresql";
    for (container, is_lost) in [
        (mounting("postgres:17.6", above), true),
        (mounting("pgvector/pgvector:pg16", above), true),
        (mounting("mirror.example.com/library/postgres:17.6", above), true),
        (mounting("postgres:17.6", above) + ", env: [{name: PGDATA, value: /var/lib/postgresql/data/pg}]", true),
        (mounting("mongo:8.0.1", "/data"), true),
        (mounting("postgres:18.1", "/var/lib/postgresql/data"), true),
        (mounting("postgres:17.6", "/var/lib/postgresql/data") + ", args: [-D, /tmp/x]", true),
        (mounting("mysql:8.4.3", "/var/lib/mysql/data"), true),
        (mounting("bitnamilegacy/mysql:8.4.3", "/var/lib/mysql"), true),
        (mounting("rabbitmq:4.3.0", "/data"), true),
        (mounting("rabbitmq:4.3.0", "/var/lib/rabbitmq/mnesia"), false),
        (mounting("bitnamilegacy/mysql:8.4.3", "/bitnami/mysql"), false),
        (mounting("bitnamilegacy/mysql:8.4.3", "/srv") + ", env: [{name: MYSQL_DATA_DIR, value: /srv/sql}]", false),
        (mounting("postgres:17.6", above) + ", env: [{name: PGDATA, value: /var/lib/postgresql/pg}]", false),
        (mounting("postgres:17.6", above) + ", envFrom: [{secretRef: {name: db}}]", false),
        (mounting("postgres:17.6", "/var/lib/postgresql/data/"), false),
        (mounting("postgres:18.1", above), false),
        (mounting("postgres:latest", above), false),
        (mounting("shop/postgres:17.6", above), false),
        (mounting("mongo:8.0.1", "/data") + ", args: [--dbpath=/data/mongo]", false),
    ] {
        let report = report_of(&[workload("StatefulSet", "db", &container)]);
        assert_eq!(rules(&report).contains(&"data-not-on-volume"), is_lost, "{container}");
    }
}

#[test]
fn a_data_folder_of_which_the_manifests_show_nothing_is_named_as_not_checked() {
    let script = ", command: [sh, /scripts/start.sh]";
    for (container, is_named) in [
        (mounting("shop/postgres:17.6", "/srv"), true),
        (mounting("postgres:17.6", "/srv") + script, true),
        (mounting("postgres:17.6", "/var/lib/postgresql/data") + script, false),
        (mounting("postgres:17.6", "/var/lib/postgresql/data"), false),
    ] {
        let report = report_of(&[workload("StatefulSet", "db", &container)]);
        assert_eq!(report.not_checked.iter().any(|line| line.ends_with("the volume in shop/db.")), is_named, "{container}");
    }
}

#[test]
fn a_tag_that_names_only_the_major_version_of_postgres_moves() {
    for (tag, severity) in [("pg16", Some(LOW)), ("latest-pg16", Some(LOW)), ("latest", Some(MEDIUM)), ("0.8.0-pg16", None)] {
        let report = report_of(&[workload("StatefulSet", "db", &format!("image: 'pgvector/pgvector:{tag}'"))]);
        assert_eq!(
            report.databases[0].risks.iter().find(|risk| risk.rule.name == "floating-tag").map(|risk| risk.severity),
            severity
        );
    }
}

#[test]
fn a_deployment_is_listed_if_it_runs_a_server_and_not_if_it_runs_a_client() {
    for (container, is_server) in [
        ("image: postgres:17.6", true),
        ("image: redis:8.2.1, args: [--appendonly, 'yes']", true),
        ("image: shop/mysql-db:1, ports: [{containerPort: 3306}]", true),
        ("image: shop/tuned:1, command: [/usr/bin/redis-server]", true),
        ("image: shop/postgres-meta:1, ports: [{containerPort: 8080}]", false),
        ("image: postgres:17.6, command: [psql, -U, postgres]", false),
        ("image: redis:8.2.1, command: [sleep, infinity]", false),
        ("image: pgbouncer:1, ports: [{containerPort: 5432}], readinessProbe: {exec: {command: [pg_isready]}}", false),
        ("image: shop:1", false),
    ] {
        let report = report_of(&[workload("Deployment", "db", container)]);
        assert_eq!((report.databases.len(), report.left_out.len()), (usize::from(is_server), 0), "{container}");
    }
}

#[test]
fn a_deployment_can_start_a_second_server_on_its_volume() {
    let severity = |kind: &str, spec: Value, mode: &str| {
        let mut object = workload(kind, "db", &mounting("postgres:18.1", "/var/lib/postgresql"));
        json_patch::merge(&mut object["spec"], &spec);
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": {"accessModes": [mode]}});
        let report = report_of(&[object, claim]);
        report.databases[0].risks.iter().find(|risk| risk.rule.name == "second-server-on-volume").map(|risk| risk.severity)
    };
    let (shared, exclusive) = ("ReadWriteOnce", "ReadWriteOncePod");
    assert_eq!(severity("Deployment", json!({}), shared), Some(HIGH));
    assert_eq!(severity("Deployment", json!({"replicas": 2, "strategy": {"type": "Recreate"}}), shared), Some(HIGH));
    assert_eq!(severity("Deployment", json!({}), exclusive), Some(MEDIUM));
    assert_eq!(severity("Deployment", json!({"strategy": {"rollingUpdate": {"maxUnavailable": 1}}}), exclusive), None);
    assert_eq!(severity("Deployment", json!({"strategy": {"type": "Recreate"}}), shared), None);
    assert_eq!(severity("StatefulSet", json!({}), shared), None);
    assert_eq!(severity("StatefulSet", json!({"replicas": 2}), shared), Some(HIGH));
}

#[test]
fn helm_deletes_the_claim_of_a_rendered_chart_unless_it_is_kept() {
    let is_deleted = |metadata: Value| {
        let mut claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata});
        claim["metadata"]["name"] = "data".into();
        rules(&report_of(&[workload("Deployment", "db", &mounting("mongo:8.0.1", "/data/db")), claim]))
            .contains(&"volumes-deleted")
    };
    let labels = json!({"app.kubernetes.io/managed-by": "Helm"});
    assert!(is_deleted(json!({"labels": labels})));
    assert!(!is_deleted(json!({"labels": labels, "annotations": {"helm.sh/resource-policy": "keep"}})) && !is_deleted(json!({})));
}

#[test]
fn a_cache_comes_last_and_the_next_step_is_for_a_database_that_survives_a_restart() {
    let redis = workload("StatefulSet", "a-redis", &mounting("redis:latest", "/data"));
    let sound = workload("StatefulSet", "z-sound", &mounting("postgres:18.1", "/var/lib/postgresql"));
    let (bare, deployment) =
        (workload("StatefulSet", "bare", "image: postgres:18.1"), workload("Deployment", "d", "image: mongo"));
    let next = |objects: &[Value]| report_of(objects).next().map(|database| database.set.clone());
    let all = [redis.clone(), sound, bare, deployment];
    let report = report_of(&all);
    let last = report.databases.last().unwrap();
    assert!(last.set == "a-redis" && last.cache && last.risks.iter().all(|risk| risk.severity != HIGH));
    assert!(last.risks.iter().any(|risk| risk.remedy.contains("Do not skip CONFIG SET")));
    assert_eq!(next(&all).as_deref(), Some("z-sound"));
    assert_eq!(next(&[all[0].clone(), all[2].clone(), all[3].clone()]), None);
    // A Redis by itself may well be the database.
    let alone = report_of(&[redis]);
    assert!(alone.count(HIGH) == 1 && alone.next().is_some());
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
        assert!(questions.policy.as_ref().is_some_and(guardian_policy::Policy::is_basic) && questions.pods.len() == 3);
        report.add_answers(vec![vec![answer("db-0", Ok("ok: Fine."), 9), answer("db-1", Ok("ok: Fine."), 9), last]]);
        (rules(&report), report.not_checked.len())
    };
    assert_eq!(after(answer("db-2", Ok("ok: Fine."), 79)), (vec![], 0));
    assert_eq!(after(answer("db-2", Ok("warning: It lags. Wait."), 91)), (vec!["disk-nearly-full", "preflight"], 0));
    assert_eq!(after(answer("db-2", Ok("error: The hooks cannot log in. [not-checked]"), 9)), (vec!["crash-loses-writes"], 1));
    assert_eq!(after(answer("db-2", Ok("warning: The policy protects 3 of 5 voters."), 9)), (vec!["preflight"], 0));
    assert_eq!(after(answer("db-2", Err("no result within 30 s"), 9)), (vec!["crash-loses-writes"], 1));
}

#[test]
fn the_rule_of_a_line_decides_whether_a_restart_is_safe_and_how_severe_it_is() {
    let after = |line: &str| {
        let mut report = scan(&inventory(&[]), true);
        report.add_answers(vec![vec![Answer {
            pod: "db-0".to_owned(),
            preflight: Some(Ok(line.to_owned())),
            ..Answer::default()
        }]]);
        (report.next().is_some(), report.databases[0].risks[0].severity)
    };
    assert_eq!(after("warning: It saves nothing. [not-persistent]"), (false, MEDIUM));
    assert_eq!(after("error: It is in an emptyDir. [data-not-on-volume]"), (false, HIGH));
    assert_eq!(after("warning: The volume is slow."), (true, MEDIUM));
    assert_eq!(after("warning: No login. [password-rejected]"), (true, HIGH));
}

#[test]
fn the_guardians_backups_are_not_recommended_for_an_image_without_the_tools() {
    let mut report = scan(&inventory(&[(SNAPSHOT, json!({}))]), true);
    let line = "warning: The guardian cannot back it up. Use snapshots. [cannot-be-backed-up]";
    report.add_answers(vec![vec![Answer { pod: "db-0".to_owned(), preflight: Some(Ok(line.to_owned())), ..Answer::default() }]]);
    assert_eq!(rules(&report), ["no-backup-found"]);
    assert_eq!(report.databases[0].risks[0].remedy, "The guardian cannot back it up. Use snapshots.");
}

#[test]
fn an_unknown_program_gets_the_advice_for_any_data_as_low_risks() {
    let found = |mounts: Value, lacking: &[&'static str]| {
        let mut changes = vec![(SERVER, json!({"name": "app", "image": "app:1", "volumeMounts": mounts}))];
        changes.extend(lacking.iter().map(|object| (*object, json!({}))));
        let report = scan(&inventory(&changes), false);
        assert_eq!(report.count(LOW), report.left_out[0].risks.len());
        Vec::from_iter(report.left_out[0].risks.iter().map(|risk| risk.rule.name))
    };
    let data = json!([{"name": "data", "mountPath": "/data"}]);
    assert_eq!(found(data.clone(), &[SNAPSHOT, "/1"]), ["no-backup-found", "no-budget"]);
    assert_eq!([found(data, &[]), found(json!([]), &[SNAPSHOT, "/1"])], [[""; 0]; 2]);
}
