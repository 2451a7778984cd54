//! Tests of the scripts of the policy `redis-sentinel`. `REPLICAOF` discards what only the old primary has.

use guardian_script_tests::Script;

/// A master with the run id `own` at offset 100, its replica, and its Sentinel. Variables change what they answer.
const SERVERS: &str = r#"case $* in
  *'sentinel masters') printf '%s\n' name main ip db-1 port 6379 runid "${NAMED:-own}" flags master;;
  *'sentinel replicas main')
    printf '%s\n' name db-2 ip db-2 port 6379 runid other flags slave last-ok-ping-reply 9 slave-priority 100
    printf '%s\n' name gone ip gone port 6379 runid '' flags s_down,slave last-ok-ping-reply 9 slave-priority 100;;
  *'sentinel failover main') [ -z "${REFUSAL:-}" ] || { echo "$REFUSAL" >&2; exit 1; };;
  *'sentinel master main') printf '%s\n' flags master;;
  *'get-master-addr-by-name main') printf '%s\n' "${SUCCESSOR:-db-2}" 6379;;
  *'sentinel sentinels main') printf '%s' "${SENTINELS-name}";;
  '-h db-2 '*) printf '%s\n' master_link_status:up "slave_repl_offset:${OFFSET:-100}";;
  '-e info'*) printf '%s\n' run_id:own "role:${ROLE:-master}" connected_slaves:1 master_repl_offset:100;;
  '-e ping') echo PONG;;
  '-e client '* | '-e replicaof '* | '-e config rewrite') ;;
  *) unexpected;;
esac"#;

fn script(hook: &str) -> Script {
    Script::of("redis-sentinel", &format!("{hook}.sh"), hook).stub("redis-cli", SERVERS)
}

/// Three Sentinels run, and each counts `OTHERS` other ones until it is reset. `LIVE` lists those that the pod's own Sentinel reaches.
const SENTINELS: &str = r#"case $* in
  *'sentinel masters') printf '%s\n' name main ip db-1 port 6379 runid own flags "${FLAGS:-master}";;
  *'sentinel sentinels main')
    case $* in *'-h s-1 '*) live='0 2';; *) live=${LIVE:-1 2};; esac
    for n in $live; do printf '%s\n' name "$n" ip "s-$n" port 26379 runid "id-$n" flags sentinel last-ok-ping-reply 9; done
    printf '%s\n' name dead ip dead port 26379 runid dead flags s_down,sentinel last-ok-ping-reply 90000;;
  *'sentinel master main') printf '%s\n' name main flags master quorum "${QUORUM:-2}" num-slaves 1 num-other-sentinels "${OTHERS:-3}";;
  *'sentinel replicas main') printf '%s\n' name db-2 ip db-2 port 6379 runid other flags slave last-ok-ping-reply 9 slave-priority 100;;
  *'sentinel reset main') echo 1;;
  '-e info'*) printf '%s\n' run_id:own role:master connected_slaves:1;;
  '-e ping') echo PONG;;
  *) unexpected;;
esac"#;

fn forgetting() -> Script {
    Script::of("redis-sentinel", "sentinels.sh", "tasks.forget-dead-sentinels")
        .stub("redis-cli", SENTINELS)
        .env("GUARDIAN_REPLICAS", "2")
}

#[test]
fn only_sentinels_that_count_dead_ones_are_reset() {
    forgetting().run().succeeds().calls_in_order(&[
        "s-1 -p 26379 -e sentinel reset",
        "s-1 -p 26379 -e sentinel master",
        "s-2 -p 26379 -e sentinel reset",
    ]);
    forgetting().env("OTHERS", "2").run().succeeds().never_calls("sentinel reset");
}

#[test]
fn no_sentinel_forgets_a_former_primary_that_is_away() {
    forgetting().env("GUARDIAN_REPLICAS", "5").run().says("until all pods are back").never_calls("sentinel reset");
}

#[test]
fn no_sentinel_is_reset_during_a_failover_or_in_a_minority() {
    for (variable, value) in [("FLAGS", "master,failover_in_progress"), ("LIVE", " "), ("QUORUM", "4")] {
        forgetting().env(variable, value).run().fails().never_calls("sentinel reset");
    }
}

#[test]
fn a_master_is_the_primary_only_if_sentinel_names_it() {
    script("role").run().prints("primary");
    script("role").env("NAMED", "other").run().prints("replica");
}

