//! A PostgreSQL whose policy has `from`, as the last release writes it, lives through the upgrade to this version and back.

use std::time::Duration;

use guardian_e2e::database::{AUDIT, Database, Engine, Incident, WriterSpec};
use guardian_e2e::{Failure, Namespace, Outcome, installation, namespace};

use crate::upgrade::{State, Version};
use crate::{ALONE, every_webhook_writes, expect, probe_policy};

const WITHIN: Duration = Duration::from_mins(10);

#[tokio::test]
async fn alone_an_upgrade_from_the_last_release_restarts_no_pod_and_loses_no_write_of_a_built_in_policy() -> Outcome {
    let _alone = ALONE.lock().await;
    let released = Version::released()?.pop().ok_or_else(|| Failure::Unexpected("no version is released".to_owned()))?;
    let (present, engine) = (Version::present(), Engine::read("postgres")?);
    let there_and_back = namespace::not_enabled_within("upgrade-from", WITHIN + AUDIT, async |ns| {
        released.install().await?;
        released.run(&["enable", &ns.name, "--installation", &installation()]).await?;
        let policy = released.run(&["new", "--for", &engine.name]).await?;
        expect(policy.contains("from: postgres@"), &format!("the policy has no `from`: {policy}"))?;
        ns.kubectl.with_input(&["apply", "-f", "-"], &policy).await?.ok()?;
        ns.kubectl.apply_objects(&[probe_policy()]).await?;
        every_webhook_writes(ns, &released.image).await?;
        ns.kubectl.apply(&engine.manifests()).await?;
        let database = Database::found(ns, &engine, WriterSpec::default()).await?;
        let steps = async {
            database.is_whole(3).await?;
            for version in [&present, &released] {
                replaced(ns, version, &database, &engine).await?;
                // The controller runs `switchover` under the approval that the release has stored, beside the release's `init`.
                database.survives(&Incident::Evicted(database.primary().await?.0)).await?;
            }
            Ok(())
        };
        database.audited(WITHIN, Box::pin(steps)).await
    });
    let there_and_back = there_and_back.await;
    there_and_back.and(present.install().await) // for the tests after this one
}

/// Installs another version, and applies the StatefulSet again, as a pipeline does.
async fn replaced(ns: &Namespace, by: &Version, database: &Database<'_>, engine: &Engine) -> Outcome {
    let sets = [database.set.as_str()];
    let before = State::of(ns, &sets).await?;
    by.install().await?;
    every_webhook_writes(ns, &by.image).await?;
    ns.kubectl.apply(&engine.manifests()).await?;
    before.assert_is_kept_in(&State::of(ns, &sets).await?);
    Ok(())
}
