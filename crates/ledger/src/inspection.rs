//! What the policy's command `inspect` has found out about a database: its problems, and the facts on which the webhook refuses a change.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use guardian_policy::finding::NOT_CHECKED;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// The latest answers of the pods. They stay while no pod answers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Inspection {
    /// What the primary has said about itself and its data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<Server>,
    /// The problems, and what could not be checked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Reported>,
    /// The checks of the policy that keep failing. The rule of each is its path, such as `metrics.lag`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<Reported>,
    /// What each pod has said about its part of the data, by ordinal, if the database is divided among the pods.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub shards: BTreeMap<u32, String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// The facts about a running server that its pod template may not show.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Server {
    /// Its title and its version, such as `PostgreSQL 17.6`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Its C library: `glibc` or `musl`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub libc: Option<String>,
    /// The folder of its data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Its other folders, if it has printed several.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_folders: Vec<String>,
    /// Its settings that matter for the next start, such as `appendonly no`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub settings: BTreeSet<String>,
    /// The names of the options in its configuration files.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub options: BTreeSet<String>,
    /// The releases from which on the data cannot be used.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub blocks: BTreeSet<Limit>,
    /// The releases before which the data cannot be used.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub needs: BTreeSet<Limit>,
    /// Whether the command could not find out these releases, for example because its login may not read the accounts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_unknown_limits: bool,
    /// Whether the database is meant to have several primaries.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_several_primaries: bool,
    /// Whether no index depends on how the C library sorts text.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub sorts_without_libc: bool,
}

/// A release that limits the versions which can use the data.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Limit {
    /// Its number, such as `8.4`.
    pub release: String,
    /// The reason and the remedy, in sentences.
    pub why: String,
}

/// A finding, with the pods that report it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Reported {
    /// The name of its rule.
    pub rule: String,
    /// What the script has printed.
    pub text: String,
    /// The ordinals of the pods.
    pub pods: BTreeSet<u32>,
    /// When the first of them reported it.
    pub since: Timestamp,
    /// For a shortage: the volume, or nothing if it is about memory.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub volume: String,
    /// For a shortage: the part of the text that says what helps.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub remedy: String,
}

impl Inspection {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// What is wrong with the database.
    pub fn problems(&self) -> impl Iterator<Item = &Reported> {
        self.findings.iter().filter(|finding| finding.rule != NOT_CHECKED)
    }

    /// What could not be checked.
    pub fn unchecked(&self) -> impl Iterator<Item = &Reported> {
        self.findings.iter().filter(|finding| finding.rule == NOT_CHECKED)
    }
}

impl Server {
    /// All folders of its data.
    pub fn folders(&self) -> impl Iterator<Item = &Path> {
        self.other_folders.iter().chain(&self.folder).map(Path::new)
    }
}

impl Reported {
    /// The finding with the names of its pods.
    #[must_use]
    pub fn describe(&self, set: &str) -> String {
        let pods: Vec<String> = self.pods.iter().map(|ordinal| guardian_objects::names::pod(set, *ordinal)).collect();
        format!("{}: {}", pods.join(", "), self.text)
    }
}
