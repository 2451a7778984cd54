//! `guardian new` without `--for`: it chooses the policy that fits each kind of chart, and refuses one that would work against it.

use std::fs;
use std::path::PathBuf;

use guardian_policy::Engine;

use super::command::guardian;

/// The example of a built-in policy, and its other kinds of chart.
fn fixtures(engine: &str) -> Vec<PathBuf> {
    let charts = fs::read_dir(format!("engines/{engine}/tests/charts")).into_iter().flatten();
    let charts = charts.map(|entry| entry.expect("a file").path()).filter(|path| path.extension().is_some_and(|it| it == "yaml"));
    charts.chain([PathBuf::from(format!("examples/{engine}/statefulset.yaml"))]).collect()
}

/// The lines of lint that are about the policy or its fit. Test charts have other faults on purpose, such as no persistent volume.
fn findings(policy: &str, manifests: &str) -> Vec<String> {
    let lint = guardian(&["lint", "-f", "-"], &format!("{policy}---\n{manifests}")).stdout;
    assert!(lint.contains("(valid policies: "), "{lint}");
    let of_the_chart = ["data-on-empty-dir", "failover-weak", "no-resources"];
    let is_finding = |line: &&str| line.contains(": error ") || line.contains(": warning ");
    lint.lines()
        .filter(is_finding)
        .filter(|line| !of_the_chart.iter().any(|rule| line.contains(rule)))
        .map(str::to_owned)
        .collect()
}

/// A fixture can give the arguments of `guardian new` in a line `# new: ARGUMENTS`.
#[test]
fn each_fixture_gets_the_policy_of_its_folder_and_lint_is_quiet() {
    let mut wrong = Vec::new();
    for engine in Engine::all() {
        for file in fixtures(engine.name) {
            let manifests = fs::read_to_string(&file).expect("a fixture");
            let own = manifests.lines().take(10).find_map(|line| line.strip_prefix("# new: ")).unwrap_or_default();
            let mut arguments: Vec<&str> = ["new", "-f", "-"].into_iter().chain(own.split_whitespace()).collect();
            if engine.card.frozen {
                assert!(
                    !guardian(&arguments, &manifests).stdout.contains(&format!("from: {}\n", engine.name)),
                    "{}",
                    engine.name
                );
                arguments.extend(["--for", engine.name]);
            }
            let written = guardian(&arguments, &manifests);
            let chosen: Vec<&str> = written.stdout.lines().filter_map(|line| line.strip_prefix("    from: ")).collect();
            if chosen.is_empty() || chosen.iter().any(|from| *from != engine.name) {
                wrong.push(format!("{}: {chosen:?} {}", file.display(), written.stderr));
            }
            wrong.extend(findings(&written.stdout, &manifests).iter().map(|line| format!("{}: {line}", file.display())));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// A StatefulSet with three pods, whose containers are `containers`, and which mounts a ConfigMap with `file`.
fn chart(name: &str, containers: &str, file: &str) -> String {
    format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}-files}}\ndata: {{file: {file:?}}}\n---\n\
         apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: {name}, labels: {{app: {name}}}}}\n\
         spec:\n  replicas: 3\n  podManagementPolicy: Parallel\n  selector: {{matchLabels: {{app: {name}}}}}\n  \
         volumeClaimTemplates: [{{metadata: {{name: data}}}}]\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    spec:\n      \
         volumes: [{{name: files, configMap: {{name: {name}-files}}}}]\n      \
         containers: [{{name: server, volumeMounts: [{{name: data, mountPath: /data}}], {containers}}}]\n"
    )
}

