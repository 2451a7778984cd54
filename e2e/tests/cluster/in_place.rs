//! A running database is guarded, backed up and given back without a restart.

mod restarts;

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{
    Done, Failure, Namespace, Outcome, container_id, eventually, is_guarded, namespace, policy, shell_within, uid, until,
};
use guardian_ledger::Verdict;
use guardian_objects::names;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::backups::bucket::with_bucket;
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::data::until_status;
use crate::groups::{redis, until_redis};
use crate::writer;

const WITHIN: Duration = Duration::from_mins(12);
const POSTGRES: &str = include_str!("../../../examples/postgres-basic/statefulset.yaml");
/// Prints the files of the guardian in the pod's own file system and on its volumes.
const OUR_FILES: &str = "find /tmp /var /data -name '*guardian*' -prune 2> /dev/null || true";

async fn run(ns: &Namespace, command: &str) -> Outcome<Done> {
    shell_within(Path::new("."), &format!("guardian {command} -n {}", ns.name), WITHIN).await
}

/// Stores a policy with kubectl alone.
async fn apply_policy(ns: &Namespace, set: &str, rest: &str) -> Outcome {
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nstatefulSets: [{set}]\n{rest}");
    ns.kubectl.apply_objects(&[policy(set, &text, &[])]).await.map(drop)
}

async fn until_role(ns: &Namespace, pod: &str, role: &str) -> Outcome<Pod> {
    until(&ns.api::<Pod>(), pod, &format!("it has the role {role}"), |pod: &Pod| {
        let label = pod.labels().get(names::ROLE);
        if label.is_some_and(|label| label == role) { Ok(()) } else { Err(format!("its role is {label:?}")) }
    })
    .await
}

/// A restart changes the pod's UID or the ID of its container.
async fn identity(ns: &Namespace, pod: &str) -> Outcome<(String, String)> {
    let pod = ns.ready(pod).await?;
    Ok((uid(&pod), container_id(&pod)))
}

async fn our_files(ns: &Namespace, pod: &str) -> Outcome<String> {
    ns.kubectl.exec(pod, &["sh", "-c", OUR_FILES]).await
}

#[tokio::test]
async fn one_apply_guards_postgres_under_writes_and_nothing_restarts_until_it_is_given_back() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("in-place", WITHIN, async |ns| {
            ns.kubectl.with_input(&["apply", "-f", "-"], POSTGRES).await?.ok()?;
            let before = identity(ns, FIRST).await?;
            let template = ns.kubectl.get("statefulset", SET).await?["spec"].clone();
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            writer::start(ns, SET, "shop").await?;

            apply_policy(ns, SET, "from: postgres-basic").await?;
            until_role(ns, FIRST, "primary").await?;
            until_status(ns, SET, "").await?;
            let upgrade = ns.kubectl.run(&["set", "image", "statefulset", SET, "postgres=postgres:17"]).await?;
            assert!(upgrade.stderr.contains("cannot open the data of PostgreSQL 15"), "{upgrade:?}");
            let scale_out = ["scale", "statefulset", SET, "--replicas=2", "--dry-run=server"];
            eventually("a second server is refused", async || {
                let scaled = ns.kubectl.run(&scale_out).await?;
                if scaled.stderr.contains("allow-empty-start") { Ok(()) } else { Err(Failure::Unexpected(scaled.stdout)) }
            })
            .await?;
            for command in ["backup create", "backup base"] {
                bucket.shell(&format!("guardian {command} -n {} {SET}", ns.name)).await?.ok()?;
            }
            let files = our_files(ns, FIRST).await?;
            assert!(files.starts_with("/tmp/.guardian-") && files.lines().count() == 1, "{files}");

            run(ns, "unguard postgres --yes").await?.ok()?;
            assert_eq!(identity(ns, FIRST).await?, before);
            assert_eq!(our_files(ns, FIRST).await?, "");
            assert_eq!(ns.kubectl.get("statefulset", SET).await?["spec"], template);
            assert!(!ns.kubectl.get("pod", FIRST).await?["metadata"].to_string().contains("stateful-guardian.io"));
            writer::lost_nothing(ns, FIRST).await?;
            let acknowledged = writer::acknowledged(ns).await?;
            assert_eq!(acknowledged.last().copied(), u64::try_from(acknowledged.len()).ok(), "a write has failed");
            Ok(())
        })
        .await
    })
    .await
}

