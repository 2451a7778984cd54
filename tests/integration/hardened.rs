//! What `guardian new` and `guardian lint` say about hardened images.

use serde_json::json;

use super::command::guardian;

/// A StatefulSet with one pod, whose PVC is at this path.
fn set(image: &str, mount: &str) -> String {
    let labels = json!({"app": "db"});
    let container = json!({"name": "db", "image": image, "volumeMounts": [{"name": "data", "mountPath": mount}]});
    let spec = json!({
        "serviceName": "db",
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
    });
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}).to_string()
}

fn new(set: &str, flags: &[&str]) -> String {
    let written = guardian(&[&["new", "-f", "-"], flags].concat(), set);
    assert_eq!(written.code, Some(0), "{}", written.stderr);
    written.stdout
}

fn lint(policy: &str, set: &str) -> String {
    let linted = guardian(&["lint", "-f", "-"], &format!("{policy}\n---\n{set}"));
    assert_ne!(linted.code, Some(2), "{}", linted.stderr);
    linted.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn new_adds_a_shell_where_that_helps_and_lint_misses_it() {
    let error = Some("engine-cannot-work");
    let warning = Some("engine-needs");
    for (image, rule) in [
        ("dhi.io/postgres:17", error),
        ("shop/dhi-postgres:17-debian13-fips@sha256:0a", error),
        ("mirror.test:5000/dhi/mysql:8.4", error),
        ("dhi.io/redis:8-alpine3.24", error),
        ("dhi.io/mongodb:8.3-compat", error),
        ("cgr.dev/chainguard/valkey", error),
        ("cgr.dev/shop.test/valkey-fips:9", error),
        ("dhi.io/valkey@sha256:0a", warning),
        ("shop/dhi-postgres:17_tools", warning),
        ("dhi.io/postgres:17-debian13-dev", None),
        ("dhi.io/postgres:17-alpine3.24", None),
        ("dhi.io/redis:8.8-compat", None),
        ("dhi.io/mariadb:11.8", None),
        ("chainguard/valkey:latest-dev", None),
        ("cgr.dev/chainguard/redis", None),
        ("gandhi/postgres:17", None),
    ] {
        let set = set(image, "/var/lib");
        let policy = new(&set, &[]);
        assert_eq!(policy.contains("inject: {shell:"), rule.is_some(), "{image}: {policy}");
        assert!(!lint(&policy, &set).contains("an image without"), "{image}");
        let findings = lint(&policy.replace("inject: {", "# {"), &set);
        let found = [error, warning].into_iter().flatten().find(|rule| findings.contains(rule));
        assert_eq!(found, rule, "{image}: {findings}");
    }
}

#[test]
fn an_image_without_the_clients_gets_no_built_in_policy() {
    for (image, engine, client) in [
        ("dhi.io/mongodb:8.0", "mongodb-basic", "mongosh"),
        ("cgr.dev/chainguard/mongodb", "mongodb-basic", "mongosh"),
        ("dhi.io/etcd:3.6", "etcd-basic", "etcdctl"),
    ] {
        let set = set(image, "/data");
        let policy = new(&set, &[]);
        assert!(policy.contains("No built-in policy fits") && policy.contains(client), "{policy}");
        let forced = new(&set, &["--for", engine, "--shell", "busybox:1.37-musl"]);
        assert!(lint(&forced, &set).contains("cannot be guarded"), "{image}");
    }
}

#[test]
fn the_hardened_postgres_is_reported_if_it_has_the_mount_of_the_official_one() {
    let set = set("dhi.io/postgres:17", "/var/lib/postgresql/data");
    let policy = new(&set, &[]);
    for said in [lint(&policy, &set), policy] {
        assert!(said.contains("/var/lib/postgresql/17/data"), "{said}");
    }
}
