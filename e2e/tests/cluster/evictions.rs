//! Drains: a pod that has the role is not evicted while the role can be handed over. The end of that wait takes 100 s and is tested
//! without a cluster.

use guardian_e2e::{Done, Namespace, Outcome, application, installation, namespace, policy, uid, until};
use guardian_objects::names;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::admission::policy_text;

/// A pod's role is the contents of a file in its volume; the hook does not change it.
const SWITCHOVER: &str = r#"role: {command: [cat, /data/role], every: 1s}
hooks: {switchover: {command: ['true'], target: "role:primary"}}"#;

#[tokio::test]
async fn the_primary_is_evicted_once_it_has_lost_its_role_and_its_replica_at_any_time() -> Outcome {
    namespace::enabled("hand-over", async |ns| {
        let lease = primary(ns, "moved").await?;
        let leases = leases(ns);

        for dry_run in
            [ns.evict("moved-0", "?dryRun=All", &json!({})).await?, ns.evict("moved-0", "", &json!({"dryRun": ["All"]})).await?]
        {
            refused(&dry_run);
        }
        assert!(leases.get_opt(&lease).await?.is_none(), "a dry run writes nothing");

        refused(&ns.evict("moved-0", "", &json!({})).await?);
        let spec = leases.get(&lease).await?.spec.unwrap_or_default();
        assert_eq!(spec.holder_identity, Some(format!("{}/moved-0", ns.name)));
        assert!(spec.acquire_time.is_some());
        refused(&ns.evict("moved-0", "", &json!({})).await?);

        let (primary, replica) = (ns.api::<Pod>().get("moved-0").await?, ns.api::<Pod>().get("moved-1").await?);
        ns.evict("moved-1", "", &json!({})).await?.ok()?;
        ns.replaced(&replica).await?;
        tell(ns, "moved-0", "replica").await?;
        ns.evict("moved-0", "", &json!({})).await?.ok()?;
        ns.replaced(&primary).await?;
        Ok(())
    })
    .await
}

/// Creates a guarded StatefulSet of two pods, the first of which has the role. Returns the name of the Lease for its hand-over.
async fn primary(ns: &Namespace, name: &str) -> Outcome<String> {
    ns.kubectl.apply_objects(&[policy(name, &policy_text(name, SWITCHOVER), &[]), application(name, 2)]).await?;
    ns.settled(name).await?;
    let pod = format!("{name}-0");
    tell(ns, &format!("{name}-1"), "replica").await?;
    tell(ns, &pod, "primary").await?;
    Ok(format!("{}{}", names::HAND_OVER_PREFIX, uid(&ns.api::<Pod>().get(&pod).await?)))
}

/// Gives a pod a role, and waits for its label.
async fn tell(ns: &Namespace, pod: &str, role: &str) -> Outcome {
    ns.kubectl.exec(pod, &["sh", "-c", &format!("echo {role} > /data/role")]).await?;
    until(&ns.api::<Pod>(), pod, &format!("it is labelled {role}"), |pod| {
        let label = pod.labels().get(names::ROLE);
        if label.is_some_and(|label| label == role) { Ok(()) } else { Err(format!("{label:?}")) }
    })
    .await
    .map(drop)
}

fn leases(ns: &Namespace) -> Api<Lease> {
    Api::namespaced(ns.client.clone(), &installation())
}

#[track_caller]
fn refused(done: &Done) {
    assert_eq!(done.code, Some(1), "{} went through: {}", done.command, done.stdout);
    for words in ["TooManyRequests", "evictions.stateful-guardian.io", "holds the role primary", "runs a switchover first"] {
        assert!(done.stderr.contains(words), "{words}: {}", done.stderr);
    }
}
