//! A PostgreSQL whose policy has `from`, as the last release writes it, lives through the upgrade to this version and back.

use std::time::Duration;

use guardian_e2e::drill::Drill;
use guardian_e2e::{Namespace, Outcome, installation, namespace};

use crate::upgrade::{State, Version};
use crate::{ALONE, every_webhook_writes, expect, probe_policy};

const WITHIN: Duration = Duration::from_mins(15);

#[tokio::test]
async fn alone_an_upgrade_from_the_last_release_restarts_no_pod_and_loses_no_write_of_a_built_in_policy() -> Outcome {
    let _alone = ALONE.lock().await;
    let released = Version::last_released()?;
    let present = Version::present();
    let there_and_back = namespace::not_enabled_within("upgrade-probes", WITHIN, async |probes| {
        released.install().await?;
        released.run(&["enable", &probes.name, "--installation", &installation()]).await?;
        probes.kubectl.apply_objects(&[probe_policy()]).await?;
        every_webhook_writes(probes, &released.image).await?;
        // In each eviction, the controller runs `switchover` under the approval that the release has stored, beside the release's `init`.
        let mut drill = Drill::of("postgres", "manual,evict:primary,manual,evict:primary").await?;
        // The release installs the database, with the names of the PVCs that the manifests have.
        drill.program.clone_from(&released.program);
        drill.policy = released.run(&["new", "--for", "postgres"]).await?;
        expect(drill.policy.contains("from: postgres@"), &format!("the policy has no `from`: {}", drill.policy))?;
        // Installs the other version, and applies the StatefulSet again, as a pipeline does.
        let replace = async |ns: &Namespace, step| {
            let (version, before) = (if step == 0 { &present } else { &released }, State::of(ns, &["postgres"]).await?);
            version.install().await?;
            every_webhook_writes(probes, &version.image).await?;
            ns.kubectl.with_input(&["apply", "-f", "-"], &drill.manifests).await?.ok()?;
            before.assert_is_kept_in(&State::of(ns, &["postgres"]).await?);
            Ok(())
        };
        Box::pin(drill.passes_with("upgrade-from", replace)).await
    });
    let there_and_back = there_and_back.await;
    there_and_back.and(present.install().await) // for the tests after this one
}
