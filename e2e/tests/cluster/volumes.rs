//! Volumes grow and are replaced, with the commands of `docs/volumes.md`.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::page::{read, root, typed};
use guardian_e2e::{
    Done, Failure, Namespace, Outcome, application, eventually, expandable, guardian, namespace, policy, restarts, shell, uid,
    until_gone, unwrapped,
};
use guardian_ledger::{Replacement, name_for};
use k8s_openapi::api::core::v1::PersistentVolume;
use kube::Api;
use serde_json::{Value, json};

use crate::admission::policy_text;

const PAGE: &str = "docs/volumes.md";

fn db_policy(text: &str) -> Value {
    policy("db", &policy_text("db", text), &[])
}

/// The page's policy with this number.
fn shown(number: usize) -> Outcome<String> {
    Ok(read(PAGE)?.split("```yaml\n").nth(number).and_then(|rest| rest.split("```").next()).unwrap_or_default().to_owned())
}

/// Adds a second volume, at `/wal`.
fn with_wal(mut set: Value) -> Value {
    let data = set["spec"]["volumeClaimTemplates"][0].take();
    set["spec"]["volumeClaimTemplates"] = json!([data, {"metadata": {"name": "wal-log"}, "spec": data["spec"]}]);
    set["spec"]["template"]["spec"]["containers"][0]["volumeMounts"] =
        json!([{"name": "data", "mountPath": "/data"}, {"name": "wal-log", "mountPath": "/wal"}]);
    set
}

/// Waits until `guardian status` or `guardian history` prints these words.
async fn until_printed(ns: &Namespace, command: &str, set: &str, words: &str) -> Outcome {
    eventually(&format!("{command} prints `{words}`"), async || {
        let printed = guardian(&[command, "-n", &ns.name, set]).await?.stdout;
        if unwrapped(&printed).contains(&unwrapped(words)) { Ok(()) } else { Err(Failure::Unexpected(printed)) }
    })
    .await
}

async fn replace(ns: &Namespace, set: &str, pod: &str) -> Outcome<Done> {
    guardian(&["volume", "replace", "-n", &ns.name, set, "--pod", pod, "--yes"]).await
}

async fn assert_refused(ns: &Namespace, set: &str, pod: &str, words: &str) -> Outcome {
    let done = replace(ns, set, pod).await?;
    assert!(done.code == Some(1) && done.stderr.contains(words), "{done:?}");
    Ok(())
}

async fn claim_uid(ns: &Namespace, claim: &str) -> Outcome<String> {
    Ok(ns.kubectl.get("pvc", claim).await?["metadata"]["uid"].as_str().unwrap_or_default().to_owned())
}

#[tokio::test]
async fn three_members_and_a_later_one_get_the_size_of_the_policy_without_restart_or_drift() -> Outcome {
    let failed = |error| Failure::Run("writing the policy".to_owned(), error);
    let folder = tempfile::tempdir().map_err(failed)?;
    std::fs::write(folder.path().join("policy.yaml"), db_policy(&shown(1)?.replace("Gi", "Mi")).to_string()).map_err(failed)?;
    namespace::enabled("grow", async |ns| {
        let mut set = expandable("db", 3);
        ns.kubectl.apply_objects(&[db_policy(""), set.clone()]).await?;
        let before = ns.settled("db").await?;
        let first = ns.ready("db-0").await?;

        set["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"] = json!("200Mi");
        let edited = ns.kubectl.try_apply_objects(&[set]).await?;
        assert!(edited.code == Some(1) && edited.stderr.contains("`volumes: {data: {size: 200Mi}}`"), "{edited:?}");

        for line in typed(&read(PAGE)?).iter().filter(|line| !line.starts_with("guardian volume replace")) {
            shell(folder.path(), &line.replace("shop", &ns.name)).await?.ok()?;
        }
        for pod in ["db-0", "db-1", "db-2"] {
            ns.until_file_system_has(pod, "/data", 200).await?;
            until_printed(ns, "history", "db", &format!("PVC data-{pod} has grown from 10Mi to 200Mi")).await?;
        }
        let same = ns.ready("db-0").await?;
        assert_eq!((uid(&same), restarts(&same)), (uid(&first), 0));
        assert_eq!(ns.settled("db").await?.spec, before.spec);

        ns.kubectl.apply_objects(&[expandable("db", 4)]).await?;
        ns.until_file_system_has("db-3", "/data", 200).await
    })
    .await
}

