//! Compares the loaded data with the stopped original, before any client sees it.

use std::collections::BTreeSet;

use guardian_ledger::stored_sentences::backups::accept_change_of;
use guardian_ledger::{Exchange, SideName};

use crate::inventory::Inventory;

/// How many differences a message names.
const NAMED: usize = 5;

/// A table or a sequence whose content the load has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Change<'i> {
    /// Its name in the inventory, such as `table public.orders in shop`.
    pub(super) name: &'i str,
    /// How much lower the number is with which its digest begins. For a table, that is the number of rows.
    pub(super) lost_rows: u64,
}

impl Change<'_> {
    pub(super) fn sentence(&self) -> String {
        let lost = if self.lost_rows > 0 { format!(", which loses {} of its rows", self.lost_rows) } else { String::new() };
        format!("The content of the {} is not the same after the load{lost}.", self.name)
    }
}

/// What has another digest in the copy, or fewer rows.
pub(super) fn changes<'i>(original: &'i Inventory, copy: &Inventory) -> Vec<Change<'i>> {
    let rows = |inventory: &Inventory, name: &str| {
        let in_digest = || inventory.digest(name)?.split(' ').next()?.parse::<u64>().ok();
        inventory.survey.row_counts.get(name).copied().or_else(in_digest).unwrap_or_default()
    };
    let change = |name: &'i String| Change { name, lost_rows: rows(original, name).saturating_sub(rows(copy, name)) };
    let digests = original.digests.iter().flatten().filter(|(name, digest)| copy.digest(name) != Some(digest));
    let counted = original.survey.row_counts.keys().map(change).filter(|change| change.lost_rows > 0);
    digests.map(|(name, _)| change(name)).chain(counted).collect()
}

/// The name in an inventory that the user means. They may leave out its kind and its database, unless several would fit then.
pub(super) fn full_name<'i>(inventory: &'i Inventory, given: &str) -> Result<&'i str, String> {
    let all = inventory.digests.iter().flat_map(|digests| digests.keys()).chain(inventory.survey.row_counts.keys());
    let is_meant = |name: &&String| {
        let without_kind = name.split_once(' ').map_or("", |(_, rest)| rest);
        *name == given || without_kind == given || without_kind.starts_with(&format!("{given} in "))
    };
    match all.filter(is_meant).collect::<Vec<_>>()[..] {
        [only] => Ok(only),
        [] => {
            Err(format!("--accept-changed names {given}, which the database does not have. Write the name as the report does."))
        }
        [first, ..] => Err(format!("--accept-changed {given} fits several tables. Write the whole name, such as '{first}'.")),
    }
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
pub fn require_equal(exchange: &Exchange, original: &Inventory, copy: &Inventory) -> Result<usize, String> {
    let digests = original.digests.as_ref().ok_or("the inventory of the old database has no digests")?;
    if digests.is_empty() && exchange.rehearsed.as_ref().is_some_and(|rehearsed| rehearsed.has_digests) {
        return Err("the hidden old server has none of the tables that were rehearsed".to_owned());
    }
    let is_accepted = |change: &Change<'_>| {
        exchange.accepted_changes.get(change.name).is_some_and(|most| change.lost_rows <= *most)
            || accept_change_of(&exchange.accepted, change.name)
    };
    let changed = changes(original, copy).into_iter().filter(|change| !is_accepted(change)).map(|change| change.sentence());
    let lost = original.missing_in(copy).into_iter().map(|object| format!("The new database lacks the {object}."));
    require_accepted(&Vec::from_iter(lost.chain(changed)), &BTreeSet::new())?;
    Ok(digests.iter().filter(|(name, digest)| copy.digest(name) == Some(digest)).count())
}

/// Notes by what the data of a side can be recognised.
pub fn note_identity(exchange: &mut Exchange, side: SideName, inventory: &Inventory) {
    exchange.side_mut(side).identity.clone_from(&inventory.identity);
    exchange.creations.extend(inventory.survey.creation.clone().map(|token| (side, token)));
}

/// Whether a server runs on the data of a side. `None` if nothing is known by which to tell.
pub fn is_data_of(exchange: &Exchange, side: SideName, inventory: &Inventory) -> Option<bool> {
    match (&exchange.side(side).identity, exchange.creations.get(&side)) {
        (Some(identity), _) => Some(inventory.identity.as_ref() == Some(identity)),
        (None, creation) => creation.map(|token| inventory.survey.creation.as_ref() == Some(token)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGINAL: &str = "digests; digest|table a|3 7; digest|sequence s|5; rows|table e|300; object|shop|index|public.json";

    fn inventory(lines: &str) -> Inventory {
        Inventory::parse(&lines.replace("; ", "\n").replace('|', "\t"))
    }

    fn compared(exchange: &Exchange, from: &str, to: &str) -> Result<usize, String> {
        require_equal(exchange, &inventory(ORIGINAL), &inventory(&ORIGINAL.replace(from, to)))
    }

    #[test]
    fn only_a_copy_with_the_same_digests_and_objects_passes() {
        let exchange = Exchange::default();
        for (from, to) in [("300", "301"), ("json", "\"json\"")] {
            assert_eq!(compared(&exchange, from, to), Ok(2), "{to}");
        }
        for (from, to, named) in [
            ("3 7", "3 8", "table a"),
            ("digest|sequence s|5", "", "sequence s"),
            ("json", "\"Json\"", "index public.json"),
            ("digest", "other", "table a"),
            ("rows|table e|300", "", "loses 300 of its rows"),
        ] {
            assert!(compared(&exchange, from, to).unwrap_err().contains(named), "{from}");
        }
        assert!(require_equal(&exchange, &inventory(""), &inventory("")).is_err());
    }

    #[test]
    fn an_accepted_table_may_change_but_lose_no_more_rows_than_in_the_rehearsal() {
        let exchange = Exchange { accepted_changes: [("table a".to_owned(), 0)].into(), ..Exchange::default() };
        assert_eq!(compared(&exchange, "3 7", "3 8"), Ok(1));
        assert!(compared(&exchange, "3 7", "0 0").is_err() && compared(&exchange, "s|5", "s|6").is_err());
        let released = serde_json::json!({"accepted": ["The content of the table a is not the same after the load."]});
        assert_eq!(compared(&serde_json::from_value(released).unwrap(), "3 7", "3 8"), Ok(1));
    }

    #[test]
    fn data_without_an_identity_is_recognised_by_its_creation_or_not_at_all() {
        let mut exchange = Exchange::default();
        assert_eq!(is_data_of(&exchange, SideName::New, &inventory("")), None);
        note_identity(&mut exchange, SideName::New, &inventory("creation|a"));
        let verdicts = ["creation|a", "creation|b", ""].map(|lines| is_data_of(&exchange, SideName::New, &inventory(lines)));
        assert_eq!(verdicts, [true, false, false].map(Some));
    }
}
