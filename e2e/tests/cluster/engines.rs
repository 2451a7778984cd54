//! Databases with their built-in policies, in everything that happens to their members. Each test is a call of `guardian drill`.

mod double_faults;
mod snapshots;
mod versions;

use guardian_e2e::drill::Drill;
use guardian_e2e::{Namespace, Outcome};

/// How the tests of one database differ from those of the others.
struct Engine {
    /// The name of its folders in `engines/` and `examples/`.
    name: &'static str,
    /// The StatefulSet of its example.
    set: &'static str,
    /// Another image, or another name of the same one.
    other_image: &'static str,
    /// Whether pods on restored volumes wait for `guardian adopt`, because the policy has `bootstrap` or `join`.
    needs_adoption: bool,
    /// Incidents that are replaced by others, or left out if the other is empty.
    instead: &'static [(&'static str, &'static str)],
}

const RESTARTS: &str = "crash:primary,lag:replica+evict:primary,scale-in:2";
const OUTAGES: &str = "shutdown,update,delete:all";
/// In the `manual` incident, a snapshot takes the place of a volume.
const LOSSES: &str = "lose-volume:2,manual,lose-volume:0+delete:all,lose-volume:0+lose-volume:2";

const fn engine(name: &'static str, other_image: &'static str) -> Engine {
    Engine { name, set: name, other_image, needs_adoption: true, instead: &[] }
}

const ETCD: Engine = engine("etcd", "etcd:3");
const GALERA: Engine = Engine {
    needs_adoption: false,
    // Members copy all data whenever they join, which takes long. The other losses include these incidents.
    instead: &[("delete:all", ""), ("lose-volume:2", "")],
    ..engine("galera", "mariadb:10")
};
/// Three brokers have to stay, so a fourth one comes and goes in `manual` incidents.
const KAFKA: Engine = Engine { instead: &[("scale-in:2", "manual,manual")], ..engine("kafka", "apache/kafka:3") };
const MONGODB: Engine = engine("mongodb", "mongo:7");
/// Its other image has a newer version of MySQL.
const MYSQL: Engine = engine("mysql", "mysql:8");
const POSTGRES: Engine =
    Engine { needs_adoption: false, instead: &[("scale-in:2", "scale-in")], ..engine("postgres", "postgres:15-bookworm") };
const RABBITMQ: Engine = Engine {
    instead: &[
        // A queue is lost when most of its replicas have lost their volumes.
        ("lose-volume:0+lose-volume:2", ""),
        // While a node is stopped, `fill` takes as long as Erlang's net_ticktime. That would be a network partition, and not a lag.
        ("lag:replica+evict:primary", "fill+evict:primary"),
    ],
    ..engine("rabbitmq", "rabbitmq:3.10.8-management")
};
const REDIS_FAILOVER: Engine = Engine {
    set: "redis-sts",
    // The primary acknowledges writes that no replica has yet, so its volume must not be lost.
    instead: &[("scale-in:2", "scale-in"), ("lose-volume:0+delete:all", ""), ("lose-volume:0+lose-volume:2", "")],
    ..engine("redis-failover", "redis:7")
};
const ZOOKEEPER: Engine = engine("zookeeper", "zookeeper:3.8-jre-17");

impl Engine {
    async fn drill(&self, incidents: &str) -> Outcome<Drill> {
        let own = |incident| self.instead.iter().find(|(usual, _)| *usual == incident).map_or(incident, |(_, own)| *own);
        let incidents: Vec<&str> = incidents.split(',').map(own).filter(|incident| !incident.is_empty()).collect();
        Ok(Drill::of(self.name, &incidents.join(",")).await?.with(&["--update-to", self.other_image]))
    }
}

/// Each engine has a test for each list of incidents, because together they would take too long.
macro_rules! engines {
    ($($module:ident: $engine:ident $(, $copied:ident)?;)*) => {$(
        mod $module {
            use super::{LOSSES, OUTAGES, Outcome, RESTARTS, $engine, kafka_gets_a_fourth_broker, snapshots};

            #[tokio::test]
            async fn loses_no_write_when_members_restart_leave_and_return() -> Outcome {
                $engine.drill(RESTARTS).await?.passes_with(&format!("{}-restarts", $engine.name), kafka_gets_a_fourth_broker).await
            }

            #[tokio::test]
            async fn loses_no_write_when_all_members_restart() -> Outcome {
                $engine.drill(OUTAGES).await?.passes(&format!("{}-outages", $engine.name)).await
            }

            #[tokio::test]
            async fn loses_no_write_when_volumes_are_lost() -> Outcome {
                let drill = $engine.drill(LOSSES).await?;
                drill.passes_with(&format!("{}-losses", $engine.name), async |ns, _| snapshots::restore_first_volume(ns, &$engine).await).await
            }

            $(mod $copied {
                use super::{Outcome, $engine, snapshots};

                #[tokio::test]
                async fn loses_no_write_and_leaves_the_original_alone() -> Outcome {
                    let drill = $engine.drill("manual").await?;
                    drill.passes_with(&format!("{}-copied", $engine.name), async |ns, _| snapshots::start_copy(ns, &$engine).await).await
                }
            })?
        }
    )*};
}

