//! Tests of the basic policy for ZooKeeper.

use guardian_script_tests::Script;

use crate::server::with_server;

const NO_QUORUM: &str = "This ZooKeeper instance is not currently serving requests\n";

fn status(mode: &str) -> String {
    format!("Zookeeper version: 3.9.3\nOutstanding: 2\nZxid: 0x500000007\nMode: {mode}\nNode count: 5\n")
}

fn script(name: &str, hook: &str, configuration: &str) -> Script {
    let script = Script::of("zookeeper-basic", name, hook).file("/conf/zoo.cfg", &format!("dataDir=/data\n{configuration}"));
    with_server(script, "java", &["org.apache.zookeeper.server.quorum.QuorumPeerMain", "/conf/zoo.cfg"])
}

fn answering(name: &str, hook: &str, answers: &[impl AsRef<[u8]>]) -> Script {
    script(name, hook, "clientPort = 2281").server("127.0.0.1", 2281, answers)
}

#[test]
fn the_role_is_the_mode_and_a_standalone_server_leads() {
    for (mode, role) in [("leader", "leader 5"), ("follower", "follower"), ("standalone", "leader")] {
        answering("role.sh", "role", &[status(mode)]).run().prints(role).sends(b"srvr");
    }
    answering("role.sh", "role", &[NO_QUORUM]).run().fails();
}

#[test]
fn the_port_may_be_in_the_line_of_this_member() {
    let script = script("role.sh", "role", "server.1=a:2888:3888;2181\nserver.2=b:2888:3888;0.0.0.0:2282");
    script.file("/data/myid", "2").server("127.0.0.1", 2282, &[status("follower")]).run().prints("follower");
}

#[test]
fn a_port_with_tls_gets_the_key_store_as_a_client_certificate() {
    let openssl = r#"
        case $1 in
        pkcs12) [ "$STORE_PASSWORD" = secret ] && echo pem;;
        s_client) head -c 4 > /dev/null; printf 'Zookeeper\nMode: follower\n';;
        esac"#;
    let configuration = "secureClientPort=3181\nssl.keyStore.location=/conf/keys\nssl.keyStore.password=secret";
    let done = script("role.sh", "role", configuration).file("/conf/keys", "PKCS 12").stub("openssl", openssl).run();
    done.prints("follower").calls("-connect 127.0.0.1:3181 -cert").never_calls("secret");
}

#[test]
fn rejoin_waits_until_the_member_has_a_leader() {
    answering("caught-up.sh", "rejoin", &[NO_QUORUM, &status("follower")]).run().succeeds().says("synchronize with a leader");
    answering("caught-up.sh", "rejoin", &[status("read-only")]).run().keeps_waiting();
}

#[test]
fn the_write_check_needs_a_session() {
    let session = |timeout: u8| [&[0, 0, 0, 37, 0, 0, 0, 0, 0, 0, timeout, 0][..], &[0; 29]].concat();
    answering("writes.sh", "writes", &[status("follower").into_bytes(), session(39)]).run().succeeds();
    answering("writes.sh", "writes", &[status("follower").into_bytes(), session(0)]).run().fails().says("new session");
    answering("writes.sh", "writes", &[NO_QUORUM]).run().fails().says("no quorum");
}

#[test]
fn preflight_finds_a_temporary_transaction_log_and_pods_that_are_no_ensemble() {
    let script = script("preflight.sh", "preflight", "dataLogDir=/var/scratch").folder("/var/scratch");
    let done = script.server("127.0.0.1", 2181, &[status("standalone")]).run();
    done.succeeds().says("error: The transaction log is in").says("error: This server is standalone");
    done.says("mount a PersistentVolume there. [data-not-on-volume]");
}
