//! A second fault comes while a replica lags, restarts or has an old password.

use guardian_e2e::database::Incident::ImageChanged;
use guardian_e2e::database::{Database, Engine};
use guardian_e2e::{Failure, Namespace, Outcome, Signal, eventually};
use k8s_openapi::api::core::v1::Pod;

use super::{until_status_says, with_database};

/// A standby whose WAL receiver is stopped stays ready, and confirms no WAL. The write check has to notice when none is left that does.
#[tokio::test]
async fn postgres_loses_no_write_in_a_scale_in_while_a_standby_lags_and_status_says_when_writes_wait() -> Outcome {
    with_database(&Engine::read("postgres")?, "lagging", async |ns, database| {
        let (staying, leaving) = (1, 2);
        signal_wal_receiver(database, staying, "STOP").await?;
        signal_wal_receiver(database, leaving, "STOP").await?;
        until_status_says(ns, database, "in pod postgres-0, commits wait, because no synchronous standby confirms them").await?;
        signal_wal_receiver(database, leaving, "CONT").await?;
        database.writer.goes_on(5).await?;
        database.scale(2).await?;
        until_history_says(ns, database, "postgres-2 stays for now, because no other standby has the WAL").await?;
        signal_wal_receiver(database, staying, "CONT").await?;
        database.is_whole(2).await
    })
    .await
}

/// The primary keeps the old password until it is replaced itself, so it cannot log in to the updated standbys with it.
#[tokio::test]
async fn postgres_loses_no_write_in_the_update_that_spreads_a_new_password() -> Outcome {
    with_database(&Engine::read("postgres")?, "password", async |ns, database| {
        database.ask(&database.pod(0), r#"psql -Xqc "alter role postgres password 'rotated'""#).await?;
        ns.kubectl.run(&["patch", "secret", "postgres", "-p", r#"{"stringData": {"password": "rotated"}}"#]).await?.ok()?;
        database.survives(&ImageChanged).await?;
        let temporary = "psql -XAtqc \"select rolname from pg_roles where rolname like '%guardian%'\"";
        eventually("the temporary role is dropped", async || match database.ask(&database.pod(0), temporary).await?.first() {
            Some(role) => Err(Failure::Unexpected(format!("{role} is still there"))),
            None => Ok(()),
        })
        .await
    })
    .await
}

/// Only redis-sts-2 has the latest writes, and its restart has cost it its replication offset.
#[tokio::test]
async fn redis_loses_no_write_when_the_only_current_replica_restarts_as_the_primary_hangs() -> Outcome {
    with_database(&Engine::read("redis-failover")?, "restarted", async |ns, database| {
        database.ask(&database.pod(1), "redis-cli -e replicaof 127.0.0.1 2").await?;
        database.writer.goes_on(40).await?;
        ns.signal(&pod(ns, database, 0).await?, Signal::Stop).await?;
        ns.kubectl.run(&["delete", "pod", &database.pod(2)]).await?.ok()?;
        database.fails_over_from(&database.pod(0)).await?;
        until_history_says(ns, database, "redis-sts-2 has taken over").await?;
        database.is_whole(3).await
    })
    .await
}

async fn signal_wal_receiver(database: &Database<'_>, ordinal: u32, signal: &str) -> Outcome {
    let command = format!("kill -{signal} $(psql -XAtqc 'select pid from pg_stat_wal_receiver')");
    database.ask(&database.pod(ordinal), &command).await.map(drop)
}

async fn pod(ns: &Namespace, database: &Database<'_>, ordinal: u32) -> Outcome<Pod> {
    Ok(ns.api::<Pod>().get(&database.pod(ordinal)).await?)
}

async fn until_history_says(ns: &Namespace, database: &Database<'_>, words: &str) -> Outcome {
    let said = ns.until_ledger(&database.set, words, |ledger| {
        let is_there = ledger.records().any(|record| record.message.contains(words));
        if is_there { Ok(()) } else { Err(format!("the last record is {:?}", ledger.records().last())) }
    });
    said.await.map(drop)
}
