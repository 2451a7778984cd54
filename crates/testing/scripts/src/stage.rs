//! The temporary folder of one run. `pod/` is the file system that the script sees, and the rest belongs to the harness.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::{lchown, symlink};
use std::path::{Path, PathBuf};

use guardian_generator::programs::required_by;
use tempfile::TempDir;

use crate::network::Network;
use crate::paths::redirect;
use crate::process;
use crate::script::Script;
use crate::shell::{Shell, TOOLS, installed, is_applet};
use std::process::ExitStatus;

/// The stubs that every script gets, unless its test replaces them.
const DEFAULT_STUBS: &[(&str, &str)] = &[
    ("sleep", r#"advance_clock "$1""#),
    ("date", r#"[ "$*" = +%s ] || unexpected; now"#),
    ("timeout", r#"shift; PATH=$STAGE/path; exec "$@""#),
    ("connect", r#"route "$1""#),
    // Scripts use `setsid` to signal process 1 after they have ended, so its command must never run.
    ("setsid", ""),
    // BusyBox has these as applets, which would ask the real machine or the network.
    ("df", "unexpected"),
    ("hostname", "unexpected"),
    ("nc", "unexpected"),
    ("nslookup", "unexpected"),
    ("ping", "unexpected"),
    ("wget", "unexpected"),
];

pub(crate) struct Stage {
    folder: TempDir,
    root: String,
}

impl Stage {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let root = folder.path().join("pod").display().to_string();
        let is_plain = root.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
        assert!(is_plain, "scripts use paths without quotes, so TMPDIR must not have special characters: {root}");
        Self { folder, root }
    }

    pub(crate) fn run(self, script: &Script, shell: Shell, programs: Programs<'_>) -> Run {
        let mut stubs: BTreeMap<&str, &str> = DEFAULT_STUBS.iter().copied().collect();
        stubs.extend(script.stubs.iter().map(|(name, body)| (name.as_str(), body.as_str())));
        self.create_files(script);
        self.install_programs(script, shell, &stubs);
        self.install_unused_programs(script);
        self.change_programs(programs);
        self.write("script", &redirect(&with_stubs_before_applets(&script.text, shell, &stubs), &self.root));
        self.write("start", &start_file(shell, &stubs));

        let mut command = shell.command();
        command.arg(self.own("start")).current_dir(&self.root);
        command.envs(script.environment().iter().map(|(name, value)| (name, redirect(value, &self.root))));
        command.env("PATH", self.own("path")).env("TMPDIR", self.in_pod("/tmp")).env("STAGE", self.folder.path());
        command.env("STAGE_LEAST_SLEEP", script.least_sleep.to_string()).env("STAGE_REAL_SLEEP", installed("sleep"));

        let network = Network::start(&script.servers);
        self.write("routes", &network.routes());
        if let Some(user) = process::unprivileged_user() {
            give_to(user, self.folder.path());
        }
        let status = process::run_to_the_end(&mut command);
        Run { shell, status, requests: network.stop(), stage: self }
    }

    fn create_files(&self, script: &Script) {
        for folder in &script.folders {
            fs::create_dir_all(self.in_pod(folder)).expect("a folder of the pod");
        }
        for (path, text) in &script.files {
            let file = self.in_pod(path);
            fs::create_dir_all(file.parent().expect("a file is in a folder")).expect("a folder of the pod");
            fs::write(file, redirect(text, &self.root) + "\n").expect("a file of the pod");
        }
    }

    fn install_programs(&self, script: &Script, shell: Shell, stubs: &BTreeMap<&str, &str>) {
        let bin = self.own("bin");
        fs::create_dir(&bin).expect("a folder for programs");
        for tool in TOOLS.iter().filter(|tool| !stubs.contains_key(*tool)) {
            let from_busybox = shell == Shell::BusyBox || script.applets.contains(*tool);
            symlink(installed(if from_busybox { "busybox" } else { tool }), bin.join(tool)).expect("a link to a tool");
        }
        for tool in script.tools.iter().map(String::as_str).chain((shell == Shell::Bash).then_some("bash")) {
            symlink(installed(tool), bin.join(tool)).expect("a link to a tool");
        }
        self.write("functions", include_str!("../stubs/functions.sh"));
        let first_lines = format!("#!{}\n. \"$STAGE/functions\"", installed("dash").display());
        for (name, body) in stubs {
            process::write_program(&bin.join(name), &format!("{first_lines}\n{}\n", redirect(body, &self.root)));
        }
    }

    /// A script tests for all its programs at its start, also for those that this test must not call.
    fn install_unused_programs(&self, script: &Script) {
        let bin = self.own("bin");
        for names in required_by(&script.text).filter(|names| !names.split('/').any(|name| bin.join(name).exists())) {
            let name = names.rsplit('/').next().unwrap_or(names);
            process::write_program(&bin.join(name), "#!/bin/sh\n. \"$STAGE/functions\"\nunexpected\n");
        }
    }

    /// Gives the script its own folder of programs. The stubs keep the whole one.
    fn change_programs(&self, programs: Programs<'_>) {
        let whole = self.own("bin");
        let changed = self.own("path");
        if programs == Programs::Whole {
            return symlink(whole, changed).expect("a link to the programs");
        }
        fs::create_dir(&changed).expect("a folder for programs");
        for entry in fs::read_dir(whole).expect("the programs").flatten() {
            let name = entry.file_name().display().to_string();
            let replace_by = |body: &str| process::write_program(&changed.join(&name), &format!("#!/bin/sh\n{body}\n"));
            match programs {
                Programs::Without(missing) if missing == name => {}
                Programs::Failing(failing) if failing == name => replace_by("exit 1"),
                Programs::Traced => replace_by(&format!("echo {name} >> \"$STAGE/started\"\nexec \"$STAGE/bin/{name}\" \"$@\"")),
                _ => symlink(entry.path(), changed.join(&name)).expect("a link to a program"),
            }
        }
    }

    /// The paths of the files in a folder of the pod and in its subfolders.
    pub(crate) fn files_below(&self, folder: &str) -> BTreeSet<String> {
        let mut files = BTreeSet::new();
        for entry in fs::read_dir(self.in_pod(folder)).into_iter().flatten().flatten() {
            let path = format!("{}/{}", folder.trim_end_matches('/'), entry.file_name().display());
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                files.extend(self.files_below(&path));
            } else {
                files.insert(path);
            }
        }
        files
    }

    /// Whether any folder of the pod has a file with the name of this one. A script that fails may leave data set aside.
    pub(crate) fn has_anywhere(&self, path: &str) -> bool {
        self.files_below("/").iter().any(|file| Path::new(file).file_name() == Path::new(path).file_name())
    }

    fn own(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.own(name), text).expect("a file of the harness");
    }

    /// Reads a file that the harness or the stubs have written, such as `calls`. A missing one is empty.
    pub(crate) fn record(&self, name: &str) -> String {
        self.read(&self.own(name)).unwrap_or_default()
    }

    /// Reads a file, with the paths in it as the pod would have them.
    pub(crate) fn read(&self, file: &Path) -> Option<String> {
        fs::read(file).ok().map(|bytes| String::from_utf8_lossy(&bytes).replace(&self.root, "").trim_end().to_owned())
    }

    pub(crate) fn in_pod(&self, path: &str) -> PathBuf {
        assert!(path.starts_with('/') && !path.contains("/.."), "{path} is no plain absolute path");
        PathBuf::from(format!("{}{path}", self.root))
    }
}

/// `use_programs` replaces the functions of [`start_file`], and a static BusyBox would then run its applet in the place of a stub.
fn with_stubs_before_applets(script: &str, shell: Shell, stubs: &BTreeMap<&str, &str>) -> String {
    if shell != Shell::BusyBox {
        return script.to_owned();
    }
    let names = Vec::from_iter(stubs.keys().copied()).join(" | ");
    script.replace("case $_program in ", &format!("case $_program in {names} | "))
}

/// Returns the file with which the shell starts. It prepares the shell, and then reads the script.
fn start_file(shell: Shell, stubs: &BTreeMap<&str, &str>) -> String {
    // Descriptors 8 and 9 keep the pipes of `process::run_to_the_end`.
    let mut text = String::from("exec 8<&0 9>&1 < /dev/null >> \"$STAGE/stdout\" 2>> \"$STAGE/stderr\"\n");
    match shell {
        Shell::Dash => {}
        // A static BusyBox prefers its applets to PATH, but not to functions.
        Shell::BusyBox => {
            for name in stubs.keys().filter(|name| is_applet(name)) {
                text.push_str(&format!("{name}() {{ \"$STAGE/bin/{name}\" \"$@\"; }}\n"));
            }
        }
        // After `unset`, SECONDS is an ordinary variable that no longer follows the real time.
        Shell::Bash => text.push_str(concat!(
            "unset SECONDS; SECONDS=0\n",
            "sleep() { command sleep \"$@\"; SECONDS=$(($(< \"$STAGE/milliseconds\") / 1000)); }\n"
        )),
    }
    text + ". \"$STAGE/script\"\n"
}

fn give_to(user: u32, path: &Path) {
    lchown(path, Some(user), Some(user)).expect("the temporary folder is given to the user nobody");
    if !path.is_symlink() {
        fs::read_dir(path).into_iter().flatten().flatten().for_each(|entry| give_to(user, &entry.path()));
    }
}

/// How the programs of a run differ from those that its test describes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Programs<'a> {
    Whole,
    /// Each program adds its name to the record `started`.
    Traced,
    Without(&'a str),
    /// This program prints nothing, and exits with 1.
    Failing(&'a str),
}

/// What a script has done under one shell.
pub(crate) struct Run {
    pub(crate) shell: Shell,
    pub(crate) status: ExitStatus,
    pub(crate) requests: Vec<Vec<u8>>,
    pub(crate) stage: Stage,
}
