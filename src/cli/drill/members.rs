//! Asks the members of the copy whether the database is whole.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use guardian_core::names;
use guardian_core::policy::Drill;
use kube::ResourceExt as _;

use super::copy::Copy;
use super::sandbox::Sandbox;
use crate::ops::settled::View;

/// What `list` prints in a member that is not meant to have the numbers.
const HAS_NO_REPLICA: &str = "none";

/// Asks the members of the database with the policy's commands.
pub(super) struct Members<'a> {
    pub(super) sandbox: &'a Sandbox,
    pub(super) copy: &'a Copy,
    pub(super) commands: &'a Drill,
}

impl Members<'_> {
    /// Says how the database's own list of members differs from its pods.
    pub(super) async fn miscounted(&self, view: &View) -> Option<String> {
        let (probe, pod) = (self.commands.members.as_ref()?, view.pods.values().next()?.name_any());
        let command = self.copy.variables.command("members", &pod, None);
        match self.sandbox.exec(&pod, &self.copy.container, command, probe.timeout).await {
            Err(error) => Some(format!("drill.members fails in {pod}: {error}")),
            Ok(output) => {
                let members: Vec<&str> = output.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
                let pods = view.pods.len();
                (members.len() != pods).then(|| format!("there are {pods} pods, but the members are: {}", members.join(", ")))
            }
        }
    }

    /// The numbers of each member that is meant to have them, or why it has not listed them.
    pub(super) async fn numbers(&self, view: &View) -> BTreeMap<String, Result<BTreeSet<u64>, String>> {
        let list = async |pod: String| {
            let command = self.copy.variables.command("list", &pod, None);
            let numbers = match self.sandbox.exec(&pod, &self.copy.container, command, self.commands.list.timeout).await {
                Ok(output) if output.trim() == HAS_NO_REPLICA => return None,
                Ok(output) => Ok(output.split_whitespace().flat_map(str::parse).collect()),
                Err(error) => Err(format!("drill.list fails in {pod}: {error}")),
            };
            Some((pod, numbers))
        };
        let pods = view.set.ordinals.clone().map(|ordinal| names::pod(&view.set.name, ordinal));
        join_all(pods.map(list)).await.into_iter().flatten().collect()
    }
}
