//! A restart that would harm a database is reported beforehand, and is mended or refused.

use std::path::Path;

use guardian_e2e::{Namespace, Outcome, namespace, shell};
use serde_json::{Value, json};

use super::{POSTGRES, WITHIN, apply_policy, identity, run};
use crate::backups::postgres::FIRST;
use crate::data::until_status;
use crate::groups::{redis, until_redis};

#[tokio::test]
async fn a_server_under_a_shell_saves_its_data_in_the_first_update_and_in_later_ones() -> Outcome {
    namespace::enabled_within("in-place-shell", WITHIN, async |ns| {
        let [service, mut set] = redis("db", 1, "secret", &[], &Value::Null);
        let container = &mut set["spec"]["template"]["spec"]["containers"][0];
        container["command"] =
            json!(["sh", "-c", r#"redis-server --dir /data --save 3600 1 --requirepass "$REDIS_PASSWORD"; exit $?"#]);
        container["args"] = json!([]);
        ns.kubectl.apply_objects(&[service, set]).await?;
        ns.ready("db-0").await?;
        apply_policy(ns, "db", "from: redis-basic").await?;
        for value in ["first", "second"] {
            until_status(ns, "db", "does not pass the stop signal on").await?;
            until_redis(ns, "db-0", &format!("set order {value}"), "OK").await?;
            let pod = ns.ready("db-0").await?;
            ns.kubectl.run(&["rollout", "restart", "statefulset", "db"]).await?.ok()?;
            ns.replaced(&pod).await?;
            until_redis(ns, "db-0", "get order", value).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn status_reports_data_that_a_restart_would_lose() -> Outcome {
    namespace::enabled_within("in-place-scratch", WITHIN, async |ns| {
        let scratch = json!({"name": "data", "emptyDir": {}});
        ns.kubectl.apply_objects(&redis("db", 1, "secret", &["--appendonly", "yes"], &scratch)).await?;
        until_redis(ns, "db-0", "set order kept", "OK").await?;
        run(ns, "guard db --yes").await?.ok()?;
        until_status(ns, "db", "will not survive its next restart").await?;
        until_redis(ns, "db-0", "get order", "kept").await
    })
    .await
}

/// Lets the tag with the name of the namespace lead to this version of PostgreSQL on every node, as a pull would.
async fn move_tag(ns: &Namespace, version: u32) -> Outcome {
    let tag = format!("images tag --force docker.io/library/postgres:{version} docker.io/library/postgres:{}", ns.name);
    let line = format!(r#"for node in 0 1 2; do "$GUARDIAN_NODES/node-exec.sh" $node ctr -n k8s.io {tag} || exit; done"#);
    shell(Path::new("."), &line).await?.ok().map(drop)
}

#[tokio::test]
async fn no_command_restarts_a_database_whose_tag_has_moved() -> Outcome {
    namespace::not_enabled_within("in-place-tag", WITHIN, async |ns| {
        move_tag(ns, 15).await?;
        ns.kubectl
            .with_input(&["apply", "-f", "-"], &POSTGRES.replace("postgres:15", &format!("postgres:{}", ns.name)))
            .await?
            .ok()?;
        ns.ready(FIRST).await?;
        for command in ["guard postgres --restart --yes", "unguard postgres --yes"] {
            let before = identity(ns, FIRST).await?;
            move_tag(ns, 17).await?;
            let done = run(ns, command).await?;
            assert!(done.code == Some(1) && done.stderr.contains("--accept-outage"), "{done:?}");
            assert_eq!(identity(ns, FIRST).await?, before);
            move_tag(ns, 15).await?;
            run(ns, command).await?.ok()?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn guard_with_a_restart_leaves_no_field_that_refuses_another_strategy() -> Outcome {
    namespace::not_enabled_within("in-place-fields", WITHIN, async |ns| {
        let [service, mut set] = redis("db", 1, "secret", &["--appendonly", "yes"], &Value::Null);
        let apply = async |objects: &[&Value]| {
            let list = json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string();
            ns.kubectl.with_input(&["apply", "--server-side", "-f", "-"], &list).await?.ok()
        };
        set["spec"]["updateStrategy"] = json!({"type": "RollingUpdate"});
        apply(&[&service, &set]).await?;
        ns.ready("db-0").await?;
        run(ns, "guard db --restart --yes").await?.ok()?;
        set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
        apply(&[&set]).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn sentinels_that_get_new_ids_count_no_dead_ones_after_an_update() -> Outcome {
    namespace::enabled_within("in-place-sentinel", WITHIN, async |ns| {
        let example = include_str!("../../../../examples/redis-sentinel/statefulset.yaml");
        let without_ids = Vec::from_iter(example.lines().filter(|line| !line.contains("sentinel myid"))).join("\n");
        ns.kubectl.with_input(&["apply", "-f", "-"], &without_ids).await?.ok()?;
        let until_each_counts_two = async || {
            for pod in ["redis-0", "redis-1", "redis-2"] {
                until_redis(ns, pod, "-p 26379 info sentinel", "slaves=2,sentinels=3").await?;
            }
            Outcome::Ok(())
        };
        ns.settled("redis").await?;
        until_each_counts_two().await?;
        run(ns, "guard redis --restart --yes").await?.ok()?;
        until_each_counts_two().await?;
        until_status(ns, "redis", "").await.map(drop)
    })
    .await
}
