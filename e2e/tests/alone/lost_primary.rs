//! The node of a PostgreSQL primary is cut off from the network, while the server on it keeps running. The guardian cannot stop
//! that server, so the policy has to prove that it acknowledges nothing any more.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::drill::Drill;
use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, Violation, eventually, installation, node, shell_within};
use guardian_ledger::Verdict;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::nodes::{cut_off, reconnect};
use crate::{ALONE, expect, guardian_pods, probe_policy, webhook_is_back};

/// The node of the API server, which cannot be the one that is lost.
const CONTROL_PLANE: &str = "node-0";
/// The pod of the clients that are cut off together with the primary.
const STRANDED: &str = "stranded";

#[tokio::test]
async fn alone_node_postgres_loses_no_write_and_has_one_primary_when_the_node_of_its_primary_is_cut_off() -> Outcome {
    let _alone = ALONE.lock().await;
    let mut drill = Drill::of("postgres", "manual,manual,manual").await?.with(&["--client-node", CONTROL_PLANE]);
    drill.manifests = one_member_on_each_node(&drill.manifests)?;
    let steps = async |ns: &Namespace, step| match step {
        0 => move_the_primary_to_a_worker(ns).await,
        1 => Box::pin(lose_the_node_of_the_primary(ns)).await,
        _ => has_the_writes_of_the_stranded_clients(ns).await,
    };
    drill.passes_with("lost-primary", steps).await
}

/// The manifests, with members that must not share a node.
pub(crate) fn one_member_on_each_node(manifests: &str) -> Outcome<String> {
    let mut objects: Vec<Value> =
        serde_saphyr::from_multiple(manifests).map_err(|error| Failure::Unexpected(error.to_string()))?;
    for set in objects.iter_mut().filter(|object| object["kind"] == "StatefulSet") {
        let apart = json!({"topologyKey": "kubernetes.io/hostname", "labelSelector": set["spec"]["selector"]});
        set["spec"]["template"]["spec"]["affinity"] =
            json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}});
    }
    Ok(objects.iter().map(|object| format!("---\n{object}\n")).collect())
}

pub(crate) async fn move_the_primary_to_a_worker(ns: &Namespace) -> Outcome {
    let primary = ns.primary().await?;
    if node(&primary) == CONTROL_PLANE {
        eventually("the pod is evicted", async || ns.evict(&primary.name_any(), "", &json!({})).await?.ok()).await?;
        ns.replaced(&primary).await?;
    }
    Ok(())
}

async fn lose_the_node_of_the_primary(ns: &Namespace) -> Outcome {
    let primary = ns.primary().await?;
    let lost = node(&primary);
    expect(lost != CONTROL_PLANE, "the primary has not moved")?;
    move_the_guardian_away(ns, &lost).await?;
    strand_clients_beside(ns, &primary).await?;

    let folder = tempfile::tempdir().map_err(|error| Failure::Unexpected(error.to_string()))?;
    with_repository(folder.path(), &format!("restic init && guardian backup base -n {} postgres", ns.name)).await?;

    cut_off(&lost).await?;
    let failed_over = async {
        // A scheduled run that begins with the lost primary stores the log of its successor.
        let store_log = format!("guardian backup log -n {} postgres --expect-log '*/4 * * * * UTC'", ns.name);
        with_repository(folder.path(), &store_log).await?;
        ns.until_history_says("postgres", &format!("was promoted in place of {}", primary.name_any())).await?;
        // Writes go on without the node.
        ns.writes_go_on(Namespace::CLIENTS, 10).await
    };
    let failed_over = failed_over.await;
    reconnect(ns, &lost).await?;
    failed_over?;
    ns.replaced(&primary).await.map(drop)
}

async fn with_repository(folder: &Path, line: &str) -> Outcome {
    let variables = "export RESTIC_REPOSITORY=$PWD/repository RESTIC_CACHE_DIR=$PWD/cache RESTIC_PASSWORD=test";
    shell_within(folder, &format!("{variables}; {line}"), Duration::from_mins(3)).await?.ok().map(drop)
}

/// Starts a second pod like that of the drill's clients, which writes other numbers directly to this pod.
async fn strand_clients_beside(ns: &Namespace, primary: &Pod) -> Outcome {
    let mut spec = ns.kubectl.get("pod", Namespace::CLIENTS).await?["spec"].take();
    spec["nodeName"] = json!(node(primary));
    for variable in spec["containers"][0]["env"].as_array_mut().into_iter().flatten() {
        variable["value"] = match variable["name"].as_str() {
            Some("GUARDIAN_HOST") => json!(primary.status.as_ref().and_then(|status| status.pod_ip.as_ref())),
            Some("WRITE_FIRST") => json!("2000000000"),
            Some("SESSION_FIRST") => json!("3000000000"),
            _ => continue,
        };
    }
    ns.kubectl.apply_objects(&[json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": STRANDED}, "spec": spec})]).await?;
    ns.writes_go_on(STRANDED, 1).await
}

async fn has_the_writes_of_the_stranded_clients(ns: &Namespace) -> Outcome {
    let (acknowledged, promoted) = (ns.acknowledged(STRANDED).await?, ns.primary().await?.name_any());
    let lost: Vec<u64> = acknowledged.difference(&ns.numbers(&promoted).await?).copied().collect();
    if !lost.is_empty() {
        let lost = Failure::from(Violation::LostWrite { member: promoted, lost });
        return Err(lost.during("the former primary went on acknowledging writes".to_owned()));
    }
    let ledger = ns.ledger("postgres").await?;
    let mut fences = ledger.records().filter(|record| record.hook == "fence" && record.verdict == Verdict::Succeeded);
    expect(
        fences.any(|fence| fence.message.contains("has proved that the primary cannot write")),
        "no `fence` has proven the loss of the node",
    )
}

/// The test is about the database. A guardian that loses a pod of its own at the same time would only make it slower.
pub(crate) async fn move_the_guardian_away(ns: &Namespace, node: &str) -> Outcome {
    let kubectl = Kubectl { namespace: installation() };
    ns.kubectl.apply_objects(&[probe_policy()]).await?;
    kubectl.run(&["cordon", node]).await?.ok()?;
    let moved = async {
        kubectl.run(&["delete", "pods", "--field-selector", &format!("spec.nodeName={node}")]).await?.ok()?;
        guardian_pods(ns, "controller").await?;
        webhook_is_back(ns).await
    };
    let moved = moved.await;
    kubectl.run(&["uncordon", node]).await?.ok()?;
    moved
}
