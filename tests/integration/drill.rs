//! What `guardian drill` says before it needs a cluster.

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
        "nothing was created",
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
