//! A pod on this machine: a directory instead of `/guardian`, and the runner as a separate process.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a helper that fails fails its test")]

pub(crate) mod proc;

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use guardian_hook::protocol::{InPodHook, Installed, OnFailure, Outcome, PROTOCOL, Program, Request, RunResult, frame};

/// The UID of all pods in these tests.
pub(crate) const UID: &str = "0f1e2d3c";

/// The timeout of what is not meant to time out. It only ends a test that hangs, so it is far more than a busy machine needs.
pub(crate) const PATIENCE_MS: u64 = 120_000;
/// [`PATIENCE_MS`] as a duration.
pub(crate) const PATIENCE: Duration = Duration::from_millis(PATIENCE_MS);

/// The directory of a pod.
pub(crate) struct Pod {
    dir: tempfile::TempDir,
}

impl Pod {
    /// A pod with the identity of `redis-sts-1` and no hooks.
    pub(crate) fn new() -> Self {
        Self::with(&installed(BTreeMap::new()))
    }

    /// A pod in which `install` has run.
    pub(crate) fn with(installed: &Installed) -> Self {
        let pod = Self { dir: tempfile::tempdir().unwrap() };
        let out = pod.install(installed).output().unwrap();
        assert!(out.status.success(), "{out:?}");
        pod
    }

    /// A pod in which nothing is installed.
    pub(crate) fn empty() -> Self {
        Self { dir: tempfile::tempdir().unwrap() }
    }

