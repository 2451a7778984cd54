//! The way in never leaves a database down, and a database that leaves the guardian keeps serving.

mod round_trips;

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{
    Done, Failure, Namespace, Outcome, application, eventually, helm, is_guarded, namespace, page, policy, shell_within, uid,
};
use serde_json::{Value, json};

use crate::admission::policy_text;
use crate::groups::until_redis;
use crate::writer;

const WITHIN: Duration = Duration::from_mins(12);
const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
const ROLE: &str = "stateful-guardian.io/role";

/// Runs a command of the guardian in the namespace.
async fn run(ns: &Namespace, command: &str) -> Outcome<Done> {
    shell_within(Path::new("."), &format!("guardian {command} -n {}", ns.name), WITHIN).await
}

/// The pod template without the mark of its last restart.
async fn template(ns: &Namespace, set: &str) -> Outcome<Value> {
    let template = &ns.kubectl.get("statefulset", set).await?["spec"]["template"];
    Ok(json!([template["metadata"]["labels"], template["spec"]]))
}

async fn primary(ns: &Namespace) -> Outcome<String> {
    let selector = format!("--selector={ROLE}=primary");
    let name =
        async || Ok(ns.kubectl.run(&["get", "pods", &selector, "-o", "jsonpath={.items[0].metadata.name}"]).await?.ok()?.stdout);
    eventually("a pod is the primary", name).await
}

async fn pin(ns: &Namespace, service: &str, pod: &str) -> Outcome {
    let change = json!({"spec": {"selector": {ROLE: null, POD_NAME: pod}}}).to_string();
    ns.kubectl.run(&["patch", "service", service, "--type=merge", "--patch", &change]).await?.ok().map(drop)
}

/// Only a volume of its own gets a reserve.
fn postgres_on_own_volume() -> Outcome<String> {
    let on_own_volume = "accessModes: [ReadWriteOnce]\n      storageClassName: csi-expandable";
    let manifests =
        page::read("examples/postgres-basic/statefulset.yaml")?.replace("accessModes: [ReadWriteOnce]", on_own_volume);
    // That class is a tmpfs, whose files count as memory.
    Ok(manifests.replace("192Mi", "512Mi"))
}

async fn until_reserved(ns: &Namespace) -> Outcome {
    eventually("the pod has a reserve", async || {
        let status = run(ns, "status postgres").await?.ok()?.stdout;
        if status.contains("holds a reserve") { Ok(()) } else { Err(Failure::Unexpected(status)) }
    })
    .await
}

