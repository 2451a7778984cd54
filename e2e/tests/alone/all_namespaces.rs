//! The installation that gives the controller its permissions in all enabled namespaces.

use guardian_e2e::page::root;
use guardian_e2e::{Outcome, eventually, guardian, namespace, shell};

const COMPONENT: &str = "manifests/components/all-namespaces/all-namespaces.yaml";
const AS_CONTROLLER: &str = "--as=system:serviceaccount:stateful-guardian:guardian-controller";

#[tokio::test]
async fn alone_the_label_is_enough_and_no_other_namespace_can_be_changed() -> Outcome {
    shell(&root(), &format!("kubectl apply -f {COMPONENT}")).await?.ok()?;
    let ended = namespace::not_enabled("label", async |ns| {
        let write = [AS_CONTROLLER, "create", "configmap", "probe", "--dry-run=server"];
        let is_refused = async |arguments: &[&str]| {
            let done = ns.kubectl.run(arguments).await?;
            if done.stderr.contains("only in a namespace with the label") {
                Ok(())
            } else {
                done.ok().and(Err(guardian_e2e::Failure::Unexpected("it is allowed".to_owned())))
            }
        };
        eventually("the API server refuses the controller", async || is_refused(&write).await).await?;
        eventually("a pod starts", async || ns.kubectl.run(&["run", "other", "--image=redis:7-alpine"]).await?.ok()).await?;
        ns.ready("other").await?;
        is_refused(&[AS_CONTROLLER, "exec", "other", "--", "true"]).await?;

        ns.kubectl.run(&["label", "namespace", &ns.name, "stateful-guardian.io/enabled=true"]).await?.ok()?;
        eventually("the API server has seen the label", async || ns.kubectl.run(&write).await?.ok()).await?;
        ns.kubectl.apply(&root().join("examples/redis-basic")).await?;
        ns.until_health("redis", "health").await?;
        ns.settled("redis").await?;
        let checked = guardian(&["check", "-n", &ns.name]).await?.stdout;
        assert!(!checked.contains("RoleBinding guardian-controller is missing"), "{checked}");
        Ok(())
    })
    .await;
    shell(&root(), &format!("kubectl delete -f {COMPONENT}")).await?.ok()?;
    ended
}
