//! A Redis is frozen while its volume is snapshotted, or while a rule lasts, and a copy of the volume has what was written before.

use guardian_e2e::{Failure, Namespace, Outcome, application, eventually, guardian, installation, namespace, policy};
use guardian_objects::names;
use serde_json::{Value, json};

use crate::admission::policy_text;

/// A pause that is undone by a command of its own.
const PAIR: &str = "\
hooks:
  freeze: {command: [sh, -c, 'redis-cli -e client pause 30000 write && redis-cli -e save'], max: 30s}
  thaw: {command: [redis-cli, -e, client, unpause]}
";

/// The same as one process, which undoes it when it is told to end.
const HOLD: &str = "hooks: {freeze: {script: pause.sh, hold: true, ready: frozen, max: 30s}}";
const PAUSE: &str = "\
#!/bin/sh
trap 'redis-cli client unpause; exit' TERM
redis-cli -e client pause 30000 write && redis-cli -e save && echo frozen
sleep 30 & wait
";

fn redis(name: &str) -> Value {
    let mut set = application(name, 1);
    let container = &mut set["spec"]["template"]["spec"]["containers"][0];
    container["image"] = json!("redis:7-alpine");
    container["command"] = json!(["redis-server", "--dir", "/data", "--save", "", "--protected-mode", "no"]);
    container["readinessProbe"] = json!({"exec": {"command": ["redis-cli", "-e", "ping"]}, "periodSeconds": 1});
    set
}

fn redis_with_log_volume() -> Value {
    let mut set = redis("app");
    let mut log = set["spec"]["volumeClaimTemplates"][0].clone();
    log["metadata"]["name"] = json!("log");
    set["spec"]["volumeClaimTemplates"] = json!([set["spec"]["volumeClaimTemplates"][0], log]);
    let mounts = &mut set["spec"]["template"]["spec"]["containers"][0]["volumeMounts"];
    *mounts = mounts.as_array().into_iter().flatten().cloned().chain([json!({"name": "log", "mountPath": "/log"})]).collect();
    set
}

/// Writes before and after a snapshot, and returns it.
async fn snapshotted(ns: &Namespace, hooks: &str) -> Outcome<Value> {
    ns.kubectl.apply_objects(&[policy("app", &policy_text("app", hooks), &[("pause.sh", PAUSE)]), redis("app")]).await?;
    ns.settled("app").await?;
    ns.kubectl.exec("app-0", &["redis-cli", "-e", "set", "order", "7"]).await?;
    let done = guardian(&["snapshot", "-n", &ns.name, "app", "--installation", &installation(), "-o", "json"]).await?;
    let snapshot = done.json()?;
    let cut = &snapshot["cuts"][0];
    assert!(cut["frozen"] == true && cut["at"].is_string(), "{cut}");
    // Writes do not wait any more.
    ns.kubectl.exec("app-0", &["timeout", "5", "redis-cli", "-e", "set", "order", "8"]).await?;
    Ok(snapshot)
}

