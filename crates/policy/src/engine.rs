//! The built-in policies. Each is called an engine, and `build.rs` compiles these of its files into the crate:
//!
//! | file | what |
//! |---|---|
//! | `engines/NAME/engine.yaml` | its [`Card`] |
//! | `engines/NAME/policy.yaml` and `scripts/` | the sources from which it generates the policy |
//! | `examples/NAME/statefulset.yaml` | a StatefulSet for it |

mod card;
mod description;

use std::sync::{LazyLock, OnceLock};

pub use card::{Card, Kind, Level, Need, Setting};
pub use description::{DefaultFolder, Description, Durability, Logic, Releases, Remedies, Signs, WithoutShell};
use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::manifest;

use super::Data;

/// The files of an engine, as `build.rs` lists them.
struct Folder {
    name: &'static str,
    card: &'static str,
    set: &'static str,
    packed: &'static [u8],
}

static FOLDERS: &[Folder] = include!(concat!(env!("OUT_DIR"), "/engines.rs"));

/// A database for which the guardian has a policy.
#[derive(Debug)]
pub struct Engine {
    /// The name of its folder.
    pub name: &'static str,
    /// What it says about itself.
    pub card: Card,
    /// The manifests of its example.
    pub set: &'static str,
    /// The manifest of its policy. It is unpacked when it is first used.
    packed: &'static [u8],
    manifest: OnceLock<String>,
    data: OnceLock<Data>,
}

impl Engine {
    /// All of them, by name.
    #[must_use]
    pub fn all() -> &'static [Self] {
        // A test shows that each card can be read.
        static ALL: LazyLock<Vec<Engine>> = LazyLock::new(|| FOLDERS.iter().filter_map(Engine::read).collect());
        &ALL
    }

    /// The one with this name.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        Self::all().iter().find(|engine| engine.name == name)
    }

    /// The names of all engines, for a message.
    pub(super) fn listed() -> String {
        Vec::from_iter(Self::all().iter().map(|engine| engine.name)).join(", ")
    }

    fn read(folder: &Folder) -> Option<Self> {
        let Folder { name, card, set, packed } = *folder;
        Some(Self {
            name,
            card: serde_saphyr::from_str(card).ok()?,
            set,
            packed,
            manifest: OnceLock::new(),
            data: OnceLock::new(),
        })
    }

    /// Whether it leaves creation, membership and election to the chart.
    #[must_use]
    pub fn is_basic(&self) -> bool {
        self.card.level == Level::Basic
    }

    /// The code that is particular to its database.
    pub(super) fn logic(&self) -> Option<Logic> {
        let described = match &self.card.same_database_as {
            Some(name) => Self::find(name)?,
            None => self,
        };
        described.card.database.as_ref()?.logic
    }

    /// The manifest of its policy with all scripts, for the StatefulSet of its example.
    #[must_use]
    pub fn example(&self) -> &str {
        // The build has packed these bytes, so unpacking cannot fail.
        self.manifest.get_or_init(|| manifest::unpack(self.packed).unwrap_or_default())
    }

    /// The `data` of that manifest.
    pub fn data(&self) -> &Data {
        self.data.get_or_init(|| manifest::data(self.example()))
    }

    /// Whether the text of its policy, without the scripts, contains these words.
    pub fn policy_contains(&self, words: &str) -> bool {
        self.data().get(POLICY_KEY).is_some_and(|policy| policy.contains(words))
    }

    /// Whether its policy has the task `dump`.
    pub fn has_dumps(&self) -> bool {
        self.policy_contains("\n  dump:")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_card_can_be_read() {
        for folder in FOLDERS {
            serde_saphyr::from_str::<Card>(folder.card).unwrap_or_else(|error| panic!("{}: {error}", folder.name));
        }
    }
}
