//! A command that takes the last memory of its container is killed before the kernel kills the application. The files of the cgroup are those of a
//! test; `e2e/cgroup-v2.sh` shows it with a real one.

#![expect(clippy::unwrap_used, reason = "a helper that fails fails its test")]

use std::fs;
use std::io::Write as _;

use guardian_hook::protocol::{Outcome, RunResult, frame};

use crate::pod::{Pod, exited, script};

/// Runs a script in a container that uses 50 of 100 MB.
fn run(text: &str) -> Outcome {
    let pod = Pod::new();
    for (file, content) in [
        ("cgroup.controllers", "memory"),
        ("memory.max", "100000000"),
        ("memory.current", "50000000"),
        ("memory.stat", "active_file 0"),
    ] {
        fs::write(pod.path(file), format!("{content}\n")).unwrap();
    }
    let mut runner = pod.command("run").env("GUARDIAN_CGROUP", pod.path("")).stdin(std::process::Stdio::piped()).spawn().unwrap();
    runner.stdin.take().unwrap().write_all(&frame(&script("r", text)).unwrap()).unwrap();
    crate::pod::outcome(&runner.wait_with_output().unwrap())
}

/// Writes a number into a file of the cgroup, at once.
const PUT: &str = "put() { echo \"$2$1\" > new; mv new \"$3\"; };";
/// Lets a number in a file grow by 50 MB.
const GROW: &str = "n=50000000; while [ $n -lt 100000000 ]; do n=$((n + 500000));";

#[test]
fn a_command_that_takes_the_last_memory_is_killed_and_says_why() {
    let more = "piece=$(head -c 500000 /dev/zero | tr '\\0' a); n=50000000; while [ $n -lt 200000000 ]; do n=$((n + 500000));";
    let outcome = run(&format!("{PUT} {more} eval piece$n=\\$piece; put $n '' memory.current; done"));
    assert_eq!(outcome.result, RunResult::Signaled { signal: 9 });
    assert!(outcome.stderr.text.ends_with("out of memory: 47 MiB were free in the container, and the command needed more\n"));
}

/// A database that loads its data, while a hook waits for that.
#[test]
fn a_command_goes_on_while_the_application_takes_the_memory() {
    let outcome = run(&format!("{PUT} {GROW} put $n '' memory.current; done; exit 4"));
    assert_eq!(outcome.result, exited(4));
}

#[test]
fn a_command_that_takes_much_at_once_and_no_more_goes_on() {
    let outcome =
        run(&format!("{PUT} all=$(head -c 12000000 /dev/zero | tr '\\0' a); put 75000000 '' memory.current; sleep 0.3; exit 4"));
    assert_eq!(outcome.result, exited(4));
}

/// The kernel reclaims it first. A copy of a database fills the page cache in a moment.
#[test]
fn page_cache_is_free_memory() {
    let outcome =
        run(&format!("{PUT} {GROW} put $((n - 50000000)) 'inactive_file ' memory.stat; put $n '' memory.current; done; exit 4"));
    assert_eq!(outcome.result, exited(4));
}

#[test]
fn what_the_kernel_remembers_of_files_is_free_memory() {
    let more = "piece=$(head -c 500000 /dev/zero | tr '\\0' a); n=50000000; while [ $n -lt 200000000 ]; do n=$((n + 500000));";
    let slab = "put $((n - 50000000)) 'slab_reclaimable ' memory.stat; put $n '' memory.current";
    assert_eq!(run(&format!("{PUT} {more} eval piece$n=\\$piece; {slab}; done; exit 4")).result, exited(4));
}
