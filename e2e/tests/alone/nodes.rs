//! A node that stops responding while its pod keeps running. The scripts of our own cluster, in the directory `GUARDIAN_NODES`, cause that.

use std::env;
use std::path::Path;

use guardian_e2e::ledger::attempts;
use guardian_e2e::{
    Failure, Namespace, Outcome, application, container_id, eventually, guardian, namespace, node, policy, uid, until,
};
use guardian_ledger::Verdict;
use guardian_objects::names;
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::{ALONE, expect, policy_text};

const UNFENCED: &str = "hooks: {rejoin: {command: [sh, -c, 'echo \"$GUARDIAN_REASON\" >> /data/reasons']}}";
const FENCED: &str = "\
hooks:
  rejoin: {command: [sh, -c, 'echo \"$GUARDIAN_REASON\" >> /data/reasons']}
  fence: {command: [sh, -c, 'echo \"$GUARDIAN_ABOUT $GUARDIAN_NODE\" >> /data/fenced']}
";

#[tokio::test]
async fn alone_node_a_pod_of_a_partitioned_node_is_replaced_once_a_peer_has_fenced_it_and_not_before() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled("partition", async |ns| {
        ns.kubectl.apply_objects(&[policy("app", &policy_text(UNFENCED), &[]), apart()]).await?;
        for pod in ["app-0", "app-1", "app-2"] {
            ns.ready(pod).await?;
        }
        let lost = on_a_worker(ns).await?;
        let (name, silent) = (lost.name_any(), node(&lost));
        cut_off(&silent).await?;
        let replaced = replaced(ns, &lost).await;
        reconnect(ns, &silent).await?;
        replaced?;
        let history = guardian(&["history", "-n", &ns.name, "app"]).await?.ok()?.stdout;
        for word in ["fence", "release", "NodeLost", &name] {
            assert!(history.contains(word), "`{word}` in {history}");
        }
        Ok(())
    })
    .await
}

async fn replaced(ns: &Namespace, lost: &Pod) -> Outcome {
    let (name, pods) = (lost.name_any(), ns.api::<Pod>());
    // Without a proof, the guardian does nothing, and reports what a person can do.
    ns.until_event("app", "Warning", "NotFenced").await?;
    let status = guardian(&["status", "-n", &ns.name, "app"]).await?.ok()?.stdout;
    let said = format!("kubectl taint node {} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute", node(lost));
    expect(status.contains(&said), &format!("no `{said}` in\n{status}"))?;
    let still = pods.get(&name).await?;
    expect(uid(&still) == uid(lost) && still.metadata.deletion_timestamp.is_some(), "it was left where it is")?;

    // An edit of the policy takes effect at once, without a change of the template. It may need a retry: the API server may
    // still have a connection to a webhook on the lost node, which it only closes once a call has timed out.
    let edited = [policy("app", &policy_text(FENCED), &[])];
    eventually("the policy is taken", async || ns.kubectl.apply_objects(&edited).await).await?;
    let next = until(&pods, &name, "another pod is there", |pod| {
        let other = uid(pod) != uid(lost);
        if other && guardian_e2e::is_ready(pod).is_ok() { Ok(()) } else { Err(format!("uid {}", uid(pod))) }
    })
    .await?;
    expect(node(&next) != node(lost), "it runs elsewhere")?;
    let ledger = ns.until_answered("app", &name, &container_id(&next), Verdict::Succeeded).await?;
    let fences = attempts(&ledger, "fence", &name);
    expect(fences.len() == 1 && fences[0].verdict == Verdict::Succeeded, &format!("{fences:?}"))?;
    expect(ns.kubectl.exec(&name, &["cat", "/data/reasons"]).await? == "NodeLost\n", "it is told why it starts")?;
    let mut proofs = String::new();
    for peer in ["app-0", "app-1", "app-2"].iter().filter(|peer| **peer != name) {
        proofs += &ns.kubectl.exec(peer, &["sh", "-c", "cat /data/fenced 2>/dev/null || true"]).await?;
    }
    expect(proofs == format!("{name} {}\n", node(lost)), &format!("one peer has fenced it, once: {proofs}"))
}

/// Three pods on three nodes, without volumes that would bind them there, and with short tolerations for a lost node.
fn apart() -> Value {
    let mut set = application("app", 3);
    let lost = |key: &str| json!({"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5});
    let spec = &mut set["spec"]["template"]["spec"];
    spec["terminationGracePeriodSeconds"] = json!(1);
    spec["tolerations"] = json!([lost("node.kubernetes.io/unreachable"), lost("node.kubernetes.io/not-ready")]);
    spec["volumes"] = json!([{"name": "data", "emptyDir": {}}]);
    spec["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"] = json!([{
        "weight": 100,
        "podAffinityTerm": {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "app"}}},
    }]);
    if let Some(spec) = set["spec"].as_object_mut() {
        spec.remove("volumeClaimTemplates");
    }
    set
}

/// A pod that is not on the node of the API server.
async fn on_a_worker(ns: &Namespace) -> Outcome<Pod> {
    let pods = ns.api::<Pod>().list(&kube::api::ListParams::default().labels(names::GUARDED)).await?;
    let mut away = pods.items.into_iter().filter(|pod| number(&node(pod)) != "0");
    away.next().ok_or_else(|| Failure::Unexpected("all pods are on the first node".to_owned()))
}

/// Unplugs a node from the network. Its containers keep running.
pub(crate) async fn cut_off(node: &str) -> Outcome {
    script("node-freeze.sh", node).await
}

/// Plugs a node in again, and waits until it is Ready.
pub(crate) async fn reconnect(ns: &Namespace, node: &str) -> Outcome {
    script("node-thaw.sh", node).await?;
    until(&Api::<Node>::all(ns.client.clone()), node, "it is heard of again", is_heard_of).await.map(drop)
}

fn is_heard_of(node: &Node) -> Result<(), String> {
    let conditions = node.status.clone().unwrap_or_default().conditions.unwrap_or_default();
    let ready = conditions.iter().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    if ready { Ok(()) } else { Err(format!("{conditions:?}")) }
}

fn number(node: &str) -> &str {
    node.trim_start_matches(|c: char| !c.is_ascii_digit())
}

/// Runs one of the cluster's scripts for a node.
pub(crate) async fn script(name: &str, node: &str) -> Outcome {
    let scripts = env::var("GUARDIAN_NODES").map_err(|_| Failure::Unexpected("GUARDIAN_NODES is not set".to_owned()))?;
    let path = Path::new(&scripts).join(name);
    let done = tokio::process::Command::new(&path).arg(number(node)).output().await;
    let done = done.map_err(|e| Failure::Run(path.display().to_string(), e))?;
    expect(done.status.success(), &format!("{}: {}", path.display(), String::from_utf8_lossy(&done.stderr)))
}
