//! What `guardian drill` says before it needs a cluster.

use std::fs::{self, Permissions};
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use crate::command::{Done, guardian};

/// The kubeconfig does not exist, so a drill that is not refused fails for that reason, and reaches no cluster.
fn drill(arguments: &[&str], input: &str) -> Done {
    guardian(&[&["drill", "--kubeconfig", "no-such-file"], arguments].concat(), input)
}

#[test]
fn everything_that_could_reach_outside_is_listed_with_its_place() {
    let others = "{apiVersion: v1, kind: Service, metadata: {name: public}, spec: {type: LoadBalancer}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: peers}, data: {primary: postgres-primary.production.svc}}";
    let done = drill(&["-f", "examples/postgres", "-f", "-"], others);
    assert_eq!((done.code, done.stdout.as_str()), (Some(1), ""));
    for line in [
        "so none was made",
        "standard input:1: Service public: it is a load balancer",
        "standard input:3: ConfigMap peers: data.primary names the namespace production",
    ] {
        assert!(done.stderr.contains(line), "{}", done.stderr);
    }
}

#[test]
fn the_namespace_for_which_manifests_were_written_can_be_named() {
    let peers = "{apiVersion: v1, kind: ConfigMap, metadata: {name: peers}, data: {primary: postgres-primary.production.svc}}";
    let done = drill(&["-f", "examples/postgres", "-f", "-", "-n", "production"], peers);
    assert!(done.stderr.contains("no-such-file"), "{}", done.stderr);
}

#[test]
fn wrong_arguments_are_told_what_to_write() {
    for (arguments, code, advice) in [
        (&["-f", "examples/postgres/statefulset.yaml"][..], 1, "add one with -f; `guardian new` writes it"),
        (&["-f", "examples/postgres", "--incident", "crash,reboot"], 2, "the incidents are crash, hang"),
        (&["-f", "examples/postgres", "--fill", "12"], 2, "such as 500Mi"),
        (&["-f", "examples/postgres", "--seed", "1"], 2, "--random"),
    ] {
        let done = drill(arguments, "");
        assert!(done.code == Some(code) && done.stderr.contains(advice), "{arguments:?}: {}", done.stderr);
    }
}

#[test]
fn the_client_says_why_a_write_has_failed() {
    for (command, timeout, expected) in [
        ("exec sleep 600", "1", "failed write no answer within 1 s"),
        ("echo read-only; exit 1", "600", "failed write read-only"),
        ("true", "600", "ok 7"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let (client, write) = (folder.path().join("client"), folder.path().join("write"));
        fs::copy("src/ops/drill/client.sh", &client).unwrap();
        fs::write(&write, format!("#!/bin/sh\n{command}\n")).unwrap();
        fs::set_permissions(&write, Permissions::from_mode(0o755)).unwrap();
        let mut shell = Command::new("sh");
        shell.arg(client).env("GUARDIAN_SCRATCH", folder.path()).envs([("WRITE_FIRST", "7"), ("WRITE_TIMEOUT", timeout)]);
        let mut shell = shell.process_group(0).stdout(Stdio::piped()).spawn().unwrap();
        // A process that another test starts may keep the new file open for a moment.
        let first =
            BufReader::new(shell.stdout.take().unwrap()).lines().map_while(Result::ok).find(|line| !line.contains("busy"));
        Command::new("sh").args(["-c", &format!("kill -s KILL -- -{}", shell.id())]).status().unwrap();
        shell.wait().unwrap();
        assert_eq!(first.as_deref(), Some(expected));
    }
}