#[test]
fn a_policy_that_would_work_against_the_chart_is_refused_with_the_reason_and_the_one_that_fits() {
    let members = "env: [{name: ETCD_INITIAL_CLUSTER, value: 'a=http://a:2380,b=http://b:2380'}]";
    for (named, containers, file, reason, fitting) in [
        ("redis-failover", "image: redis}, {name: watch, command: [redis-sentinel]", "", "Sentinel chooses", "redis-sentinel"),
        ("redis", "image: valkey", "cluster-enabled yes", "cluster mode", "redis-basic"),
        ("etcd", &format!("image: etcd, {members}"), "", "ETCD_INITIAL_CLUSTER names all members", "etcd-basic"),
        ("postgres", "image: postgres, command: [patroni]", "", "Patroni chooses", "postgres-basic"),
        ("mysql-basic", "image: mariadb", "wsrep_on=ON\nmariadbd --wsrep-new-cluster", "a Galera cluster", "galera-basic"),
        ("mysql", "image: nats:2-alpine", "", "it runs NATS", "nats-basic"),
    ] {
        let manifests = chart("db", containers, file);
        let refused = guardian(&["new", "--for", named, "-f", "-"], &manifests);
        assert_eq!((refused.code, refused.stdout.as_str()), (Some(1), ""), "{named}");
        assert!(refused.stderr.contains(reason) && refused.stderr.contains(&format!("chooses {fitting}")), "{}", refused.stderr);
        assert_eq!(findings(&guardian(&["new", "-f", "-"], &manifests).stdout, &manifests), [""; 0], "{fitting}");
    }
}

#[test]
fn the_policy_has_what_this_chart_needs() {
    let follows = "case $HOSTNAME in *-0) ;; *) echo replicaof db-0.db 6379;; esac";
    for (named, containers, file, wanted) in [
        (None, "image: redis", follows, "`guardian new --for redis-failover` writes one that has"),
        (Some("redis-failover"), "image: redis", follows, "`CONFIG SET appendonly yes`"),
        (None, "image: redis, args: [--replicaof, main, '6379']", "", "without: [preStop, writes]\n"),
        (None, "image: 'quay.io/coreos/etcd:v3.6.0'", "", "inject: {shell: busybox:1.37-musl}"),
        (Some("kafka"), "image: kafka", "log.dirs=/data/topics", "with: {dataFolder: /data/topics}\n"),
        (Some("kafka"), "image: kafka", "", "# - the manifests do not name the folder of the data: if it is not /data/logs"),
        (Some("kafka"), "image: kafka", "listeners=SASL_PLAINTEXT://:9092", "# - the StatefulSet has `SASL_`"),
        (
            Some("postgres"),
            "image: postgres, securityContext: {runAsUser: 999}, env: [{name: PGDATA, value: /data}]",
            "",
            "only if no pod has data",
        ),
    ] {
        let arguments: Vec<&str> =
            ["new", "-f", "-"].into_iter().chain(named.into_iter().flat_map(|name| ["--for", name])).collect();
        let written = guardian(&arguments, &chart("db", containers, file));
        assert!(written.stdout.contains(wanted), "{wanted}\n{}{}", written.stdout, written.stderr);
    }
}

/// A full policy would make the other pods copies of the first one.
#[test]
fn in_doubt_the_policy_is_the_one_that_changes_no_data() {
    let plain = chart("db", "image: redis", "");
    let without_its_files = plain.split_once("---\n").expect("two documents").1.to_owned();
    for (manifests, from, why) in [
        (plain.clone(), "from: redis-basic\n", "To have the guardian form the cluster"),
        (
            chart("db", "image: redis, args: [--appendonly, 'yes', --min-replicas-to-write, '1']", ""),
            "from: redis-failover\n",
            "If the pods are meant to be independent",
        ),
        (without_its_files, "from: redis-basic\n", "The ConfigMap db-files was not found"),
        (format!("{plain}status: {{replicas: 3}}\n"), "from: redis-basic\n", "The pods are running"),
    ] {
        let policy = guardian(&["new", "-f", "-"], &manifests).stdout;
        assert!(policy.contains(from) && policy.contains(why), "{why}\n{policy}");
    }
}

#[test]
fn each_set_gets_a_policy_or_a_reason() {
    let sets =
        [("cache", "image: valkey"), ("search", "image: elasticsearch"), ("web", "image: shop"), ("bus", "image: nats:2-alpine")];
    let manifests = sets.map(|(name, containers)| chart(name, containers, ""));
    let all = guardian(&["new", "-f", "-"], &manifests.join("---\n"));
    let names: Vec<&str> = all.stdout.lines().filter_map(|line| line.strip_prefix("  name: ")).collect();
    assert_eq!((all.code, names), (Some(0), vec!["cache-policy", "bus-policy"]));
    for reason in ["StatefulSet search: it runs Elasticsearch", "StatefulSet web: no image, command, variable or port"] {
        assert!(all.stderr.contains(reason), "{}", all.stderr);
    }
    let refused = guardian(&["new", "-f", "-"], &manifests[1..3].join("---\n"));
    assert_eq!((refused.code, refused.stdout.as_str()), (Some(1), ""));
}

