//! The ways in and out on nodes that cannot run the guardian's image, and without a controller. `e2e/registry.sh` serves the images.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{
    Done, Kubectl, Namespace, Outcome, application, eventually, guardian_started, installation, is_guarded, namespace, node,
    page, policy, shell_within, uid,
};
use guardian_objects::names;
use serde_json::json;

use crate::pinning::another_version;
use crate::{ALONE, every_webhook_writes, expect, guardian_pods, init_image, policy_text};

const WITHIN: Duration = Duration::from_mins(10);
const REGISTRY: &str = "127.0.0.1:5000";
const HOOKS: &str = "hooks: {preStop: {command: [sync]}}";

async fn shell(line: &str) -> Outcome<Done> {
    shell_within(Path::new("."), line, WITHIN).await
}

async fn guard(ns: &Namespace) -> Outcome<Done> {
    shell(&format!("guardian guard -n {} app --restart --yes", ns.name)).await
}

async fn use_image(ns: &Namespace, image: &str) -> Outcome {
    another_version(image).await?;
    every_webhook_writes(ns, image).await
}

/// Fails unless `guard` names this remedy, and leaves the pod running.
async fn is_refused(ns: &Namespace, remedy: &str) -> Outcome {
    let before = ns.ready("app-0").await?;
    let said = guard(ns).await?.stderr;
    expect(said.contains(remedy) && said.contains("No pod was restarted"), &said)?;
    expect(uid(&ns.ready("app-0").await?) == uid(&before), "the pod was replaced")
}

/// Mounts the folder with the emptyDirs of every node with this option.
async fn remount(option: &str) -> Outcome {
    shell(&format!(r#"for n in 0 1 2; do "$GUARDIAN_NODES/node-exec.sh" $n mount -o remount,bind,{option} /var || exit; done"#))
        .await?
        .ok()
        .map(drop)
}

#[tokio::test]
async fn alone_guard_stops_no_pod_for_a_node_that_cannot_run_our_image_and_each_remedy_works() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled_within("unfit-node", WITHIN, async |ns| {
        ns.kubectl.apply_objects(&[application("app", 1)]).await?;
        ns.ready("app-0").await?;
        ns.kubectl.apply_objects(&[policy("app", &policy_text(HOOKS), &[])]).await?;
        let usual = init_image(ns).await?;
        let tried = obstacles_and_remedies(ns).await;
        remount("exec").await?;
        use_image(ns, &usual).await?;
        tried
    })
    .await
}

async fn obstacles_and_remedies(ns: &Namespace) -> Outcome {
    use_image(ns, &format!("{REGISTRY}/guardian:foreign")).await?;
    is_refused(ns, "imagePullSecrets").await?;
    let login = format!("--docker-server={REGISTRY} --docker-username=team --docker-password=change-me");
    shell(&format!("kubectl -n {} create secret docker-registry registry {login}", ns.name)).await?.ok()?;
    let with_secret = json!({"imagePullSecrets": [{"name": "registry"}]}).to_string();
    ns.kubectl.run(&["patch", "serviceaccount", "default", "--patch", &with_secret]).await?.ok()?;
    is_refused(ns, "another architecture").await?;

    use_image(ns, &format!("{REGISTRY}/guardian:native")).await?;
    remount("noexec").await?;
    is_refused(ns, "inMemory").await?;
    // Without room for the trial, only the restarted pod shows the obstacle.
    ns.kubectl.run(&["create", "quota", "one-pod", "--hard=pods=1"]).await?.ok()?;
    ns.kubectl.run(&["wait", "--for=jsonpath={.status.used.pods}=1", "quota/one-pod"]).await?.ok()?;
    is_refused(ns, "--accept-outage").await?;
    let said = shell(&format!("guardian guard -n {} app --restart --accept-outage --yes", ns.name)).await?.stderr;
    expect(said.contains("inMemory") && said.contains("The change is taken back"), &said)?;
    ns.kubectl.run(&["delete", "quota", "one-pod"]).await?.ok()?;
    ns.kubectl.apply_objects(&[policy("app", &policy_text(&format!("{HOOKS}\ninject: {{inMemory: true}}")), &[])]).await?;
    guard(ns).await?.ok()?;
    let pod = ns.ready("app-0").await?;
    expect(is_guarded(&ns.kubectl.get("statefulset", "app").await?), &format!("app is not guarded on {}", node(&pod)))
}

#[tokio::test]
async fn alone_unguard_moves_a_service_back_without_a_controller_and_after_an_interruption() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled_within("no-controller", WITHIN, async |ns| {
        let manifests = page::root().join("engines/redis-failover/tests/charts/pinned.yaml");
        let in_namespace = format!("-n {}", ns.name);
        let new_policy = format!("guardian new -f {} --for redis-failover", manifests.display());
        shell(&format!("{new_policy} | kubectl {in_namespace} apply -f -")).await?.ok()?;
        ns.kubectl.apply(&manifests).await?;
        ns.settled("cache").await?;
        eventually("another pod is the primary", async || {
            shell(&format!("guardian run {in_namespace} cache switchover")).await?.ok()
        })
        .await?;
        let on_first = "redis-cli -a only-for-tests --no-auth-warning -h cache-write";
        ns.kubectl.exec("cache-0", &["sh", "-c", &format!("until {on_first} -e set order paid; do sleep 1; done")]).await?;

        let guardian = Kubectl { namespace: installation() };
        let replicas = guardian.get("deployment", "guardian-controller").await?["spec"]["replicas"].to_string();
        guardian.run(&["scale", "deployment", "guardian-controller", "--replicas=0"]).await?.ok()?;
        let unguarded = unguard_twice(ns).await;
        guardian.run(&["scale", "deployment", "guardian-controller", &format!("--replicas={replicas}")]).await?.ok()?;
        guardian_pods(ns, "controller").await?;
        unguarded?;

        let service = ns.kubectl.get("service", "cache-write").await?;
        assert_eq!(service["spec"]["selector"], json!({"app": "cache", names::POD_NAME: "cache-0"}));
        assert_eq!(ns.kubectl.exec("cache-1", &["sh", "-c", &format!("{on_first} get order")]).await?.trim(), "paid");
        Ok(())
    })
    .await
}

/// Kills the first command when it has replaced a pod.
async fn unguard_twice(ns: &Namespace) -> Outcome {
    let controllers = "pods --selector=app.kubernetes.io/name=guardian-controller";
    shell(&format!("kubectl -n {} wait --for=delete {controllers} --timeout=60s", installation())).await?.ok()?;
    let last = ns.ready("cache-2").await?;
    let first = guardian_started(&["unguard", "-n", &ns.name, "cache", "--yes"])?;
    ns.replaced(&last).await?;
    drop(first);
    let said = shell(&format!("guardian unguard -n {} cache --yes", ns.name)).await?.ok()?.stdout;
    expect(said.contains("cache-0 accepts writes"), &said)?;
    let left = ns.kubectl.run(&["get", "pods", "--selector", names::GUARDED, "--output=name"]).await?.ok()?.stdout;
    expect(left.is_empty(), &left)
}
