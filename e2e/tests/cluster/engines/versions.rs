//! A running database moves from version 1 of its built-in policy to the newest one, while the clients of a drill write.

use guardian_e2e::{Failure, Namespace, Outcome, eventually};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::{Engine, POSTGRES, REDIS_FAILOVER};

#[tokio::test]
async fn postgres_loses_no_write_when_it_moves_to_the_newest_policy() -> Outcome {
    moves(&POSTGRES).await
}

#[tokio::test]
async fn redis_loses_no_write_when_it_moves_to_the_newest_policy() -> Outcome {
    moves(&REDIS_FAILOVER).await
}

async fn moves(engine: &Engine) -> Outcome {
    let Engine { name, set, .. } = *engine;
    // In the eviction, the new `switchover` and `rejoin` run beside the old `init` and `preStop`. The update replaces those.
    let mut drill = engine.drill("manual,lag:replica+evict:primary,update,manual").await?;
    let newest = drill.policy.clone();
    let from = newest.lines().find(|line| line.trim_start().starts_with("from: ")).unwrap_or_default();
    drill.policy = newest.replace(from.trim(), &format!("from: {name}@1"));
    let before_and_after = async |ns: &Namespace, step| {
        if step > 0 {
            ns.until_status_says(set, "Guarded").await?;
            return has_logged_no_password(ns, set).await;
        }
        ns.until_status_says(set, &format!("{name}@1 can ")).await?;
        let before = uids(ns, set).await?;
        ns.kubectl.with_input(&["apply", "-f", "-"], &newest).await?.ok()?;
        ns.until_status_says(set, &format!("of {name}@1: they change with the next template change")).await?;
        if uids(ns, set).await? != before {
            return Err(Failure::Unexpected("the edit of the policy has restarted a pod".to_owned()));
        }
        Ok(())
    };
    drill.passes_with(&format!("{name}-versions"), before_and_after).await
}

async fn uids(ns: &Namespace, set: &str) -> Outcome<Vec<Option<String>>> {
    let mut all = Vec::new();
    for ordinal in 0..3 {
        all.push(ns.api::<Pod>().get(&format!("{set}-{ordinal}")).await?.uid());
    }
    Ok(all)
}

/// The update has ended with a switchover, which changes `primary_conninfo` in PostgreSQL's standbys.
async fn has_logged_no_password(ns: &Namespace, set: &str) -> Outcome {
    for pod in (0..3).map(|ordinal| format!("{set}-{ordinal}")) {
        let log = eventually("the log is read", async || ns.kubectl.run(&["logs", &pod, "--all-containers"]).await?.ok()).await?;
        if log.stdout.contains("change-me") {
            return Err(Failure::Unexpected(format!("the log of {pod} has the password")));
        }
    }
    Ok(())
}
