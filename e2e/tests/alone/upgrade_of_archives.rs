//! The last release makes a dump and begins an archive, and this version continues that archive and restores both.

use guardian_e2e::{Outcome, guardian};

use crate::bucket::Bucket;
use crate::jobs::Jobs;
use crate::upgrade::Version;
use crate::upgrade_of_backups::{INSERT, NUMBERED, SET, policy_for, sql, with_released_cron_jobs};
use crate::{ALONE, every_webhook_writes};

const FLAG: &str = "--point-in-time";
const DIGEST: &str = "select count(*), sum(id) from orders";

#[tokio::test]
async fn alone_an_upgrade_continues_the_archive_of_the_last_release_and_restores_moments_of_both_versions() -> Outcome {
    let _alone = ALONE.lock().await;
    with_released_cron_jobs("upgrade-archive", policy_for(SET, NUMBERED, &[]), &[FLAG], upgrade).await
}

/// Adds rows, notes the time and the digest, and then deletes some rows by mistake.
async fn moment_before_a_mistake(jobs: &Jobs<'_>) -> Outcome<[String; 2]> {
    sql(jobs.ns, "shop", INSERT).await?;
    let (digest, moment) = (sql(jobs.ns, "shop", DIGEST).await?, sql(jobs.ns, "shop", "select clock_timestamp()").await?);
    sql(jobs.ns, "shop", "delete from orders where id % 2 = 0").await?;
    Ok([moment.trim().to_owned(), digest])
}

async fn upgrade(bucket: &Bucket<'_>, jobs: &Jobs<'_>) -> Outcome {
    let (ns, present) = (jobs.ns, Version::present());
    jobs.succeeds("base", "stored a base backup").await?;
    jobs.succeeds("backup", "stored").await?;
    let of_the_release = moment_before_a_mistake(jobs).await?;
    jobs.succeeds("log", "can be restored from").await?;

    present.install().await?;
    every_webhook_writes(ns, &present.image).await?;
    // The new command adds to the archive, and the CronJob of the release goes on after it.
    bucket.shell(&format!("guardian backup log -n {} {SET}", ns.name)).await?.ok()?;
    jobs.succeeds("log", "can be restored from").await?;

    jobs.scheduled(&[FLAG], async || {
        let of_this_version = moment_before_a_mistake(jobs).await?;
        jobs.succeeds("log", "can be restored from").await?;
        let status = guardian(&["status", "-n", &ns.name, SET]).await?.stdout;
        assert!(!status.contains("NOT CHECKED"), "{status}");
        let bases = bucket.shell("restic snapshots --no-lock --json --path /base.tar").await?.json()?;
        assert_eq!(bases.as_array().map(Vec::len), Some(1), "each restore must begin with the base backup of the release");
        let secret = format!("--secret={}/restic", bucket.ns.name);
        for (pod, [moment, digest]) in [("first", of_the_release), ("second", of_this_version)] {
            guardian(&["restore", "time", "-n", &ns.name, SET, "--to-time", &moment, "--to", pod, &secret]).await?.ok()?;
            assert_eq!(ns.kubectl.exec(pod, &["psql", "-d", "shop", "-Atc", DIGEST]).await?, digest, "{moment}");
        }
        // The only dump is that of the release.
        jobs.succeeds("proof", "nothing is missing").await
    })
    .await
}
