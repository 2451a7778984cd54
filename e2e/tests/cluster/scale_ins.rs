//! Members leave before a scale-in removes their pods, and the number of replicas remains a field of whoever applies it.

use guardian_e2e::{Done, Namespace, Outcome, application, namespace, policy, until};
use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use serde_json::json;

use crate::admission::policy_text;

const LEAVE: &str =
    "hooks: {leave: {command: [sh, -c, 'echo $GUARDIAN_ABOUT of $GUARDIAN_REPLICAS >> /data/left'], target: 'ordinal:0'}}";

#[tokio::test]
async fn members_leave_one_by_one_and_a_server_side_apply_is_never_refused_because_of_that() -> Outcome {
    namespace::enabled("scale-in", async |ns| {
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", LEAVE), &[])]).await?;
        applied(ns, 3).await?.ok()?;
        ns.settled("app").await?;

        // The webhook is asked before the API server refuses the template.
        let mut wrong = application("app", 2);
        wrong["spec"]["template"]["spec"]["containers"][0]["name"] = json!("no name");
        let refused = ns.kubectl.with_input(&["apply", "--server-side", "-f", "-"], &wrong.to_string()).await?;
        assert!(refused.stderr.contains("Invalid value"), "{}", refused.stderr);
        let uid = ns.api::<StatefulSet>().get("app").await?.metadata.uid.unwrap_or_default();
        let leases: Api<Lease> = Api::namespaced(ns.client.clone(), &guardian_e2e::installation());
        guardian_e2e::until_gone(&leases, &format!("{}{uid}", names::SCALE_IN_PREFIX)).await?;
        has(ns, 3).await?;

        let scaled = applied(ns, 1).await?.ok()?;
        assert!(scaled.stderr.contains("not scaled in to 1 yet: StatefulSet app keeps 3 replicas"), "{}", scaled.stderr);
        has(ns, 1).await?;
        assert_eq!(ns.kubectl.exec("app-0", &["cat", "/data/left"]).await?, "app-2 of 3\napp-1 of 2\n");
        guardian_e2e::until_gone(&ns.api::<Pod>(), "app-1").await?;

        applied(ns, 2).await?.ok()?;
        ns.settled("app").await?;
        let scaled = ns.kubectl.run(&["scale", "statefulset", "app", "--replicas=1"]).await?.ok()?;
        assert!(scaled.stderr.contains("not scaled in to 1 yet"), "{}", scaled.stderr);
        has(ns, 1).await?;
        assert_eq!(ns.kubectl.exec("app-0", &["tail", "-n1", "/data/left"]).await?, "app-1 of 2\n");

        // Nobody counts on a pod after a shutdown, so nobody leaves.
        let stopped = ns.kubectl.run(&["scale", "statefulset", "app", "--replicas=0"]).await?.ok()?;
        assert_eq!(stopped.stderr, "");
        has(ns, 0).await
    })
    .await
}

/// `kubectl apply --server-side` of the application with this number of replicas.
async fn applied(ns: &Namespace, replicas: u32) -> Outcome<Done> {
    ns.kubectl.with_input(&["apply", "--server-side", "-f", "-"], &application("app", replicas).to_string()).await
}

async fn has(ns: &Namespace, replicas: i32) -> Outcome {
    until(&ns.api::<StatefulSet>(), "app", &format!("it has {replicas} replicas"), |set| {
        let now = set.spec.as_ref().and_then(|spec| spec.replicas);
        if now == Some(replicas) { Ok(()) } else { Err(format!("{now:?}")) }
    })
    .await
    .map(drop)
}
