//! The key `drill` as it is written.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::hook::Loss;
use crate::written::value::{Spanned, Time};

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Drill {
    /// Command that writes `GUARDIAN_NUMBER` through the Service `GUARDIAN_HOST`, and succeeds once the write is acknowledged
    pub(crate) write: Option<Spanned<DrillCommand>>,
    /// Command that writes each number from its standard input over one connection, and prints the number once it is acknowledged
    pub(crate) session: Option<Spanned<DrillCommand>>,
    /// Command that prints the numbers stored in its pod's member, one on each line
    pub(crate) list: Spanned<DrillCommand>,
    /// Command that prints one line for each entry in the database's list of members
    pub(crate) members: Option<Spanned<DrillCommand>>,
    /// Command that writes `GUARDIAN_MEGABYTES` megabytes of filler data
    pub(crate) fill: Option<Spanned<DrillCommand>>,
    /// Additional environment variables for the drill's commands
    pub(crate) env: Option<BTreeMap<String, Spanned<String>>>,
    /// With `unreplicated`, an unplanned incident [may lose the latest writes](drill.md#the-promise). Default: `hooks.failover.loss`, or `none`
    pub(crate) loss: Option<Loss>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct DrillCommand {
    /// Key of this ConfigMap that holds the script
    pub(crate) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(crate) command: Option<Spanned<Vec<String>>>,
    /// After this time the command is killed. Default: 5s for one write, 1m for `list` and `members`, 1h for `fill`
    pub(crate) timeout: Option<Spanned<Time>>,
}
