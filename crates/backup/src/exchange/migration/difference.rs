//! What differs between the old server and the new one, besides the data.

use std::fmt::{self, Display, Formatter};

use guardian_objects::sha256;

use crate::inventory::Inventory;

/// The variants are in the order in which they matter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// A property with its old and its new value, such as the attributes of a role, or a collation.
    Changed(String, String, String),
    /// Something that only the old server has or allows.
    Lost(String),
    /// A property that the inventory calls minor, with its two values.
    Minor(String, String, String),
}

impl Difference {
    /// A short hash, by which the real migration recognises what its rehearsal has shown.
    pub fn hash(&self) -> String {
        match self {
            Self::Changed(name, old, new) | Self::Minor(name, old, new) => sha256::digits([format!("{name}\t{old}\t{new}")], 4),
            Self::Lost(what) => sha256::digits([what], 4),
        }
    }
}

impl Display for Difference {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Changed(name, old, new) | Self::Minor(name, old, new) => {
                let [old, new] = [old, new].map(|value| if value.is_empty() { "(empty)" } else { value });
                write!(f, "The {name} changes from {old} to {new}.")
            }
            Self::Lost(what) => write!(f, "The new server lacks {what}."),
        }
    }
}

/// The differences that matter most come first. A property that only one server has is none.
pub fn differences(old: &Inventory, new: &Inventory) -> Vec<Difference> {
    let changed = old.properties.iter().filter_map(|(name, before)| {
        let after = new.properties.get(name).filter(|after| !is_same(before, after))?;
        let is_minor = old.survey.minor_properties.iter().any(|prefix| name.starts_with(prefix));
        let variant = if is_minor { Difference::Minor } else { Difference::Changed };
        Some(variant(name.clone(), before.clone(), after.clone()))
    });
    let lost = old.survey.capabilities.difference(&new.survey.capabilities).cloned().map(Difference::Lost);
    let mut all: Vec<Difference> = changed.chain(lost).collect();
    all.sort();
    all
}

/// A locale has two spellings, such as `en_US.UTF-8` and `en_US.utf8`.
fn is_same(before: &str, after: &str) -> bool {
    before.replace(".UTF-8", ".utf8") == after.replace(".UTF-8", ".utf8")
}
