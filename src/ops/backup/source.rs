//! Examines a pod before it makes a dump. `guardian_backup::dump_source` decides.

use std::time::Duration;

use guardian_backup::dump_source::{Choice, Comparison, judge};
use guardian_backup::inventory::Inventory;
use guardian_lifecycle::command::{Command, DumpSource};
use guardian_objects::names;
use guardian_policy::tasks::{DUMP, INVENTORY};
use tokio::time::sleep;

use super::task;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;

/// The pauses before a pod that lacks something is read again. The built-in dumps also give a replica 15 s.
const CATCH_UP: [Duration; 2] = [Duration::from_secs(3), Duration::from_secs(12)];

/// Whether a pod may make a dump.
pub(crate) enum Examined {
    Accepted(Box<Accepted>),
    /// It may not, for this reason.
    PassedOver(String),
}

/// A pod that may make a dump.
pub(crate) struct Accepted {
    /// The task that it runs.
    pub(crate) dump: Command,
    pub(crate) warnings: Vec<String>,
    /// Its inventory, if the comparison has read that.
    pub(super) inventory: Option<Inventory>,
}

/// The task with which pods and dumps are compared. The first versions of the built-in policies have none of their own.
pub(crate) fn inventory_task(runner: &Runner) -> Option<Command> {
    task::own(&runner.policy, INVENTORY).or_else(|_| task::newest(&runner.policy, INVENTORY)).ok()
}

/// Compares a pod with its primary.
pub(crate) async fn examine(
    runner: &Runner,
    ordinal: u32,
    choice: Choice,
    dump: &Command,
    inventory_task: Option<&Command>,
) -> Result<Examined, Failure> {
    let view = runner.set.observe().await?;
    let source = DumpSource::of(view.observed(), &runner.policy, &runner.set.ledger().await?.state, ordinal);
    let (comparison, inventory) = match (source.reference, inventory_task) {
        (None, _) => (Comparison::NoReference, None),
        (_, None) => (Comparison::NoTask, None),
        (Some(reference), Some(command)) => Box::pin(compare(runner, ordinal, reference, command)).await,
    };
    let warnings = match judge(&source, &comparison, choice) {
        Ok(warnings) => warnings.iter().map(|warning| printable(warning)).collect(),
        Err(why) => return Ok(Examined::PassedOver(printable(&why))),
    };
    let mut dump = dump.clone();
    if source.is_starting {
        // The earlier scripts would dump the half-filled temporary server of an image's first start.
        dump.hook.program = task::newest(&runner.policy, DUMP)?.hook.program;
    }
    Ok(Examined::Accepted(Box::new(Accepted { dump, warnings, inventory })))
}

/// Also returns the inventory of the pod. The reference is read first, so that a new table has time to reach a replica.
async fn compare(runner: &Runner, ordinal: u32, reference: u32, command: &Command) -> (Comparison, Option<Inventory>) {
    let mut expected = match task::inventory(runner, reference, command).await {
        Ok(inventory) => inventory,
        Err(error) => return (Comparison::ReferenceUnreadable(error.to_string()), None),
    };
    let mut found = match task::inventory(runner, ordinal, command).await {
        Ok(inventory) => inventory,
        Err(error) => return (Comparison::SourceUnreadable(error.to_string()), None),
    };
    let mut shortfall = expected.shortfall_of(&found);
    for pause in CATCH_UP {
        if shortfall.data.is_empty() && shortfall.others.is_empty() {
            break;
        }
        // The pod may only be behind, or the application may have dropped something since the first reading.
        sleep(pause).await;
        if let Ok(later) = task::inventory(runner, ordinal, command).await {
            found = later;
        }
        if let Ok(later) = task::inventory(runner, reference, command).await {
            expected = expected.common(&later);
        }
        shortfall = expected.shortfall_of(&found);
    }
    (Comparison::Done { with: names::pod(runner.set.name(), reference), shortfall }, Some(found))
}
