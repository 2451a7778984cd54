//! The node of a PostgreSQL primary is cut off from the network, while the server on it keeps running. The guardian cannot stop
//! that server, so the policy has to prove that it acknowledges nothing any more.

use std::time::Duration;

use guardian_core::ledger::Verdict;
use guardian_core::reason;
use guardian_e2e::database::{AUDIT, Database, Engine, Incident, WriterSpec};
use guardian_e2e::page::read;
use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, Violation, guardian, installation, namespace, node};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::nodes::{cut_off, reconnect};
use crate::{ALONE, expect, guardian_pods, probe_policy, webhook_is_back};

/// The node of the API server, which cannot be the one that is lost.
const CONTROL_PLANE: &str = "node-0";
/// The first number of the client that is cut off together with the primary.
const FIRST_OF_STRANDED: u64 = 1_000_000;
const WITHIN: Duration = Duration::from_mins(7);

#[tokio::test]
async fn alone_node_postgres_loses_no_write_and_has_one_primary_when_the_node_of_its_primary_is_cut_off() -> Outcome {
    let _alone = ALONE.lock().await;
    let engine = Engine::read("postgres")?;
    namespace::enabled_within("lost-primary", WITHIN + AUDIT, async |ns| {
        let policy = guardian(&["new", "--for", "postgres"]).await?.ok()?.stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &policy).await?.ok()?;
        ns.kubectl.apply_objects(&one_member_on_each_node()?).await?;
        let database = Database::found(ns, &engine, WriterSpec { node: Some(CONTROL_PLANE), ..WriterSpec::default() }).await?;
        database.audited(WITHIN, Box::pin(loses_the_node_of_its_primary(ns, &database))).await
    })
    .await
}

async fn loses_the_node_of_its_primary(ns: &Namespace, database: &Database<'_>) -> Outcome {
    database.is_whole(3).await?;
    let primary = primary_on_a_worker(database).await?;
    let lost = node(&primary);
    move_the_guardian_away(ns, &lost).await?;
    let address = primary.status.as_ref().and_then(|status| status.pod_ip.as_deref());
    let stranded = WriterSpec { node: Some(&lost), host: address, first: FIRST_OF_STRANDED, ..WriterSpec::default() };
    let stranded = database.add_writer("stranded", stranded).await?;
    stranded.goes_on(0).await?;

    cut_off(&lost).await?;
    let failed_over = async {
        database.fails_over_from(&primary.name_any()).await?;
        // Writes go on without the node.
        database.writer.goes_on(10).await
    };
    let failed_over = failed_over.await;
    reconnect(ns, &lost).await?;
    failed_over?;

    ns.replaced(&primary).await?;
    database.is_whole(3).await?;
    let (_, promoted) = database.primary().await?;
    match database.has_writes(&promoted.name_any(), FIRST_OF_STRANDED..=stranded.acknowledged().await?).await {
        Err(Failure::Violation(lost @ Violation::LostWrite { .. })) => {
            let both = Violation::TwoPrimaries(vec![primary.name_any(), promoted.name_any()]);
            return Err(Failure::from(both).during(format!("the former primary went on acknowledging writes ({lost})")));
        }
        other => other?,
    };
    let ledger = ns.ledger(&database.set).await?;
    let mut fences = ledger.records().filter(|record| record.hook == "fence" && record.verdict == Verdict::Succeeded);
    expect(fences.any(|fence| fence.reason == reason::Start::NodeLost.as_str()), "no `fence` has proven the loss of the node")
}

/// The example, with members that must not share a node.
fn one_member_on_each_node() -> Outcome<Vec<Value>> {
    let text = read("examples/postgres/statefulset.yaml")?;
    let mut objects: Vec<Value> = serde_saphyr::from_multiple(&text).map_err(|error| Failure::Unexpected(error.to_string()))?;
    for set in objects.iter_mut().filter(|object| object["kind"] == "StatefulSet") {
        let apart = json!({"topologyKey": "kubernetes.io/hostname", "labelSelector": set["spec"]["selector"]});
        set["spec"]["template"]["spec"]["affinity"] =
            json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}});
    }
    Ok(objects)
}

/// The primary's pod. If it runs beside the API server, it hands its role over first.
async fn primary_on_a_worker(database: &Database<'_>) -> Outcome<Pod> {
    let (ordinal, primary) = database.primary().await?;
    if node(&primary) != CONTROL_PLANE {
        return Ok(primary);
    }
    database.survives(&Incident::Evicted(ordinal)).await?;
    let (_, primary) = database.primary().await?;
    expect(node(&primary) != CONTROL_PLANE, "the primary has not moved")?;
    Ok(primary)
}

/// The test is about the database. A guardian that loses a pod of its own at the same time would only make it slower.
async fn move_the_guardian_away(ns: &Namespace, node: &str) -> Outcome {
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
