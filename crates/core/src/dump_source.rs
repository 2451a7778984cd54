//! Whether a pod may make a dump, and what that dump has to warn of.
//!
//! A replica can follow its primary without an error and still lack older data. So its inventory is compared with that of the primary.

use crate::backup::inventory::{Shortfall, some_of};
use crate::ledger::State;
use crate::lifecycle::command::shedding_rule;
use crate::lifecycle::{Observed, Pod, joins};
use crate::policy::Policy;

/// The variable with which `dump` skips its checks of the replication.
pub const AS_IT_IS_VARIABLE: &str = "GUARDIAN_AS_IT_IS";
/// A single pod with one of these roles follows a server outside of its StatefulSet.
const REPLICA_ROLES: [&str; 5] = ["replica", "slave", "secondary", "standby", "follower"];

/// A pod that is about to make a dump.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    pod: String,
    is_replica: bool,
    /// The rule that has shed it.
    shed_by: Option<String>,
    /// The ordinal of the pod whose data it must have. That is the primary, or among equal members another one.
    pub reference: Option<u32>,
    /// Whether it may still run the temporary server with which an image creates its data.
    pub is_starting: bool,
}

/// How a pod was chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Another pod can be tried after it.
    Preferred,
    /// No other pod is left.
    Last,
    /// The user wants the data of exactly this pod.
    Named,
}

/// The result of comparing a pod with its reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// There is no reference.
    NoReference,
    /// The policy has no task `inventory`.
    NoTask,
    /// The inventory of the reference has failed with this error.
    ReferenceUnreadable(String),
    /// Only the inventory of the pod itself has failed.
    SourceUnreadable(String),
    /// Both inventories were read.
    Done {
        /// The name of the reference.
        with: String,
        /// What the pod lacks.
        shortfall: Shortfall,
    },
}

impl Source {
    /// Describes the pod of an ordinal.
    #[must_use]
    pub fn of(observed: &Observed, policy: &Policy, ledger: &State, ordinal: u32) -> Self {
        let takes_writes = |pod: &Pod| policy.role.is_none() || pod.role.as_deref().is_some_and(|role| policy.is_primary(role));
        let is_settled = |ordinal: u32, pod: &Pod| pod.serves() && !joins(observed, policy, ledger, ordinal);
        let pod = observed.pods.get(&ordinal);
        let has_replica_role = pod.and_then(|pod| pod.role.as_deref()).is_some_and(|role| REPLICA_ROLES.contains(&role));
        let is_replica = !pod.is_some_and(takes_writes) && (has_replica_role || observed.set.ordinals.len() > 1);
        let reference = observed.pods.iter().find(|(other, pod)| **other != ordinal && pod.serves() && takes_writes(pod));
        Self {
            pod: observed.pod_name(ordinal),
            is_replica,
            shed_by: shedding_rule(observed, policy, ledger, ordinal).map(str::to_owned),
            reference: reference.map(|(ordinal, _)| *ordinal),
            is_starting: !pod.is_some_and(|pod| is_settled(ordinal, pod)),
        }
    }

    /// Returns the warnings for a dump of this pod.
    ///
    /// # Errors
    /// With the reason for which the pod is passed over.
    pub fn judge(&self, comparison: &Comparison, choice: Choice) -> Result<Vec<String>, String> {
        let pod = &self.pod;
        let uncompared =
            |why: &str| Some(format!("The dump may lack data, because {pod} was not compared with its primary: {why}."));
        let warning = match comparison {
            Comparison::NoReference | Comparison::NoTask if !self.is_replica => None,
            Comparison::NoReference => uncompared("no ready pod of the StatefulSet has the role of a primary"),
            Comparison::NoTask => uncompared("the policy has no task `inventory`"),
            Comparison::SourceUnreadable(error) if choice == Choice::Preferred => {
                return Err(format!("{pod} is passed over, because its data cannot be listed: {error}"));
            }
            Comparison::SourceUnreadable(error) | Comparison::ReferenceUnreadable(error) => {
                uncompared(error.trim_end_matches('.'))
            }
            Comparison::Done { with, shortfall } => self.judge_shortfall(with, shortfall, choice)?,
        };
        let shed = self.shed_by.iter().map(|rule| format!("The dump may lack data, because the rule {rule} has shed {pod}."));
        Ok(shed.chain(warning).collect())
    }

    fn judge_shortfall(&self, reference: &str, shortfall: &Shortfall, choice: Choice) -> Result<Option<String>, String> {
        let Shortfall { data, accounts, others } = shortfall;
        let pod = &self.pod;
        let missing = some_of([data.as_slice(), others, accounts].concat());
        let refusal = format!("{pod} is passed over, because it lacks what {reference} has: {missing}");
        match choice {
            Choice::Preferred if !data.is_empty() || !others.is_empty() => Err(refusal),
            Choice::Last if self.is_replica && !data.is_empty() => Err(format!(
                "{refusal}. Give it a new copy of the data, or let the task `dump` run in {reference}. To dump it anyway, add --pod {pod}"
            )),
            _ if missing.is_empty() => Ok(None),
            _ => Ok(Some(format!("The dump is of {pod}, which lacks what {reference} has: {missing}."))),
        }
    }
}
