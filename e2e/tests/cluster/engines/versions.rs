//! A running database moves from a copy of the first text of its built-in policy to the present one, while the clients of a drill write.

use guardian_e2e::{Failure, Namespace, Outcome, eventually, released_copy};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::{Engine, POSTGRES, REDIS_FAILOVER};

#[tokio::test]
async fn postgres_loses_no_write_when_it_moves_to_the_present_policy() -> Outcome {
    moves(&POSTGRES).await
}

#[tokio::test]
async fn redis_loses_no_write_when_it_moves_to_the_present_policy() -> Outcome {
    moves(&REDIS_FAILOVER).await
}

async fn moves(engine: &Engine) -> Outcome {
    let Engine { name, set, .. } = *engine;
    // In the eviction, the new `switchover` and `rejoin` run beside the old `init` and `preStop`. The update replaces those.
    let mut drill = engine.drill("manual,lag:replica+evict:primary,update,manual").await?;
    let present = drill.policy.clone();
    drill.policy = released_copy(&format!("{set}-policy"), set, &format!("{name}@1"))?.to_string();
    let before_and_after = async |ns: &Namespace, step| {
        if step > 0 {
            ns.until_status_says(set, "Guarded").await?;
            return has_logged_no_password(ns, set).await;
        }
        ns.until_status_says(set, &format!("{name}@1 can ")).await?;
        let before = uids(ns, set).await?;
        // The drill has created the ConfigMap, so `apply` would keep its old scripts, which then replace the built-in ones.
        ns.kubectl.with_input(&["replace", "-f", "-"], &present).await?.ok()?;
        ns.until_status_says(set, &format!("still have the hook init of {name}@1")).await?;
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
