//! Tests of the basic policy for etcd. The stub of etcdctl records the variables with which it would connect.

use guardian_script_tests::Script;

use crate::server::with_server;

const ETCDCTL: &str = r#"
    record "cert=${ETCDCTL_CERT:-} login=${ETCDCTL_USER:-}+${#ETCDCTL_PASSWORD} endpoints=${ETCDCTL_ENDPOINTS:-}."
    if [ -n "${ERROR:-}" ]; then echo "Error: $ERROR" >&2; exit 1; fi
    case $3 in
    endpoint) printf '"MemberID" : 11\n"DBSize" : 500\n"Leader" : %s\n"RaftTerm" : 4\n' "${LEADER:-11}";;
    member) printf '%s\n' "$MEMBERS";;
    alarm) echo "${ALARM:-}";;
    get | move-leader) ;;
    *) unexpected;;
    esac"#;

const MEMBERS: &str = "a, started, etcd-0, http://etcd-0.etcd:2380, , true
b, started, etcd-1, http://etcd-1.etcd:2380, , false
c, started, third, http://etcd-2.etcd:2380, , false";

fn script(name: &str, hook: &str, flags: &[&str]) -> Script {
    let script = Script::of("etcd-basic", name, hook).set("etcd", "etcd").stub("etcdctl", ETCDCTL).env("MEMBERS", MEMBERS);
    with_server(script, "etcd", flags)
}

#[test]
fn only_the_leader_prints_its_term() {
    script("role.sh", "role", &[]).run().prints("leader 4").calls("--endpoints http://127.0.0.1:2379 ");
    script("role.sh", "role", &[]).env("LEADER", "12").run().prints("follower");
    script("role.sh", "role", &[]).env("ERROR", "context deadline exceeded").run().fails().says("does not answer");
}

#[test]
fn the_port_and_the_certificate_are_found_in_flags_variables_and_files() {
    let flags = ["--listen-client-urls", "https://0.0.0.0:2479", "--cert-file=/etc/own.crt", "-trusted-ca-file=/etc/ca.crt"];
    let variables = "ETCD_LISTEN_CLIENT_URLS=https://[::]:2479\nETCD_CERT_FILE=/etc/own.crt\nETCD_TRUSTED_CA_FILE=/etc/ca.crt";
    let file = "listen-client-urls: 'https://localhost:2479'\nclient-transport-security:\n  cert-file: /etc/own.crt\n  \
                trusted-ca-file: /etc/ca.crt\npeer-transport-security:\n  cert-file: /etc/peer.crt";
    for script in [
        script("role.sh", "role", &flags),
        script("role.sh", "role", &[]).file("/proc/7/environ", variables),
        script("role.sh", "role", &["--config-file=/etc/etcd.yaml"]).file("/etc/etcd.yaml", file),
    ] {
        let done = script.env("ETCDCTL_ENDPOINTS", "elsewhere:2379").run();
        done.succeeds().calls("--endpoints https://127.0.0.1:2479 ").calls("cert=/etc/own.crt login=+0 endpoints=.");
    }
}

#[test]
fn the_password_of_root_comes_from_its_file_and_is_no_argument() {
    let script = script("role.sh", "role", &[]).env("ETCD_ROOT_PASSWORD_FILE", "/run/password").file("/run/password", "secret");
    script.run().succeeds().calls("login=root+6").never_calls("secret");
}

#[test]
fn rejoin_waits_for_a_linearizable_read_unless_the_pod_is_alone_or_rejected() {
    let rejoin = script("caught-up.sh", "rejoin", &[]);
    rejoin.run().succeeds().calls("get --keys-only");
    let behind = rejoin.clone().env("ERROR", "context deadline exceeded");
    behind.run().keeps_waiting();
    behind.env("GUARDIAN_REPLICAS", "1").run().succeeds();
    rejoin.env("ERROR", "etcdserver: authentication failed").run().fails().says("ETCDCTL_PASSWORD");
}

#[test]
fn the_leadership_goes_only_to_a_voter_in_a_ready_pod() {
    let switchover = script("move-leader.sh", "switchover", &[]);
    switchover.run().succeeds().calls("move-leader c").never_calls("move-leader a");
    switchover.clone().pods("GUARDIAN_READY_PEERS", &[0]).run().fails().never_calls("move-leader");
    switchover.clone().env("LEADER", "12").run().succeeds().never_calls("move-leader");
    switchover.env("MEMBERS", "b, started, etcd-1, , , false").run().succeeds().never_calls("move-leader");
}

#[test]
fn a_full_database_shows_in_the_write_check_and_the_metric() {
    script("writes.sh", "writes", &[]).run().succeeds();
    script("writes.sh", "writes", &[]).env("ALARM", "memberID:11 alarm:NOSPACE").run().fails().says("space quota");
    script("quota.sh", "metrics.etcd_quota_used_ratio", &["--quota-backend-bytes=1000"]).run().prints("0.5000");
}

#[test]
fn preflight_tells_a_volume_from_temporary_storage() {
    for (folder, finding) in [
        ("/data/etcd", "ok: The data is on a volume"),
        ("/var/scratch/etcd", "error: The data is in /var/scratch/etcd, which is on an emptyDir"),
        ("/data/declared", "a volume that the image declares"),
    ] {
        script("preflight.sh", "preflight", &["--data-dir", folder]).folder(folder).run().succeeds().says(finding);
    }
}
