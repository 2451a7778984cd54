//! Tests of the scripts of the policy `redis-basic`, and of the way in which all Redis policies find their connection.

use guardian_script_tests::Script;

fn script(name: &str, hook: &str, redis_cli: &str) -> Script {
    Script::of("redis-basic", name, hook).folder("/guardian").stub("redis-cli", redis_cli)
}

/// A primary that answers only to these options and this password.
fn server(options: &str, password: &str) -> String {
    format!(
        r#"case $* in "{options}"*) ;; *) echo 'Error: Connection reset by peer' >&2; exit 1;; esac
        [ "${{REDISCLI_AUTH:-}}" = '{password}' ] || {{ echo 'NOAUTH Authentication required.' >&2; exit 1; }}
        case $* in *role) echo master;; *) echo role:master;; esac"#
    )
}

fn role(options: &str, password: &str) -> Script {
    script("role.sh", "role", &server(options, password))
}

#[test]
fn a_server_without_settings_is_asked_only_once() {
    role("-e info", "").env("REDIS_PORT", "tcp://10.0.0.1:6379").run().prints("primary").never_calls(" role");
}

#[test]
fn the_client_of_valkey_is_used_if_the_image_has_no_other() {
    Script::of("redis-basic", "role.sh", "role").stub("valkey-cli", &server("", "")).run().prints("primary");
}

#[test]
fn the_password_comes_from_a_variable_a_file_or_the_configuration_and_is_in_no_argument() {
    let pod = || role("", "s3 cret").file("/proc/mounts", "disk /data ext4 rw 0 0\ntmpfs /run/auth tmpfs ro 0 0");
    for pod in [
        pod().env("VALKEY_PASSWORD", "s3 cret"),
        pod().env("AUTH", "s3 cret").env("REDISCLI_AUTH", "outdated"),
        pod().env("REDIS_PASSWORD_FILE", "/opt/secret").file("/opt/secret", "s3 cret"),
        pod().file("/run/auth/default-password", "s3 cret"),
        pod().file("/data/conf/redis.conf", "requirepass \"s3 cret\"").file("/run/auth/redis.conf", "requirepass placeholder"),
    ] {
        pod.run().prints("primary").never_calls("s3 cret");
    }
    pod().run().fails().says("NOAUTH");
}

#[test]
fn an_administrator_of_the_acl_is_used() {
    let users = "user default off\nuser app on >other +get\nuser admin on >secret ~* +@all";
    role("--user admin", "secret").file("/etc/redis/users.acl", users).run().prints("primary");
}

#[test]
fn the_port_comes_from_the_title_of_the_server_and_not_from_that_of_sentinel() {
    let pod = role("-p 7000", "").file("/proc/10/comm", "redis-server").file("/proc/11/comm", "redis-server");
    let titled = pod.file("/proc/10/cmdline", "redis-server *:26379 [sentinel]").file("/proc/11/cmdline", "redis-server *:7000");
    titled.run().prints("primary");
}

#[test]
fn tls_comes_from_the_configuration_or_from_mounted_certificates() {
    let files = "--tls --cacert /etc/tls/ca.crt --key /etc/tls/tls.key --cert /etc/tls/tls.crt";
    let pod = |options: &str| {
        let mounted = role(options, "").file("/proc/mounts", "tmpfs /etc/tls tmpfs ro 0 0");
        mounted.file("/etc/tls/ca.crt", "ca").file("/etc/tls/tls.key", "key").file("/etc/tls/tls.crt", "certificate")
    };
    pod(&format!("-p 6380 {files}")).file("/etc/redis/redis.conf", "port 0\ntls-port 6380").run().prints("primary");
    pod(files).run().prints("primary").creates("/guardian/redis-has-tls");
    pod("-").stub("redis-cli", &server("", "")).run().prints("primary").never_calls("--tls");
}