#[test]
fn any_set_that_is_named_or_alone_gets_a_policy_without_scripts_whose_comments_can_be_switched_on() {
    let (search, web) = (chart("search", "image: qdrant", ""), chart("web", "image: shop", ""));
    let alone = guardian(&["new", "-f", "-"], &search);
    assert_eq!(alone.code, Some(0));
    assert_eq!(guardian(&["new", "-f", "-", "search"], &format!("{search}---\n{web}")).stdout, alone.stdout);
    assert!(!alone.stdout.contains("deletion: deny"), "`helm uninstall` would fail halfway");
    for wanted in [
        "statefulSets: [search]",
        "strategy: guarded",
        "priorityClassName: stateful-guardian-database",
        "protects neither a PVC nor the namespace",
    ] {
        assert!(alone.stdout.contains(wanted), "{wanted}\n{}", alone.stdout);
    }
    let mut switched_on = ["rules", "-", "  ", "tasks", "role", "hooks", "inspect", "metrics", "traffic"]
        .iter()
        .fold(alone.stdout.clone(), |text, start| text.replace(&format!("    #{start}"), &format!("    {start}")));
    assert!(switched_on.contains("\n    rules:\n    - name") && switched_on.contains("\n      nightly:"), "{switched_on}");
    for script in alone.stdout.split("script: ").skip(1).filter_map(|rest| rest.split([',', '}']).next()) {
        switched_on.extend(["  ", script, ": '#!/bin/sh'\n"]);
    }
    for policy in [alone.stdout, switched_on] {
        assert_eq!(findings(&policy, &search), [""; 0]);
    }
}

#[test]
fn a_set_of_an_operator_gets_no_policy() {
    for image in ["postgres", "prometheus"] {
        let owner = "labels: {app: db}, ownerReferences: [{kind: Cluster, name: shop, controller: true}]}";
        let refused =
            guardian(&["new", "-f", "-"], &chart("db", &format!("image: {image}"), "").replacen("labels: {app: db}}", owner, 1));
        assert!(refused.code == Some(1) && refused.stderr.contains("operator of Cluster shop"), "{}", refused.stderr);
    }
}

/// Redis servers, and Sentinels with the same labels. Both Services of the Sentinels have their port.
fn with_sentinels() -> String {
    let service = |name, rest| {
        format!(
            "---\n{{apiVersion: v1, kind: Service, metadata: {{name: {name}}}, spec: {{{rest}selector: {{app: watch}}, ports: [{{port: 26379}}]}}}}\n"
        )
    };
    let sentinels = chart("watch", "image: redis, command: [redis-sentinel]", "sentinel monitor shop store-0.store 6379 2");
    let sets = [chart("store", "image: redis", "redis-cli sentinel get-master-addr-by-name shop"), sentinels].join("---\n");
    sets.replace("watch, labels: {app: watch}", "watch, labels: {app: store}")
        + &service("a-headless", "clusterIP: None, ")
        + &service("watch", "")
}

#[test]
fn the_sets_of_one_database_get_one_group_and_each_its_own_policy() {
    let values = |manifests: &str, key: &str| -> Vec<String> {
        let policies = guardian(&["new", "-f", "-"], manifests).stdout;
        assert_eq!(findings(&policies, manifests), [""; 0]);
        policies.lines().filter_map(|line| line.strip_prefix(&format!("    {key}: "))).map(str::to_owned).collect()
    };
    assert_eq!(values(&with_sentinels(), "statefulSets"), ["[store]", "[watch]"]);
    assert_eq!(values(&with_sentinels(), "group"), ["{name: store}"; 2]);
    assert_eq!(values(&with_sentinels(), "with"), ["{sentinelHost: watch}"]);
    let seeds = "image: opensearch, env: [{name: discovery.seed_hosts, value: logs-manager}]";
    let nodes = [chart("logs-data", seeds, ""), chart("logs-manager", seeds, "")];
    assert_eq!(values(&nodes.join("---\n"), "group"), ["{name: logs-data}"; 2]);
    // The name of one is a word in the other, and an application names both.
    let apart = [
        ("redis", "image: redis", ""),
        ("queue", "image: redis", "redis.conf"),
        ("web", "image: shop", "redis-0.redis queue-0.queue"),
    ];
    assert_eq!(values(&apart.map(|(name, containers, file)| chart(name, containers, file)).join("---\n"), "group"), [""; 0]);
}

