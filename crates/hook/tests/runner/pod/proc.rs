//! A made-up `/proc`.

use std::fs;
use std::io::Write;
use std::process::{Child, Command, Output, Stdio};

use guardian_hook::protocol::{Request, frame};

use super::{Pod, outcome};

/// A made-up `/proc` of a container: its processes and their start times, in hundredths of a second since the start of the kernel.
pub(crate) struct Proc(pub(crate) tempfile::TempDir);

impl Proc {
    /// A container whose first process is process 1.
    pub(crate) fn container(began: i64) -> Self {
        let proc = Self(tempfile::tempdir().unwrap());
        proc.boot("8a7b");
        proc.write("self/cgroup", "0::/\n");
        proc.process(1, "0::/", began);
        proc
    }

    /// A container in a pod with a shared process namespace.
    pub(crate) fn shared(began: i64) -> Self {
        let proc = Self::container(0);
        proc.process(1, "0::/../pause", 0);
        proc.process(7, "0::/../exporter", 1);
        proc.process(9, "0::/", began + 3);
        proc.process(20, "0::/", began);
        proc
    }

    /// Simulates a reboot of the node.
    pub(crate) fn boot(&self, id: &str) {
        self.write("sys/kernel/random/boot_id", id);
    }

    pub(crate) fn process(&self, pid: u32, cgroup: &str, began: i64) {
        self.write(&format!("{pid}/stat"), &format!("{pid} (a) b (c) S {}{began} 0 0\n", "0 ".repeat(18)));
        self.write(&format!("{pid}/cgroup"), &format!("{cgroup}\n"));
    }

    /// So many processes of the machine want to run.
    pub(crate) fn wants_to_run(&self, processes: u32) {
        self.write("loadavg", &format!("0.20 0.18 0.12 {processes}/99999 11206\n"));
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn command(&self, pod: &Pod, name: &str) -> Command {
        let mut command = pod.command(name);
        command.env("GUARDIAN_PROC", self.0.path());
        command
    }

    /// Runs a hook in this life of the container.
    pub(crate) fn run(&self, pod: &Pod, request: &Request) {
        let mut child = self.command(pod, "run").stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(&frame(request).unwrap()).unwrap();
        outcome(&child.wait_with_output().unwrap());
    }

    /// The answer of the probe after its time has passed, when it no longer waits.
    pub(crate) fn late(&self, pod: &Pod) -> String {
        said(&self.command(pod, "joined").args(["--within", "1ms"]).output().unwrap())
    }

    /// Starts the probe with more time than any test takes.
    pub(crate) fn probe(&self, pod: &Pod) -> Child {
        self.command(pod, "joined").args(["--within", "24h"]).spawn().unwrap()
    }
}

pub(crate) fn said(out: &Output) -> String {
    assert!(out.status.success(), "{out:?}");
    String::from_utf8(out.stdout.clone()).unwrap()
}