/// A replica with this link and offset, whose primary is at offset 100.
fn rejoin(link: &str, offset: u32) -> Script {
    let replica = format!(
        r"case $* in
        *ping) echo PONG;;
        *cluster*) exit 1;;
        -h*) echo master_repl_offset:100;;
        *) printf 'role:slave\nmaster_host:db-0\nmaster_port:6379\nmaster_link_status:{link}\nslave_repl_offset:{offset}\n';;
        esac"
    );
    script("rejoin.sh", "rejoin", &replica).each_sleep_takes(50)
}

#[test]
fn a_replica_has_rejoined_only_with_the_data_of_its_primary() {
    rejoin("up", 100).run().succeeds();
    rejoin("up", 99).run().keeps_waiting();
    rejoin("down", 100).run().fails().says("not connected to its primary db-0");
}

#[test]
fn a_replica_stops_waiting_for_a_primary_that_has_another_password() {
    let pod = |answer: &str| {
        let replica = format!(
            r"case $* in
            -h*ping) echo '{answer}';;
            *ping) echo PONG;;
            *cluster* | *config*) exit 1;;
            *) printf 'role:slave\nmaster_host:db-0\nmaster_port:6379\nmaster_link_status:down\n';;
            esac"
        );
        script("rejoin.sh", "rejoin", &replica).each_sleep_takes(50).run()
    };
    for answer in ["AUTH failed: WRONGPASS", "NOAUTH", "ERR AUTH called without any password configured"] {
        pod(answer).fails().says("[primary-has-other-password]").never_calls("sleep");
    }
    for answer in ["PONG", "LOADING", "Connection refused"] {
        pod(answer).fails().says("not connected to its primary").calls("sleep");
    }
}

#[test]
fn the_identity_is_unknown_while_the_server_loads_or_does_not_answer() {
    let identity = |server| script("inspect.sh", "identity", server).run();
    identity(r"printf 'role:master\nloading:1\nrdb_last_load_keys_loaded:0\n'").succeeds().prints("");
    identity("echo 'Connection refused' >&2; exit 1").succeeds().prints("");
}

#[test]
fn a_primary_has_rejoined_unless_its_cluster_is_down() {
    let primary = |cluster| format!("case $* in *ping) echo PONG;; *cluster*) {cluster};; *) echo role:master;; esac");
    script("rejoin.sh", "rejoin", &primary("exit 1")).run().succeeds().never_calls("sleep");
    let down = script("rejoin.sh", "rejoin", &primary("echo cluster_state:fail")).each_sleep_takes(50);
    down.run().fails().says("Redis Cluster is down");
}

#[test]
fn only_a_primary_of_redis_cluster_asks_its_own_replica_to_take_over() {
    let cluster = r"case $* in
        *nodes) printf '%s\n' 'a 10.0.0.1:6379@1 myself,master - 0 0 1 connected' 'b 10.0.0.2:6379@1 slave x 0 0 1 connected' \
          'c 10.0.0.3:6379@1 slave,fail a 0 0 1 connected' 'd 10.0.0.4:6379@1 slave a 0 0 1 connected';;
        *failover) ;;
        *) printf 'role:slave\nmaster_link_status:up\n';;
        esac";
    let done = script("cluster-failover.sh", "preStop", cluster).run();
    done.succeeds().calls("-h 10.0.0.4 -p 6379 cluster failover").never_calls("10.0.0.2").never_calls("10.0.0.3");
    script("cluster-failover.sh", "preStop", "exit 1").run().succeeds().never_calls("failover");
}

