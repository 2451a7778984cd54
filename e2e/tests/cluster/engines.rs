//! Databases with their built-in policies, in everything that happens to their members. A client writes all the time: no
//! acknowledged write is lost, every member has all of them, and the members are the pods.

mod double_faults;
mod versions;

use std::time::{Duration, Instant};

use guardian_e2e::database::Incident::{
    AllDeleted, AllDeletedAndVolumeLost, Deleted, EvictedUnderLoad, Hangs, ImageChanged, Killed, ScaledInAndOut,
    ShutDownAndStarted, SwitchedOver, VolumeRestored, VolumesLost,
};
use guardian_e2e::database::{AUDIT, Database, Engine, Incident, Restored};
use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, installation, namespace};

/// Each engine has a test for each list of incidents, because together they would take too long.
macro_rules! engines {
    ($($module:ident: $name:literal $(, $copied:ident)?;)*) => {$(
        mod $module {
            use super::{Outcome, losses, outages, restarts};

            #[tokio::test]
            async fn loses_no_write_when_members_restart_leave_and_return() -> Outcome {
                restarts($name).await
            }

            #[tokio::test]
            async fn loses_no_write_when_all_members_restart() -> Outcome {
                outages($name).await
            }

            #[tokio::test]
            async fn loses_no_write_when_volumes_are_lost() -> Outcome {
                losses($name).await
            }

            $(mod $copied {
                #[tokio::test]
                async fn loses_no_write_and_leaves_the_original_alone() -> super::Outcome {
                    super::super::is_copied($name).await
                }
            })?
        }
    )*};
}

// With `copied`, a snapshot of the database can be restored under another name.
engines! {
    etcd: "etcd", copied;
    galera: "galera", copied;
    // The data of a copy would belong to the controllers of the original.
    kafka: "kafka";
    // A copy would need a new list of members, which the policy does not write.
    mongodb: "mongodb";
    mysql: "mysql";
    postgres: "postgres", copied;
    // The data belongs to the names of the nodes, which a copy would have to have, too.
    rabbitmq: "rabbitmq";
    redis_failover: "redis-failover", copied;
    zookeeper: "zookeeper", copied;
}

async fn restarts(engine: &str) -> Outcome {
    survives(engine, "restarts", &[Killed(0), EvictedUnderLoad(0), ScaledInAndOut]).await
}

async fn outages(engine: &str) -> Outcome {
    survives(engine, "outages", &[ShutDownAndStarted, ImageChanged, AllDeleted]).await
}

async fn losses(engine: &str) -> Outcome {
    let incidents = [VolumesLost(vec![2]), VolumeRestored(0), AllDeletedAndVolumeLost(0), VolumesLost(vec![0, 2])];
    survives(engine, "losses", &incidents).await
}

#[tokio::test]
async fn postgres_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    survives("postgres", "failover", &[Hangs(0)]).await
}

/// Its replicas have each write a moment after the client has its answer, and the next write comes 0.1 s later.
#[tokio::test]
async fn redis_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    survives("redis-failover", "failover", &[Hangs(0)]).await
}

mod hand_overs {
    use super::{Deleted, Outcome, SwitchedOver, survives};

    /// The former primary needs `pg_rewind`, long before the first checkpoint of its successor is due.
    #[tokio::test]
    async fn postgres_loses_no_write_when_its_primary_is_deleted_or_switched_over() -> Outcome {
        survives("postgres", "hand-over", &[Deleted(0), SwitchedOver]).await
    }

    /// The former primary lives on, so only the policy can end the connection of a client.
    #[tokio::test]
    async fn redis_loses_no_write_and_no_client_in_a_switchover() -> Outcome {
        survives("redis-failover", "hand-over", &[SwitchedOver]).await
    }
}

/// Longer than other tests: a new member copies all data, and three members come back one after the other.
const WITHIN: Duration = Duration::from_secs(580);

/// Runs `steps` in a new namespace, once the database is whole.
async fn with_database(engine: &Engine, what: &str, steps: impl AsyncFnOnce(&Namespace, &Database<'_>) -> Outcome) -> Outcome {
    namespace::enabled_within(&format!("{}-{what}", engine.name), WITHIN + AUDIT, async |ns| {
        let database = Database::create(ns, engine).await?;
        let all = async {
            database.is_whole(3).await?;
            steps(ns, &database).await
        };
        database.audited(WITHIN, Box::pin(all)).await
    })
    .await
}

#[expect(clippy::print_stdout, reason = "the table of `make engines`")]
async fn survives(name: &str, what: &str, incidents: &[Incident]) -> Outcome {
    let engine = Engine::read(name)?;
    with_database(&engine, what, async |_, database| {
        for incident in incidents.iter().filter(|incident| !engine.settings.without.contains(incident)) {
            let (before, began) = (database.writer.acknowledged().await?, Instant::now());
            database.survives(incident).await?;
            let (took, pause) = (began.elapsed().as_secs(), database.writer.longest_pause(before).await?);
            println!("| {name} | {incident:?} | whole after {took} s | {pause:.1} s without a write |");
        }
        Ok(())
    })
    .await
}

/// The network of the test cluster enforces no NetworkPolicies, so the copy could reach the original.
async fn is_copied(name: &str) -> Outcome {
    let engine = Engine::read(name)?;
    with_database(&engine, "copied", async |ns, original| {
        let before = original.writer.acknowledged().await?;
        let (at, to, set) = (ns.name.as_str(), "copy", original.set.as_str());
        let done = guardian(&["snapshot", "-n", at, set, "--installation", &installation(), "-o", "json"]).await?.json()?;
        let from = done["name"].as_str().unwrap_or_default();
        let manifests = guardian(&["restore", "-n", at, set, "--from", from, "--to", to]).await?.ok()?.stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
        if engine.settings.restored == Restored::OnceAdopted {
            eventually("its data is a new cluster's", async || guardian(&["adopt", "-n", at, to, "--new", "--yes"]).await?.ok())
                .await?;
        }
        let copy = original.copy(to);
        copy.has(3).await?;
        let now = original.writer.acknowledged().await?;
        for pod in (0..3).map(|ordinal| copy.pod(ordinal)) {
            if copy.has_writes(&pod, 0..=before).await?.contains(&now) {
                return Err(Failure::Unexpected(format!("{pod} has {now}, which was written to the original later")));
            }
        }
        original.is_whole(3).await
    })
    .await
}

async fn until_status_says(ns: &Namespace, database: &Database<'_>, words: &str) -> Outcome {
    eventually(&format!("the status says: {words}"), async || {
        let done = guardian(&["status", "-n", &ns.name, &database.set, "--installation", &installation()]).await?.ok()?;
        let said = done.stdout + &done.stderr;
        if said.contains(words) { Ok(()) } else { Err(Failure::Unexpected(said)) }
    })
    .await
}