#[tokio::test]
async fn each_kind_of_restore_works_with_a_read_only_root_and_leaves_the_template_alone() -> Outcome {
    with_bucket(async |bucket| {
        namespace::not_enabled_within("in-place-restore", WITHIN, async |ns| {
            let scratch = "        - {name: scratch, mountPath: /var/run/postgresql}\n        securityContext: {readOnlyRootFilesystem: true}\n      \
                           volumes: [{name: scratch, emptyDir: {}}]\n  volumeClaimTemplates:";
            ns.kubectl.with_input(&["apply", "-f", "-"], &POSTGRES.replace("  volumeClaimTemplates:", scratch)).await?.ok()?;
            ns.ready(FIRST).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            let digest = sql(ns, FIRST, DIGEST).await?;
            let guardian = async |command: &str| bucket.shell(&format!("guardian {command} -n {} {SET}", ns.name)).await?.ok();
            for command in ["guard --yes", "backup create", "backup base"] {
                guardian(command).await?;
            }
            let moment = sql(ns, FIRST, r#"select to_char(now() at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"#).await?;
            let to_moment = format!("time --to-time {} --replace", moment.trim());
            for restore in [&to_moment, "dump --backup latest --replace", "dump --backup latest --set-aside --accept-data-loss"] {
                sql(ns, FIRST, "delete from orders where id > 10").await?;
                guardian(&format!("restore {restore} --yes")).await?;
                assert_eq!(sql(ns, FIRST, DIGEST).await?, digest, "{restore}");
                until_role(ns, FIRST, "primary").await?;
            }
            assert!(!is_guarded(&ns.kubectl.get("statefulset", SET).await?));
            Ok(())
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_restarted_container_and_a_new_pod_rejoin_and_the_next_rollout_adds_the_hooks() -> Outcome {
    namespace::enabled_within("in-place-rejoin", WITHIN, async |ns| {
        ns.kubectl.apply(&guardian_e2e::page::root().join("examples/redis-basic/statefulset.yaml")).await?;
        ns.settled("redis").await?;
        apply_policy(ns, "redis", "from: redis-basic").await?;
        until_role(ns, "redis-1", "replica").await?;
        until_status(ns, "redis", "guardian guard -n").await?;

        let restarted = ns.kill_server("redis-1").await?;
        ns.until_answered("redis", "redis-1", &container_id(&restarted), Verdict::Succeeded).await?;
        ns.kubectl.run(&["delete", "pod", "redis-1"]).await?.ok()?;
        let replica = ns.replaced(&restarted).await?;
        ns.until_answered("redis", "redis-1", &container_id(&replica), Verdict::Succeeded).await?;
        until_role(ns, "redis-1", "replica").await?;

        let old = [replica, ns.ready("redis-0").await?];
        ns.kubectl.run(&["rollout", "restart", "statefulset", "redis"]).await?.ok()?;
        crate::groups::replaced_in_order(ns, &old).await?;
        until_status(ns, "redis", "").await?;
        let set = ns.kubectl.get("statefulset", "redis").await?;
        assert!(is_guarded(&set) && set["metadata"]["annotations"][names::IN_PLACE].is_null(), "{set}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_pod_without_a_place_for_the_runner_is_named_and_keeps_running() -> Outcome {
    namespace::not_enabled_within("in-place-obstacle", WITHIN, async |ns| {
        let [service, mut set] = redis("db", 1, "secret", &["--appendonly", "yes"], &Value::Null);
        set["spec"]["template"]["spec"]["containers"][0]["securityContext"] = json!({"readOnlyRootFilesystem": true});
        ns.kubectl.apply_objects(&[service, set]).await?;
        until_redis(ns, "db-0", "set order kept", "OK").await?;
        let before = identity(ns, "db-0").await?;
        let refused = run(ns, "guard db --yes").await?;
        assert!(refused.code == Some(1) && refused.stderr.contains("read-only root file system"), "{refused:?}");
        assert_eq!(identity(ns, "db-0").await?, before);
        run(ns, "guard db --restart --yes").await?.ok()?;
        until_redis(ns, "db-0", "get order", "kept").await
    })
    .await
}
