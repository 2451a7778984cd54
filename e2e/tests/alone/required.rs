//! While the webhook is down, the API server refuses what can destroy data, and nothing else.

use guardian_e2e::{Kubectl, Namespace, Outcome, application, installation, namespace, until_gone};
use guardian_objects::names;
use k8s_openapi::api::core::v1::{self, Pod};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::{ALONE, expect, guardian_pods, pre_stop_policy, webhook_is_back};

#[tokio::test]
async fn alone_without_a_webhook_a_guarded_set_is_changed_only_with_a_hold_and_its_namespace_can_go() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled("still-there", async |other| {
        other.kubectl.apply_objects(&[pre_stop_policy()]).await?;
        namespace::enabled("required", async |ns| {
            ns.kubectl.apply_objects(&[pre_stop_policy(), application("app", 1)]).await?;
            ns.ready("app-0").await?;
            let guardian = Kubectl { namespace: installation() };
            let pods = guardian_pods(ns, "webhook").await?;
            guardian.run(&["scale", "deployment", "guardian-webhook", "--replicas=0"]).await?.ok()?;
            let meanwhile = without_webhook(ns, &pods).await;
            guardian.run(&["scale", "deployment", "guardian-webhook", &format!("--replicas={}", pods.len())]).await?.ok()?;
            webhook_is_back(other).await?;
            meanwhile
        })
        .await
    })
    .await
}

async fn without_webhook(ns: &Namespace, webhooks: &[Pod]) -> Outcome {
    let pods: Api<Pod> = Api::namespaced(ns.client.clone(), &installation());
    for pod in webhooks {
        until_gone(&pods, &pod.name_any()).await?;
    }
    let run = async |request: &str| ns.kubectl.run(&request.split(' ').collect::<Vec<_>>()).await;
    let harmful = ["set env statefulset/app A=1", "scale statefulset app --replicas=0", "delete statefulset app"];
    for request in harmful {
        let said = run(request).await?.stderr;
        expect(said.contains("failed calling webhook \"required-"), &format!("{request}: {said}"))?;
    }
    let mut naming_policy = application("named", 0);
    naming_policy["metadata"]["annotations"] = json!({(names::POLICY): "app"});
    expect(ns.kubectl.try_apply_objects(&[naming_policy]).await?.code == Some(1), "a new StatefulSet that names its policy")?;

    let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "app-0"}}).to_string();
    let path = format!("/api/v1/namespaces/{}/pods/app-0/eviction", ns.name);
    ns.kubectl.with_input(&["create", "--raw", &path, "-f", "-"], &eviction).await?.ok()?;
    run("scale statefulset app --replicas=2").await?.ok()?;
    run(&format!("annotate statefulset app {}=repair", names::HOLD)).await?.ok()?;
    run(harmful[0]).await?.ok()?;
    run(&format!("annotate statefulset app {}-", names::HOLD)).await?.ok()?;

    run(&format!("label namespace {} {}=true", ns.name, names::FAIL_OPEN)).await?.ok()?;
    guardian_e2e::eventually("the label lets it through", async || run(harmful[1]).await?.ok()).await?;
    run(&format!("label namespace {} {}-", ns.name, names::FAIL_OPEN)).await?.ok()?;
    for claim in ["data-app-0", "data-app-1"] {
        ns.expect_deletion(claim).await;
    }
    run(&format!("delete namespace {} --wait=false", ns.name)).await?.ok()?;
    until_gone(&Api::<v1::Namespace>::all(ns.client.clone()), &ns.name).await
}
