//! A primary hands its role over before its pod is evicted, and once.

use guardian_e2e::{Failure, Outcome, eventually, example, guardian, namespace, until, whole_policy};
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

/// The hook runs before the eviction and when the pod stops. Meanwhile the Service of the primary may lead nowhere: here it always does.
#[tokio::test]
async fn one_replica_takes_over_although_the_service_of_the_primary_has_not_noticed() -> Outcome {
    namespace::enabled("hand-over", async |ns| {
        ns.kubectl.apply(&example("../postgres/policy.yaml")).await?;
        ns.kubectl.apply(&example("../postgres/statefulset.yaml")).await?;
        ns.settled("postgres").await?;
        let nobody = json!({"spec": {"selector": {"stateful-guardian.io/role": "nobody"}}}).to_string();
        ns.kubectl.run(&["patch", "service", "postgres-primary", "--patch", &nobody]).await?.ok()?;
        let primary = ns.api::<Pod>().get("postgres-0").await?;
        eventually("the primary is evicted", async || ns.evict("postgres-0", "", &json!({})).await?.ok()).await?;
        // It starts once the Service leads to the new primary.
        until(&ns.api::<Pod>(), "postgres-0", "another pod is in its place", |pod| {
            if pod.metadata.uid == primary.metadata.uid { Err("the old one".to_owned()) } else { Ok(()) }
        })
        .await?;
        let mut promoted = Vec::new();
        // Without the Service, the rejoin of the other standby fails, so its pod may be recreated at any moment.
        for pod in ["postgres-1", "postgres-2"] {
            let is_primary = async || ns.kubectl.exec(pod, &["psql", "-XAtqc", "select not pg_is_in_recovery()"]).await;
            promoted.push(eventually("the server answers", is_primary).await?);
        }
        promoted.sort();
        if promoted == ["f\n", "t\n"] { Ok(()) } else { Err(Failure::Unexpected(format!("promoted: {promoted:?}"))) }
    })
    .await
}

/// Redis itself prefers the replica that connected first, and hands it all writes, although it is about to stop.
#[tokio::test]
async fn a_replica_whose_pod_is_being_deleted_does_not_take_over() -> Outcome {
    namespace::enabled("hand-over-stops", async |ns| {
        let policy = whole_policy("redis-failover").replace("script: stop.sh", "command: [sleep, '25']");
        assert!(policy.contains("sleep, '25'"), "it stops late");
        ns.kubectl.with_input(&["apply", "-f", "-"], &policy).await?.ok()?;
        ns.kubectl.apply(&example("../redis-failover/statefulset.yaml")).await?;
        ns.settled("redis-sts").await?;
        let role = async |pod| ns.kubectl.exec(pod, &["redis-cli", "info", "replication"]).await;
        eventually("both replicas have copied all data", async || match role("redis-sts-0").await? {
            info if info.matches("state=online").count() == 2 => Ok(()),
            info => Err(Failure::Unexpected(info)),
        })
        .await?;
        let labelled = r"--for=jsonpath={.metadata.labels.stateful-guardian\.io/role}=primary";
        ns.kubectl.run(&["wait", "pod/redis-sts-0", labelled]).await?.ok()?;
        ns.kubectl.run(&["delete", "pod", "redis-sts-1", "--wait=false"]).await?.ok()?;
        // An eviction would wait until the replica is back.
        guardian(&["run", "-n", &ns.name, "redis-sts", "switchover"]).await?.ok()?;
        let stopping = ns.api::<Pod>().get("redis-sts-1").await?;
        assert!(stopping.metadata.deletion_timestamp.is_some(), "it has not been replaced yet");
        let next = role("redis-sts-2").await?;
        if next.contains("role:master") { Ok(()) } else { Err(Failure::Unexpected(next)) }
    })
    .await
}
