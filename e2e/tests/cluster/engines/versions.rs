//! A running database moves from version 1 of its built-in policy to the newest one, while a client writes.

use guardian_e2e::database::Incident::EvictedUnderLoad;
use guardian_e2e::database::{AUDIT, Database, Engine};
use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, namespace};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::{WITHIN, until_status_says};

#[tokio::test]
async fn postgres_loses_no_write_when_it_moves_to_the_newest_policy() -> Outcome {
    moves("postgres").await
}

#[tokio::test]
async fn redis_loses_no_write_when_it_moves_to_the_newest_policy() -> Outcome {
    moves("redis-failover").await
}

async fn moves(name: &str) -> Outcome {
    let mut engine = Engine::read(name)?;
    // Version 1 leaves such a client on a former primary.
    engine.settings.keeps_connection = false;
    let newest = guardian(&["new", "--for", name]).await?.ok()?.stdout;
    let from = newest.lines().find(|line| line.trim_start().starts_with("from: ")).unwrap_or_default();
    let first = newest.replace(from.trim(), &format!("from: {name}@1"));
    namespace::enabled_within(&format!("{name}-versions"), WITHIN + AUDIT, async |ns| {
        let database = Database::with_policy(ns, &engine, &first).await?;
        let steps = async {
            database.is_whole(3).await?;
            until_status_says(ns, &database, &format!("{name}@1 can ")).await?;
            let before = uids(ns, &database).await?;
            ns.kubectl.with_input(&["apply", "-f", "-"], &newest).await?.ok()?;
            until_status_says(ns, &database, &format!("of {name}@1: they change with the next template change")).await?;
            if uids(ns, &database).await? != before {
                return Err(Failure::Unexpected("the edit of the policy has restarted a pod".to_owned()));
            }
            // The new `switchover` and `rejoin` run beside the old `init` and `preStop`.
            database.survives(&EvictedUnderLoad(database.primary().await?.0)).await?;
            ns.kubectl.run(&["rollout", "restart", "statefulset", &database.set]).await?.ok()?;
            database.is_whole(3).await?;
            until_status_says(ns, &database, "Guarded").await?;
            has_logged_no_password(ns, &database).await
        };
        database.audited(WITHIN, Box::pin(steps)).await
    })
    .await
}

async fn uids(ns: &Namespace, database: &Database<'_>) -> Outcome<Vec<Option<String>>> {
    let mut all = Vec::new();
    for ordinal in 0..3 {
        all.push(ns.api::<Pod>().get(&database.pod(ordinal)).await?.uid());
    }
    Ok(all)
}

/// The update has ended with a switchover, which changes `primary_conninfo` in PostgreSQL's standbys.
async fn has_logged_no_password(ns: &Namespace, database: &Database<'_>) -> Outcome {
    for pod in (0..3).map(|ordinal| database.pod(ordinal)) {
        let log = eventually("the log is read", async || ns.kubectl.run(&["logs", &pod, "--all-containers"]).await?.ok()).await?;
        if log.stdout.contains("change-me") {
            return Err(Failure::Unexpected(format!("the log of {pod} has the password")));
        }
    }
    Ok(())
}
