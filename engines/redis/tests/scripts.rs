//! Tests of the scripts of the policy `redis`. No script deletes a file, but `REPLICAOF` discards the data set of a server.

mod replication;
pub(crate) mod servers;

use replication::init;
use servers::{Servers as _, fact, host, script};

const POLICY: &str = "redis";

#[test]
fn bootstrap_names_this_pod_as_the_primary_and_saves_that() {
    let done = script(POLICY, "bootstrap.sh", "bootstrap").empty(1).run();
    done.succeeds().has(&fact(1, "primary"), "redis-sts-1").has(&fact(1, "epoch"), "1").calls_in_order(&["hset", "save"]);
}

#[test]
fn bootstrap_writes_nothing_before_the_server_answers() {
    script(POLICY, "bootstrap.sh", "bootstrap").run().keeps_waiting().never_calls("hset");
}

#[test]
fn the_replica_with_the_highest_offset_replaces_a_primary_that_has_lost_its_data() {
    for (newest, other) in [(0, 2), (2, 0)] {
        let replicas = init(POLICY).replica(0, 1, 1).replica(2, 1, 1);
        let done = replicas.file(&fact(newest, "offset"), "100").file(&fact(other, "offset"), "99").run();
        done.succeeds().keeps(&fact(newest, "keys")).deletes(&fact(newest, "master")).has(&fact(newest, "epoch"), "2");
        done.has(&fact(newest, "primary"), &format!("redis-sts-{newest}")).has(&fact(other, "master"), &host(newest));
    }
}

#[test]
fn a_replica_without_data_does_not_replace_the_primary() {
    let copying = init(POLICY).file(&fact(0, "master"), &host(1)).file(&fact(0, "offset"), "100").replica(2, 1, 1);
    copying.run().succeeds().has(&fact(2, "primary"), "redis-sts-2").has(&fact(0, "master"), &host(2));
}

#[test]
fn replicas_do_not_copy_a_primary_of_an_earlier_epoch() {
    init(POLICY).master(0, 0, 1).replica(2, 1, 2).run().succeeds().keeps(&fact(2, "keys")).deletes(&fact(2, "master"));
}

#[test]
fn the_metric_has_the_keys_of_each_database_and_fails_on_an_error() {
    let keys = |redis_cli| script(POLICY, "keys.sh", "metrics.redis_keys").stub("redis-cli", redis_cli).run();
    keys(r"printf '# Keyspace\r\ndb0:keys=5,expires=0\r\ndb3:keys=1,expires=0\r\n'").prints("db0 5\ndb3 1");
    keys("echo 'NOAUTH Authentication required.'").fails().says("NOAUTH");
}
