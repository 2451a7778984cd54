//! An empty database goes on waiting whenever its restore is in doubt.

use guardian_e2e::Outcome;
use guardian_ledger::{ExchangeStage, Ledger};
use guardian_objects::names;
use serde_json::Value;

use super::losses::{OF_POSTGRES, WITHOUT_PROOFS};
use super::{Site, with_site};
use crate::backups::jobs::patiently;
use crate::damage::databases;
use crate::migrations::execution::until_at_rest;

const SET: &str = "postgres";

/// Installs PostgreSQL, backs it up, and returns its manifests.
async fn with_backup(site: &Site<'_>) -> Outcome<String> {
    let manifests = site.manifests(&databases::postgres(), WITHOUT_PROOFS).await?;
    site.install(&manifests).await?;
    site.fill(&databases::postgres()).await?;
    Ok(manifests)
}

async fn assert_waits(site: &Site<'_>, words: &str) -> Outcome {
    site.until_event("Warning", words).await?;
    assert_eq!(site.ns.kubectl.get("pod", "postgres-0").await?["status"]["phase"], "Pending");
    Ok(())
}

#[tokio::test]
async fn a_restore_survives_an_unreachable_repository_and_a_kill_in_each_stage() -> Outcome {
    with_site("kills", async |site| {
        let manifests = with_backup(site).await?;
        site.bucket.on_server("touch /tmp/down; kill -9 $(cat /tmp/pid)").await?;
        site.lose_and_apply(&manifests, &OF_POSTGRES).await?;
        assert_waits(site, "It is not restored by itself").await?;
        site.bucket.on_server("rm /tmp/down").await?;

        let stages = [ExchangeStage::Parking, ExchangeStage::Filling, ExchangeStage::Swapping, ExchangeStage::Opening];
        for (position, stage) in stages.into_iter().enumerate() {
            let has_begun = |ledger: &Ledger| match ledger.state.exchanges.last() {
                Some(restore) if stages[position..].contains(&restore.stage) || !restore.is_open() => Ok(()),
                other => Err(format!("{:?}", other.map(|restore| restore.stage))),
            };
            patiently(async || site.ns.until_ledger(SET, &format!("the stage {stage:?} has begun"), has_begun).await).await?;
            let of_job = format!("batch.kubernetes.io/job-name={}.{SET}.if-empty", site.ns.name);
            site.bucket.ns.kubectl.run(&["delete", "pod", "--selector", &of_job, "--grace-period=1"]).await?.ok()?;
        }
        site.client_has_always_seen(100_000).await
    })
    .await
}

#[tokio::test]
async fn a_suspect_newest_backup_waits_until_a_person_accepts_the_empty_data() -> Outcome {
    with_site("suspect", async |site| {
        let manifests = with_backup(site).await?;
        site.ask(&databases::postgres(), "delete from orders where id > 10").await?;
        // The Job may fail, or only warn.
        site.run(SET, "backup").await.ok();
        site.lose_and_apply(&manifests, &OF_POSTGRES).await?;
        assert_waits(site, "suspect").await?;

        let set = site.ns.until_health(SET, "\"doubt\"").await?;
        let health: Value = serde_json::from_str(&set.metadata.annotations.unwrap_or_default()[names::HEALTH])?;
        let accept = format!("{}={}", names::ACCEPT_DATA, health["doubt"].as_str().unwrap_or_default());
        site.shell("kubectl -n shop create role editor --verb=get,patch --resource=statefulsets").await?.ok()?;
        site.shell("kubectl -n shop create rolebinding editor --role=editor --user=editor").await?.ok()?;
        let refused = site.ns.kubectl.run(&["--as=editor", "annotate", "statefulset", SET, &accept]).await?;
        assert!(refused.stderr.contains("requires permission to create pods/exec"), "{refused:?}");
        site.ns.kubectl.run(&["annotate", "statefulset", SET, &accept]).await?.ok()?;
        until_at_rest(site.ns, SET).await
    })
    .await
}

/// The tags of the backups are all that one cluster sees of another.
#[tokio::test]
async fn a_second_cluster_with_the_same_manifests_gets_none_of_the_data() -> Outcome {
    with_site("second", async |site| {
        let manifests = with_backup(site).await?;
        site.delete_namespace().await?;
        let retag = r#"restic tag --remove "$(restic snapshots --json | grep -o 'cluster-id=[^"]*' | head -1)" --add cluster-id=production"#;
        site.bucket.shell(retag).await?.ok()?;
        site.install(&manifests).await?;
        assert_waits(site, "give its repository another `source`").await?;

        site.apply(&site.file("repository.yaml")?.replace("source: production", "source: staging")).await?;
        until_at_rest(site.ns, SET).await?;
        assert_eq!(site.ask(&databases::postgres(), "select to_regclass('orders') is null").await?.trim(), "t");
        site.until_first("postgres.first-backup").await?;
        crate::data::until_status(site.ns, SET, "").await.map(drop)
    })
    .await
}
