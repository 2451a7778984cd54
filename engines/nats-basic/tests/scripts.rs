//! Tests of the scripts of the policy `nats-basic`.

use guardian_script_tests::Script;

/// The server `nats-1`, whose JetStream has this leader and has stored this many of 100 bytes.
fn script(name: &str, hook: &str, leader: &str, stored: u32) -> Script {
    let varz = format!(
        r#"{{"server_name": "nats-1", "jetstream": {{"config": {{"max_storage": 100}}, "stats": {{"storage": {stored}}}, "meta": {{"leader": "{leader}"}}}}}}"#
    );
    let wget = format!(r#"case $* in *varz) echo '{varz}';; *healthz) after "${{UNHEALTHY:-0}}" health;; esac"#);
    Script::of("nats-basic", name, hook).stub("wget", &wget)
}

#[test]
fn the_leader_of_the_metadata_has_the_role_leader() {
    script("role.sh", "role", "nats-1", 0).run().prints("leader");
    script("role.sh", "role", "nats-10", 0).run().prints("follower");
}

#[test]
fn the_monitoring_port_comes_from_the_arguments_or_the_configuration() {
    let pod = |arguments: &str| {
        let server = script("role.sh", "role", "nats-1", 0).file("/proc/7/comm", "nats-server");
        let configured = server.file("/etc/nats.conf", "# http_port: 1\ninclude \"more.conf\"");
        configured.file("/etc/more.conf", "{\n  \"https_port\": 8443,\n}").file("/proc/7/cmdline", arguments)
    };
    pod("nats-server\0--config=/etc/nats.conf").run().succeeds().calls("https://127.0.0.1:8443/varz");
    pod("nats-server\0-js\0-m\x009000\0--config=/etc/nats.conf").run().succeeds().calls("http://127.0.0.1:9000/varz");
}

#[test]
fn rejoin_waits_for_the_full_health_check_and_says_when_that_takes_too_long() {
    let rejoin = || script("rejoin.sh", "rejoin", "nats-0", 0).env("UNHEALTHY", "3");
    rejoin().run().succeeds().calls_in_order(&["healthz", "healthz", "healthz", "healthz"]);
    rejoin().each_sleep_takes(200).run().fails().says("has not caught up");
}

#[test]
fn the_write_check_needs_a_leader_and_room() {
    script("writes.sh", "writes", "nats-0", 99).run().succeeds();
    script("writes.sh", "writes", "", 0).run().fails().says("no leader");
    script("writes.sh", "writes", "nats-0", 100).run().fails().says("max_file_store");
}
