//! A command whose reader has gone does the same work, and ends with the same exit code.

use std::process::Stdio;

use guardian_hook::protocol::RunResult;

use super::run::{ends, world};

/// Runs a command in a new cluster. Returns its exit code, its errors, and how many commands it has run in pods.
fn ended(line: &str, stdout: Stdio) -> (Option<i32>, String, usize) {
    let world = world(1);
    world.api.plays(ends(RunResult::Exited { code: 7 }));
    let mut command = world.command(&Vec::from_iter(line.split(' ')));
    let done = command.current_dir(env!("CARGO_MANIFEST_DIR")).stdin(Stdio::null()).stdout(stdout).output().expect("it runs");
    (done.status.code(), String::from_utf8_lossy(&done.stderr).into_owned(), world.api.executed().len())
}

#[test]
fn a_closed_output_changes_no_exit_code() {
    for (line, code) in [
        ("guard db --yes", 1),
        ("run db nightly -o json", 7),
        ("scan -f examples/postgres-basic -o html --fail-on low", 3),
        ("scan -f examples/postgres-basic --fail-on low", 3),
        ("lint -f tests/testdata/lint/deadly.yaml", 1),
        ("check", 1),
        ("status --fail-on problems", 3),
        ("policy approve -o json", 0),
        ("disable shop", 0),
        ("install --image guardian:1", 0),
        ("new --for redis-basic", 0),
        ("explain --full -f examples/redis", 0),
        ("completion bash", 0),
    ] {
        let (reader, writer) = std::io::pipe().expect("a pipe");
        drop(reader);
        let read = ended(line, Stdio::null());
        assert_eq!(read.0, Some(code), "{line}: {}", read.1);
        assert_eq!(ended(line, writer.into()), read, "{line}");
    }
}
