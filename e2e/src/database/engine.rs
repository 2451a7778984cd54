//! What the tests know about a built-in policy: the files in `engines/NAME/tests/`.

use std::path::PathBuf;

use serde::Deserialize;

use super::Incident;
use crate::page::{read, root};
use crate::{Failure, Outcome};

/// A database with a built-in policy.
pub struct Engine {
    /// The name of its folders in `engines/` and `examples/`.
    pub name: String,
    /// Its `cluster.yaml`.
    pub settings: Settings,
    /// Its `workload.sh`, which has the shell functions that `engines/README.md` lists.
    pub(super) workload: String,
}

/// The file `cluster.yaml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Settings {
    /// Another name of the database's image. Changing to it starts an update.
    pub other_image: String,
    /// How pods start on restored volumes.
    pub restored: Restored,
    /// Whether only one member may accept writes.
    #[serde(default)]
    pub single_primary: bool,
    /// Whether a replica is paused while fresh data is written, so that it lags.
    #[serde(default = "by_default")]
    pub pauses_replica: bool,
    /// Whether a second client keeps its connection open.
    #[serde(default)]
    pub keeps_connection: bool,
    /// The incidents that are left out.
    #[serde(default)]
    pub without: Vec<Incident>,
}

const fn by_default() -> bool {
    true
}

/// How pods start on restored volumes.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
pub enum Restored {
    /// They need no help.
    ByItself,
    /// They wait for `guardian adopt`, because the policy has hooks that create a cluster.
    OnceAdopted,
}

impl Engine {
    /// Reads the files of the engine with this name.
    ///
    /// # Errors
    /// If one is missing or invalid.
    pub fn read(name: &str) -> Outcome<Self> {
        let file = format!("engines/{name}/tests/cluster.yaml");
        let settings = serde_saphyr::from_str(&read(&file)?).map_err(|error| Failure::Unexpected(format!("{file}: {error}")))?;
        Ok(Self { name: name.to_owned(), settings, workload: read(&format!("engines/{name}/tests/workload.sh"))? })
    }

    /// The path of its example's StatefulSet and Services.
    #[must_use]
    pub fn manifests(&self) -> PathBuf {
        root().join(format!("examples/{}/statefulset.yaml", self.name))
    }
}
