//! A container is not ready until its hook has run in it, in its current life, but it never waits forever.

use std::fs;

use guardian_hook::protocol::Request;
use rustix::time::{ClockId, clock_gettime};

use crate::pod::proc::{Proc, said};
use crate::pod::{Pod, script, until, watches};

fn now() -> i64 {
    clock_gettime(ClockId::Boottime).tv_sec * 100
}

fn hook(name: &str, run_id: &str, code: i32) -> Request {
    Request { hook: name.into(), ..script(run_id, &format!("exit {code}")) }
}

const IN_VAIN: &str = "joined: no join or rejoin ended well in time; ready all the same\n";

#[test]
fn the_probe_waits_for_the_hook_and_no_longer() {
    for (pod, proc) in [(Pod::new(), Proc::container(now())), (Pod::new(), Proc::shared(now()))] {
        let probe = proc.probe(&pod);
        until("the probe waits", || watches(probe.id()));
        proc.run(&pod, &hook("preStop", "another", 0));
        proc.run(&pod, &hook("rejoin", "failed", 1));
        proc.run(&pod, &hook("rejoin", "again", 0));
        assert_eq!(said(&probe.wait_with_output().unwrap()), "joined: again ended well in this life of the container\n");
        assert_eq!(
            said(&proc.probe(&pod).wait_with_output().unwrap()),
            "joined: again ended well in this life of the container\n"
        );
    }
}

#[test]
fn a_hook_of_an_earlier_life_of_the_container_does_not_count() {
    for (first, second) in [(Proc::container(1), Proc::container(2)), (Proc::shared(1), Proc::shared(2))] {
        let pod = Pod::new();
        first.run(&pod, &hook("join", "r", 0));
        assert_eq!(first.late(&pod), "joined: r ended well in this life of the container\n");
        assert_eq!(second.late(&pod), IN_VAIN);
        first.boot("9c0d");
        assert_eq!(first.late(&pod), IN_VAIN, "after a start of the node its clock begins anew");
    }
}

#[test]
fn only_a_hook_that_ended_well_counts() {
    let (pod, proc) = (Pod::new(), Proc::container(1));
    proc.run(&pod, &hook("rejoin", "failed", 3));
    proc.run(&pod, &hook("nightly", "task", 0));
    assert_eq!(proc.late(&pod), IN_VAIN);
    // As runners of other versions, or people, leave them.
    fs::write(pod.path("run/x.json"), "{}").unwrap();
    fs::write(pod.path("run/y.json"), r#"{"version":1,"runId":"y","result":{"kind":"exited","code":0},"durationMs":1}"#).unwrap();
    fs::write(pod.path("run/y.claim"), r#"{"hook":"rejoin","pid":1,"claimedMs":1,"timeoutMs":1}"#).unwrap();
    assert_eq!(proc.late(&pod), IN_VAIN);
}

#[test]
fn without_a_word_from_proc_or_an_installation_it_is_late_and_not_lost() {
    let nothing = Proc(tempfile::tempdir().unwrap());
    let pod = Pod::new();
    nothing.run(&pod, &hook("rejoin", "r", 0));
    assert_eq!(nothing.late(&pod), IN_VAIN);
    assert_eq!(Proc::container(1).late(&Pod::empty()), IN_VAIN);
}

#[test]
fn the_real_proc_tells_one_life_of_this_test() {
    let pod = Pod::new();
    let request = hook("rejoin", "r", 0);
    pod.run(&request);
    let out = pod.command("joined").args(["--within", "1ms"]).output().unwrap();
    assert_eq!(said(&out), "joined: r ended well in this life of the container\n");
}

#[test]
fn a_startup_probe_of_the_users_own_decides_after_the_wait() {
    let pod = Pod::new();
    for (within, up, code, says) in [("1ms", "echo up", 0, "up\n"), ("1ms", "exit 3", 3, ""), ("1h", "exit 0", 0, "")] {
        if within == "1h" {
            pod.run(&hook("rejoin", "r", 0));
        }
        let out = pod.command("joined").args(["--within", within, "--", "/bin/sh", "-c", up]).output().unwrap();
        assert_eq!((out.status.code(), String::from_utf8_lossy(&out.stdout).as_ref()), (Some(code), says), "{out:?}");
    }
    let out = pod.command("joined").args(["--within", "1ms", "--", "/nowhere/up"]).output().unwrap();
    assert_eq!(out.status.code(), Some(127), "{out:?}");
}

#[test]
fn a_time_that_is_none_is_refused() {
    for args in [&["--within", "60"][..], &["--within"], &["60s"], &[], &["--within", "60s", "x"], &["--within", "60s", "--"]] {
        let out = Pod::new().command("joined").args(args).output().unwrap();
        assert_eq!(out.status.code(), Some(2), "{args:?}: {out:?}");
        assert!(String::from_utf8_lossy(&out.stderr).contains("--within"), "{out:?}");
    }
}
