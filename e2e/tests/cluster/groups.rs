//! A primary and its replicas in two StatefulSets, as one group.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::ledger::attempts;
use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, namespace, shell, shell_within, unwrapped};
use guardian_ledger::Verdict;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::data::{install, until_status};

/// Waits until these pods are replaced, and checks that each new one was created only after the one before it had rejoined.
pub(crate) async fn replaced_in_order(ns: &Namespace, old: &[Pod]) -> Outcome {
    let mut back = None;
    for pod in old {
        let (new, name) = (ns.replaced(pod).await?, pod.name_any());
        // The time of a creation has whole seconds.
        let created = new.creation_timestamp().map(|time| time.0.as_second());
        assert!(created >= back, "{name} was created at {created:?}, and the pod before it was back at {back:?}");
        let set = name.rsplit_once('-').map(|(set, _)| set).unwrap_or_default();
        let rejoined = async || {
            let records = attempts(&ns.ledger(set).await?, "rejoin", &name);
            let own =
                records.iter().find(|record| Some(&record.pod_uid) == new.uid().as_ref() && record.verdict == Verdict::Succeeded);
            own.map(|record| record.at.as_second()).ok_or_else(|| Failure::Unexpected(format!("{records:?}")))
        };
        back = Some(eventually(&format!("{name} has rejoined"), rejoined).await?);
    }
    Ok(())
}

/// A Redis with a Service of its name. `volume` is that of its data, or null for a PVC.
pub(crate) fn redis(name: &str, replicas: u32, password: &str, arguments: &[&str], volume: &Value) -> [Value; 2] {
    let labels = json!({"app": name});
    let own = ["redis-server", "--requirepass", "$(REDIS_PASSWORD)", "--masterauth", "$(REDIS_PASSWORD)"];
    let container = json!({
        "name": "redis", "image": "redis:7", "args": ([&own[..], arguments].concat()),
        "env": [{"name": "REDIS_PASSWORD", "value": password}],
        "readinessProbe": {"tcpSocket": {"port": 6379}, "periodSeconds": 2},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    });
    let claim = json!({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Mi"}}}});
    let (volumes, claims) = if volume.is_null() { (json!([]), json!([claim])) } else { (json!([volume]), json!([])) };
    let spec = json!({
        "serviceName": name, "replicas": replicas, "selector": {"matchLabels": labels}, "volumeClaimTemplates": claims,
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container], "volumes": volumes}},
    });
    let service = json!({"clusterIP": "None", "selector": labels, "ports": [{"port": 6379}]});
    [
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service}),
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}),
    ]
}

/// Waits until a command of Redis has an answer with these words.
pub(crate) async fn until_redis(ns: &Namespace, pod: &str, command: &str, words: &str) -> Outcome {
    let line = format!("REDISCLI_AUTH=$REDIS_PASSWORD redis-cli {command}");
    eventually(&format!("`{command}` in {pod} says {words}"), async || {
        let said = ns.kubectl.exec(pod, &["sh", "-c", &line]).await?;
        if said.contains(words) { Ok(()) } else { Err(Failure::Unexpected(said)) }
    })
    .await
}

async fn pods(ns: &Namespace, names: &[&str]) -> Outcome<Vec<Pod>> {
    ns.settled("db-primary").await?;
    ns.settled("db-read").await?;
    let mut all = Vec::new();
    for name in names {
        all.push(ns.ready(name).await?);
    }
    Ok(all)
}

