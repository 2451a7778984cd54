//! Guarded updates: the order of the pods, what `kubectl rollout` says meanwhile, and a template that does not work.

use guardian_e2e::{Failure, Namespace, Outcome, application, eventually, guardian, namespace, policy, uid, until};
use guardian_ledger::{Ledger, Verdict};
use guardian_objects::names;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::json;

use crate::admission::policy_text;

const POLICY: &str = "\
update: {strategy: guarded}
role: {command: [cat, /data/role], every: 1s}
hooks:
  switchover: {command: [sh, -c, 'echo replica > /data/role'], target: 'role:primary'}
  beforeUpdate: {command: [sh, -c, 'echo before >> /data/told']}
  preStop: {command: [sh, -c, 'echo $GUARDIAN_REASON >> /data/told']}
  afterUpdate: {command: [sh, -c, 'echo after >> /data/told']}
";

/// The pods in which a hook has succeeded, in this order.
async fn order(ns: &Namespace, hook: &str) -> Outcome<Vec<String>> {
    let ledger = ns.ledger("app").await?;
    let succeeded = ledger.records().filter(|record| record.hook == hook && record.verdict == Verdict::Succeeded);
    Ok(succeeded.map(|record| record.pod).collect())
}

#[tokio::test]
async fn the_primary_is_updated_last_and_kubectl_waits_for_all_pods() -> Outcome {
    namespace::enabled("updates", async |ns| {
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", POLICY), &[]), application("app", 3)]).await?;
        ns.settled("app").await?;
        for (pod, role) in [("app-0", "replica"), ("app-1", "replica"), ("app-2", "primary")] {
            ns.kubectl.exec(pod, &["sh", "-c", &format!("echo {role} > /data/role")]).await?;
            until(&ns.api::<Pod>(), pod, "it has its role", |pod| match pod.labels().get(names::ROLE) {
                Some(label) if label == role => Ok(()),
                label => Err(format!("{label:?}")),
            })
            .await?;
        }

        ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
        ns.kubectl.run(&["rollout", "status", "statefulset", "app", "--timeout=110s"]).await?.ok()?;
        ns.settled("app").await?;
        eventually("each pod has run its hooks", async || match order(ns, "afterUpdate").await? {
            pods if pods == ["app-1", "app-0", "app-2"] => Ok(()),
            pods => Err(Failure::Unexpected(format!("{pods:?}"))),
        })
        .await?;
        assert_eq!(order(ns, "switchover").await?, ["app-2"]);
        for pod in ["app-0", "app-1", "app-2"] {
            assert_eq!(ns.kubectl.exec(pod, &["cat", "/data/told"]).await?, "before\nUpdate\nafter\n", "{pod}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_update_that_somebody_has_to_allow_waits_for_him() -> Outcome {
    namespace::enabled("allowed-update", async |ns| {
        let text = policy_text("app", "update: {strategy: guarded, approval: true}");
        ns.kubectl.apply_objects(&[policy("app", &text, &[]), application("app", 2)]).await?;
        ns.settled("app").await?;
        let pods = ns.api::<Pod>();
        let before = [pods.get("app-0").await?, pods.get("app-1").await?];

        ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
        ns.until_ledger("app", "the update waits", |ledger| match &ledger.state.holds[..] {
            [hold] if hold.reason == "UpdateWaits" => Ok(()),
            holds => Err(format!("{holds:?}")),
        })
        .await?;
        assert_eq!(uid(&pods.get("app-1").await?), uid(&before[1]));
        guardian(&["update", "approve", "-n", &ns.name, "app"]).await?.ok()?;
        guardian(&["update", "wait", "-n", &ns.name, "app"]).await?.ok()?;
        for pod in &before {
            assert_ne!(uid(&pods.get(&pod.name_any()).await?), uid(pod));
        }

        ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
        let is_waiting = |ledger: &Ledger| ledger.state.holds.iter().any(|hold| hold.reason == "UpdateWaits");
        ns.until_ledger("app", "the next update waits", |ledger| if is_waiting(ledger) { Ok(()) } else { Err(String::new()) })
            .await?;
        let set = ns.kubectl.get("statefulset", "app").await?;
        let approval = format!("{}={}", names::APPROVE_UPDATE, set["status"]["updateRevision"].as_str().unwrap_or_default());
        ns.kubectl.run(&["annotate", "statefulset", "app", &approval]).await?.ok()?;
        ns.kubectl.run(&["rollout", "status", "statefulset", "app", "--timeout=50s"]).await?.ok().map(drop)
    })
    .await
}

/// Kubernetes itself would wait forever for the pod that cannot start.
#[tokio::test]
async fn a_template_that_does_not_work_takes_one_pod_down_and_the_next_one_repairs_it() -> Outcome {
    namespace::enabled("broken-update", async |ns| {
        let mut app = application("app", 3);
        app["spec"]["podManagementPolicy"] = json!("OrderedReady");
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", "update: {strategy: guarded}"), &[]), app]).await?;
        ns.settled("app").await?;
        let pods = ns.api::<Pod>();
        let before = [uid(&pods.get("app-0").await?), uid(&pods.get("app-1").await?)];

        for goes_back in ["kubectl", "guardian"] {
            let last = uid(&pods.get("app-2").await?);
            ns.kubectl.run(&["set", "image", "statefulset/app", "app=busybox:none"]).await?.ok()?;
            until(&pods, "app-2", "it waits for its image", |pod| {
                let statuses = pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
                let mut waiting = statuses.filter_map(|container| container.state.as_ref()?.waiting.as_ref()?.reason.as_deref());
                match waiting.find(|reason| reason.contains("Image")) {
                    Some(_) if uid(pod) != last => Ok(()),
                    _ => Err(format!("{:?}", pod.status)),
                }
            })
            .await?;
            if goes_back == "kubectl" {
                ns.kubectl.run(&["rollout", "undo", "statefulset", "app"]).await?.ok()?;
            } else {
                guardian(&["update", "abort", "-n", &ns.name, "app"]).await?.ok()?;
            }
            ns.settled("app").await?;
        }
        assert_eq!([uid(&pods.get("app-0").await?), uid(&pods.get("app-1").await?)], before, "they were never touched");
        Ok(())
    })
    .await
}

/// Kubernetes would wait for a pod that keeps crashing before it gives any pod the template that repairs it.
#[tokio::test]
async fn kubernetes_rolls_out_a_correction_although_a_pod_does_not_work() -> Outcome {
    namespace::enabled("unblocked-update", async |ns| {
        let mut app = application("app", 2);
        app["spec"]["podManagementPolicy"] = json!("OrderedReady");
        // Each crash comes after a moment in which the pod counts as ready. On a busy node, that moment lasts seconds.
        app["spec"]["minReadySeconds"] = json!(10);
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", "update: {strategy: unblock}"), &[]), app]).await?;
        ns.settled("app").await?;
        let change = async |text: &str| {
            let command = json!({"op": "add", "path": "/spec/template/spec/containers/0/command", "value": ["sh", "-c", text]});
            ns.kubectl
                .run(&["patch", "statefulset", "app", "--type=json", "-p", &json!([command]).to_string()])
                .await?
                .ok()
                .map(drop)
        };
        change("exit 1").await?;
        until(&ns.api::<Pod>(), "app-1", "it keeps crashing", |pod| {
            let mut statuses = pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
            if statuses.any(|container| container.restart_count > 0) { Ok(()) } else { Err(format!("{:?}", pod.status)) }
        })
        .await?;
        change("exec sleep 1000000").await?;
        ns.settled("app").await?;
        let ledger = ns.ledger("app").await?;
        let recreated: Vec<_> = ledger.records().filter(|record| record.hook == "recreate").map(|record| record.pod).collect();
        assert_eq!(recreated, ["app-1"], "Kubernetes has updated the other one");
        Ok(())
    })
    .await
}
