//! A guarded update while the webhook answers too late, restarts, or is down together with the controller.

use std::time::Duration;

use futures::future::try_join_all;
use guardian_e2e::{Kubectl, Namespace, Outcome, Signal, application, eventually, guardian, installation, namespace, policy};
use guardian_ledger::Verdict;
use guardian_objects::names;
use serde_json::json;

use crate::{ALONE, expect, guardian_pods, webhook_is_back};

const DELAY: Duration = Duration::from_secs(5);
/// Kubernetes would begin with the pod that this policy updates last. Each pod waits for a file before it goes.
const POLICY: &str = "\
apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: guarded, last: 'ordinal:2'}
hooks:
  beforeUpdate: {command: [sh, -c, 'until rm /data/go; do sleep 1; done'], timeout: 10m}
";

async fn in_installation(arguments: &[&str]) -> Outcome {
    Kubectl { namespace: installation() }.run(arguments).await?.ok().map(drop)
}

async fn scale(part: &str, replicas: usize) -> Outcome {
    in_installation(&["scale", "deployment", &format!("guardian-{part}"), &format!("--replicas={replicas}")]).await
}

async fn stop(part: &str) -> Outcome {
    scale(part, 0).await?;
    in_installation(&["delete", "pods", "--grace-period=1", "-l", &format!("app.kubernetes.io/name=guardian-{part}")]).await
}

/// With this, the API server goes on calling a webhook that is too slow for its readiness probe.
async fn call_unready_webhooks(is_on: bool) -> Outcome {
    let patch = json!({"spec": {"publishNotReadyAddresses": is_on.then_some(true)}});
    in_installation(&["patch", "service", "guardian-webhook", "-p", &patch.to_string()]).await
}

/// An earlier test may have replaced the controllers. A leader waits two minutes before it relies on pods that became ready before it led.
async fn until_a_controller_leads() -> Outcome {
    let kubectl = Kubectl { namespace: installation() };
    eventually("a running controller holds the Lease", async || {
        let lease = kubectl.get("lease", "guardian-controller").await?;
        let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
        expect(kubectl.get("pod", holder).await?["metadata"]["deletionTimestamp"].is_null(), holder)
    })
    .await
}

async fn until_labelled(ns: &Namespace, count: usize) -> Outcome {
    eventually("the outdated pods have their label", async || {
        let pods = ns.kubectl.run(&["get", "pods", "-o", "name", "-l", names::AWAITS_UPDATE]).await?.ok()?.stdout;
        expect(pods.lines().count() == count, &pods)
    })
    .await
}

/// Changes the template while the webhook hangs, so that nobody answers for the first deletion.
async fn begin_with_slow_webhook(ns: &Namespace) -> Outcome {
    ns.kubectl.run(&["label", "namespace", &ns.name, &format!("{}=true", names::FAIL_OPEN)]).await?.ok()?;
    let webhooks = guardian_pods(ns, "webhook").await?;
    call_unready_webhooks(true).await?;
    try_join_all(webhooks.iter().map(|pod| ns.signal(pod, Signal::Stop))).await?;
    let restarted = ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await;
    tokio::time::sleep(DELAY).await;
    try_join_all(webhooks.iter().map(|pod| ns.signal(pod, Signal::Continue))).await?;
    restarted?.ok().map(drop)
}

async fn update_in_order(ns: &Namespace) -> Outcome {
    begin_with_slow_webhook(ns).await?;
    until_labelled(ns, 3).await?;
    let audit = guardian(&["audit", "-n", &ns.name, "--installation", &installation()]).await?.ok()?.stdout;
    let mut denials = audit.lines().filter(|line| line.contains("GuardedUpdate"));
    expect(denials.all(|line| line.contains("TOO LATE")) && audit.contains("TOO LATE"), &audit)?;
    stop("webhook").await?;
    for (pod, left) in [("app-1", 2), ("app-0", 1), ("app-2", 0)] {
        ns.kubectl.exec(pod, &["touch", "/data/go"]).await?;
        until_labelled(ns, left).await?;
        ns.ready(pod).await?;
        scale("webhook", 1).await?;
    }
    ns.settled("app").await?;
    let ledger = ns.ledger("app").await?;
    let prepared = ledger.records().filter(|record| record.hook == "beforeUpdate" && record.verdict == Verdict::Succeeded);
    let order: Vec<String> = prepared.map(|record| record.pod).collect();
    expect(order == ["app-1", "app-0", "app-2"], &format!("only these pods have waited for their turn: {order:?}"))
}

async fn update_without_guardian(ns: &Namespace) -> Outcome {
    webhook_is_back(ns).await?;
    ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
    until_labelled(ns, 3).await?;
    tokio::try_join!(stop("webhook"), stop("controller"))?;
    let kubernetes = "--as=system:serviceaccount:kube-system:statefulset-controller";
    let refusal = ns.kubectl.run(&["delete", "pod", "app-2", "--dry-run=server", kubernetes]).await?.stderr;
    let (_, remedy) = refusal.rsplit_once("kubectl ").unwrap_or_default();
    expect(remedy.starts_with("label"), &refusal)?;
    ns.kubectl.run(&Vec::from_iter(remedy.split_whitespace())).await?.ok()?;
    ns.kubectl.run(&["rollout", "status", "statefulset", "app", "--timeout=110s"]).await?.ok()?;
    for command in ["backup create", "restore dump --backup latest", "migrate --image busybox", "migrate undo"] {
        let line = format!("{command} -n {} app --installation {}", ns.name, installation());
        eventually("a command that fails names the controller", async || {
            let failed = guardian(&Vec::from_iter(line.split(' '))).await?;
            expect(failed.stderr.contains("controller is down"), &failed.stderr)
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn alone_no_pod_stops_out_of_turn_and_one_command_frees_the_update() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled_within("turns", Duration::from_mins(10), async |ns| {
        let webhooks = guardian_pods(ns, "webhook").await?.len();
        let controllers = guardian_pods(ns, "controller").await?.len();
        until_a_controller_leads().await?;
        ns.kubectl.apply_objects(&[policy("app", POLICY, &[]), application("app", 3)]).await?;
        ns.settled("app").await?;
        let outcome = async {
            update_in_order(ns).await?;
            update_without_guardian(ns).await
        }
        .await;
        tokio::try_join!(call_unready_webhooks(false), scale("webhook", webhooks), scale("controller", controllers))?;
        outcome.and(webhook_is_back(ns).await)
    })
    .await
}
