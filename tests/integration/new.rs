//! `guardian new`: what it writes can be used as it is.

use std::fs;

use guardian_policy::Engine;
use serde_json::Value;

use super::command::guardian;

/// The full policies, whose scripts have the names, ports and folders of their examples.
fn examples() -> Vec<&'static str> {
    Engine::all().iter().filter(|engine| !engine.is_basic()).map(|engine| engine.name).collect()
}

fn all_examples() -> Vec<&'static str> {
    Engine::all().iter().map(|engine| engine.name).collect()
}

/// The policy for an example selects by a label, and that for a user's StatefulSet by its name.
fn without_selection(policy: &str) -> Vec<&str> {
    let selects = |line: &&str| {
        ["    statefulSets:", "    selector:", "      matchLabels:", "        app: "].iter().any(|key| line.starts_with(key))
    };
    policy.lines().filter(|line| !selects(line)).collect()
}

#[test]
fn the_policy_for_the_set_of_an_example_is_that_of_the_example() {
    for example in examples() {
        let written = guardian(&["new", "--full", "--for", example, "-f", &format!("examples/{example}/statefulset.yaml")], "");
        assert_eq!(written.code, Some(0), "{}", written.stderr);
        let policy = guardian(&["new", "--full", "--for", example], "").stdout;
        let decisions = "#\n# Decide before you apply it:\n\
            # - the cluster needs a PriorityClass stateful-critical, or `priorityClassName` has to go\n";
        let written = written.stdout.replace("redis-sts-policy", "redis-policy").replace(decisions, "");
        assert_eq!(without_selection(&written), without_selection(&policy), "{example}");
        assert_eq!(guardian(&["new", "--full", "--for", example], "").stdout, policy, "{example} without a StatefulSet");
    }
}

/// Nothing in it is called as in the examples.
const OTHER: &str = r#"
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cache
  namespace: shop
  labels: {app.kubernetes.io/name: cache, tier: "1", helm.sh/chart: cache-3}
spec:
  serviceName: cache
  replicas: 3
  selector: {matchLabels: {app.kubernetes.io/name: cache, tier: "1"}}
  template:
    metadata: {labels: {app.kubernetes.io/name: cache, tier: "1"}}
    spec:
      containers:
      - {name: exporter, image: exporter, ports: [{containerPort: 9121}]}
      - name: server
        image: example.com/IMAGE:7
        ports: [{containerPort: 6380}]
        volumeMounts: [{name: storage, mountPath: /storage/it}]
  volumeClaimTemplates:
  - metadata: {name: storage}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"#;

#[test]
fn a_policy_for_another_set_has_its_names_and_says_what_to_decide() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = |name: &str| folder.path().join(name).display().to_string();
    for example in examples() {
        let set = OTHER.replace("IMAGE", example.trim_end_matches("-failover"));
        let written = guardian(&["new", "--full", "--for", example, "-f", "-"], &set);
        assert_eq!(written.code, Some(0), "{}", written.stderr);
        fs::write(file("set.yaml"), &set).expect("a file");
        fs::write(file("policy.yaml"), &written.stdout).expect("a file");
        let lint = guardian(&["lint", "-f", &file("")], "");
        // The set lacks what most engines expect, and the copy has not been adapted to it yet.
        let errors = lint.stdout.lines().filter(|line| line.contains(": error "));
        assert!(
            errors.clone().all(|line| line.contains("engine-cannot-work") || line.contains("crash-loses-writes")),
            "{example}: {}",
            lint.stdout
        );
        assert_eq!(lint.code, Some(i32::from(errors.count() > 0)), "{example}: {}", lint.stdout);
        let rehearsed = guardian(&["simulate", "-f", &file(""), "--scenario", "crash"], "");
        assert_eq!(rehearsed.code, Some(0), "{example}: {}{}", rehearsed.stdout, rehearsed.stderr);
        let head = "  name: cache-policy\n  namespace: shop\n";
        let selector = "    statefulSets: [cache]\n    container: server\n";
        for words in [head, selector] {
            assert!(written.stdout.contains(words), "{example}: {words}\n{}", written.stdout);
        }
    }
    let redis = guardian(&["new", "--full", "--for", "redis-failover", "-f", "-"], &OTHER.replace("IMAGE", "redis")).stdout;
    for words in ["${DATA_FOLDER:=/storage/it}", "# - the port is 6380 here"] {
        assert!(redis.contains(words), "{words}\n{redis}");
    }
    assert!(redis.contains("\n      failover:\n"), "{redis}");
    let postgres = guardian(&["new", "--full", "--for", "postgres", "-f", "-"], OTHER).stdout;
    let guess = "# - the database is taken to run in the container server, not in exporter\n";
    for words in
        ["they need the argument --synchronous_standby_names\n", "      # failover:\n      #   script: take-over.sh\n", guess]
    {
        assert!(postgres.contains(words), "{words}\n{postgres}");
    }
    let etcd = guardian(&["new", "--full", "--for", "etcd", "-f", "-"], OTHER).stdout;
    assert!(etcd.contains("variables that the container does not set: ETCD_ADVERTISE_CLIENT_URLS, ETCD_DATA_DIR, "), "{etcd}");
    assert!(etcd.contains("# - the scripts need `podManagementPolicy: Parallel`"), "{etcd}");
}