/// Writes 18 MiB, and waits whenever less than 1 MiB is free.
const WRITER: &str = "trap 'exit 0' TERM; for n in $(seq 18); do \
    until [ $(stat -f -c %a /wal) -ge 256 ]; do sleep 1; done; head -c 1048576 /dev/zero > /wal/$n || exit 1; sleep 1; done; \
    touch /data/done; sleep 86400 & wait";

#[tokio::test]
async fn a_rule_grows_the_named_volume_under_writes_up_to_its_max() -> Outcome {
    namespace::enabled("grow-rule", async |ns| {
        let rule = shown(2)?.replace("data", "wal-log").replace("25%", "60%").replace("1Ti", "20Mi");
        let mut set = with_wal(expandable("db", 1));
        set["spec"]["template"]["spec"]["containers"][0]["command"] = json!(["sh", "-c", WRITER]);
        ns.kubectl.apply_objects(&[db_policy(&rule), set]).await?;
        ns.ready("db-0").await?;
        until_printed(ns, "history", "db", "has grown from 10Mi to 16Mi").await?;
        until_printed(ns, "history", "db", "has grown from 16Mi to 20Mi").await?;
        until_printed(ns, "status", "db", "the `max` of rule disk-full").await?;
        eventually("everything is written", async || ns.kubectl.exec("db-0", &["ls", "/data/done"]).await).await?;
        ns.until_file_system_has("db-0", "/data", 10).await?;
        assert_eq!(restarts(&ns.ready("db-0").await?), 0);

        ns.kubectl.run(&["scale", "statefulset", "db", "--replicas=2"]).await?.ok()?;
        let claim = eventually("the new member has a PVC", async || ns.kubectl.get("pvc", "wal-log-db-1").await).await?;
        assert_eq!(claim["spec"]["resources"]["requests"]["storage"], "20Mi");
        Ok(())
    })
    .await
}

/// Fills 90 % of the volume. Once `/data/more` exists, it needs 12 MiB, and crashes at each start until it gets them.
const CRASHER: &str = "trap 'exit 0' TERM; [ -e /data/table ] || head -c 9437184 /dev/zero > /data/table; \
    until [ -e /data/more ]; do sleep 1; done; dd if=/dev/zero of=/data/log bs=1M count=3 || exit 1; touch /data/done; sleep 86400 & wait";

/// Without the crash, the first rule would wait for an hour. The second one only shows that the volume has been measured.
const SLOW_RULE: &str = r#"rules:
- {name: full, when: {usage: disk, above: 80%, for: 1h}, do: [resize], resize: {disk: {by: 100%, max: 1Gi}}}
- {name: measured, when: {usage: disk, above: 80%}, do: [{run: more}]}
tasks: {more: {command: [touch, /data/more]}}"#;

#[tokio::test]
async fn a_rule_grows_the_volume_of_a_pod_that_crashes_because_it_is_full() -> Outcome {
    namespace::enabled("grow-crash", async |ns| {
        let mut set = expandable("db", 1);
        set["spec"]["template"]["spec"]["containers"][0]["command"] = json!(["sh", "-c", CRASHER]);
        ns.kubectl.apply_objects(&[db_policy(SLOW_RULE), set]).await?;
        until_printed(ns, "history", "db", "has grown from 10Mi to 20Mi").await?;
        eventually("the application has recovered", async || ns.kubectl.exec("db-0", &["ls", "/data/done"]).await).await?;
        assert!(restarts(&ns.ready("db-0").await?) > 0);
        assert_eq!(ns.kubectl.get("pvc", "data-db-0").await?["spec"]["resources"]["requests"]["storage"], "20Mi");
        assert_refused(ns, "db", "db-0", "the only copy").await
    })
    .await
}

