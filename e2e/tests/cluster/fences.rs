//! What the `fence` hook of an example proves: that a lost member cannot write. The tests of lost nodes show what follows from that.

use guardian_e2e::{Failure, Outcome, example, namespace};
use guardian_policy::Program;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};

#[tokio::test]
async fn galera_says_that_a_member_can_write_and_that_nobody_else_can() -> Outcome {
    namespace::enabled("fence", async |ns| {
        for file in ["../galera/policy.yaml", "../galera/statefulset.yaml"] {
            ns.kubectl.apply(&example(file)).await?;
        }
        ns.kubectl.run(&["scale", "statefulset", "galera", "--replicas=2"]).await?.ok()?;
        ns.settled("galera").await?;
        let data = ns.api::<ConfigMap>().get("galera-policy").await?.data.unwrap_or_default();
        let hook = guardian_policy::parse("galera-policy", &data).ok().and_then(|policy| policy.hooks.fence);
        let Some(Program::Script { text: script, .. }) = hook.map(|hook| hook.program) else {
            return Err(Failure::Unexpected("the policy has no script for `fence`".to_owned()));
        };
        let member = ns.api::<Pod>().get("galera-1").await?.status.and_then(|status| status.pod_ip).unwrap_or_default();
        let fence = async |ip: &str| {
            let address = format!("GUARDIAN_NEW_IP={ip}");
            let all = ["exec", "galera-0", "-c", "galera", "--", "env", &address, "GUARDIAN_ABOUT=galera-1", "sh", "-c", &script];
            ns.kubectl.run(&all).await
        };
        let refused = fence(&member).await?;
        assert!(refused.ok().is_err_and(|why| why.to_string().contains("galera-1 is still a member")));
        fence("192.0.2.1").await?.ok().map(drop)
    })
    .await
}
