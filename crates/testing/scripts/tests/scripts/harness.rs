//! Tests of the harness itself.

use guardian_script_tests::{Script, redirect, syntax_errors};

fn sh(text: &str) -> Script {
    Script::from_text(&format!("#!/bin/sh\n{text}\n"))
}

fn bash(text: &str) -> Script {
    Script::from_text(&format!("#!/bin/bash\n{text}\n"))
}

#[test]
#[should_panic(expected = "under Dash")]
fn a_posix_script_runs_under_dash() {
    sh("[ -z \"$(cat --version | grep GNU)\" ]").run().succeeds();
}

#[test]
#[should_panic(expected = "under BusyBox")]
fn a_posix_script_runs_under_busybox() {
    sh("cat --version | grep GNU").run().succeeds();
}

#[test]
fn the_syntax_check_finds_a_bashism_only_in_a_posix_script() {
    assert_eq!(syntax_errors("#!/bin/sh\npeers=(a b)\n").len(), 2);
    assert_eq!(syntax_errors("#!/bin/bash\npeers=(a b)\n").len(), 0);
}

#[test]
fn paths_are_redirected_wherever_a_word_begins() {
    let text = r#"cp "/data/a" ${B:-/tmp/b} --to=/run/mysqld -D/data >/tmp/log 2> /dev/null "$data"/tmp http://host/data"#;
    let moved = r#"cp "R/data/a" ${B:-R/tmp/b} --to=R/run/mysqld -DR/data >R/tmp/log 2> /dev/null "$data"/tmp http://host/data"#;
    assert_eq!(redirect(text, "R"), moved);
}

#[test]
#[should_panic(expected = "does not know the absolute path /database/file")]
fn an_unknown_absolute_path_fails_the_test() {
    sh("echo /database/file").run().succeeds();
}

#[test]
fn a_script_writes_into_its_temporary_folder_and_is_not_root() {
    bash("echo $((EUID != 0)) > /tmp/unprivileged").run().has("/tmp/unprivileged", "1");
}

#[test]
fn the_environment_of_the_test_does_not_reach_the_script() {
    sh("echo ${HOME:-none} ${CARGO_MANIFEST_DIR:-none}").run().prints("none none");
}

#[test]
fn a_stub_replaces_an_applet() {
    sh("hostname -i").stub("hostname", "echo stub").run().prints("stub").calls("hostname -i");
}

#[test]
#[should_panic(expected = "find its programs and variables")]
fn a_missing_stub_fails_the_test() {
    sh("psql || true").run().succeeds();
}

#[test]
#[should_panic(expected = "make only calls that the stubs expect")]
fn an_unexpected_call_fails_the_test() {
    sh("psql || true").stub("psql", "unexpected").run().succeeds();
}

#[test]
fn sleep_advances_the_simulated_clock() {
    sh("start=$(date +%s); sleep 3600; sleep 0.5; sleep 0.5; echo $(($(date +%s) - start))").run().prints("3601");
    bash("sleep 3600; echo $SECONDS").run().prints("3600");
}

#[test]
fn an_endless_loop_is_stopped_with_or_without_sleep() {
    sh("while true; do sleep 1; done").run().keeps_waiting();
    bash("until ask; do :; done").stub("ask", "exit 1").run().keeps_waiting();
}

#[test]
fn a_connection_reaches_only_the_listener_of_the_test() {
    let script = bash("exec 3<> /dev/tcp/$HOST/2181 && echo srvr >&3 && cat <&3").server("known", 2181, &["answer"]);
    script.clone().env("HOST", "known").run().prints("answer").sends(b"srvr\n");
    script.env("HOST", "other").run().fails().says("connection/refused");
}