#[tokio::test]
async fn a_class_that_cannot_expand_is_reported_and_an_interrupted_replacement_gives_the_size() -> Outcome {
    namespace::enabled("replace", async |ns| {
        let join = "hooks: {join: {command: [touch, /data/joined]}}\n";
        ns.kubectl.apply_objects(&[db_policy(join), with_wal(application("db", 2))]).await?;
        ns.until_members("db", 2).await?;
        ns.kubectl.apply_objects(&[db_policy(&format!("{join}volumes: {{data: {{size: 20Mi}}}}"))]).await?;
        until_printed(ns, "status", "db", "PVC data-db-1 cannot grow: its StorageClass does not allow expansion").await?;
        for mistake in [&["--pod", "db-1"][..], &["--pod", "db-7", "--yes"]] {
            let done = guardian(&[&["volume", "replace", "-n", &ns.name, "db"], mistake].concat()).await?;
            assert_eq!(done.code, Some(2), "{done:?}");
        }

        // This is what a command leaves behind that is killed after the first of two PVCs.
        ns.kubectl.exec("db-1", &["touch", "/data/old", "/wal/old"]).await?;
        let mut state = ns.ledger("db").await?.state;
        let mut replacement = Replacement { ordinal: 1, requested: state.answered[&1].created, ..Replacement::default() };
        for claim in ["data-db-1", "wal-log-db-1"] {
            replacement.claims.insert(claim.to_owned(), claim_uid(ns, claim).await?);
        }
        state.replacement = Some(replacement);
        let patch = json!({"data": {"state": serde_json::to_string(&state)?}}).to_string();
        ns.kubectl.run(&["patch", "configmap", &name_for("db"), "-p", &patch]).await?.ok()?;
        ns.delete_volume("data-db-1").await?;
        until_printed(ns, "status", "db", &format!("`guardian volume replace -n {} db --pod db-1`", ns.name)).await?;
        assert_refused(ns, "db", "db-0", "db-1 has to finish first").await?;

        ns.expect_deletion("wal-log-db-1").await;
        replace(ns, "db", "db-1").await?.ok()?;
        assert_eq!(ns.kubectl.exec("db-1", &["find", "/data", "/wal", "-type", "f"]).await?, "/data/joined\n");
        assert_eq!(ns.kubectl.get("pvc", "data-db-1").await?["status"]["capacity"]["storage"], "20Mi");
        Ok(())
    })
    .await
}

/// Binds the volume of a PVC to a node that does not exist. A node affinity cannot be changed, so the PersistentVolume is created again.
async fn lose_node_of(ns: &Namespace, claim: &str) -> Outcome {
    let name = format!("pvc-{}", claim_uid(ns, claim).await?);
    let mut volume = ns.kubectl.get("pv", &name).await?;
    ns.kubectl.run(&["delete", "pv", &name, "--wait=false"]).await?.ok()?;
    ns.kubectl.run(&["patch", "pv", &name, "-p", r#"{"metadata": {"finalizers": null}}"#]).await?.ok()?;
    until_gone(&Api::<PersistentVolume>::all(ns.client.clone()), &name).await?;
    volume["metadata"] = json!({"name": name, "annotations": volume["metadata"]["annotations"]});
    volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] = json!(["deleted-node"]);
    ns.kubectl.apply_objects(&[volume]).await?;
    ns.kubectl.run(&["wait", "pv", &name, "--for=jsonpath={.status.phase}=Bound", "--timeout=50s"]).await?.ok().map(drop)
}

#[tokio::test]
async fn a_postgres_replica_whose_node_is_gone_gets_a_new_volume_with_all_rows() -> Outcome {
    namespace::enabled_within("node-gone", Duration::from_secs(340), async |ns| {
        for file in ["policy.yaml", "statefulset.yaml"] {
            ns.kubectl.apply(&root().join("examples/postgres").join(file)).await?;
        }
        ns.ready("postgres-0").await?;
        ns.until_members("postgres", 3).await?;
        ns.kubectl.exec("postgres-0", &["psql", "-c", "create table orders as select generate_series(1, 200000) as id"]).await?;
        assert_refused(ns, "postgres", "postgres-0", "it is the primary").await?;

        lose_node_of(ns, "data-postgres-2").await?;
        ns.kubectl.run(&["delete", "pod", "postgres-2"]).await?.ok()?;
        until_printed(ns, "status", "postgres", &format!("`guardian volume replace -n {} postgres --pod postgres-2`", ns.name))
            .await?;
        assert_refused(ns, "postgres", "postgres-1", "too few other members").await?;

        for line in typed(&read(PAGE)?).iter().filter(|line| line.starts_with("guardian volume replace")) {
            if !line.contains("--dry-run") {
                ns.expect_deletion("data-postgres-2").await;
            }
            let line = line.replace("db", "postgres").replace("shop", &ns.name);
            let done = shell(Path::new("."), &format!("{line} --yes --no-wait")).await?.ok()?;
            assert!(done.stdout.contains("data-postgres-2, 2Gi, reclaim policy Delete"), "{done:?}");
        }
        until_printed(ns, "history", "postgres", "the member is ready on its new volumes").await?;
        assert_eq!(ns.kubectl.exec("postgres-2", &["psql", "-Atc", "select count(*) from orders"]).await?.trim(), "200000");
        Ok(())
    })
    .await
}
