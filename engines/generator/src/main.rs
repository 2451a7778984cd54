//! Writes `examples/NAME/policy.yaml` from the sources in `engines/NAME/`, and the files that list all built-in policies.
//! `make examples` runs it, and `engines/README.md` describes the sources.
//!
//! The output is committed, because users read it before they approve it, and because the core compiles it in. For the latter reason,
//! this program cannot depend on the core.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "it is a command")]

mod card;
mod engine;
mod error;
#[path = "../../../core/src/policy/functions.rs"]
mod functions;
mod listings;
mod script;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use engine::{Engine, Output};
use error::Error;

fn main() -> ExitCode {
    match generate(&repository()) {
        Ok(written) => {
            for file in written {
                println!("wrote {}", file.display());
            }
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Cargo sets the variable for each run, so checkouts that share a target directory each get their own manifests.
fn repository() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&package).ancestors().nth(2).map(Path::to_owned).unwrap_or_default()
}

/// The files that are missing or differ from their sources.
fn outdated(repository: &Path) -> Result<Vec<Output>, Error> {
    let engines = Engine::all(repository)?;
    let mut outputs = listings::outputs(repository, &engines)?;
    for engine in &engines {
        outputs.extend(engine.outputs()?);
        outputs.extend(engine.commands()?);
    }
    outputs.retain(|output| !fs::read_to_string(&output.path).is_ok_and(|text| text == output.text));
    Ok(outputs)
}

/// Writes the outdated files, and returns their paths. An error in any engine's sources leaves all files as they are.
fn generate(repository: &Path) -> Result<Vec<PathBuf>, Error> {
    let write = |Output { path, text }| match fs::create_dir_all(path.with_file_name("")).and_then(|()| fs::write(&path, text)) {
        Ok(()) => Ok(path),
        Err(error) => Err(Error::File(path, error)),
    };
    outdated(repository)?.into_iter().map(write).collect()
}
