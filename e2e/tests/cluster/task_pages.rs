//! Follows the pages on single tasks as a reader does, and then checks that its goal was reached.

use std::fs;
use std::time::Duration;

use guardian_e2e::page::{read, root};
use guardian_e2e::{Outcome, container_id, eventually, is_guarded, namespace};
use serde_json::json;

use crate::reader::Reader;

const PAGE_TIME: Duration = Duration::from_secs(330);
const ROWS: &str = "10000";

#[test]
fn every_page_is_followed_by_a_test() {
    for entry in fs::read_dir(root().join("docs/tasks")).unwrap() {
        let call = format!("follow(\"tasks/{}\")", entry.unwrap().file_name().display());
        assert!(include_str!("task_pages.rs").contains(&call), "no test calls {call}");
    }
}

#[tokio::test]
async fn an_adopted_database_keeps_its_rows_also_when_that_is_undone() -> Outcome {
    namespace::not_enabled_within("task-adopt", PAGE_TIME, async |ns| {
        let reader = Reader::new(ns)?;
        reader.start_postgres(&postgres()?).await?;
        reader.run("guardian guard -n shop postgres --restart --yes").await?;
        for (command, state) in
            [("delete configmap postgres-policy", "Leaving"), ("rollout restart statefulset postgres", "NoPolicy")]
        {
            reader.run(&format!("kubectl -n shop {command}")).await?;
            eventually(state, async || reader.run(&format!("guardian status -n shop | grep {state}")).await).await?;
        }
        ns.settled("postgres").await?;
        reader.has_all_rows("postgres-0", "").await
    })
    .await
}

