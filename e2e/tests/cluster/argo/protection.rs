//! A namespace that is in Git with a policy that protects it. Argo CD prunes the policy, and then tries to delete everything else.

use guardian_e2e::{Outcome, application, eventually, namespace, policy, until, until_gone};
use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::Api;
use serde_json::json;

use super::application::{Application, Apply};
use super::with_both_kinds_of_apply;
use crate::admission::policy_text;

with_both_kinds_of_apply!(a_protected_namespace_outlives_a_prune_and_a_cascade);

async fn a_protected_namespace_outlives_a_prune_and_a_cascade(apply: Apply) -> Outcome {
    namespace::enabled("argo-protected", async |ns| {
        Application::run(ns, apply, async |app| {
            let own = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": ns.name, "labels": {names::ENABLED: "true"}}});
            let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}}});
            let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "uploads"}, "spec": spec});
            let protects = policy("app", &policy_text("app", "protect: {namespace: true}"), &[]);
            for (file, object) in [("own", own), ("claim", claim), ("policy", protects), ("set", application("app", 1))] {
                app.write(&format!("{file}.json"), &object.to_string())?;
            }
            app.sync().await?;
            ns.until_ledger("app", "it protects", |ledger| ledger.state.protects_namespace.then_some(()).ok_or_else(String::new))
                .await?;

            app.remove("policy.json").await?;
            app.sync().await?;
            until_gone(&ns.api::<ConfigMap>(), "app").await?;
            let retention = |when| json!({"spec": {"persistentVolumeClaimRetentionPolicy": {"whenDeleted": when}}}).to_string();
            ns.kubectl.run(&["patch", "statefulset", "app", "-p", &retention("Delete")]).await?.ok()?;
            let refused = ns.kubectl.run(&["delete", "statefulset", "app"]).await?.stderr;
            assert!(refused.contains("would delete the PVCs of StatefulSet app"), "{refused}");
            ns.kubectl.run(&["patch", "statefulset", "app", "-p", &retention("Retain")]).await?.ok()?;
            app.remove("own.json claim.json").await?;
            app.is_refused("PVC uploads belongs to a release").await?;
            app.until_it_shows(&format!("namespace {0} is protected by the last policy of StatefulSet app, because", ns.name)).await?;
            app.delete().await?;
            until_gone(&ns.api::<StatefulSet>(), "app").await?;
            app.until_it_shows("DeletionError").await?;
            assert_eq!(ns.kubectl.get("namespace", &ns.name).await?["status"]["phase"], "Active");

            for claim in ["uploads", "data-app-0"] {
                assert_eq!(ns.kubectl.get("pvc", claim).await?["metadata"].get("deletionTimestamp"), None);
                ns.expect_deletion(claim).await;
            }
            ns.kubectl.run(&["annotate", "namespace", &ns.name, &format!("{}=true", names::ALLOW_DELETION)]).await?.ok()?;
            // Nothing is denied any more, so the cascade ends, and the namespace goes with its PVCs.
            let namespaces = Api::<Namespace>::all(ns.client.clone());
            let is_going = |namespace: &Namespace| namespace.metadata.deletion_timestamp.as_ref().map(drop).ok_or_else(String::new);
            until(&namespaces, &ns.name, "it is being deleted", is_going).await?;
            until_gone(&namespaces, &ns.name).await?;
            // The harness deletes it.
            eventually("it is created again", async || ns.kubectl.run(&["create", "namespace", &ns.name]).await?.ok()).await.map(drop)
        })
        .await
    })
    .await
}
