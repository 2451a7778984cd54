//! Takes the spare CPU from the guardian and from a node.

use std::net::SocketAddr;

use guardian_e2e::{Kubectl, Namespace, Outcome, eventually, installation, restarts, until};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::{expect, guardian_pods};

const PARTS: [&str; 3] = ["certs", "webhook", "controller"];

/// Limits the guardian's pods to the CPU that they request, and points them to this address of the API server.
pub(super) async fn throttle_guardian(api: SocketAddr) -> Outcome {
    let env = json!([
        {"name": "KUBERNETES_SERVICE_HOST", "value": api.ip()},
        {"name": "KUBERNETES_SERVICE_PORT", "value": api.port().to_string()},
    ]);
    patch_guardian(&env, |container| container["resources"]["requests"]["cpu"].clone()).await
}

pub(super) async fn unthrottle_guardian() -> Outcome {
    let env = ["KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"].map(|name| json!({"name": name, "$patch": "delete"}));
    patch_guardian(&json!(env), |_| Value::Null).await
}

async fn patch_guardian(env: &Value, cpu_limit: impl Fn(&Value) -> Value) -> Outcome {
    let kubectl = Kubectl { namespace: installation() };
    let deployments = PARTS.map(|part| format!("guardian-{part}"));
    for name in &deployments {
        let container = kubectl.get("deployment", name).await?["spec"]["template"]["spec"]["containers"][0].take();
        let changed = json!({"name": container["name"], "env": env, "resources": {"limits": {"cpu": cpu_limit(&container)}}});
        let patch = json!({"spec": {"template": {"spec": {"containers": [changed]}}}});
        kubectl.run(&["patch", "deployment", name, "-p", &patch.to_string()]).await?.ok()?;
    }
    for name in &deployments {
        let status = ["rollout", "status", "deployment", name, "--timeout=20s"];
        eventually("the guardian's pods are replaced", async || kubectl.run(&status).await?.ok()).await?;
    }
    Ok(())
}

/// It also waits until the pods of earlier rollouts are gone.
pub(super) async fn guardian_has_not_restarted(ns: &Namespace) -> Outcome {
    for part in PARTS {
        for pod in guardian_pods(ns, part).await? {
            expect(restarts(&pod) == 0, &format!("{} has restarted", pod.name_any()))?;
        }
    }
    Ok(())
}

/// Starts a pod in `neighbour` that requests all CPU that is left on a node, and shows that no further pod fits.
pub(super) async fn fill_node(neighbour: &Namespace, node: &str) -> Outcome {
    let kubectl = &neighbour.kubectl;
    let description = kubectl.run(&["describe", "node", node]).await?.ok()?.stdout;
    let mut allocated = description.split("Allocated resources:").skip(1).flat_map(str::split_whitespace);
    let requested = allocated.find(|word| *word == "cpu").and_then(|_| allocated.next());
    let allocatable = kubectl.get("node", node).await?["status"]["allocatable"]["cpu"].take();
    let left = millicores(allocatable.as_str().unwrap_or_default()) - millicores(requested.unwrap_or_default());
    eventually("the namespace accepts pods", async || kubectl.apply_objects(&[idle_pod("filler", node, left)]).await).await?;
    neighbour.ready("filler").await?;

    kubectl.apply_objects(&[idle_pod("one-more", node, 1)]).await?;
    until(&neighbour.api::<Pod>(), "one-more", "it does not fit", |pod| {
        let status = format!("{:?}", pod.status);
        if status.contains("Insufficient cpu") { Ok(()) } else { Err(status) }
    })
    .await?;
    kubectl.run(&["delete", "pod", "one-more"]).await?.ok().map(drop)
}

fn millicores(quantity: &str) -> u32 {
    match quantity.strip_suffix('m') {
        Some(millicores) => millicores.parse().unwrap_or_default(),
        None => quantity.parse::<u32>().unwrap_or_default() * 1000,
    }
}

pub(super) fn idle_pod(name: &str, node: &str, millicores: u32) -> Value {
    let container = json!({
        "name": "idle", "image": "busybox:1.35", "command": ["sleep", "3600"],
        "resources": {"requests": {"cpu": format!("{millicores}m")}},
    });
    json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
        "spec": {"containers": [container], "nodeSelector": {"kubernetes.io/hostname": node}, "terminationGracePeriodSeconds": 0},
    })
}
