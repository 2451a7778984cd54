//! The keys of `engine.yaml`, in which a built-in policy describes itself.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::description::Description;

/// The file `engine.yaml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Card {
    /// One line for `guardian new --help`.
    pub about: String,
    /// The versions and the setup of the database that the policy is meant for.
    pub supports: String,
    /// What a user has to know before applying the policy. `guardian new` prints these lines as comments.
    pub notes: String,
    /// Whether the chart or the policy forms the cluster.
    pub level: Level,
    /// Whether it gets no new features, so that `guardian new` chooses it only on request.
    #[serde(default)]
    pub frozen: bool,
    /// How its database is recognised. Of the policies for one database, the usual basic one has this key.
    pub database: Option<Description>,
    /// In the other policies: the name of that one.
    pub same_database_as: Option<String>,
    /// Only the generator reads this key.
    #[serde(rename = "manifest")]
    _manifest: IgnoredAny,
    /// Only the generator reads this key.
    #[serde(rename = "commands")]
    _commands: Option<IgnoredAny>,
    /// What a policy may say in `with`.
    #[serde(default)]
    pub with: BTreeMap<String, Setting>,
    /// What its scripts expect of a StatefulSet.
    #[serde(default)]
    pub needs: Vec<Need>,
    /// The parts of the policy that cannot work with some settings. `guardian new` leaves them out.
    #[serde(default)]
    pub unusable: Vec<Unusable>,
    /// The parts of the policy that can lose acknowledged writes. `guardian new` leaves them out, too.
    #[serde(default)]
    pub can_lose_writes: Vec<String>,
    /// The `after` that `guardian new` gives the hook `failover`. Policies that name none keep the longer one of the built-in policy.
    pub fails_over_after: Option<String>,
    /// For a full policy: whether it works with a headless Service that has only ready pods. All basic policies do.
    #[serde(default)]
    pub finds_unready_pods: bool,
}

/// Who creates the data, manages the members and chooses the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Level {
    /// The chart or the database does.
    Basic,
    /// The policy does.
    Full,
}

/// Parts of a policy that cannot work in some pods.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unusable {
    /// Their names, as in `without`.
    pub parts: Vec<String>,
    /// Phrases, of which the settings of such a pod have one.
    #[serde(rename = "if")]
    pub given: Vec<String>,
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
    /// Whether the scripts may work all the same, because of something that manifests do not show. Then lint only warns.
    pub uncertain: bool,
    /// What to write.
    pub write: String,
}
