//! The key `drill` as it is written.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::policy::hook::Loss;
use crate::policy::written::value::{Spanned, Time};

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::policy) struct Drill {
    /// Command that writes `GUARDIAN_NUMBER` through the Service `GUARDIAN_HOST`, and succeeds once the write is acknowledged
    pub(in crate::policy) write: Option<Spanned<DrillCommand>>,
    /// Command that writes each number from its standard input over one connection, and prints the number once it is acknowledged
    pub(in crate::policy) session: Option<Spanned<DrillCommand>>,
    /// Command that prints the numbers stored in its pod's member, one on each line
    pub(in crate::policy) list: Spanned<DrillCommand>,
    /// Command that prints one line for each entry in the database's list of members
    pub(in crate::policy) members: Option<Spanned<DrillCommand>>,
    /// Command that writes `GUARDIAN_MEGABYTES` megabytes of filler data
    pub(in crate::policy) fill: Option<Spanned<DrillCommand>>,
    /// Additional environment variables for the drill's commands
    pub(in crate::policy) env: Option<BTreeMap<String, Spanned<String>>>,
    /// With `unreplicated`, an unplanned incident [may lose the latest writes](drill.md#the-promise). Default: `hooks.failover.loss`, or `none`
    pub(in crate::policy) loss: Option<Loss>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::policy) struct DrillCommand {
    /// Key of this ConfigMap that holds the script
    pub(in crate::policy) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(in crate::policy) command: Option<Spanned<Vec<String>>>,
    /// After this time the command is killed. Default: 5s for one write, 1m for `list` and `members`, 1h for `fill`
    pub(in crate::policy) timeout: Option<Spanned<Time>>,
}
