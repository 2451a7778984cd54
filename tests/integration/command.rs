//! Runs the binary as a user or a pipeline would.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

/// Result of a command.
pub(crate) struct Done {
    /// Exit code.
    pub(crate) code: Option<i32>,
    /// Standard output.
    pub(crate) stdout: String,
    /// Standard error.
    pub(crate) stderr: String,
}

/// Runs `guardian` in the project's directory, with `input` as its standard input.
pub(crate) fn guardian(arguments: &[&str], input: &str) -> Done {
    run(Command::new(env!("CARGO_BIN_EXE_guardian")).args(arguments), input)
}

/// Runs a prepared command in the same way.
pub(crate) fn run(command: &mut Command, input: &str) -> Done {
    let mut child = command
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")))
        .env_remove("GUARDIAN_IMAGE")
        .env_remove("GUARDIAN_INSTALLATION")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary runs");
    // The program may end without reading its input; its exit code says whether that is an error.
    let _ = child.stdin.take().expect("a pipe").write_all(input.as_bytes());
    let output = child.wait_with_output().expect("it ends");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("UTF-8");
    Done { code: output.status.code(), stdout: text(output.stdout), stderr: text(output.stderr) }
}

#[test]
fn a_reader_that_goes_away_and_a_full_standard_error_are_no_failures_of_the_command() {
    let shell = |script: &str| run(Command::new("bash").args(["-c", script, env!("CARGO_BIN_EXE_guardian")]), "");
    let head = shell(
        "set -o pipefail; for n in {1..60}; do cat examples/redis/statefulset.yaml; echo ---; done | \"$0\" inject -f - --policy examples/redis/policy.yaml --image guardian | head -1",
    );
    assert_eq!((head.code, head.stderr.as_str()), (Some(0), ""), "{}", head.stdout);
    let found = shell(
        "set -o pipefail; for n in {1..2000}; do echo \"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: a$n}, spec: {replicas: many}}\"; echo ---; done | \"$0\" lint -f - | head -1",
    );
    assert_eq!(found.code, Some(1), "what was found still counts: {}", found.stdout);
    let full = shell("\"$0\" lint -f no-such-file.yaml 2>/dev/full");
    assert_eq!(full.code, Some(1));
}

#[test]
fn a_set_can_be_named_as_for_kubectl() {
    for (set, code) in [("sts/redis-sts", 0), ("statefulset/redis-sts", 0), ("redis-sts", 0), ("pod/redis-sts", 2), ("sts/", 2)] {
        let done = guardian(&["simulate", set, "-f", "examples/redis", "--scenario", "crash"], "");
        assert_eq!(done.code, Some(code), "{set}: {}", done.stderr);
    }
}