/// What `new` writes for the StatefulSet of `OTHER` after these changes.
fn written(example: &str, changes: &[(&str, &str)]) -> String {
    let change = |set: String, (from, to): &(&str, &str)| {
        assert!(set.contains(from), "{from}");
        set.replace(from, to)
    };
    let done = guardian(&["new", "--full", "--for", example, "cache", "-f", "-"], &changes.iter().fold(OTHER.to_owned(), change));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    done.stdout
}

const PORT: &str = "[{containerPort: 6380}]";
const MOUNT: &str = "[{name: storage, mountPath: /storage/it}]";

#[test]
fn no_two_databases_share_a_service() {
    for (example, theirs, ours, port) in [
        ("postgres", "postgres-primary", "cache-primary", "6380"),
        ("galera", "galera-client", "cache-client", "6380"),
        ("rabbitmq", "rabbitmq-client", "cache-client", "5672"),
        ("zookeeper", "zookeeper-client", "cache-client", "6380"),
    ] {
        let policy = written(example, &[]);
        assert!(!policy.contains(theirs), "{example}: {policy}");
        let role = if ours == "cache-primary" { r#""stateful-guardian.io/role":"primary","# } else { "" };
        let create = format!(
            "# - the scripts use the Service {ours}: create it with the port {port} and the selector \
             {{\"app.kubernetes.io/name\":\"cache\",{role}\"tier\":\"1\"}}\n"
        );
        assert!(policy.contains(&create), "{example}: {create}{policy}");
    }
}

#[test]
fn a_service_that_leads_to_these_pods_alone_is_used() {
    let service = |name: &str, selector: &str| {
        format!(
            "---\napiVersion: v1\nkind: Service\nmetadata: {{name: {name}, namespace: shop}}\n\
             spec: {{selector: {{{selector}}}, ports: [{{port: 6380}}]}}\n"
        )
    };
    let (pods, role) = ("app.kubernetes.io/name: cache", "stateful-guardian.io/role: primary");
    let services = [
        service("everybody", role),
        service("queue-rw", &format!("app.kubernetes.io/name: queue, {role}")),
        service("cache-any", pods),
        service("cache-rw", &format!("{pods}, {role}")),
    ];
    let manifests = format!("{OTHER}{}", services.concat());
    for (example, name) in [("postgres", "cache-rw"), ("galera", "cache-any")] {
        let policy = guardian(&["new", "--full", "--for", example, "-f", "-"], &manifests).stdout;
        assert!(policy.contains(&format!("_SERVICE:={name}}}")) && !policy.contains("the scripts use the Service"), "{policy}");
    }
    let queue = OTHER.replace("name: cache\n  namespace", "name: queue\n  namespace");
    let policy = guardian(&["new", "--full", "--for", "postgres", "cache", "-f", "-"], &format!("{manifests}---{queue}")).stdout;
    assert!(policy.contains("the scripts use the Service cache-primary"), "cache-rw leads to both databases: {policy}");
}

#[test]
fn the_first_claim_is_the_data_whatever_is_mounted_first() {
    let mounts = "[{name: logs, mountPath: /logs}, {name: storage, mountPath: /storage/it}]";
    let claims = "    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}\n";
    let policy = written("redis", &[(MOUNT, mounts), (claims, &format!("{claims}  - metadata: {{name: logs}}\n{claims}"))]);
    for words in [
        "${DATA_FOLDER:=/storage/it}",
        "# - the data is taken to be on storage, the first of the volumeClaimTemplates, not on logs\n",
    ] {
        assert!(policy.contains(words), "{words}\n{policy}");
    }
}

#[test]
fn the_database_runs_in_the_container_with_a_volume_or_else_with_its_image() {
    for (example, other, image) in
        [("redis", "redis_exporter", "valkey"), ("postgres", "postgres-exporter", "postgresql"), ("galera", "agent", "mariadb")]
    {
        let images = [("image: exporter", format!("image: a/{other}:1")), ("example.com/IMAGE", format!("b/{image}"))];
        let images = images.each_ref().map(|(from, to)| (*from, to.as_str()));
        assert!(written(example, &images).contains("\n    container: server\n"), "{example}");
    }
    let no_volume = [(MOUNT, "[]"), ("image: exporter", "image: redis_exporter"), ("IMAGE", "redis")];
    assert!(written("redis", &no_volume).contains("\n    container: server\n"));
}

#[test]
fn variables_that_may_come_from_elsewhere_are_named_all_the_same() {
    let policy =
        written("etcd", &[("        ports: [{containerPort: 6380}]", "        envFrom: [{configMapRef: {name: etcd}}]")]);
    assert!(
        policy.contains("that the container does not set, unless envFrom sets them: ETCD_ADVERTISE_CLIENT_URLS, "),
        "{policy}"
    );
}

#[test]
fn each_port_that_the_container_does_not_list_is_to_be_decided() {
    for (example, ports, unknown, known) in [
        ("etcd", "[{containerPort: 12379}, {containerPort: 12380}]", vec![2379], vec![]),
        ("redis", "[{containerPort: 6380}, {containerPort: 16380}]", vec![6379], vec![]),
        ("galera", "[{containerPort: 13306}, {containerPort: 14567}]", vec![3306], vec![]),
        ("rabbitmq", "[{containerPort: 5672}]", vec![], vec![5672, 15672]),
    ] {
        let policy = written(example, &[(PORT, ports)]);
        let is_told = |port: &i32| policy.contains(&format!("use the port {port}, which the container does not list"));
        assert!(unknown.iter().all(is_told) && !known.iter().any(is_told), "{example}: {policy}");
    }
}

#[test]
fn folders_and_volumes_that_the_scripts_take_for_granted_are_to_be_decided() {
    let galera = written("galera", &[]);
    assert!(galera.contains("take /storage/it/data for the folder of the data"), "{galera}");
    assert!(galera.contains("use a volume at /run/mysqld"), "{galera}");
    assert!(!written("redis", &[]).contains("the folder of the data"), "it chooses the names of its files itself");
    let mount = "        volumeMounts:";
    let variable = format!("        env: [{{name: ETCD_DATA_DIR, value: /storage/it}}]\n{mount}");
    let etcd = written("etcd", &[(mount, &variable)]);
    assert!(etcd.contains("ETCD_DATA_DIR is where the volume is mounted"), "{etcd}");
}

#[test]
fn another_set_with_the_same_labels_is_not_selected() {
    let sets = format!("{OTHER}---{}", OTHER.replace("name: cache\n  namespace", "name: queue\n  namespace"));
    for full in [&[][..], &["--full"]] {
        let policy = guardian(&[&["new", "--for", "redis", "cache", "-f", "-"], full].concat(), &sets).stdout;
        let lint = guardian(&["lint", "-f", "-"], &format!("{policy}---{sets}")).stdout;
        assert!(lint.contains("guards StatefulSet queue") && !lint.contains("guards StatefulSet cache"), "{lint}");
    }
}

#[test]
fn who_is_unclear_is_told_what_there_is() {
    let both = format!("{OTHER}---{}", OTHER.replace("name: cache\n  namespace", "name: queue\n  namespace"));
    let several = guardian(&["new", "--full", "--for", "redis", "-f", "-"], &both);
    assert_eq!((several.code, several.stdout.as_str()), (Some(2), ""));
    assert!(several.stderr.contains("select cache or queue"), "{}", several.stderr);
    assert_eq!(guardian(&["new", "--full", "--for", "redis", "queue", "-f", "-"], &both).code, Some(0));
    let unknown = guardian(&["new", "--full", "--for", "oracle"], "");
    assert!(unknown.code == Some(2) && unknown.stderr.contains(&all_examples().join(", ")), "{}", unknown.stderr);
}

/// The key `policy.yaml` of a manifest.
fn policy_of(manifest: &str) -> String {
    let map: Value = serde_saphyr::from_str(manifest).expect("YAML");
    map["data"]["policy.yaml"].as_str().expect("a policy").to_owned()
}

#[test]
fn the_short_form_for_each_example_leaves_nothing_to_decide_and_is_what_explain_prints() {
    for example in examples() {
        let set = fs::read_to_string(format!("examples/{example}/statefulset.yaml")).expect("a StatefulSet");
        let short = guardian(&["new", "--for", example, "-f", "-"], &set).stdout;
        assert!(!short.contains("Decide") && policy_of(&short).lines().count() <= 7, "{short}");
        assert_eq!(without_selection(&guardian(&["new", "--for", example], "").stdout), without_selection(&short));
        let long = guardian(&["explain", "--full", "-f", "-"], &short).stdout;
        assert!(policy_of(&long).contains("\nhooks:\n") && long.contains("#!/bin/"), "{long}");
        let [of_short, of_long] = [&short, &long].map(|policy| {
            let manifests = format!("{policy}---\n{set}");
            let lint = guardian(&["lint", "-f", "-"], &manifests);
            assert!(lint.code == Some(0) && !lint.stdout.contains("engine-"), "{example}: {}", lint.stdout);
            let explained = guardian(&["explain", "-f", "-"], &manifests).stdout;
            let (_, rest) = explained.split_once("-policy, revision ").expect("the revision");
            // The annotation in the template has the revision too.
            let lines = explained.lines().filter(|line| !line.contains("stateful-guardian.io/injected"));
            Vec::from_iter(lines).join("\n").replace(&rest[..16], "REVISION")
        });
        assert_eq!(of_short, of_long, "{example}");
    }
}

#[test]
fn each_policy_begins_with_the_versions_that_it_is_meant_for() {
    for example in all_examples() {
        let [short, long] = [&[][..], &["--full"]].map(|form| guardian(&[&["new", "--for", example], form].concat(), "").stdout);
        let first = long.lines().next().unwrap_or_default();
        let versions = first.split_once(", with ").and_then(|(_, rest)| rest.strip_suffix(". Apply it before the StatefulSet."));
        assert!(versions.is_some_and(|versions| versions.contains(char::is_numeric)), "{example}: {first}");
        assert_eq!(short.lines().next(), Some(first));
    }
}

#[test]
fn the_short_form_for_another_set_has_its_values_and_says_what_that_lacks() {
    let postgres = guardian(&["new", "--for", "postgres", "-f", "-"], OTHER).stdout;
    let own = "from: postgres\nstatefulSets: [cache]\ncontainer: server\n\
               with: {primaryService: cache-primary}\nwithout: [fence, failover]\n";
    assert!(policy_of(&postgres).ends_with(own), "{postgres}");
    for words in ["the scripts use the Service cache-primary: create it", "lacks `Parallel`: set", "a dead primary stays dead"] {
        assert!(postgres.contains(words), "{words}\n{postgres}");
    }
    let redis = guardian(&["new", "--for", "redis", "-f", "-"], OTHER).stdout;
    assert!(redis.contains("with: {dataFolder: /storage/it}"), "{redis}");
    let service = "apiVersion: v1\nkind: Service\nmetadata: {name: NAME, namespace: shop}\nspec: {selector: {tier: '1'}}\n";
    for (name, said) in
        [("cache-primary", "needs the Service cache-primary with the selector"), ("other", "lacks the Service cache-primary")]
    {
        let lint = guardian(&["lint", "-f", "-"], &format!("{postgres}---{OTHER}---\n{}", service.replace("NAME", name))).stdout;
        assert!(lint.contains(said), "{said}\n{lint}");
    }
}

#[test]
fn for_a_set_that_others_have_written_the_short_form_has_its_values_and_lint_says_what_to_change() {
    let all = fs::read_to_string("tests/testdata/foreign.yaml").expect("StatefulSets");
    let mut engines = Vec::new();
    for set in all.split("\n---\n").skip(1) {
        let said = |key: &'static str| set.lines().filter_map(move |line| line.strip_prefix(key));
        let engine = said("# for: ").next().expect("an engine");
        let written = guardian(&["new", "--for", engine, "-f", "-"], set);
        engines.push(engine);
        if let Some(reason) = said("# refused: ").next() {
            assert!(
                written.code == Some(1) && written.stdout.is_empty() && written.stderr.contains(reason),
                "{set}\n{}",
                written.stderr
            );
            continue;
        }
        let policy = written.stdout;
        assert!(said("# with: ").all(|values| policy.contains(values)), "{set}\n{policy}");
        let lint = guardian(&["lint", "-f", "-"], &format!("{policy}---\n{set}\n")).stdout;
        let found: Vec<&str> = lint.lines().filter(|line| line.contains(&format!("for {engine},"))).collect();
        let is_said = said("# lint: ").all(|words| found.iter().any(|line| line.contains(words)));
        assert!(is_said && found.len() == said("# lint: ").count(), "{set}\n{lint}");
    }
    assert_eq!(examples().into_iter().filter(|engine| !engines.contains(engine)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_namespace_that_looks_like_another_type_stays_a_text() {
    for namespace in ["no", "on", "123"] {
        let set = fs::read_to_string("examples/redis-basic/statefulset.yaml").expect("an example");
        let set =
            set.replace("kind: StatefulSet\nmetadata:\n", &format!("kind: StatefulSet\nmetadata:\n  namespace: '{namespace}'\n"));
        let written = guardian(&["new", "-f", "-"], &set).stdout;
        assert!(
            ["'", "\""].iter().any(|quote| written.contains(&format!("  namespace: {quote}{namespace}{quote}\n"))),
            "{written}"
        );
    }
}