// With `copied`, a snapshot of the database can be restored under another name.
engines! {
    etcd: ETCD, copied;
    galera: GALERA, copied;
    // The data of a copy would belong to the controllers of the original.
    kafka: KAFKA;
    // A copy would need a new list of members, which the policy does not write.
    mongodb: MONGODB;
    mysql: MYSQL;
    postgres: POSTGRES, copied;
    // The data belongs to the names of the nodes, which a copy would have to have, too.
    rabbitmq: RABBITMQ;
    redis_failover: REDIS_FAILOVER, copied;
    zookeeper: ZOOKEEPER, copied;
}

/// A fourth broker starts, gets the place of the third in the drill's partition, and has to give it back when it leaves.
async fn kafka_gets_a_fourth_broker(ns: &Namespace, step: usize) -> Outcome {
    const REASSIGN: &str = r#"
        echo '{"version": 1, "partitions": [{"topic": "guardian-drill", "partition": 0, "replicas": [3, 0, 1]}]}' > /tmp/plan
        KAFKA_HEAP_OPTS=-Xmx128m /opt/kafka/bin/kafka-reassign-partitions.sh --bootstrap-server 127.0.0.1:9092 --execute --reassignment-json-file /tmp/plan"#;
    if step == 0 {
        return ns.scale_to("kafka", 4).await;
    }
    ns.kubectl.exec("kafka-0", &["sh", "-c", REASSIGN]).await?;
    ns.scale_to("kafka", 3).await?;
    ns.until_it_has("kafka", 3).await
}

#[tokio::test]
async fn postgres_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    takes_over(&POSTGRES).await
}

/// Its replicas have each write a moment after the client has its answer, and the next write comes 0.1 s later.
#[tokio::test]
async fn redis_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    takes_over(&REDIS_FAILOVER).await
}

async fn takes_over(engine: &Engine) -> Outcome {
    let promoted = format!("was promoted in place of {}-0", engine.set);
    let drill = engine.drill("hang:0,manual").await?;
    drill
        .passes_with(&format!("{}-failover", engine.name), async |ns, _| ns.until_history_says(engine.set, &promoted).await)
        .await
}

/// These policies have all their incidents only when they change. Together, these tests have the kinds of hook that they use.
mod one_incident {
    use super::{ETCD, Engine, GALERA, KAFKA, MONGODB, MYSQL, Outcome, RABBITMQ, ZOOKEEPER};

    async fn survives(engine: &Engine, incident: &str) -> Outcome {
        engine.drill(incident).await?.passes(&format!("{}-incident", engine.name)).await
    }

    #[tokio::test]
    async fn etcd_loses_no_write_when_a_volume_is_lost() -> Outcome {
        survives(&ETCD, "lose-volume:2").await
    }

    #[tokio::test]
    async fn galera_loses_no_write_in_a_shutdown() -> Outcome {
        survives(&GALERA, "shutdown").await
    }

    #[tokio::test]
    async fn kafka_loses_no_write_in_a_crash() -> Outcome {
        survives(&KAFKA, "crash:primary").await
    }

    #[tokio::test]
    async fn mongodb_loses_no_write_in_an_eviction() -> Outcome {
        survives(&MONGODB, "evict:primary").await
    }

    #[tokio::test]
    async fn mysql_loses_no_write_when_all_pods_are_deleted() -> Outcome {
        survives(&MYSQL, "delete:all").await
    }

    #[tokio::test]
    async fn rabbitmq_loses_no_write_in_a_crash() -> Outcome {
        survives(&RABBITMQ, "crash:primary").await
    }

    #[tokio::test]
    async fn zookeeper_loses_no_write_in_a_scale_in() -> Outcome {
        survives(&ZOOKEEPER, "scale-in:2").await
    }
}

mod hand_overs {
    use super::{Outcome, POSTGRES, REDIS_FAILOVER};

    /// The former primary needs `pg_rewind`, long before the first checkpoint of its successor is due.
    #[tokio::test]
    async fn postgres_loses_no_write_when_its_primary_is_deleted_or_switched_over() -> Outcome {
        POSTGRES.drill("fill+delete:primary,switchover").await?.passes("postgres-hand-over").await
    }

    /// The former primary lives on, so only the policy can end the connection of a client.
    #[tokio::test]
    async fn redis_loses_no_write_and_no_client_in_a_switchover() -> Outcome {
        REDIS_FAILOVER.drill("switchover").await?.passes("redis-hand-over").await
    }
}
