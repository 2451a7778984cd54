//! A command may start a daemon and leave it, as after `kubectl exec`: the clients of RabbitMQ start `epmd` in this way.

#![expect(clippy::unwrap_used, reason = "a helper that fails fails its test")]

use std::collections::BTreeMap;
use std::fs;

use guardian_hook::protocol::{Collect, Probe, frame};

use crate::pod::{PATIENCE_MS, Pod, exited, script, until};

/// Starts a process in the background and waits until it runs. It writes its ID to a file.
fn leave(how: &str, name: &str) -> String {
    format!("{how} sh -c 'echo $$ > {name}; exec sleep 300' < /dev/null > /dev/null 2>&1 & until [ -s {name} ]; do :; done")
}

fn lives(pod: &Pod, name: &str) -> bool {
    pod.processes().contains(&pod.read(name).trim().parse().unwrap())
}

#[test]
fn a_daemon_lives_on_whether_its_hook_succeeds_or_fails() {
    for code in [0, 3] {
        let pod = Pod::new();
        assert_eq!(pod.sh("r", &format!("{}; exit {code}", leave("setsid", "daemon"))).result, exited(code));
        assert!(lives(&pod, "daemon"));
    }
}

/// An attempt that goes on in the background would meet the next one.
#[test]
fn what_runs_in_the_background_lives_on_only_if_the_hook_succeeds() {
    for code in [0, 3] {
        let pod = Pod::new();
        assert_eq!(pod.sh("r", &format!("{}; exit {code}", leave("nohup", "job"))).result, exited(code));
        assert_eq!(lives(&pod, "job"), code == 0);
    }
}

#[test]
fn nothing_lives_on_after_a_timeout() {
    let pod = Pod::new();
    let mut asked = script("r", &format!("{}; exec sleep 300", leave("setsid", "daemon")));
    asked.timeout_ms = 2_000;
    pod.run(&asked);
    assert!(!lives(&pod, "daemon"));
}

/// Programs such as `redis-server --daemonize yes` return before their daemon has a session of its own.
#[test]
fn a_daemon_may_still_be_on_its_way_when_its_hook_ends() {
    let pod = Pod::new();
    pod.sh("r", "(sleep 0.05; exec setsid sh -c 'echo $$ > daemon; exec sleep 300' < /dev/null > /dev/null 2>&1) & exit 3");
    until("it runs", || pod.path("daemon").exists());
    assert!(lives(&pod, "daemon"));
}

#[test]
fn a_daemon_does_not_keep_the_limits_of_the_command_that_started_it() {
    let pod = Pod::new();
    let program = script("r", &format!("cat /proc/self/oom_score_adj; ulimit -d; {}", leave("setsid", "daemon"))).program;
    let probe = Probe { name: "role".into(), program, env: BTreeMap::new(), timeout_ms: PATIENCE_MS, max_output: 4096 };
    let request = Collect::new(crate::pod::UID.into(), vec![probe]);
    // The probe ends with its client, which is there as long as standard input is open.
    let mut runner = pod.command("collect").stdin(std::process::Stdio::piped()).spawn().unwrap();
    std::io::Write::write_all(runner.stdin.as_mut().unwrap(), &frame(&request).unwrap()).unwrap();
    let mut answer = String::new();
    std::io::BufRead::read_line(&mut std::io::BufReader::new(runner.stdout.take().unwrap()), &mut answer).unwrap();
    // Where the kernel kills all of a container at once, the score stays.
    let is_one = fs::read_to_string("/sys/fs/cgroup/memory.oom.group").is_ok_and(|group| group.starts_with('1'));
    let score = if is_one { fs::read_to_string("/proc/self/oom_score_adj").unwrap() } else { "1000".into() };
    assert!(answer.contains(&format!(r#""text":"{}\n262144\n""#, score.trim())), "{answer}");
    runner.wait().unwrap();
    let of = |process: &str, file: &str| fs::read_to_string(format!("/proc/{process}/{file}")).unwrap();
    let daemon = pod.read("daemon");
    assert_eq!(of(daemon.trim(), "oom_score_adj"), of("self", "oom_score_adj"));
    let data =
        |process: &str| of(process, "limits").lines().find(|line| line.starts_with("Max data size")).map(ToOwned::to_owned);
    assert_eq!(data(daemon.trim()), data("self"));
}

#[test]
fn a_daemon_outlives_the_timeout_of_a_later_probe() {
    let pod = Pod::new();
    let probe = |name: &str, text: &str, timeout_ms| {
        let program = script("r", text).program;
        Probe { name: name.into(), program, env: BTreeMap::new(), timeout_ms, max_output: 4096 }
    };
    let probes = vec![probe("role", &leave("setsid", "daemon"), PATIENCE_MS), probe("stuck", "exec sleep 300", 200)];
    let mut runner = pod.command("collect").stdin(std::process::Stdio::piped()).spawn().unwrap();
    let mut caller = runner.stdin.take().unwrap();
    std::io::Write::write_all(&mut caller, &frame(&Collect::new(crate::pod::UID.into(), probes)).unwrap()).unwrap();
    runner.wait().unwrap();
    assert!(lives(&pod, "daemon"));
}
