//! The shells that the images of the databases have, and their tools.

use std::env;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use crate::process;

/// The programs that a script may use without a stub. None of them opens a network connection.
pub(crate) const TOOLS: &[&str] = &[
    "awk", "basename", "cat", "chmod", "cmp", "cp", "cut", "dd", "dirname", "du", "env", "expr", "find", "grep", "head", "ln",
    "ls", "mkdir", "mktemp", "mv", "od", "readlink", "rm", "rmdir", "sed", "seq", "sort", "stat", "tail", "tee", "touch", "tr",
    "uniq", "wc", "xargs",
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Shell {
    /// Debian's `/bin/sh`, with the GNU tools.
    Dash,
    /// Alpine's `/bin/sh`, with the applets of BusyBox.
    BusyBox,
    Bash,
}

impl Shell {
    /// Chooses the shells by the first line of a script.
    pub(crate) fn all_for(script: &str) -> &'static [Self] {
        match script.lines().next() {
            Some("#!/bin/sh") => &[Self::Dash, Self::BusyBox],
            Some("#!/bin/bash") => &[Self::Bash],
            other => panic!("a script has to begin with #!/bin/sh or #!/bin/bash, not with {other:?}"),
        }
    }

    pub(crate) fn command(self) -> Command {
        let (program, arguments): (_, &[&str]) = match self {
            Self::Dash => ("dash", &[]),
            Self::BusyBox => ("busybox", &["ash"]),
            Self::Bash => ("bash", &[]),
        };
        let mut command = Command::new(installed(program));
        command.args(arguments).env_clear();
        command
    }
}

/// Finds a program of this machine. A missing one fails the test.
pub(crate) fn installed(program: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    // The folders of the system come first, because the user `nobody` cannot run a program in a home folder.
    let folders = ["/usr/bin", "/bin"].into_iter().map(PathBuf::from).chain(env::split_paths(&path));
    folders.map(|folder| folder.join(program)).find(|file| file.is_file()).unwrap_or_else(|| {
        panic!("{program} is not installed: the script tests need the Debian packages dash, bash, busybox-static and nodejs")
    })
}

/// Says whether BusyBox has an applet of this name.
pub(crate) fn is_applet(name: &str) -> bool {
    static APPLETS: LazyLock<String> = LazyLock::new(|| {
        let child = process::spawn(Command::new(installed("busybox")).arg("--list").stdout(Stdio::piped()));
        String::from_utf8_lossy(&child.wait_with_output().expect("BusyBox lists its applets").stdout).into_owned()
    });
    APPLETS.lines().any(|applet| applet == name)
}

/// Checks a script with `-n` under each of its shells, and returns their complaints.
pub fn syntax_errors(script: &str) -> Vec<String> {
    let check = |shell: &Shell| {
        let child = process::spawn(shell.command().args(["-n", "-c", script]).stdin(Stdio::null()).stderr(Stdio::piped()));
        let done = child.wait_with_output().expect("the shell ends");
        (!done.status.success()).then(|| format!("{shell:?}: {}", String::from_utf8_lossy(&done.stderr)))
    };
    Shell::all_for(script).iter().filter_map(check).collect()
}