/// Disables the namespace, so that no part of the guardian helps, and restarts all pods at once.
async fn restart_without_guardian(ns: &Namespace, set: &str, app: &str) -> Outcome {
    run(ns, "disable --eject").await?.ok()?;
    ns.kubectl.run(&["delete", "pods", &format!("--selector=app={app}")]).await?.ok()?;
    for ordinal in 0..3 {
        ns.ready(&format!("{set}-{ordinal}")).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_tenant_guards_and_unguards_postgres_under_writes_and_gets_it_back_as_it_was() -> Outcome {
    namespace::enabled_within("leave-basic", WITHIN, async |ns| {
        ns.kubectl.with_input(&["apply", "-f", "-"], &postgres_on_own_volume()?).await?.ok()?;
        ns.kubectl.run(&["create", "rolebinding", "tenant", "--clusterrole=admin", "--user=tenant"]).await?.ok()?;
        ns.ready("postgres-0").await?;
        writer::start(ns, "postgres", "shop").await?;
        let files = r#"cat "$PGDATA"/postgresql.auto.conf "$PGDATA"/pg_hba.conf; find "$PGDATA"/.. -name '*guardian*' -o -name '*reserve*'"#;
        let state = async || Ok::<_, Failure>((template(ns, "postgres").await?, ns.kubectl.exec("postgres-0", &["sh", "-c", files]).await?));
        let before = state().await?;

        for is_policy_deleted in [false, true] {
            run(ns, "--as tenant guard postgres --restart --yes").await?.ok()?;
            until_reserved(ns).await?;
            run(ns, "--as tenant status postgres").await?.ok()?;
            run(ns, "--as tenant check postgres").await?.ok()?;
            assert!(run(ns, "--as tenant run postgres dump").await?.ok()?.stdout.contains("numbers"));
            if is_policy_deleted {
                ns.kubectl.run(&["delete", "configmap", "postgres-policy"]).await?.ok()?;
            }
            let said = run(ns, "--as tenant unguard postgres --yes").await?.ok()?.stdout;
            assert!(said.contains("postgres-0 accepts writes"), "{said}");
            assert_eq!(state().await?, before);
            writer::lost_nothing(ns, "postgres-0").await?;
        }
        let pod = ns.ready("postgres-0").await?;
        run(ns, "--as tenant unguard postgres").await?.ok()?;
        assert_eq!(uid(&ns.ready("postgres-0").await?), uid(&pod));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn what_stays_on_the_volume_of_a_stopped_database_is_named_and_removed_by_a_second_run() -> Outcome {
    namespace::enabled_within("leave-stopped", WITHIN, async |ns| {
        ns.kubectl.with_input(&["apply", "-f", "-"], &postgres_on_own_volume()?).await?.ok()?;
        ns.ready("postgres-0").await?;
        run(ns, "guard postgres --restart --yes").await?.ok()?;
        until_reserved(ns).await?;
        for (replicas, stays) in [("--replicas=0", true), ("--replicas=1", false)] {
            ns.kubectl.run(&["scale", "statefulset", "postgres", replicas]).await?.ok()?;
            ns.settled("postgres").await?;
            let said = run(ns, "unguard postgres --yes").await?.ok()?.stdout;
            assert_eq!(said.contains("A reserve of disk space"), stays, "{said}");
        }
        assert_eq!(ns.kubectl.exec("postgres-0", &["sh", "-c", r#"find "$PGDATA" -name '*reserve*'"#]).await?, "");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn postgres_with_a_failover_serves_alone_after_the_change_in_the_manual() -> Outcome {
    namespace::enabled_within("leave-postgres", WITHIN, async |ns| {
        ns.kubectl.apply(&page::root().join("examples/postgres")).await?;
        ns.settled("postgres").await?;
        writer::start(ns, "postgres-primary", "postgres").await?;
        for command in ["unguard postgres --yes", "disable --eject --yes"] {
            let refused = run(ns, command).await?;
            assert!(refused.code == Some(1) && refused.stderr.contains("Service postgres-primary"), "{}", refused.stderr);
        }
        let primary = primary(ns).await?;
        pin(ns, "postgres-primary", &primary).await?;
        run(ns, "unguard postgres --yes").await?.ok()?;
        writer::lost_nothing(ns, &primary).await?;
        restart_without_guardian(ns, "postgres", "postgres").await?;
        writer::lost_nothing(ns, &primary).await
    })
    .await
}

#[tokio::test]
async fn redis_with_a_failover_serves_alone_after_the_changes_in_the_manual() -> Outcome {
    namespace::enabled_within("leave-redis", WITHIN, async |ns| {
        ns.kubectl.apply(&page::root().join("examples/redis-failover")).await?;
        ns.settled("redis-sts").await?;
        let write = async |key: &str| until_redis(ns, "redis-sts-0", &format!("-h redis-primary set {key} paid"), "OK").await;
        write("first").await?;
        let primary = primary(ns).await?;
        let warned = ns.kubectl.run(&["delete", "configmap", "redis-policy"]).await?.ok()?.stderr;
        assert!(warned.contains("nothing chooses a primary"), "{warned}");
        let status = run(ns, "status --fail-on problems").await?;
        assert!(status.code == Some(3) && status.stderr.contains("Service redis-primary"), "{}", status.stderr);

        pin(ns, "redis-primary", &primary).await?;
        assert!(run(ns, "unguard redis-sts --yes").await?.stderr.contains("--replicaof"));
        let manual = page::read("docs/leaving.md")?.replace("redis-sts-1", &primary);
        let script = manual.lines().skip_while(|line| *line != "- |").skip(1).take(2).collect::<Vec<_>>().join("\n");
        let container = json!({"name": "redis", "command": ["sh", "-c", script], "args": null});
        let change = json!({
            "metadata": {"annotations": {"stateful-guardian.io/inject": "false"}},
            "spec": {"updateStrategy": {"type": "OnDelete"}, "template": {"spec": {"containers": [container]}}},
        });
        ns.kubectl.run(&["patch", "statefulset", "redis-sts", "--patch", &change.to_string()]).await?.ok()?;
        run(ns, "unguard redis-sts --yes").await?.ok()?;
        write("second").await?;
        restart_without_guardian(ns, "redis-sts", "redis").await?;
        write("third").await?;
        for ordinal in 0..3 {
            until_redis(ns, &format!("redis-sts-{ordinal}"), "exists first second third", "3").await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn no_running_pod_stops_until_one_that_is_stuck_in_a_hook_is_back() -> Outcome {
    namespace::enabled_within("leave-stuck", WITHIN, async |ns| {
        let hooks = "hooks: {init: {command: [sh, -c, 'while [ -e /data/stuck ]; do sleep 1; done'], timeout: 10m}}";
        ns.kubectl.apply_objects(&[policy("db", &policy_text("db", hooks), &[]), application("db", 3)]).await?;
        let strategy = ns.settled("db").await?.spec.and_then(|spec| spec.update_strategy);
        ns.kubectl.exec("db-0", &["touch", "/data/stuck"]).await?;
        ns.kubectl.run(&["delete", "pod", "db-0"]).await?.ok()?;
        run(ns, "unguard db --yes").await?.ok()?;

        let first = ns.ready("db-0").await?.status.and_then(|status| status.conditions).unwrap_or_default();
        let back = first.into_iter().find(|condition| condition.type_ == "Ready").and_then(|ready| ready.last_transition_time);
        for other in ["db-1", "db-2"] {
            let created = ns.ready(other).await?.metadata.creation_timestamp;
            assert!(back.is_some() && created >= back, "{other} was replaced at {created:?}, and db-0 was back at {back:?}");
        }
        assert_eq!(ns.settled("db").await?.spec.and_then(|spec| spec.update_strategy), strategy);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_release_of_helm_stays_unguarded_in_an_upgrade_and_a_rollback() -> Outcome {
    namespace::enabled_within("leave-helm", WITHIN, async |ns| {
        let chart = tempfile::tempdir().map_err(|error| Failure::Run("creating a folder".to_owned(), error))?;
        let files = "mkdir templates && printf 'apiVersion: v2\\nname: db\\nversion: 1.0.0\\n' > Chart.yaml && \
                     echo '{{ range .Values.objects }}{{ printf \"---\\n%s\\n\" (toYaml .) }}{{ end }}' > templates/all.yaml";
        shell_within(chart.path(), files, WITHIN).await?.ok()?;
        let upgrade = async |note: &str| {
            let mut set = application("db", 1);
            set["spec"]["template"]["metadata"]["annotations"] = json!({"note": note});
            let values = json!({"objects": [policy("db", &policy_text("db", "hooks: {preStop: {command: [sync]}}"), &[]), set]});
            helm(&ns.name, &["upgrade", "--install", "db", &chart.path().to_string_lossy()], &values).await?.ok()
        };
        upgrade("first").await?;
        ns.settled("db").await?;
        run(ns, "guard db --restart --yes").await?.ok()?;
        run(ns, "unguard db --yes").await?.ok()?;
        let given_back = template(ns, "db").await?;
        assert!(!given_back.to_string().contains("guardian"), "{given_back}");

        upgrade("second").await?;
        assert_eq!(template(ns, "db").await?, given_back);
        helm(&ns.name, &["rollback", "db"], &Value::Null).await?.ok()?;
        assert_eq!(template(ns, "db").await?, given_back);
        ns.settled("db").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn an_image_that_cannot_be_pulled_leaves_no_pod_down() -> Outcome {
    namespace::enabled_within("leave-image", WITHIN, async |ns| {
        let with = async |inject: &str| {
            ns.kubectl.apply_objects(&[policy("db", &policy_text("db", &format!("inject: {inject}")), &[])]).await
        };
        ns.kubectl.apply_objects(&[application("db", 1)]).await?;
        let pod = ns.ready("db-0").await?;
        let before = template(ns, "db").await?;
        with("{shell: '127.0.0.1:1/missing:1'}").await?;
        let said = run(ns, "guard db --restart --yes").await?.stderr;
        assert!(said.contains("imagePullSecrets") && said.contains("No pod was restarted"), "{said}");
        assert_eq!(uid(&ns.ready("db-0").await?), uid(&pod));

        ns.kubectl.run(&["create", "quota", "one-pod", "--hard=pods=1"]).await?.ok()?;
        ns.kubectl.run(&["wait", "--for=jsonpath={.status.used.pods}=1", "quota/one-pod"]).await?.ok()?;
        assert!(run(ns, "guard db --restart --dry-run").await?.ok()?.stdout.contains("quota leaves no room"));
        assert!(run(ns, "guard db --restart --yes").await?.stderr.contains("--accept-outage"));
        let said = run(ns, "guard db --restart --accept-outage --yes").await?.stderr;
        assert!(said.contains("it is unknown whether node") && said.contains("The change is taken back"), "{said}");
        assert_eq!(template(ns, "db").await?, before);
        ns.ready("db-0").await?;

        with("{inMemory: true}").await?;
        run(ns, "guard db --restart --accept-outage --yes").await?.ok()?;
        assert!(is_guarded(&ns.kubectl.get("statefulset", "db").await?));
        ns.kubectl.exec("db-0", &["grep", " /guardian tmpfs ", "/proc/mounts"]).await.map(drop)
    })
    .await
}