#[tokio::test]
async fn a_copy_has_what_was_written_before_the_snapshot_and_the_original_goes_on() -> Outcome {
    namespace::enabled("snapshot", async |ns| {
        let snapshot = snapshotted(ns, PAIR).await?;
        let from = snapshot["name"].as_str().unwrap_or_default();
        let copy =
            guardian(&["restore", "snapshot", "-n", &ns.name, "app", "--from", from, "--to", "copy", "--skip-isolation-test"])
                .await?
                .ok()?
                .stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &copy).await?.ok()?;
        ns.settled("copy").await?;
        assert_eq!(ns.kubectl.exec("copy-0", &["redis-cli", "-e", "get", "order"]).await?, "7\n");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn both_volumes_of_a_pod_are_taken_at_once_and_a_copy_has_both() -> Outcome {
    namespace::enabled("group", async |ns| {
        let set = redis_with_log_volume();
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", ""), &[]), set]).await?;
        ns.settled("app").await?;
        ns.kubectl.exec("app-0", &["sh", "-c", "echo 7 > /data/order && echo 7 > /log/order"]).await?;
        let done = guardian(&["snapshot", "-n", &ns.name, "app", "--installation", &installation(), "-o", "json"]).await?;
        let snapshot = done.ok()?.json()?;
        let from = snapshot["name"].as_str().unwrap_or_default();
        let group = format!("app-0-{from}");
        assert!(snapshot["cuts"][0]["group"] == *group && snapshot["cuts"][1]["group"] == *group, "{snapshot}");
        let copy =
            guardian(&["restore", "snapshot", "-n", &ns.name, "app", "--from", from, "--to", "copy", "--skip-isolation-test"])
                .await?
                .ok()?
                .stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &copy).await?.ok()?;
        ns.settled("copy").await?;
        assert_eq!(ns.kubectl.exec("copy-0", &["cat", "/data/order", "/log/order"]).await?, "7\n7\n");
        ns.kubectl.run(&["delete", "volumegroupsnapshot", &group]).await?.ok()?;
        let waits = ["wait", "volumesnapshots", "--for=delete", "-l", &format!("{}={from}", names::SNAPSHOT), "--timeout=30s"];
        ns.kubectl.run(&waits).await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn a_snapshot_is_taken_when_its_time_has_come() -> Outcome {
    namespace::enabled("scheduled", async |ns| {
        let task = "tasks: {backup: {snapshot: true, schedule: '* * * * *'}}\n";
        let text = policy_text("app", &format!("{PAIR}{task}"));
        ns.kubectl.apply_objects(&[policy("app", &text, &[]), redis("app")]).await?;
        ns.settled("app").await?;
        ns.until_ledger("app", "the task has succeeded", |ledger| match &ledger.state.snapshot {
            Some(snapshot) if snapshot.is_complete() && ledger.state.ticks["backup"].succeeded.is_some() => Ok(()),
            other => Err(format!("{other:?}")),
        })
        .await
        .map(drop)
    })
    .await
}

/// With two volumes, the snapshots are VolumeGroupSnapshots.
#[tokio::test]
async fn each_update_begins_with_a_snapshot_and_only_the_latest_is_kept() -> Outcome {
    let with_volumes = async |volumes: usize| {
        namespace::enabled(&format!("keep-{volumes}"), async |ns| {
            let set = if volumes == 1 { redis("app") } else { redis_with_log_volume() };
            let text = policy_text("app", "update: {strategy: guarded, snapshot: true, keep: 1}\n");
            ns.kubectl.apply_objects(&[policy("app", &text, &[]), set]).await?;
            ns.settled("app").await?;
            let mut latest = String::new();
            for round in ["1", "2"] {
                ns.kubectl.run(&["set", "env", "statefulset/app", &format!("ROUND={round}")]).await?.ok()?;
                let is_updated = format!("test \"$ROUND\" = {round}");
                eventually("the pod is updated", async || ns.kubectl.exec("app-0", &["sh", "-c", &is_updated]).await).await?;
                let ledger = ns.until_ledger("app", "it can be read", |_| Ok(())).await?;
                let snapshot = ledger.state.snapshot.expect("a snapshot before the update");
                assert!(snapshot.is_complete() && snapshot.name != latest, "{snapshot:?}");
                latest = snapshot.name;
                ns.settled("app").await?;
            }
            eventually("only the latest snapshot is left", async || {
                let all = ns.kubectl.run(&["get", "volumesnapshots", "-o", "json"]).await?.ok()?.json()?;
                let items = all["items"].as_array().cloned().unwrap_or_default();
                let is_kept =
                    |item: &Value| item["metadata"]["labels"][names::SNAPSHOT] == *latest && item["status"]["readyToUse"] == true;
                if items.len() == volumes && items.iter().all(is_kept) {
                    Ok(())
                } else {
                    Err(Failure::Unexpected(all.to_string()))
                }
            })
            .await
        })
        .await
    };
    let (single, group) = tokio::join!(with_volumes(1), with_volumes(2));
    single.and(group)
}

/// The rule lasts for as long as the metric reads 1.
const FULL: &str = "\
metrics: [{name: full, type: gauge, every: 5s, command: [cat, /data/full]}]
rules: [{name: full, when: {metric: full, above: 0}, do: [freeze]}]
";

#[tokio::test]
async fn a_rule_stops_the_writes_and_lets_them_go_on() -> Outcome {
    namespace::enabled("frozen", async |ns| {
        let text = policy_text("app", &format!("{PAIR}{FULL}"));
        ns.kubectl.apply_objects(&[policy("app", &text, &[]), redis("app")]).await?;
        ns.settled("app").await?;
        let is_full = async |value: &str| ns.kubectl.exec("app-0", &["sh", "-c", &format!("echo {value} > /data/full")]).await;
        let writes = async || ns.kubectl.exec("app-0", &["timeout", "1", "redis-cli", "-e", "set", "order", "7"]).await;
        writes().await?;
        is_full("1").await?;
        eventually("writes wait", async || match writes().await {
            Ok(_) => Err(Failure::Unexpected("it was written".to_owned())),
            Err(_) => Ok(()),
        })
        .await?;
        is_full("0").await?;
        eventually("writes go on", writes).await?;
        eventually("the history tells how long", async || {
            let told = guardian(&["history", "-n", &ns.name, "app"]).await?.ok()?.stdout;
            if told.contains("freeze held for") { Ok(()) } else { Err(Failure::Unexpected(told)) }
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_process_that_holds_the_freeze_ends_with_the_snapshot() -> Outcome {
    namespace::enabled("hold", async |ns| snapshotted(ns, HOLD).await.map(drop)).await
}
