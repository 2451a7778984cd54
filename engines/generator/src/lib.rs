//! Generates the built-in policies from their sources in `engines/`, which `engines/README.md` describes.
//!
//! The core's build script generates and packs the policies with [`Engine`]. At run time, the core reads them back with
//! [`guardian_policy_text`].

mod card;
mod engine;
mod error;
pub mod listings;
mod released;
mod script;
#[cfg(test)]
mod tests;

use std::env;
use std::path::{Path, PathBuf};

pub use engine::Engine;
pub use error::Error;
use guardian_policy_text::trim;
pub use guardian_policy_text::{functions, manifest, programs, shared};
pub use released::Released;
pub use script::standalone_script;

/// The repository that has the package of the running program or test. Cargo sets the variable for each run, so checkouts that share a
/// target directory each get their own policies.
pub fn repository() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default();
    Path::new(&package).ancestors().find(|folder| folder.join("Cargo.lock").exists()).map(Path::to_owned).unwrap_or_default()
}