#[test]
fn a_policy_that_also_selects_the_sentinels_is_an_error() {
    let own = guardian(&["new", "-f", "-", "store"], &with_sentinels()).stdout;
    let found = findings(&own.replace("statefulSets: [store]", "selector: {matchLabels: {app: store}}"), &with_sentinels());
    assert!(
        found.iter().any(|line| line.contains(": error ") && line.contains("StatefulSet watch runs only Sentinel")),
        "{found:?}"
    );
}

#[test]
fn the_advice_is_true_for_replicas_of_another_set_and_for_a_cluster_that_a_job_forms() {
    let job = "---\n{apiVersion: batch/v1, kind: Job, metadata: {name: form}, spec: {template: {spec: {containers: [{name: a, image: mongo,
        env: [{name: SET, value: db-}], args: ['rs.initiate(members)']}]}}}}";
    let replicas = chart("db", "image: mysql", "server_id=${HOSTNAME##*-}\nchange master to master_host='db-main'");
    for (manifests, remark) in [
        (
            chart("db", "image: postgres", "pg_basebackup -h main \\\n  -PR"),
            "the primary and the replicas are in different StatefulSets",
        ),
        (
            format!("{replicas}---\n{}", chart("db-main", "image: mysql", "")),
            "the primary and the replicas are in different StatefulSets",
        ),
        (chart("db", "image: mongo, args: [--replSet, shop]", "") + job, "it forms its cluster itself (rs.initiate)"),
    ] {
        let policy = guardian(&["new", "-f", "-", "db"], &manifests).stdout;
        assert!(policy.contains(remark) && !policy.contains("--for"), "{policy}");
    }
}

#[test]
fn kafka_is_refused_only_if_the_hooks_can_log_in_to_none_of_its_listeners() {
    let scram = "listeners=CLIENT://:9092, QUORUM://:9093\ncontroller.listener.names=QUORUM\n\
                 listener.security.protocol.map=CLIENT:SASL_SSL,QUORUM:PLAINTEXT\nsasl.enabled.mechanisms = SCRAM-SHA-512\n";
    let only_controller = scram.replace("CLIENT://:9092, ", "");
    let policy = guardian(&["new", "-f", "-"], &chart("db", "image: kafka", "")).stdout;
    for (file, is_refused) in [
        (scram.to_owned(), true),
        ("export KAFKA_LISTENERS=\"SASL_SSL://$POD_IP:9092\" KAFKA_CFG_SASL_ENABLED_MECHANISMS=GSSAPI".to_owned(), true),
        (format!("{scram}listener.name.quorum.sasl.enabled.mechanisms=PLAIN"), true),
        (only_controller.replace("PLAINTEXT", "SASL_PLAINTEXT"), true),
        (only_controller, false),
        (format!("{scram}listener.name.client.sasl.enabled.mechanisms=PLAIN"), false),
        (scram.replace("512", "512,PLAIN"), false),
        (scram.replace("9093", "9093,PLAINTEXT://127.0.0.1:9095"), false),
        (scram.replace("SASL_SSL", "SSL"), false),
        (scram.replace("SCRAM-SHA-512", "$MECHANISMS"), false),
        ("listeners=SASL_SSL://:9092".to_owned(), false),
    ] {
        let manifests = chart("db", "image: kafka", &file);
        let written = guardian(&["new", "-f", "-"], &manifests);
        let has_error = findings(&policy, &manifests).iter().any(|line| line.contains(": error ") && line.contains("SASL"));
        assert_eq!(
            [!written.stdout.contains("from: "), written.stdout.contains("fits, because"), has_error],
            [is_refused; 3],
            "{file}"
        );
    }
}
