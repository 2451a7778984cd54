//! A controller that has lost its Lease stands by, so that the kubelet's back-off does not delay its return.

use guardian_e2e::{Kubectl, Outcome, eventually, installation, namespace, restarts};

use crate::{ALONE, expect, guardian_pods};

#[tokio::test]
async fn alone_no_controller_restarts_after_a_lost_lease() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::not_enabled("lease", async |ns| {
        let kubectl = Kubectl { namespace: installation() };
        let before = guardian_pods(ns, "controller").await?;
        let taken = r#"{"spec": {"holderIdentity": "another"}}"#;
        kubectl.run(&["patch", "lease", "guardian-controller", "-p", taken]).await?.ok()?;
        eventually("a controller leads again", async || {
            let lease = kubectl.get("lease", "guardian-controller").await?;
            expect(lease["spec"]["holderIdentity"] != "another", "the Lease has not expired")
        })
        .await?;
        let after = guardian_pods(ns, "controller").await?;
        expect(before.iter().map(restarts).eq(after.iter().map(restarts)), "a controller has restarted")
    })
    .await
}
