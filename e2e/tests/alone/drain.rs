//! A drain of the node with the primary of a real Redis. The node is cordoned meanwhile, which would hold up the pods of other tests.

use guardian_e2e::ledger::attempts;
use guardian_e2e::{
    Failure, Namespace, Outcome, container_id, eventually, example, guardian, installation, namespace, node, until,
};
use guardian_ledger::Verdict;
use guardian_objects::names;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::ALONE;

const SET: &str = "redis-sts";
const FIRST: &str = "redis-sts-0";
const REPLICAS: [&str; 2] = ["redis-sts-1", "redis-sts-2"];
/// The Service that selects the pod with the role.
const SERVICE: &str = "redis-primary";

#[tokio::test]
async fn alone_a_drained_primary_hands_its_role_over_and_comes_back_as_a_replica() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled("redis-drain", async |ns| {
        ns.kubectl.apply(&example("../redis-failover")).await?;
        labelled(ns, FIRST, "primary").await?;
        for replica in REPLICAS {
            labelled(ns, replica, "replica").await?;
            linked(ns, replica, FIRST).await?;
        }
        written(ns, "greeting", "hello").await?;

        let budget = ns.kubectl.get("poddisruptionbudget", "guardian-redis-sts").await?;
        assert_eq!(budget["spec"]["maxUnavailable"], 1, "{budget}");
        let drained = node(&ns.api::<Pod>().get(FIRST).await?);
        let moved = drain(ns, &drained).await;
        ns.kubectl.run(&["uncordon", &drained]).await?.ok()?;
        let primary = moved?;

        let back = ns.ready(FIRST).await?;
        let ledger = ns.until_answered(SET, FIRST, &container_id(&back), Verdict::Succeeded).await?;
        let moves = attempts(&ledger, "switchover", FIRST);
        let moves: Vec<(&str, Verdict)> = moves.iter().map(|run| (run.reason.as_str(), run.verdict)).collect();
        assert_eq!(moves, [("Drained", Verdict::Succeeded)]);
        labelled(ns, FIRST, "replica").await?;
        written(ns, "after", "the drain").await?;
        linked(ns, FIRST, &primary).await?;
        for (key, value) in [("greeting", "hello"), ("after", "the drain")] {
            // The replication is asynchronous.
            eventually(key, async || crate::expect(redis(ns, FIRST, &["get", key]).await? == value, key)).await?;
        }
        let told = guardian(&["history", "-n", &ns.name, SET]).await?.ok()?;
        assert!(told.stdout.contains("switchover"), "{}", told.stdout);

        guardian(&["disable", &ns.name, "--installation", &installation()]).await?.ok()?;
        let left = ns.kubectl.run(&["get", "poddisruptionbudgets", "-o", "name"]).await?.ok()?;
        assert_eq!(left.stdout, "", "nothing of ours is left that would act without us");
        Ok(())
    })
    .await
}

/// Drains a node as its administrator would, but only of this pod, because the others on the node do not belong to the test. Returns the new
/// primary.
async fn drain(ns: &Namespace, node: &str) -> Outcome<String> {
    let primary = ns.api::<Pod>().get(FIRST).await?;
    // kubectl's client retries a refusal up to ten times, after its `Retry-After` and without a message. The role has moved by then.
    ns.kubectl
        .run(&[
            "drain",
            node,
            "--pod-selector=app=redis,statefulset.kubernetes.io/pod-name=redis-sts-0",
            "--delete-emptydir-data",
            "--ignore-daemonsets",
            "--timeout=90s",
        ])
        .await?
        .ok()?;
    let selector = format!("{}=primary", names::ROLE);
    let primaries = ns.api::<Pod>().list(&ListParams::default().labels(&selector)).await?;
    let new: Vec<String> = primaries.items.iter().map(kube::ResourceExt::name_any).collect();
    assert!(new.len() == 1 && new[0] != FIRST, "another pod has the role before {FIRST} is gone: {new:?}");
    let now = ns.api::<Pod>().get_opt(FIRST).await?;
    assert!(now.is_none_or(|now| now.uid() != primary.uid()), "{FIRST} was evicted");
    Ok(new[0].clone())
}

async fn labelled(ns: &Namespace, pod: &str, role: &str) -> Outcome {
    let pods = ns.api::<Pod>();
    until(&pods, pod, &format!("it is labelled {role}"), |pod| {
        let label = pod.labels().get(names::ROLE);
        if label.is_some_and(|label| label == role) { Ok(()) } else { Err(format!("{label:?}")) }
    })
    .await
    .map(drop)
}

async fn linked(ns: &Namespace, replica: &str, primary: &str) -> Outcome {
    eventually(&format!("{replica} replicates {primary}"), async || {
        let info = redis(ns, replica, &["info", "replication"]).await?;
        let words = ["role:slave".to_owned(), format!("master_host:{primary}."), "master_link_status:up".to_owned()];
        match words.iter().find(|words| !info.contains(words.as_str())) {
            None => Ok(()),
            Some(words) => Err(Failure::Unexpected(format!("no `{words}` in: {info}"))),
        }
    })
    .await
}

/// Writes through the Service, as a client would.
async fn written(ns: &Namespace, key: &str, value: &str) -> Outcome {
    eventually("the Service leads to the primary", async || {
        match redis(ns, FIRST, &["-h", SERVICE, "set", key, value]).await?.as_str() {
            "OK" => Ok(()),
            other => Err(Failure::Unexpected(other.to_owned())),
        }
    })
    .await
}

async fn redis(ns: &Namespace, pod: &str, arguments: &[&str]) -> Outcome<String> {
    let command: Vec<&str> = ["redis-cli"].into_iter().chain(arguments.iter().copied()).collect();
    Ok(ns.kubectl.exec(pod, &command).await?.trim().to_owned())
}