#[test]
fn preflight_reports_an_empty_dir_snapshots_and_sentinel() {
    let watched = r"case $* in
        *dir) printf '%s\n' dir /data;;
        *save) printf 'save\n3600 1\n';;
        *pubsub) echo 'id=4 name=sentinel-1-pubsub';;
        *) printf 'role:master\nconnected_slaves:2\naof_enabled:0\n';;
        esac";
    let pod = |source: &str| {
        script("preflight.sh", "preflight", watched)
            .file("/proc/self/mountinfo", &format!("1 1 0:1 {source} /data rw - ext4 d rw"))
    };
    let done = pod("kubernetes.io~empty-dir").run();
    done.succeeds().says("not on a persistent volume").says("warning: Redis has only snapshots").says("error: Sentinel watches");
    pod("cri/containers/0a1b/volumes/2c3d").run().says("[data-not-on-volume]");
    pod("pvc").run().says("ok: The data folder /data is on a volume");
    script("preflight.sh", "preflight", &server("", "secret")).run().succeeds().says("error: Redis accepts no password");
}

#[test]
fn the_server_does_not_start_on_a_volume_whose_files_are_half_swapped() {
    let pod =
        || Script::of("redis-basic", "check-data.sh", "init").file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw\n");
    pod().file("/data/.guardian-exchange/half-swapped", "").run().fails().says("guardian status").keeps("/data");
    pod().file("/data/.guardian-exchange/id/state", "").run().succeeds();
}

#[test]
fn the_check_tells_a_volume_without_any_file_of_redis() {
    for policy in ["redis-basic", "redis-sentinel"] {
        let pod = Script::of(policy, "check-data.sh", "init").file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw\n");
        let pod = pod.file("/data/conf/redis.conf", "port 6379");
        pod.run().succeeds();
        let asking = pod.env("GUARDIAN_EXIT_IF_EMPTY", "75");
        asking.run().fails();
        for (file, text) in [("dump.rdb", ""), ("appendonlydir/appendonly.aof.manifest", "file a"), ("db/keys", "REDIS0011")] {
            asking.clone().file(&format!("/data/{file}"), text).run().succeeds();
        }
    }
}

#[test]
fn a_cluster_reports_its_shard_and_the_slots_that_have_no_primary() {
    let node = |slots: &str, served: u32| {
        format!(
            r"case $* in
            *'cluster nodes') echo 'a 10.0.0.1:6379@1 myself,master - 0 0 1 connected{slots}';;
            *'cluster info') printf 'cluster_state:ok\ncluster_slots_assigned:16384\ncluster_slots_ok:{served}\n';;
            *config* | *acl*) exit 1;;
            *) printf 'role:master\ncluster_enabled:1\naof_enabled:1\n';;
            esac"
        )
    };
    let inspect =
        |node: &str| script("inspect.sh", "inspect", node).file("/guardian/shortages", "slots-not-served] 1699999900 1699999990");
    inspect(&node(" 0-5460", 16384)).run().says("primaries: several").says("shard: ").never_says("[slots-not-served]");
    inspect(&node("", 10923)).run().never_says("shard: ").says("[slots-not-served]");
    script("preflight.sh", "preflight", &node("", 10923)).run().says("[slots-not-served]").never_says("serves all slots");
}

#[test]
fn a_primary_that_has_crashed_with_unsaved_writes_reports_its_old_snapshot() {
    let server = |changes: u32| {
        format!(
            r"case $* in
            *dir) printf '%s\n' dir /data;;
            *config*) exit 1;;
            *) printf 'role:master\ntotal_net_repl_input_bytes:0\nrun_id:new\naof_enabled:0\nconnected_slaves:1\nrdb_last_load_keys_loaded:5\ndb0:keys=5,\n'
               printf 'rdb_changes_since_last_save:{changes}\nrdb_last_save_time:7\nserver_time_usec:9000000\nuptime_in_seconds:1\n';;
            esac"
        )
    };
    let identity = |changes| script("inspect.sh", "identity", &server(changes)).file("/data/dump.rdb", "old");
    let after = |note: &str| identity(0).file("/guardian/redis-unsaved", note).run();
    after("earlier 9999999999").says("created: new").says("outdated: yes");
    after("earlier 1").never_says("created:");
    identity(3).run().never_says("created:").has("/guardian/redis-unsaved", "new 7");
}
