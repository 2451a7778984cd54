//! `guardian new` without `--for`: it chooses the policy that fits each kind of chart, and refuses one that would work against it.

use std::fs;
use std::path::PathBuf;

use guardian_core::policy::Engine;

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
    let of_the_chart = ["data-on-empty-dir", "failover-weak"];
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
            let arguments: Vec<&str> = ["new", "-f", "-"].into_iter().chain(own.split_whitespace()).collect();
            let written = guardian(&arguments, &manifests);
            let chosen: Vec<&str> = written.stdout.lines().filter_map(|line| line.strip_prefix("    from: ")).collect();
            if chosen.is_empty() || chosen.iter().any(|from| *from != engine.newest()) {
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
        (plain.clone(), "from: redis@", "If the pods are meant to be independent"),
        (without_its_files, "from: redis-basic@", "The ConfigMap db-files was not found"),
        (format!("{plain}status: {{replicas: 3}}\n"), "from: redis-basic@", "The pods are running"),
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
    for none in [manifests[1].clone(), manifests[1..3].join("---\n")] {
        let refused = guardian(&["new", "-f", "-"], &none);
        assert_eq!((refused.code, refused.stdout.as_str()), (Some(1), ""));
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
        assert_eq!([written.code == Some(1), written.stderr.contains("SASL"), has_error], [is_refused; 3], "{file}");
    }
}
