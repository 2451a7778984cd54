//! The update strategies of Kubernetes 1.37: `maxUnavailable` above 1, and `Recreate`.

use guardian_e2e::{Namespace, Outcome, application, guardian, namespace, policy, shell_within, uid};
use guardian_ledger::{Record, Verdict};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::admission::policy_text;
use crate::backups::jobs::WITHIN;

/// The hook takes long enough to tell whether the next pod has waited for it.
const POLICY: &str = "update: {strategy: guarded}\nhooks: {rejoin: {command: [sleep, '3'], firstStart: true}}";

async fn install(ns: &Namespace, strategy: &Value) -> Outcome<[Pod; 3]> {
    let mut set = application("app", 3);
    set["spec"]["updateStrategy"] = strategy.clone();
    ns.kubectl.apply_objects(&[set]).await?;
    ns.settled("app").await?;
    ns.kubectl.apply_objects(&[policy("app", &policy_text("app", POLICY), &[])]).await?;
    pods(ns).await
}

/// The pods in the order of their updates.
async fn pods(ns: &Namespace) -> Outcome<[Pod; 3]> {
    Ok([ns.ready("app-2").await?, ns.ready("app-1").await?, ns.ready("app-0").await?])
}

/// Waits until these pods are replaced, and checks that each new one was created only after the hook of the one before it had succeeded.
async fn replaced_in_order(ns: &Namespace, old: &[Pod]) -> Outcome {
    let mut back = None;
    for pod in old {
        let new = ns.replaced(pod).await?;
        assert!(new.creation_timestamp().map(|time| time.0.as_second()) >= back, "{} has not waited", new.name_any());
        let is_back =
            |record: &Record| record.pod_uid == uid(&new) && record.hook == "rejoin" && record.verdict == Verdict::Succeeded;
        let ledger =
            ns.until_ledger("app", "it is back", |ledger| ledger.records().find(is_back).map(drop).ok_or_else(String::new));
        back = ledger.await?.records().find(is_back).map(|record| record.at.as_second());
    }
    Ok(())
}

async fn guard(ns: &Namespace) -> Outcome<guardian_e2e::Done> {
    shell_within(".".as_ref(), &format!("guardian guard --restart --yes -n {} app", ns.name), WITHIN).await
}

async fn set_type(ns: &Namespace, kind: &str) -> Outcome {
    let patch = json!({"spec": {"updateStrategy": {"type": kind}}}).to_string();
    ns.kubectl.run(&["patch", "statefulset", "app", "-p", &patch]).await?.ok().map(drop)
}

#[tokio::test]
async fn pods_restart_one_at_a_time_although_kubernetes_may_stop_all_three() -> Outcome {
    namespace::enabled("max-unavailable", async |ns| {
        let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0, "maxUnavailable": 3}});
        let unguarded = install(ns, &strategy).await?;
        guard(ns).await?.ok()?;
        replaced_in_order(ns, &unguarded).await?;
        assert_eq!(ns.kubectl.get("statefulset", "app").await?["spec"]["updateStrategy"], strategy);

        let guarded = pods(ns).await?;
        ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
        replaced_in_order(ns, &guarded).await
    })
    .await
}

#[tokio::test]
async fn recreate_stops_all_pods_only_if_the_policy_says_so() -> Outcome {
    namespace::enabled("recreate", async |ns| {
        let unguarded = install(ns, &json!({"type": "Recreate"})).await?;
        let refused = guard(ns).await?;
        assert!(refused.code == Some(1) && refused.stderr.contains("Set `updateStrategy.type` to RollingUpdate"), "{refused:?}");
        set_type(ns, "RollingUpdate").await?;
        assert_eq!(pods(ns).await?.each_ref().map(uid), unguarded.each_ref().map(uid));
        guard(ns).await?.ok()?;
        ns.settled("app").await?;

        set_type(ns, "Recreate").await?;
        let (guarded, restart) = (pods(ns).await?, ["rollout", "restart", "statefulset", "app"]);
        let refused = ns.kubectl.run(&restart).await?.stderr;
        assert!(refused.contains("would stop all pods of StatefulSet app at once"), "{refused}");
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", &POLICY.replace("guarded", "recreate")), &[])]).await?;
        ns.kubectl.run(&restart).await?.ok()?;
        guardian(&["update", "wait", "-n", &ns.name, "app"]).await?.ok()?;
        for pod in &guarded {
            ns.replaced(pod).await?;
        }
        Ok(())
    })
    .await
}