    pub(crate) fn install(&self, installed: &Installed) -> Command {
        let mut command = self.command("install");
        command
            .env("GUARDIAN_SPEC", installed.encode().unwrap())
            .env("GUARDIAN_POD_UID", UID)
            .env("GUARDIAN_POD", "redis-sts-1")
            .env("GUARDIAN_NAMESPACE", "shop");
        command
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|e| panic!("{name}: {e}"))
    }

    /// The runner with this command.
    pub(crate) fn command(&self, name: &str) -> Command {
        let mut command = Command::new(binary());
        // Not a pipe, so that no preStop writes to the output of this machine's process 1.
        command
            .arg(name)
            .env("GUARDIAN_DIR", self.dir.path())
            .env("GUARDIAN_LOG", "/dev/null")
            .env("GUARDIAN_TERMINATION_LOG", "/dev/null");
        command.env_remove("GUARDIAN_HOOK_BINARY");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Starts a command and sends it these bytes on standard input.
    pub(crate) fn start(&self, command: &str, bytes: &[u8]) -> Child {
        let mut child = self.command(command).stdin(Stdio::piped()).spawn().unwrap();
        // A runner that refuses early does not read everything.
        let _ = child.stdin.take().unwrap().write_all(bytes);
        child
    }

    pub(crate) fn start_run(&self, request: &Request) -> Child {
        self.start("run", &frame(request).unwrap())
    }

    pub(crate) fn run(&self, request: &Request) -> Outcome {
        outcome(&self.start_run(request).wait_with_output().unwrap())
    }

    /// Runs a shell script with this id.
    pub(crate) fn sh(&self, run_id: &str, text: &str) -> Outcome {
        self.run(&script(run_id, text))
    }

    /// The outcome of a request that may be invalid.
    pub(crate) fn ask(&self, bytes: &[u8]) -> Outcome {
        outcome(&self.start("run", bytes).wait_with_output().unwrap())
    }

    /// Creates a named pipe in the pod, to synchronise with a script.
    pub(crate) fn fifo(&self, name: &str) -> PathBuf {
        let path = self.path(name);
        assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
        path
    }

    /// The names in `run/`.
    pub(crate) fn runs(&self) -> Vec<String> {
        let mut names: Vec<_> =
            fs::read_dir(self.path("run")).unwrap().map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    /// The running processes of this pod, identified by the directory in their environment.
    pub(crate) fn processes(&self) -> Vec<u32> {
        let variable = [b"GUARDIAN_DIR=", self.dir.path().as_os_str().as_bytes()].concat();
        let is_ours =
            |pid: &u32| fs::read(format!("/proc/{pid}/environ")).is_ok_and(|env| env.split(|b| *b == 0).any(|v| v == variable));
        let entries = fs::read_dir("/proc").unwrap().flatten();
        entries.filter_map(|e| e.file_name().to_str()?.parse().ok()).filter(is_ours).collect()
    }
}

/// Failed tests leave no processes either.
impl Drop for Pod {
    fn drop(&mut self) {
        for pid in self.processes() {
            let pid = pid.try_into().ok().and_then(rustix::process::Pid::from_raw);
            let _ = pid.map(|pid| rustix::process::kill_process(pid, rustix::process::Signal::KILL));
        }
    }
}

/// The runner to test; `GUARDIAN_HOOK_BINARY` names the released form.
pub(crate) fn binary() -> PathBuf {
    std::env::var_os("GUARDIAN_HOOK_BINARY").map_or_else(|| env!("CARGO_BIN_EXE_guardian-hook").into(), PathBuf::from)
}

/// A request with a shell script. It runs in the directory of the pod.
pub(crate) fn script(run_id: &str, text: &str) -> Request {
    let program = Program::Script { name: "test.sh".into(), text: format!("#!/bin/sh\ncd \"$GUARDIAN_DIR\"\n{text}\n").into() };
    request(run_id, program)
}

pub(crate) fn command(run_id: &str, argv: &[&str]) -> Request {
    request(run_id, Program::Command(argv.iter().map(ToString::to_string).collect()))
}

pub(crate) fn request(run_id: &str, program: Program) -> Request {
    Request {
        version: PROTOCOL,
        pod_uid: UID.into(),
        run_id: run_id.into(),
        hook: "rejoin".into(),
        program,
        env: BTreeMap::new(),
        timeout_ms: PATIENCE_MS,
        stream: false,
        raw: false,
        ends_with_client: false,
        receipts: false,
        undo: None,
        undo_timeout_ms: None,
    }
}

pub(crate) fn installed(hooks: BTreeMap<String, InPodHook>) -> Installed {
    Installed {
        format: 1,
        service: "redis".into(),
        set: "redis-sts".into(),
        hooks,
        chained: None,
        own_first: false,
        reason_wait_ms: 0,
    }
}

/// An installation with one hook, a shell script.
pub(crate) fn with_hook(name: &str, text: &str) -> Installed {
    let program =
        Program::Script { name: format!("{name}.sh"), text: format!("#!/bin/sh\ncd \"$GUARDIAN_DIR\"\n{text}\n").into() };
    let hook =
        InPodHook { program, timeout_ms: PATIENCE_MS, env: BTreeMap::new(), on_failure: OnFailure::Continue, only_checks: false };
    installed(BTreeMap::from([(name.into(), hook)]))
}

/// Parses the only line that a runner prints.
pub(crate) fn outcome(out: &Output) -> Outcome {
    assert!(out.status.success(), "{out:?}");
    assert_eq!(out.stdout.iter().filter(|b| **b == b'\n').count(), 1, "{out:?}");
    serde_json::from_slice(&out.stdout).unwrap_or_else(|e| panic!("{e}: {out:?}"))
}

pub(crate) fn exited(code: i32) -> RunResult {
    RunResult::Exited { code }
}

/// Waits for a condition that has to be polled; fails after [`PATIENCE`].
pub(crate) fn until(what: &str, condition: impl Fn() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !condition() {
        assert!(Instant::now() < end, "waited in vain until {what}");
        std::thread::park_timeout(Duration::from_millis(2));
    }
}

/// Whether a process waits for changes in a directory.
pub(crate) fn watches(pid: u32) -> bool {
    let fds = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    fds.filter_map(|fd| fs::read_link(fd.path()).ok()).any(|target| target == Path::new("anon_inode:inotify"))
}