#[tokio::test]
async fn after_a_rotation_only_the_new_password_works() -> Outcome {
    namespace::enabled_within("task-password", PAGE_TIME, async |ns| {
        let reader = Reader::new(ns)?;
        reader.guard_postgres(&postgres()?).await?;
        reader.follow("tasks/rotate-a-password.md").await?;
        reader.has_all_rows("postgres-0", "").await?;
        let old = reader.sql("postgres-0", "password=change-me", "select 1").await;
        assert!(old.as_ref().is_err_and(|error| error.to_string().contains("password authentication failed")), "{old:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_renewed_certificate_is_served_without_a_restart() -> Outcome {
    let issue = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=postgres -keyout tls.key -out tls.crt";
    let volume = "      volumes: [{name: tls, secret: {secretName: postgres-tls, defaultMode: 416}}]\n      containers:\n";
    let manifests = postgres()?
        .replace(
            "        env:\n",
            "        args: [--ssl=on, --ssl_cert_file=/tls/tls.crt, --ssl_key_file=/tls/tls.key]\n        env:\n",
        )
        .replace("volumeMounts:\n", "volumeMounts:\n        - {name: tls, mountPath: /tls}\n")
        .replace("      containers:\n", volume);
    namespace::enabled_within("task-tls", PAGE_TIME, async |ns| {
        let reader = Reader::new(ns)?;
        reader.run(issue).await?;
        reader.run("kubectl -n shop create secret tls postgres-tls --cert tls.crt --key tls.key").await?;
        reader.guard_postgres(&manifests).await?;
        let before = container_id(&ns.ready("postgres-0").await?);
        reader.run(issue).await?;
        reader.follow("tasks/renew-a-certificate.md").await?;
        reader.run("kubectl -n shop exec postgres-0 -c postgres -- cat /tls/tls.crt | cmp - tls.crt").await?;
        // Both certificates are self-signed, so this client accepts only the new one.
        reader.has_all_rows("postgres-0", "sslmode=verify-full sslrootcert=/tls/tls.crt").await?;
        assert_eq!(container_id(&ns.ready("postgres-0").await?), before);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_major_upgrade_loses_no_write_and_the_service_leads_to_the_new_version() -> Outcome {
    // It starts the new version three times.
    namespace::enabled_within("task-upgrade", 2 * PAGE_TIME, async |ns| {
        let reader = Reader::new(ns)?;
        reader.guard_postgres(&postgres()?).await?;
        ns.settled("postgres").await?;
        reader.follow("guide/major-upgrades.md").await?;
        reader.has_all_rows("postgres-0", "").await?;
        let version = reader.sql("postgres-0", "host=postgres", "show server_version").await?;
        assert!(version.starts_with("17."), "{version}");
        Ok(())
    })
    .await
}

/// OpenShift runs pods like this.
#[tokio::test]
async fn a_restricted_pod_with_an_arbitrary_user_becomes_guarded() -> Outcome {
    let user = 1_000_680_000;
    let restricted = json!({"spec": {"template": {"spec": {
        "securityContext": {"runAsNonRoot": true, "runAsUser": user, "fsGroup": user, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [{"name": "redis", "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}}}],
    }}}});
    namespace::not_enabled_within("task-openshift", PAGE_TIME, async |ns| {
        let reader = Reader::new(ns)?;
        ns.kubectl
            .run(&["label", "--overwrite", "namespace", &ns.name, "pod-security.kubernetes.io/enforce=restricted"])
            .await?
            .ok()?;
        reader.save("cache.yaml", include_str!("task_pages/cache.yaml"))?;
        let patched = format!("kubectl patch --local -f cache.yaml -o yaml -p '{restricted}'");
        reader.run(&format!("{patched} | kubectl -n shop apply -f -")).await?;
        eventually("Redis answers", async || ns.kubectl.exec("cache-0", &["redis-cli", "-e", "ping"]).await).await?;
        reader.run("guardian guard -n shop cache --restart --yes").await?;
        assert!(is_guarded(&ns.kubectl.get("statefulset", "cache").await?));
        Ok(())
    })
    .await
}

/// The example of the pages. Its socket asks for the password too, so that no command works without one.
fn postgres() -> Outcome<String> {
    let variables = "        env:\n        - {name: POSTGRES_INITDB_ARGS, value: --auth=scram-sha-256}\n";
    let example = read("examples/postgres-basic/statefulset.yaml")?.replace("        env:\n", variables);
    // Without a CPU request, initdb can take minutes on a busy node.
    Ok(example.replace("memory: 64Mi\n", "memory: 64Mi\n            cpu: 100m\n"))
}

impl Reader<'_> {
    async fn start_postgres(&self, manifests: &str) -> Outcome {
        self.ns.kubectl.with_input(&["apply", "-f", "-"], manifests).await?.ok()?;
        self.ns.ready("postgres-0").await?;
        self.sql("postgres-0", "", &format!("create table orders as select generate_series(1, {ROWS}) id")).await.map(drop)
    }

    async fn guard_postgres(&self, manifests: &str) -> Outcome {
        self.save("postgres.yaml", manifests)?;
        self.run("guardian new -f postgres.yaml | kubectl -n shop apply -f -").await?;
        self.start_postgres(manifests).await?;
        let has_role = "kubectl -n shop get pods -l stateful-guardian.io/role=primary | grep postgres-0";
        eventually("the pod has its role", async || self.run(has_role).await).await
    }

    /// Runs a query from a pod. `options` are added to the connection string.
    async fn sql(&self, pod: &str, options: &str, query: &str) -> Outcome<String> {
        let script =
            format!("PGPASSWORD=$POSTGRES_PASSWORD psql 'user=shop dbname=postgres connect_timeout=5 {options}' -Atc '{query}'");
        self.ns.kubectl.exec(pod, &["sh", "-c", &script]).await
    }

    async fn has_all_rows(&self, pod: &str, options: &str) -> Outcome {
        let options = format!("host=postgres {options}");
        let count =
            eventually("the Service answers", async || self.sql(pod, &options, "select count(*) from orders").await).await?;
        assert_eq!(count.trim(), ROWS);
        Ok(())
    }
}
