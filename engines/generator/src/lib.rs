//! Generates the built-in policies from their sources in `engines/`, which `engines/README.md` describes.
//!
//! The core's build script generates and packs the policies with [`Engine`]. At run time, the core reads them back with [`manifest`],
//! [`shared`], [`programs`] and [`functions`], which touch no file.

mod card;
mod engine;
mod error;
pub mod functions;
pub mod listings;
pub mod manifest;
pub mod programs;
mod script;
pub mod shared;
#[cfg(test)]
mod tests;

use std::env;
use std::path::{Path, PathBuf};

pub use engine::Engine;
pub use error::Error;
pub use script::standalone_script;

/// The repository, for a program or test whose package is two folders below it. Cargo sets the variable for each run, so checkouts that
/// share a target directory each get their own policies.
pub fn repository() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default();
    Path::new(&package).ancestors().nth(2).map(Path::to_owned).unwrap_or_default()
}
