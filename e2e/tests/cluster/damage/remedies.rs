//! Each remedy for MySQL and MariaDB works in the state in which `guardian status` prints it.

use guardian_e2e::{Failure, Outcome, eventually};

use super::databases;
use super::{Site, advised, with_site};
use crate::backups::jobs::patiently;
use crate::data::until_status;

#[tokio::test]
async fn binary_logs_are_purged_from_a_full_volume_that_cannot_grow() -> Outcome {
    let edit = r"s/storage: 2Gi/storage: 400Mi/; s/^\( *\)accessModes:.*/&\n\1storageClassName: csi-ext4/; s/--skip-name-resolve/& --max-binlog-size=20M/";
    with_site("full-of-logs", &databases::mysql().edited(edit), async |site| {
        site.ask(0, "create table shop.cache (hits int, page longblob); insert into shop.cache values (0, repeat('x', 5000000))")
            .await?;
        // Each update logs the whole row twice. The last one waits for room.
        let update = site.database.client.replace("mysql ", "timeout 15 mysql ");
        let until_full = format!("for _ in $(seq 60); do {update} || exit 0; done; exit 1");
        site.ns.kubectl.exec("mysql-0", &["sh", "-c", &until_full, "update shop.cache set hits = hits + 1"]).await?;
        let status = site.until_status_says("mysql", "purge-binary-logs --pod").await?;
        site.shell(advised(&status, "guardian run")?).await?.ok()?;
        site.ask(0, site.database.write).await?;
        let rows = site.rows(0).await?;
        site.ns.kill_server("mysql-0").await?;
        assert_eq!(site.rows(0).await?, rows);
        Ok(())
    })
    .await
}

/// The replica finds its error at once, but reports it only after two minutes.
async fn until_reported(site: &Site<'_>, set: &str, pod: &str, words: &str) -> Outcome<String> {
    let age = r#"grep -q replica- /guardian/shortages && sed -i 's/\] [0-9]*/] 1/' /guardian/shortages"#;
    patiently(async || eventually("the error is seen", async || site.ns.kubectl.exec(pod, &["sh", "-c", age]).await).await)
        .await?;
    site.until_status_says(set, words).await
}

#[tokio::test]
async fn a_replica_whose_source_has_purged_its_logs_gets_a_new_copy() -> Outcome {
    with_site("purged-logs", &databases::mariadb(), async |site| {
        site.until_rows("mariadb-1", &site.rows(0).await?).await?;
        site.ask(1, "stop slave").await?;
        site.ask(0, site.database.write).await?;
        let purge = async || {
            let purged = site.guardian("run", "purge-binary-logs --pod mariadb-0").await?.ok()?;
            if purged.stdout.contains("left: 1.") { Ok(()) } else { Err(Failure::Unexpected(purged.stdout)) }
        };
        eventually("the source has noticed that its replica is gone", purge).await?;
        site.ask(1, "start slave").await?;
        let status = until_reported(site, "mariadb", "mariadb-1", "copy-source").await?;
        site.shell(advised(&status, "guardian run")?).await?.ok()?;
        site.ask(0, site.database.write).await?;
        site.until_rows("mariadb-1", &site.rows(0).await?).await?;
        until_status(site.ns, "mariadb", "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_damaged_replica_gets_new_volumes() -> Outcome {
    with_site("damaged-replica", &databases::redis(), async |site| {
        let rows = site.rows(0).await?;
        site.until_rows("redis-1", &rows).await?;
        site.damage_pod(1).await?;
        let status = site.until_status_says("redis", "volume replace").await?;
        site.ns.expect_deletion("data-redis-1").await;
        site.shell(&format!("{} --yes", advised(&status, "guardian volume replace")?)).await?.ok()?;
        site.until_rows("redis-1", &rows).await
    })
    .await
}

#[tokio::test]
async fn the_newer_rows_of_a_replica_return_to_a_lost_primary_in_another_stateful_set() -> Outcome {
    let primary = databases::mariadb().edited("s/replicas: 2/replicas: 1/");
    let manifests = format!("{}; echo ---; cat e2e/tests/cluster/damage/read-replica.yaml", primary.manifests);
    let database = databases::Database { manifests, ..primary };
    with_site("lost-source", &database, async |site| {
        site.until_at_rest("mariadb-read").await?;
        site.back_up().await?;
        let rows = site.rows(0).await?;
        site.ns.expect_deletion("data-mariadb-read-0").await;
        site.shell("guardian volume replace -n shop mariadb-read --pod mariadb-read-0 --yes").await?.ok()?;
        site.until_rows("mariadb-read-0", &rows).await?;

        site.ns.expect_deletion("data-mariadb-0").await;
        site.shell("kubectl -n shop delete pvc data-mariadb-0 --wait=false; kubectl -n shop delete pod mariadb-0").await?.ok()?;
        site.until_status_says("mariadb", "does not start while mariadb-read-0 has the data").await?;
        site.shell("guardian data accept -n shop mariadb").await?.ok()?;
        site.until_status_says("mariadb", "--set-aside --accept-data-loss").await?;
        // The replica notices the loss at the first write of the application.
        eventually("the empty primary answers", async || site.ask(0, "create database shop").await).await?;
        let status = until_reported(site, "mariadb-read", "mariadb-read-0", "may have newer rows").await?;
        let refused = site.shell("guardian volume replace -n shop mariadb-read --pod mariadb-read-0 --yes").await?;
        super::assert_fails(&refused, &["may have the newest data"]);
        let stored = site.shell(advised(&status, "guardian backup create")?).await?.ok()?.stdout;
        let id = stored.split_whitespace().nth(2).unwrap_or_default();
        let restore = advised(&status, "guardian restore dump")?
            .replace("PRIMARY_STATEFULSET", "mariadb")
            .replace(" ID", &format!(" {id}"));
        site.shell(&format!("{restore} --yes")).await?.ok()?;
        for pod in ["mariadb-0", "mariadb-read-0"] {
            assert_eq!(site.ask_in(pod, database.digest).await?, rows);
        }
        until_status(site.ns, "mariadb", "").await.map(drop)
    })
    .await
}
