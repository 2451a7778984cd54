//! Tests of the basic policy for RabbitMQ. The stubs do not evaluate Erlang, which only the drill of the example tests.

#![expect(clippy::expect_used, reason = "a test ends where its fixture is wrong")]

use guardian_script_tests::Script;

use crate::server::with_server;

/// The programs of the server's Erlang are the stubs, because the folder that its arguments name is a link to theirs.
fn script(name: &str, hook: &str, answer: &str, flags: &[&str]) -> Script {
    let text = guardian_script_tests::scripts("rabbitmq-basic").remove(name).expect("a script of the policy");
    let text = text.replacen('\n', "\nln -s \"$PATH\" /opt/erlang\n", 1);
    let script = Script::from_text(&text)
        .set("rabbitmq", "rabbitmq")
        .env("GUARDIAN_HOOK", hook)
        .env("ANSWER", answer)
        .folder("/opt")
        .file("/data/.erlang.cookie", "of-the-file")
        .stub("epmd", "echo 'name rabbitmqcli-1-rabbit at port 35672'; echo 'name rabbit at port 25673'")
        .stub("erl_call", r#"cat > /dev/null; record "cookie $(cat "$HOME/.erlang.cookie")"; echo "{ok, \"$ANSWER\"}""#)
        .stub("rabbitmqctl", r#"echo "\"$ANSWER\"""#);
    with_server(script, "beam.smp", &[&["-bindir", "/opt/erlang", "-home", "/data", "-s", "rabbit", "boot"], flags].concat())
}

#[test]
fn rejoin_ends_only_when_the_node_reports_no_obstacle() {
    script("caught-up.sh", "rejoin", "ok", &[]).run().succeeds().calls("127.0.0.1:25673").never_calls("rabbitmqctl");
    script("caught-up.sh", "rejoin", "the queue q", &[]).run().keeps_waiting().says("Waiting for the queue q.");
}

#[test]
fn the_cookie_of_the_variable_wins_over_the_file() {
    script("writes.sh", "writes", "none", &[]).run().succeeds().calls("cookie of-the-file");
    let done = script("writes.sh", "writes", "none", &[]).env("RABBITMQ_ERLANG_COOKIE", "of-the-variable").run();
    done.succeeds().calls("cookie of-the-variable").keeps("/data");
}

#[test]
fn with_tls_between_nodes_only_rejoin_starts_rabbitmqctl() {
    let tls = ["-proto_dist", "inet_tls"];
    script("caught-up.sh", "rejoin", "ok", &tls).run().succeeds().calls("rabbitmqctl").never_calls("erl_call");
    script("writes.sh", "writes", "none", &tls).run().fails().says("without: [writes, metrics]").never_calls("rabbitmqctl");
}

#[test]
fn preflight_writes_no_cookie_and_finds_pods_that_are_no_cluster() {
    let done = script("preflight.sh", "preflight", "1 1 0 0 /data", &[]).env("RABBITMQ_ERLANG_COOKIE", "other").run();
    done.succeeds().says("warning: This node is a cluster of its own").says("ok: The data").lacks("/guardian/.erlang.cookie");
}

#[test]
fn the_drill_adds_replicas_to_its_queues_before_it_counts_them() {
    let members = script("drill.sh", "drill.members", "ok", &[]).stub("rabbitmqctl", "echo rabbit@rabbitmq-0.rabbitmq");
    members.run().prints("@rabbitmq-0").calls_in_order(&["erl_call", "rabbitmqctl"]);
}
