//! `install`: installs the runner, the pod's identity and its own hooks in the emptyDir. Running it again has the same result.

use alloc::format;
use alloc::string::{String, ToString};

use rustix::fd::AsFd;
use rustix::fs::{Mode, OFlags, chmod, mkdir, open};
use rustix::io::{Errno, read};

use super::environment::Environment;
use super::exit::FAULT;
use super::files::{Draft, Durability, EXECUTABLE, FileError, READABLE, put};
use super::folder::{HOOKS, POD, Pod, RUNNER, RUNS, RunnerFolder, SCRIPTS, SHELL};
use super::stdio::complain;
use crate::protocol::{Installed, Program, SPEC_VARIABLE, SpecError};

/// Why the installation failed.
#[derive(Debug, thiserror::Error)]
enum InstallError {
    #[error("{0} is not set: guardian-init gets it from the template that the webhook writes")]
    Unset(&'static str),
    #[error("the pod {0} has no ordinal at its end: is it a pod of a StatefulSet?")]
    NoOrdinal(String),
    #[error("{0:?} cannot name a script")]
    ScriptName(String),
    #[error(transparent)]
    Spec(#[from] SpecError),
    #[error("the pod's hooks cannot be written as JSON")]
    Json(#[from] serde_json::Error),
    #[error(transparent)]
    File(#[from] FileError),
}

/// With `is_shared`, every user of the pod may write into the directory.
pub(super) fn install(folder: &RunnerFolder, env: &Environment, is_shared: bool) -> u8 {
    match try_install(folder, env, is_shared) {
        Ok(()) => 0,
        Err(e) => {
            complain(&e.to_string());
            FAULT
        }
    }
}

fn try_install(folder: &RunnerFolder, env: &Environment, is_shared: bool) -> Result<(), InstallError> {
    let spec = env.get(SPEC_VARIABLE.as_bytes()).ok_or(InstallError::Unset(SPEC_VARIABLE))?;
    let installed = Installed::decode(spec)?;
    let pod = identity(env, &installed)?;

    // So that any user in any container can write there; the sticky bit prevents them from deleting the files of others. This fails if the
    // kubelet has created the directory as root.
    if is_shared {
        let _ = chmod(folder.directory(), Mode::from_raw_mode(0o1777));
    }
    make_directory(&folder.file(RUNS), Mode::from_raw_mode(0o1777))?;
    make_directory(&folder.file(SCRIPTS), EXECUTABLE)?;
    // Commands find programs there, so no container of the pod may create it later.
    make_directory(&folder.file(SHELL), EXECUTABLE)?;
    for hook in installed.hooks.values() {
        if let Program::Script { name, text } = &hook.program {
            if !valid_script_name(name) {
                return Err(InstallError::ScriptName(name.clone()));
            }
            put(&folder.script(name), text.as_bytes(), EXECUTABLE, Durability::Cached)?;
        }
    }
    put(&folder.file(HOOKS), &serde_json::to_vec(&installed)?, READABLE, Durability::Cached)?;
    put(&folder.file(POD), &serde_json::to_vec(&pod)?, READABLE, Durability::Cached)?;
    copy_self(&folder.file(RUNNER))?;
    Ok(())
}

fn identity(env: &Environment, installed: &Installed) -> Result<Pod, InstallError> {
    let variable = |name: &'static str| match env.get(name.as_bytes()) {
        Some(value) if !value.is_empty() => Ok(String::from_utf8_lossy(value).into_owned()),
        _ => Err(InstallError::Unset(name)),
    };
    let name = variable("GUARDIAN_POD")?;
    let ordinal = name.rsplit_once('-').and_then(|(_, n)| n.parse().ok());
    Ok(Pod {
        uid: variable("GUARDIAN_POD_UID")?,
        namespace: variable("GUARDIAN_NAMESPACE")?,
        set: installed.set.clone(),
        ordinal: ordinal.ok_or_else(|| InstallError::NoOrdinal(name.clone()))?,
        service: installed.service.clone(),
        name,
    })
}

/// The rule of Kubernetes for keys of a ConfigMap. It also ensures that the name is a single path component.
fn valid_script_name(name: &str) -> bool {
    let word = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    (1..=253).contains(&name.len()) && name.bytes().all(word) && name != "." && !name.starts_with("..")
}

fn make_directory(path: &str, mode: Mode) -> Result<(), FileError> {
    match mkdir(path, mode) {
        Ok(()) => chmod(path, mode).map_err(FileError::at(path)), // The umask may have removed bits.
        Err(Errno::EXIST) => Ok(()),
        Err(e) => Err(FileError::at(path)(e)),
    }
}

fn copy_self(path: &str) -> Result<(), FileError> {
    let own = "/proc/self/exe";
    let source = open(own, OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty()).map_err(FileError::at(own))?;
    let draft = Draft::new(path, EXECUTABLE)?;
    let mut piece = alloc::vec![0; 64 * 1024];
    loop {
        match read(source.as_fd(), piece.as_mut_slice()) {
            Ok(0) => break,
            Ok(n) => draft.write(piece.get(..n).unwrap_or_default())?,
            Err(Errno::INTR) => {}
            Err(e) => return Err(FileError { what: format!("{own} to {path}"), errno: e }),
        }
    }
    draft.rename_to(path, Durability::Cached)
}
