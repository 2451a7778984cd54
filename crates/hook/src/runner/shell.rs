//! The shell and its tools for images that have none. The init container `guardian-init-shell` has copied them into the pod.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::fs::{Access, access};

use super::environment::Environment;
use super::files::read_start;
use super::folder::{RunnerFolder, SHELL};

/// The `PATH` that container runtimes set, for an environment without one.
pub(super) const DEFAULT_PATH: &[u8] = b"/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The directory with the copied programs.
pub(super) struct Shell(String);

impl Shell {
    /// `None` if the policy has not asked for a shell.
    pub(super) fn of(env: &Environment) -> Option<Self> {
        let directory = RunnerFolder::of(env).file(SHELL);
        exists(&format!("{directory}/sh")).then_some(Self(directory))
    }

    /// The environment with the directory at the end of `PATH`, so that the image's own programs win.
    pub(super) fn added_to(&self, env: &Environment) -> Environment {
        let mut env = env.clone();
        let path = env.entry(b"PATH".into()).or_insert_with(|| DEFAULT_PATH.into());
        path.push(b':');
        path.extend(self.0.bytes());
        env
    }

    /// The words that have to come before a script whose interpreter the image lacks. There are none for any other program.
    pub(super) fn interpreter_for(&self, program: &[u8]) -> Vec<String> {
        let line = if program.contains(&b'/') { interpreter_line(program) } else { None }.unwrap_or_default();
        let (path, argument) = line.split_once(' ').unwrap_or((&line, ""));
        let copied = format!("{}/{}", self.0, path.rsplit('/').next().unwrap_or_default());
        if path.is_empty() || exists(path) || !exists(&copied) {
            return Vec::new();
        }
        [copied, argument.trim().into()].into_iter().filter(|word: &String| !word.is_empty()).collect()
    }
}

/// What follows `#!` in the first line of a script.
pub(super) fn interpreter_line(path: &[u8]) -> Option<String> {
    let start = read_start(&*String::from_utf8_lossy(path), 256).ok()?;
    let line = start.split(|b| *b == b'\n').next()?.strip_prefix(b"#!")?;
    Some(String::from_utf8_lossy(line).trim().into())
}

fn exists(path: &str) -> bool {
    access(path, Access::EXISTS).is_ok()
}
