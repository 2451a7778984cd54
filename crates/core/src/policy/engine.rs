//! The built-in policies. Each is called an engine, and `build.rs` compiles these of its files into the crate:
//!
//! | file | what |
//! |---|---|
//! | `engines/NAME/engine.yaml` | its [`Card`] |
//! | `engines/NAME/policy.yaml` and `scripts/` | the sources from which it generates the newest version of the policy |
//! | `engines/NAME/released/N.yaml.gz` | each released version. It never changes: approvals and pod templates depend on its text |
//! | `examples/NAME/statefulset.yaml` | a StatefulSet for it |

mod card;
mod description;
mod manifest;

use std::collections::BTreeMap;
use std::sync::LazyLock;

pub use card::{Card, Kind, Level, Need, Setting, Version};
pub use description::{DefaultFolder, Description, Durability, Logic, Releases, Signs, WithoutShell};
use guardian_policy_text::shared::SharedFunctions;
use manifest::{Manifest, Packed};

use crate::names::POLICY_KEY;

/// The files of an engine, as `build.rs` lists them.
struct Folder {
    name: &'static str,
    card: &'static str,
    set: &'static str,
    policies: &'static [Packed],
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
    /// Each version of its policy.
    policies: Vec<Manifest>,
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

    /// The name and version of the policy of which `data` has more than half of the scripts unchanged. Of several, it is the one with
    /// the most, and then the newest.
    pub(super) fn with_scripts_of(data: &BTreeMap<String, String>) -> Option<(&'static str, usize)> {
        let versions =
            Self::all().iter().flat_map(|engine| (1..).zip(&engine.policies).map(|(n, policy)| (engine.name, n, policy)));
        let matches = versions.filter(|(_, _, policy)| policy.may_be_mostly_in(data)).filter_map(|(name, version, policy)| {
            let scripts = || policy.data().iter().filter(|(key, _)| *key != POLICY_KEY);
            let same = scripts().filter(|(key, text)| data.get(*key) == Some(text)).count();
            (same * 2 > scripts().count()).then_some((same, version, name))
        });
        matches.max().map(|(_, version, name)| (name, version))
    }

    /// The newest version that has all these scripts, by name and text.
    #[must_use]
    pub fn version_with(&self, scripts: &[(&str, &str)]) -> Option<usize> {
        let has = |data: &BTreeMap<String, String>| {
            let shared = SharedFunctions::of(data).unwrap_or_default();
            let whole = |name: &str| data.get(name).map(|stored| shared.pieces(stored).collect::<String>());
            scripts.iter().all(|(name, text)| whole(name).as_deref() == Some(*text))
        };
        (1..=self.policies.len()).rfind(|version| self.data(*version).is_some_and(has))
    }

    fn read(folder: &Folder) -> Option<Self> {
        let policies = folder.policies.iter().map(Manifest::new).collect();
        Some(Self { name: folder.name, card: serde_saphyr::from_str(folder.card).ok()?, set: folder.set, policies })
    }

    /// Whether it leaves creation, membership and election to the chart.
    #[must_use]
    pub fn is_basic(&self) -> bool {
        self.card.level == Level::Basic
    }

    /// Its newest version, as `from` names it.
    #[must_use]
    pub fn newest(&self) -> String {
        format!("{}@{}", self.name, self.policies.len())
    }

    /// The manifest of its newest version with all scripts, for the StatefulSet of its example.
    #[must_use]
    pub fn example(&self) -> &str {
        self.policies.last().map_or("", Manifest::text)
    }

    /// Whether a version has a script with this name.
    pub(crate) fn has_script(&self, version: usize, name: &str) -> bool {
        version.checked_sub(1).and_then(|index| self.policies.get(index)).is_some_and(|policy| policy.has_script(name))
    }

    /// Whether a version has the task `dump`.
    pub(crate) fn has_dumps(&self, version: usize) -> bool {
        self.data(version).and_then(|data| data.get(POLICY_KEY)).is_some_and(|policy| policy.contains("\n  dump:"))
    }

    /// The `data` of the ConfigMap of a version.
    pub(crate) fn data(&self, version: usize) -> Option<&BTreeMap<String, String>> {
        Some(self.policies.get(version.checked_sub(1)?)?.data())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_card_can_be_read_and_has_each_version() {
        for folder in FOLDERS {
            let card: Card = serde_saphyr::from_str(folder.card).unwrap_or_else(|error| panic!("{}: {error}", folder.name));
            assert_eq!(card.versions.len(), folder.policies.len(), "{}", folder.name);
            assert!(card.versions.iter().skip(1).all(|version| !version.corrects.is_empty()), "{}", folder.name);
        }
    }
}
