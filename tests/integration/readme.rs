//! Checks what the README says about the demo. A cluster test runs its other commands.

use std::process::Command;

use super::command::run;

#[test]
fn without_a_terminal_the_demo_uses_a_cluster_only_if_its_context_is_named() {
    // This kubectl has a current context whose cluster answers.
    let script = "kubectl() { echo production; }; . e2e/demo/cluster.sh; users_cluster";
    let cases = [("", "", false), ("", "config", false), ("none", "config", false), ("production", "config", true)];
    for (context, kubeconfig, is_used) in cases {
        let record = tempfile::tempdir().expect("a directory");
        let mut bash = Command::new("bash");
        bash.args(["-c", script]).env("DEMO", record.path()).env("CONTEXT", context).env("KUBECONFIG", kubeconfig);
        let done = run(&mut bash, "y\n");
        assert_eq!(done.code, Some(i32::from(!is_used)), "CONTEXT={context} KUBECONFIG={kubeconfig}: {}", done.stderr);
    }
}
