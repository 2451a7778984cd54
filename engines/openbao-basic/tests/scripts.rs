//! Tests of the scripts of the policy `openbao-basic`.

use guardian_script_tests::Script;

/// An unsealed standby, whose active server has committed 50 entries. Variables and `operator step-down` change that.
const WGET: &str = r#"[ ! -e /tmp/stepped-down ] || ACTIVE=false
case $* in
  *seal-status) echo "{\"type\":\"shamir\",\"initialized\":true,\"sealed\":${SEALED:-false}}";;
  *127.0.0.1*)
    echo "{\"ha_enabled\":true,\"is_self\":${ACTIVE:-false},\"leader_address\":\"${LEADER-http://other:8200}\",
      \"raft_committed_index\":${APPLIED:-50},\"raft_applied_index\":${APPLIED:-50}}";;
  *) echo '{"raft_committed_index":50}';;
esac"#;

fn script(name: &str, hook: &str) -> Script {
    Script::of("openbao-basic", name, hook)
        .stub("wget", WGET)
        .stub("bao", r#"[ "$BAO_TOKEN" = valid ] && touch /tmp/stepped-down"#)
}

#[test]
fn the_role_is_read_without_the_large_client() {
    let role = || script("role.sh", "role");
    role().run().prints("standby").never_calls("bao status");
    role().env("ACTIVE", "true").run().prints("active");
    role().env("SEALED", "true").env("VAULT_ADDR", "https://vault:8300").run().prints("sealed").calls("https://127.0.0.1:8300");
}

#[test]
fn the_client_is_asked_if_a_plain_request_fails() {
    let pod = script("role.sh", "role").stub("wget", "exit 1");
    pod.clone().stub("bao", r#"echo '{"sealed": true}'; exit 2"#).run().prints("sealed");
    pod.stub("bao", "exit 1").run().fails().says("does not answer");
}

#[test]
fn a_standby_has_rejoined_when_it_has_applied_what_the_active_server_has() {
    let rejoin = || script("rejoin.sh", "rejoin").folder("/guardian").each_sleep_takes(20);
    rejoin().file("/guardian/rejoin-has-failed", "").run().succeeds().deletes("/guardian/rejoin-has-failed");
    rejoin().env("APPLIED", "49").run().fails().says("49 of 50");
    rejoin().env("LEADER", "").run().fails().says("knows no active server");
}

#[test]
fn a_sealed_pod_first_says_how_to_unseal_it_and_then_waits() {
    let sealed = || script("rejoin.sh", "rejoin").env("SEALED", "true").folder("/guardian").each_sleep_takes(20);
    sealed().run().fails().says("bao operator unseal").creates("/guardian/rejoin-has-failed");
    sealed().file("/guardian/rejoin-has-failed", "").run().keeps_waiting();
}

#[test]
fn only_an_active_server_with_a_token_and_a_ready_peer_steps_down() {
    let pod = || script("step-down.sh", "beforeUpdate").env("ACTIVE", "true").env("VAULT_TOKEN", "valid");
    pod().run().succeeds().creates("/tmp/stepped-down").never_calls("valid");
    for other in [pod().env("ACTIVE", "false"), pod().env("VAULT_TOKEN", ""), pod().pods("GUARDIAN_READY_PEERS", &[])] {
        other.run().succeeds().never_calls("step-down");
    }
    pod().env("VAULT_TOKEN", "expired").run().succeeds().says("only when this server stops");
}
