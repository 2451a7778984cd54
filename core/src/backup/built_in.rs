//! Recognises the built-in scripts for backups, and protects those of released policy versions from a missing program.

use super::contents::HEADER;
use crate::policy::Hook;

/// Whether a backup task runs a built-in script, or a copy of one.
#[must_use]
pub fn is_built_in(task: &Hook) -> bool {
    task.mentions(&[&format!("HEADER='{HEADER}'")])
}
