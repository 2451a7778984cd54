//! A second fault comes while a replica lags, restarts or has an old password.

use guardian_e2e::{Failure, Namespace, Outcome, Signal, eventually};
use k8s_openapi::api::core::v1::Pod;

use super::{POSTGRES, REDIS_FAILOVER};

/// A standby whose WAL receiver is stopped stays ready, and confirms no WAL. The write check has to notice when none is left that does.
#[tokio::test]
async fn postgres_loses_no_write_in_a_scale_in_while_a_standby_lags_and_status_says_when_writes_wait() -> Outcome {
    let scale_in = async |ns: &Namespace, _| {
        let (staying, leaving) = ("postgres-1", "postgres-2");
        signal_wal_receiver(ns, staying, "STOP").await?;
        signal_wal_receiver(ns, leaving, "STOP").await?;
        ns.until_status_says("postgres", "in pod postgres-0, commits wait, because no synchronous standby confirms them").await?;
        signal_wal_receiver(ns, leaving, "CONT").await?;
        ns.writes_go_on(Namespace::CLIENTS, 5).await?;
        ns.scale_to("postgres", 2).await?;
        ns.until_history_says("postgres", "postgres-2 stays for now, because no other standby has the WAL").await?;
        signal_wal_receiver(ns, staying, "CONT").await?;
        ns.until_it_has("postgres", 2).await
    };
    POSTGRES.drill("manual").await?.passes_with("postgres-lagging", scale_in).await
}

/// The primary keeps the old password until it is replaced itself, so it cannot log in to the updated standbys with it.
#[tokio::test]
async fn postgres_loses_no_write_in_the_update_that_spreads_a_new_password() -> Outcome {
    let around_update = async |ns: &Namespace, step| {
        let sql = async |statement| ns.kubectl.exec("postgres-0", &["psql", "-XAtqc", statement]).await;
        if step == 0 {
            sql("alter role postgres password 'rotated'").await?;
            return ns
                .kubectl
                .run(&["patch", "secret", "postgres", "-p", r#"{"stringData": {"password": "rotated"}}"#])
                .await?
                .ok()
                .map(drop);
        }
        let temporary = "select rolname from pg_roles where rolname like 'stateful_guardian%'";
        eventually("the temporary role is dropped", async || match sql(temporary).await?.trim() {
            "" => Ok(()),
            role => Err(Failure::Unexpected(format!("{role} is still there"))),
        })
        .await
    };
    POSTGRES.drill("manual+update,manual").await?.passes_with("postgres-password", around_update).await
}

/// Only redis-sts-2 has the latest writes, and its restart has cost it its replication offset.
#[tokio::test]
async fn redis_loses_no_write_when_the_only_current_replica_restarts_as_the_primary_hangs() -> Outcome {
    let both_faults = async |ns: &Namespace, _| {
        ns.kubectl.exec("redis-sts-1", &["redis-cli", "-e", "replicaof", "127.0.0.1", "2"]).await?;
        ns.writes_go_on(Namespace::CLIENTS, 80).await?;
        ns.signal(&ns.api::<Pod>().get("redis-sts-0").await?, Signal::Stop).await?;
        ns.kubectl.run(&["delete", "pod", "redis-sts-2"]).await?.ok()?;
        ns.until_history_says("redis-sts", "redis-sts-2 was promoted in place of redis-sts-0").await
    };
    REDIS_FAILOVER.drill("manual").await?.passes_with("redis-restarted", both_faults).await
}

async fn signal_wal_receiver(ns: &Namespace, pod: &str, signal: &str) -> Outcome {
    let command = format!("kill -{signal} $(psql -XAtqc 'select pid from pg_stat_wal_receiver')");
    ns.kubectl.exec(pod, &["sh", "-c", &command]).await.map(drop)
}
