//! A descendant of a hook never becomes a child of the application's process 1, which may mistake it for one of its own: the postmaster of
//! PostgreSQL restarts every backend if an unknown child is ended by a signal. Here, this test takes the role of process 1, as a subreaper
//! above the runner.

use std::process::{self, Command};
use std::{env, fs};

use rustix::process::{Pid, Signal, WaitOptions, kill_process, set_child_subreaper, wait};

use crate::pod::{Pod, exited, script};

/// The variable that tells this test that it has a process to itself.
const ALONE: &str = "GUARDIAN_TEST_IS_ALONE";

#[test]
fn no_descendant_of_a_hook_reaches_process_1() {
    // A subreaper would also adopt and reap the processes of other tests.
    if env::var_os(ALONE).is_none() {
        let mut alone = Command::new(env::current_exe().unwrap());
        alone.args(["--exact", "strays::no_descendant_of_a_hook_reaches_process_1"]).env(ALONE, "yes");
        let output = alone.output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && report.contains(" 1 passed"), "{report}");
        return;
    }
    set_child_subreaper(Some(rustix::process::getpid())).unwrap();
    let pod = Pod::new();

    // The orphan records its parent continuously, from before it loses it until its end.
    let text = "echo $PPID > runner
        sh -c 'setsid sh -c \"while :; do cut -d\\  -f4 /proc/\\$\\$/stat; done >> parents\" & exit 0'
        until grep -qx $PPID parents; do :; done
        exit 6";
    assert_eq!(pod.run(&script("r", text)).result, exited(6));
    let runner = pod.read("runner");
    let me = process::id().to_string();
    assert!(pod.read("parents").lines().any(|p| p == runner.trim()), "the orphan went to the runner");
    assert!(pod.read("parents").lines().all(|p| p != me));

    let mut asked = script("s", "(setsid sleep 300 &); setsid sleep 300 & exec sleep 300");
    asked.timeout_ms = 200;
    pod.run(&asked);
    assert_eq!(pod.processes(), Vec::<u32>::new());
    assert_eq!(children_of(&me), Vec::<String>::new());

    // A daemon stays, below a process that ends well whatever ends the daemon.
    let text = "setsid sh -c 'echo $$ > daemon; exec sleep 300' < /dev/null > /dev/null 2>&1 &
        until [ -s daemon ]; do :; done";
    assert_eq!(pod.run(&script("t", text)).result, exited(0));
    let daemon: i32 = pod.read("daemon").trim().parse().unwrap();
    let parent = field(&fs::read_to_string(format!("/proc/{daemon}/stat")).unwrap(), 1).unwrap();
    assert_ne!(parent, me);
    kill_process(Pid::from_raw(daemon).unwrap(), Signal::KILL).unwrap();
    let (child, status) = wait(WaitOptions::empty()).unwrap().unwrap();
    assert_eq!((child.as_raw_pid().to_string(), status.exit_status()), (parent, Some(0)));
}

/// Includes zombies.
fn children_of(parent: &str) -> Vec<String> {
    let stats = fs::read_dir("/proc").into_iter().flatten().flatten();
    let stats = stats.filter_map(|e| fs::read_to_string(e.path().join("stat")).ok());
    stats.filter(|stat| field(stat, 1).as_deref() == Some(parent)).collect()
}

/// A field of `/proc/PID/stat`, counted from the one behind the name.
fn field(stat: &str, at: usize) -> Option<String> {
    stat.rsplit(')').next()?.split_whitespace().nth(at).map(ToOwned::to_owned)
}
