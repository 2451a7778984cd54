//! The stored sentences about backups, restores and migrations.

use std::collections::BTreeSet;

/// How each stored reason tells of a damaged repository.
const DAMAGE: &str = "The backup repository is damaged. Repair it with `restic repair index` and the further steps in \
                      docs/runbook.md#repair-a-damaged-repository";
/// The messages about a failure that repeats share so many characters. Later ones may be a time or the name of a file.
const SHARED_BEGINNING: usize = 40;

/// Whether the reason for a gap in an archive, or for the failure of an exchange, is a damaged repository.
#[must_use]
pub fn names_damage(reason: &str) -> bool {
    reason.contains(DAMAGE)
}

/// Whether a message in the history and a new one are about the same failure.
pub(crate) fn tell_of_same_failure(stored: &str, new: &str) -> bool {
    stored.chars().take(SHARED_BEGINNING).eq(new.chars().take(SHARED_BEGINNING))
}

/// Whether the user has accepted that a migration changes this table or sequence. Version 0.2.0 has stored that as a sentence.
pub fn accept_change_of(accepted: &BTreeSet<String>, name: &str) -> bool {
    accepted.contains(&format!("The content of the {name} is not the same after the load."))
}

/// The first words of the layout of a server, such as `image postgres:17`.
pub fn image_in_layout(layout: &str) -> &str {
    layout.split(", ").next().unwrap_or_default()
}