#[test]
fn writes_are_paused_from_before_the_failover_until_the_pod_is_a_replica() {
    let steps = ["client pause", "-h db-2", "sentinel failover main", "replicaof db-2 6379", "client kill", "client unpause"];
    script("switchover").run().succeeds().calls_in_order(&steps);
}

#[test]
fn sentinel_is_not_asked_while_a_replica_that_it_might_promote_lags() {
    let done = script("switchover").env("OFFSET", "99").each_sleep_takes(20).run();
    done.fails().says("db-2 has not caught up").never_calls("client pause").never_calls("sentinel failover");
}

#[test]
fn the_primary_keeps_its_data_and_accepts_writes_again_if_sentinel_promotes_nobody() {
    for pod in [script("switchover").env("REFUSAL", "NOGOODSLAVE"), script("switchover").env("SUCCESSOR", "db-1")] {
        pod.run().fails().says("stays the primary").calls("client unpause").never_calls("replicaof");
    }
}

/// The Sentinels that do not lead a failover show nothing of it until it has ended.
#[test]
fn writes_stay_paused_while_a_service_leads_to_sentinels_that_know_nothing_of_the_failover() {
    let behind_service = || script("switchover").env("HOOK_SENTINEL_HOST", "sentinels").each_sleep_takes(1);
    let late = format!(
        "case $* in *get-master-addr*) echo >> /tmp/asked; [ \"$(wc -l < /tmp/asked)\" -gt 3 ] || SUCCESSOR=db-1;; esac\n{SERVERS}"
    );
    let done = behind_service().stub("redis-cli", &late).run();
    done.succeeds().calls_in_order(&["sentinel failover main", "replicaof db-2 6379", "client unpause"]);
    behind_service().env("SUCCESSOR", "db-1").run().fails().says("given up").calls("client unpause").never_calls("replicaof");
}

#[test]
fn a_failover_that_the_chart_has_begun_is_followed() {
    script("switchover").env("REFUSAL", "INPROG Failover already in progress").run().succeeds().calls("replicaof db-2");
}

#[test]
fn a_switchover_does_nothing_in_a_replica_or_a_single_pod() {
    for pod in [script("switchover").env("ROLE", "slave"), script("switchover").pods("GUARDIAN_PEERS", &[])] {
        pod.run().succeeds().never_calls("sentinel").never_calls("pause");
    }
}

#[test]
fn a_master_has_rejoined_only_if_sentinel_names_it_and_knows_another_sentinel() {
    let rejoin = || script("rejoin").each_sleep_takes(70);
    rejoin().run().succeeds();
    rejoin().env("NAMED", "other").run().fails().says("names another primary");
    rejoin().env("SENTINELS", "").run().fails().says("knows no other Sentinel");
}

/// The hook begins as soon as the container of Redis runs, which may be before the start script of Sentinel has ended.
#[test]
fn a_rejoin_finds_a_configuration_of_sentinel_that_appears_or_is_renamed_later() {
    for draft in ["/etc/redis/draft-sentinel.conf", "/etc/redis/draft"] {
        let starting = format!(
            "case $* in '-e ping') mv {draft} /etc/redis/sentinel.conf;; *'-p 26400 '*) ;; *sentinel*) exit 1;; esac\n{SERVERS}"
        );
        let rejoin = script("rejoin").file(draft, "port 26400\n").stub("redis-cli", &starting).each_sleep_takes(70);
        rejoin.run().succeeds().calls("-p 26400 -e sentinel sentinels");
    }
}

#[test]
fn the_preflight_warns_of_modules_that_a_failover_would_add_to_the_configuration() {
    let module = "/usr/local/lib/redis/modules/rejson.so";
    let servers = format!(
        "case $* in '-e info') echo config_file:/data/redis.conf;; *'module list') echo {module}; exit;;
           *'config get'*) exit 1;; *'command info'* | *ckquorum*) echo OK; exit;; esac\n{SERVERS}"
    );
    let pod = script("preflight").stub("redis-cli", &servers).file("/proc/self/mountinfo", "");
    let with_file = |text: &str| pod.clone().file("/data/redis.conf", text).run();
    with_file("port 6379").succeeds().says("[modules-loaded-twice]");
    with_file(&format!("# Generated by CONFIG REWRITE\nloadmodule {module}")).succeeds().says("[modules-loaded-twice]");
    with_file(&format!("loadmodule {module}")).succeeds().never_calls("module list");
}
