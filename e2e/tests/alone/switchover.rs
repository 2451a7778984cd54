//! Faults in the few seconds of a switchover in which the primary's Service selects the new primary by its name.

use std::time::Duration;

use futures::future::try_join_all;
use guardian_e2e::drill::Drill;
use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, Signal, eventually, installation, until, until_gone};
use guardian_objects::names;
use k8s_openapi::api::core::v1::{Pod, Service};
use kube::api::DeleteParams;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::{ALONE, guardian_pods};

const SERVICE: &str = "redis-primary";

#[tokio::test]
async fn alone_a_switchover_loses_no_write_if_the_service_is_reverted_or_the_controller_dies() -> Outcome {
    let _alone = ALONE.lock().await;
    let steps = async |ns: &Namespace, step| {
        let usual = selector(ns).await?;
        if step == 0 {
            revert_the_service(ns, &usual).await?;
        } else {
            Box::pin(kill_the_controller(ns)).await?;
        }
        until_switching_is(ns, false).await?;
        assert_eq!(selector(ns).await?, usual);
        ns.writes_go_on(Namespace::CLIENTS, 10).await
    };
    Drill::of("redis-failover", "manual,manual").await?.passes_with("switchover-faults", steps).await
}

/// Writes the selector of the manifest, as a GitOps tool does.
async fn revert_the_service(ns: &Namespace, usual: &Value) -> Outcome {
    begin_a_switchover(ns).await?;
    let patch = json!([{"op": "replace", "path": "/spec/selector", "value": usual}]).to_string();
    ns.kubectl.run(&["patch", "service", SERVICE, "--type=json", "-p", &patch]).await?.ok().map(drop)
}

/// The clients have to reach the new primary while no controller runs.
async fn kill_the_controller(ns: &Namespace) -> Outcome {
    let guardian = Kubectl { namespace: installation() };
    let scale = async |replicas: &Value| {
        guardian.run(&["scale", "deployment", "guardian-controller", &format!("--replicas={replicas}")]).await?.ok()
    };
    let replicas = guardian.get("deployment", "guardian-controller").await?["spec"]["replicas"].take();
    let controllers = guardian_pods(ns, "controller").await?;
    let pods: Api<Pod> = Api::namespaced(ns.client.clone(), &installation());

    // A controller that has got SIGSTOP ignores the kubelet's SIGTERM. So it dies without finishing a request or releasing its Lease.
    let stops = try_join_all(controllers.iter().map(|controller| ns.prepare_signal(controller, Signal::Stop))).await?;

    begin_a_switchover(ns).await?;
    let meanwhile = async {
        try_join_all(stops).await?;
        scale(&json!(0)).await?;
        for controller in &controllers {
            // The Deployment may have deleted it already.
            pods.delete(&controller.name_any(), &DeleteParams::default().grace_period(1)).await.ok();
        }
        for controller in &controllers {
            until_gone(&pods, &controller.name_any()).await?;
        }
        ns.writes_go_on(Namespace::CLIENTS, 10).await?;
        selector(ns).await
    };
    let left = meanwhile.await;
    scale(&replicas).await?;
    guardian_pods(ns, "controller").await?;
    if left?[names::POD_NAME].is_null() {
        // On a busy machine, the controller can finish before it is stopped. A timeout gets another try.
        let what = "the controller stops during the switchover".to_owned();
        return Err(Failure::NotInTime { what, within: Duration::from_secs(3), last: "it had finished".to_owned() });
    }
    Ok(())
}

/// The guardian refuses the primary's eviction, and moves its role. This returns when the Service selects the new primary by name.
async fn begin_a_switchover(ns: &Namespace) -> Outcome {
    let primary = ns.primary().await?.name_any();
    let evict = async {
        eventually("the eviction is granted", async || ns.evict(&primary, "", &json!({})).await?.ok()).await?;
        std::future::pending().await
    };
    tokio::select! {
        begun = until_switching_is(ns, true) => begun,
        failed = evict => failed,
    }
}

async fn until_switching_is(ns: &Namespace, expected: bool) -> Outcome {
    let what = if expected { "the Service selects a pod by name" } else { "the Service selects the role" };
    let look = |service: &Service| {
        let annotation = service.annotations().get(names::SWITCHING);
        if annotation.is_some() == expected { Ok(()) } else { Err(format!("its annotation is {annotation:?}")) }
    };
    until(&ns.api(), SERVICE, what, look).await.map(drop)
}

async fn selector(ns: &Namespace) -> Outcome<Value> {
    Ok(ns.kubectl.get("service", SERVICE).await?["spec"]["selector"].take())
}
