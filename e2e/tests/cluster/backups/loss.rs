//! A PostgreSQL loses its volume. The backups notice that, keep what is older, and bring the data back.

use guardian_e2e::{Failure, Outcome, eventually, guardian, namespace};
use serde_json::Value;

use super::bucket::{Bucket, with_bucket};
use super::jobs::Jobs;
use super::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, install, sql};
use super::{WITHIN, patiently};
use crate::metrics::scrape;

/// What an application does when it finds an empty database.
const MIGRATE: &str = "create table schema_version as select 42 as version";

/// The backups, as a user without restic sees them.
async fn listed(jobs: &Jobs<'_>) -> Outcome<Vec<Value>> {
    let secret = format!("--secret={}/restic", jobs.home.name);
    let list = guardian(&["backup", "list", "-n", &jobs.ns.name, SET, &secret, "-o", "json"]).await?.ok()?.json()?;
    Ok(list["backups"].as_array().cloned().unwrap_or_default())
}

async fn move_into_the_past(bucket: &Bucket<'_>) -> Outcome {
    bucket.shell("restic rewrite --quiet --forget --new-time '2020-01-01 03:00:00'").await?.ok().map(drop)
}

#[tokio::test]
async fn after_a_lost_volume_no_backup_is_deleted_and_a_job_replaces_the_new_rows() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("loss", WITHIN, async |ns| {
            install(ns, "postgres-basic").await?;
            let (jobs, secret) = (Jobs { home: bucket.ns, ns, set: SET }, format!("--secret={}/restic", bucket.ns.name));
            jobs.scheduled(&["--keep-daily=1"], async || {
                ns.until_ledger(SET, "backups are expected", |ledger| {
                    ledger.state.announced.as_ref().map(drop).ok_or_else(String::new)
                })
                .await?;
                sql(ns, FIRST, &format!("{MIGRATE}; {CREATE}; {INSERT}")).await?;
                let digest = sql(ns, FIRST, DIGEST).await?;
                jobs.succeeds("backup", "stored").await?;
                move_into_the_past(bucket).await?;

                let pod = ns.ready(FIRST).await?;
                ns.expect_deletion("data-postgres-0").await;
                ns.kubectl.run(&["delete", "pvc/data-postgres-0", "pod/postgres-0", "--wait=false"]).await?.ok()?;
                patiently(async || ns.replaced(&pod).await.and(ns.settled(SET).await)).await?;
                sql(ns, FIRST, MIGRATE).await?;
                jobs.succeeds("backup", "is of other data").await?;
                jobs.fails("proof", "may have lost data").await?;
                let metric = format!(r#"guardian_backup_problem{{namespace="{}",problem="DataLoss",set="{SET}"}} 1"#, ns.name);
                let missing = || Failure::Unexpected("it is not exported".to_owned());
                eventually(&metric, async || scrape(ns).await?.find(&metric).ok_or_else(missing)).await?;

                let backups = listed(&jobs).await?;
                assert_eq!(Vec::from_iter(backups.iter().map(|backup| backup["suspect"].clone())), [false, true]);
                let good = backups[0]["id"].as_str().unwrap_or_default();
                let flags = format!("--backup {good:.8} --secret {}/restic --replace", jobs.home.name);
                let advice = crate::advice::advised(ns, SET, &flags).await?;
                // A new tag changes the ID once more, and no run of a backup tells the ledger. The advice must still work.
                bucket.shell(&format!("restic tag --quiet --add keep {good}")).await?.ok()?;
                let restore =
                    async |flags: &[&str]| guardian(&[&["restore", "dump", "-n", &ns.name, SET, &secret], flags].concat()).await;
                for (flags, code, words) in [
                    (&["--backup=latest", "--replace", "--yes"][..], 1, "`latest` is ambiguous"),
                    (&["--backup", good], 1, "add --replace"),
                    (&["--backup", good, "--replace"], 2, "database postgres: "),
                ] {
                    let done = restore(flags).await?;
                    assert!(done.code == Some(code) && format!("{}{}", done.stdout, done.stderr).contains(words), "{done:?}");
                }
                let done = guardian(&Vec::from_iter(advice.split(' ').skip(1).chain(["--yes"]))).await?.ok()?;
                assert!(format!("{}{}", done.stdout, done.stderr).contains("nothing is missing"), "{done:?}");
                assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
                assert_eq!(ns.kubectl.run(&["get", "roles", "-o", "name"]).await?.stdout.matches("-restore").count(), 0);

                jobs.succeeds("backup", "stored").await?;
                jobs.succeeds("proof", "deleted backup").await?;
                assert_eq!(jobs.status().await?["problems"].to_string(), "[]");
                let left = Vec::from_iter(
                    listed(&jobs).await?.iter().map(|backup| [backup["replaced"] == true, backup["proven"] == true]),
                );
                assert_eq!(left, [[true, false], [false, true]]);
                Ok(())
            })
            .await
        })
        .await
    })
    .await
}
