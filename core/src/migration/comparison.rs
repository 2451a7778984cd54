//! Compares the loaded data with the stopped original, before any client sees it.

use std::collections::BTreeSet;

use crate::backup::inventory::Inventory;

/// How many differences a message names.
const NAMED: usize = 5;

/// The sentence with which a rehearsal names a table or a sequence whose content the load has changed.
pub(super) fn difference(name: &str) -> String {
    format!("The content of the {name} is not the same after the load.")
}

/// Fails if the dump lacks something that the user has not accepted.
///
/// # Errors
/// With what that is.
pub fn require_accepted(omissions: &[String], accepted: &BTreeSet<String>) -> Result<(), String> {
    let new: Vec<&str> = omissions.iter().filter(|omission| !accepted.contains(*omission)).map(String::as_str).collect();
    if new.is_empty() {
        return Ok(());
    }
    let more = new.len().checked_sub(NAMED).filter(|more| *more > 0).map(|more| format!(" There are {more} more."));
    Err(format!(
        "the rehearsal had not named this. {}{}",
        Vec::from_iter(new.into_iter().take(NAMED)).join(" "),
        more.unwrap_or_default()
    ))
}

/// Fails unless the copy has every object and every digest of the original. Returns how many digests are equal.
///
/// # Errors
/// With the differences that the user has not accepted.
pub fn require_equal(original: &Inventory, copy: &Inventory, accepted: &BTreeSet<String>) -> Result<usize, String> {
    let digests = original.digests.as_ref().ok_or("the inventory of the old database has no digests")?;
    let differs = |(name, digest): &(&String, &String)| copy.digest(name) != Some(digest);
    let changed: Vec<String> = digests.iter().filter(differs).map(|(name, _)| difference(name)).collect();
    let lost = original.missing_in(copy).into_iter().map(|object| format!("The new database lacks the {object}."));
    require_accepted(&Vec::from_iter(lost.chain(changed.iter().cloned())), accepted).map(|()| digests.len() - changed.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_copy_with_the_same_digests_or_accepted_differences_passes() {
        let inventory = |lines: &str| Inventory::parse(&lines.replace("; ", "\n").replace('|', "\t"));
        let original = inventory("digests; digest|table a|1 7; digest|sequence s|5; object|shop|index|i");
        let none = BTreeSet::new();
        assert_eq!(require_equal(&original, &original, &none), Ok(2));
        for (copy, named) in [
            ("digests; digest|table a|1 8; digest|sequence s|5; object|shop|index|i", "table a"),
            ("digests; digest|table a|1 7; object|shop|index|i", "sequence s"),
            ("digests; digest|table a|1 7; digest|sequence s|5", "index i"),
            ("object|shop|index|i", "table a"),
        ] {
            assert!(require_equal(&original, &inventory(copy), &none).unwrap_err().contains(named), "{copy}");
        }
        let changed = inventory("digests; digest|table a|1 8; digest|sequence s|5; object|shop|index|i");
        assert_eq!(require_equal(&original, &changed, &[difference("table a")].into()), Ok(1));
        assert!(require_equal(&inventory(""), &inventory(""), &none).is_err());
    }
}