#[tokio::test]
async fn updates_and_drains_take_one_pod_of_a_release_at_a_time_and_the_primary_last() -> Outcome {
    namespace::enabled_within("group", Duration::from_mins(10), async |ns| {
        install(ns, "engines/postgres-basic/tests/charts/primary-and-read-set.yaml").await?;
        let old = pods(ns, &["db-read-1", "db-read-0", "db-primary-0"]).await?;
        let checked = shell(Path::new("."), &format!("guardian new -n {0} | guardian check -n {0} -f -", ns.name)).await?.ok()?.stdout;
        assert!(checked.contains("db-primary-0: primary") && checked.contains("db-read-1: replica"), "{checked}");

        // These are the two ways in which Stakater's Reloader restarts pods.
        let annotation = json!({"spec": {"template": {"metadata": {"annotations": {"reloader.stakater.com/last-reloaded-from": "db"}}}}});
        ns.kubectl.run(&["patch", "statefulset", "db-primary", "-p", &annotation.to_string()]).await?.ok()?;
        ns.kubectl.run(&["set", "env", "statefulset/db-read", "STAKATER_DB_SECRET=1"]).await?.ok()?;
        eventually("status names the holder of the turn", async || {
            let status = guardian(&["status", "-n", &ns.name, "db-primary"]).await?.ok()?.stdout;
            if unwrapped(&status).contains("StatefulSet db-read, which has the turn") { Ok(()) } else { Err(Failure::Unexpected(status)) }
        })
        .await?;
        replaced_in_order(ns, &old).await?;

        let old = pods(ns, &["db-read-0", "db-primary-0"]).await?;
        // The primary asks first. Both requests are recorded before either is repeated, however long kubectl takes to start.
        for pod in ["db-primary-0", "db-read-0"] {
            let answer = ns.evict(pod, "", &json!({})).await?;
            assert!(answer.stderr.contains("try again"), "{pod}: {}", answer.stderr);
        }
        let evict = async |pod| eventually("the pod is evicted", async || ns.evict(pod, "", &json!({})).await?.ok()).await;
        tokio::try_join!(evict("db-primary-0"), evict("db-read-0"))?;
        replaced_in_order(ns, &old).await?;
        until_status(ns, "db-read", "").await?;

        let alter = r#"PGPASSWORD=$(cat /secrets/postgres-password) psql -h /tmp -U postgres -c "alter role postgres password 'a'; alter role shop nologin""#;
        ns.kubectl.exec("db-primary-0", &["sh", "-c", alter]).await?;
        let problems = until_status(ns, "db-primary", "the hooks cannot log in").await?;
        assert!(!problems.contains("does not accept writes"), "{problems}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_new_password_of_redis_reaches_the_primary_after_the_first_replica_and_then_the_others() -> Outcome {
    const WITHIN: Duration = Duration::from_mins(10);
    namespace::not_enabled_within("group-password", WITHIN, async |ns| {
        let release = |password| {
            let main = redis("main", 1, password, &["--appendonly", "yes"], &Value::Null);
            [main, redis("copy", 2, password, &["--replicaof", "main-0.main", "6379"], &Value::Null)].concat()
        };
        let run = async |command: &str| {
            shell_within(Path::new("."), &format!("guardian {command} -n {}", ns.name), WITHIN).await?.ok().map(drop)
        };
        ns.kubectl.apply_objects(&release("first")).await?;
        until_redis(ns, "main-0", "set order kept", "OK").await?;
        for pod in ["copy-0", "copy-1"] {
            until_redis(ns, pod, "get order", "kept").await?;
        }
        run("guard main --yes").await?;

        let old = [ns.ready("copy-1").await?, ns.ready("main-0").await?, ns.ready("copy-0").await?];
        ns.kubectl.apply_objects(&release("second")).await?;
        run("update wait copy --timeout 5m").await?;
        run("update wait main --timeout 1m").await?;
        let mut created = Vec::new();
        for pod in &old {
            created.push(ns.replaced(pod).await?.creation_timestamp().map(|time| time.0));
        }
        assert!(created.is_sorted(), "{created:?}");
        until_redis(ns, "main-0", "get order", "kept").await?;
        until_redis(ns, "main-0", "info replication", "connected_slaves:2").await?;
        until_status(ns, "copy", "").await.map(drop)
    })
    .await
}
