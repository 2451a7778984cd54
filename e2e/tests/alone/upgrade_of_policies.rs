//! A PostgreSQL with `from: postgres@5`, which the last release has guarded, lives through the upgrade to this version and back.

use std::time::Duration;

use futures::future::try_join;
use guardian_e2e::drill::Drill;
use guardian_e2e::{Namespace, Outcome, Signal, eventually, installation, namespace};
use kube::ResourceExt as _;

use crate::jobs::patiently;
use crate::upgrade::{State, Version};
use crate::{ALONE, every_webhook_writes, expect, probe_policy};

const WITHIN: Duration = Duration::from_mins(15);
const SET: &str = "postgres";

#[tokio::test]
async fn alone_an_upgrade_and_its_rollback_fail_over_without_loss_and_the_present_scripts_reach_a_numbered_policy() -> Outcome {
    let _alone = ALONE.lock().await;
    let released = Version::released()?;
    let present = Version::present();
    let there_and_back = namespace::not_enabled_within("upgrade-probes", WITHIN, async |probes| {
        released.install().await?;
        released.run(&["enable", &probes.name, "--installation", &installation()]).await?;
        probes.kubectl.apply_objects(&[probe_policy()]).await?;
        every_webhook_writes(probes, &released.image).await?;
        // In each eviction, the controller runs `switchover` under the approval that the release has stored, beside the release's `init`.
        let mut drill = Drill::of(SET, "manual,evict:primary,manual,hang:primary,evict:primary").await?;
        // The release installs the database.
        drill.program.clone_from(&released.program);
        let written = released.run(&["new", "--for", SET]).await?;
        expect(written.contains("from: postgres@6"), &format!("the policy has no `from`: {written}"))?;
        drill.policy = written.replace("from: postgres@6", "from: postgres@5\n    hooks: {failover: {after: 10s}}");
        let replace = async |ns: &Namespace, step| {
            let mut before = State::of(ns, &[SET]).await?;
            let version = if step == 0 { &present } else { &released };
            if step == 0 {
                before.forget_pod(&Box::pin(fail_over_during_upgrade(ns, version)).await?);
            } else {
                version.install().await?;
            }
            every_webhook_writes(probes, &version.image).await?;
            until_standbys_have_a_timeout(ns).await?;
            before.assert_is_kept_in(&State::of(ns, &[SET]).await?);
            Ok(())
        };
        Box::pin(drill.passes_with("upgrade-from", replace)).await
    });
    let there_and_back = there_and_back.await;
    there_and_back.and(present.install().await) // for the tests after this one
}

/// Suspends the primary, and replaces the guardian while the failover is due. Returns the name of the former primary.
async fn fail_over_during_upgrade(ns: &Namespace, version: &Version) -> Outcome<String> {
    let primary = ns.primary().await?;
    let name = primary.name_any();
    expect(!primary_conninfo(ns, "postgres-1").await?.contains("tcp_user_timeout"), "the release has set a timeout")?;
    ns.signal(&primary, Signal::Stop).await?;
    let promoted = format!("was promoted in place of {name}");
    try_join(version.install(), patiently(async || ns.until_history_says(SET, &promoted).await)).await?;
    patiently(async || ns.replaced(&primary).await).await?;
    Ok(name)
}

/// The `init` of the release writes no timeout, so only the present scripts can have added it.
async fn until_standbys_have_a_timeout(ns: &Namespace) -> Outcome {
    let primary = ns.primary().await?.name_any();
    for standby in (0..3).map(|ordinal| format!("{SET}-{ordinal}")).filter(|pod| *pod != primary) {
        eventually("the standby has a timeout", async || {
            let setting = primary_conninfo(ns, &standby).await?;
            expect(setting.contains("tcp_user_timeout"), &format!("{standby}: {setting}"))
        })
        .await?;
    }
    Ok(())
}

async fn primary_conninfo(ns: &Namespace, pod: &str) -> Outcome<String> {
    ns.kubectl.exec(pod, &["psql", "-XAtc", "show primary_conninfo"]).await
}
