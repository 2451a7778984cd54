//! The keys of `engine.yaml` that the generator reads. The core's `Card` has all keys, and rejects unknown ones.

use std::path::PathBuf;

use serde::Deserialize;

use crate::programs::OnFault;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Card {
    pub(crate) supports: String,
    pub(crate) notes: String,
    pub(crate) level: Level,
    pub(crate) database: Option<Database>,
    pub(crate) same_database_as: Option<String>,
    pub(crate) manifest: Manifest,
    /// The scripts that the guardian's commands run by themselves, relative to the engine's folder.
    #[serde(default)]
    pub(crate) commands: Vec<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Level {
    Basic,
    Full,
}

#[derive(Deserialize)]
pub(crate) struct Database {
    pub(crate) manual: Manual,
}

/// The row of a database in the manual.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Manual {
    pub(crate) title: String,
    /// Its file in `docs/databases`.
    pub(crate) page: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Manifest {
    /// The name of the ConfigMap.
    pub(crate) name: String,
    /// The name of the example's StatefulSet.
    pub(crate) stateful_set: String,
    /// The files that become keys of the ConfigMap, in order, relative to the engine's folder.
    pub(crate) scripts: Vec<PathBuf>,
    /// Whether the scripts have no comments at all, because the policy would otherwise be too large.
    #[serde(default)]
    pub(crate) omits_comments: bool,
    /// The scripts that end when a program of the image is missing or fails.
    pub(crate) checks_programs_in: Option<CheckedScripts>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum CheckedScripts {
    AllScripts,
    /// A frozen policy shares these with a basic one.
    BackupTasks,
}

impl CheckedScripts {
    /// What the script with this file name does about a faulty program, if it is checked.
    pub(crate) fn on_fault(self, file_name: &str) -> Option<OnFault> {
        match self {
            Self::AllScripts if file_name == "check-data.sh" => Some(OnFault::Warn),
            Self::AllScripts => Some(OnFault::Fail),
            Self::BackupTasks => file_name.starts_with("backup-").then_some(OnFault::Fail),
        }
    }
}
