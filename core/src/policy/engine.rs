//! The built-in policies. Each is called an engine, and `build.rs` compiles these of its files into the crate:
//!
//! | file | what |
//! |---|---|
//! | `engines/NAME/engine.yaml` | its [`Card`] |
//! | `examples/NAME/policy.yaml` | the newest version of its policy, which is generated from the sources in `engines/NAME` |
//! | `examples/NAME/policy.yaml@N` | each earlier version. A released one never changes: approvals and pod templates depend on its text |
//! | `examples/NAME/statefulset.yaml` | a StatefulSet for it |

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::names::POLICY_KEY;

/// The files of an engine, as `build.rs` lists them.
struct Folder {
    name: &'static str,
    card: &'static str,
    set: &'static str,
    policies: &'static [&'static str],
}

const FOLDERS: &[Folder] = include!(concat!(env!("OUT_DIR"), "/engines.rs"));

/// A database for which the guardian has a policy.
#[derive(Debug)]
pub struct Engine {
    /// The name of its folder.
    pub name: &'static str,
    /// What it says about itself.
    pub card: Card,
    /// The manifests of its example.
    pub set: &'static str,
    /// The manifest of each version of its policy, and its `data` once that was needed.
    policies: Vec<(&'static str, OnceLock<BTreeMap<String, String>>)>,
}

/// The file `engine.yaml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Card {
    /// One line for `guardian new --help`.
    pub about: String,
    /// The versions and the setup of the database that the policy is meant for.
    pub supports: String,
    /// What a user has to know before applying the policy. `guardian new` prints these lines as comments.
    pub notes: String,
    /// Only the generator of the manifests reads this key.
    #[serde(rename = "manifest")]
    _manifest: IgnoredAny,
    /// The versions of its policy, from 1 on.
    pub versions: Vec<Version>,
    /// What a policy may say in `with`.
    #[serde(default)]
    pub with: BTreeMap<String, Setting>,
    /// What its scripts expect of a StatefulSet.
    #[serde(default)]
    pub needs: Vec<Need>,
}

/// A version of an engine's policy.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Version {
    /// The [revision](super::Policy::revision) of a policy with only `from` and the example's values.
    pub revision: String,
    /// The SHA-256 of its manifest, once it is released. The generator refuses to change that manifest.
    pub released: Option<String>,
    /// What was wrong with the one before it.
    #[serde(default)]
    pub corrects: String,
    /// How this version can lose data or leak a password, as a clause that follows its name. Its users are warned.
    pub harm: Option<String>,
    /// The earlier versions beside whose `init` and `preStop` its other hooks are tested to work. Pods keep these two hooks until
    /// their template changes, so a test requires every earlier version here.
    #[serde(default)]
    pub works_beside: Vec<usize>,
}

/// A key of `with`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Setting {
    /// The variable in which commands get the value.
    pub variable: String,
    /// Its type.
    pub is: Kind,
    /// Its value in the example.
    pub example: String,
    /// For a Service: the role that it selects.
    pub role: Option<String>,
    /// Whether the scripts find the value by themselves when the variable is unset. `guardian new` then does not write it.
    #[serde(default)]
    pub found: bool,
}

/// The type of a value in `with`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Kind {
    /// The name of a Service. It is required: the example's could be that of another database.
    Service,
    /// The folder of the data. Unless the scripts find it, the default is that of the example.
    Folder,
    /// A TCP port.
    Port,
    /// The absolute path of a file in the container, such as a certificate or a file with a password.
    File,
    /// The name of a user, a database, a variable or a program.
    Name,
}

/// Something that a StatefulSet has to have: one of `variable`, `port`, `mount`, `word` and `not`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Need {
    /// A variable of the container.
    pub variable: Option<String>,
    /// A port of the container, if it lists any.
    pub port: Option<u64>,
    /// A path at which the container mounts a volume.
    pub mount: Option<String>,
    /// A word anywhere in its `spec`.
    pub word: Option<String>,
    /// A word that is nowhere in it.
    pub not: Option<String>,
    /// Only if the `spec` has one of these words.
    #[serde(rename = "if")]
    pub given: Vec<String>,
    /// The versions of the policy that need it. Empty for all.
    pub versions: Vec<usize>,
    /// Whether the scripts may work all the same, because of something that manifests do not show. Then lint only warns.
    pub uncertain: bool,
    /// What to write.
    pub write: String,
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
        // Only a version that names one of the scripts is parsed.
        let names_one = |text: &str| data.keys().any(|key| key != POLICY_KEY && text.contains(key.as_str()));
        let versions =
            Self::all().iter().flat_map(|engine| (1..).zip(&engine.policies).map(move |(n, (text, _))| (engine, n, text)));
        let matches = versions.filter(|(_, _, text)| names_one(text)).filter_map(|(engine, version, _)| {
            let scripts = || engine.data(version).into_iter().flatten().filter(|(key, _)| *key != POLICY_KEY);
            let same = scripts().filter(|(key, text)| data.get(*key) == Some(text)).count();
            (same * 2 > scripts().count()).then_some((same, version, engine.name))
        });
        matches.max().map(|(_, version, name)| (name, version))
    }

    /// The newest version that has all these scripts, by name and text.
    #[must_use]
    pub fn version_with(&self, scripts: &[(&str, &str)]) -> Option<usize> {
        let has =
            |data: &BTreeMap<String, String>| scripts.iter().all(|(name, text)| data.get(*name).is_some_and(|own| own == text));
        (1..=self.policies.len()).rfind(|version| self.data(*version).is_some_and(has))
    }

    fn read(folder: &Folder) -> Option<Self> {
        let policies = folder.policies.iter().map(|text| (*text, OnceLock::new())).collect();
        Some(Self { name: folder.name, card: serde_saphyr::from_str(folder.card).ok()?, set: folder.set, policies })
    }

    /// Its newest version, as `from` names it.
    #[must_use]
    pub fn newest(&self) -> String {
        format!("{}@{}", self.name, self.policies.len())
    }

    /// The manifest of that.
    #[must_use]
    pub fn example(&self) -> &'static str {
        self.policies.last().map_or("", |(text, _)| text)
    }

    /// The `data` of the ConfigMap of a version.
    pub(super) fn data(&self, version: usize) -> Option<&BTreeMap<String, String>> {
        #[derive(Default, Deserialize)]
        struct ConfigMap {
            data: BTreeMap<String, String>,
        }
        let (text, data) = self.policies.get(version.checked_sub(1)?)?;
        Some(data.get_or_init(|| serde_saphyr::from_str::<ConfigMap>(text).unwrap_or_default().data))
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
