//! Compiles the tests against a copy of the sources that contains all mutants.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use tokio::process::Command;

use crate::mutant::Mutant;
use crate::schema::{owner, with_switches};

/// What one build made.
pub(crate) struct Built {
    /// The programs with the tests.
    pub(crate) programs: Vec<Program>,
    /// The mutants that do not compile.
    pub(crate) unviable: BTreeSet<u32>,
    /// The mutants in the values of constants, which no switch can choose.
    pub(crate) constant: BTreeSet<u32>,
}

/// An executable with tests.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) path: PathBuf,
    /// The directory that its tests expect to run in.
    pub(crate) home: PathBuf,
}

/// Why there are no tests to run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BuildError {
    #[error("{}: {source}", path.display())]
    File { path: PathBuf, source: std::io::Error },
    #[error("{}: {source}", path.display())]
    Syntax { path: PathBuf, source: syn::Error },
    #[error("cannot run {0}: {1}")]
    Run(&'static str, std::io::Error),
    #[error("does not compile, and no mutant is to blame: {0}")]
    Compile(String),
}

/// Everything with tests.
const ALL: &str = "--tests";

/// Copies the workspace to `directory/tree`, puts the mutants in and compiles the tests of `packages`. A mutant that does not compile is
/// taken out, until everything compiles.
pub(crate) async fn build(directory: &Path, mutants: &BTreeMap<u32, Mutant>, packages: &[String]) -> Result<Built, BuildError> {
    let tree = directory.join("tree");
    copy(&tree).await?;
    let (mut unviable, mut constant) = (BTreeSet::new(), BTreeSet::new());
    // The library without its own tests compiles sooner, so it goes first.
    let mut targets = "--test=*";
    loop {
        put_in(&tree, mutants, &mut unviable, &mut constant)?;
        let messages = compile(directory, &tree, packages, targets).await?;
        let errors: Vec<_> = messages.iter().filter_map(|m| m.message.as_ref()).filter(|m| m.level == "error").collect();
        if errors.is_empty() && targets != ALL {
            targets = ALL;
            continue;
        }
        if errors.is_empty() {
            return Ok(Built { programs: messages.iter().filter_map(Message::program).collect(), unviable, constant });
        }
        let known = unviable.len();
        for span in errors.iter().flat_map(|error| &error.spans).filter(|span| span.is_primary) {
            let text = read(&tree.join(&span.file_name))?;
            unviable.extend(owner(&text, span.byte_start));
        }
        if unviable.len() == known {
            let first = errors.iter().find(|e| !e.spans.is_empty()).or(errors.first());
            return Err(BuildError::Compile(first.map(|e| e.rendered.clone()).unwrap_or_default()));
        }
    }
}

/// Copies what is not ignored by git.
async fn copy(tree: &Path) -> Result<(), BuildError> {
    let _ = std::fs::remove_dir_all(tree); // it is missing before the first time
    let files = ["ls-files", "--cached", "--others", "--exclude-standard"];
    let files = Command::new("git").args(files).output().await.map_err(|source| BuildError::Run("git", source))?;
    let files = String::from_utf8_lossy(&files.stdout);
    for file in files.lines().filter(|file| Path::new(file).is_file()) {
        write(&tree.join(file), &std::fs::read(file).map_err(|source| BuildError::File { path: file.into(), source })?)?;
    }
    for link in files.lines().filter(|file| Path::new(file).is_dir()) {
        let made = std::fs::read_link(link).and_then(|target| std::os::unix::fs::symlink(target, tree.join(link)));
        made.map_err(|source| BuildError::File { path: link.into(), source })?;
    }
    Ok(())
}

fn put_in(
    tree: &Path,
    mutants: &BTreeMap<u32, Mutant>,
    unviable: &mut BTreeSet<u32>,
    constant: &mut BTreeSet<u32>,
) -> Result<(), BuildError> {
    let files: BTreeSet<_> = mutants.values().map(|mutant| mutant.file.as_str()).collect();
    let roots: BTreeSet<_> = files.iter().filter_map(|file| Some(format!("{}src/lib.rs", file.split_once("src/")?.0))).collect();
    for file in files.iter().copied().chain(roots.iter().map(String::as_str)).collect::<BTreeSet<_>>() {
        let own = mutants.iter().filter(|(id, mutant)| mutant.file == file && !unviable.contains(id));
        let switched = with_switches(&read(Path::new(file))?, own.map(|(id, mutant)| (*id, mutant)))
            .map_err(|source| BuildError::Syntax { path: file.into(), source })?;
        unviable.extend(switched.broken);
        constant.extend(switched.constant);
        let mut text = switched.text;
        if roots.contains(file) {
            // No lint judges the copy, in which every mutant stands beside the original.
            let features = "#![feature(core_intrinsics, const_eval_select)]\n#![allow(warnings, internal_features)]\n";
            text = [features, &text, "\npub(crate) mod mutant {\n", include_str!("switch.rs"), "}\n"].concat();
        }
        write(&tree.join(file), text.as_bytes())?;
    }
    Ok(())
}

async fn compile(directory: &Path, tree: &Path, packages: &[String], targets: &str) -> Result<Vec<Message>, BuildError> {
    let mut cargo = Command::new("cargo");
    cargo.args(["test", "--no-run", targets, "--message-format=json", "--locked"]).args(packages.iter().flat_map(|p| ["-p", p]));
    cargo.current_dir(tree).env("CARGO_TARGET_DIR", directory.join("build")).env("CARGO_INCREMENTAL", "0");
    // The switch in a `const fn` needs features that only an unstable compiler has.
    cargo.env("RUSTC_BOOTSTRAP", "1");
    let done = cargo.output().await.map_err(|source| BuildError::Run("cargo", source))?;
    let messages: Vec<Message> =
        done.stdout.split(|byte| *byte == b'\n').filter_map(|l| serde_json::from_slice(l).ok()).collect();
    if !done.status.success() && !messages.iter().any(|m| m.message.as_ref().is_some_and(|m| m.level == "error")) {
        return Err(BuildError::Compile(String::from_utf8_lossy(&done.stderr).into_owned()));
    }
    Ok(messages)
}

/// A line of what cargo tells.
#[derive(Deserialize)]
struct Message {
    message: Option<Diagnostic>,
    manifest_path: Option<PathBuf>,
    executable: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Diagnostic {
    level: String,
    rendered: String,
    spans: Vec<Place>,
}

#[derive(Deserialize)]
struct Place {
    file_name: PathBuf,
    byte_start: usize,
    is_primary: bool,
}

impl Message {
    fn program(&self) -> Option<Program> {
        Some(Program { path: self.executable.clone()?, home: self.manifest_path.as_ref()?.parent()?.to_owned() })
    }
}

fn read(path: &Path) -> Result<String, BuildError> {
    std::fs::read_to_string(path).map_err(|source| BuildError::File { path: path.to_owned(), source })
}

fn write(path: &Path, content: &[u8]) -> Result<(), BuildError> {
    let made = path.parent().map_or(Ok(()), std::fs::create_dir_all).and_then(|()| std::fs::write(path, content));
    made.map_err(|source| BuildError::File { path: path.to_owned(), source })
}
