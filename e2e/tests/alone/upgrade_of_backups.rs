//! The CronJobs, backups, policy and runner of the first release with backups live through the upgrade to this version.

use guardian_e2e::page::read;
use guardian_e2e::{Failure, Namespace, Outcome, eventually, installation, namespace};

use crate::bucket::{Bucket, with_bucket};
use crate::jobs::{Jobs, WITHIN, patiently};
use crate::upgrade::Version;
use crate::{ALONE, every_webhook_writes, probe_policy};

pub(crate) const SET: &str = "postgres";
pub(crate) const INSERT: &str = "insert into orders select generate_series(1, 1000)";

pub(crate) async fn sql(ns: &Namespace, database: &str, statement: &str) -> Outcome<String> {
    ns.kubectl
        .exec("postgres-0", &["sh", "-c", r#"psql -U "${POSTGRES_USER:-postgres}" -d "$0" -Atc "$1""#, database, statement])
        .await
}

#[tokio::test]
async fn alone_an_upgrade_keeps_the_cron_jobs_of_an_earlier_release_running_and_restores_its_backups_safely() -> Outcome {
    let _alone = ALONE.lock().await;
    with_cron_jobs_of(&Version::of_commit("53dbf33")?, "upgrade-backups", &[], upgrade).await
}

/// Installs a release, and runs `body` while a PostgreSQL has the CronJobs that this release writes with these flags.
pub(crate) async fn with_cron_jobs_of(
    released: &Version,
    name: &str,
    flags: &[&str],
    body: impl AsyncFnOnce(&Bucket<'_>, &Jobs<'_>) -> Outcome,
) -> Outcome {
    let ended = namespace::not_enabled_within(name, WITHIN, async |ns| {
        released.install().await?;
        released.run(&["enable", &ns.name, "--installation", &installation()]).await?;
        ns.kubectl.apply_objects(&[probe_policy()]).await?;
        every_webhook_writes(ns, &released.image).await?;
        let manifests =
            [released.run(&["new", "--for", "postgres-basic"]).await?, read("examples/postgres-basic/statefulset.yaml")?];
        for manifest in manifests {
            ns.kubectl.with_input(&["apply", "-f", "-"], &manifest).await?.ok()?;
        }
        patiently(async || ns.settled(SET).await).await?;
        sql(ns, "shop", &format!("create table orders (id int); {INSERT}")).await?;
        with_bucket(async |bucket| {
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            let written = released.run(&Vec::from_iter(jobs.schedule_command(flags).iter().map(String::as_str))).await?;
            jobs.applied(&written, async || body(bucket, &jobs).await).await
        })
        .await
    });
    let ended = ended.await;
    ended.and(Version::present().install().await) // for the tests after this one
}

async fn upgrade(bucket: &Bucket<'_>, jobs: &Jobs<'_>) -> Outcome {
    let (ns, present) = (jobs.ns, Version::present());
    jobs.succeeds("backup", "stored").await?;
    present.install().await?;
    every_webhook_writes(ns, &present.image).await?;
    jobs.succeeds("backup", "stored").await?;
    jobs.succeeds("proof", "restores").await?;
    assert!(jobs.status().await?["problems"].to_string().contains("repeat `guardian backup schedule`"));

    // The `load` of the released policy would take a database that refuses connections for empty.
    let id = bucket.shell("restic snapshots --no-lock --json").await?.json()?[0]["short_id"].take();
    let restore = format!("guardian restore -n {} {SET} --backup {id}", ns.name);
    sql(ns, "shop", INSERT).await?;
    sql(ns, "postgres", "alter database shop allow_connections false").await?;
    let refused = bucket.shell(&restore).await?;
    sql(ns, "postgres", "alter database shop allow_connections true").await?;
    assert!(refused.code == Some(1) && refused.stderr.contains("Nothing was changed"), "{refused:?}");
    assert_eq!(sql(ns, "shop", "select count(*) from orders").await?.trim(), "2000");
    let replaced = bucket.shell(&format!("{restore} --replace --yes")).await?.ok()?;
    assert!(replaced.stdout.contains("nothing was compared"), "{replaced:?}");
    assert_eq!(sql(ns, "shop", "select count(*) from orders").await?.trim(), "1000");

    jobs.scheduled(&[], async || {
        eventually("the new CronJobs are known", async || match jobs.status().await?["problems"].to_string() {
            none if none == "[]" => Ok(()),
            problems => Err(Failure::Unexpected(problems)),
        })
        .await?;
        jobs.succeeds("backup", "stored").await
    })
    .await
}
