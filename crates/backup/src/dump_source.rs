//! Whether a pod may make a dump, and what that dump has to warn of.
//!
//! A replica can follow its primary without an error and still lack older data. So its inventory is compared with that of the primary.

use guardian_lifecycle::command::DumpSource;

use crate::inventory::{Shortfall, some_of};

/// The variable with which `dump` skips its checks of the replication.
pub const AS_IT_IS_VARIABLE: &str = "GUARDIAN_AS_IT_IS";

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

/// Returns the warnings for a dump of this pod.
///
/// # Errors
/// With the reason for which the pod is passed over.
pub fn judge(source: &DumpSource, comparison: &Comparison, choice: Choice) -> Result<Vec<String>, String> {
    let pod = &source.pod;
    let uncompared = |why: &str| Some(format!("The dump may lack data, because {pod} was not compared with its primary: {why}."));
    let warning = match comparison {
        Comparison::NoReference | Comparison::NoTask if !source.is_replica => None,
        Comparison::NoReference => uncompared("no ready pod of the StatefulSet has the role of a primary"),
        Comparison::NoTask => uncompared("the policy has no task `inventory`"),
        Comparison::SourceUnreadable(error) if choice == Choice::Preferred => {
            return Err(format!("{pod} is passed over, because its data cannot be listed: {error}"));
        }
        Comparison::SourceUnreadable(error) | Comparison::ReferenceUnreadable(error) => uncompared(error.trim_end_matches('.')),
        Comparison::Done { with, shortfall } => judge_shortfall(source, with, shortfall, choice)?,
    };
    let shed = source.shed_by.iter().map(|rule| format!("The dump may lack data, because the rule {rule} has shed {pod}."));
    Ok(shed.chain(warning).collect())
}

fn judge_shortfall(
    source: &DumpSource,
    reference: &str,
    shortfall: &Shortfall,
    choice: Choice,
) -> Result<Option<String>, String> {
    let Shortfall { data, accounts, others } = shortfall;
    let pod = &source.pod;
    let missing = some_of([data.as_slice(), others, accounts].concat());
    let refusal = format!("{pod} is passed over, because it lacks what {reference} has: {missing}");
    match choice {
        Choice::Preferred if !data.is_empty() || !others.is_empty() => Err(refusal),
        Choice::Last if source.is_replica && !data.is_empty() => Err(format!(
            "{refusal}. Give it a new copy of the data, or let the task `dump` run in {reference}. To dump it anyway, add --pod {pod}"
        )),
        _ if missing.is_empty() => Ok(None),
        _ => Ok(Some(format!("The dump is of {pod}, which lacks what {reference} has: {missing}."))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inventory::Inventory;

    fn source(role: &str) -> DumpSource {
        let shed_by = role.ends_with(":shed").then(|| "stale".to_owned());
        DumpSource {
            pod: "db-0".to_owned(),
            is_replica: role.starts_with("replica"),
            shed_by,
            reference: None,
            is_starting: false,
        }
    }

    #[test]
    fn a_dump_that_is_not_compared_with_a_primary_warns_unless_it_is_of_one() {
        for (role, warnings) in [("primary", 0), ("replica", 1), ("replica:shed", 2)] {
            assert_eq!(judge(&source(role), &Comparison::NoReference, Choice::Last).unwrap().len(), warnings, "{role}");
        }
        for comparison in [Comparison::NoTask, Comparison::ReferenceUnreadable("no login".to_owned())] {
            assert_eq!(judge(&source("replica"), &comparison, Choice::Preferred).unwrap().len(), 1);
        }
    }

    #[test]
    fn a_pod_that_lacks_something_is_passed_over_or_warns() {
        let rows = [
            ("replica", "database\tblog", "refused refused warns"),
            ("replica", "object\tshop\ttable\torders", "refused refused warns"),
            ("replica", "object\tshop\tindex\torders.id", "refused warns warns"),
            ("replica", "object\t\taccount\treplicator", "warns warns warns"),
            ("replica", "object\tshop\tenabled event\tnightly", "silent silent silent"),
            ("primary", "database\tblog", "refused warns warns"),
        ];
        for (role, missing, expected) in rows {
            let source = source(role);
            let shortfall =
                Inventory::parse(&format!("database\tshop\n{missing}")).shortfall_of(&Inventory::parse("database\tshop"));
            let comparison = Comparison::Done { with: "db-1".to_owned(), shortfall };
            let results =
                [Choice::Preferred, Choice::Last, Choice::Named].map(|choice| match judge(&source, &comparison, choice) {
                    Ok(warnings) if warnings.is_empty() => "silent",
                    Ok(_) => "warns",
                    Err(_) => "refused",
                });
            assert_eq!(results.join(" "), expected, "{role}: {missing}");
        }
    }
}
