//! What ends a drill, and what does not. No pod ever starts here, so the drill keeps waiting for its copy.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use guardian_testing::Fault;
use guardian_testing::sim::Resource;
use serde_json::json;

use super::{POLICY, World, set};

/// A process inherits an ignored SIGHUP, as under `nohup`.
fn ignores_hang_up() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux");
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect("a mask");
    u64::from_str_radix(ignored.trim(), 16).expect("a number") & 1 == 1
}

#[test]
fn a_drill_outlasts_errors_of_the_api_server_and_deletes_its_namespace_when_the_terminal_is_lost() {
    let world = World::new();
    let metadata = json!({"name": "policy", "labels": {"stateful-guardian.io/policy": "true"}});
    let policy = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.yaml": POLICY}});
    let file = world.folder.path().join("manifests.yaml");
    std::fs::write(&file, format!("{}\n---\n{policy}", set("db"))).unwrap();
    let exists = || world.api.world(|world| world.get(&Resource::new("v1", "namespaces").named("", "drill")).ok().cloned());
    for status in [500, 429, 503] {
        world.api.fail_next("GET statefulsets", Fault::Status(status));
    }

    let mut command = world.command(&["drill", "--without-guardian", "--new-namespace", "drill", "-f"]);
    let mut drill = command.arg(file).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(drill.stderr.take().unwrap()).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("trying again")), "the drill has ended at the first error");
    assert!(exists().is_some());

    let (signal, code) = if ignores_hang_up() { ("TERM", 143) } else { ("HUP", 129) };
    Command::new("sh").args(["-c", &format!("kill -s {signal} {}", drill.id())]).status().unwrap();
    let rest: Vec<String> = lines.collect();
    assert_eq!(drill.wait().unwrap().code(), Some(code), "{rest:#?}");
    assert!(exists().is_none_or(|namespace| namespace["metadata"]["deletionTimestamp"].is_string()), "{rest:#?}");
}
