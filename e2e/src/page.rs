//! The commands that a page of the documentation shows.

use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::{Failure, Outcome};

/// The repository. Cargo sets the variable for each run, so a test program reads the checkout from which it is started.
#[must_use]
pub fn root() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&package).join("..")
}

/// The text of a file in the repository.
///
/// # Errors
/// If it cannot be read.
pub fn read(path: &str) -> Outcome<String> {
    fs::read_to_string(root().join(path)).map_err(|error| Failure::Run(format!("reading {path}"), error))
}

/// What a reader types: the lines after `$ ` in the blocks of a page, with those after `> ` that continue them.
#[must_use]
pub fn typed(page: &str) -> Vec<String> {
    let mut typed: Vec<String> = Vec::new();
    for block in page.split("```console\n").skip(1).filter_map(|rest| rest.split("```").next()) {
        let mut continues = false;
        for line in block.lines().map(str::trim_start) {
            if let Some(begin) = line.strip_prefix("$ ") {
                typed.push(begin.to_owned());
                continues = true;
            } else if let (true, Some(more), Some(last)) = (continues, line.strip_prefix('>'), typed.last_mut()) {
                last.push('\n');
                last.push_str(more);
            } else {
                continues = false;
            }
        }
    }
    typed
}
